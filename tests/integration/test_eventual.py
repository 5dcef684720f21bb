"""The configuration: what it promises, each with the fault that would break it."""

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

from app.checker.guarantees import converged, monotonic_reads
from app.checker.history import Recorder
from app.consistency import eventual
from app.consistency.as_in_the_notes import overwrite
from app.consistency.engine import announcement
from app.consistency.engine.announcement import put_ephemeral
from app.consistency.eventual import (
    INITIAL,
    ConfigReplica,
    Copy,
    current_zxid,
    encoded,
    publish,
    publish_first,
)
from app.demo.corner import remove
from app.demo.recording import NOT_A_RESULT, recorded_write
from app.errors import InDoubt, Malformed, Refused
from app.zookeeper import client as zk, paths
from tests.conftest import SESSION_S, STEADY_SESSION_S, eventually, follower_of, leader_of, synced
from tests.integration.conftest import NEVER_S, cut
from tests.integration.simulated import on_real_servers

SOON_S = 0.1
pytestmark = pytest.mark.usefixtures("no_trouble")


def replica(place, name="replica-1", link=None, **options):
    return place.started(ConfigReplica(place.client(link), name, **options))


def seen(one, key):
    return (one.copy.value or {}).get(key)


def stored(client):
    data, stat = zk.wait(synced(client).get_async(paths.CONFIG), zk.Deadline(20))
    return json.loads(data), stat


def announced(client, name="replica-1"):
    """(the version that a replica says it has applied, the session that says so)"""
    found = zk.get(synced(client), paths.node(name), zk.Deadline(20))
    return (json.loads(found[0])["config_version"], found[1].ephemeralOwner) if found else None


def eventually_holds(one, copy):
    eventually(lambda: one.copy == copy)


def publish_until_held(one, client, change):
    """What is published, once the copy holds it."""
    published = publish(client, change)
    eventually_holds(one, published)
    return published


def eventually_announces(client, name, expected):
    eventually(lambda: announced(client, name) == expected)


def stat(mzxid):
    return SimpleNamespace(mzxid=mzxid)


def noting(client, *names):
    """Which of these methods of a client are called from now on, in their order."""
    noted = Mock(wraps=SimpleNamespace(**{name: getattr(client, name) for name in names}))
    for name in names:
        setattr(client, name, getattr(noted, name))
    return noted.method_calls


def cut_before_a_write(monkeypatch, publisher, link, *, requests):
    """The next write of the publisher goes into a link that has just been cut."""
    write = eventual._write

    def write_into_a_cut_link(*arguments):
        zk.wait(publisher.exists_async(paths.CONFIG), zk.Deadline(20))  # the connection is there
        monkeypatch.setattr(eventual, "_write", write)
        link.cut(requests=requests)
        return write(*arguments)

    monkeypatch.setattr(eventual, "_write", write_into_a_cut_link)


# --- a copy follows -------------------------------------------------------------------------------------


def test_a_copy_holds_what_is_there_when_it_starts_and_every_change_after(place):
    client, applied = place.client(), list[Copy]()
    first = publish(client, {"chunk_size": 7})
    one = replica(place, refresh_s=NEVER_S, on_apply=applied.append)
    assert one.copy == first  # start() returns with it
    for size in (8, 9):
        publish_until_held(one, client, {"chunk_size": size})
    assert [copy.mzxid for copy in applied] == sorted({copy.mzxid for copy in applied})
    assert one.applied_at <= time.monotonic()


def test_a_copy_that_starts_before_the_configuration_finds_it_when_it_comes(place):
    one = replica(place, refresh_s=NEVER_S)
    assert one.copy == Copy(-1, None)
    asked_at = time.monotonic()
    one.refresh()
    assert one.silent_s <= time.monotonic() - asked_at, "that there is nothing is an answer"
    publish(place.client(), {"x": 1})
    eventually(lambda: one.copy.value == {**INITIAL, "x": 1})


def test_a_copy_never_goes_back_whatever_it_hears(place):
    applied = list[Copy]()
    one = replica(place, refresh_s=NEVER_S, on_apply=applied.append)
    now = publish_until_held(one, place.client(), {"chunk_size": 5})
    for mzxid in (now.mzxid - 1, now.mzxid, 1):
        one.hear(encoded({"chunk_size": 4}), stat(mzxid))
        assert one.copy == now
    one.hear(b"[]", stat(now.mzxid))
    one.hear(None, None)
    assert (one.copy, applied, one.rejected) == (now, [now], None)


