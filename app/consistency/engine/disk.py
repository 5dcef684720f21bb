"""A replica's own disk: a copy is there whole, or not at all, also after the power fails.

Written as Pillai et al. (OSDI 2014) say it must be: temporary file, fsync, rename, fsync of the folder.
All of it blocks; a caller with green threads runs it in ``tpool``.
"""

import hashlib
import logging
import os
import time
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Protocol

from eventlet import semaphore

from app.signatures import Arguments, translating_arguments
from app.system import IS_POSIX
from app.zookeeper import paths

log = logging.getLogger(__name__)

_TEMPORARY = ".writing-"  # the dot tells it from a copy
# Saving takes a moment; a temporary file that is older than this has no writer any more.
_ABANDONED_AFTER_S = 60.0
# Over the largest payload, so that a copy is read at once.
_PART_BYTES = 1 << 20
_BINARY = getattr(os, "O_BINARY", 0)  # without it Windows writes other line ends


def sha256(payload: bytes) -> str:
    return hashlib.sha256(payload).hexdigest()


class KeyedLock:
    """One green thread at a time for each transaction; different transactions don't wait for each other."""

    def __init__(self) -> None:
        self._taken: dict[str, tuple[Any, int]] = {}  # id -> (semaphore, how many hold it or wait for it)

    def is_held(self, job_id: str) -> bool:
        """Return whether a green thread holds this transaction's lock or waits for it."""
        return job_id in self._taken

    @contextmanager
    def hold(self, job_id: str, patience_s: float | None = None) -> Iterator[None]:
        """Go on when it is our turn; or without one, when our patience ends."""
        turn, others = self._taken.get(job_id, (semaphore.Semaphore(), 0))
        self._taken[job_id] = (turn, others + 1)
        is_ours = False
        try:
            is_ours = turn.acquire(timeout=patience_s)
            yield
        finally:
            if is_ours:
                turn.release()
            turn, users = self._taken.pop(job_id)
            if users > 1:
                self._taken[job_id] = (turn, users - 1)


class Files(Protocol):
    """The calls of ``os`` that a disk is made of."""

    def open(self, path: Path, flags: int, mode: int = ..., /) -> int: ...
    def read(self, handle: int, length: int, /) -> bytes: ...
    def write(self, handle: int, data: memoryview, /) -> int: ...
    def fsync(self, handle: int, /) -> None: ...
    def close(self, handle: int, /) -> None: ...
    def rename(self, source: Path, target: Path, /) -> None: ...
    def unlink(self, path: Path, /) -> None: ...
    def mkdir(self, path: Path, /) -> None: ...
    def listdir(self, path: Path, /) -> list[str]: ...
    def stat(self, path: Path, /) -> os.stat_result: ...


class Attachments(Protocol):
    """Data that payloads only refer to, kept on the same disk as the copies of those payloads."""

    def fetch(self, job_id: str, payload: bytes) -> None:
        """Store the data that ``payload`` refers to. Raises OSError or PayloadUnavailable."""

    def has(self, job_id: str, payload: bytes) -> bool:
        """Return whether the data that ``payload`` refers to is stored."""

    def drop(self, job_id: str) -> None:
        """Remove the data of a transaction whose copy was discarded."""


def _translate_release_12_call(arguments: tuple[Any, ...], keywords: dict[str, Any]) -> Arguments:
    """Accept ``Disk(folder, files)``, the argument order of release 12.0."""
    if len(arguments) == 2 and hasattr(arguments[1], "fsync"):
        return arguments[:1], dict(files=arguments[1], **keywords)
    return arguments, keywords


