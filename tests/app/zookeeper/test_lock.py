"""These tests check the order in which sessions get the lock."""

import eventlet
import pytest

from app.zookeeper import client as zk
from app.zookeeper.lock import acquire_for_session
from tests.conftest import eventually, listed

TIMEOUT_S = 100.0

pytestmark = [pytest.mark.servers("simulated"), pytest.mark.usefixtures("no_trouble")]


def queued(client, watching):
    """Let a session wait for the lock in a green thread, and return that thread once it is in the queue."""
    before = listed(watching, "/")
    waiting = eventlet.spawn(acquire_for_session, client, "example", TIMEOUT_S)
    eventually(lambda: listed(watching, "/") != before)
    eventlet.sleep(1)  # in virtual time, the session has set its watch by then
    return waiting


def test_a_waiter_goes_on_waiting_when_only_the_waiter_before_it_leaves(place, watching):
    holder, leaver, last = place.client(), place.client(), place.client()
    acquire_for_session(holder, "example", TIMEOUT_S)
    leaving = queued(leaver, watching)
    waiting = queued(last, watching)

    leaving.kill()
    zk.disconnect(leaver)
    eventlet.sleep(10)
    assert not waiting.dead, "two sessions hold the lock"

    zk.disconnect(holder)
    waiting.wait()  # it raises Refused if it does not get the lock