def test_a_copy_asks_for_what_is_current_before_it_reads_for_the_first_time(place, client):
    """A session that has just begun may be on a follower that lags."""
    calls = noting(client, "sync_async", "get")
    place.started(ConfigReplica(client, "replica-1", refresh_s=NEVER_S))
    assert [name for name, _, _ in calls[:2]] == ["sync_async", "get"]


def test_a_stopped_copy_applies_and_announces_nothing_more(place):
    client, applied = place.client(), list[Copy]()
    one = replica(place, refresh_s=SOON_S, on_apply=applied.append)
    publish_until_held(one, client, {"chunk_size": 5})
    eventually_announces(client, "replica-1", (one.copy.mzxid, zk.session_id(one._client)))
    one.stop()
    one.stop()
    held, calls = one.copy, len(applied)
    publish(client, {"chunk_size": 6})
    eventually(lambda: not one._client.state_listeners, what="nobody listens any more")
    eventlet.sleep(5 * SOON_S)
    assert (one.copy, len(applied)) == (held, calls)
    assert announced(client, "replica-1") == (held.mzxid, zk.session_id(one._client))


@pytest.mark.parametrize("error", [ValueError("no"), TypeError("no")], ids=repr)
def test_an_observer_that_raises_costs_the_copy_nothing(place, error, client, caplog):
    def burst(copy):
        raise error

    first = publish(client, {"chunk_size": 4})
    one = replica(place, refresh_s=SOON_S, on_apply=burst)
    assert one.copy == first
    for size in (5, 6):
        published = publish_until_held(one, client, {"chunk_size": size})
        eventually_announces(client, "replica-1", (published.mzxid, zk.session_id(one._client)))
    caplog.clear()


def test_starting_behind_a_cut_link_takes_no_longer_than_it_may(place, monkeypatch, link):
    one = ConfigReplica(place.client(link), "replica-1", refresh_s=NEVER_S)
    published = publish(place.client(), {"chunk_size": 5})
    with cut(link):
        monkeypatch.setattr(zk, "STEP_S", 0.2)
        began = time.monotonic()
        place.started(one)
        assert time.monotonic() - began < 60
        assert one.copy == Copy()
        monkeypatch.undo()
    eventually_holds(one, published)


# --- what is no configuration ---------------------------------------------------------------------------


def test_what_is_invalid_is_reported_once_and_the_last_good_one_kept(place, client, caplog):
    one = replica(place, refresh_s=NEVER_S)
    for data in (b"", b"{", b"[]", b'{"chunk_size": 0}', b'{"chunk_size": "9"}', b"\xff", b"{}"):
        good = publish_until_held(one, client, {"chunk_size": 5})
        assert one.rejected is None
        overwrite(client, data)
        eventually(lambda: one.rejected)
        assert str(one.rejected).startswith("no valid configuration: ")
        one.refresh()
        assert one.copy == good
    assert caplog.text.count("keeping the last good one") == 7


@pytest.mark.whole
@on_real_servers
def test_a_configuration_that_may_not_be_read_keeps_no_copy_from_starting(place, client, caplog):
    published = publish(client, {"chunk_size": 5})
    client.add_auth("digest", "teacher:secret")
    client.set_acls(paths.CONFIG, [make_digest_acl("teacher", "secret", all=True)])
    one = replica(place, refresh_s=SOON_S)
    assert (one.copy, one.rejected) == (Copy(), "an access list keeps us out")
    client.set_acls(paths.CONFIG, OPEN_ACL_UNSAFE)
    eventually_holds(one, published)
    assert one.rejected is None
    caplog.clear()


def test_code_in_the_znode_stays_text_in_every_copy(place, tmp_path, client):
    witness = tmp_path / "pwned"
    code = f"__import__('pathlib').Path({str(witness)!r}).touch()"
    copies = [replica(place, f"replica-{number}", refresh_s=SOON_S) for number in (1, 2)]
    good = publish(client, {"chunk_size": 5})
    for one in copies:
        eventually_holds(one, good)
    overwrite(client, code.encode())
    eventually(lambda: all(one.rejected for one in copies))
    assert [one.copy for one in copies] == [good, good]
    publish(client, {"chunk_size": 6, "x": code})
    eventually(lambda: all(seen(one, "x") == code for one in copies))
    assert not witness.exists()


# --- a missed watch never matters -----------------------------------------------------------------------


