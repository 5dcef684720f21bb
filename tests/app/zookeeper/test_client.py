"""These tests check the ZooKeeper client wrapper.

A request without a reply must fail in time, with a one-line message, and must never look like a refusal.
"""

import time
from contextlib import closing, contextmanager, suppress

import eventlet
import pytest
from kazoo.exceptions import BadVersionError, ConnectionLoss, NodeExistsError, NoNodeError, RolledBackError

from app.errors import Refused, Unreachable
from app.zookeeper import client as zk
from tests.app.zookeeper.test_link import Server
from tests.conftest import SESSION_S, STEADY_SESSION_S, descriptors, eventually, nobody_listens, synced
from tests.protocol_fixtures import cut, expire

DEADLINE_S = 1.0
# The slack on top of a deadline, for a busy machine and for closing the client.
GENEROUS_S = 20.0

pytestmark = [pytest.mark.servers("any"), pytest.mark.usefixtures("no_trouble")]


@contextmanager
def at_most(seconds):
    """Assert that the ``with`` block takes less than this many seconds."""
    began = time.monotonic()
    yield
    assert time.monotonic() - began < seconds


def unreached(hosts):
    """Assert that connecting fails in time and leaks no descriptor, and return the one-line message."""
    eventlet.sleep(0)  # the event loop has descriptors of its own, from its first turn on
    before = descriptors()
    with at_most(DEADLINE_S + GENEROUS_S), pytest.raises(Unreachable) as refused:
        zk.connect(hosts, session_timeout_s=SESSION_S, deadline_s=DEADLINE_S)
    assert len(str(refused.value).splitlines()) == 1
    eventually(lambda: descriptors() == before)
    return str(refused.value)


def test_a_znode_without_data_reads_as_empty_and_not_as_missing(client):
    stat = client.create("/mine", None, include_data=True)[1]
    assert client.get("/mine") == (None, stat)
    assert zk.get_all(client, ["/mine", "/missing"], zk.Deadline(20)) == [(b"", stat), None]


# --- connecting and disconnecting -----------------------------------------------------------------------


def test_closed_port_is_unreachable():
    with nobody_listens() as port:
        message = unreached(f"127.0.0.1:{port}")
    assert f"ZooKeeper at 127.0.0.1:{port} did not answer within 1 s" in message
    assert "make demo" in message


def test_silent_server_is_unreachable(monkeypatch):
    def wait_after_dialling(*args, wait=zk.wait_connected):
        eventually(lambda: silent.connections)  # on a busy machine, the deadline could pass before this
        return wait(*args)

    monkeypatch.setattr(zk, "wait_connected", wait_after_dialling)
    with closing(Server()) as silent, pytest.raises(Unreachable, match="did not answer within 1 s"):
        zk.connect(silent.host, session_timeout_s=SESSION_S, deadline_s=DEADLINE_S)
    assert silent.connections


@pytest.mark.servers("real")
def test_one_resolvable_host_name_is_enough(place):
    unknown = ",".join(f"no-such-host-{number}.invalid:2181" for number in range(4))
    hosts = f"{unknown},{place.hosts}"
    client = zk.connect(hosts, session_timeout_s=STEADY_SESSION_S, deadline_s=30)
    assert client.connected
    zk.disconnect(client)


def test_killing_a_connecting_thread_leaks_no_client(link):
    before = descriptors()
    link.cut()
    connecting = eventlet.spawn(zk.connect, link.hosts, session_timeout_s=SESSION_S)
    eventlet.sleep(0.3)
    connecting.kill()
    link.heal()
    eventually(lambda: descriptors() == before)


def test_disconnect_ends_the_session_at_once(place, watching):
    client = zk.connect(place.hosts, chroot=place.chroot, session_timeout_s=30, deadline_s=30)
    zk.wait(client.create_async("/nodes/x", ephemeral=True), zk.Deadline(20))
    zk.disconnect(client)

    def is_over():
        return zk.wait(synced(watching).exists_async("/nodes/x"), zk.Deadline(20)) is None

    eventually(is_over, 20, "the end of a session that would last for 30 s")


