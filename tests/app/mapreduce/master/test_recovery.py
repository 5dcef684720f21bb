"""These tests check which jobs a new master resumes, and which files it removes."""

import errno
from unittest.mock import Mock

import pytest

from app.consistency.engine.transactions import Outcome
from app.mapreduce.master import recovery as recovery_module
from app.mapreduce.master.recovery import Recovery
from app.mapreduce.records import Result
from app.zookeeper import paths
from tests.app.mapreduce.job_participants import JOB_ID, MANIFEST, OUTPUT, TEXT
from tests.conftest import eventually

pytestmark = pytest.mark.servers("simulated")

OTHER_ID = "00000000-0000-4000-8000-000000000002"


@pytest.fixture
def resumed():
    """Return the list to which ``recovery`` adds the id of each job that it resumes."""
    return []


@pytest.fixture
def recovery(job, resumed):
    """Return the master's recovery, whose scans the test makes by hand. The backup is stopped."""
    job.backup.stop()
    return Recovery(job.resources, job.master.jobs, resumed, lambda progress: resumed.append(progress.id))


def leave_files(job, job_id=JOB_ID):
    """Create a shared copy and an intermediate file, as a master that then died. Return their paths."""
    files = [job.shared.upload(job_id, MANIFEST.sha256), job.shared.scratch(job_id, "input.1.a")]
    for path in files:
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(TEXT)
    return files


def leave_record(job, decision, job_id=JOB_ID, payload=None):
    """Create the record of an upload, and its outcome unless ``decision`` is None."""
    job.client.create(paths.job(job_id), payload or MANIFEST.to_bytes())
    if decision is not None:
        outcome = Outcome(decision=decision, by="a", epoch=1, size=1, sha256="0" * 64)
        job.client.create(paths.outcome(job_id), outcome.to_bytes())


def existing(files):
    return [path for path in files if path.exists()]


# --- the scan at takeover -------------------------------------------------------------------------------


def test_files_without_a_record_are_removed(job, recovery):
    files = leave_files(job)
    recovery._resume_jobs()
    assert existing(files) == []


def test_a_deposed_master_removes_no_files(job, recovery):
    job.depose_master()
    files = leave_files(job)  # its successor is storing this upload
    recovery._resume_jobs()
    assert existing(files) == files


def test_an_upload_that_arrives_after_the_records_were_listed_keeps_its_files(job, recovery, monkeypatch):
    list_jobs, files = recovery_module._list_jobs, []

    def list_and_upload(client):
        listed = list_jobs(client)
        files.extend(leave_files(job))
        return listed

    monkeypatch.setattr(recovery_module, "_list_jobs", list_and_upload)
    recovery._resume_jobs()
    assert len(existing(files)) == 2


@pytest.mark.parametrize(
    ("decision", "payload"),
    [("committed", None), (None, None), ("committed", b'{"format":99,"name":"later"}')],
    ids=["committed", "undecided", "unreadable"],
)
def test_an_upload_that_may_have_been_acknowledged_keeps_its_files(job, recovery, decision, payload):
    files = leave_files(job)
    leave_record(job, decision, payload=payload)
    recovery._resume_jobs()
    assert existing(files) == files


def test_the_files_of_an_aborted_upload_are_removed(job, recovery):
    files = leave_files(job)
    leave_record(job, "aborted")
    recovery._resume_jobs()
    assert existing(files) == []


@pytest.mark.parametrize("decision", [None, "aborted"])
def test_an_upload_that_is_not_committed_is_not_run(job, recovery, resumed, decision):
    leave_record(job, decision)
    recovery._resume_jobs()
    assert resumed == []


def test_an_unreadable_record_does_not_block_later_jobs(job, recovery, resumed):
    leave_record(job, "committed", OTHER_ID, b"no JSON")
    leave_record(job, "committed")
    recovery._resume_jobs()
    assert resumed == [JOB_ID]


def test_an_ended_job_that_an_older_release_left_is_moved_to_the_history(job, recovery):
    result = Result(state="failed", job=MANIFEST.job, name=MANIFEST.name, error="long ago")
    leave_record(job, "committed")
    job.client.create(paths.result(JOB_ID), result.to_bytes())
    recovery._resume_jobs()
    assert (job.result(), job.znodes()) == (result, {})


def test_the_scan_is_repeated_until_the_volume_is_available(job, monkeypatch):
    monkeypatch.setattr(recovery_module, "_CLEAN_UP_INTERVAL_S", 3600.0)
    unavailable = OSError(errno.ESTALE, "Stale file handle")
    monkeypatch.setattr(recovery_module, "_files", Mock(side_effect=[unavailable, unavailable, []]))
    job.commit_upload()
    job.start_master()
    job.start_worker()
    assert job.output() == OUTPUT


# --- the periodic scans ---------------------------------------------------------------------------------


def test_a_committed_job_that_is_not_running_is_found_by_a_later_scan(job, monkeypatch):
    monkeypatch.setattr(recovery_module, "_CLEAN_UP_INTERVAL_S", 2.0)
    job.start_master()
    job.commit_upload()  # as when the reply to the commit is lost
    eventually(lambda: job.progress.state == "running")


def test_a_running_job_is_not_resumed_a_second_time(job, recovery, resumed):
    leave_record(job, "committed")
    recovery._resume_jobs()
    recovery._clean_up()
    assert resumed == [JOB_ID]


def test_an_unreadable_record_is_left_untouched(job, recovery):
    leave_record(job, "committed", payload=b"no JSON")
    before = job.znodes()
    for _ in range(3):
        recovery._clean_up()
    assert job.znodes() == before


def test_an_aborted_upload_is_moved_to_the_history_by_the_second_scan(job, recovery):
    """The backup needs the record until it has dropped its copy."""
    leave_record(job, "aborted")
    recovery._clean_up()
    assert job.resources.history.find(JOB_ID) is None

    recovery._clean_up()

    assert job.resources.history.find(JOB_ID).outcome.decision == "aborted"


def test_an_upload_that_was_aborted_after_the_takeover_loses_its_files(job, recovery):
    files = leave_files(job)
    leave_record(job, "aborted")
    recovery._clean_up()
    recovery._clean_up()
    assert existing(files) == []


def test_a_deposed_master_does_not_remove_the_files_of_an_aborted_upload(job, recovery):
    files = leave_files(job)
    leave_record(job, "aborted")
    recovery._clean_up()
    job.depose_master()
    recovery._clean_up()
    assert existing(files) == files


@pytest.mark.parametrize("payload", [b"an order", b"", b'{"job": "mine"}'])
@pytest.mark.parametrize("ack", [b"SYNCED", None])
def test_a_new_master_leaves_another_programs_record_as_it_is(job, recovery, payload, ack):
    path = job.client.create(paths.job(OTHER_ID), payload)
    if ack:
        job.client.create(paths.backup_ack(OTHER_ID), ack)
    stored = job.client.get(path)

    job.resources.primary.take_over(job.resources.primary.epoch)
    for scan in (recovery._resume_jobs, recovery._clean_up, recovery._clean_up):
        scan()

    assert job.client.get(path) == stored