def test_without_any_watch_the_slow_timer_finds_a_change(place, monkeypatch):
    monkeypatch.setattr(eventual, "DataWatch", lambda client, path, func: None)
    one = replica(place, refresh_s=SOON_S)
    publish_until_held(one, place.client(), {"chunk_size": 5})


def test_without_any_watch_a_reconnect_finds_a_change(place, monkeypatch, link):
    monkeypatch.setattr(eventual, "DataWatch", lambda client, path, func: None)
    one = replica(place, link=link, refresh_s=NEVER_S)
    link.down()
    eventually(lambda: not one._client.connected)
    published = publish(place.client(), {"chunk_size": 5})
    place.all_servers_know()  # a reconnect is one look
    link.heal()
    eventually_holds(one, published)


@pytest.mark.parametrize("expired", [False, True], ids=["same session", "new session"])
def test_a_change_made_while_cut_off_is_found_by_the_watch_alone(place, monkeypatch, expired, link, client):
    monkeypatch.setattr(ConfigReplica, "refresh", lambda self: None)
    publish(client, {"chunk_size": 4})
    one = replica(place, link=link, refresh_s=NEVER_S)
    eventually(lambda: announced(client))
    with cut(link):
        published = publish(client, {"chunk_size": 5})
        if expired:
            eventually(lambda: not announced(client))
    eventually_holds(one, published)


def test_the_safety_net_survives_a_configuration_that_vanishes(place, client):
    one = replica(place, refresh_s=SOON_S)
    held = publish_until_held(one, client, {"chunk_size": 5})
    zk.wait(client.delete_async(paths.CONFIG), zk.Deadline(20))
    eventlet.sleep(5 * SOON_S)
    assert one.copy == held
    # And between the two reads of one refresh.
    old, client_of_one = SimpleNamespace(get=lambda timeout: (b"", stat(held.mzxid - 1))), one._client
    answers, get = [old], client_of_one.get_async
    client_of_one.get_async = lambda *given, **more: answers.pop() if answers else get(*given, **more)
    one.refresh()
    assert (one.copy, one.resets) == (held, 0)
    publish_until_held(one, client, {"chunk_size": 6})


# --- stale, and saying so -------------------------------------------------------------------------------


def test_a_copy_that_is_cut_off_serves_what_it_has_and_says_since_when_it_has_heard_nothing(place):
    link, client = place.link(), place.client()
    one = replica(place, link=link, refresh_s=SOON_S)
    held = publish_until_held(one, client, {"chunk_size": 5})
    with cut(link):
        eventlet.sleep(SOON_S)  # what had passed the link before the cut
        last = time.monotonic()
        publish(client, {"chunk_size": 6})
        # From the last answer on, not from SUSPENDED, which comes later; nor is an expiry an answer.
        for lost in (lambda: not one._client.connected, lambda: announced(client) is None):
            eventually(lost)
            at_least_s = time.monotonic() - last
            assert one.silent_s >= at_least_s
            assert one.copy == held
    eventually(lambda: seen(one, "chunk_size") == 6)
    eventually(lambda: one.silent_s < time.monotonic() - last)


# --- who has applied what -------------------------------------------------------------------------------


def test_a_copy_announces_its_version_again_after_its_session_has_expired(place, link, client):
    one = replica(place, link=link, refresh_s=NEVER_S)
    version = publish(client, {"chunk_size": 5}).mzxid
    former = eventually(lambda: (found := announced(client)) and found[0] == version and found)
    with cut(link):
        eventually(lambda: announced(client) is None)
    again = eventually(lambda: announced(client))
    assert again == (version, zk.session_id(one._client))
    assert again[1] != former[1]


def test_an_announcement_that_nobody_answered_is_made_again_at_the_next_refresh(place, monkeypatch, client):
    failures = 3

    def unanswered(*arguments):
        nonlocal failures
        if failures:
            failures -= 1
            raise HandlerTimeout
        put_ephemeral(*arguments)

    monkeypatch.setattr(announcement, "put_ephemeral", unanswered)
    one = replica(place, refresh_s=SOON_S)
    published = publish(client, {"chunk_size": 5})
    eventually(lambda: announced(client) == (published.mzxid, zk.session_id(one._client)))


