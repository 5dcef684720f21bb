"""These tests check that the primary-backup script syncs a copy's folder before it relies on the copy."""

import errno
import os
import stat
import sys

import eventlet
import pytest

import demo_medium_primary_backup as script

pytestmark = [
    pytest.mark.zookeeper(seeds=1, simulated=True),
    pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot sync a folder"),
]


@pytest.fixture
def write(zookeeper, tmp_path, monkeypatch):
    """Return a function that makes one write, in which each fsync of a folder calls `on_folder` instead."""

    def write_with(on_folder):
        def fsync(descriptor):
            if stat.S_ISDIR(os.fstat(descriptor).st_mode):
                on_folder(descriptor)

        monkeypatch.setattr(os, "fsync", fsync)
        monkeypatch.setattr(script, "ACK_TIMEOUT_S", 30)
        script.Backup(zookeeper.client(), tmp_path / "backup")
        return script.Primary(zookeeper.client(), tmp_path / "primary").master_synchronous_write(b"order")

    return write_with


def fails_with(number):
    def fail(_):
        raise OSError(number, os.strerror(number))

    return fail


def test_the_answer_waits_until_the_names_of_both_copies_are_durable(write):
    durable_names = []

    def sync_slowly(folder):
        names = os.listdir(folder)  # noqa: PTH208 (the folder is a descriptor)
        eventlet.sleep(5)
        durable_names.extend(names)

    answer = write(sync_slowly)

    assert (answer["status"], durable_names) == ("success", [answer["job_id"]] * 2)


def test_a_write_succeeds_on_a_file_system_that_cannot_sync_a_folder(write):
    assert write(fails_with(errno.EINVAL))["status"] == "success"


def test_a_write_fails_if_the_disk_cannot_write_the_folder(write):
    with pytest.raises(OSError, match=os.strerror(errno.EIO)):
        write(fails_with(errno.EIO))
