"""These tests check that a copy is written atomically, and synced before anything relies on it."""

import errno
import os
import stat
import time
from pathlib import Path

import pytest

from app.consistency.engine.disk import Disk, sha256

PAYLOADS = [b"", b"text", b"\xff\xfe\x00not UTF-8", os.urandom(1_000_000)]


@pytest.fixture
def disk(tmp_path):
    return Disk(tmp_path / "disk")


def file_names(disk):
    """Return the names of all files in the disk's folder."""
    return [found.name for found in disk.folder.iterdir()]


@pytest.mark.parametrize("payload", PAYLOADS, ids=["nothing", "text", "not UTF-8", "a megabyte"])
def test_a_copy_is_read_back_exactly_also_after_a_restart(disk, payload):
    assert disk.save("job", payload) is True
    for reader in (disk, Disk(disk.folder)):
        assert reader.load("job", sha256(payload)) == payload
        assert reader.may_hold("job")
        assert reader.save("job", payload) is False, "it is there already"
    assert file_names(disk) == [f"job.{sha256(payload)}"]


def test_copies_of_different_payloads_coexist(disk):
    disk.save("job", b"one")
    disk.save("job", b"other")
    disk.discard("job", sha256(b"one"))
    assert disk.load("job", sha256(b"one")) is None
    assert disk.load("job", sha256(b"other")) == b"other"


def test_a_missing_copy_loads_as_none_and_can_be_discarded(disk):
    assert disk.load("job", sha256(b"payload")) is None
    assert not disk.may_hold("job")
    disk.discard("job", sha256(b"payload"))


@pytest.mark.parametrize("damaged", [b"", b"paxload", b"payload and more"])
def test_a_damaged_copy_is_detected_and_repaired_by_saving_again(disk, damaged):
    disk.save("job", b"payload")
    (disk.folder / f"job.{sha256(b'payload')}").write_bytes(damaged)
    assert disk.load("job", sha256(b"payload")) is None
    assert disk.save("job", b"payload") is True
    assert disk.load("job", sha256(b"payload")) == b"payload"


def test_a_copy_that_cannot_be_read_is_lost(disk, monkeypatch):
    disk.save("job", b"payload")

    def broken(handle, length):
        raise OSError(errno.EIO, "Input/output error")

    monkeypatch.setattr(os, "read", broken)
    assert disk.load("job", sha256(b"payload")) is None


@pytest.mark.parametrize("name", ["../evil", "a/b", "", ".hidden", "a" * 101])
def test_an_invalid_id_never_reaches_the_disk(disk, name):
    with pytest.raises(ValueError, match="not a valid name"):
        disk.save(name, b"payload")
    assert file_names(disk) == []


class FileCallLog:
    """Records the file calls that matter for crash safety (Pillai et al., OSDI 2014), with their inodes."""

    def __init__(self, monkeypatch):
        self.made = []  # (call, inode)
        for name in ("write", "fsync"):
            monkeypatch.setattr(os, name, self._seen(name, getattr(os, name)))
        rename = os.rename

        def see_rename(source, target):
            self.made.append(("rename", Path(source).stat().st_ino))
            rename(source, target)

        monkeypatch.setattr(os, "rename", see_rename)

    def _seen(self, name, real):
        def call(handle, *rest):
            found = os.fstat(handle)
            kind = " folder" if stat.S_ISDIR(found.st_mode) else ""
            self.made.append((name + kind, found.st_ino))
            return real(handle, *rest)

        return call


def test_save_writes_syncs_renames_and_then_syncs_the_folder(disk, monkeypatch):
    calls = FileCallLog(monkeypatch)
    disk.save("job", b"payload")
    file = (disk.folder / f"job.{sha256(b'payload')}").stat().st_ino
    folder = disk.folder.stat().st_ino
    assert calls.made == [("write", file), ("fsync", file), ("rename", file), ("fsync folder", folder)]


def test_a_short_write_is_continued(disk, monkeypatch):
    write = os.write
    monkeypatch.setattr(os, "write", lambda handle, data: write(handle, data[:3]))
    disk.save("job", b"0123456789")
    assert disk.load("job", sha256(b"0123456789")) == b"0123456789"


def test_discard_syncs_the_folder(disk, monkeypatch):
    disk.save("job", b"payload")
    calls = FileCallLog(monkeypatch)
    disk.discard("job", sha256(b"payload"))
    assert calls.made == [("fsync folder", disk.folder.stat().st_ino)]
    assert file_names(disk) == []


def test_a_new_folder_is_synced_into_its_parents(tmp_path, monkeypatch):
    calls = FileCallLog(monkeypatch)
    Disk(tmp_path / "one" / "two")
    expected = [tmp_path, tmp_path / "one", tmp_path / "one" / "two"]
    assert calls.made == [("fsync folder", folder.stat().st_ino) for folder in expected]


@pytest.mark.parametrize("call", ["write", "fsync", "rename"])
def test_a_failed_save_leaves_nothing_and_can_be_retried(disk, monkeypatch, call):
    def fails(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as broken:
        broken.setattr(os, call, fails)
        with pytest.raises(OSError, match="No space"):
            disk.save("job", b"payload")
    assert file_names(disk) == []
    assert not disk.may_hold("job")
    assert disk.save("job", b"payload") is True


def test_a_folder_that_cannot_be_synced_is_an_error(disk, monkeypatch):
    """A power failure could lose the copy, so it does not count as saved."""
    fsync = os.fsync

    def fails_on_folders(handle):
        if stat.S_ISDIR(os.fstat(handle).st_mode):
            raise OSError(errno.EIO, "Input/output error")
        fsync(handle)

    with monkeypatch.context() as broken:
        broken.setattr(os, "fsync", fails_on_folders)
        for _ in range(2):
            with pytest.raises(OSError, match="Input/output"):
                disk.save("job", b"payload")
    assert file_names(disk) == []
    assert disk.save("job", b"payload") is True


def test_a_dead_writers_temporary_file_is_ignored_and_removed(disk):
    disk.save("job", b"payload")
    for name, age_s in ((".writing-dead", 3600), (".writing-alive", 0)):
        (disk.folder / name).write_bytes(b"pay")
        os.utime(disk.folder / name, (time.time() - age_s,) * 2)
    reopened = Disk(disk.folder)
    assert set(file_names(reopened)) == {f"job.{sha256(b'payload')}", ".writing-alive"}
    assert not reopened.may_hold(".writing-alive")
