"""This module frees the memory in which the system caches a large file that is unlikely to be read again.

The job's next file then reuses that memory. Unused memory is several times as slow in a virtual machine,
which must first get it back from its host. No data is discarded: a later read comes from the disk.
"""

import os
import sys
import threading
from contextlib import suppress
from pathlib import Path

from app.background_sync import STEP_BYTES


def release_in_background(path: Path, size: int) -> None:
    """Advise the system to stop caching a synced file of ``size`` bytes. Never waits, and never raises."""
    if size > STEP_BYTES:
        with suppress(RuntimeError):  # no thread is left
            threading.Thread(target=_release, args=(path,), daemon=True).start()


def _release(path: Path) -> None:
    if sys.platform == "linux":
        with suppress(OSError), path.open("rb", buffering=0) as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
