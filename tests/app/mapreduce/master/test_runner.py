"""These tests check how a master ends a job: its output, its result, its errors and its clean-up."""

import errno
from unittest.mock import DEFAULT, Mock

import eventlet
import pytest
from kazoo.exceptions import ConnectionLoss

from app import jobs
from app.jobs.job import Unusable
from app.mapreduce import volume
from app.mapreduce.master import task_queue
from app.mapreduce.records import Result
from app.mapreduce.task_retries import MAX_ERRORS
from app.zookeeper import client as zk, paths
from tests.app.consistency.pair_participants import before_sending
from tests.app.mapreduce.job_participants import JOB_ID, MANIFEST, OUTPUT
from tests.conftest import eventually

pytestmark = pytest.mark.servers("simulated")

DISK_FULL = OSError(errno.ENOSPC, "No space left on device")


def fail_to_sync_output(monkeypatch, *errors):
    """Make the first attempts to sync a job's output raise these errors, and return the mock."""
    sync = Mock(wraps=volume.sync_and_checksum, side_effect=[*errors, DEFAULT])
    monkeypatch.setattr(volume, "sync_and_checksum", sync)
    return sync


def run_until(job, step):
    """Run the job until a step has begun, and return the event that lets the step continue."""
    resume = job.hold(step)
    job.upload()
    job.start_worker()
    job.wait_for(step)
    return resume


def outputs(job):
    return [path.name for path in job.shared.results.iterdir()]


# --- the output and the result --------------------------------------------------------------------------


def test_the_output_is_synced_before_the_result_refers_to_it(job, syncs):
    durable = []

    def look():
        durable.extend(syncs.is_durable(path) for path in job.shared.results.iterdir())

    with before_sending(job.client, paths.result(JOB_ID), look):
        job.upload()
        job.start_worker()
        job.result()

    assert durable == [True]


def test_a_deposed_master_cannot_store_a_result(job):
    resume = run_until(job, "finish")
    job.depose_master()
    before = job.znodes()

    resume.send()
    eventlet.sleep(2)

    assert job.znodes() == before


def test_a_deposed_master_does_not_overwrite_the_output_of_its_successor(job):
    resume = run_until(job, "finish")
    job.depose_master()
    job.start_master()
    output = job.shared.result(job.result().file)
    output.write_bytes(b"marked")  # both masters compute the same bytes

    resume.send()
    eventlet.sleep(2)

    assert output.read_bytes() == b"marked"


def test_a_stored_result_is_not_replaced(job):
    """An earlier request to store a result got no reply, and took effect late."""
    resume = run_until(job, "finish")
    first = Result(state="failed", job=MANIFEST.job, name=MANIFEST.name, error="stored first")
    job.client.create(paths.result(JOB_ID), first.to_bytes())
    resume.send()
    assert job.result() == first


@pytest.mark.parametrize(
    "created",
    [paths.plan(JOB_ID), paths.object_root(paths.matrix(JOB_ID)), paths.result(JOB_ID), paths.ended(JOB_ID)],
    ids=["plan", "reduced value", "result", "history"],
)
def test_no_step_is_repeated_if_a_write_took_effect_without_a_reply(job, created):
    commit, lost = job.resources.primary.commit, []

    def commit_and_lose_the_reply(build, deadline):
        reply = commit(build, deadline)
        if not lost and job.client.exists(created):
            lost.append(reply)
            raise ConnectionLoss
        return reply

    job.resources.primary.commit = commit_and_lose_the_reply
    job.upload()
    job.start_worker()

    eventually(lambda: lost and job.progress.number is not None)
    assert (job.output(), job.progress.waits) == (OUTPUT, None)
    assert job.code.calls == {"split": 1, "lower": 3, "reduce": 1, "upper": 3, "finish": 1}


# --- errors ---------------------------------------------------------------------------------------------


@pytest.mark.parametrize("step", ["split", "reduce", "finish"])
def test_a_full_disk_does_not_count_as_an_error_of_the_job(job, step):
    for _ in range(MAX_ERRORS):
        job.fail(step, DISK_FULL)
    job.commit_upload()
    job.start_master()
    job.start_worker()
    assert job.output() == OUTPUT


@pytest.mark.parametrize(
    "error",
    [OSError(errno.EROFS, "read-only"), OSError(errno.ESTALE, "stale"), KeyError("a bug")],
    ids=["read-only", "unavailable", "a bug"],
)
def test_any_error_outside_the_jobs_code_only_delays_the_job(job, error, monkeypatch):
    sync = fail_to_sync_output(monkeypatch, *[error] * MAX_ERRORS)
    job.upload()
    job.start_worker()
    assert job.output() == OUTPUT
    assert sync.call_count > MAX_ERRORS


def test_a_waiting_job_shows_its_reason(job):
    job.code.reduce = Mock(side_effect=DISK_FULL)
    job.upload()
    job.start_worker()
    assert eventually(lambda: job.progress.waits) == DISK_FULL.strerror


def test_the_reason_for_waiting_disappears_when_the_job_continues(job):
    job.fail("reduce", DISK_FULL)
    run_until(job, "finish")
    assert job.progress.waits is None


