"""These tests check that a job's result comes from one plan and from one version of the job's code."""

from pathlib import PureWindowsPath
from types import SimpleNamespace

import eventlet
import pytest

from app.jobs.execution.checksummed_files import ByteSlice
from app.mapreduce.job_code import CodeMismatch
from app.mapreduce.master.job_errors import JobFailed
from app.mapreduce.master.job_list import JobProgress
from app.mapreduce.master.planning import Planner
from app.mapreduce.master.task_queue import TaskBoard
from app.mapreduce.records import Attempt, Done, Offer, Plan, is_input
from app.zookeeper import paths
from tests.app.mapreduce.job_participants import EDITED_OUTPUT, JOB_ID, MANIFEST, OUTPUT, TEXT
from tests.conftest import eventually

pytestmark = pytest.mark.servers("simulated")


def result_of_the_first_plan():
    """Return the outcome of the first task, as the unedited code computes it."""
    return Done(by="late", attempt=1, **ByteSlice.of(b"abcd,").model_dump(exclude={"file", "offset"}))


def restart_with_edited_code(job):
    """Replace the master by one with other code, and return its first offer."""
    job.edit_code()
    job.fail_over()
    return eventually(lambda: (offer := job.record(Offer, paths.board(JOB_ID))) and offer.plan_id and offer)


# --- a new master ---------------------------------------------------------------------------------------


def test_a_new_master_keeps_the_plan_although_the_chunk_size_has_changed(job):
    job.start()
    job.chunk_size = 6
    job.fail_over()
    job.start_worker()
    assert job.output() == OUTPUT


@pytest.mark.parametrize("step", ["upper", "finish"])
def test_a_new_master_with_other_code_keeps_nothing_that_the_old_code_computed(job, step):
    resume = job.hold(step)
    job.start()
    job.start_worker()
    job.wait_for(step)

    restart_with_edited_code(job)
    resume.send()

    assert job.output() == EDITED_OUTPUT


def test_a_restart_rejects_the_result_of_a_claim_on_the_old_plan(job):
    job.start()
    late = job.claims("late")
    claim = late.claim("lower", 0, is_first=True)
    restart_with_edited_code(job)
    job.master.stop()  # so that a stored result stays
    job.client.create(paths.lock(JOB_ID, "lower", 0))  # another worker is claiming the task

    late.store(claim, result_of_the_first_plan())

    assert job.record(Done, paths.done(JOB_ID, "lower", 0)) is None


def test_a_task_whose_result_has_another_plan_id_runs_again(job):
    job.start()
    restart_with_edited_code(job)
    late = job.claims("late")  # it has not seen the new offer, but its claim gets a new token
    late.store(late.claim("lower", 0, is_first=False), result_of_the_first_plan())

    job.start_worker()

    assert job.output() == EDITED_OUTPUT


def test_the_first_offer_after_a_restart_does_not_claim_that_the_tasks_are_untouched(job):
    """In round 0, workers claim a task without reading its fencing token."""
    job.start()
    assert restart_with_edited_code(job).round > 0


def test_a_job_whose_code_is_edited_under_the_same_master_restarts(job):
    job.start()
    job.edit_code()
    job.start_worker()
    assert job.output() == EDITED_OUTPUT


def test_an_unreadable_plan_is_created_again(job):
    job.start()
    job.client.set(paths.plan(JOB_ID), b"no JSON")
    job.fail_over()
    job.start_worker()
    assert job.output() == OUTPUT


def test_a_plan_of_a_later_release_is_left_to_that_release_for_a_while(job):
    newer = b'{"format":99,"pieces":"elsewhere"}'
    job.start()
    job.client.set(paths.plan(JOB_ID), newer)
    job.fail_over()
    eventlet.sleep(30)
    assert job.znodes()[paths.plan(JOB_ID)][0] == newer

    job.start_worker()

    assert job.output() == OUTPUT


# --- one master's plan and input ------------------------------------------------------------------------


@pytest.fixture
def planner(job):
    job.commit_upload()
    board = TaskBoard(job.resources, JOB_ID, None)
    return Planner(job.resources, JobProgress(JOB_ID, MANIFEST), board, None)


def repair_damaged_input(job, planner, plan):
    """Damage the array that the tasks read, and return the path of the array that replaces it."""
    named = planner.input_path(plan.input)
    (job.shared.folder / named).write_bytes(TEXT[::-1])
    return job.shared.folder / planner.repair_input(plan, named)


def test_a_master_on_windows_names_an_input_that_the_workers_accept(planner, monkeypatch):
    plan = planner.plan().model_copy(update={"input": None})
    upload = planner.input_path(None)
    folder = PureWindowsPath("C:/shared")
    monkeypatch.setattr(planner, "_shared", SimpleNamespace(folder=folder, upload=lambda *_: folder / upload))

    assert is_input(JOB_ID, plan, planner.input_path(None))


def test_a_plan_that_another_client_deleted_is_restored_unchanged(job, planner):
    plan = planner.plan()
    job.client.delete(paths.plan(JOB_ID))
    job.chunk_size = 6
    planner.plan()
    assert job.record(Plan, paths.plan(JOB_ID)) == plan


def test_a_damaged_input_is_split_again_with_the_chunk_size_of_its_plan(job, planner):
    plan = planner.plan()
    job.chunk_size = 6
    assert repair_damaged_input(job, planner, plan).read_bytes() == TEXT


def test_a_damaged_input_is_replaced_under_a_new_name(job, planner):
    plan = planner.plan()
    assert repair_damaged_input(job, planner, plan).name != plan.input


def test_an_intact_input_is_not_split_again(planner):
    plan = planner.plan()
    named = planner.input_path(plan.input)
    assert planner.repair_input(plan, named) == named


def test_an_input_that_other_code_has_split_is_not_used(job, planner):
    plan = planner.plan()
    job.edit_code()
    with pytest.raises(CodeMismatch):
        repair_damaged_input(job, planner, plan)


def test_a_split_that_is_not_deterministic_fails_the_job(job, planner):
    plan = planner.plan()
    split = job.code.split
    job.code.split = lambda source, array, chunk_size: split(source, array, chunk_size + 1)
    with pytest.raises(JobFailed):
        repair_damaged_input(job, planner, plan)


def test_two_masters_whose_clocks_agree_use_different_file_names(job, monkeypatch):
    first = job.resources
    job.depose_master()
    with monkeypatch.context() as stopped:
        stopped.setattr("time.monotonic_ns", lambda: 1)
        assert first.attempt_tag() != job.resources.attempt_tag()


def test_a_job_with_more_tasks_than_one_transaction_creates_gets_them_all(job, monkeypatch):
    monkeypatch.setattr("app.mapreduce.master.task_queue._WINDOW", 1)
    job.start()
    assert [job.record(Attempt, paths.task(JOB_ID, "lower", index)) for index in range(3)] == [Attempt()] * 3
