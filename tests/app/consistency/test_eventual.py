"""These tests check each guarantee of the eventually consistent configuration under faults."""

import json
import time
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import eventlet
import pytest
from kazoo.exceptions import NodeExistsError, NoNodeError
from kazoo.handlers.eventlet import TimeoutError as HandlerTimeout
from kazoo.security import OPEN_ACL_UNSAFE, make_digest_acl

from app.checker.check_all_models import converged, monotonic_reads
from app.checker.history import Recorder
from app.consistency import eventual
from app.consistency.engine import announcement
from app.consistency.engine.announcement import put_ephemeral
from app.consistency.eventual import (
    INITIAL,
    ConfigReplica,
    Copy,
    current_zxid,
    encoded,
    publish,
    publish_initial,
)
from app.consistency.naive_protocols import overwrite
from app.errors import InDoubt, Malformed, Refused
from app.harness.operation_recording import OPERATION_ERRORS, recorded_write
from app.harness.run_root import remove_tree
from app.zookeeper import client as zk, paths
from tests.conftest import SESSION_S, STEADY_SESSION_S, eventually, follower_of, leader_of, synced
from tests.protocol_fixtures import NEVER_S, cut, expire

SOON_S = 0.1
pytestmark = [pytest.mark.servers("any"), pytest.mark.usefixtures("no_trouble")]


def start_replica(place, name="replica-1", link=None, **options):
    """Start and return a configuration replica with its own session."""
    return place.started(ConfigReplica(place.client(link), name, **options))


def current_value(one, key):
    """Return the replica's current value for this key, or None."""
    return (one.copy.value or {}).get(key)


def stored_config(client):
    """Return the configuration that is in ZooKeeper, and its stat."""
    data, stat = zk.wait(synced(client).get_async(paths.CONFIG), zk.Deadline(20))
    return json.loads(data), stat


def announced_version(client, name="replica-1"):
    """Return the version that a replica has announced and the announcing session, or None."""
    found = zk.get(synced(client), paths.node(name), zk.Deadline(20))
    return (json.loads(found[0])["config_version"], found[1].ephemeralOwner) if found else None


def eventually_holds(one, copy):
    eventually(lambda: one.copy == copy)


def publish_until_held(one, client, change):
    """Publish a change, wait until the replica has applied it, and return what was published."""
    published = publish(client, change)
    eventually_holds(one, published)
    return published


def eventually_announces(client, name, expected):
    eventually(lambda: announced_version(client, name) == expected)


def stat(mzxid):
    """Return a fake stat that has only an mzxid."""
    return SimpleNamespace(mzxid=mzxid)


def record_calls(client, *names):
    """Return a list that records the client's calls of these methods from now on, in order."""
    noted = Mock(wraps=SimpleNamespace(**{name: getattr(client, name) for name in names}))
    for name in names:
        setattr(client, name, getattr(noted, name))
    return noted.method_calls


def cut_before_a_write(monkeypatch, publisher, link, *, requests, left_s=None):
    """Cut the link just before the publisher's next write. ``left_s`` is the time that it still has then."""
    write = eventual._write

    def write_into_a_cut_link(*arguments):
        zk.wait(publisher.exists_async(paths.CONFIG), zk.Deadline(20))  # the connection is there
        monkeypatch.setattr(eventual, "_write", write)
        link.cut(requests=requests)
        if left_s is not None:
            arguments[-1]._at = time.monotonic() + left_s  # the publisher's deadline
        return write(*arguments)

    monkeypatch.setattr(eventual, "_write", write_into_a_cut_link)


# --- a replica follows ----------------------------------------------------------------------------------


def test_replica_applies_the_initial_config_and_every_change(place):
    client, applied = place.client(), list[Copy]()
    first = publish(client, {"chunk_size": 7})
    subscriber = start_replica(place, refresh_s=NEVER_S, on_apply=applied.append)
    assert subscriber.copy == first  # start() returns with it
    for size in (8, 9):
        publish_until_held(subscriber, client, {"chunk_size": size})
    assert [copy.mzxid for copy in applied] == sorted({copy.mzxid for copy in applied})
    assert subscriber.applied_at <= time.monotonic()


