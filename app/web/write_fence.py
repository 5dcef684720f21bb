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

from app.errors import NotMaster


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

    def replace(self, file: Path, text: str) -> None:
        """Replace ``file`` atomically by ``text``. Raises NotMaster or OSError if nothing was changed."""
        if not self.hold():
            raise NotMaster("this worker is no longer the master, or cannot write to the shared volume")
        part = self._folder / file.name
        tpool.execute(part.write_text, text, "utf-8")
        tpool.execute(part.replace, file)
