"""These tests check that a task has one holder at a time, and that only its holder can change it."""

import time

import eventlet
import pytest

from app.mapreduce.claims import Claims
from app.mapreduce.records import Attempt, Done
from app.mapreduce.task_retries import backoff_s
from app.mapreduce.volume import Volume
from app.zookeeper import client as zk, paths
from tests.app.mapreduce.job_participants import JOB_ID
from tests.conftest import synced

pytestmark = pytest.mark.servers("simulated")

TASK, LOCK, DONE = (path(JOB_ID, "lower", 0) for path in (paths.task, paths.lock, paths.done))


@pytest.fixture
def worker(place, client, tmp_path):
    """Create one task, and return a function that makes a worker with a session of its own."""
    client.create(TASK, Attempt().to_bytes(), makepath=True)
    return lambda name: Claims(synced(place.client()), name, JOB_ID, Volume(tmp_path))


def claim(claims, *, is_first=False):
    synced(claims._client)
    return claims.claim("lower", 0, is_first=is_first)


def result_of(name):
    return Done(by=name, attempt=1, inline="")


@pytest.fixture
def superseded_claim(worker, client):
    """Return a worker and its claim on a task that another worker holds by now."""
    paused = worker("paused")
    old = claim(paused)
    client.delete(LOCK)  # as when its session expires, and kazoo opens a new one
    assert claim(worker("holder"))
    return paused, old


@pytest.mark.parametrize("is_first", [True, False])
def test_a_task_that_is_held_cannot_be_claimed(worker, is_first):
    assert claim(worker("holder"))
    assert claim(worker("other"), is_first=is_first) is None


@pytest.mark.parametrize("is_first", [True, False])
def test_a_task_that_is_done_cannot_be_claimed(worker, is_first):
    first = worker("first")
    first.store(claim(first), result_of("first"))
    assert claim(worker("other"), is_first=is_first) is None


@pytest.mark.parametrize("next_read", [TASK, LOCK, DONE], ids=["task", "lock", "done"])
def test_a_task_that_finishes_between_the_reads_of_a_claim_is_not_claimed(worker, monkeypatch, next_read):
    holder, other = worker("holder"), worker("other")
    unfinished = [claim(holder)]

    def finish_before(read):
        def delayed(path, *arguments, **keywords):
            if path == next_read:
                synced(other._client)  # the earlier reads have their replies
                holder.store(unfinished.pop(), result_of("holder"))
                synced(other._client)
            return read(path, *arguments, **keywords)

        return delayed

    for name in ("get_async", "exists_async"):
        monkeypatch.setattr(other._client, name, finish_before(getattr(other._client, name)))

    assert claim(other) is None
    assert not unfinished


def test_a_task_becomes_free_when_the_session_of_its_holder_ends(worker):
    dying = worker("dying")
    assert claim(dying)
    zk.disconnect(dying._client)
    assert claim(worker("other"))


def test_the_result_of_a_superseded_claim_is_dropped(superseded_claim, client):
    paused, old = superseded_claim
    paused.store(old, result_of("paused"))
    assert not synced(client).exists(DONE)
    assert client.get(LOCK)[0] == b"holder"


def test_a_superseded_claim_cannot_record_an_error(superseded_claim):
    paused, old = superseded_claim
    with pytest.raises(zk.TransactionFailed):
        paused.record_error(old, "ValueError")


def test_a_superseded_claim_cannot_release_the_task(superseded_claim):
    paused, old = superseded_claim
    with pytest.raises(zk.TransactionFailed):
        paused.release(old)


def test_a_claim_stays_valid_after_it_has_recorded_an_error(worker, client):
    holder = worker("holder")
    holder.store(holder.record_error(claim(holder), "ValueError"), result_of("holder"))
    assert synced(client).exists(DONE)


def test_a_released_task_is_free_and_the_claim_does_not_count(worker):
    first = worker("first")
    first.release(claim(first))
    assert claim(worker("other")).attempt.number == 1


def test_a_claim_whose_reply_was_lost_is_repeated_and_counts_once(worker):
    holder = worker("holder")
    claim(holder)
    assert claim(holder).attempt.number == 1


def test_a_task_that_has_lost_many_workers_is_claimed_only_after_its_backoff(worker, client):
    attempt, other = Attempt(number=4), worker("other")
    client.set(TASK, attempt.to_bytes())
    assert claim(other) is None
    eventlet.sleep(backoff_s(attempt))
    assert claim(other)


def test_a_slow_clock_does_not_prolong_a_backoff(worker, client, monkeypatch):
    client.set(TASK, Attempt(number=4).to_bytes())
    an_hour_ago = time.time() - 3600
    monkeypatch.setattr(time, "time", lambda: an_hour_ago)
    assert claim(worker("other"))


def test_an_unreadable_attempt_record_does_not_block_its_task(worker, client):
    client.set(TASK, b"no JSON")
    assert claim(worker("other")).attempt == Attempt(number=1, by="other")
