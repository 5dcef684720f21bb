"""The cluster commands must report the truth when minikube is not simply running."""

import re

import pytest

from lab import check
from lab.kubernetes.kubectl import CommandResult
from lab.kubernetes.port_forward import qr_code_text
from proof.on_kubernetes import namespace

DEPLOYED = {"applied": ["zk-app:latest"]}
NEW = {"runtime": None, "running": False}
DOCKER_OFF = {"running": False, "broken": {"this machine": "Cannot connect to the Docker daemon"}}
NODE_STOPPED = {"nodes": ["minikube", "minikube-m02", "minikube-m03"], "stopped_nodes": ["minikube-m03"]}
DOWN = [({"running": False}, "minikube -p class start"), ({"paused": True}, "minikube -p class unpause")]


@pytest.fixture
def minikube(tools):
    tools.install("minikube", "kubectl", "docker")
    tools.cluster(**DEPLOYED)
    return tools


@pytest.mark.slow
@pytest.mark.parametrize("command", ["deploy", "undeploy", "page"])
def test_starting_docker_is_the_only_advice_when_docker_is_off(minikube, command):
    minikube.cluster(**DOCKER_OFF)
    status, _, errors = minikube.run(command)
    message = errors.splitlines()[-1]
    assert status == 3
    assert message.endswith("start Docker")
    assert not re.search("minikube -p|delete|make deploy", message)


def test_a_failed_start_quotes_the_reason_and_not_the_progress_or_the_advice(minikube):
    minikube.cluster(**DOCKER_OFF)
    assert "(X Exiting due to PROVIDER_DOCKER_NOT_RUNNING" in minikube.run("deploy")[2].splitlines()[-1]


def test_a_failed_start_quotes_the_error_of_docker_once(minikube):
    minikube.cluster(**DOCKER_OFF)
    reason = (
        "X Exiting due to PROVIDER_DOCKER_NOT_RUNNING: exit status 1: Cannot connect to the Docker daemon"
    )
    minikube.answer({"minikube start": {"status": 63, "errors": f"{reason}\n"}})
    assert minikube.run("deploy")[2].splitlines()[-1].count("Cannot connect to the Docker daemon") == 1


def test_the_reason_of_a_failure_comes_from_standard_error():
    assert (
        CommandResult(1, "service/zookeeper created\n", "error: forbidden\n\n").reason == "error: forbidden"
    )


@pytest.mark.slow
def test_undeploy_removes_the_deployment_although_a_worker_node_is_stopped(minikube):
    minikube.cluster(**NODE_STOPPED)
    assert minikube.run("undeploy")[0] == 0
    assert minikube.cluster()["applied"] == []


@pytest.mark.slow
@pytest.mark.parametrize("command", ["undeploy", "page"])
@pytest.mark.parametrize(("state", "remedy"), DOWN)
def test_a_stopped_or_paused_cluster_is_a_failure_with_its_remedy(minikube, command, state, remedy):
    minikube.cluster(**state)
    status, output, errors = minikube.run(command, "--context", "class")
    assert (status, output) == (3, "")
    assert remedy in errors
    assert "make deploy" not in errors


@pytest.mark.slow
def test_undeploy_fails_for_a_cluster_that_is_not_minikube(minikube):
    minikube.cluster(**NEW, other_contexts=["kind-kind"])
    assert minikube.run("undeploy", "--context", "kind-kind")[0] == 3


@pytest.mark.slow
def test_undeploy_fails_if_the_data_stays_on_the_node(minikube):
    minikube.answer({"ssh --": {"status": 1, "errors": "ssh: connection refused\n"}})
    assert minikube.run("undeploy")[:2] == (3, "")


@pytest.mark.slow
def test_every_command_that_undeploy_suggests_names_the_profile(minikube):
    output = minikube.run("undeploy", "--context", "class")[1]
    assert set(re.findall(r": +minikube (\S+ \S+)", output)) == {"-p class"}


def test_memory_is_not_announced_for_a_cluster_that_exists(minikube):
    minikube.cluster(running=False)
    status, _, errors = minikube.run("deploy", "--memory", "6144")
    assert status == 0
    assert "--memory is ignored" in errors
    assert "6144" not in errors


@pytest.mark.slow
@pytest.mark.parametrize(("memory_mib", "advice"), [("1000", "--memory 4096"), ("64000", "--small")])
def test_too_little_and_too_much_memory_get_different_advice(minikube, memory_mib, advice):
    minikube.cluster(**NEW)
    status, _, errors = minikube.run("deploy", "--memory", memory_mib)
    assert status == 3
    assert advice in errors.splitlines()[-1]


@pytest.mark.slow
@pytest.mark.parametrize("state", [DOCKER_OFF, NODE_STOPPED])
def test_check_does_not_call_an_unhealthy_minikube_ok(minikube, monkeypatch, state):
    minikube.cluster(**state)
    monkeypatch.setenv("PATH", str(minikube.bin))
    assert "start" in check.check_minikube().remedy


@pytest.mark.slow
@pytest.mark.parametrize(("refusals", "timeout_s", "is_left"), [(2, 120.0, False), (10_000, 5.0, True)])
def test_an_image_in_use_is_removed_later_or_reported(minikube, monkeypatch, refusals, timeout_s, is_left):
    minikube.cluster(images={"minikube": {"docker.io/library/zk-app:test": "1"}}, image_in_use=refusals)
    monkeypatch.setenv("PATH", str(minikube.bin))
    monkeypatch.setattr(namespace, "CLEANING_S", timeout_s)
    monkeypatch.setattr(namespace, "IMAGE_RETRY_S", 0.1)
    left = []
    namespace._remove_minikube_image("minikube", "zk-app:test", left)
    assert bool(left) == bool(minikube.cluster()["images"]["minikube"]) == is_left


def test_the_terminal_qr_code_sets_its_own_colours_on_every_line():
    lines = qr_code_text("http://localhost:8081/vote").splitlines()
    assert {(line[:8], line[-4:]) for line in lines} == {("\x1b[97;40m", "\x1b[0m")}
