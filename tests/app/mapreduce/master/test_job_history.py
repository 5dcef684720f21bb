"""These tests check the job history.

A finished job moves out of ``/jobs`` atomically and in order. A retry still finds it, and old jobs are
deleted a page at a time.
"""

from unittest.mock import Mock

import pytest

from app.consistency.engine import transactions
from app.consistency.engine.transactions import KEEP_LAST, KEEP_S, Digest, Outcome
from app.errors import Aborted, Fenced, IdConflict, Refused
from app.mapreduce.master import job_history
from app.mapreduce.master.job_history import JobHistory, is_expired
from app.mapreduce.records import Manifest, Result
from app.zookeeper import client as zk, paths
from tests.app.consistency.pair_participants import new_id

pytestmark = pytest.mark.servers("any")

MANIFEST = Manifest(job="equalize", name="a.tif", size=3, sha256="0" * 64)
RESULT = Result(state="failed", job="equalize", name="a.tif", error="it was too dark")
DAY_S = 86_400.0


def submit_and_retire(participants, primary, past, payload=b"a payload"):
    """Submit a job, give it a result, move it to the history, and return its id."""
    job_id = new_id()
    primary.submit(job_id, payload)
    participants.create(paths.result(job_id), RESULT.to_bytes())
    participants.create(paths.plan(job_id), b"")
    participants.place.all_servers_know()
    past.retire(job_id, 1.0, MANIFEST, RESULT)
    return job_id


def test_retired_job_leaves_jobs_and_is_found_by_id(participants):
    a, _, primary, _ = participants.pair()
    past = JobHistory(a.client, primary, DAY_S)

    job_id = submit_and_retire(participants, primary, past)

    assert job_id not in participants.jobs()
    assert transactions.unfinished_ids(a.client) == []
    found = past.find(job_id)
    assert (found.number, found.manifest, found.result) == (0, MANIFEST, RESULT)
    outcome = transactions.read_outcome(a.client, job_id, zk.Deadline(20))
    assert outcome.decision == "committed"
    assert transactions.is_used(a.client, job_id, zk.Deadline(20))
    assert past.retire(job_id, 1.0, MANIFEST, RESULT) is None, "once"


def test_retry_of_a_retired_job_gets_its_outcome_and_starts_nothing(participants):
    a, _, primary, backup = participants.pair()
    past = JobHistory(a.client, primary, DAY_S)
    job_id = submit_and_retire(participants, primary, past)
    aborted = new_id()
    backup.stop()
    participants.publish(aborted, b"never acknowledged")
    primary._decide(aborted, Digest.of(b"never acknowledged"), "aborted")
    participants.place.all_servers_know()
    past.retire(aborted, 1.0)

    assert primary.submit(job_id, b"a payload").decision == "committed"
    with pytest.raises(Aborted):
        primary.submit(aborted, b"never acknowledged")
    with pytest.raises(IdConflict):
        primary.submit(job_id, b"another payload")

    assert participants.jobs() == []


def test_history_is_listed_in_pages_newest_first(participants, monkeypatch):
    monkeypatch.setattr(job_history, "PAGE_SIZE", 3)
    a, _, primary, _ = participants.pair()
    past = JobHistory(a.client, primary, DAY_S)
    ids = [submit_and_retire(participants, primary, past) for _ in range(8)]

    assert [job_id for job_id, _ in past.before(None, 5)] == ids[:2:-1]
    assert [job_id for job_id, _ in past.before(3, 5)] == ids[2::-1]
    assert past.before(0, 5) == []


def test_new_master_continues_the_numbering_and_old_master_is_fenced(participants):
    a, b, primary, _ = participants.pair()
    before = JobHistory(a.client, primary, DAY_S)
    submit_and_retire(participants, primary, before)
    job_id = new_id()
    primary.submit(job_id, b"a payload")
    c = participants.participant("c")
    second = participants.primary(c, participants.record(c, b))
    participants.place.all_servers_know()

    with pytest.raises(Fenced):
        before.retire(job_id, 1.0, MANIFEST, RESULT)

    after = JobHistory(c.client, second, DAY_S)
    assert after.retire(job_id, 1.0, MANIFEST, RESULT) == 1


def test_forged_history_entries_do_not_affect_the_numbering(participants):
    a, _, primary, _ = participants.pair()
    first = submit_and_retire(participants, primary, JobHistory(a.client, primary, DAY_S))
    for forged in (
        paths.child_path(paths.history_page(0), "9999999999~forged"),
        paths.history(99_999_999, 9_999_999_999, "forged"),
    ):
        participants.place.client().create(forged, makepath=True)
    participants.place.all_servers_know()

    past = JobHistory(a.client, primary, DAY_S)
    second = submit_and_retire(participants, primary, past)

    assert [job_id for job_id, _ in past.before(None, 5)] == [second, first]


def test_oversized_history_record_is_refused_before_it_is_sent(participants):
    """Sending it would break the master's connection."""
    a, _, primary, _ = participants.pair()
    job_id = new_id()
    participants.create(paths.job(job_id), MANIFEST.to_bytes())
    forged = Outcome(decision="committed", by="a" * 1_040_000, epoch=1, size=3, sha256="0" * 64)
    participants.create(paths.outcome(job_id), forged.to_bytes())
    participants.place.all_servers_know()

    with pytest.raises(Refused, match="a znode's limit"):
        JobHistory(a.client, primary, DAY_S).retire(job_id, 1.0, MANIFEST, RESULT)


