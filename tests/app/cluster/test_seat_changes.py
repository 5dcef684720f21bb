"""These tests check that a candidate neither takes nor gives up a seat because of an outdated view."""

from unittest.mock import Mock

import eventlet
import pytest

from app.cluster.election import Candidate, machine_hash
from app.zookeeper import paths
from tests.conftest import eventually, listed

pytestmark = pytest.mark.servers("simulated")


def take_seat(client, name, machine=""):
    """Create a seat for which no candidate acts, and return its name."""
    prefix = paths.seat(f"{name}~by-hand{machine_hash(machine)}~")
    return client.create(prefix, ephemeral=True, sequence=True).rpartition("/")[2]


def test_a_candidate_finds_its_seat_that_a_lagging_server_shows_only_after_a_sync(place, client):
    seat = take_seat(client, "a")  # as by a create that got no reply
    client.create("/empty")
    client.sync_async = Mock(wraps=client.sync_async)
    get_children = client.get_children_async

    def lag(path, **options):
        return get_children(path if client.sync_async.called else "/empty", **options)

    client.get_children_async = lag
    candidate = place.started(Candidate(client, "a", Mock()))

    assert eventually(lambda: candidate.seat) == seat


@pytest.fixture
def yield_after(participants, client):
    """Start the candidate "b" behind a primary on the same machine.

    Return a function that seats a candidate of another machine, so that "b" decides to yield. It calls its
    argument with the seats of both just before "b" does so, and returns whether "b" has kept its seat.
    """
    alone = participants.epoch().led_by("a", take_seat(participants.observer, "a", "node-1"))
    participants.observer.set(paths.EPOCH, alone.to_bytes())
    roles = Mock()
    b = participants.place.started(Candidate(client, "b", roles, "node-1"))
    eventually(lambda: roles.join.called)
    seat, transaction = b.seat, client.transaction

    def run(change):
        def change_first():
            client.transaction = transaction
            change(seat, listed(participants.observer, paths.ELECTION)[-1])
            return transaction()

        client.transaction = change_first
        take_seat(participants.observer, "c", "node-2")
        eventually(lambda: client.transaction is transaction, what="b has decided to yield")
        eventlet.sleep(10)
        return seat in listed(participants.observer, paths.ELECTION)

    return run


def test_a_candidate_yields_if_the_election_has_not_changed(yield_after):
    assert not yield_after(Mock())


def test_a_candidate_does_not_yield_to_a_candidate_that_has_just_left(participants, yield_after):
    assert yield_after(lambda _, passing: participants.observer.delete(paths.seat(passing)))


def test_a_candidate_does_not_yield_if_it_has_just_become_the_backup(participants, yield_after):
    """The other candidate has no copies yet."""

    def record_as_backup(seat, _):
        participants.observer.set(paths.EPOCH, participants.epoch().backed_up_by("b", seat).to_bytes())

    assert yield_after(record_as_backup)
