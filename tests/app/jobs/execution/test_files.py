"""These tests check that a job's reads are verified against their records, and that no file is rewritten."""

import os
import zlib

import pytest

from app.jobs.execution.checksummed_files import ByteSlice, Damaged, write

FEW, MANY = b"some bytes, " * 1000, bytes(range(256)) * 20_000


def part(path, data, offset, size):
    """Return the `ByteSlice` that describes a part of a file whose content is `data`."""
    return ByteSlice(size=size, crc32=zlib.crc32(data[offset : offset + size]), file=path, offset=offset)


@pytest.mark.parametrize(("data", "offset", "size"), [(FEW, 100, 200), (MANY, 4_097, 3_000_000)])
def test_file_slice_is_read_intact_or_raises_damaged(tmp_path, data, offset, size):
    path = tmp_path / "array"
    path.write_bytes(data)
    wanted = part(path, data, offset, size)

    assert bytes(wanted.read()) == data[offset : offset + size]
    for change in ({"offset": offset + 1}, {"size": size - 1}, {"offset": len(data) - 50}, {"crc32": 0}):
        with pytest.raises(Damaged, match="array is damaged"):
            wanted.model_copy(update=change).read()
    os.truncate(path, offset + size - 1)
    with pytest.raises(Damaged) as caught:
        wanted.read(7)
    assert caught.value.index == 7
    with pytest.raises(Damaged, match="missing"):
        wanted.model_copy(update={"file": tmp_path / "nobody"}).read()


def test_inline_bytes_are_verified_too():
    few = ByteSlice.of(FEW)
    assert few.read() == FEW
    for change in ({"inline": "bm90IHRoZXNl"}, {"inline": "A"}, {"size": 3}):
        with pytest.raises(Damaged):
            few.model_copy(update=change).read()


def test_a_file_is_never_opened_for_writing_again(tmp_path):
    write(tmp_path / "once", b"first")
    with pytest.raises(FileExistsError):
        write(tmp_path / "once", b"second")
    assert (tmp_path / "once").read_bytes() == b"first"