def test_disconnect_behind_a_cut_link_is_bounded_and_leaks_nothing(place, monkeypatch, link):
    monkeypatch.setattr(zk, "_CLOSE_DEADLINE_S", 0.2)
    before = descriptors()
    client = zk.connect(link.hosts, chroot=place.chroot, session_timeout_s=SESSION_S, deadline_s=30)
    with cut(link):
        zk.disconnect(client)
        assert not client._connection.connection_stopped.is_set()  # kazoo hasn't noticed yet: we didn't wait
        zk.disconnect(client)  # again: harmless
    eventually(lambda: descriptors() == before)


# --- waiting --------------------------------------------------------------------------------------------


def test_jitter_stays_within_a_quarter():
    assert all(7.5 <= zk.jittered(10) <= 12.5 for _ in range(1000))
    assert len({zk.jittered(10) for _ in range(10)}) > 1


def test_request_behind_a_cut_link_times_out_and_may_apply_later(place, link, watching):
    client = place.client(link, STEADY_SESSION_S)
    with cut(link):
        result = client.create_async("/nodes/late")
        with pytest.raises(zk.NO_REPLY):
            zk.wait(result, zk.Deadline(0.3))
        assert not zk.wait(watching.exists_async("/nodes/late"), zk.Deadline(20))
    eventually(lambda: zk.wait(watching.exists_async("/nodes/late"), zk.Deadline(20)))


def test_request_pending_at_session_expiry_raises_no_reply(place, link, watching):
    client = place.client(link)
    zk.wait(client.create_async("/nodes/x", ephemeral=True), zk.Deadline(20))
    # Else its absence may only mean that this server has not heard of it yet.
    eventually(lambda: zk.wait(watching.exists_async("/nodes/x"), zk.Deadline(20)))
    with cut(link):
        result = client.create_async("/nodes/never")
        expire(client, place.hosts)
        eventually(lambda: not zk.wait(watching.exists_async("/nodes/x"), zk.Deadline(20)))
    with pytest.raises(zk.NO_REPLY):
        zk.wait(result, zk.Deadline(20))
    assert zk.wait_connected(client, zk.Deadline(20))
    assert not zk.wait(synced(watching).exists_async("/nodes/never"), zk.Deadline(20))


def test_request_on_a_closed_client_raises_no_reply(place):
    client = zk.connect(place.hosts, chroot=place.chroot, session_timeout_s=SESSION_S, deadline_s=30)
    zk.disconnect(client)
    with pytest.raises(zk.NO_REPLY):
        zk.wait(client.get_async("/nodes"), zk.Deadline(20))
    with at_most(GENEROUS_S):
        assert not zk.wait_connected(client, zk.Deadline(0.2))


def test_wait_connected_returns_on_connection_or_at_the_deadline(place, link):
    client = place.client(link, STEADY_SESSION_S)
    assert zk.wait_connected(client, zk.Deadline(0))
    link.down()
    eventually(lambda: not client.connected)
    with at_most(GENEROUS_S):
        assert not zk.wait_connected(client, zk.Deadline(0.3))
    eventlet.spawn_after(0.3, link.heal)
    assert zk.wait_connected(client, zk.Deadline(20))
    assert zk.wait(client.exists_async("/nodes"), zk.Deadline(20))


@pytest.mark.servers("real")
def test_client_that_keeps_sending_notices_a_cut(place, link):
    client = place.client(link)
    with cut(link):
        eventually(lambda: client.exists_async("/nodes") and not client.connected)


