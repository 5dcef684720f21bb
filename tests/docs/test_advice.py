"""These tests run the examples behind some of the manual's rules, and follow its advice on retries."""

from contextlib import suppress
from functools import partial

import pytest
from kazoo.exceptions import BadVersionError, ConnectionLoss, NodeExistsError

from tests.lab.scenarios.playing import played


def test_a_read_need_not_return_the_overlapping_write_that_completed_last():
    moves = ("A writes blue", "A <-> 1 2", "B writes red via 1 2", "run A 1 2", "A reads via 1 2")
    game = played("quorum initial=green", *moves)
    endings = [step.events[-1] for step in game.steps[-3:]]
    assert endings == ["B has written red", "A has written blue", "A has read red"]
    assert game.position.verdict.outcome == "held"


def test_a_new_primary_fetches_a_write_that_no_live_worker_has_from_its_znode():
    moves = ("fail disk B", "P writes blue", "run", "crash P", "run", "C reads blue", "run")
    assert "C has read blue" in played("pair patch=ack_first members=PBC", *moves).steps[-1].events


def retry_after_another_write(zookeeper, writer, write):
    """Lose the reply to ``write``, let a second client write B, and retry. Return what that client reads."""
    other = zookeeper.client()
    zookeeper.lose_reply(writer, "/x")
    with pytest.raises(ConnectionLoss):
        write()
    other.sync("/x")
    reads = [other.get("/x")[0]]
    other.set("/x", b"B")
    reads.append(other.get("/x")[0])
    zookeeper.heal(writer)
    with suppress(BadVersionError, NodeExistsError):
        write()
    other.sync("/x")
    return [*reads, other.get("/x")[0]]


@pytest.mark.zookeeper(simulated=True, seeds=5)
@pytest.mark.parametrize(("version", "last_read"), [(0, b"B"), (-1, b"A")], ids=["advised", "any version"])
def test_only_a_set_with_the_same_expected_version_takes_effect_at_most_once(zookeeper, version, last_read):
    writer = zookeeper.client()
    writer.create("/x")
    write = partial(writer.set, "/x", b"A", version=version)
    assert retry_after_another_write(zookeeper, writer, write) == [b"A", b"B", last_read]


@pytest.mark.zookeeper(simulated=True, seeds=5)
def test_a_create_with_the_same_path_takes_effect_at_most_once(zookeeper):
    writer = zookeeper.client()
    write = partial(writer.create, "/x", b"A")
    assert retry_after_another_write(zookeeper, writer, write) == [b"A", b"B", b"B"]
