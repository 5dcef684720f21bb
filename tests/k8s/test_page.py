"""These tests check that the port of `make page` follows the master. They use a fake kubectl."""

import argparse
import json
import re
import signal
import socket

import httpx
import pytest

from lab.interrupts import Interrupts
from lab.kubernetes import port_forward
from lab.kubernetes.kubectl import ClusterError
from tests.conftest import until
from tests.processes import running_processes

pytestmark = pytest.mark.slow

SOON_S = 60.0


def pods(*names, ready=True, leaving=False):
    """Return kubectl's list of the pods that have the master label."""
    deletion = {"deletionTimestamp": "2026-01-01T00:00:00Z"} if leaving else {}
    conditions = [{"type": "Ready", "status": str(ready)}]
    items = [{"metadata": {"name": name, **deletion}, "status": {"conditions": conditions}} for name in names]
    return {"items": items}


def listed(*names):
    """Return a canned kubectl answer that lists these pods as masters."""
    return {"get pods -l app=zk-app,role=master -o json": {"output": json.dumps(pods(*names))}}


def test_only_ready_pods_that_are_not_terminating_are_masters():
    assert port_forward.ready_pods(pods("a", "b")) == {"a", "b"}
    assert port_forward.ready_pods(pods("a", ready=False)) == set()
    assert port_forward.ready_pods(pods("a", leaving=True)) == set()
    assert port_forward.ready_pods({}) == set()
    assert port_forward.ready_pods({"items": [{"metadata": {"name": "a"}}]}) == set()


@pytest.mark.parametrize(
    ("masters", "before", "current", "wanted"),
    [
        ({"a"}, set(), None, "a"),
        ({"a"}, {"a"}, "a", "a"),
        ({"a", "b"}, {"a"}, "a", "b"),  # the old one can't take its label off
        ({"a", "b"}, {"a", "b"}, "b", "b"),  # and this stays so
        ({"b"}, {"a"}, "a", "b"),
        (set(), {"a"}, "a", None),
        ({"a"}, {"a"}, None, "a"),  # its port-forward had failed: again
    ],
)
def test_newly_labelled_pod_is_chosen(masters, before, current, wanted):
    assert port_forward.choose_master(masters, before, current) == wanted


def started(tools, *options):
    """Start `lab page`, and return its process and the URL that it prints."""
    process = tools.start("page", *(options or ("--port", "0")))
    line = process.stdout.readline()
    assert line, process.communicate(timeout=SOON_S)[1]
    address = re.search(r"http://localhost:(\d+)", line)
    assert address
    return process, f"http://127.0.0.1:{address[1]}"


def answer_of(url):
    try:
        # Without verify=False each call reads every certificate of this machine, for plain http as well.
        return httpx.get(url, timeout=SOON_S, trust_env=False, verify=False).text
    except httpx.TransportError as error:  # its connection was broken when the master went
        return repr(error)


@pytest.fixture
def cluster(tools):
    tools.install("kubectl")
    tools.cluster(applied=["zk-app:latest"])
    tools.answer(listed("pod-a"))
    return tools


def test_port_follows_a_new_master_while_the_old_keeps_its_label(cluster):
    _, url = started(cluster)
    assert answer_of(url) == "pod-a"

    cluster.answer(listed("pod-a", "pod-b"))
    until(lambda: answer_of(url) == "pod-b", cluster.commands)


def test_shared_port_shows_the_page_and_refuses_uploads(cluster):
    process, _ = started(cluster, "--port", "0", "--share")
    words = process.stdout.readline()
    page_url = process.stdout.readline().split()[-1]
    assert words.split()[-1] == f"{page_url}/vote"
    assert "█" in process.stdout.readline()

    url = f"http://127.0.0.1:{page_url.rpartition(':')[2]}"
    assert answer_of(f"{url}/?look") == "pod-a"
    assert httpx.post(f"{url}/upload", trust_env=False, verify=False).status_code == 403


def test_request_waits_for_the_next_master(cluster):
    process, url = started(cluster)
    assert answer_of(url) == "pod-a"
    cluster.answer(listed())
    (cluster.folder / "gone-pod-a").touch()
    calls_before = len(cluster.commands())
    until(lambda: len(cluster.commands()) > calls_before + 2, cluster.commands)

    with socket.create_connection(("127.0.0.1", int(url.rpartition(":")[2])), 5) as waiting:
        waiting.sendall(b"GET / HTTP/1.1\r\nHost: here\r\n\r\n")
        waiting.settimeout(1.0)
        with pytest.raises(TimeoutError):
            waiting.recv(1)
        cluster.answer(listed("pod-b"))
        waiting.settimeout(SOON_S)
        assert b"pod-b" in waiting.recv(4096)

    process.terminate()
    _, errors = process.communicate(timeout=SOON_S)
    assert process.returncode == 0
    assert re.findall(r"lab: (\S+) is the master$", errors, re.M) == ["pod-a", "pod-b"]


def test_forwarding_survives_a_brief_api_outage(cluster):
    process, url = started(cluster)
    cluster.answer({"get pods": {"status": 1, "errors": "connection refused\n"}})
    calls_before = len(cluster.commands())
    until(lambda: len(cluster.commands()) > calls_before + 1, cluster.commands)

    assert answer_of(url) == "pod-a"
    assert process.poll() is None


def test_context_is_passed_on_and_a_taken_port_is_skipped(cluster):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        wanted = taken.getsockname()[1]
        process, url = started(cluster, "--port", str(wanted), "--context", "kind-kind")
        assert answer_of(url) == "pod-a"
        process.terminate()
        _, errors = process.communicate(timeout=SOON_S)
    assert re.search(f"port {wanted} .* port {url.rpartition(':')[2]}", errors)
    assert all("--context kind-kind" in line for line in cluster.commands())


def test_missing_deployment_is_reported_with_a_remedy(cluster):
    cluster.cluster(applied=[])
    status, output, errors = cluster.run("page")

    assert (status, output) == (3, "")
    assert errors.startswith("lab: nothing is deployed on minikube (Error from server (NotFound): ")
    assert "make deploy" in errors
    assert errors.count("\n") == 1


def test_missing_master_label_is_reported_with_a_remedy(cluster, monkeypatch):
    cluster.answer(listed())
    monkeypatch.setenv("PATH", str(cluster.bin))
    monkeypatch.setattr(port_forward, "FIRST_MASTER_S", 0.5)

    with pytest.raises(ClusterError, match=r"role=master .*kubectl apply -f k8s/rbac.yaml"):
        port_forward.page(argparse.Namespace(context="minikube", port=0, share=False), Interrupts())


@pytest.mark.parametrize("limit", ["FIRST_MASTER_S", "SILENCE_S"])
def test_a_slow_cluster_gets_the_advice_to_wait(limit, cluster, monkeypatch):
    cluster.answer(listed() if limit == "FIRST_MASTER_S" else {"get pods": {"status": 1}})
    monkeypatch.setenv("PATH", str(cluster.bin))
    monkeypatch.setattr(port_forward, limit, 0.1)

    with pytest.raises(ClusterError, match="wait and run this command again"):
        port_forward.page(argparse.Namespace(context="minikube", port=0, share=False), Interrupts())


def test_ctrl_c_also_stops_the_port_forward(cluster):
    process, _ = started(cluster)
    process.send_signal(signal.SIGINT)
    _, errors = process.communicate(timeout=SOON_S)

    assert process.returncode == 0
    assert "Traceback" not in errors
    forwards = [str(call["pid"]) for call in cluster.asked() if "port-forward" in call["asked"]]
    assert forwards
    assert not {*map(int, forwards)} & running_processes().keys()
