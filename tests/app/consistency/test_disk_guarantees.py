"""These tests check how a disk treats the copies that it finds, and how its locks are released."""

import errno
import os
import stat
from unittest.mock import Mock

import eventlet
import pytest

from app.consistency.engine.disk import Disk, KeyedLock, fsync, sha256
from tests.app.consistency.sync_log import SyncLog

PAYLOAD = b"payload"
NAME = f"job.{sha256(PAYLOAD)}"


def test_a_copy_that_is_found_counts_as_saved_only_after_its_name_is_synced(tmp_path, monkeypatch):
    """An earlier save renamed the file, and could neither sync the folder nor remove the file again."""
    disk = Disk(tmp_path)
    (tmp_path / NAME).write_bytes(PAYLOAD)
    syncs = SyncLog(monkeypatch)

    assert disk.save("job", PAYLOAD) is False

    assert syncs.has_name(tmp_path / NAME)


def test_a_disk_syncs_the_names_that_a_dead_process_left_unsynced(tmp_path, monkeypatch):
    (folder := tmp_path / "disk").mkdir()
    (folder / NAME).write_bytes(PAYLOAD)
    syncs = SyncLog(monkeypatch)

    Disk(folder)

    assert syncs.has_name(folder)
    assert syncs.has_name(folder / NAME)


def test_a_failed_save_keeps_a_copy_that_was_only_misread(tmp_path, monkeypatch):
    """The copy may be the one that an acknowledgement relies on."""
    disk = Disk(tmp_path)
    disk.save("job", PAYLOAD)

    def fail_on_folders(handle):
        if stat.S_ISDIR(os.fstat(handle).st_mode):
            raise OSError(errno.EIO, "injected")

    with monkeypatch.context() as broken:
        broken.setattr(os, "read", Mock(side_effect=OSError(errno.EIO, "injected")))
        broken.setattr(os, "fsync", fail_on_folders)
        with pytest.raises(OSError, match="injected"):
            disk.save("job", PAYLOAD)

    assert disk.load("job", sha256(PAYLOAD)) == PAYLOAD


@pytest.mark.parametrize(("name", "number"), [(NAME, errno.EINVAL), (".", errno.EIO), (".", errno.ENOSPC)])
def test_a_failed_sync_is_an_error_unless_a_folder_does_not_support_it(tmp_path, monkeypatch, name, number):
    (tmp_path / NAME).write_bytes(PAYLOAD)
    monkeypatch.setattr(os, "fsync", Mock(side_effect=OSError(number, "injected")))
    with pytest.raises(OSError, match="injected"):
        fsync(tmp_path / name)


def test_a_wait_that_timed_out_does_not_release_the_lock_of_its_holder():
    locks, entered = KeyedLock(), []

    def enter():
        with locks.hold("job"):
            entered.append(True)

    with locks.hold("job"):
        with locks.hold("job", timeout_s=0):
            pass
        waiting = eventlet.spawn(enter)
        eventlet.sleep(0)
        assert not entered
    waiting.wait()


def test_a_lock_is_forgotten_when_its_last_user_has_left():
    locks = KeyedLock()
    with locks.hold("job"):
        with locks.hold("job", timeout_s=0):
            pass
        assert locks.is_held("job")
    assert not locks.is_held("job")
