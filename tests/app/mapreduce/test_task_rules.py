"""These tests check which worker takes which task, and when a task or a job is given up."""

import errno
import random
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from eventlet import queue
from hypothesis import given, strategies as st

from app import jobs
from app.errors import Malformed, Refused
from app.jobs.execution.calls import JobCodeError, Reduce, SplitResult, decode_outcome, perform_and_encode
from app.jobs.execution.checksummed_files import EMPTY, ByteSlice, Damaged
from app.mapreduce import claims, task_retries
from app.mapreduce.job_code import code_digest
from app.mapreduce.master import planning as planning_module
from app.mapreduce.master.job_errors import JobFailed
from app.mapreduce.master.job_list import JobProgress
from app.mapreduce.master.planning import Planner
from app.mapreduce.master.resources import NewJob
from app.mapreduce.master.runner import JobRunner
from app.mapreduce.records import Attempt, Manifest, Plan, Result
from app.mapreduce.task_worker import TaskWorker
from app.mapreduce.volume import Volume
from app.zookeeper.reconcile import ActiveErrors, active_errors_of


@given(st.lists(st.integers(0, 5000), unique=True), st.integers(1, 9))
def test_tasks_are_partitioned_into_even_shares(left, of):
    found = [claims.partition_tasks(left, share, of, random.Random(1)) for share in range(of)]
    assert sorted(task for own, _ in found for task in own) == sorted(left)
    assert all(sorted(own + others) == sorted(left) for own, others in found)
    sizes = [len(own) for own, _ in found]
    assert max(sizes) - min(sizes) <= 1


def test_a_task_that_raises_three_times_is_given_up_with_its_reason():
    attempt = Attempt()
    for number in range(task_retries.MAX_ERRORS):
        assert task_retries.reason_to_give_up(attempt) is None
        attempt = task_retries.after_error(
            task_retries.after_claim(attempt, "worker-1"), f"ValueError: number {number}"
        )
    assert "ValueError: number 2" in task_retries.reason_to_give_up(attempt)


def test_a_task_that_loses_ten_claims_is_given_up():
    attempt = Attempt()
    rests = []
    for _ in range(task_retries.MAX_CLAIMS):
        attempt = task_retries.after_claim(attempt, "worker-1")
        assert task_retries.reason_to_give_up(attempt) is None
        rests.append(task_retries.backoff_s(attempt))
    assert task_retries.reason_to_give_up(task_retries.after_claim(attempt, "worker-2")) is not None
    assert rests[:3] == [0, 0, 0], "a death or two cost no time"
    assert sum(rests) > 1800, "an outage doesn't convict it"


def test_a_claim_keeps_earlier_errors_and_is_not_counted_if_given_back():
    before = task_retries.after_error(task_retries.after_claim(Attempt(), "worker-1"), "KeyError: 1")
    attempt = task_retries.after_claim(before, "worker-2")
    assert (attempt.number, attempt.by, attempt.errors) == (2, "worker-2", ["KeyError: 1"])
    assert task_retries.after_release(attempt) == before.model_copy(update={"by": "worker-2"})


def test_the_rest_is_offered_again_when_half_of_it_is_done():
    assert not claims.should_offer_again(60, 100)
    assert claims.should_offer_again(50, 100)
    assert not claims.should_offer_again(2, 100), "the last few are in hand already"


def test_a_jobs_end_is_reported_once_even_after_a_stale_read():
    """A lagging server may show a runner its job without the result that the runner has already seen."""
    runner = JobRunner.__new__(JobRunner)  # its end needs no server
    runner.progress = JobProgress("job-1", Manifest(job="x", name="x", size=1, sha256="0" * 64), "running")
    runner.progress.result = Result(state="done", job="x", name="x")
    runner._id, runner._errors, states = "job-1", ActiveErrors(), []
    runner._errors.record("job-1", Refused("too few hosts"))
    runner._on_progress = lambda: states.append(runner.progress.state)
    runner._report_end()
    runner._report_end()
    assert states == ["done"], "and once"
    assert runner._errors.summary == [], "it has gone on"


def test_finishing_a_task_clears_the_workers_trouble(tmp_path):
    """The trouble is cleared after one task, because the worker's whole share may take hours."""
    client = Mock()
    worker = TaskWorker(client, "worker-1", Volume(tmp_path), Mock(), lambda: (0, 1), Mock(), "job-1")
    worker._claims = Mock(claim=lambda *task, is_first: SimpleNamespace(attempt=Attempt(number=1)))
    worker._compute = lambda *task: {"size": 0, "crc32": 0, "inline": ""}
    active_errors_of(client).record("worker-1: job-1", OSError(errno.ENOSPC, "No space left on device"))
    offer = SimpleNamespace(phase="counts", round=0, plan_id="")
    assert worker._run_task(offer, 0, EMPTY, helping=False)
    assert active_errors_of(client).summary == []