@translating_arguments(_translate_release_12_call)
class Disk:
    """Copies of payloads, each under its transaction's id and digest, so that none overwrites another.

    Args:
        folder: the folder of the copies. It is created if it is missing.
        attachments: if given, a copy counts only together with the data that it refers to.
        files: the file system calls to use.
    """

    folder: Path

    def __init__(self, folder: Path, attachments: Attachments | None = None, files: Files = os) -> None:
        self._attachments = attachments
        self.folder = folder  # one participant's alone
        self._files = files  # the machine's own, or what answers as it does
        # Who saves a copy and may yet drop it, or relies on one that is there, takes turns: a participant's
        # former primary and present backup may be at it together.
        self.locks = KeyedLock()
        _make(folder, files)
        _clear_away(folder, files)
        fsync(folder, files)  # who put a copy there may have died between rename and fsync
        self._ids = {Path(name).stem for name in files.listdir(folder) if not name.startswith(".")}

    def save(self, job_id: str, payload: bytes) -> bool:
        """Keep a copy, synced when this returns. False if it was there already. Raises OSError."""
        if self._attachments is not None:
            self._attachments.fetch(job_id, payload)
        digest, files = sha256(payload), self._files
        target = self._path(job_id, digest)
        if self.load(job_id, digest) is not None:
            fsync(self.folder, files)  # that may have failed when it was put there
            return False
        is_new = True
        with suppress(FileNotFoundError):
            files.stat(target)
            is_new = False
        temporary = self.folder / f"{_TEMPORARY}{uuid.uuid4().hex}"
        try:
            with _opened(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, files) as handle:
                view = memoryview(payload)
                while view:
                    view = view[files.write(handle, view) :]
                files.fsync(handle)
            files.rename(temporary, target)
        finally:
            with suppress(FileNotFoundError):  # it is there yet if it was not renamed
                files.unlink(temporary)
        try:
            fsync(self.folder, files)
        except OSError:
            if is_new:  # else it has replaced one that may be synced, and was read wrongly
                files.unlink(target)
            raise
        self._ids.add(job_id)
        return True

    def load(self, job_id: str, digest: str) -> bytes | None:
        """The copy, byte for byte, or None: not here, or lost, since it can't be read or has changed."""
        try:
            payload = _read(self._path(job_id, digest), self._files)
        except FileNotFoundError:
            return None
        except OSError as error:
            log.error("the copy of %s can't be read: %s", job_id, error)
            return None
        if sha256(payload) != digest:
            return None
        return payload if self._attachments is None or self._attachments.has(job_id, payload) else None

    def discard(self, job_id: str, digest: str) -> None:
        """Drop a copy: only on an explicit "aborted", or if its transaction was provably never published."""
        with suppress(FileNotFoundError):
            self._files.unlink(self._path(job_id, digest))
            fsync(self.folder, self._files)
        if self._attachments is not None:
            self._attachments.drop(job_id)

    def may_hold(self, job_id: str) -> bool:
        """Whether any copy was ever kept here under this id; asks no disk."""
        return job_id in self._ids

    def _path(self, job_id: str, digest: str) -> Path:
        return self.folder / f"{paths.checked(job_id)}.{digest}"


def _make(folder: Path, files: Files) -> None:
    """Make a folder and its parents, each synced into its parent: else it may be gone with all its copies.

    One that is there is synced, too: who made it may have died before that.
    """
    try:
        files.mkdir(folder)
    except FileNotFoundError:
        _make(folder.parent, files)
        files.mkdir(folder)
    except FileExistsError:
        pass  # if it is no folder, it can't be listed
    fsync(folder.parent, files)


def _clear_away(folder: Path, files: Files) -> None:
    """Remove what writers left unfinished when they died, and nothing that another is writing now."""
    for name in files.listdir(folder):
        if name.startswith(_TEMPORARY):
            with suppress(FileNotFoundError):
                if time.time() - files.stat(folder / name).st_mtime > _ABANDONED_AFTER_S:
                    files.unlink(folder / name)


def _read(path: Path, files: Files) -> bytes:
    with _opened(path, os.O_RDONLY, files) as handle:
        parts = []
        while part := files.read(handle, _PART_BYTES):
            parts.append(part)
        return b"".join(parts)


def fsync(path: Path, files: Files = os) -> None:
    """Bring a file to the disk, or a folder's entries: a file's name is not synced with the file."""
    if files is os and not IS_POSIX:
        return  # Windows opens no folder
    with _opened(path, os.O_RDONLY, files) as handle:
        files.fsync(handle)


@contextmanager
def _opened(path: Path, flags: int, files: Files) -> Iterator[int]:
    handle = files.open(path, flags | _BINARY, 0o600)
    try:
        yield handle
    finally:
        files.close(handle)