def test_a_burst_of_changes_is_announced_with_few_writes_and_the_last_one_counts(place, monkeypatch):
    announcements = []
    burst_is_over = eventlet.event.Event()

    def held_up(client, path, data):
        announcements.append(data)
        burst_is_over.wait()

    monkeypatch.setattr(announcement, "put_ephemeral", held_up)
    one = replica(place, refresh_s=NEVER_S)
    eventually(lambda: announcements, what="the first announcement is under way")
    for mzxid in range(1, 51):
        one.hear(encoded({"chunk_size": mzxid}), stat(mzxid))
        eventlet.sleep(0.001)
    burst_is_over.send()
    eventually(lambda: announcements[-1] == b'{"config_version":50}')
    assert len(announcements) == 2


def test_what_a_former_session_has_left_is_taken_over(place):
    former, present = place.client(), place.client()
    put_ephemeral(former, paths.node("x"), b"old")
    put_ephemeral(present, paths.node("x"), b"new")
    data, found = zk.wait(present.get_async(paths.node("x")), zk.Deadline(20))
    assert (data, found.ephemeralOwner) == (b"new", zk.session_id(present))
    put_ephemeral(present, paths.node("x"), b"newer")
    data, again = zk.wait(present.get_async(paths.node("x")), zk.Deadline(20))
    assert (data, again.czxid) == (b"newer", found.czxid)  # our own is kept


def test_a_copy_that_outlives_its_run_makes_nothing_anew_and_goes_on(place, client):
    one = replica(place, refresh_s=SOON_S)
    published = publish(client, {"chunk_size": 5})
    eventually_announces(client, "replica-1", (published.mzxid, zk.session_id(one._client)))
    remove(client, paths.NODES, zk.Deadline(20))
    publish_until_held(one, client, {"chunk_size": 6})
    eventlet.sleep(3 * SOON_S)
    assert not zk.wait(client.exists_async(paths.NODES), zk.Deadline(20))
    zk.ensure(client, (paths.NODES,), zk.Deadline(20))
    eventually_announces(client, "replica-1", (one.copy.mzxid, zk.session_id(one._client)))


@pytest.mark.parametrize("vanishes", ["before it is set", "before it is deleted"])
def test_a_former_sessions_znode_that_vanishes_meanwhile_is_made_anew(vanishes):
    gone, client = vanishes == "before it is set", Mock(client_id=(7, b""))
    client.set_async.return_value.get.side_effect = [NoNodeError() if gone else Mock(ephemeralOwner=6)]
    client.delete_async.return_value.get.side_effect = [NoNodeError()]
    client.create_async.return_value.get.side_effect = [NodeExistsError() if gone else ("/x", stat(9))]
    assert put_ephemeral(client, "/x", b"") == (-1 if gone else 9)
    done = [name.removesuffix("_async") for name, _, _ in client.method_calls]
    assert done == (["set", "create"] if gone else ["set", "delete", "create"])


def test_the_current_version_is_what_every_copy_will_hold(place, client):
    assert current_zxid(client) == -1
    published = publish(client, {"chunk_size": 5})
    other = place.client()
    asked = noting(other, "sync_async")
    assert current_zxid(other) == published.mzxid
    assert asked  # else a follower that lags would be believed


# --- publishing -----------------------------------------------------------------------------------------


def test_publishing_returns_what_is_written_and_its_version(client):
    published = publish(client, {"x": 1})
    value, found = stored(client)
    assert (published.value, published.mzxid) == (value, found.mzxid)
    assert value == {**INITIAL, "x": 1}
    assert publish(client, {"x": 2}).mzxid == stored(client)[1].mzxid > published.mzxid


def test_the_first_configuration_comes_where_there_is_none_and_replaces_nothing(place, client):
    publish_first(client, zk.Deadline(20))
    assert publish(client, {"reducers": 3}).value == {**INITIAL, "reducers": 3}
    published = publish(client, {"chunk_size": 2048})
    publish_first(place.client(), zk.Deadline(20))  # a worker that found nothing when it looked
    assert current_zxid(client) == published.mzxid


def test_nothing_is_written_when_the_result_would_be_invalid_or_too_large(client):
    before = publish(client, {"chunk_size": 5})
    with pytest.raises(Malformed):
        publish(client, {"chunk_size": -1})
    with pytest.raises(Refused):
        publish(client, {"x": "a" * 1_100_000})
    assert stored(client)[1].mzxid == before.mzxid


def test_a_configuration_that_vanishes_under_a_publisher_is_made_anew(place, monkeypatch):
    client, write = place.client(), eventual._write
    publish(client, {"x": 0})

    def write_too_late(*arguments):
        monkeypatch.setattr(eventual, "_write", write)
        zk.wait(client.delete_async(paths.CONFIG), zk.Deadline(20))
        return write(*arguments)

    monkeypatch.setattr(eventual, "_write", write_too_late)
    publish(client, {"x": 1})
    assert stored(client)[0] == {**INITIAL, "x": 1}


