"""The shared volume: large arrays go through it, and never through a znode.

ZooKeeper can't fence a volume: a paused worker may write long after its task was given to another. So every
file carries its attempt in its name, is complete before the transaction that names it, and is never opened
for writing again; a file that no record names doesn't count. An upload and a job's output are synced before
they are named. A decoded picture or a task's result is not: its record has its checksum, and what
a power failure takes is noticed when it is read, and made again (``app.jobs.files``).
All of it blocks; a caller with green threads runs it in ``tpool``.
"""

import hashlib
import logging
import os
import shutil
import uuid
import zlib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

from app.consistency.engine.disk import fsync
from app.jobs.files import Damaged, new_file
from app.zookeeper import paths

log = logging.getLogger(__name__)

_BLOCK_BYTES = 1 << 20  # large enough that Python's part vanishes beside it
PART = ".part"  # how the name of a copy ends that isn't whole yet


class Volume:
    """Where things stand on the shared volume."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.uploads, self.jobs, self.results = folder / "uploads", folder / "jobs", folder / "results"
        self._kept = folder / "kept"
        for part in (self.uploads, self.jobs, self.results):
            part.mkdir(parents=True, exist_ok=True)
        fsync(folder)  # what stands in them is no safer than their names

    def upload(self, job_id: str, sha256: str) -> Path:
        """The shared copy of an upload."""
        return self.uploads / f"{paths.checked(job_id)}.{sha256}"

    def scratch(self, job_id: str, name: str) -> Path:
        """A file that goes with its job."""
        return self.jobs / paths.checked(job_id) / paths.checked(name)

    def result(self, name: str) -> Path:
        return self.results / paths.checked(name)

    def second_name(self, name: str) -> None:
        """Name a result in ``kept/`` as well, if somebody has made that folder before going back to 10.0.

        That release removes from ``results/`` what it has no record of.
        """
        if self._kept.is_dir():
            try:
                (self._kept / name).hardlink_to(self.result(name))
            except FileExistsError:
                return
            except OSError as error:  # some volumes know no second names: the result is whole all the same
                log.warning("%s has no second name, and 10.0 would remove it: %s", name, error)

    def names_of(self, result: str) -> list[Path]:
        return [self.result(result), self._kept / result]

    def forget_outputs(self, job_id: str, but: str | None) -> None:
        """Remove outputs that attempts have left, ``but`` for the one that was named."""
        for path in self.results.glob(f"{paths.checked(job_id)}.*"):
            if path.name != but:
                path.unlink(missing_ok=True)

    def forget(self, job_id: str) -> None:
        """Remove what a job has left beside its result."""
        with suppress(FileNotFoundError):
            shutil.rmtree(self.jobs / paths.checked(job_id))
        for upload in self.uploads.glob(f"{paths.checked(job_id)}.*"):
            upload.unlink(missing_ok=True)


def copy(source: Path, target: Path, described: tuple[int, str] | None = None) -> None:
    """Copy a file by the kernel; it appears whole, and synced, also when others copy the same.

    ``described``: the size in bytes and the sha256 that it must have; without them, who relies on it checks.
    Raises Damaged if ``source`` is missing, unreadable or another one, or OSError; then nothing is left.
    """
    part = target.with_name(f"{target.name}.{uuid.uuid4().hex[:8]}{PART}")
    with new_file(part):
        try:
            shutil.copyfile(source, part)
        except FileNotFoundError as error:
            raise Damaged(f"{source.name} is missing") from error
        except OSError as error:
            if _is_readable(source):
                raise  # the target's disk has failed
            raise Damaged(f"{source.name} can't be read: {error.strerror}") from error
        with _syncing(part):  # what was copied is what is checked; the disk writes it meanwhile
            whole = described is None or is_whole(part, *described)
        if not whole:
            raise Damaged(f"{source.name} is damaged: its size or its bytes are other ones")
        part.replace(target)
    with new_file(target):  # whoever finds it takes it for synced
        fsync(target.parent)


def is_whole(path: Path, size: int, sha256: str) -> bool:
    """Whether a file is there, byte for byte. A file that can't be read counts as damaged."""
    try:
        with path.open("rb") as handle:
            same_size = os.fstat(handle.fileno()).st_size == size
            return same_size and hashlib.file_digest(handle, "sha256").hexdigest() == sha256
    except OSError:
        return False


def _is_readable(path: Path) -> bool:
    """Whether a file can be read to its end. The error of a failed copy doesn't say which side failed."""
    try:
        with path.open("rb") as handle:
            while handle.read(_BLOCK_BYTES):
                continue
    except OSError:
        return False
    return True


def settle(path: Path) -> tuple[int, int]:
    """Bring a file to the disk, and describe it meanwhile: its size in bytes, and its crc32."""
    size, crc32 = 0, 0
    block = memoryview(bytearray(_BLOCK_BYTES))
    with _syncing(path), path.open("rb", buffering=0) as handle:
        while count := handle.readinto(block):
            size, crc32 = size + count, zlib.crc32(block[:count], crc32)
    return size, crc32


@contextmanager
def _syncing(path: Path) -> Iterator[None]:
    """The file is on the disk when the block has ended; the disk is at it while the block runs."""
    with ThreadPoolExecutor(1) as other:
        try:
            synced = other.submit(sync, path).result
        except RuntimeError:  # no thread can start here, as in a browser's tab
            synced = partial(sync, path)
        yield
        synced()


def sync(path: Path) -> None:
    """Bring a file that somebody has written, and its name, to the disk."""
    fsync(path)
    fsync(path.parent)
