"""These fixtures start one real ensemble per module and backend, and heal its faults after each test."""

import os
import time

import pytest

from lab.console import print_to_stderr
from lab.real_servers import docker_backend, java_install
from lab.real_servers.backends import start_ensemble
from lab.real_servers.ensemble import UnavailableError
from tests.lab.supervisor import supervisor
from tests.prerequisites import require_zookeeper


def need(backend, image=docker_backend.IMAGE):
    """Skip the test if this machine cannot run the backend, or fail if the backend is required."""
    require_zookeeper()
    try:
        if backend == "docker":
            engine = docker_backend.connect()
            docker_backend.ensure_image(engine, image, print_to_stderr, time.sleep)
            engine.close()
        else:
            java_install.require_installation()
    except UnavailableError as exc:
        if backend == "docker" and os.environ.get("REQUIRE_DOCKER") == "1":
            pytest.fail(f"REQUIRE_DOCKER=1, but {exc}")
        pytest.skip(str(exc))


@pytest.fixture
def lab():
    with supervisor() as opened:
        yield opened


CONTAINERS = pytest.param("docker", marks=[pytest.mark.docker, pytest.mark.slow])


@pytest.fixture(scope="module", params=[CONTAINERS, "java"])
def backend(request):
    name = str(request.param)
    need(name)
    return name


@pytest.fixture(scope="module")
def module_ensemble(backend):
    ensemble = start_ensemble(3, backend)
    try:
        yield ensemble
    finally:
        ensemble.close()


@pytest.fixture
def ensemble(module_ensemble):
    yield module_ensemble
    module_ensemble.heal_all()
