"""These tests check what a master has stored after it has accepted, repeated or refused an upload."""

import errno
from unittest.mock import Mock

import eventlet
import pytest

from app.errors import IdConflict, NoBackup
from app.jobs.job import Unusable
from app.mapreduce import volume
from app.mapreduce.master.master import TooFewNodes
from app.zookeeper import paths
from tests.app.consistency.pair_participants import BackgroundCall
from tests.app.mapreduce.job_participants import JOB_ID, MIN_NODES, OUTPUT, TEXT
from tests.conftest import eventually

pytestmark = pytest.mark.servers("simulated")

FULL = OSError(errno.ENOSPC, "No space left on device")


def znodes_and_files(job):
    """Return the job's znodes, and its files on the shared volume and on the master's disk."""
    return [*job.znodes(), *job.shared.uploads.iterdir(), *job.files(), *job.resources.disk.job_ids()]


def upload_during_first(job, second):
    """Send a second upload while the first with its id is being stored. Return the outcome of the second."""
    resume = job.hold("split")
    first = BackgroundCall(job.upload)
    job.wait_for("split")
    retry = BackgroundCall(job.upload, second)
    eventlet.sleep(1)
    resume.send()
    assert first.get().id == JOB_ID
    return retry.get()


def test_an_acknowledged_upload_is_synced_on_two_disks_and_the_shared_volume(job, syncs):
    job.upload()
    assert [syncs.is_durable(copy) for copy in job.copies] == [True] * 3


# --- repeated uploads -----------------------------------------------------------------------------------


def test_a_retry_that_overlaps_the_first_request_leaves_no_files_of_its_own(job):
    assert upload_during_first(job, TEXT).id == JOB_ID
    assert len(job.files("input.*")) == 1


def test_another_file_that_overlaps_the_first_request_does_not_remove_its_shared_copy(job):
    assert isinstance(upload_during_first(job, b"another file"), IdConflict)
    assert list(job.shared.uploads.iterdir()) == [job.shared_copy]


def test_a_retry_does_not_start_the_job_a_second_time(job):
    job.start()
    job.upload()
    job.start_worker()
    job.result()
    assert (job.code.calls["reduce"], job.code.calls["finish"]) == (1, 1)


def test_a_retry_after_the_end_of_the_job_gets_its_result_and_stores_nothing(job):
    job.start()
    job.start_worker()
    result = job.result()
    job.fail_over()

    assert job.upload().result == result

    assert list(job.shared.uploads.iterdir()) == job.files() == []


def test_a_job_that_has_lost_all_copies_waits_until_its_upload_is_sent_again(job):
    job.commit_upload()
    for copy in job.copies:
        copy.unlink()
    job.start_master()
    job.start_worker()
    eventually(lambda: job.progress.waits)

    job.upload()

    assert job.output() == OUTPUT


def test_a_retry_leaves_no_shared_copy_if_the_job_ends_while_it_is_restored(job, monkeypatch):
    def restore_after_the_clean_up(*arguments):
        job.client.create(paths.result(JOB_ID))
        job.shared.forget(JOB_ID)
        restore(*arguments)

    job.start()
    restore = job.resources.disk.restore
    monkeypatch.setattr(job.resources.disk, "restore", restore_after_the_clean_up)

    job.upload()

    assert not job.shared_copy.exists()


def test_a_retry_is_acknowledged_although_its_copies_cannot_be_repaired(job, monkeypatch):
    job.start()
    monkeypatch.setattr(job.resources.disk, "restore", Mock(side_effect=FULL))
    assert job.upload().id == JOB_ID


# --- refused uploads ------------------------------------------------------------------------------------


@pytest.mark.parametrize("error", [Unusable("no letters"), ValueError("a bug")], ids=["rejected", "raised"])
def test_an_upload_that_the_job_cannot_split_is_refused_and_leaves_nothing(job, error):
    job.fail("split", error)
    with pytest.raises(Unusable):
        job.upload()
    assert znodes_and_files(job) == []


def test_an_upload_without_a_backup_is_refused_and_leaves_nothing(job, participants):
    participants.free_backup_seat(job.resources.primary.epoch)
    with pytest.raises(NoBackup):
        job.upload()
    assert znodes_and_files(job) == []


def test_a_full_shared_volume_refuses_the_upload_and_is_not_blamed_on_the_own_disk(job, monkeypatch):
    job.resources.disk.on_error = on_error = Mock()
    monkeypatch.setattr(volume, "copy", Mock(side_effect=FULL))
    with pytest.raises(OSError, match="No space"):
        job.upload()
    assert znodes_and_files(job) == []
    on_error.assert_not_called()


def test_a_failed_sync_of_the_own_copy_is_reported_as_a_fault_of_the_own_disk(job, monkeypatch):
    job.resources.disk.on_error = on_error = Mock()
    monkeypatch.setattr(volume, "copy", Mock())
    monkeypatch.setattr(volume, "sync", Mock(side_effect=FULL))
    with pytest.raises(OSError, match="No space"):
        job.upload()
    on_error.assert_called_once_with(FULL)


# --- too few workers ------------------------------------------------------------------------------------


def test_a_new_upload_is_refused_if_a_worker_died_while_it_was_received(job):
    job.master.admit(JOB_ID)
    job.nodes.live = range(MIN_NODES - 1)
    with pytest.raises(TooFewNodes):
        job.upload()
    assert znodes_and_files(job) == []


def test_a_worker_that_has_just_joined_counts_for_a_new_upload(job):
    job.nodes.live = range(MIN_NODES - 1)
    job.nodes.catch_up.side_effect = lambda is_synced: setattr(job.nodes, "live", range(MIN_NODES))
    assert job.upload().id == JOB_ID


def test_a_retry_is_answered_with_too_few_workers(job):
    job.start()
    job.nodes.live = range(1)
    job.master.admit(JOB_ID)
    assert job.upload().id == JOB_ID


def test_a_retry_is_admitted_with_too_few_workers_while_the_first_request_is_stored(job):
    job.hold("split")
    BackgroundCall(job.upload)
    job.wait_for("split")
    job.nodes.live = range(1)

    job.master.admit(JOB_ID)

    with pytest.raises(TooFewNodes):
        job.master.admit("another-id")
