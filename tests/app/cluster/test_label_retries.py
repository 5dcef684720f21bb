"""These tests check the role label while the Kubernetes API is slow, fails, or renews the pod's token."""

import time
from itertools import pairwise
from unittest.mock import Mock

import eventlet
import pytest
from eventlet.event import Event

from app.cluster import master_label
from app.cluster.master_label import OwnPod, RoleLabel
from app.worker_settings import KubernetesSettings
from app.zookeeper import client as zk
from tests.conftest import eventually

pytestmark = [pytest.mark.servers("simulated"), pytest.mark.usefixtures("ensemble")]


@pytest.fixture
def connection(monkeypatch):
    """Replace the connection to the API with a mock that accepts every request."""
    connection = Mock()
    connection.getresponse.return_value = Mock(status=200, read=Mock(return_value=b"{}"))
    monkeypatch.setattr(master_label, "HTTPSConnection", Mock(return_value=connection))
    monkeypatch.setattr("ssl.create_default_context", Mock(return_value=Mock(verify_flags=0)))
    return connection


@pytest.fixture
def pod(connection, tmp_path):
    (tmp_path / "token").write_text("first")
    return OwnPod("zk-app-1", KubernetesSettings("127.0.0.1", 1, "class"), tmp_path)


def test_each_request_carries_the_current_token(pod, connection):
    pod.set_label("role", "master")
    (pod.account / "token").write_text("renewed\n")
    pod.set_label("role", None)
    sent = [request.args[3]["Authorization"] for request in connection.request.call_args_list]
    assert sent == ["Bearer first", "Bearer renewed"]


@pytest.mark.parametrize("status", [301, 401, 404, 500])
def test_a_response_without_success_is_an_error(pod, connection, status):
    connection.getresponse.return_value.status = status
    with pytest.raises(OSError, match=str(status)):
        pod.set_label("role", "master")


def test_the_pause_between_attempts_doubles_up_to_a_minute(pod, connection, monkeypatch):
    monkeypatch.setattr(zk, "jittered", lambda seconds: seconds)
    times = []

    def refuse(*_):
        times.append(time.monotonic())
        raise ConnectionRefusedError

    connection.request.side_effect = refuse
    RoleLabel(pod).set(leads=True)
    eventlet.sleep(200)
    assert [round(later - earlier) for earlier, later in pairwise(times)] == [2, 4, 8, 16, 32, 60, 60]


@pytest.mark.parametrize("status", [200, 403])
def test_the_label_is_being_set_until_the_api_confirms_or_rejects_it(pod, connection, status):
    connection.getresponse.return_value.status = status
    label = RoleLabel(pod)
    label.set(leads=True)
    assert label.is_being_set
    eventually(lambda: not label.is_being_set)


def test_a_label_that_is_confirmed_after_the_role_was_lost_is_removed(pod, connection):
    respond = Event()
    connection.request.side_effect = lambda *_: respond.wait()
    label = RoleLabel(pod)
    label.set(leads=True)
    eventually(lambda: connection.request.called)

    label.set(leads=False)
    respond.send()
    label.wait_until_applied(10)

    assert '"role": null' in connection.request.call_args.args[2]


def test_a_shutdown_does_not_wait_for_an_api_that_keeps_failing(pod, connection):
    connection.request.side_effect = ConnectionRefusedError
    label = RoleLabel(pod)
    label.set(leads=False)
    waiting = eventlet.spawn(label.wait_until_applied, 5)
    eventually(lambda: waiting.dead)
    assert label.error
