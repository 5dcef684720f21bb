"""These tests check that `make check` changes nothing and prints a remedy for each problem."""

import socket
from threading import Thread

import pytest

import lab.__main__  # noqa: F401 (its annotations name the real Popen, which the tools replace)
from app.os_support import WSL_HINT
from lab import check, prepare
from tests.app.demo.test_without_posix import on_windows
from tests.commands import ROOT, python
from tests.conftest import nobody_listens
from tests.k8s.conftest import Tools, tools  # noqa: F401 (a fixture)
from tests.k8s.fake_tool import HERE

NO_ENGINE, NO_RIGHT = (
    {"broken": {HERE: message}}
    for message in (
        "Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?",
        "permission denied while trying to connect to the Docker daemon socket",
    )
)


def looked(tools: Tools, **environ: str) -> dict[str, tuple[str, str]]:  # noqa: F811
    """Run `lab check`, and return the (mark, line) of each item by its name."""
    _, output, errors = tools.run("check", DOCKER_HOST="unix:///nowhere/docker.sock", **environ)
    assert errors == ""
    return {line.split()[1]: (line.split()[0], line) for line in output.splitlines()}


def test_complete_setup_needs_no_remedy(tools):  # noqa: F811
    tools.install("minikube", "kubectl", "docker")
    before = tools.cluster()
    with socket.create_server(("127.0.0.1", 0)) as server:
        Thread(target=answer_once, args=(server,), daemon=True).start()
        lines = looked(tools, ZK_HOSTS=f"nonsense, 127.0.0.1:{server.getsockname()[1]}")

    assert {mark for mark, _ in lines.values()} == {"ok"}
    assert list(lines) == ["Python", "packages", "ZooKeeper", "port", "Docker", "minikube", "kubectl"]
    assert tools.cluster() == before


def test_the_check_runs_before_any_package_is_installed(tmp_path):
    variables = {"PATH": str(tmp_path), "DOCKER_HOST": "unix:///nowhere/docker.sock"}

    process = python("-I", "-S", "-c", prepare.CHECK, ROOT, tmp_path / "venv", env=variables)

    assert process.stderr == ""
    assert "not yet installed" in process.stdout


def answer_once(server):
    """Answer one request as a ZooKeeper follower would."""
    connection, _ = server.accept()
    with connection:
        connection.recv(4)
        connection.sendall(b"Mode: follower\n")


def test_unreachable_zk_hosts_gets_the_advice_to_unset_it(tools):  # noqa: F811
    with nobody_listens() as port:
        mark, line = looked(tools, ZK_HOSTS=f"127.0.0.1:{port}")["ZooKeeper"]
    assert mark == "help"
    assert "unset ZK_HOSTS" in line


@pytest.mark.parametrize(
    ("there", "cluster", "what", "remedy"),
    [
        ("minikube kubectl", {}, "Docker", "https://docs.docker.com"),
        ("minikube kubectl docker", NO_ENGINE, "Docker", "Is the docker daemon running?): start"),
        ("minikube kubectl docker", NO_RIGHT, "Docker", "sudo usermod -aG docker"),
        ("kubectl docker", {}, "minikube", "https://minikube.sigs.k8s.io"),
        ("minikube docker", {}, "kubectl", "https://kubernetes.io"),
        ("minikube kubectl", {"runtime": "containerd"}, "minikube", "image build --all -t zk-app:latest ."),
        ("minikube kubectl docker", {"running": False}, "minikube", "minikube -p minikube start"),
        ("minikube kubectl docker", {"paused": True}, "minikube", "minikube -p minikube unpause"),
    ],
)
def test_missing_prerequisite_has_a_remedy(tools, there, cluster, what, remedy):  # noqa: F811
    tools.install(*there.split())
    tools.cluster(**cluster)
    mark, line = looked(tools)[what]
    assert mark == "help"
    assert remedy in line


def test_docker_command_is_asked_when_the_sdk_is_missing(monkeypatch):
    """In a new clone the Docker SDK is missing until `make demo` installs it."""
    monkeypatch.delenv("ZK_HOSTS", raising=False)
    monkeypatch.setattr(check, "find_spec", lambda name: None)
    monkeypatch.setattr(check, "BACKEND_PROBES", {"docker": None})
    monkeypatch.setattr(check, "check_docker", lambda: check.CheckResult("Docker", "engine 29"))
    assert check.check_zookeeper().remedy == ""
    monkeypatch.setattr(
        check, "check_docker", lambda: check.CheckResult("Docker", "no engine", "start Docker")
    )
    assert check.check_zookeeper().remedy == "docker: no engine: start Docker"


def test_all_lines_are_printed_on_windows():
    result = on_windows("-m", "lab", "check", encoding="cp1252")  # the path of Python may have an accent
    assert (result.stdout.count("\n"), result.stderr) == (7, "")
    assert f"{check.NO_SERVERS}: {WSL_HINT}" in result.stdout


def test_a_minikube_that_was_never_started_needs_no_remedy(tools):  # noqa: F811
    tools.install("minikube")
    tools.cluster(runtime=None, running=False)
    mark, line = looked(tools)["minikube"]
    assert mark == "ok"
    assert "make deploy" in line


def test_taken_port_is_reported(tools):  # noqa: F811
    with socket.socket() as taken:
        taken.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            taken.bind(("127.0.0.1", 8080))
            taken.listen()
        except OSError:
            pass  # another process holds the port, which serves as well
        assert "in use" in looked(tools)["port"][1]


def test_failed_deploy_reports_that_docker_is_not_running(tools):  # noqa: F811
    tools.install("minikube", "kubectl", "docker")
    tools.cluster(running=False, **NO_ENGINE)
    tools.answer(
        {"minikube start": {"status": 50, "errors": "X Exiting due to PROVIDER_DOCKER_NOT_RUNNING\n"}}
    )
    status, _, errors = tools.run("deploy")
    assert status == 3
    assert errors.splitlines()[-1].endswith("Is the docker daemon running?): start Docker")
