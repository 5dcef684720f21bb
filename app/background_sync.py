"""This module syncs a large file in a thread while the rest of that file is still being written.

Linux keeps written data in memory until a sync, so the disk is idle during the writing and the writer is
idle during the sync. Early syncs overlap the two. The complete file still needs its own sync, but little
data is then left for it. Only a sync has this effect: data that was merely sent to the disk waits in the
disk's cache.

Linux reports a failed write only to the first sync that follows it. The writer must therefore treat the
error of an early sync as it treats an error of the last one.
"""

import os
import sys
import threading
from contextlib import suppress
from pathlib import Path
from typing import IO, Self

# Smaller steps cost more system calls and disk requests than they save.
STEP_BYTES = 4 << 20
_BLOCK_BYTES = 1 << 18


def write_in_blocks(file: IO[bytes], data: bytes | bytearray | memoryview) -> None:
    """Write to a buffered file in small blocks.

    For one large write, Linux takes large unused areas of memory. A virtual machine may have returned those
    to its host, and getting them back takes several times as long as the write.
    """
    view = memoryview(data).cast("B")
    for start in range(0, len(view), _BLOCK_BYTES):
        file.write(view[start : start + _BLOCK_BYTES])


class Writeback:
    """The early syncs of one file that grows at its end. The file need not exist yet.

    Call :meth:`finish` before the last sync, or use the object as a context manager.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._started_bytes = 0
        self._thread: threading.Thread | None = None
        self._error: OSError | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.finish()

    def advance(self) -> None:
        """Start a sync if many bytes were added and no sync is running. Never waits, and never raises."""
        if sys.platform != "linux" or (self._thread is not None and self._thread.is_alive()):
            return
        with suppress(OSError, RuntimeError):  # there is no file yet, or no thread is left
            size = self._path.stat().st_size
            if size - self._started_bytes >= STEP_BYTES:
                thread = threading.Thread(target=self._sync)
                thread.start()
                self._thread, self._started_bytes = thread, size

    def finish(self) -> None:
        """Wait for the running sync. Raises OSError if any sync has failed, because data may be lost."""
        if self._thread is not None:
            self._thread.join()
        if self._error is not None:
            raise self._error

    def _sync(self) -> None:
        # A file that cannot be opened is left to the last sync, which then sees every error.
        with suppress(OSError), self._path.open("rb", buffering=0) as file:
            try:
                os.fsync(file.fileno())
            except OSError as error:
                self._error = error