def test_replica_started_before_the_config_exists_picks_it_up(place):
    subscriber = start_replica(place, refresh_s=NEVER_S)
    assert subscriber.copy == Copy(-1, None)
    asked_at = time.monotonic()
    subscriber.refresh()
    assert subscriber.silent_s <= time.monotonic() - asked_at, "that there is nothing is an answer"
    publish(place.client(), {"x": 1})
    eventually(lambda: subscriber.copy.value == {**INITIAL, "x": 1})


def test_replica_never_applies_an_older_version(place):
    applied = list[Copy]()
    subscriber = start_replica(place, refresh_s=NEVER_S, on_apply=applied.append)
    now = publish_until_held(subscriber, place.client(), {"chunk_size": 5})
    for mzxid in (now.mzxid - 1, now.mzxid, 1):
        subscriber.hear(encoded({"chunk_size": 4}), stat(mzxid))
        assert subscriber.copy == now
    subscriber.hear(b"[]", stat(now.mzxid))
    subscriber.hear(None, None)
    assert (subscriber.copy, applied, subscriber.rejected) == (now, [now], None)


def test_replica_syncs_before_its_first_read(place, client):
    """A session that has just begun may be on a follower that lags."""
    calls = record_calls(client, "sync_async", "get")
    place.started(ConfigReplica(client, "replica-1", refresh_s=NEVER_S))
    assert [name for name, _, _ in calls[:2]] == ["sync_async", "get"]


def test_stopped_replica_applies_and_announces_nothing(place):
    client, applied = place.client(), list[Copy]()
    subscriber = start_replica(place, refresh_s=SOON_S, on_apply=applied.append)
    publish_until_held(subscriber, client, {"chunk_size": 5})
    eventually_announces(client, "replica-1", (subscriber.copy.mzxid, zk.session_id(subscriber._client)))
    subscriber.stop()
    subscriber.stop()
    held, calls = subscriber.copy, len(applied)
    publish(client, {"chunk_size": 6})
    eventually(lambda: not subscriber._client.state_listeners, what="nobody listens any more")
    eventlet.sleep(5 * SOON_S)
    assert (subscriber.copy, len(applied)) == (held, calls)
    assert announced_version(client, "replica-1") == (held.mzxid, zk.session_id(subscriber._client))


@pytest.mark.parametrize("error", [ValueError("no"), TypeError("no")], ids=repr)
def test_on_apply_error_does_not_stop_the_replica(place, error, client, caplog):
    def burst(copy):
        raise error

    first = publish(client, {"chunk_size": 4})
    subscriber = start_replica(place, refresh_s=SOON_S, on_apply=burst)
    assert subscriber.copy == first
    for size in (5, 6):
        published = publish_until_held(subscriber, client, {"chunk_size": size})
        eventually_announces(client, "replica-1", (published.mzxid, zk.session_id(subscriber._client)))
    caplog.clear()


def test_start_behind_a_cut_link_returns_in_time(place, monkeypatch, link):
    subscriber = ConfigReplica(place.client(link), "replica-1", refresh_s=NEVER_S)
    published = publish(place.client(), {"chunk_size": 5})
    with cut(link):
        monkeypatch.setattr(zk, "STEP_S", 0.2)
        began = time.monotonic()
        place.started(subscriber)
        assert time.monotonic() - began < 60
        assert subscriber.copy == Copy()
        monkeypatch.undo()
    eventually_holds(subscriber, published)


# --- invalid configurations -----------------------------------------------------------------------------


def test_invalid_config_is_logged_once_and_the_last_good_one_is_kept(place, client, caplog):
    subscriber = start_replica(place, refresh_s=NEVER_S)
    for data in (b"", b"{", b"[]", b'{"chunk_size": 0}', b'{"chunk_size": "9"}', b"\xff", b"{}"):
        good = publish_until_held(subscriber, client, {"chunk_size": 5})
        assert subscriber.rejected is None
        overwrite(client, data)
        eventually(lambda: subscriber.rejected)
        assert str(subscriber.rejected).startswith("invalid configuration: ")
        subscriber.refresh()
        assert subscriber.copy == good
    assert caplog.text.count("keeping the last valid configuration") == 7


@pytest.mark.parametrize("data", [b"", None])
def test_the_watch_rejects_a_znode_without_data_like_an_empty_one(place, client, data):
    subscriber = start_replica(place, refresh_s=NEVER_S)
    good = publish_until_held(subscriber, client, {"chunk_size": 5})
    client.set(paths.CONFIG, data)
    eventually(lambda: subscriber.rejected)
    assert subscriber.rejected.startswith("invalid configuration: ")
    assert subscriber.copy == good


