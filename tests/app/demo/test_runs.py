"""These tests check that demo runs are isolated, leave nothing behind, and sweep only ownerless roots."""

import time
from contextlib import closing, contextmanager
from functools import partial
from unittest.mock import Mock

import eventlet
import pytest
from kazoo.protocol.states import KazooState

from app.consistency.eventual import publish
from app.errors import Unreachable
from app.harness import run_root as runs
from app.harness.run_root import RunRoot, remove_orphaned_roots, remove_tree
from app.zookeeper import client as zk, paths
from tests.conftest import STEADY_SESSION_S, eventually, listed, synced
from tests.protocol_fixtures import cut

STEP_S = 20.0
GENEROUS_S = 60.0

pytestmark = [pytest.mark.servers("any"), pytest.mark.usefixtures("no_trouble")]


@contextmanager
def opened(place, name="easy", link=None):
    """Yield an open run inside the test's own chroot, so that it sweeps no other test's runs."""
    with closing(RunRoot(place.client(link), name)) as run:
        run.open()
        yield run


def exists(client, path):
    """Sync, and return the znode's stat, or None if it doesn't exist."""
    return zk.wait(synced(client).exists_async(path), zk.Deadline(STEP_S))


def abandoned(client):
    """Create what a killed run leaves, a non-empty root without an owner, and return its path."""
    root = paths.run("hard-0123abcd")
    zk.ensure(client, (f"{root}/nodes", f"{root}/objects/x/replica_1"), zk.Deadline(STEP_S))
    zk.wait(client.set_async(root, runs.MARK), zk.Deadline(STEP_S))
    return root


def test_concurrent_runs_are_isolated(place, watching):
    with opened(place) as first:
        with opened(place) as second:
            assert first.chroot != second.chroot
            connect = partial(zk.connect, place.hosts, session_timeout_s=STEADY_SESSION_S, deadline_s=30)
            clients = [connect(chroot=place.chroot + run.chroot) for run in (first, second)]
            for number, client in enumerate(clients):
                publish(client, {"chunk_size": number + 1})
            for number, client in enumerate(clients):
                data, _ = zk.wait(client.get_async(paths.CONFIG), zk.Deadline(STEP_S))
                assert data == b'{"chunk_size":%d}' % (number + 1)
                zk.disconnect(client)
        assert listed(watching, paths.DEMOS) == [first.id]
        assert exists(watching, first.chroot + paths.CONFIG)
    assert listed(watching, paths.DEMOS) == []


def test_run_has_a_readable_id_and_an_owner_once_opened(place, watching):
    with opened(place, "hard") as run:
        assert run.id.startswith("hard-")
        assert exists(watching, run.chroot + paths.OWNER).ephemeralOwner == zk.session_id(run._client)


def test_closing_removes_a_deep_and_wide_tree(place, watching):
    with opened(place) as run:
        phases = [f"{run.chroot}/jobs/job-{job}/map" for job in range(3)]
        zk.ensure(watching, tuple(phases), zk.Deadline(GENEROUS_S))
        creates = [watching.create_async(f"{phase}/task_{task}") for phase in phases for task in range(50)]
        for result in creates:
            zk.wait(result, zk.Deadline(GENEROUS_S))
    assert listed(watching, paths.DEMOS) == []
    assert run._heartbeat_thread.dead
    assert not run._client.state_listeners


def test_closing_a_run_that_was_never_opened_is_harmless(place):
    RunRoot(place.client(), "easy").close()


def test_ownerless_root_is_swept_only_after_a_minute(place, monkeypatch, watching):
    root = abandoned(watching)
    with opened(place):
        assert exists(watching, root)
    assert runs.ORPHANED_AFTER_S == 60.0
    monkeypatch.setattr(runs, "ORPHANED_AFTER_S", 0.2)
    eventlet.sleep(0.4)
    with opened(place) as run:
        assert not exists(watching, root)
        assert listed(watching, paths.DEMOS) == [run.id]


def test_sweep_skips_a_root_that_vanishes_meanwhile(place, monkeypatch):
    with opened(place) as run:
        zk.ensure(run._client, (paths.run("ghost"),), zk.Deadline(STEP_S))
        listing = run._client.get_children_async(paths.DEMOS)
        assert "ghost" in zk.wait(listing, zk.Deadline(STEP_S))
        zk.wait(run._client.delete_async(paths.run("ghost")), zk.Deadline(STEP_S))
        monkeypatch.setattr(run._client, "get_children_async", lambda path: listing)
        assert remove_orphaned_roots(run._client, run.chroot) == []
        monkeypatch.undo()


def test_an_owned_root_is_never_swept_however_old(place, monkeypatch, watching):
    monkeypatch.setattr(runs, "ORPHANED_AFTER_S", 0.1)
    with opened(place) as old:
        eventlet.sleep(0.3)
        with opened(place) as new:
            eventlet.sleep(0.3)
            assert remove_orphaned_roots(new._client, new.chroot) == []
            assert listed(watching, paths.DEMOS) == sorted([old.id, new.id])


def test_disconnected_run_is_swept_and_logs_it_after_reconnecting(place, monkeypatch, caplog):
    monkeypatch.setattr(runs, "ORPHANED_AFTER_S", 0.2)
    monkeypatch.setattr(runs, "_HEARTBEAT_S", 0.1)
    link, watching = place.link(), place.client()
    with opened(place, link=link) as lost:
        with cut(link, down=True):
            eventually(lambda: not exists(watching, lost.chroot + paths.OWNER))
            eventlet.sleep(0.4)
            with opened(place) as run:
                eventually(
                    lambda: (
                        remove_orphaned_roots(run._client, run.chroot) or not exists(watching, lost.chroot)
                    )
                )
                assert listed(watching, paths.DEMOS) == [run.id]
        eventually(lambda: f"{lost.chroot}, has been deleted" in caplog.text)
        assert not exists(watching, lost.chroot)


