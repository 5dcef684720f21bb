"""This module keeps a former master from replacing the files that its successor has saved.

Checking the epoch before a write is not enough, because a master can be paused between the two. Each master
therefore writes a file in a folder of its own, and then renames it. A new master removes the folders of the
earlier masters before it reads, so their late renames fail.
"""

import shutil
import uuid
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from eventlet import tpool
from eventlet.semaphore import Semaphore


class WriteFence:
    """One master's right to replace files on the shared volume.

    Args:
        volume: The root of the shared volume.
        leads: Asks ZooKeeper whether this worker is the master.
    """

    def __init__(self, volume: Path, leads: Callable[[], bool]) -> None:
        self._terms = volume / "master-terms"
        self._folder = self._terms / "none yet"
        self._leads = leads
        self._lock = Semaphore()

    def hold(self) -> bool:
        """Take the right from the earlier masters if necessary, and return whether this master has it."""
        with self._lock, suppress(OSError):  # the next call tries again
            return bool(tpool.execute(self._folder.exists)) or self._take()
        return False

    def _take(self) -> bool:
        folder = self._terms / uuid.uuid4().hex  # a removed folder must never exist again
        tpool.execute(folder.mkdir, parents=True)
        # The folders are listed before the check, so none of them belongs to a successor.
        earlier = set(tpool.execute(list, self._terms.glob("*/"))) - {folder}
        leads = self._leads()
        for unused in earlier if leads else [folder]:
            tpool.execute(shutil.rmtree, unused)
        if leads:
            self._folder = folder
        return leads

    @property
    def is_held(self) -> bool:
        """Whether this master has taken the right, and no successor has taken it since."""
        return self._folder.exists()

    def replace(self, file: Path, text: str) -> None:
        """Replace ``file`` atomically by ``text``. Blocks, and raises OSError if the right is not held."""
        part = self._folder / file.name
        part.write_text(text, "utf-8")
        part.replace(file)