def test_two_publishers_at_once_lose_nothing(place, watching):
    rounds, publishers = 25, 3

    def work(client, number):
        for turn in range(rounds):
            publish(client, {f"key_{number}_{turn}": turn}, timeout_s=20)

    threads = [eventlet.spawn(work, place.client(), number) for number in range(publishers)]
    for thread in threads:
        thread.wait()
    value, found = stored(watching)
    wanted = {f"key_{number}_{turn}": turn for number in range(publishers) for turn in range(rounds)}
    assert value == {**INITIAL, **wanted}
    assert found.version == rounds * publishers - 1  # each was written once


@pytest.mark.parametrize(
    "patience", ["short", "until the connection is given up", "until the session is over"]
)
@pytest.mark.parametrize("requests", [False, True], ids=["answer cut", "both cut"])
def test_a_publisher_that_is_cut_off_in_the_middle_publishes_once(place, monkeypatch, patience, requests):
    link, watching, applied = place.link(), place.client(), list[Any]()
    publisher = place.client(link)
    publish(watching, {"x": 0})
    replica(place, refresh_s=SOON_S, on_apply=lambda copy: applied.append((copy.value or {}).get("x")))
    zk.wait(publisher.create_async("/nodes/publisher", ephemeral=True), zk.Deadline(20))
    before = stored(watching)[1].version
    cut_before_a_write(monkeypatch, publisher, link, requests=requests)
    publishing = eventlet.spawn(publish, publisher, {"x": 1}, timeout_s=30)
    try:
        if not requests:
            eventually(lambda: stored(watching)[0]["x"] == 1)
        eventlet.sleep(0.1)
        if patience == "until the connection is given up":
            eventually(lambda: not publisher.connected)
        elif patience == "until the session is over":
            link.cut()  # requests that pass keep it alive
            eventually(lambda: not zk.wait(watching.exists_async("/nodes/publisher"), zk.Deadline(20)))
        assert not publishing.dead
    finally:
        link.heal()
    published = publishing.wait()
    publish(watching, {"y": 1})
    eventually(lambda: stored(watching)[1].version >= before + 2)
    eventlet.sleep(0.1)  # whatever may still be under way
    value, found = stored(watching)
    assert (value["x"], found.version) == (1, before + 2)
    assert published.value["x"] == 1
    eventually(lambda: 1 in applied, what="the replica has it, too")
    assert applied.index(1) == applied.index(0) + 1
    assert sorted(set(applied)) == [0, 1]


def test_a_publisher_that_hears_nothing_is_in_doubt_although_it_has_happened(place, monkeypatch):
    link, watching = place.link(), place.client()
    publisher = place.client(link, STEADY_SESSION_S)  # it must not be lost before the write is sent
    publish(watching, {"x": 0})
    place.all_servers_know()  # else the write replaces a version that is no more, and never happens
    cut_before_a_write(monkeypatch, publisher, link, requests=False)
    try:
        with pytest.raises(InDoubt) as doubt:
            publish(publisher, {"x": 1}, timeout_s=4)
        assert doubt.value.ask_again == {"x": 1}
        assert len(str(doubt.value).splitlines()) == 1
        eventually(lambda: stored(watching)[0]["x"] == 1)
    finally:
        link.heal()


def test_a_publisher_that_could_send_nothing_is_refused_and_it_never_happens(place, link, watching):
    publisher = place.client(link, STEADY_SESSION_S)
    before = publish(watching, {"x": 0})
    with cut(link), pytest.raises(Refused, match="not published"):
        publish(publisher, {"x": 1}, timeout_s=0.5)
    zk.wait_connected(publisher, zk.Deadline(20))
    zk.wait(publisher.sync_async(paths.CONFIG), zk.Deadline(20))
    assert stored(watching)[1].mzxid == before.mzxid


# --- a store that has lost its history ------------------------------------------------------------------


def test_a_store_that_is_behind_even_after_a_sync_was_reset_so_its_value_is_adopted(place, client):
    """As if this copy came from a store with a longer history than this one has."""
    one = replica(place, refresh_s=NEVER_S)
    published = publish_until_held(one, client, {"chunk_size": 5})
    one.copy = Copy(2**60, {"chunk_size": 77})
    one.refresh()
    assert (one.copy, one.resets) == (published, 1)
    one.refresh()
    assert one.resets == 1
    publish_until_held(one, client, {"chunk_size": 6})


