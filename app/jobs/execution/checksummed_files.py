"""This module reads and writes the files that a job's calls use, and verifies their checksums.

Byte ranges are verified by checksum. A large range is memory-mapped instead of copied. Its pages belong to
the page cache, so the system can reclaim them and they do not count towards the memory limit. Truncating a
mapped file kills its reader with SIGBUS, but that reader is the job process and not the worker.
"""

import errno
import mmap
from base64 import b64decode, b64encode
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from pydantic import BaseModel, NonNegativeInt

from app import fast_crc
from app.background_sync import write_in_blocks
from app.jobs.job import Buffer
from app.os_support import IS_POSIX

_MIN_MMAP_BYTES = 1 << 20  # from this size on, mapping is cheaper than reading
_POPULATE = getattr(mmap, "MAP_POPULATE", 0)  # on Linux, load all pages at once


class Damaged(Exception):
    """A file is missing or unreadable, or its bytes do not match the recorded size and checksum.

    Attributes:
        index: The position of the damaged result in a list of results, 0 for a map task's piece, or None
            for any other data.
    """

    def __init__(self, message: str, index: int | None = None) -> None:
        super().__init__(message)
        self.index = index


class ByteSlice(BaseModel, frozen=True, extra="forbid"):
    """A reference to checksummed bytes, which are either a range of a file or stored inline.

    Attributes:
        size: The number of bytes.
        crc32: The checksum of the bytes.
        inline: The bytes in base64, if they are few. If it is None, the bytes are in ``file``.
        file: The file that contains the range.
        offset: The start of the range in the file.
    """

    size: NonNegativeInt
    crc32: int
    inline: str | None = None
    file: Path = Path()
    offset: NonNegativeInt = 0

    @classmethod
    def of(cls, data: Buffer) -> ByteSlice:
        """Return a slice that holds ``data`` inline."""
        return cls(size=len(data), crc32=fast_crc.crc32(data), inline=b64encode(data).decode())

    def read(self, index: int | None = None) -> Buffer:
        """Return the bytes after verifying their size and checksum.

        Args:
            index: The value of ``Damaged.index`` if the verification fails.

        Raises:
            Damaged: The bytes are missing or wrong, or the disk reports an I/O error.
            OSError: The file cannot be read for another reason.
        """
        data: Buffer
        try:
            data = b64decode(self.inline) if self.inline is not None else self._read_from_file()
        except FileNotFoundError as error:
            raise Damaged(f"{self.file.name} is missing", index) from error
        except OSError as error:
            if error.errno != errno.EIO:
                raise
            raise Damaged(f"{self.file.name} can't be read: {error.strerror}", index) from error
        except ValueError:  # it is no base64, or ends behind the file's end
            data = b""
        if len(data) != self.size or fast_crc.crc32(data) != self.crc32:
            place = f"{self.file.name or 'a result'} is damaged"
            raise Damaged(f"{place} in bytes {self.offset:,} to {self.offset + self.size:,}", index)
        return data

    def is_intact(self) -> bool:
        """Return whether the bytes are present and intact. Raises OSError as :meth:`read` does."""
        try:
            self.read()
        except Damaged:
            return False
        return True

    def _read_from_file(self) -> Buffer:
        with self.file.open("rb", buffering=0) as handle:
            if self.size < _MIN_MMAP_BYTES or not IS_POSIX:  # Windows cannot delete a mapped file
                handle.seek(self.offset)
                return handle.read(self.size)
            before = self.offset % mmap.ALLOCATIONGRANULARITY
            mapped = mmap.mmap(
                handle.fileno(),
                before + self.size,
                flags=mmap.MAP_SHARED | _POPULATE,
                prot=mmap.PROT_READ,
                offset=self.offset - before,
            )
            return memoryview(mapped)[before:]


EMPTY = ByteSlice.of(b"")


def write(path: Path, data: Buffer) -> None:
    """Create a file with these contents. The file is not synced to disk.

    Raises:
        OSError: The file already exists or cannot be written. No partial file is left behind.
    """
    with new_file(path), path.open("xb") as handle:
        write_in_blocks(handle, data)


@contextmanager
def new_file(path: Path) -> Iterator[None]:
    """Create the parent directory of ``path``, and delete the file if the ``with`` block raises.

    The file is kept after FileExistsError, because the block did not create it.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    try:
        yield
    except FileExistsError:
        raise  # the file belongs to another writer, so keep it
    except BaseException:
        with suppress(PermissionError):  # Windows cannot delete a file that a job has left open
            path.unlink(missing_ok=True)
        raise
