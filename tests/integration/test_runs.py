"""Runs keep to their own corner, leave nothing behind, and sweep only what nobody owns any more."""

import time
from contextlib import closing, contextmanager
from functools import partial
from unittest.mock import Mock

import eventlet
import pytest
from kazoo.protocol.states import KazooState

from app.consistency.eventual import publish
from app.demo import corner as runs
from app.demo.corner import Run, remove, sweep
from app.errors import Unreachable
from app.zookeeper import client as zk, paths
from tests.conftest import STEADY_SESSION_S, eventually, listed, synced
from tests.integration.conftest import cut

STEP_S = 20.0
GENEROUS_S = 60.0

pytestmark = pytest.mark.usefixtures("no_trouble")


@contextmanager
def opened(place, name="easy", link=None):
    """A run within the test's own corner, so that it sweeps nobody else's."""
    with closing(Run(place.client(link), name)) as run:
        run.open()
        yield run


def exists(client, path):
    return zk.wait(synced(client).exists_async(path), zk.Deadline(STEP_S))


def abandoned(client):
    """What a killed run leaves: a root with something in it, and no owner."""
    root = paths.run("killed-1")
    zk.ensure(client, (f"{root}/nodes", f"{root}/objects/x/replica_1"), zk.Deadline(STEP_S))
    return root


def test_two_runs_at_once_see_nothing_of_each_other(place, watching):
    with opened(place) as one:
        with opened(place) as other:
            assert one.chroot != other.chroot
            connect = partial(zk.connect, place.hosts, session_timeout_s=STEADY_SESSION_S, deadline_s=30)
            corners = [connect(chroot=place.chroot + run.chroot) for run in (one, other)]
            for number, corner in enumerate(corners):
                publish(corner, {"chunk_size": number + 1})
            for number, corner in enumerate(corners):
                data, _ = zk.wait(corner.get_async(paths.CONFIG), zk.Deadline(STEP_S))
                assert data == b'{"chunk_size":%d}' % (number + 1)
                zk.disconnect(corner)
        assert listed(watching, paths.DEMOS) == [one.id]
        assert exists(watching, one.chroot + paths.CONFIG)
    assert listed(watching, paths.DEMOS) == []


def test_a_runs_name_can_be_read_and_is_owned_at_once(place, watching):
    with opened(place, "hard") as run:
        assert run.id.startswith("hard-")
        assert exists(watching, run.chroot + paths.OWNER).ephemeralOwner == zk.session_id(run._client)


def test_closing_removes_everything_however_deep_and_wide(place, watching):
    with opened(place) as run:
        phases = [f"{run.chroot}/jobs/job-{job}/map" for job in range(3)]
        zk.ensure(watching, tuple(phases), zk.Deadline(GENEROUS_S))
        made = [watching.create_async(f"{phase}/task_{task}") for phase in phases for task in range(50)]
        for result in made:
            zk.wait(result, zk.Deadline(GENEROUS_S))
    assert listed(watching, paths.DEMOS) == []
    assert run._heart.dead
    assert not run._client.state_listeners


def test_closing_a_run_that_was_never_opened_is_harmless(place):
    Run(place.client(), "easy").close()


def test_an_ownerless_root_is_left_alone_for_a_minute_and_then_swept_with_all_that_is_in_it(
    place, monkeypatch, watching
):
    root = abandoned(watching)
    with opened(place):
        assert exists(watching, root)
    assert runs.ORPHANED_AFTER_S == 60.0
    monkeypatch.setattr(runs, "ORPHANED_AFTER_S", 0.2)
    eventlet.sleep(0.4)
    with opened(place) as run:
        assert not exists(watching, root)
        assert listed(watching, paths.DEMOS) == [run.id]


def test_a_root_that_vanishes_while_it_is_looked_at_is_passed_over(place, monkeypatch):
    with opened(place) as run:
        zk.ensure(run._client, (paths.run("ghost"),), zk.Deadline(STEP_S))
        answer = run._client.get_children_async(paths.DEMOS)
        assert "ghost" in zk.wait(answer, zk.Deadline(STEP_S))
        zk.wait(run._client.delete_async(paths.run("ghost")), zk.Deadline(STEP_S))
        monkeypatch.setattr(run._client, "get_children_async", lambda path: answer)
        assert sweep(run._client, run.chroot) == []
        monkeypatch.undo()


def test_an_owned_root_is_never_swept_however_old(place, monkeypatch, watching):
    monkeypatch.setattr(runs, "ORPHANED_AFTER_S", 0.1)
    with opened(place) as old:
        eventlet.sleep(0.3)
        with opened(place) as new:
            eventlet.sleep(0.3)
            assert sweep(new._client, new.chroot) == []
            assert listed(watching, paths.DEMOS) == sorted([old.id, new.id])


