"""These tests check how a candidate whose disk fails leaves its role to the candidates behind it."""

import errno
from itertools import chain, repeat
from unittest.mock import Mock

import eventlet
import pytest

from app.cluster.election import Candidate, holder, sorted_seats
from app.errors import PayloadUnavailable
from app.zookeeper import paths
from tests.conftest import eventually, listed

pytestmark = pytest.mark.servers("simulated")

FULL = OSError(errno.ENOSPC, "No space left on device")


def candidate_names(participants):
    """Return the names of the candidates, in the order of their seats."""
    return [holder(seat) for seat in sorted_seats(listed(participants.observer, paths.ELECTION))]


def start_candidate(participants, name, machine="", join=None):
    """Start a candidate, and return it and its roles once it has a seat. ``join`` is a side effect."""
    roles = Mock(join=Mock(side_effect=join))
    started = participants.place.started(Candidate(participants.place.client(), name, roles, machine))
    eventually(lambda: started.seat)
    return started, roles


def test_a_primary_that_resigns_is_replaced_by_its_backup(participants):
    a, b, c = participants.members("a", "b", "c")
    a.member.resign(participants.epoch(), FULL)
    participants.wait_for_pair(b, c)
    eventually(lambda: candidate_names(participants) == ["b", "c", "a"])


def test_a_backup_that_resigns_is_replaced_by_the_next_candidate(participants):
    a, b, c = participants.members("a", "b", "c")
    b.member.resign(participants.epoch(), FULL)
    participants.wait_for_pair(a, c)
    eventually(lambda: candidate_names(participants) == ["a", "c", "b"])


def test_a_primary_does_not_resign_from_an_epoch_that_has_ended(participants):
    """The backup that would have taken over is gone, so the primary has the only copies."""
    a, b, c = participants.members("a", "b", "c")
    ended = participants.epoch()
    b.member.stop()
    c.member.stop()
    participants.free_backup_seat(ended)
    eventually(lambda: participants.epoch().backup is None)

    a.member.resign(ended, FULL)
    eventlet.sleep(1)

    assert candidate_names(participants) == ["a", "c"]


def test_a_primary_that_resigns_stops_acting_before_its_seat_is_deleted(participants):
    a, _, _ = participants.members("a", "b", "c")
    roles_at_deletion = []
    delete = a.client.delete_async

    def note_and_delete(path):
        roles_at_deletion.append(a.member.leadership)
        return delete(path)

    a.client.delete_async = note_and_delete
    a.member.resign(participants.epoch(), FULL)

    assert eventually(lambda: roles_at_deletion) == [None]


def test_a_candidate_that_cannot_store_the_copies_lets_the_next_one_pass(participants):
    start_candidate(participants, "a")
    start_candidate(participants, "b", join=FULL)
    _, roles = start_candidate(participants, "c")
    eventually(lambda: roles.back_up.called)
    assert candidate_names(participants) == ["a", "c", "b"]


def test_a_candidate_keeps_its_place_after_two_disk_errors(participants):
    start_candidate(participants, "a")
    _, roles = start_candidate(participants, "b", join=PayloadUnavailable("not before c is waiting"))
    start_candidate(participants, "c")
    eventlet.sleep(1)
    roles.join.side_effect = chain([FULL, FULL], repeat(None))
    eventually(lambda: roles.back_up.called)


def test_a_candidate_with_a_failing_disk_keeps_its_seat_if_no_other_is_waiting(participants):
    start_candidate(participants, "a")
    b, roles = start_candidate(participants, "b", join=FULL)
    seat = b.seat
    eventually(lambda: roles.join.call_count > 4)
    assert b.seat == seat


def test_a_failing_disk_on_another_machine_does_not_displace_a_healthy_backup(participants):
    start_candidate(participants, "a", "node-1")
    start_candidate(participants, "b", "node-2", join=FULL)
    # Copying takes time, so "b" has a new seat before "c" can be recorded.
    _, roles = start_candidate(participants, "c", "node-1", join=lambda _: eventlet.sleep(1))
    eventually(lambda: roles.back_up.called)
    assert candidate_names(participants) == ["a", "c", "b"]