@pytest.mark.slow
@pytest.mark.servers("real")
def test_replica_starts_although_an_acl_denies_reading_the_config(place, client, caplog):
    published = publish(client, {"chunk_size": 5})
    client.add_auth("digest", "teacher:secret")
    client.set_acls(paths.CONFIG, [make_digest_acl("teacher", "secret", all=True)])
    subscriber = start_replica(place, refresh_s=SOON_S)
    assert (subscriber.copy, subscriber.rejected) == (Copy(), "the znode's access control list denies access")
    client.set_acls(paths.CONFIG, OPEN_ACL_UNSAFE)
    eventually_holds(subscriber, published)
    assert subscriber.rejected is None
    caplog.clear()


def test_code_in_the_config_is_never_executed(place, tmp_path, client):
    witness = tmp_path / "pwned"
    code = f"__import__('pathlib').Path({str(witness)!r}).touch()"
    copies = [start_replica(place, f"replica-{number}", refresh_s=SOON_S) for number in (1, 2)]
    good = publish(client, {"chunk_size": 5})
    for subscriber in copies:
        eventually_holds(subscriber, good)
    overwrite(client, code.encode())
    eventually(lambda: all(subscriber.rejected for subscriber in copies))
    assert [subscriber.copy for subscriber in copies] == [good, good]
    publish(client, {"chunk_size": 6, "x": code})
    eventually(lambda: all(current_value(subscriber, "x") == code for subscriber in copies))
    assert not witness.exists()


# --- a missed watch never matters -----------------------------------------------------------------------


def test_periodic_refresh_finds_a_change_without_a_watch(place, monkeypatch):
    monkeypatch.setattr(eventual, "DataWatch", lambda client, path, func: None)
    subscriber = start_replica(place, refresh_s=SOON_S)
    publish_until_held(subscriber, place.client(), {"chunk_size": 5})


def test_reconnect_finds_a_change_without_a_watch(place, monkeypatch, link):
    monkeypatch.setattr(eventual, "DataWatch", lambda client, path, func: None)
    subscriber = start_replica(place, link=link, refresh_s=NEVER_S)
    link.down()
    eventually(lambda: not subscriber._client.connected)
    published = publish(place.client(), {"chunk_size": 5})
    place.all_servers_know()  # a reconnect triggers only one read
    link.heal()
    eventually_holds(subscriber, published)


@pytest.mark.parametrize("expired", [False, True], ids=["same session", "new session"])
def test_a_change_made_while_cut_off_is_found_by_the_watch_alone(place, monkeypatch, expired, link, client):
    monkeypatch.setattr(ConfigReplica, "refresh", lambda self: None)
    publish(client, {"chunk_size": 4})
    subscriber = start_replica(place, link=link, refresh_s=NEVER_S)
    eventually(lambda: announced_version(client))
    with cut(link):
        published = publish(client, {"chunk_size": 5})
        if expired:
            expire(subscriber._client, place.hosts)
            eventually(lambda: not announced_version(client))
    eventually_holds(subscriber, published)


def test_refresh_survives_a_deleted_config(place, client):
    subscriber = start_replica(place, refresh_s=SOON_S)
    held = publish_until_held(subscriber, client, {"chunk_size": 5})
    zk.wait(client.delete_async(paths.CONFIG), zk.Deadline(20))
    eventlet.sleep(5 * SOON_S)
    assert subscriber.copy == held
    # The configuration may also vanish between the two reads of one refresh.
    old, replica_client = SimpleNamespace(get=lambda timeout: (b"", stat(held.mzxid - 1))), subscriber._client
    replies, get = [old], replica_client.get_async
    replica_client.get_async = lambda *given, **more: replies.pop() if replies else get(*given, **more)
    subscriber.refresh()
    assert (subscriber.copy, subscriber.resets) == (held, 0)
    publish_until_held(subscriber, client, {"chunk_size": 6})


# --- stale, and saying so -------------------------------------------------------------------------------


