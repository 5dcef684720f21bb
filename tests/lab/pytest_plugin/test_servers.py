"""These tests check how pytest chooses its ZooKeeper servers, and what it says about them."""

import pytest

from lab.real_servers.ensemble import query_srvr
from tests.commands import ROOT, python, surroundings
from tests.conftest import nobody_listens, visit, znodes_below
from tests.lab.conftest import need

TESTS = """
import pytest
from lab.pytest_plugin.servers import real_hosts, record_kind, server_kind

@pytest.mark.parametrize("number", [1, 2])
def test_with_servers(request, number):
    kind = server_kind(request.config)
    if kind != "simulated":
        hosts = real_hosts(request.config)
        with open("hosts", "a") as file:
            print(hosts, file=file)
    record_kind(request.node, kind)

def test_alone(): pass
"""
PROTOCOL_TEST = "tests/app/consistency/test_register_example.py"


@pytest.fixture
def run(tmp_path):
    """Return a function that runs TESTS in a folder of their own, with options and environment variables."""
    (tmp_path / "test_own.py").write_text(TESTS, encoding="utf-8")

    def run_pytest(*options, **variables):
        plugins = ("--disable-plugin-autoload", "-p", "lab.pytest_plugin.plugin")
        environment = {**surroundings(), "PYTHONPATH": str(ROOT), **variables}
        return python("-m", "pytest", "-q", *plugins, *options, cwd=tmp_path, env=environment)

    return run_pytest


@pytest.fixture
def no_docker(tmp_path):
    return {"DOCKER_HOST": f"unix://{tmp_path}/none"}


def test_a_run_that_uses_no_servers_neither_checks_nor_mentions_them(run):
    process = run("-k", "alone", ZK_HOSTS="invalid")
    assert process.returncode == 0
    assert "ZooKeeper" not in process.stdout


def test_the_option_overrides_zk_hosts(run):
    assert "2 tests ran on simulated servers" in run("--zookeeper", "simulated", ZK_HOSTS="invalid").stdout


def test_the_summary_counts_the_tests_of_all_processes(run):
    assert "2 tests ran on simulated" in run("--zookeeper", "simulated", "-p", "xdist", "-n", "2").stdout


def test_a_choice_that_is_not_available_is_an_error(run, no_docker):
    process = run("--zookeeper", "container", **no_docker)
    [line] = (process.stdout + process.stderr).strip().splitlines()
    assert line.startswith("ERROR: --zookeeper container: no Docker engine responds")
    assert process.returncode == pytest.ExitCode.USAGE_ERROR


@pytest.mark.parametrize("options", [(), ("-p", "xdist", "-n", "1")], ids=["one process", "xdist"])
def test_invalid_zk_hosts_stops_the_run_at_the_first_test_that_needs_it(run, options):
    process = run(*options, ZK_HOSTS="invalid")
    assert "ZK_HOSTS: 'invalid' is not host:port" in process.stdout
    assert "test_with_servers[2]" not in process.stdout
    assert process.returncode in (pytest.ExitCode.USAGE_ERROR, pytest.ExitCode.INTERRUPTED)


@pytest.mark.slow
@pytest.mark.docker
def test_the_default_is_one_container_that_is_removed_afterwards(run, tmp_path):
    need("docker")
    assert "2 tests ran on real servers in Docker containers" in run().stdout
    [hosts] = set((tmp_path / "hosts").read_text(encoding="utf-8").split())
    assert query_srvr(hosts).mode is None


@pytest.mark.slow
def test_without_docker_the_default_is_java(run, no_docker):
    need("java")
    assert "2 tests ran on real servers in Java processes" in run(**no_docker).stdout


@pytest.mark.slow
def test_without_docker_and_java_the_default_is_the_simulation(run, no_docker):
    output = run(**no_docker, PATH="/none", JAVA_HOME="").stdout
    assert "2 tests ran on simulated servers" in output
    assert "--zookeeper container is not available: no Docker engine responds" in output


@pytest.mark.slow
def test_a_dead_port_in_zk_hosts_stops_plain_pytest_with_one_line():
    with nobody_listens() as port:
        process = python("-m", "pytest", env={**surroundings(), "ZK_HOSTS": f"127.0.0.1:{port}"})
    [line] = (process.stdout + process.stderr).strip().splitlines()
    assert line.startswith(f"ERROR: no ZooKeeper server answers at ZK_HOSTS=127.0.0.1:{port}")
    assert process.returncode == pytest.ExitCode.USAGE_ERROR


@pytest.mark.slow
def test_a_protocol_test_creates_and_removes_its_root_on_the_servers_of_zk_hosts(disposable_ensemble):
    hosts = disposable_ensemble.hosts

    def changes_of_roots():
        with visit(hosts) as client:
            client.ensure_path("/demos")
            return client.exists("/demos").cversion

    changes = changes_of_roots()
    znodes = znodes_below(hosts, "")
    process = python("-m", "pytest", PROTOCOL_TEST, env={**surroundings("TEST_TIMES"), "ZK_HOSTS": hosts})
    assert f"1 test ran on real servers at ZK_HOSTS={hosts}" in process.stdout
    assert changes_of_roots() > changes
    assert znodes_below(hosts, "") <= znodes


def test_seeds_are_accepted_if_the_simulation_is_the_default(run, no_docker):
    process = run("--zookeeper-seeds", "1", **no_docker, PATH="/none", JAVA_HOME="")
    assert "2 tests ran on simulated servers" in process.stdout, process.stderr


def test_seeds_are_refused_for_the_servers_in_zk_hosts(run):
    process = run("--zookeeper-seeds", "1", ZK_HOSTS="127.0.0.1:1")
    assert process.returncode == pytest.ExitCode.USAGE_ERROR
    assert "add --zookeeper simulated" in process.stderr
