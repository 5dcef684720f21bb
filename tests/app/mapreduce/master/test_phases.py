"""These tests check that a master offers each task until it has an intact result, and only in its epoch."""

from unittest.mock import Mock

import eventlet
import pytest

from app.errors import Fenced
from app.jobs.execution.checksummed_files import ByteSlice
from app.mapreduce.job_process import InProcess
from app.mapreduce.master import phases
from app.mapreduce.master.job_list import JobProgress
from app.mapreduce.master.planning import Planner
from app.mapreduce.master.task_queue import TaskBoard
from app.mapreduce.records import Done, Offer
from app.mapreduce.task_worker import TaskWorker
from app.mapreduce.volume import Volume
from app.zookeeper import paths
from tests.app.mapreduce.job_participants import JOB_ID, MANIFEST, OUTPUT, TEXT
from tests.conftest import eventually

pytestmark = pytest.mark.servers("simulated")


def done_with(data):
    return Done(by="other", attempt=1, **ByteSlice.of(data).model_dump(exclude={"file", "offset"}))


def store_outcome(job, phase, index, done):
    other = job.claims("other")
    other.store(other.claim(phase, index, is_first=False), done)


def current_offer(job):
    return job.record(Offer, paths.board(JOB_ID))


def offer_after(job, earlier):
    """Wait until the offer ``earlier`` has been replaced, and return the new offer."""
    return eventually(lambda: (offer := current_offer(job)) != earlier and offer, what="a new offer")


@pytest.fixture
def no_timer(monkeypatch):
    """Keep the master from repeating an offer only because time has passed."""
    monkeypatch.setattr(phases, "_STALLED_S", 3600.0)


# --- fencing --------------------------------------------------------------------------------------------


@pytest.fixture
def board(job):
    job.commit_upload()
    return TaskBoard(job.resources, JOB_ID, None)


@pytest.fixture
def planner(job, board):
    return Planner(job.resources, JobProgress(JOB_ID, MANIFEST), board, None)


def assert_is_fenced(job, write):
    """Depose the master, and check that ``write`` then changes no znode."""
    job.depose_master()
    before = job.znodes()
    with pytest.raises(Fenced):
        write()
    assert job.znodes() == before


def test_a_deposed_master_cannot_store_a_plan(job, planner):
    assert_is_fenced(job, planner.plan)


def test_a_deposed_master_cannot_offer_tasks(job, planner, board):
    named = planner.input_path(planner.plan().input)
    assert_is_fenced(job, lambda: board.offer(MANIFEST.job, "lower", named, [0]))


def test_a_deposed_master_cannot_create_tasks(job, planner, board):
    plan = planner.plan()
    job.client.delete(paths.task(JOB_ID, "lower", 0))
    assert_is_fenced(job, lambda: board.make_tasks(plan, "lower", again=True))


def test_a_deposed_master_cannot_restart_a_job(job, planner, board):
    planner.plan()
    store_outcome(job, "lower", 0, done_with(b"abcd,"))
    assert_is_fenced(job, board.clear)


def test_a_deposed_master_cannot_reopen_a_task(job, planner, board):
    planner.plan()
    store_outcome(job, "lower", 0, done_with(b"abcd,"))
    scheduler = phases.PhaseScheduler(job.resources, JobProgress(JOB_ID, MANIFEST), planner, board, Mock())
    assert_is_fenced(job, lambda: scheduler.reopen("lower", 0))


# --- repeated offers ------------------------------------------------------------------------------------


@pytest.mark.usefixtures("no_timer")
def test_the_open_tasks_are_offered_again_when_a_worker_has_gone(job):
    job.start()
    first = current_offer(job)
    store_outcome(job, "lower", 1, done_with(b"efgh,"))

    job.master.on_membership_change(left=True)

    offer = offer_after(job, first)
    assert (offer.round, offer.left) == (first.round + 1, [0, 2])


def test_the_open_tasks_are_offered_again_without_progress(job):
    job.start()
    first = current_offer(job)
    assert offer_after(job, first).round == first.round + 1


@pytest.mark.usefixtures("no_timer")
def test_the_open_tasks_are_offered_again_when_half_of_the_tasks_are_done(job):
    job.chunk_size = 1
    job.upload(TEXT * 2)
    first = eventually(lambda: current_offer(job))
    eventlet.sleep(1)  # the master sets its watches

    for index in range(12):
        store_outcome(job, "lower", index, done_with(b"a,"))

    assert offer_after(job, first).left == [*range(12, 24)]


def test_a_result_is_collected_although_its_watch_was_missed(job, monkeypatch):
    exists_async = job.client.exists_async

    def without_task_watches(path, watch=None):
        return exists_async(path, None if path.endswith("/done") else watch)

    monkeypatch.setattr(job.client, "exists_async", without_task_watches)
    job.upload()
    job.start_worker()
    assert job.output() == OUTPUT