def test_cut_off_replica_serves_stale_data_and_reports_its_silence(place):
    link, client = place.link(), place.client()
    subscriber = start_replica(place, link=link, refresh_s=SOON_S)
    held = publish_until_held(subscriber, client, {"chunk_size": 5})
    with cut(link):
        eventlet.sleep(SOON_S)  # what had passed the link before the cut
        last = time.monotonic()
        publish(client, {"chunk_size": 6})
        # Silence counts from the last reply, not from the later SUSPENDED event. An expiry is no reply.
        for lost in (lambda: not subscriber._client.connected, lambda: announced_version(client) is None):
            eventually(lost)
            at_least_s = time.monotonic() - last
            assert subscriber.silent_s >= at_least_s
            assert subscriber.copy == held
    eventually(lambda: current_value(subscriber, "chunk_size") == 6)
    eventually(lambda: subscriber.silent_s < time.monotonic() - last)


# --- who has applied what -------------------------------------------------------------------------------


def test_replica_announces_its_version_again_after_session_expiry(place, link, client):
    subscriber = start_replica(place, link=link, refresh_s=NEVER_S)
    version = publish(client, {"chunk_size": 5}).mzxid
    former = eventually(lambda: (found := announced_version(client)) and found[0] == version and found)
    with cut(link):
        expire(subscriber._client, place.hosts)
        eventually(lambda: announced_version(client) is None)
    again = eventually(lambda: announced_version(client))
    assert again == (version, zk.session_id(subscriber._client))
    assert again[1] != former[1]


def test_unanswered_announcement_is_retried_at_the_next_refresh(place, monkeypatch, client):
    failures = 3

    def unanswered(*arguments):
        nonlocal failures
        if failures:
            failures -= 1
            raise HandlerTimeout
        put_ephemeral(*arguments)

    monkeypatch.setattr(announcement, "put_ephemeral", unanswered)
    subscriber = start_replica(place, refresh_s=SOON_S)
    published = publish(client, {"chunk_size": 5})
    eventually(lambda: announced_version(client) == (published.mzxid, zk.session_id(subscriber._client)))


def test_burst_of_changes_is_coalesced_into_few_announcements(place, monkeypatch):
    announcements = []
    burst_is_over = eventlet.event.Event()

    def held_up(client, path, data):
        announcements.append(data)
        burst_is_over.wait()

    monkeypatch.setattr(announcement, "put_ephemeral", held_up)
    subscriber = start_replica(place, refresh_s=NEVER_S)
    eventually(lambda: announcements, what="the first announcement is under way")
    for mzxid in range(1, 51):
        subscriber.hear(encoded({"chunk_size": mzxid}), stat(mzxid))
        eventlet.sleep(0.001)
    burst_is_over.send()
    eventually(lambda: announcements[-1] == b'{"config_version":50}')
    assert len(announcements) == 2


def test_put_ephemeral_takes_over_a_former_sessions_znode(place):
    former, present = place.client(), place.client()
    put_ephemeral(former, paths.node("x"), b"old")
    put_ephemeral(present, paths.node("x"), b"new")
    data, found = zk.wait(present.get_async(paths.node("x")), zk.Deadline(20))
    assert (data, found.ephemeralOwner) == (b"new", zk.session_id(present))
    put_ephemeral(present, paths.node("x"), b"newer")
    data, again = zk.wait(present.get_async(paths.node("x")), zk.Deadline(20))
    assert (data, again.czxid) == (b"newer", found.czxid)  # our own is kept


def test_replica_does_not_recreate_a_removed_root_and_keeps_running(place, client):
    subscriber = start_replica(place, refresh_s=SOON_S)
    published = publish(client, {"chunk_size": 5})
    eventually_announces(client, "replica-1", (published.mzxid, zk.session_id(subscriber._client)))
    remove_tree(client, paths.NODES, zk.Deadline(20))
    publish_until_held(subscriber, client, {"chunk_size": 6})
    eventlet.sleep(3 * SOON_S)
    assert not zk.wait(client.exists_async(paths.NODES), zk.Deadline(20))
    zk.ensure(client, (paths.NODES,), zk.Deadline(20))
    eventually_announces(client, "replica-1", (subscriber.copy.mzxid, zk.session_id(subscriber._client)))


