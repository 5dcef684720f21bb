"""These tests check which tasks a worker runs, and what it records when a task cannot be computed."""

import errno
from base64 import b64decode
from unittest.mock import Mock

import eventlet
import pytest

from app.jobs.execution.calls import ComputedValue
from app.jobs.execution.checksummed_files import ByteSlice
from app.mapreduce.claims import MAX_MISSES, Claims
from app.mapreduce.job_process import InProcess
from app.mapreduce.records import Attempt, Done, Offer, Plan
from app.mapreduce.reduced_value import ReducedValue
from app.mapreduce.task_retries import MAX_CLAIMS, MAX_ERRORS
from app.mapreduce.task_worker import _CONCURRENT_TASKS, TaskWorker
from app.zookeeper import client as zk, paths
from tests.app.mapreduce.job_participants import JOB_ID, TEXT
from tests.conftest import STEADY_SESSION_S, eventually

pytestmark = pytest.mark.servers("simulated")

BOARD, PLAN = paths.board(JOB_ID), paths.plan(JOB_ID)
TASK, LOCK = paths.task(JOB_ID, "lower", 0), paths.lock(JOB_ID, "lower", 0)
DISK_FULL = OSError(errno.ENOSPC, "No space left on device")


@pytest.fixture
def offer(job):
    """Plan the job and stop its master. Return a function that publishes a changed offer in its place.

    The first offer lists only the first task. With ``recreate``, the function replaces the offer's znode.
    """
    job.start()
    first = eventually(lambda: job.record(Offer, BOARD))
    job.master.stop()

    def publish(*, recreate=False, **changes):
        data = first.model_copy(update={"left": [0], **changes}).to_bytes()
        transaction = job.client.transaction()
        if recreate:
            transaction.delete(BOARD)
            transaction.create(BOARD, data)
        else:
            transaction.set_data(BOARD, data)
        zk.commit(transaction, zk.Deadline(20))

    publish()
    return publish


def outcome_of(job, index=0, phase="lower"):
    """Wait until a task has an outcome, and return it."""
    return eventually(lambda: job.record(Done, paths.done(JOB_ID, phase, index)), what="the task is done")


def result_of(job, index=0, phase="lower"):
    return b64decode(outcome_of(job, index, phase).inline)


def assert_is_not_claimed(job, task=TASK):
    eventlet.sleep(2)
    assert job.record(Attempt, task) == Attempt()


def start_other_worker(job, place, share=(0, 1)):
    """Start a worker with a session of its own."""
    place.started(TaskWorker(place.client(), "other", job.shared, InProcess(), lambda: share, Mock(), JOB_ID))


def write_reduced_value(job, data):
    commit = job.resources.primary.commit
    value = ReducedValue(job.client, JOB_ID, job.shared, commit)
    value.write(ComputedValue(**ByteSlice.of(data).model_dump(exclude={"file", "offset"})), None, commit)
    value.close()


# --- which tasks a worker runs --------------------------------------------------------------------------


def test_a_worker_with_other_code_leaves_the_tasks_to_the_other_workers(job, offer):
    job.edit_code()
    job.start_worker()
    assert_is_not_claimed(job)


def test_a_task_stays_open_if_the_code_is_edited_after_the_offer_was_checked(job, offer):
    job.code.faults["lower"].append(job.edit_code)
    offer(left=[0, 1, 2])
    job.start_worker()
    assert outcome_of(job, 2).damaged == ""


def test_an_offer_that_names_the_input_of_another_job_is_not_run(job, offer):
    offer(input=job.record(Offer, BOARD).input.replace(JOB_ID, "another-job"))
    job.start_worker()
    assert_is_not_claimed(job)


def test_a_task_of_a_later_phase_waits_for_the_reduced_value(job, offer):
    ReducedValue(job.client, JOB_ID, job.shared).create(job.resources.primary.commit)
    offer(phase="upper")
    job.start_worker()
    assert_is_not_claimed(job, paths.task(JOB_ID, "upper", 0))

    write_reduced_value(job, b"the value")

    assert result_of(job, phase="upper") == b"ABCD,"


