"""These tests check that files on the shared volume and on a worker's disk are complete or absent."""

import errno
import hashlib
import os
import tracemalloc
from contextlib import ExitStack
from pathlib import Path
from unittest.mock import Mock

import pytest

from app.errors import Busy, PayloadUnavailable, TooLarge
from app.jobs.execution.checksummed_files import Damaged
from app.mapreduce import volume
from app.mapreduce.records import Manifest
from app.mapreduce.uploads import UploadAdmission, UploadDisk
from app.mapreduce.volume import Volume

JOB = "6f6ff9a4-9fd0-4ff5-b9b1-0b5f6b2a4e11"
DATA = b"some bytes, " * 1000
SHA256 = hashlib.sha256(DATA).hexdigest()
MANIFEST = Manifest(job="equalize", name="a.png", size=len(DATA), sha256=SHA256)
KEPT = hashlib.sha256(MANIFEST.to_bytes()).hexdigest()


@pytest.fixture
def shared(tmp_path):
    return Volume(tmp_path / "shared")


@pytest.fixture
def disk(tmp_path, shared):
    return UploadDisk(tmp_path / "own", shared)


def received(disk, data=DATA, most_bytes=1 << 20):
    """Receive an upload onto this disk and return its path."""
    spool = disk.spool(most_bytes)
    try:
        for begin in range(0, len(data), 777):
            spool.write(data[begin : begin + 777])
        spool.finish()
        assert (spool.size, spool.sha256) == (len(data), hashlib.sha256(data).hexdigest())
        disk.name(spool, JOB)
    finally:
        spool.close()
    return disk.blob(JOB, hashlib.sha256(data).hexdigest())


def test_a_failed_cleanup_does_not_fail_a_stored_upload(disk, monkeypatch):
    monkeypatch.setattr(Path, "unlink", Mock(side_effect=OSError(errno.EROFS, "Read-only file system")))
    assert received(disk).read_bytes() == DATA


def test_an_upload_over_the_limit_leaves_nothing(disk):
    with pytest.raises(TooLarge):
        received(disk, most_bytes=5000)
    assert not list(disk._blobs.iterdir())


@pytest.mark.parametrize("there", [None, DATA[:-1], DATA[:-1] + b"!", b""])
def test_a_manifest_is_not_kept_without_its_bytes(disk, shared, there):
    if there is not None:
        shared.upload(JOB, SHA256).write_bytes(there)
    with pytest.raises(PayloadUnavailable):
        disk.save(JOB, MANIFEST.to_bytes())
    assert disk.load(JOB, KEPT) is None
    assert not disk.job_ids()


def test_an_upload_whose_name_cannot_be_synced_is_not_kept(disk, shared, monkeypatch):
    shared.upload(JOB, SHA256).write_bytes(DATA)
    endings = [None, None, OSError(errno.EIO, "broken disk")]  # the file, then its folder twice
    monkeypatch.setattr(volume, "fsync", Mock(side_effect=endings))
    with pytest.raises(OSError, match="broken disk"):
        disk.fetch(JOB, MANIFEST.to_bytes())
    assert not disk.job_ids()


def test_a_saved_manifest_keeps_its_upload_until_discarded(disk, shared):
    shared.upload(JOB, SHA256).write_bytes(DATA)
    disk.save(JOB, MANIFEST.to_bytes())
    assert disk.blob(JOB, SHA256).read_bytes() == DATA
    assert disk.load(JOB, KEPT) == MANIFEST.to_bytes()
    disk.discard(JOB, KEPT)
    assert not disk.job_ids()


def test_a_manifest_without_its_upload_is_not_loaded(disk, shared):
    shared.upload(JOB, SHA256).write_bytes(DATA)
    disk.save(JOB, MANIFEST.to_bytes())
    disk.blob(JOB, SHA256).unlink()
    assert disk.load(JOB, KEPT) is None


def test_discarding_a_manifest_keeps_another_upload_with_the_same_id(disk):
    """The discarded upload was refused, because its id already belonged to the other one."""
    received(disk)
    disk.save(JOB, MANIFEST.to_bytes())
    received(disk, b"another")
    refused = MANIFEST.model_copy(update={"size": 7, "sha256": hashlib.sha256(b"another").hexdigest()})
    disk.save(JOB, refused.to_bytes())

    disk.discard(JOB, hashlib.sha256(refused.to_bytes()).hexdigest())

    assert disk.load(JOB, KEPT) == MANIFEST.to_bytes()


