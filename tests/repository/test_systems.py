"""These tests check which tests run on macOS and Windows, and that pytest reaches a server from Windows."""

import os

import pytest

from app.os_support import WSL_HINT
from lab.real_servers import availability
from tests import prerequisites, systems
from tests.commands import ROOT, python, surroundings

NEEDS_LINUX = """
import pytest

@pytest.mark.linux("/sys")
def test_marked(): pass

def test_unmarked(): pass
"""
SKIPPED_IN_A_FORK = """
import pytest

@pytest.mark.servers("simulated")
@pytest.mark.skip(reason="on purpose")
def test_skipped(ensemble): pass
"""
USES_A_SERVER = """
def test_create(zookeeper):
    client = zookeeper.client()
    client.create("/x", b"1")
    assert client.get("/x")[0] == b"1"
"""


def pytest_on_windows(*arguments, **variables):
    """Run pytest with the limits of Windows, which sitecustomize.py imitates."""
    places = os.pathsep.join(map(str, (ROOT / "tests/app/demo/as_on_windows", ROOT)))
    environ = {**surroundings("REQUIRE_TOOLS", "TEST_TIMES"), "PYTHONPATH": places, **variables}
    return python("-m", "pytest", "-q", "-p", "no:cacheprovider", *arguments, env=environ)


@pytest.mark.parametrize(("is_linux", "skipped"), [(True, 0), (False, 1)])
def test_the_marker_skips_a_test_only_on_other_systems(is_linux, skipped, tmp_path):
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = linux\n", encoding="utf-8")
    sample = tmp_path / "test_sample.py"
    sample.write_text(NEEDS_LINUX, encoding="utf-8")
    (tmp_path / "conftest.py").write_text(
        f"from tests import systems\nsystems.IS_LINUX = {is_linux}\n", encoding="utf-8"
    )
    plugins = ("-p", "tests.parts", "-p", systems.__name__, "-p", prerequisites.__name__)
    environ = {**surroundings(), "REQUIRE_TOOLS": "1"}  # another system is not a missing tool

    process = python("-m", "pytest", "-v", "--disable-plugin-autoload", *plugins, sample, env=environ)

    assert process.returncode == 0, process.stdout
    assert (process.stdout.count("PASSED"), process.stdout.count("SKIPPED")) == (2 - skipped, skipped)


@pytest.mark.slow
def test_plain_pytest_on_windows_selects_the_scripts_and_names_wsl_once():
    process = pytest_on_windows("--collect-only")

    assert process.returncode == 0, process.stdout
    tests = [line for line in process.stdout.splitlines() if "::" in line]
    assert {"/".join(test.split("/")[:2]) for test in tests} == {"tests/scripts"}
    assert len([line for line in process.stdout.splitlines() if "WSL2" in line]) == 1


@pytest.mark.slow
def test_a_named_test_that_forks_is_skipped_on_windows():
    process = pytest_on_windows("tests/app/cluster/test_election.py", "--zookeeper", "simulated")

    assert process.returncode in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED), process.stdout
    assert "WSL2" in process.stdout


@pytest.mark.slow
def test_the_fixture_on_windows_uses_the_servers_of_zk_hosts(ensemble, tmp_path):
    (tmp_path / "test_sample.py").write_text(USES_A_SERVER, encoding="utf-8")
    plugins = ("--disable-plugin-autoload", "-p", "lab.pytest_plugin.plugin")

    process = pytest_on_windows(*plugins, tmp_path, ZK_HOSTS=ensemble.hosts)

    assert process.returncode == 0, process.stdout
    assert ensemble.hosts in process.stdout


@pytest.mark.parametrize("kind", ["container", "java"])
def test_servers_that_windows_cannot_start_name_wsl(kind, monkeypatch):
    monkeypatch.setattr(availability, "IS_POSIX", False)
    assert WSL_HINT in availability.problem(kind)


@pytest.mark.slow
def test_a_forked_test_can_be_skipped_in_a_verbose_run(tmp_path):
    (tmp_path / "test_sample.py").write_text(SKIPPED_IN_A_FORK, encoding="utf-8")
    plugins = ("-p", "lab.pytest_plugin.plugin", "-p", "tests.protocol_fixtures")

    process = python(
        "-m", "pytest", "-v", "--disable-plugin-autoload", *plugins, tmp_path, env=surroundings()
    )

    assert process.returncode == 0, process.stdout
    assert "[simulated] SKIPPED" in process.stdout