def rests(error, tries):
    """Return the runner's pause after each try that ends in this error, and the failure that it records."""
    pauses, manifest = [], Manifest(job="harm", name="x", size=1, sha256="0" * 64)

    def get(timeout):
        pauses.append(timeout)
        raise queue.Empty

    runner = JobRunner(Mock(), JobProgress("job-1", manifest), lambda: None)
    runner._errors.record = lambda *_, **__: None  # a mock would remember each call, which is slow
    runner._phases.events = SimpleNamespace(get=get)
    for _ in range(tries):
        runner._back_off(error)
    return pauses, runner._failure


def test_a_job_whose_code_raises_three_times_has_failed():
    failures = [rests(JobCodeError("its process ended"), tries)[1] for tries in (2, task_retries.MAX_ERRORS)]
    assert failures == [None, "harm failed 3 times: its process ended"]


@pytest.mark.parametrize(
    "error",
    [
        OSError(28, "No space left on device"),
        pytest.param(Refused("too few hosts"), marks=pytest.mark.slow),
        pytest.param(Malformed("no JSON"), marks=pytest.mark.slow),
        pytest.param(Damaged("its upload is missing"), marks=pytest.mark.slow),
        pytest.param(RuntimeError("can't start new thread"), marks=pytest.mark.slow),
    ],
)
def test_other_errors_are_retried_every_few_seconds_indefinitely(error):
    pauses, failure = rests(error, 25_000)
    assert failure is None
    assert pauses[0] < 1 < max(pauses) < 10 < 86_400 < sum(pauses)


def test_machine_errors_are_told_apart_from_errors_of_the_jobs_code(tmp_path, monkeypatch):
    result = ByteSlice(size=1, crc32=0, file=tmp_path / "closed" / "result")
    call = Reduce(job="broken", results=[result], about={}, out=tmp_path / "jobs" / "out", most_inline=9)

    def ending(*raised):
        job = SimpleNamespace(reduce=Mock(side_effect=OSError(*raised)))
        monkeypatch.setattr(jobs, "find", lambda name: job)
        with pytest.raises((OSError, JobCodeError)) as caught:
            decode_outcome(call, perform_and_encode(call, jobs.find))
        return caught.type

    assert ending(errno.ENOSPC, "No space left on device") is OSError
    assert ending(errno.EROFS, "Read-only file system", str(tmp_path / "jobs")) is OSError
    assert ending(errno.EACCES, "Permission denied", str(result.file)) is PermissionError
    assert ending(errno.EROFS, "Read-only file system", "debug.txt") is JobCodeError
    assert ending(errno.ENOENT, "No such file or directory", "words.txt") is JobCodeError


WORDCOUNT = SimpleNamespace(id="a", manifest=SimpleNamespace(job="wordcount"))


@pytest.mark.parametrize(
    ("about", "phases"),
    [({"seed": 10**30}, ["counts"]), ({"text": "x" * 2_000_000}, ["counts"]), ({}, ["counts", "result"])],
    ids=["a number", "a text", "a phase"],
)
def test_an_unreadable_plan_is_not_stored_and_fails_its_job(about, phases):
    made = SplitResult(extension="", phases=phases, pieces=[(0, 1, 0)], about=about, in_source=True)
    new = NewJob((1024, made, None, code_digest("wordcount")))
    with pytest.raises(JobFailed, match="not a valid plan"):
        Planner(Mock(), WORDCOUNT, None, new).plan()


def test_a_job_that_restarts_after_an_edit_keeps_its_chunk_size():
    stored = Plan(chunk_size=7, extension="", phases=["counts"], pieces=[(0, 1, 0)], about={}, input=None)
    made = SplitResult(extension="", phases=["counts"], pieces=[(0, 1, 0)], about={}, in_source=True)
    resources = Mock(read=lambda _: stored.to_bytes(), chunk_size=lambda: 1024)
    planning = Planner(resources, WORDCOUNT, Mock(code="before"), None)
    planning._split = lambda chunk_size: (chunk_size, made, None, code_digest("wordcount"))
    planning.input_path = Mock()

    assert planning.plan().chunk_size == 7


def test_a_plan_stored_without_a_reply_is_not_credited_to_older_code(monkeypatch):
    """The job's file was edited, and the edit was then reverted."""
    planning = Planner(Mock(), WORDCOUNT, SimpleNamespace(code="before", last_offer=lambda: None), None)
    stored = Plan(chunk_size=1, extension="", phases=["counts"], pieces=[(0, 1, 0)], about={}, input=None)
    for code in ("edited", "before"):
        monkeypatch.setattr(planning_module, "code_digest", lambda job, code=code: code)
        assert planning._read(stored.to_bytes()) is None