def test_owner_reclaims_its_root_after_session_expiry(place, monkeypatch):
    monkeypatch.setattr(runs, "_HEARTBEAT_S", 0.2)
    link, watching = place.link(), place.client()
    with opened(place, link=link) as run:
        former = exists(watching, run.chroot + paths.OWNER).ephemeralOwner
        touched = exists(watching, run.chroot).mtime
        with cut(link):
            eventually(lambda: not exists(watching, run.chroot + paths.OWNER))
            eventually(lambda: run.silent_s > 0)
        owner = eventually(lambda: exists(watching, run.chroot + paths.OWNER))
        assert owner.ephemeralOwner not in (former, 0)
        assert exists(watching, run.chroot).mtime > touched
        eventually(lambda: run.silent_s == 0.0)


def test_owner_touches_its_root_periodically(place, monkeypatch, watching):
    monkeypatch.setattr(runs, "_HEARTBEAT_S", 0.1)
    with opened(place) as run:
        before = exists(watching, run.chroot).version
        eventually(lambda: exists(watching, run.chroot).version > before + 2)


def test_silence_counts_from_the_disconnect_and_resets_on_reconnect(place, link):
    with opened(place, link=link) as run:
        assert run.silent_s == 0.0
        with cut(link, down=True):
            lost = eventually(lambda: run.silent_s)
            eventlet.sleep(0.3)
            assert run.silent_s >= lost + 0.3 - 1e-9  # virtual time is exact, except for rounding
        eventually(lambda: run.silent_s == 0.0)


def test_silence_counts_from_the_disconnect_not_from_the_expiry(place):
    run = RunRoot(place.client(), "easy")
    run._silence._on_state(KazooState.SUSPENDED)
    eventlet.sleep(0.1)
    run._silence._on_state(KazooState.LOST)
    assert run.silent_s > 0.09  # the clock rounds


def test_cut_during_the_opening_sweep_raises_unreachable(place, monkeypatch, link):
    run = RunRoot(place.client(link), "easy")
    hold = run._hold

    def hold_and_cut():
        hold()
        link.cut()
        monkeypatch.setattr(zk, "STEP_S", 0.3)
        monkeypatch.setattr(runs, "_OPENING_TIMEOUT_S", 0.3)

    monkeypatch.setattr(run, "_hold", hold_and_cut)
    try:
        with pytest.raises(Unreachable, match="being prepared"):
            run.open()
    finally:
        link.heal()
        run.close()


def test_root_that_close_cannot_remove_is_swept_by_the_next_run(place, monkeypatch, link, watching):
    run = RunRoot(place.client(link), "easy")
    run.open()
    with cut(link):
        began = time.monotonic()
        run.close(within_s=0.5)
        assert time.monotonic() - began < GENEROUS_S
        assert exists(watching, run.chroot)
        eventually(lambda: not exists(watching, run.chroot + paths.OWNER))
    monkeypatch.setattr(runs, "ORPHANED_AFTER_S", 0.1)
    eventlet.sleep(0.3)
    with opened(place):
        assert not exists(watching, run.chroot)


def always_one_more(monkeypatch, client, root, times):
    """Add a znode to the tree after each of the next ``times`` listings."""
    list_tree, left = zk.subtree, iter(range(times))

    def then_one_more(*arguments):
        tree = list_tree(*arguments)
        for number in left:
            zk.ensure(client, (f"{root}/nodes/late-{number}",), zk.Deadline(STEP_S))
            break
        return tree

    monkeypatch.setattr(zk, "subtree", then_one_more)


def test_a_child_that_appears_after_the_tree_was_listed_is_removed_too(client, monkeypatch):
    root = abandoned(client)
    always_one_more(monkeypatch, client, root, times=2)
    remove_tree(client, root, zk.Deadline(GENEROUS_S))
    assert not exists(client, root)


def test_remove_stops_at_the_deadline_if_children_keep_appearing(client, monkeypatch):
    root = abandoned(client)
    always_one_more(monkeypatch, client, root, times=1_000_000)
    began = time.monotonic()
    with pytest.raises(zk.NO_REPLY):
        remove_tree(client, root, zk.Deadline(0.5))
    assert time.monotonic() - began < GENEROUS_S


def test_unchanging_tree_is_removed_in_one_pass(client, monkeypatch):
    root = abandoned(client)
    monkeypatch.setattr(zk, "subtree", Mock(wraps=zk.subtree))
    remove_tree(client, root, zk.Deadline(GENEROUS_S))
    assert [call.args[1] for call in zk.subtree.call_args_list] == [[root]]


def test_remove_tolerates_a_znode_deleted_after_the_listing(place, monkeypatch):
    client, list_tree = place.client(), zk.subtree
    root = abandoned(client)

    def with_a_ghost(session, roots, deadline):
        return [f"{root}/nodes/ghost", *list_tree(session, roots, deadline)]

    monkeypatch.setattr(zk, "subtree", with_a_ghost)
    remove_tree(client, root, zk.Deadline(GENEROUS_S))
    assert not exists(client, root)


def test_removing_a_missing_root_succeeds(place):
    remove_tree(place.client(), paths.run("none"), zk.Deadline(STEP_S))


def test_remove_continues_after_a_lost_connection(place, link):
    client = place.client(link)
    root = abandoned(client)
    link.down()
    eventlet.spawn_after(0.5, link.heal)
    remove_tree(client, root, zk.Deadline(GENEROUS_S))
    assert not exists(client, root)