def test_a_follower_that_only_lags_is_no_reset(place):
    """A get that answers with the past until a sync has been done, as a lagging follower does."""
    published = publish(place.client(), {"chunk_size": 5})
    one = replica(place, refresh_s=NEVER_S)
    real, syncs = one._client, list[str]()

    def get(path, watch=None):
        if syncs:
            return real.get_async(path)
        return SimpleNamespace(get=lambda timeout: (encoded({"chunk_size": 4}), stat(published.mzxid - 1)))

    def sync(path):
        syncs.append(path)
        return real.sync_async(path)

    one._client = SimpleNamespace(get_async=get, sync_async=sync, connected=True)
    try:
        one.refresh()
    finally:
        one._client = real
    assert syncs
    assert (one.copy, one.resets) == (published, 0)


def test_what_a_watch_brings_during_a_refresh_is_no_reset(place):
    """The answer is older than what was heard after the question was sent: not older than what was known."""
    one = replica(place, refresh_s=NEVER_S)
    one._refreshing.stop()
    one.hear(encoded({"chunk_size": 5}), stat(2**60))
    answers = iter([stat(2**60 - 1), stat(2**60)])

    def answer(timeout):
        found = next(answers)
        if found == stat(2**60):
            one.hear(encoded({"chunk_size": 6}), stat(2**60 + 1))
        return encoded({"chunk_size": 5}), found

    one._client.get_async = lambda path, watch=None: SimpleNamespace(get=answer)
    one.refresh()
    assert (one.copy, one.resets) == (Copy(2**60 + 1, {"chunk_size": 6}), 0)


# --- servers that fail, judged by the checker -----------------------------------------------------------


class Observed:
    """Replicas and publishers whose every step is recorded."""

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
                except NOT_A_RESULT:
                    eventlet.sleep(0.1)
                eventlet.sleep(0.02)

        self.publishing = [eventlet.spawn(work, self.place.client(), number) for number in range(publishers)]

    def until_published(self):
        for thread in self.publishing:
            thread.wait()

    def assert_held(self):
        """Once all is published, and every replica has it."""
        self.until_published()
        zk.wait_connected(self.client, zk.Deadline(30))
        eventually(self._all_hold_the_latest)
        for number, one in enumerate(self.replicas, 1):
            self.observe(f"replica-{number}", one.copy)
        history = self.recorder.history()
        for verdict in (converged(history), monotonic_reads(history)):
            assert verdict.outcome == "held", verdict.sentence

    def _all_hold_the_latest(self):
        """By now: a write in doubt may arrive while we wait."""
        try:
            latest = current_zxid(self.client)
        except NOT_A_RESULT:
            return False
        return all(one.copy.mzxid == latest for one in self.replicas)


def test_a_leader_that_is_killed_in_the_middle_of_a_load_costs_nothing(place, servers):
    observed = Observed(place, [place.hosts] * 3)
    leader = leader_of(servers)
    observed.load(publishers=3, turns=40)
    eventlet.sleep(0.5)
    servers.kill(leader)
    eventlet.sleep(0.5)
    servers.restart(leader)
    observed.until_published()
    servers.mend()
    observed.assert_held()
    assert sum(operation.op == "write" for operation in observed.recorder.history().operations) == 121


def test_a_copy_on_a_follower_that_is_cut_from_its_leader_goes_stale_never_back_and_catches_up(
    place, servers
):
    lonely = follower_of(servers)
    observed = Observed(place, [lonely.hosts, place.hosts])
    far = observed.replicas[0]
    eventually(lambda: far.copy.value)
    held = far.copy
    servers.partition(lonely.index)
    try:
        observed.load(publishers=2, turns=10)
        observed.until_published()
        eventually(lambda: observed.replicas[1].copy.mzxid > held.mzxid)
        assert far.copy.value  # it still answers
    finally:
        servers.heal(lonely.index)
    observed.assert_held()


def test_no_copy_goes_back_while_a_follower_stands_still_and_wakes_up(place, servers):
    slow = follower_of(servers)
    observed = Observed(place, [f"{slow.hosts},{place.hosts}", place.hosts])
    observed.load(publishers=2, turns=25)
    for _ in range(2):
        servers.pause(slow.index)
        eventlet.sleep(0.3)
        servers.resume(slow.index)
        eventlet.sleep(0.1)
    observed.assert_held()
