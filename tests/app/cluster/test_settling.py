"""These tests check how a new worker reads from ZooKeeper whether the cluster has taken it in."""

import json

import pytest

from app.cluster.settling import read_unsettled
from app.zookeeper import paths

pytestmark = pytest.mark.servers("simulated")


@pytest.fixture
def pair(participants):
    """Record the primary "a" and the backup "b", publish their statuses, and return their epoch."""
    epoch = participants.record(participants.participant("a"), participants.participant("b"))
    for name, status in {"a": {"role": "master", "epoch": epoch.number}, "b": {}}.items():
        participants.observer.create(paths.node(name), json.dumps(status).encode(), ephemeral=True)
    return epoch


def test_a_worker_is_ready_when_the_pair_is_complete(participants, pair):
    assert read_unsettled(participants.observer, pair.backup_seat) is None


def test_a_worker_is_not_ready_while_the_masters_status_is_missing(participants, pair):
    participants.observer.delete(paths.node("a"))
    assert "taken over" in read_unsettled(participants.observer, pair.backup_seat)


def test_a_worker_is_not_ready_while_the_epoch_is_missing(participants, pair):
    participants.observer.delete(paths.EPOCH)
    assert "taken over" in read_unsettled(participants.observer, pair.backup_seat)


def test_a_seat_without_a_session_does_not_keep_a_worker_from_being_ready(participants, pair):
    participants.observer.create(paths.seat("z~left-behind~0000000000"))
    assert read_unsettled(participants.observer, pair.backup_seat) is None