# --- transactions ---------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("spoil", "cause"),
    [
        (lambda transaction: transaction.check("/nodes", 77), BadVersionError),
        (lambda transaction: transaction.create("/nodes"), NodeExistsError),
        (lambda transaction: transaction.delete("/nodes/none"), NoNodeError),
    ],
)
def test_failed_transaction_is_atomic_and_names_the_failing_operation(client, spoil, cause):
    for failing in range(3):
        transaction = client.transaction()
        for number in range(3):
            spoil(transaction) if number == failing else transaction.create(f"/nodes/x{number}")
        with pytest.raises(zk.TransactionFailed) as rejected:
            zk.commit(transaction, zk.Deadline(20))
        assert rejected.value.index == failing
        assert isinstance(rejected.value.cause, cause)
    assert zk.wait(client.get_children_async("/nodes"), zk.Deadline(20)) == []


def test_transaction_with_any_error_is_never_committed():
    with pytest.raises(zk.TransactionFailed):
        zk.check_transaction_results([RolledBackError(), RolledBackError()])
    assert zk.check_transaction_results(["/x", True]) == ["/x", True]


# --- sizes, reading and roots ---------------------------------------------------------------------------


def test_server_accepts_the_largest_allowed_payload(client):
    payload = b"x" * zk.MAX_ZNODE_BYTES
    zk.check_size(payload, "a payload")
    transaction = client.transaction()
    transaction.check("/nodes", -1)
    transaction.create("/nodes/" + "x" * 100, payload)
    zk.commit(transaction, zk.Deadline(20))


def test_a_larger_payload_is_refused_before_it_is_sent():
    with pytest.raises(Refused, match=r"^a payload has 1,015,808 bytes, .*: nothing was written$"):
        zk.check_size(b"x" * (zk.MAX_ZNODE_BYTES + 1), "a payload")


def test_a_payload_over_the_servers_limit_would_look_like_a_lost_connection(client):
    """This is why the client checks sizes: the server gives no meaningful error."""
    with pytest.raises(ConnectionLoss):
        zk.wait(client.create_async("/nodes/x", b"x" * 1_100_000), zk.Deadline(20))


def test_roots_are_created_although_the_connection_breaks_meanwhile(place, link):
    client = place.client(link)
    link.down()
    eventlet.spawn_after(0.5, link.heal)
    zk.ensure(client, ("/a/b",), zk.Deadline(20))
    assert zk.wait(client.exists_async("/a/b"), zk.Deadline(20))


def test_ensure_raises_a_one_line_error_at_the_deadline(place, link):
    client = place.client(link)
    with cut(link), at_most(GENEROUS_S), pytest.raises(Unreachable) as refused:
        zk.ensure(client, ("/a/b",), zk.Deadline(0.3))
    assert len(str(refused.value).splitlines()) == 1


@pytest.mark.servers("real")
def test_session_id_matches_the_owner_of_its_ephemeral_znodes(place, client):
    with suppress(NodeExistsError):
        zk.wait(client.create_async("/nodes/x", ephemeral=True), zk.Deadline(20))
    stat = zk.wait(client.exists_async("/nodes/x"), zk.Deadline(20))
    assert stat.ephemeralOwner == zk.session_id(client)
    other = zk.connect(place.hosts, session_timeout_s=3600, deadline_s=30)
    zk.disconnect(other)
    assert zk.session_id(other) is None
    assert zk.session_timeout_s(other) < 3600, "what the server allows, not what was asked for"


@pytest.mark.servers("real")
def test_every_request_of_a_large_burst_gets_a_reply(client):
    """The pipe that wakes kazoo's loop holds only about 280 wake-ups."""

    def ask(number):
        requests = [client.exists_async(f"/nobody-{number}-{index}") for index in range(400)]
        return sum(zk.wait(result, zk.Deadline(100)) is None for result in requests)

    pool = eventlet.GreenPool()
    assert list(pool.imap(ask, range(6))) == [400] * 6
    assert zk.wait(client.exists_async("/nobody"), zk.Deadline(100)) is None, "and the next one, too, at once"