@pytest.mark.parametrize("vanishes", ["before it is set", "before it is deleted"])
def test_put_ephemeral_creates_a_znode_that_vanishes_meanwhile(vanishes):
    gone, client = vanishes == "before it is set", Mock(client_id=(7, b""))
    client.set_async.return_value.get.side_effect = [NoNodeError() if gone else Mock(ephemeralOwner=6)]
    client.delete_async.return_value.get.side_effect = [NoNodeError()]
    client.create_async.return_value.get.side_effect = [NodeExistsError() if gone else ("/x", stat(9))]
    assert put_ephemeral(client, "/x", b"") == (-1 if gone else 9)
    calls = [name.removesuffix("_async") for name, _, _ in client.method_calls]
    assert calls == (["set", "create"] if gone else ["set", "delete", "create"])


def test_current_zxid_syncs_and_returns_the_latest_version(place, client):
    assert current_zxid(client) == -1
    published = publish(client, {"chunk_size": 5})
    other = place.client()
    asked = record_calls(other, "sync_async")
    assert current_zxid(other) == published.mzxid
    assert asked  # else a follower that lags would be believed


# --- publishing -----------------------------------------------------------------------------------------


def test_publish_returns_the_written_value_and_its_version(client):
    published = publish(client, {"x": 1})
    value, found = stored_config(client)
    assert (published.value, published.mzxid) == (value, found.mzxid)
    assert value == {**INITIAL, "x": 1}
    assert publish(client, {"x": 2}).mzxid == stored_config(client)[1].mzxid > published.mzxid


def test_publish_first_creates_the_config_but_never_replaces_it(place, client):
    publish_initial(client, zk.Deadline(20))
    assert publish(client, {"reducers": 3}).value == {**INITIAL, "reducers": 3}
    published = publish(client, {"chunk_size": 2048})
    publish_initial(place.client(), zk.Deadline(20))  # a worker that found nothing when it looked
    assert current_zxid(client) == published.mzxid


def test_nothing_is_written_when_the_result_would_be_invalid_or_too_large(client):
    before = publish(client, {"chunk_size": 5})
    with pytest.raises(Malformed):
        publish(client, {"chunk_size": -1})
    with pytest.raises(Refused):
        publish(client, {"x": "a" * 1_100_000})
    assert stored_config(client)[1].mzxid == before.mzxid


def test_publish_recreates_a_config_that_is_deleted_meanwhile(place, monkeypatch):
    client, write = place.client(), eventual._write
    publish(client, {"x": 0})

    def write_too_late(*arguments):
        monkeypatch.setattr(eventual, "_write", write)
        zk.wait(client.delete_async(paths.CONFIG), zk.Deadline(20))
        return write(*arguments)

    monkeypatch.setattr(eventual, "_write", write_too_late)
    publish(client, {"x": 1})
    assert stored_config(client)[0] == {**INITIAL, "x": 1}


def test_concurrent_publishers_lose_no_update(place, watching):
    rounds, publishers = 25, 3

    def work(client, number):
        for turn in range(rounds):
            publish(client, {f"key_{number}_{turn}": turn}, timeout_s=20)

    threads = [eventlet.spawn(work, place.client(), number) for number in range(publishers)]
    for thread in threads:
        thread.wait()
    value, found = stored_config(watching)
    wanted = {f"key_{number}_{turn}": turn for number in range(publishers) for turn in range(rounds)}
    assert value == {**INITIAL, **wanted}
    assert found.version == rounds * publishers - 1  # each was written once


@pytest.mark.parametrize(
    "patience", ["short", "until the connection is given up", "until the session is over"]
)
@pytest.mark.parametrize("requests", [False, True], ids=["answer cut", "both cut"])
def test_publisher_cut_off_during_its_write_publishes_exactly_once(place, monkeypatch, patience, requests):
    link, watching, applied = place.link(), place.client(), list[Any]()
    publisher = place.client(link)
    publish(watching, {"x": 0})
    start_replica(place, refresh_s=SOON_S, on_apply=lambda copy: applied.append((copy.value or {}).get("x")))
    zk.wait(publisher.create_async("/nodes/publisher", ephemeral=True), zk.Deadline(20))
    before = stored_config(watching)[1].version
    cut_before_a_write(monkeypatch, publisher, link, requests=requests)
    publishing = eventlet.spawn(publish, publisher, {"x": 1}, timeout_s=30)
    try:
        if not requests:
            eventually(lambda: stored_config(watching)[0]["x"] == 1)
        eventlet.sleep(0.1)
        if patience == "until the connection is given up":
            eventually(lambda: not publisher.connected)
        elif patience == "until the session is over":
            link.cut()  # requests that pass keep it alive
            eventually(lambda: not publisher.connected)
            expire(publisher, place.hosts)
            eventually(lambda: not zk.wait(watching.exists_async("/nodes/publisher"), zk.Deadline(20)))
        assert not publishing.dead
    finally:
        link.heal()
    published = publishing.wait()
    publish(watching, {"y": 1})
    eventually(lambda: stored_config(watching)[1].version >= before + 2)
    eventlet.sleep(0.1)  # whatever may still be under way
    value, found = stored_config(watching)
    assert (value["x"], found.version) == (1, before + 2)
    assert published.value["x"] == 1
    eventually(lambda: 1 in applied, what="the replica has it, too")
    assert applied.index(1) == applied.index(0) + 1
    assert sorted(set(applied)) == [0, 1]