def test_a_killed_run_is_swept_and_hears_of_it_quietly_if_it_was_only_cut_off(place, monkeypatch, caplog):
    monkeypatch.setattr(runs, "ORPHANED_AFTER_S", 0.2)
    monkeypatch.setattr(runs, "_HEARTBEAT_S", 0.1)
    link, watching = place.link(), place.client()
    with opened(place, link=link) as lost:
        with cut(link, down=True):
            eventually(lambda: not exists(watching, lost.chroot + paths.OWNER))
            eventlet.sleep(0.4)
            with opened(place) as run:
                eventually(lambda: sweep(run._client, run.chroot) or not exists(watching, lost.chroot))
                assert listed(watching, paths.DEMOS) == [run.id]
        eventually(lambda: f"{lost.chroot} is gone" in caplog.text)
        assert not exists(watching, lost.chroot)


def test_a_living_owner_takes_its_root_again_after_its_session_has_expired(place, monkeypatch):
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


def test_a_living_owner_touches_its_root_now_and_then(place, monkeypatch, watching):
    monkeypatch.setattr(runs, "_HEARTBEAT_S", 0.1)
    with opened(place) as run:
        before = exists(watching, run.chroot).version
        eventually(lambda: exists(watching, run.chroot).version > before + 2)


def test_silence_counts_from_the_loss_and_ends_with_it(place, link):
    with opened(place, link=link) as run:
        assert run.silent_s == 0.0
        with cut(link, down=True):
            lost = eventually(lambda: run.silent_s)
            eventlet.sleep(0.3)
            assert run.silent_s >= lost + 0.3
        eventually(lambda: run.silent_s == 0.0)


def test_silence_is_counted_from_the_first_loss_not_from_the_expiry_that_follows(place):
    run = Run(place.client(), "easy")
    run._silence._on_state(KazooState.SUSPENDED)
    eventlet.sleep(0.1)
    run._silence._on_state(KazooState.LOST)
    assert run.silent_s >= 0.1


def test_a_store_that_falls_silent_while_a_run_sweeps_is_said_in_one_line(place, monkeypatch, link):
    run = Run(place.client(link), "easy")
    hold = run._hold

    def hold_and_cut():
        hold()
        link.cut()
        monkeypatch.setattr(zk, "STEP_S", 0.3)
        monkeypatch.setattr(runs, "PATIENCE_S", 0.3)

    monkeypatch.setattr(run, "_hold", hold_and_cut)
    try:
        with pytest.raises(Unreachable, match="being prepared"):
            run.open()
    finally:
        link.heal()
        run.close()


def test_what_can_not_be_removed_at_the_end_is_left_for_the_next_run(place, monkeypatch, link, watching):
    run = Run(place.client(link), "easy")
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
    """Whenever the tree has been listed, somebody adds to it."""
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
    remove(client, root, zk.Deadline(GENEROUS_S))
    assert not exists(client, root)


def test_removing_against_who_never_stops_adding_ends_with_the_deadline(client, monkeypatch):
    root = abandoned(client)
    always_one_more(monkeypatch, client, root, times=1_000_000)
    began = time.monotonic()
    with pytest.raises(zk.NO_REPLY):
        remove(client, root, zk.Deadline(0.5))
    assert time.monotonic() - began < GENEROUS_S


def test_a_quiet_tree_is_removed_in_one_pass(client, monkeypatch):
    root = abandoned(client)
    monkeypatch.setattr(zk, "subtree", Mock(wraps=zk.subtree))
    remove(client, root, zk.Deadline(GENEROUS_S))
    assert [call.args[1] for call in zk.subtree.call_args_list] == [[root]]


def test_what_another_has_removed_after_the_tree_was_listed_is_gone_too(place, monkeypatch):
    client, list_tree = place.client(), zk.subtree
    root = abandoned(client)

    def with_a_ghost(one, roots, deadline):
        return [f"{root}/nodes/ghost", *list_tree(one, roots, deadline)]

    monkeypatch.setattr(zk, "subtree", with_a_ghost)
    remove(client, root, zk.Deadline(GENEROUS_S))
    assert not exists(client, root)


def test_removing_what_is_not_there_is_done_at_once(place):
    remove(place.client(), paths.run("none"), zk.Deadline(STEP_S))


def test_removing_goes_on_after_a_lost_connection(place, link):
    client = place.client(link)
    root = abandoned(client)
    link.down()
    eventlet.spawn_after(0.5, link.heal)
    remove(client, root, zk.Deadline(GENEROUS_S))
    assert not exists(client, root)