def test_a_worker_helps_with_the_shares_of_other_workers(job, offer, place):
    offer(left=[0, 1, 2])
    start_other_worker(job, place, share=(0, 3))
    assert [result_of(job, index) for index in range(3)] == [b"abcd,", b"efgh,", b"ijkl,"]


def test_a_worker_continues_as_soon_as_an_unreadable_plan_is_repaired(job, offer):
    plan = job.record(Plan, PLAN)
    job.client.set(PLAN, b"no JSON")
    job.start_worker()
    assert_is_not_claimed(job)

    job.client.set(PLAN, plan.to_bytes())

    eventually(lambda: job.code.calls["lower"], timeout_s=5)  # virtual time, before the periodic recheck


@pytest.mark.parametrize("record", [paths.job(JOB_ID), PLAN], ids=["manifest", "plan"])
def test_a_worker_finds_a_record_that_a_lagging_server_shows_only_after_a_sync(job, offer, record):
    job.hide_until_sync(record)
    job.start_worker()
    eventually(lambda: job.code.calls["lower"])


def test_a_worker_tries_the_tasks_of_a_known_offer_again_after_a_reconnect(job, offer, place, link):
    job.client.create(LOCK, ephemeral=True)
    client = place.client(link, STEADY_SESSION_S)
    job.start_worker(client)
    assert_is_not_claimed(job)
    link.down()
    eventually(lambda: not client.connected)
    job.client.delete(LOCK)

    link.heal()

    assert result_of(job) == b"abcd,"


def test_a_worker_stops_working_on_a_job_that_has_left_the_board(job, offer):
    workers = job.start_worker()
    outcome_of(job)
    assert workers.active_jobs == [JOB_ID]
    job.client.delete(BOARD)
    eventually(lambda: not workers.active_jobs)


# --- failed claims --------------------------------------------------------------------------------------

SHARE = 3 * MAX_MISSES


@pytest.fixture
def attempted_claims(job, place, monkeypatch):
    """Return the tasks that one of two workers tries to claim, in order, if every claim fails."""
    indices = []

    def miss(_claims, _phase, index, **_):
        indices.append(index)
        eventlet.sleep(0.01)  # a round trip, during which the worker's other thread claims too

    monkeypatch.setattr(Claims, "claim", miss)
    job.chunk_size = 1
    job.upload(b"a" * 2 * SHARE)
    eventually(lambda: job.record(Offer, BOARD))
    job.master.stop()
    start_other_worker(job, place, share=(0, 2))
    eventlet.sleep(10)
    return indices


def test_a_worker_tries_its_own_share_however_many_claims_fail(attempted_claims):
    assert attempted_claims[:SHARE] in ([*range(SHARE)], [*range(SHARE, 2 * SHARE)])


def test_a_worker_stops_helping_after_a_few_failed_claims(attempted_claims):
    """The claims that are under way at the last permitted failure still take place."""
    assert MAX_MISSES <= len(attempted_claims[SHARE:]) < MAX_MISSES + _CONCURRENT_TASKS


# --- recreated offers -----------------------------------------------------------------------------------


def test_a_recreated_offer_is_run_although_its_round_was_seen(job, offer):
    job.start_worker()
    outcome_of(job)
    offer(recreate=True, left=[1])
    assert result_of(job, 1) == b"efgh,"


def test_a_recreated_offer_is_run_with_the_new_plan(job, offer):
    job.start_worker()
    outcome_of(job)
    plan = job.record(Plan, PLAN)
    job.client.set(PLAN, plan.model_copy(update={"pieces": plan.pieces[::-1]}).to_bytes())

    offer(recreate=True, round=1, left=[2])

    assert result_of(job, 2) == b"abcd,"