def test_a_damaged_shared_copy_is_repaired_from_the_local_copy(disk, shared):
    received(disk)
    shared.upload(JOB, SHA256).write_bytes(DATA[:10])
    assert disk.intact_shared_copy(JOB, MANIFEST).read_bytes() == DATA


def test_a_damaged_local_copy_does_not_replace_the_shared_copy(disk, shared):
    received(disk).write_bytes(b"x" * len(DATA))
    shared.upload(JOB, SHA256).write_bytes(DATA[:10])
    with pytest.raises(Damaged):
        disk.intact_shared_copy(JOB, MANIFEST)
    assert shared.upload(JOB, SHA256).read_bytes() == DATA[:10]


def test_half_received_uploads_are_gone_after_a_restart(disk, shared):
    left = disk.spool(1 << 20)
    left.write(DATA)
    (disk._blobs / ".DS_Store").touch()  # left by the macOS Finder
    again = UploadDisk(disk.folder.parent, shared)
    assert [path.name for path in again._blobs.iterdir()] == [".DS_Store"]
    left.close()


def test_an_upload_torn_by_a_power_cut_is_fetched_again(disk, shared, tmp_path):
    shared.upload(JOB, SHA256).write_bytes(DATA)
    blob = received(disk)  # named but not synced, so a power cut may leave only zeros
    blob.write_bytes(bytes(len(DATA)))
    UploadDisk(tmp_path / "own", shared).fetch(JOB, MANIFEST.to_bytes())
    assert blob.read_bytes() == DATA


def test_the_folder_of_uploads_is_synced_before_anything_is_in_it(tmp_path, shared, monkeypatch):
    synced = set()
    monkeypatch.setattr(os, "fsync", lambda handle: synced.update(os.listdir(handle)))  # noqa: PTH208
    UploadDisk(tmp_path / "own", shared)
    assert {"own", "copies", "uploads"} <= synced


@pytest.mark.parametrize("name", ["../x", "/etc/passwd", "", "a/b", ".hidden"])
def test_a_name_from_a_record_never_leads_out_of_the_volume(shared, name):
    with pytest.raises(ValueError, match="not a valid name"):
        shared.scratch(JOB, name)


def test_many_slow_uploads_use_little_memory(disk):
    """Each upload has received a little less than a single upload would buffer before writing."""
    tracemalloc.start()
    try:
        spools = [disk.spool(1 << 30) for _ in range(200)]
        for spool in spools:
            for _ in range(15):
                spool.write(bytes(1 << 16))

        assert tracemalloc.get_traced_memory()[1] < 50 << 20
    finally:
        tracemalloc.stop()
        for spool in spools:
            spool.close()


# --- uploads are admitted while the worker's disk has room for all of them ---------------------------------


@pytest.mark.parametrize(("size", "fit"), [(100, 4), (None, 4), (10, 40), (100_000, 4)])
def test_an_upload_over_capacity_is_refused_until_another_ends(size, fit):
    admission = UploadAdmission(100, lambda: 0)
    with ExitStack() as taken:
        for _ in range(fit):
            taken.enter_context(admission.reserve(size))
        with pytest.raises(Busy), admission.reserve(size):
            raise AssertionError

    assert admission.in_progress == 0
    with admission.reserve(size):
        assert admission.in_progress == 1


def test_uploads_of_unfinished_jobs_count_against_capacity():
    kept = [301]
    admission = UploadAdmission(100, lambda: kept[0])

    with pytest.raises(Busy), admission.reserve(100):
        raise AssertionError
    with admission.reserve(99):
        pass
    kept[0] = 0
    with admission.reserve(100):
        pass


def test_sharing_repairs_a_corrupt_shared_copy_and_spreads_no_damage(disk, shared):
    local_copy, shared_copy, corrupt = received(disk), shared.upload(JOB, SHA256), DATA[::-1]
    shared_copy.write_bytes(corrupt)
    disk.restore_shared_copy(JOB)
    assert shared_copy.read_bytes() == DATA
    shared_copy.unlink()
    local_copy.write_bytes(corrupt)
    with pytest.raises(Damaged):
        disk.restore_shared_copy(JOB)
    assert not shared_copy.exists()