def test_publish_with_a_lost_reply_is_in_doubt_although_applied(place, monkeypatch):
    link, watching = place.link(), place.client()
    publisher = place.client(link, STEADY_SESSION_S)  # it must not be lost before the write is sent
    publish(watching, {"x": 0})
    place.all_servers_know()  # otherwise the write expects an outdated version and fails
    cut_before_a_write(monkeypatch, publisher, link, requests=False, left_s=0.3)
    try:
        with pytest.raises(InDoubt) as doubt:
            publish(publisher, {"x": 1}, timeout_s=30)
        assert doubt.value.ask_again == {"x": 1}
        assert len(str(doubt.value).splitlines()) == 1
        eventually(lambda: stored_config(watching)[0]["x"] == 1)
    finally:
        link.heal()


def test_publish_that_sent_no_write_is_refused_and_never_applied(place, link, watching):
    publisher = place.client(link, STEADY_SESSION_S)
    before = publish(watching, {"x": 0})
    with cut(link), pytest.raises(Refused, match="not published"):
        publish(publisher, {"x": 1}, timeout_s=0.5)
    zk.wait_connected(publisher, zk.Deadline(20))
    zk.wait(publisher.sync_async(paths.CONFIG), zk.Deadline(20))
    assert stored_config(watching)[1].mzxid == before.mzxid


# --- an ensemble that has lost its history --------------------------------------------------------------


def test_replica_adopts_the_value_of_a_reset_ensemble(place, client):
    """The ensemble is behind even after a sync, as if the replica came from one with a longer history."""
    subscriber = start_replica(place, refresh_s=NEVER_S)
    published = publish_until_held(subscriber, client, {"chunk_size": 5})
    subscriber.copy = Copy(2**60, {"chunk_size": 77})
    subscriber.refresh()
    assert (subscriber.copy, subscriber.resets) == (published, 1)
    subscriber.refresh()
    assert subscriber.resets == 1
    publish_until_held(subscriber, client, {"chunk_size": 6})


def test_lagging_follower_is_not_mistaken_for_a_reset(place):
    """The fake get returns an old value until a sync is done, as a lagging follower does."""
    published = publish(place.client(), {"chunk_size": 5})
    subscriber = start_replica(place, refresh_s=NEVER_S)
    real, syncs = subscriber._client, list[str]()

    def get(path, watch=None):
        if syncs:
            return real.get_async(path)
        return SimpleNamespace(get=lambda timeout: (encoded({"chunk_size": 4}), stat(published.mzxid - 1)))

    def sync(path):
        syncs.append(path)
        return real.sync_async(path)

    subscriber._client = SimpleNamespace(get_async=get, sync_async=sync, connected=True)
    try:
        subscriber.refresh()
    finally:
        subscriber._client = real
    assert syncs
    assert (subscriber.copy, subscriber.resets) == (published, 0)


def test_watch_event_during_a_refresh_is_not_mistaken_for_a_reset(place):
    """The reply is older than a later watch event, but not older than what was known at the request."""
    subscriber = start_replica(place, refresh_s=NEVER_S)
    subscriber._refresher.stop()
    subscriber.hear(encoded({"chunk_size": 5}), stat(2**60))
    replies = iter([stat(2**60 - 1), stat(2**60)])

    def answer(timeout):
        found = next(replies)
        if found == stat(2**60):
            subscriber.hear(encoded({"chunk_size": 6}), stat(2**60 + 1))
        return encoded({"chunk_size": 5}), found

    subscriber._client.get_async = lambda path, watch=None: SimpleNamespace(get=answer)
    subscriber.refresh()
    assert (subscriber.copy, subscriber.resets) == (Copy(2**60 + 1, {"chunk_size": 6}), 0)