def test_a_recreated_offer_is_run_with_the_new_reduced_value(job, offer):
    job.code.map = lambda phase, piece, given, about: bytes(given)
    write_reduced_value(job, b"old")
    offer(phase="upper")
    job.start_worker()
    assert result_of(job, 0, "upper") == b"old"
    write_reduced_value(job, b"new")

    offer(recreate=True, phase="upper", round=1, left=[1])

    assert result_of(job, 1, "upper") == b"new"


def test_an_outcome_carries_the_plan_id_of_its_offer(job, offer):
    offer(plan_id="2.a")
    job.start_worker()
    assert outcome_of(job).plan_id == "2.a"


# --- errors ---------------------------------------------------------------------------------------------


def test_a_task_succeeds_if_its_code_raises_fewer_than_three_times(job, offer):
    for _ in range(MAX_ERRORS - 1):
        job.fail("lower", KeyError("a bug"))
    job.start_worker()
    assert result_of(job) == b"abcd,"


def test_a_job_fails_with_the_exception_that_its_task_has_raised_three_times(job):
    job.chunk_size = len(TEXT)
    for _ in range(MAX_ERRORS):
        job.fail("lower", KeyError("a bug"))
    job.upload()
    job.start_worker()
    result = job.result()
    assert result.state == "failed"
    assert "a bug" in result.error


def test_the_errors_of_a_task_are_counted_across_workers(job, offer, place):
    job.fail("lower", KeyError("a bug"))
    job.fail("lower", KeyError("a bug"))
    job.hold("lower")
    dying = job.start_worker()
    eventually(lambda: job.code.calls["lower"] == MAX_ERRORS)
    dying.stop()
    job.client.delete(LOCK)
    job.fail("lower", KeyError("the last bug"))

    offer(round=1)
    start_other_worker(job, place)

    assert "the last bug" in outcome_of(job).error


def test_a_task_that_has_lost_ten_workers_is_given_up_without_running(job, offer, monkeypatch):
    monkeypatch.setattr("app.mapreduce.claims.backoff_s", lambda attempt: 0.0)
    job.client.set(TASK, Attempt(number=MAX_CLAIMS).to_bytes())
    offer(round=1)
    job.start_worker()
    assert outcome_of(job).error
    assert job.code.calls["lower"] == 0


def test_a_worker_with_a_full_disk_releases_its_task(job, offer):
    job.code.map = Mock(side_effect=DISK_FULL)
    job.start_worker()
    eventually(lambda: job.code.map.called and not job.client.exists(LOCK))
    assert job.record(Attempt, TASK) == Attempt(by="worker")


def test_a_task_is_retried_for_as_long_as_the_disk_is_full(job, offer):
    for _ in range(MAX_CLAIMS + 1):
        job.fail("lower", DISK_FULL)
    job.start_worker()
    assert result_of(job) == b"abcd,"


def test_a_paused_worker_does_not_touch_the_result_file_of_its_successor(job, offer, place, monkeypatch):
    monkeypatch.setattr("app.mapreduce.task_worker._MAX_INLINE_BYTES", 0)
    resume = job.hold("lower")
    job.start_worker()
    job.wait_for("lower")
    job.client.delete(LOCK)  # as when its session expires
    offer(round=1)
    start_other_worker(job, place)
    done = outcome_of(job)

    resume.send()
    eventlet.sleep(2)

    assert {path.name: path.read_bytes() for path in job.files("lower.*")} == {done.file: b"abcd,"}


def test_each_claim_of_a_task_writes_a_file_with_a_new_name(job, offer, monkeypatch):
    monkeypatch.setattr("app.mapreduce.task_worker._MAX_INLINE_BYTES", 0)
    job.start_worker()
    first = outcome_of(job)
    job.client.delete(paths.done(JOB_ID, "lower", 0))
    offer(round=1)
    assert outcome_of(job).file not in (None, first.file)
