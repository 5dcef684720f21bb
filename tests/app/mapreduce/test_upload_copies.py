"""These tests check how a worker repairs, removes and syncs its copies of uploads."""

import errno
import os
import time
from contextlib import closing
from pathlib import Path
from unittest.mock import Mock

import eventlet
import pytest

from app.consistency.engine.disk import sha256
from app.consistency.engine.transactions import Outcome
from app.mapreduce import uploads, volume
from app.mapreduce.uploads import UploadDisk, UploadSweeper
from app.zookeeper import paths
from tests.app.mapreduce.job_participants import DAY_S, JOB_ID, MANIFEST, TEXT
from tests.conftest import eventually

pytestmark = pytest.mark.servers("simulated")

DAMAGED = TEXT[::-1]  # of the right size, so that only its checksum shows the damage
OTHER_ID = "00000000-0000-4000-8000-000000000000"  # sorts before JOB_ID
BROKEN = OSError(errno.EIO, "injected")


@pytest.fixture
def disk(job):
    """Return the backup's disk, which holds the committed upload of a job that has not ended."""
    job.commit_upload()
    job.backup.stop()
    return job.disks[1]


@pytest.fixture
def own_copy(disk):
    return disk.blob(JOB_ID, MANIFEST.sha256)


@pytest.fixture
def sweeper(job, disk):
    return UploadSweeper(job.client, disk)


def start_sweeper(sweeper, place):
    """Start a sweeper, and let it finish its first sweep."""
    place.started(sweeper)
    eventlet.sleep(1)


def has_upload(disk):
    return disk.load(JOB_ID, sha256(MANIFEST.to_bytes())) is not None


def make_old(path):
    os.utime(path, (time.time() - DAY_S,) * 2)


# --- repair ---------------------------------------------------------------------------------------------


def test_a_lost_shared_copy_is_restored_periodically(job, disk, place, monkeypatch):
    monkeypatch.setattr(uploads, "_SWEEP_S", 5.0)
    start_sweeper(UploadSweeper(job.client, disk), place)
    job.shared_copy.unlink()
    eventually(job.shared_copy.exists)
    assert job.shared_copy.read_bytes() == TEXT


def test_a_lost_shared_copy_is_restored_on_request_before_the_next_sweep_is_due(job, sweeper, place):
    start_sweeper(sweeper, place)
    job.shared_copy.unlink()
    sweeper.sweep_now()
    eventually(job.shared_copy.exists)


@pytest.mark.parametrize("damaged", [DAMAGED, TEXT[:-1]], ids=["changed", "truncated"])
def test_a_damaged_own_copy_is_replaced_by_the_shared_copy(sweeper, own_copy, damaged):
    own_copy.write_bytes(damaged)
    sweeper._sweep()
    assert own_copy.read_bytes() == TEXT


@pytest.mark.parametrize("is_restarted", [False, True], ids=["saved", "found at the start"])
def test_a_copy_is_restored_although_its_manifest_was_lost_too(job, disk, own_copy, is_restarted):
    if is_restarted:
        disk = UploadDisk(disk.folder.parent, job.shared)
    for path in [own_copy, *disk.folder.iterdir()]:
        path.unlink()
    UploadSweeper(job.client, disk)._sweep()
    assert has_upload(disk)


def test_an_upload_that_cannot_be_repaired_does_not_block_the_repair_of_others(job, disk, sweeper):
    job.client.create(paths.job(OTHER_ID), MANIFEST.to_bytes())
    other_copy = disk.blob(OTHER_ID, MANIFEST.sha256)
    other_copy.write_bytes(TEXT)
    disk.save(OTHER_ID, MANIFEST.to_bytes())
    other_copy.write_bytes(DAMAGED)
    job.shared_copy.unlink()

    sweeper._sweep()

    assert job.shared_copy.exists()


# --- removal --------------------------------------------------------------------------------------------


@pytest.fixture
def unpublished_upload(disk):
    """Return the path of a new upload that has no manifest."""
    path = disk.blob(OTHER_ID, MANIFEST.sha256)
    path.write_bytes(TEXT)
    return path


def test_an_old_upload_without_a_manifest_is_removed(sweeper, unpublished_upload):
    make_old(unpublished_upload)
    sweeper._sweep()
    assert not unpublished_upload.exists()


def test_a_recent_upload_is_kept_although_it_has_no_manifest_yet(sweeper, unpublished_upload):
    sweeper._sweep()
    assert unpublished_upload.exists()


def test_an_old_upload_with_a_manifest_is_not_abandoned(disk, own_copy):
    make_old(own_copy)
    disk.drop_abandoned()
    assert has_upload(disk)


def test_an_entry_that_cannot_be_removed_does_not_stop_the_sweep(job, disk, sweeper):
    (folder := disk.blob(OTHER_ID, MANIFEST.sha256)).mkdir()
    make_old(folder)
    job.shared_copy.unlink()
    sweeper._sweep()
    assert job.shared_copy.exists()


def test_the_copy_of_an_aborted_upload_is_removed(job, disk, sweeper):
    """A master that was deposed before the decision is not notified of it."""
    aborted = Outcome(decision="aborted", by="a", epoch=1, size=1, sha256="0" * 64)
    job.client.set(paths.outcome(JOB_ID), aborted.to_bytes())
    sweeper._sweep()
    assert disk.job_ids() == set()


def test_a_copy_is_not_removed_while_a_repeated_upload_relies_on_it(job, disk, sweeper, place):
    job.client.create(paths.result(JOB_ID))
    with disk.locks.hold(JOB_ID):
        start_sweeper(sweeper, place)
        assert has_upload(disk)
    eventually(lambda: not has_upload(disk))


# --- the order of syncs ---------------------------------------------------------------------------------


@pytest.fixture
def synced_at_rename(syncs, monkeypatch):
    """Return a dictionary that tells for the target of each rename whether its content was synced before."""
    found, replace = {}, Path.replace

    def note_and_replace(source, target):
        found[target] = syncs.has_content(source)
        return replace(source, target)

    monkeypatch.setattr(Path, "replace", note_and_replace)
    return found


def send_again(disk):
    with closing(disk.spool(len(TEXT))) as spool:
        spool.write(TEXT)
        spool.finish()
        disk.restore(spool, JOB_ID, MANIFEST)


def test_a_restored_copy_is_synced_before_it_gets_its_name(disk, own_copy, synced_at_rename):
    """After a power failure, a copy that has a manifest counts as intact."""
    own_copy.write_bytes(DAMAGED)
    send_again(disk)
    assert synced_at_rename[own_copy]


def test_the_name_of_a_restored_copy_is_synced(disk, own_copy, syncs):
    own_copy.write_bytes(DAMAGED)
    send_again(disk)
    assert syncs.has_name(own_copy)


def test_a_small_copy_is_synced_before_it_gets_its_name(own_copy, tmp_path, synced_at_rename):
    volume.copy(own_copy, tmp_path / "copy")
    assert synced_at_rename[tmp_path / "copy"]


def test_a_small_copy_whose_content_cannot_be_synced_is_not_kept(own_copy, tmp_path, monkeypatch):
    monkeypatch.setattr(volume, "sync", Mock(side_effect=BROKEN))
    with pytest.raises(OSError, match="injected"):
        volume.copy(own_copy, tmp_path / "copy")
    assert list(tmp_path.glob("copy*")) == []
