"""`make page`: one port that leads to the master, and to the next one; with a stand-in for kubectl."""

import argparse
import json
import re
import signal
import socket

import httpx
import pytest

from lab import kubernetes_page
from lab.interrupts import Interrupts
from lab.kubectl import ClusterError
from tests.conftest import until
from tests.processes import running_processes

pytestmark = pytest.mark.whole

SOON_S = 60.0


def pods(*names, ready=True, leaving=False):
    """As kubectl lists those that have the label."""
    went = {"deletionTimestamp": "2026-01-01T00:00:00Z"} if leaving else {}
    conditions = [{"type": "Ready", "status": str(ready)}]
    items = [{"metadata": {"name": name, **went}, "status": {"conditions": conditions}} for name in names]
    return {"items": items}


def listed(*names):
    return {"get pods -l app=zk-app,role=master -o json": {"output": json.dumps(pods(*names))}}


def test_who_is_ready_and_stays_can_be_led_to():
    assert kubernetes_page.masters_in(pods("a", "b")) == {"a", "b"}
    assert kubernetes_page.masters_in(pods("a", ready=False)) == set()
    assert kubernetes_page.masters_in(pods("a", leaving=True)) == set()
    assert kubernetes_page.masters_in({}) == set()
    assert kubernetes_page.masters_in({"items": [{"metadata": {"name": "a"}}]}) == set()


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
def test_who_has_just_got_the_label_is_led_to(masters, before, current, wanted):
    assert kubernetes_page.chosen(masters, before, current) == wanted


def started(tools, *options):
    """Its process, and the address that it names."""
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


def test_it_follows_the_role_also_when_the_old_masters_pod_lives_on_with_its_label(cluster):
    _, url = started(cluster)
    assert answer_of(url) == "pod-a"

    cluster.answer(listed("pod-a", "pod-b"))
    until(lambda: answer_of(url) == "pod-b", cluster.commands)


def test_a_class_looks_on_at_a_port_of_its_own(cluster):
    process, _ = started(cluster, "--port", "0", "--share")
    words = process.stdout.readline()
    assert words.startswith("For the class, to vote:  http://")
    page_url = process.stdout.readline().split()[-1]
    assert words.split()[-1] == f"{page_url}/vote"
    assert "█" in process.stdout.readline()

    url = f"http://127.0.0.1:{page_url.rpartition(':')[2]}"
    assert answer_of(f"{url}/?look") == "pod-a"
    assert httpx.post(f"{url}/upload", trust_env=False, verify=False).status_code == 403


def test_it_leads_to_the_master_and_when_its_pod_is_gone_a_request_waits_for_the_next_one(cluster):
    process, url = started(cluster)
    assert answer_of(url) == "pod-a"
    cluster.answer(listed())
    (cluster.folder / "gone-pod-a").touch()
    looks = len(cluster.commands())
    until(lambda: len(cluster.commands()) > looks + 2, cluster.commands)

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
    assert re.findall("lab: (.+) leads$", errors, re.M) == ["pod-a", "pod-b"]


def test_a_cluster_that_does_not_answer_for_a_moment_is_waited_for(cluster):
    process, url = started(cluster)
    cluster.answer({"get pods": {"status": 1, "errors": "connection refused\n"}})
    looks = len(cluster.commands())
    until(lambda: len(cluster.commands()) > looks + 1, cluster.commands)

    assert answer_of(url) == "pod-a"
    assert process.poll() is None


def test_another_cluster_can_be_named_and_a_taken_port_gives_way_to_the_next_one(cluster):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        wanted = taken.getsockname()[1]
        process, url = started(cluster, "--port", str(wanted), "--context", "kind-kind")
        assert answer_of(url) == "pod-a"
        process.terminate()
        _, errors = process.communicate(timeout=SOON_S)
    assert f"port {wanted} is taken, so the page is on port {url.rpartition(':')[2]}" in errors
    assert all("--context kind-kind" in line for line in cluster.commands())


def test_where_nothing_is_deployed_it_says_what_to_do(cluster):
    cluster.cluster(applied=[])
    status, output, errors = cluster.run("page")

    assert (status, output) == (3, "")
    assert errors.startswith("lab: nothing is deployed on minikube (Error from server (NotFound): ")
    assert " not found): make deploy (kind, " in errors
    assert errors.count("\n") == 1


def test_where_nobody_gets_the_label_it_says_where_to_look(cluster, monkeypatch):
    cluster.answer(listed())
    monkeypatch.setenv("PATH", str(cluster.bin))
    monkeypatch.setattr(kubernetes_page, "FIRST_MASTER_S", 0.5)

    with pytest.raises(
        ClusterError, match=r"no ready pod has had role=master .* kubectl apply -f k8s/rbac.yaml"
    ):
        kubernetes_page.page(argparse.Namespace(context="minikube", port=0, share=False), Interrupts())


def test_ctrl_c_ends_it_and_its_port_forward(cluster):
    process, _ = started(cluster)
    process.send_signal(signal.SIGINT)
    _, errors = process.communicate(timeout=SOON_S)

    assert process.returncode == 0
    assert "Traceback" not in errors
    forwards = [str(one["pid"]) for one in cluster.asked() if "port-forward" in one["asked"]]
    assert forwards
    assert not {*map(int, forwards)} & running_processes().keys()
