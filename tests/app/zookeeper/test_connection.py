"""These tests check our changes to kazoo's connection, such as request numbers that never restart."""

import struct
from collections import deque
from types import SimpleNamespace

import eventlet
import pytest
from eventlet.green import socket
from kazoo.protocol.connection import AUTH_XID, ConnectionDropped
from kazoo.protocol.serialization import Auth

from app.zookeeper.kazoo_workarounds import Handler, create_client


def test_request_numbers_continue_after_a_reconnect():
    connection = create_client("127.0.0.1:1")._connection
    connection._xid = 7
    connection._xid = 0  # what kazoo does on every new connection

    assert connection._xid == 7


@pytest.mark.parametrize("pending", [[], [(object(), None, 8)]])
def test_an_unexpected_reply_drops_the_connection(pending):
    connection = create_client("127.0.0.1:1")._connection
    connection.client._pending = deque(pending)

    with pytest.raises(ConnectionDropped):
        connection._read_response(SimpleNamespace(xid=3, zxid=0, err=0), b"", 0)

    assert list(connection.client._pending) == pending, "what is pending is for kazoo to end as unknown"


def test_an_unexpected_reply_to_the_login_drops_the_connection():
    connection = create_client("127.0.0.1:1")._connection
    connection._socket, theirs = socket.socketpair()
    with connection._socket, theirs:
        theirs.send(struct.pack("!iiqi", 16, 3, 0, 0))
        with pytest.raises(ConnectionDropped):
            connection._invoke(60.0, Auth(0, "digest", "app:secret"), xid=AUTH_XID)


def test_select_reports_ready_sockets_yields_and_times_out():
    ours, theirs = socket.socketpair()
    with ours, theirs:
        assert Handler().select([ours], [], [], 0.01) == ([], [], [])
        assert Handler().select([], [ours], [], 1.0) == ([], [ours], [])
        eventlet.spawn_n(theirs.send, b"packet")
        for _ in range(2):
            assert Handler().select([ours], [], [], 60.0) == ([ours], [], [])


def test_the_pause_between_retries_is_capped(monkeypatch):
    monkeypatch.setattr("app.zookeeper.kazoo_workarounds._RETRY_S", 0.01)
    with eventlet.Timeout(20):
        Handler().sleep_func(3600.0)


def test_two_sockets_that_are_ready_at_once_wake_the_caller_once():
    """kazoo reads one ready socket and waits on it again. The other socket must not end that wait."""
    handler, ready = Handler(), []
    ours, theirs = socket.socketpair()
    bell, ringer = socket.socketpair()

    def loop():
        ready.append(handler.select([ours, bell], [], [], 5.0)[0])
        ours.recv(6)
        ready.append(handler.select([ours], [], [], 0.2)[0])

    with ours, theirs, bell, ringer:
        reader = eventlet.spawn(loop)
        eventlet.sleep(0)
        theirs.send(b"header")
        ringer.send(b"\0")
        reader.wait()

    assert ready[1] == [], "nothing has come on the only socket it waits for"