def test_old_pages_are_forgotten_with_their_records(participants, monkeypatch):
    monkeypatch.setattr(job_history, "PAGE_SIZE", 2)
    monkeypatch.setattr(job_history, "KEEP_LAST", 3)
    a, _, primary, _ = participants.pair()
    past = JobHistory(a.client, primary, DAY_S)
    ids = [submit_and_retire(participants, primary, past) for _ in range(8)]

    assert past.delete_expired(0.0) == 0, "young"
    assert past.delete_expired(1e12) == 2, "of eight, the last three stay; and so does their page"
    assert [job_id for job_id, _ in past.before(None, 9)] == ids[:3:-1]
    assert [past.find(job_id) is not None for job_id in ids] == [False] * 4 + [True] * 4


def test_the_expiry_passes_over_pages_that_another_program_uses(participants, monkeypatch):
    monkeypatch.setattr(job_history, "PAGE_SIZE", 1)
    monkeypatch.setattr(job_history, "KEEP_LAST", 1)
    a, _, primary, _ = participants.pair()
    past = JobHistory(a.client, primary, DAY_S)
    ids = [submit_and_retire(participants, primary, past) for _ in range(6)]
    foreign = [a.client.create(f"{paths.history_page(page)}/mine") for page in range(4)]

    past.delete_expired(1e12)

    assert all(map(a.client.exists, foreign))
    assert [job_id for job_id in ids if past.find(job_id)] == ids[-1:]


def test_the_expiry_of_transactions_keeps_another_programs_record(participants, monkeypatch):
    monkeypatch.setattr(transactions, "KEEP_LAST", 0)
    monkeypatch.setattr(transactions, "KEEP_S", -1)
    a, _, primary, _ = participants.pair()
    a.client.create(paths.outcome("mine"), b"committed", makepath=True)
    primary.submit(new_id(), b"a payload")

    transactions.delete_expired(a.client, primary.epoch)

    assert a.client.get_children(paths.JOBS) == ["mine"]


def test_retiring_a_job_starts_the_expiry_with_the_time_of_zookeeper(participants):
    """A master whose clock is ahead would otherwise delete records that a retry still needs."""
    a, _, primary, _ = participants.pair()
    past = JobHistory(a.client, primary, DAY_S)
    past.delete_expired = Mock()
    job_id = submit_and_retire(participants, primary, past)
    past.delete_expired.assert_called_once_with(a.client.exists(paths.ended(job_id)).ctime / 1000)


def restore_and_retire(participants, past, job_id):
    """Store a retired job in ``/jobs`` again, as a release without history does, and retire it again."""
    outcome = Outcome(decision="committed", by="a", epoch=1, size=3, sha256="0" * 64)
    participants.create(paths.job(job_id), MANIFEST.to_bytes())
    participants.create(paths.outcome(job_id), outcome.to_bytes())
    participants.place.all_servers_know()
    past.retire(job_id, 2.0, MANIFEST, RESULT)


def test_job_that_was_rerun_is_listed_once_with_its_new_record(participants):
    a, _, primary, _ = participants.pair()
    past = JobHistory(a.client, primary, DAY_S)
    job_id = submit_and_retire(participants, primary, past)
    restore_and_retire(participants, past, job_id)
    assert [(listed, ended.started) for listed, ended in past.before(None, 5)] == [(job_id, 2.0)]


@pytest.mark.parametrize("damage", ["its entry is gone", "its record is unreadable"])
def test_job_that_was_rerun_is_retired_although_its_earlier_history_is_damaged(participants, damage):
    a, _, primary, _ = participants.pair()
    past = JobHistory(a.client, primary, DAY_S)
    job_id = submit_and_retire(participants, primary, past)
    if damage == "its entry is gone":
        a.client.delete(paths.history(0, 0, job_id))
    else:
        a.client.set(paths.ended(job_id), b"no JSON")

    restore_and_retire(participants, past, job_id)

    assert past.find(job_id).started == 2.0


def test_page_is_forgettable_only_if_old_and_not_among_the_last():
    following = job_history.PAGE_SIZE + KEEP_LAST
    assert is_expired(0, DAY_S + 1, following, DAY_S)
    assert not is_expired(0, DAY_S, following, DAY_S)
    assert not is_expired(0, DAY_S + 1, following - 1, DAY_S)
    assert not is_expired(0, KEEP_S, following, keep_s=1.0), "a retry may come for an hour"


def test_job_from_an_older_version_is_unfinished_only_without_a_result(participants):
    a, _, _, _ = participants.pair()
    finished_id, job_id = new_id(), new_id()
    for stored_id in (finished_id, job_id):
        participants.create(paths.job(stored_id), MANIFEST.to_bytes())
        digest = Digest.of(MANIFEST.to_bytes())
        outcome = Outcome(decision="committed", by="a", epoch=1, size=digest.size, sha256=digest.sha256)
        participants.create(paths.outcome(stored_id), outcome.to_bytes())
    participants.create(paths.result(finished_id), RESULT.to_bytes())

    assert transactions.unfinished_ids(a.client) == [job_id]  # it syncs