def test_a_task_whose_watch_fires_twice_is_listed_once(job, planner, board):
    progress = JobProgress(JOB_ID, MANIFEST)
    scheduler = phases.PhaseScheduler(job.resources, progress, planner, board, Mock())
    put = scheduler.events.put
    scheduler.events.put = lambda index: (put(index), put(index))
    plan = planner.plan()
    job.start_worker()

    with eventlet.Timeout(100):
        scheduler.run(plan, "lower")

    assert sorted(index for index, _ in progress.finished["lower"]) == [0, 1, 2]


def test_a_new_master_offers_only_the_tasks_that_have_no_result(job):
    job.start()
    first = current_offer(job)
    store_outcome(job, "lower", 1, done_with(b"efgh,"))
    job.fail_over()
    assert offer_after(job, first).left == [0, 2]


def test_an_unreadable_offer_is_replaced_by_a_round_that_no_worker_has_seen(job, planner, board):
    named = planner.input_path(planner.plan().input)
    for _ in range(3):
        board.offer(MANIFEST.job, "lower", named, [0])
    seen = current_offer(job)
    job.client.set(paths.board(JOB_ID), b"no JSON")
    board.offered = None  # as after an error

    board.offer(MANIFEST.job, "lower", named, [0])

    assert current_offer(job).round > seen.round


def test_a_task_that_another_client_deleted_is_created_again(job):
    job.start()
    job.client.delete(paths.task(JOB_ID, "lower", 1))
    job.start_worker()
    assert job.output() == OUTPUT


def test_a_stalled_job_shows_the_problem_that_a_worker_reports_for_it(job, monkeypatch):
    status = {"trouble": [f"worker: {JOB_ID}: its reason", "worker: another-job: another reason"]}
    monkeypatch.setattr(phases, "worker_statuses", lambda client: {"worker": status})
    job.start()
    assert eventually(lambda: job.progress.waits) == "its reason"


# --- damage ---------------------------------------------------------------------------------------------


@pytest.mark.parametrize("phase", ["lower", "upper"])
def test_only_the_task_whose_result_is_damaged_runs_again(job, phase):
    job.start()
    store_outcome(job, phase, 1, done_with(b"wrong").model_copy(update={"crc32": 0}))
    job.start_worker()
    assert (job.output(), job.code.calls[phase]) == (OUTPUT, 3)


def test_a_task_whose_outcome_is_unreadable_runs_again(job):
    job.start()
    job.client.create(paths.done(JOB_ID, "lower", 1), b"no JSON")
    job.start_worker()
    assert job.output() == OUTPUT


def test_a_task_whose_outcome_names_the_file_of_another_task_runs_again(job):
    job.start()
    job.shared.scratch(JOB_ID, "lower.0.7").write_bytes(b"abcd,")
    store_outcome(
        job, "lower", 1, done_with(b"abcd,").model_copy(update={"inline": None, "file": "lower.0.7"})
    )
    job.start_worker()
    assert job.output() == OUTPUT


def test_an_input_that_a_worker_finds_damaged_is_repaired(job):
    job.start()
    (job.shared.folder / current_offer(job).input).write_bytes(TEXT[::-1])
    job.start_worker()
    assert job.output() == OUTPUT


def test_a_new_master_keeps_the_repaired_input(job):
    job.start()
    first = current_offer(job)
    (job.shared.folder / first.input).write_bytes(TEXT[::-1])
    store_outcome(job, "lower", 0, Done(by="other", attempt=1, damaged=first.input))
    repaired = offer_after(job, first)

    job.fail_over()

    assert offer_after(job, repaired).input == repaired.input != first.input


def test_a_reduced_value_that_a_worker_finds_damaged_is_computed_again(job, monkeypatch):
    monkeypatch.setattr("app.mapreduce.master.runner.MAX_INLINE_BYTES", 0)
    job.start()
    for index, result in enumerate([b"abcd,", b"efgh,", b"ijkl,"]):
        store_outcome(job, "lower", index, done_with(result))
    eventually(lambda: current_offer(job).phase == "upper")
    [value] = job.files("matrix.*")
    value.write_bytes(value.read_bytes()[::-1])

    job.start_worker()

    assert job.output() == OUTPUT


def test_a_job_waits_if_a_worker_keeps_reporting_an_intact_input_as_damaged(job, place, tmp_path):
    job.start()
    elsewhere = Volume(tmp_path / "another volume")
    place.started(TaskWorker(job.client, "worker", elsewhere, InProcess(), lambda: (0, 1), Mock(), JOB_ID))
    reason = eventually(lambda: job.progress.waits)
    assert "SHARED_DIR" in reason
    assert "run_locally" in reason
