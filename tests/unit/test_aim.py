"""A nemesis that lies in wait: it strikes at the moment that an operation says it has come to."""

import random
import time

import eventlet
import pytest
from eventlet.green import socket

from app.checker.history import Recorder
from app.consistency.engine.versions import UNWRITTEN, Version
from app.consistency.quorum import Quorum
from app.demo.client_links import ClientLinks, WriteProgress
from app.demo.faults import Moment
from app.demo.nemesis import Moments, Turns

LONG_S = 30.0


def waiting(moments, moment):
    """A list that has an entry as soon as the wait for the moment is over."""
    over = []

    def wait():
        moments.wait(moment, LONG_S)
        over.append("struck")

    eventlet.spawn(wait)
    eventlet.sleep(0)
    return over


def test_it_waits_for_its_moment_and_no_other():
    moments = Moments()
    over = waiting(moments, Moment.COPIED)
    moments.now(Moment.PUBLISHED)
    moments.now(None)
    eventlet.sleep(0)
    assert not over
    moments.now(Moment.COPIED)
    moments.now(Moment.COPIED)  # the next operation's: nobody waits any more
    eventlet.sleep(0)
    assert over == ["struck"]


def test_it_waits_for_no_moment_that_has_passed():
    moments = Moments()
    moments.now(Moment.COPIED)
    assert not waiting(moments, Moment.COPIED)


def test_all_who_wait_strike_before_the_operation_goes_on_and_know_whom_it_concerns():
    moments, struck = Moments(), list[int | None]()
    for _ in range(2):
        eventlet.spawn(lambda: struck.append(moments.wait(Moment.CLAIMED, LONG_S)))
    eventlet.sleep(0)
    moments.now(Moment.CLAIMED, 3)
    assert struck == [3, 3]


def test_without_a_moment_or_where_it_does_not_come_it_strikes_at_any_time():
    Moments().wait(None, LONG_S)
    Moments().wait(Moment.CLAIMED, 0.001)


def test_a_writes_moments_are_its_last_answer_and_its_first_acknowledgement():
    moments = Moments()
    progress = WriteProgress(moments, 3)
    progress.begins()
    over = waiting(moments, Moment.VERSION_KNOWN)
    for answers in (1, 2, 3):
        assert not over
        progress.on_answer(answers, UNWRITTEN)
        eventlet.sleep(0)
    assert over
    over = waiting(moments, Moment.FIRST_ACK)
    progress.on_ack(Version(1, "a"), 1)
    eventlet.sleep(0)
    assert over


def test_a_read_does_not_trigger_a_fault_that_waits_for_a_write():
    moments = Moments()
    progress = WriteProgress(moments, 1)
    progress.begins()
    progress.on_answer(1, UNWRITTEN)
    over = waiting(moments, Moment.VERSION_KNOWN)
    for _ in range(5):
        progress.on_answer(1, UNWRITTEN)
    eventlet.sleep(0)
    assert not over


class Impatient(Moments):
    def wait(self, moment, patience_s=0.001):
        return super().wait(moment, patience_s)


@pytest.fixture
def echo():
    """A server that sends back what it gets."""
    listener = eventlet.listen(("127.0.0.1", 0))

    def serve(connection, _):
        while data := connection.recv(100):
            connection.sendall(data)

    thread = eventlet.spawn(eventlet.serve, listener, serve)
    yield f"127.0.0.1:{listener.getsockname()[1]}"
    thread.kill()
    listener.close()


def test_most_links_are_harmed_until_the_block_ends_and_then_all_are_whole(echo, monkeypatch):
    monkeypatch.setattr("app.demo.client_links._REST_S", (0.001, 0.002))
    monkeypatch.setattr("app.demo.client_links._LONGEST_S", 0.01)
    recorder = Recorder()
    links = ClientLinks([echo] * 5, "clients 1 to 4", recorder)
    turns = Turns(1, time.monotonic())
    with eventlet.Timeout(LONG_S), links.harmed(Quorum(), random.Random(1), Impatient(), turns):
        while {fault.op for fault in recorder.history().faults} < {"cut link", "slow link", "heal link"}:
            eventlet.sleep(0.001)
    assert {fault.value for fault in recorder.history().faults} == {"clients 1 to 4"}
    assert recorder.history().faults[-1].op == "heal link"
    for hosts in links.hosts:
        host, _, port = hosts.split(",")[0].rpartition(":")
        with eventlet.Timeout(LONG_S), socket.create_connection((host, int(port))) as connection:
            connection.sendall(b"hello")
            assert connection.recv(100) == b"hello"
