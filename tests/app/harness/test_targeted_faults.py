"""These tests check that the nemesis can wait for a given moment of an operation to inject a fault."""

import random
import time

import eventlet
import pytest
from eventlet.green import socket

from app.checker.history import Recorder
from app.consistency.engine.versions import UNWRITTEN, Version
from app.consistency.quorum import Quorum
from app.demo.client_links import ClientLinks, WriteProgress
from app.demo.nemesis import InjectionPoints, NemesisSchedule
from app.harness.faults import InjectionPoint

LONG_S = 30.0


def start_waiting(moments, moment):
    """Start waiting for the moment, and return a list that gets an entry when the wait ends."""
    over = []

    def wait():
        moments.wait(moment, LONG_S)
        over.append("struck")

    eventlet.spawn(wait)
    eventlet.sleep(0)
    return over


def test_a_wait_ends_only_at_the_requested_moment():
    moments = InjectionPoints()
    over = start_waiting(moments, InjectionPoint.COPIED)
    moments.now(InjectionPoint.PUBLISHED)
    moments.now(None)
    eventlet.sleep(0)
    assert not over
    moments.now(InjectionPoint.COPIED)
    moments.now(InjectionPoint.COPIED)  # from the next operation, when nobody is waiting
    eventlet.sleep(0)
    assert over == ["struck"]


def test_a_past_moment_does_not_end_a_later_wait():
    moments = InjectionPoints()
    moments.now(InjectionPoint.COPIED)
    assert not start_waiting(moments, InjectionPoint.COPIED)


def test_all_waiters_get_the_victim_before_the_operation_continues():
    moments, struck = InjectionPoints(), list[int | None]()
    for _ in range(2):
        eventlet.spawn(lambda: struck.append(moments.wait(InjectionPoint.CLAIMED, LONG_S)))
    eventlet.sleep(0)
    moments.now(InjectionPoint.CLAIMED, 3)
    assert struck == [3, 3]


def test_a_wait_for_no_moment_does_not_let_another_thread_run():
    others = []
    other = eventlet.spawn(others.append, "ran")
    assert (InjectionPoints().wait(None, LONG_S), others) == (None, [])
    other.wait()


def test_a_wait_that_times_out_has_no_victim():
    assert InjectionPoints().wait(InjectionPoint.CLAIMED, 0.001) is None


def test_a_write_signals_its_last_answer_and_first_acknowledgement():
    moments = InjectionPoints()
    progress = WriteProgress(moments, 3)
    progress.begins()
    over = start_waiting(moments, InjectionPoint.VERSION_KNOWN)
    for answers in (1, 2, 3):
        assert not over
        progress.on_answer(answers, UNWRITTEN)
        eventlet.sleep(0)
    assert over
    over = start_waiting(moments, InjectionPoint.FIRST_ACK)
    progress.on_ack(Version(1, "a"), 1)
    eventlet.sleep(0)
    assert over


def test_a_read_does_not_trigger_a_fault_that_waits_for_a_write():
    moments = InjectionPoints()
    progress = WriteProgress(moments, 1)
    progress.begins()
    progress.on_answer(1, UNWRITTEN)
    over = start_waiting(moments, InjectionPoint.VERSION_KNOWN)
    for _ in range(5):
        progress.on_answer(1, UNWRITTEN)
    eventlet.sleep(0)
    assert not over


class ShortTimeoutInjectionPoints(InjectionPoints):
    """Injection points whose waits time out after a millisecond."""

    def wait(self, moment, timeout_s=0.001):
        return super().wait(moment, timeout_s)


@pytest.fixture
def echo():
    """Run an echo server and yield its address."""
    listener = eventlet.listen(("127.0.0.1", 0))

    def serve(connection, _):
        while data := connection.recv(100):
            connection.sendall(data)

    thread = eventlet.spawn(eventlet.serve, listener, serve)
    yield f"127.0.0.1:{listener.getsockname()[1]}"
    thread.kill()
    listener.close()


def test_link_faults_are_injected_in_the_block_and_healed_after_it(echo, monkeypatch):
    monkeypatch.setattr("app.demo.client_links._FAULT_PAUSE_S", (0.001, 0.002))
    monkeypatch.setattr("app.demo.client_links._MAX_FAULT_S", 0.01)
    recorder = Recorder()
    links = ClientLinks([echo] * 5, "clients 1 to 4", recorder)
    turns = NemesisSchedule(1, time.monotonic())
    with (
        eventlet.Timeout(LONG_S),
        links.with_faults(Quorum(), random.Random(1), ShortTimeoutInjectionPoints(), turns),
    ):
        while {fault.op for fault in recorder.history().faults} < {"cut link", "slow link", "heal link"}:
            eventlet.sleep(0.001)
    assert {fault.value for fault in recorder.history().faults} == {"clients 1 to 4"}
    assert recorder.history().faults[-1].op == "heal link"
    for hosts in links.hosts:
        host, _, port = hosts.split(",")[0].rpartition(":")
        with eventlet.Timeout(LONG_S), socket.create_connection((host, int(port))) as connection:
            connection.sendall(b"hello")
            assert connection.recv(100) == b"hello"
