"""What has ended leaves ``/jobs`` in one step, in order; a retry finds it; it is forgotten by the page."""

import pytest

from app.consistency.engine import transactions
from app.consistency.engine.transactions import KEEP_LAST, KEEP_S, Digest, Outcome
from app.errors import Aborted, Fenced, IdConflict, Refused
from app.mapreduce.master import job_history
from app.mapreduce.master.job_history import JobHistory, is_forgettable
from app.mapreduce.records import Manifest, Result
from app.zookeeper import client as zk, paths
from tests.integration.pair_cast import new_id

MANIFEST = Manifest(job="equalize", name="a.tif", size=3, sha256="0" * 64)
RESULT = Result(state="failed", job="equalize", name="a.tif", error="it was too dark")
DAY_S = 86_400.0


def retired(cast, primary, past, payload=b"a payload"):
    """A job that has ended."""
    job_id = new_id()
    primary.submit(job_id, payload)
    cast.create(paths.result(job_id), RESULT.to_bytes())
    cast.create(paths.plan(job_id), b"")
    cast.place.all_servers_know()
    past.retire(job_id, 1.0, MANIFEST, RESULT)
    return job_id


def test_what_has_ended_is_found_by_its_id_and_listed_by_nobody(cast):
    a, _, primary, _ = cast.pair()
    past = JobHistory(a.client, primary, DAY_S)

    job_id = retired(cast, primary, past)

    assert job_id not in cast.jobs()
    assert transactions.unfinished(a.client) == []
    found = past.find(job_id)
    assert (found.number, found.manifest, found.result) == (0, MANIFEST, RESULT)
    outcome = transactions.read_outcome(a.client, job_id, zk.Deadline(20))
    assert outcome.decision == "committed"
    assert transactions.is_used(a.client, job_id, zk.Deadline(20))
    assert past.retire(job_id, 1.0, MANIFEST, RESULT) is None, "once"


def test_a_retry_finds_what_has_ended_and_begins_nothing(cast):
    a, _, primary, backup = cast.pair()
    past = JobHistory(a.client, primary, DAY_S)
    job_id = retired(cast, primary, past)
    aborted = new_id()
    backup.stop()
    cast.publish(aborted, b"never acknowledged")
    primary._decide(aborted, Digest.of(b"never acknowledged"), "aborted")
    cast.place.all_servers_know()
    past.retire(aborted, 1.0)

    assert primary.submit(job_id, b"a payload").decision == "committed"
    with pytest.raises(Aborted):
        primary.submit(aborted, b"never acknowledged")
    with pytest.raises(IdConflict):
        primary.submit(job_id, b"another payload")

    assert cast.jobs() == []


def test_the_list_is_read_by_the_page_newest_first(cast, monkeypatch):
    monkeypatch.setattr(job_history, "PAGE", 3)
    a, _, primary, _ = cast.pair()
    past = JobHistory(a.client, primary, DAY_S)
    ids = [retired(cast, primary, past) for _ in range(8)]

    assert [job_id for job_id, _ in past.before(None, 5)] == ids[:2:-1]
    assert [job_id for job_id, _ in past.before(3, 5)] == ids[2::-1]
    assert past.before(0, 5) == []


def test_a_new_master_goes_on_counting_and_the_former_one_moves_nothing(cast):
    a, b, primary, _ = cast.pair()
    before = JobHistory(a.client, primary, DAY_S)
    retired(cast, primary, before)
    job_id = new_id()
    primary.submit(job_id, b"a payload")
    c = cast.side("c")
    second = cast.primary(c, cast.record(c, b))
    cast.place.all_servers_know()

    with pytest.raises(Fenced):
        before.retire(job_id, 1.0, MANIFEST, RESULT)

    after = JobHistory(c.client, second, DAY_S)
    assert after.retire(job_id, 1.0, MANIFEST, RESULT) == 1


def test_a_forged_end_takes_no_numbers_from_those_that_follow(cast):
    a, _, primary, _ = cast.pair()
    first = retired(cast, primary, JobHistory(a.client, primary, DAY_S))
    for forged in (
        paths.listed(paths.history_page(0), "9999999999~forged"),
        paths.history(99_999_999, 9_999_999_999, "forged"),
    ):
        cast.place.client().create(forged, makepath=True)
    cast.place.all_servers_know()

    past = JobHistory(a.client, primary, DAY_S)
    second = retired(cast, primary, past)

    assert [job_id for job_id, _ in past.before(None, 5)] == [second, first]


def test_what_would_cost_the_masters_connection_is_not_sent(cast):
    a, _, primary, _ = cast.pair()
    job_id = new_id()
    cast.create(paths.job(job_id), MANIFEST.to_bytes())
    forged = Outcome(decision="committed", by="a" * 1_040_000, epoch=1, size=3, sha256="0" * 64)
    cast.create(paths.outcome(job_id), forged.to_bytes())
    cast.place.all_servers_know()

    with pytest.raises(Refused, match="over a znode's limit"):
        JobHistory(a.client, primary, DAY_S).retire(job_id, 1.0, MANIFEST, RESULT)


def test_old_pages_are_forgotten_with_their_records(cast, monkeypatch):
    monkeypatch.setattr(job_history, "PAGE", 2)
    monkeypatch.setattr(job_history, "KEEP_LAST", 3)
    a, _, primary, _ = cast.pair()
    past = JobHistory(a.client, primary, DAY_S)
    ids = [retired(cast, primary, past) for _ in range(8)]

    cast.create(paths.listed(paths.history_page(0), "somebody-elses"), b"")

    assert past.forget_old(0.0) == 0, "young"
    assert past.forget_old(1e12) == 2, "of eight, the last three stay; and so does their page"
    assert [job_id for job_id, _ in past.before(None, 9)] == ids[:3:-1]
    assert [past.find(job_id) is not None for job_id in ids] == [False] * 4 + [True] * 4


def test_a_page_is_forgotten_when_none_of_it_is_young_or_among_the_last():
    following = job_history.PAGE + KEEP_LAST
    assert is_forgettable(0, DAY_S + 1, following, DAY_S)
    assert not is_forgettable(0, DAY_S, following, DAY_S)
    assert not is_forgettable(0, DAY_S + 1, following - 1, DAY_S)
    assert not is_forgettable(0, KEEP_S, following, keep_s=1.0), "a retry may come for an hour"


def test_what_an_older_version_left_in_jobs_is_unfinished_only_without_a_result(cast):
    a, _, _, _ = cast.pair()
    over, job_id = new_id(), new_id()
    for one in (over, job_id):
        cast.create(paths.job(one), MANIFEST.to_bytes())
        digest = Digest.of(MANIFEST.to_bytes())
        outcome = Outcome(decision="committed", by="a", epoch=1, size=digest.size, sha256=digest.sha256)
        cast.create(paths.outcome(one), outcome.to_bytes())
    cast.create(paths.result(over), RESULT.to_bytes())

    assert transactions.unfinished(a.client) == [job_id]  # it syncs
