"""These tests check that unreadable files, foreign files and limited file systems do not stop a worker."""

import errno
import os
import stat
from pathlib import Path
from unittest.mock import Mock

import pytest

from app.jobs.execution.checksummed_files import ByteSlice, Damaged
from app.mapreduce import uploads
from app.mapreduce.uploads import UploadDisk, UploadSweeper
from app.mapreduce.volume import Volume
from tests.app.mapreduce.job_participants import OUTPUT, JobParticipants


@pytest.mark.parametrize(("number", "expected"), [(errno.EIO, Damaged), (errno.EMFILE, OSError)])
def test_only_an_io_error_marks_an_intermediate_file_as_damaged(monkeypatch, number, expected):
    with monkeypatch.context() as patch:
        patch.setattr(Path, "open", Mock(side_effect=OSError(number, "injected")))
        with pytest.raises(expected):
            ByteSlice(size=1, crc32=0, file=Path("result")).read()


@pytest.fixture
def sweeper(tmp_path, monkeypatch):
    """Return a sweeper that treats every job as finished, on a disk with one upload."""
    disk = UploadDisk(tmp_path / "own", Volume(tmp_path / "shared"))
    disk.blob("job", "0" * 64).write_bytes(b"upload")
    monkeypatch.setattr(uploads, "is_used", lambda *_: True)
    return UploadSweeper(Mock(), disk)


def test_the_sweep_leaves_a_foreign_file_and_goes_on(sweeper, tmp_path):
    foreign = tmp_path / "own/uploads/a note.txt"
    foreign.write_text("not an upload")
    os.utime(foreign, (0, 0))
    sweeper._sweep()
    assert list(foreign.parent.iterdir()) == [foreign]


def test_a_due_full_sweep_runs_even_if_other_jobs_just_ended(sweeper):
    sweeper._ended.add("another")
    sweeper._sweep()
    assert sweeper._disk.job_ids() == set()


@pytest.mark.servers("simulated")
def test_a_job_runs_on_a_volume_that_cannot_sync_a_folder(participants, tmp_path, monkeypatch):
    def fsync_as_on_9p(handle):
        if stat.S_ISDIR(os.fstat(handle).st_mode):
            raise OSError(errno.EINVAL, "Invalid argument")

    monkeypatch.setattr(os, "fsync", fsync_as_on_9p)
    job = JobParticipants(participants, tmp_path, monkeypatch)
    job.upload()
    job.start_worker()
    assert job.output() == OUTPUT