# --- servers that fail, verified by the checker ---------------------------------------------------------


class RecordedWorkload:
    """Replicas and publishers whose operations are recorded for the checker."""

    def __init__(self, place, hosts):
        self.place = place
        self.recorder = Recorder()
        self.client = place.client()
        self.unique = 0
        self.publish(self.client, "setup", "chunk_size")
        self.replicas = [self._replica(f"replica-{number}", where) for number, where in enumerate(hosts, 1)]

    def _replica(self, name, hosts):
        client = zk.connect(hosts, chroot=self.place.chroot, session_timeout_s=SESSION_S, deadline_s=30)
        self.place._closing.callback(zk.disconnect, client)
        observing = ConfigReplica(client, name, on_apply=lambda copy: self.observe(name, copy), refresh_s=0.5)
        return self.place.started(observing)

    def observe(self, name, copy):
        for key, value in (copy.value or {}).items():
            self.recorder.observe(name, key, value, (copy.mzxid, ""))

    def publish(self, client, process, key):
        self.unique += 1
        value = self.unique + 1000

        def action():
            return publish(client, {key: value}, timeout_s=10).mzxid, ""

        recorded_write(self.recorder, process, key, value, action)

    def load(self, publishers, turns):
        def work(client, number):
            for turn in range(turns):
                try:
                    self.publish(client, f"publisher-{number}", f"key_{turn % 3}")
                except OPERATION_ERRORS:
                    eventlet.sleep(0.1)
                eventlet.sleep(0.02)

        self.publishing = [eventlet.spawn(work, self.place.client(), number) for number in range(publishers)]

    def until_published(self):
        for thread in self.publishing:
            thread.wait()

    def assert_held(self):
        """Wait for all publishers and replicas, then check convergence and monotonic reads."""
        self.until_published()
        zk.wait_connected(self.client, zk.Deadline(30))
        eventually(self._all_hold_the_latest)
        for number, subscriber in enumerate(self.replicas, 1):
            self.observe(f"replica-{number}", subscriber.copy)
        history = self.recorder.history()
        for verdict in (converged(history), monotonic_reads(history)):
            assert verdict.outcome == "held", verdict.sentence

    def _all_hold_the_latest(self):
        """Read the latest version on every call, since a write in doubt may arrive while we wait."""
        try:
            latest = current_zxid(self.client)
        except OPERATION_ERRORS:
            return False
        return all(subscriber.copy.mzxid == latest for subscriber in self.replicas)


def test_replicas_converge_when_the_leader_is_killed_under_load(place, servers):
    workload = RecordedWorkload(place, [place.hosts] * 3)
    leader = leader_of(servers)
    workload.load(publishers=3, turns=40)
    eventlet.sleep(0.5)
    servers.kill(leader)
    eventlet.sleep(0.5)
    servers.restart(leader)
    workload.until_published()
    servers.heal_all()
    workload.assert_held()
    assert sum(operation.op == "write" for operation in workload.recorder.history().operations) == 121


def test_replica_on_a_partitioned_follower_is_monotonic_and_catches_up(place, servers):
    lonely = follower_of(servers)
    workload = RecordedWorkload(place, [lonely.hosts, place.hosts])
    far = workload.replicas[0]
    eventually(lambda: far.copy.value)
    held = far.copy
    servers.partition(lonely.index)
    try:
        workload.load(publishers=2, turns=10)
        workload.until_published()
        eventually(lambda: workload.replicas[1].copy.mzxid > held.mzxid)
        assert far.copy.value  # it still answers
    finally:
        servers.heal(lonely.index)
    workload.assert_held()


def test_reads_stay_monotonic_while_a_follower_pauses_and_resumes(place, servers):
    slow = follower_of(servers)
    workload = RecordedWorkload(place, [f"{slow.hosts},{place.hosts}", place.hosts])
    workload.load(publishers=2, turns=25)
    for _ in range(2):
        servers.pause(slow.index)
        eventlet.sleep(0.3)
        servers.resume(slow.index)
        eventlet.sleep(0.1)
    workload.assert_held()
