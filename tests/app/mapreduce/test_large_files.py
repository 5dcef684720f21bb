"""These tests check that large files, which are copied in steps and synced early, stay intact."""

import errno
import hashlib
import io
import os
import random
import threading
import zlib
from contextlib import closing
from unittest.mock import Mock

import pytest

from app.background_sync import STEP_BYTES, Writeback, write_in_blocks
from app.fast_crc import crc32
from app.jobs.execution.calls import Finish
from app.jobs.execution.checksummed_files import EMPTY, ByteSlice, Damaged
from app.mapreduce import page_cache, volume
from app.mapreduce.uploads import Spool

pytestmark = pytest.mark.linux("copying a file in steps")


@pytest.fixture(scope="module")
def data():
    return random.Random(1).randbytes(2 * STEP_BYTES + 12_345)


@pytest.fixture
def source(tmp_path, data):
    (path := tmp_path / "source").write_bytes(data)
    return path


def described(data):
    return len(data), hashlib.sha256(data).hexdigest()


@pytest.mark.parametrize("verified", [False, True])
def test_a_large_copy_is_complete_without_a_second_pass(source, data, tmp_path, monkeypatch, verified):
    monkeypatch.setattr(volume, "is_intact", Mock(side_effect=AssertionError))
    volume.copy(source, tmp_path / "copy", described(data) if verified else None)
    assert (tmp_path / "copy").read_bytes() == data


def test_a_large_copy_is_synced_when_it_is_complete(source, data, tmp_path, monkeypatch):
    synced = []
    monkeypatch.setattr(volume, "sync", lambda path: synced.append(path.read_bytes()))
    volume.copy(source, tmp_path / "copy", described(data))
    assert synced == [data]


@pytest.mark.parametrize("offset", [0, STEP_BYTES - 1, STEP_BYTES, -1])
def test_damage_in_any_step_of_the_source_is_noticed(source, data, tmp_path, offset):
    damaged = bytearray(data)
    damaged[offset] ^= 1
    source.write_bytes(damaged)
    with pytest.raises(Damaged):
        volume.copy(source, tmp_path / "copy", described(data))
    assert list(tmp_path.iterdir()) == [source]


def test_damage_on_the_way_to_the_copy_is_noticed(source, data, tmp_path, monkeypatch):
    def send_zeros(out, _source, offset, count):
        return os.write(out, bytes(min(count, len(data) - offset)))

    monkeypatch.setattr(os, "sendfile", send_zeros)
    with pytest.raises(Damaged):
        volume.copy(source, tmp_path / "copy", described(data))


def test_a_file_system_without_sendfile_still_copies(source, data, tmp_path, monkeypatch):
    monkeypatch.setattr(os, "sendfile", Mock(side_effect=OSError(errno.EINVAL, "Invalid argument")))
    volume.copy(source, tmp_path / "copy", described(data))
    assert (tmp_path / "copy").read_bytes() == data


def test_a_full_disk_is_reported_and_leaves_no_partial_copy(source, tmp_path, monkeypatch):
    monkeypatch.setattr(os, "sendfile", Mock(side_effect=OSError(errno.ENOSPC, "No space left on device")))
    with pytest.raises(OSError, match="No space"):
        volume.copy(source, tmp_path / "copy")
    assert list(tmp_path.iterdir()) == [source]


def test_a_growing_file_is_synced_once_for_each_step(tmp_path, monkeypatch):
    sizes, path = [], tmp_path / "growing"
    monkeypatch.setattr(os, "fsync", lambda file: sizes.append(os.fstat(file).st_size))
    writeback = Writeback(path)
    writeback.advance()  # the file does not exist yet
    with path.open("wb") as file:
        for size in (STEP_BYTES - 1, STEP_BYTES + 1, STEP_BYTES + 2, 2 * STEP_BYTES + 1):
            file.truncate(size)
            writeback.advance()
            writeback.finish()
    assert sizes == [STEP_BYTES + 1, 2 * STEP_BYTES + 1]


def lose_data_in_the_next_sync(monkeypatch):
    """Behave as Linux does after a failed write: the data is lost, and only one sync reports it."""
    errors = [OSError(errno.EIO, "Input/output error")]

    def fsync(file):
        if errors:
            with open(f"/proc/self/fd/{file}", "r+b") as damaged:  # noqa: PTH123
                damaged.write(bytes(100))
            raise errors.pop()

    monkeypatch.setattr(os, "fsync", fsync)


def test_an_upload_is_refused_if_an_early_sync_failed(data, tmp_path, monkeypatch):
    lose_data_in_the_next_sync(monkeypatch)
    with closing(Spool(tmp_path, len(data), set())) as spool:
        spool.write(data)
        with pytest.raises(OSError, match="Input/output"):
            spool.finish()


def test_a_copy_is_written_again_if_an_early_sync_failed(source, data, tmp_path, monkeypatch):
    lose_data_in_the_next_sync(monkeypatch)
    volume.copy(source, tmp_path / "copy")
    assert (tmp_path / "copy").read_bytes() == data


def test_an_output_is_discarded_if_an_early_sync_failed(data, tmp_path, monkeypatch):
    def finish(given, results, about, out):
        with out.open("wb") as file:
            file.writelines(results)

    lose_data_in_the_next_sync(monkeypatch)
    call = Finish(job="any", given=EMPTY, results=[ByteSlice.of(data)], about={}, out=tmp_path / "out")
    with pytest.raises(OSError, match="Input/output"):
        call.perform(Mock(finish=finish), None)
    assert not call.out.exists()


def test_checksums_are_those_that_earlier_releases_computed_with_zlib(data):
    chance = random.Random(3)
    for size in (*range(70), 4096, 100_001, STEP_BYTES):
        start, before = chance.randrange(64), chance.getrandbits(32)
        part = memoryview(data)[start : start + size]
        assert crc32(part, before) == zlib.crc32(part, before)


def test_a_large_file_is_released_from_the_cache_and_stays_intact(source, data, monkeypatch):
    advise, released = os.posix_fadvise, threading.Event()

    def record(file, offset, length, advice):
        advise(file, offset, length, advice)
        if advice == os.POSIX_FADV_DONTNEED:
            released.set()

    monkeypatch.setattr(os, "posix_fadvise", record)
    page_cache.release_in_background(source, len(data))
    assert released.wait(60)
    assert source.read_bytes() == data


def test_writing_in_blocks_writes_every_byte(data):
    write_in_blocks(file := io.BytesIO(), data)
    assert file.getvalue() == data