def test_a_job_waits_while_too_few_replicas_have_a_host(job):
    hosts = [paths.host(index) for index in (1, 2, 3)]
    for host in hosts:
        job.client.delete(host)
    job.upload()
    job.start_worker()
    eventually(lambda: job.code.calls["reduce"] and job.progress.waits)
    eventlet.sleep(10)

    for host in hosts:
        job.client.create(host)

    assert job.output() == OUTPUT


def test_a_job_waits_for_a_master_that_has_its_code(job, monkeypatch):
    job.commit_upload()
    job.start_worker()
    with monkeypatch.context() as without_code:
        without_code.setattr(jobs, "names", list)
        without_code.setattr(jobs, "find", Mock(side_effect=ModuleNotFoundError))
        job.start_master()
        eventlet.sleep(10)

    job.fail_over()

    assert job.output() == OUTPUT


def test_a_change_of_membership_ends_the_wait_of_a_job(job, monkeypatch):
    monkeypatch.setattr("app.mapreduce.master.runner.backoff_s", lambda *limits: 3600.0)
    job.fail("reduce", DISK_FULL)
    job.upload()
    job.start_worker()
    eventually(lambda: job.progress.waits)

    job.master.on_membership_change(left=False)

    assert job.output() == OUTPUT


def test_a_waiting_job_is_not_taken_as_cancelled_because_a_lagging_server_lacks_its_record(job):
    def lag_and_fail():
        job.hide_until_sync(paths.job(JOB_ID))
        raise DISK_FULL

    job.code.faults["finish"].append(lag_and_fail)
    job.upload()
    job.start_worker()
    assert eventually(lambda: job.progress.result).state == "done"


def test_a_job_that_rejects_its_input_fails_without_a_retry(job):
    job.fail("split", Unusable("no letters"))
    job.commit_upload()
    job.start_master()
    assert (job.result().state, job.code.calls["split"]) == ("failed", 1)


# --- the clean-up ---------------------------------------------------------------------------------------


def leftovers(job):
    """Return the znodes and files that the job's clean-up should have removed."""
    own_copy, _, shared_copy = job.copies
    return [*job.znodes(), *job.files(), *(copy for copy in (own_copy, shared_copy) if copy.exists())]


def test_a_job_that_is_done_leaves_only_its_result(job):
    run_until(job, "finish").send()
    job.result()
    assert leftovers(job) == []


def test_a_job_that_has_failed_leaves_only_its_result(job):
    job.fail("finish", Unusable("no letters"))
    job.upload()
    job.start_worker()
    assert job.result().state == "failed"
    assert leftovers(job) == []


def test_a_job_is_cleaned_up_although_a_worker_still_holds_a_task(job):
    resume = run_until(job, "finish")
    job.client.create(paths.lock(JOB_ID, "upper", 0), ephemeral=True)
    resume.send()
    job.result()
    assert leftovers(job) == []


def run_102_tasks(job):
    job.chunk_size = 1
    job.upload(b"a" * 51)
    job.start_worker()
    assert job.result().tasks == 102


@pytest.mark.parametrize("batch", [17, 20], ids=["full batches", "a partial batch"])
def test_many_tasks_are_deleted_before_the_transaction_that_retires_their_job(job, monkeypatch, batch):
    """The transaction would grow with the job, until it exceeded the limit on a request."""
    retire, left = job.resources.history.retire, []

    def look_and_retire(*arguments):
        left.extend(job.znodes())
        return retire(*arguments)

    monkeypatch.setattr(task_queue, "_WINDOW", batch)
    monkeypatch.setattr(job.resources.history, "retire", look_and_retire)
    run_102_tasks(job)
    assert paths.job(JOB_ID) in left
    assert paths.phase(JOB_ID, "lower") not in left


def test_many_tasks_are_deleted_in_batches_of_a_limited_size(job, monkeypatch):
    monkeypatch.setattr(task_queue, "_WINDOW", 20)
    monkeypatch.setattr(zk, "delete_all", delete_all := Mock(wraps=zk.delete_all))
    run_102_tasks(job)
    batches = [call.args[1] for call in delete_all.call_args_list]
    assert max(sum(path.endswith("/done") for path in batch) for batch in batches) == 20


def test_the_output_of_a_failed_attempt_is_removed(job, monkeypatch):
    fail_to_sync_output(monkeypatch, DISK_FULL)
    job.upload()
    job.start_worker()
    result = job.result()
    assert (job.code.calls["finish"], outputs(job)) == (2, [result.file])


def test_the_output_of_an_earlier_master_is_removed(job):
    job.start()
    job.shared.result(f"{JOB_ID}.{job.resources.attempt_tag()}.txt").write_bytes(OUTPUT)
    job.fail_over()
    job.start_worker()
    result = job.result()
    assert outputs(job) == [result.file]


def test_the_result_is_reported_although_the_clean_up_fails(job, monkeypatch):
    monkeypatch.setattr(job.shared, "forget", Mock(side_effect=OSError(errno.EIO, "I/O error")))
    job.upload()
    job.start_worker()
    eventually(lambda: job.shared.forget.called)
    assert job.progress.state == "done"


def test_a_new_master_finishes_an_interrupted_clean_up(job, monkeypatch):
    with monkeypatch.context() as broken:
        broken.setattr(job.shared, "forget", Mock(side_effect=OSError(errno.EIO, "I/O error")))
        job.upload()
        job.start_worker()
        eventually(lambda: job.shared.forget.called)

    job.fail_over()

    assert job.output() == OUTPUT
    assert leftovers(job) == []
