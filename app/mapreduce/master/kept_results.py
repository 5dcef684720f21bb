"""Which results stay on the shared volume, and for how long: by age and size, never by count.

Invariant: whatever goes is older than everything that stays. Nothing younger than ten minutes goes, unless
the volume itself is full: a user who has just been told "done" finds the result.
"""

import logging
import os
import shutil
import tempfile
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from eventlet import queue, tpool

from app.mapreduce.volume import Volume
from app.zookeeper import client as zk

log = logging.getLogger(__name__)

LEAST_KEPT_S = 600.0  # long enough to fetch a result that one has waited for
# Full is a volume with less than this free, or less than a twentieth of a small one.
_RESERVE_BYTES = 64 << 20
_RESERVE_PART = 20
_LOOK_S = 60.0  # seconds between two looks when no job ends; a day's limit needs no more
# Seconds until the whole folder is read again, for what a deposed master has written since.
_READ_ALL_S = 3600.0


@dataclass(frozen=True, slots=True)
class KeepingLimits:
    """How long results are kept, in seconds, and how much they may come to, in bytes."""

    most_age_s: float
    most_bytes: int


@dataclass(frozen=True, slots=True, order=True)
class Output:
    """A result's file: when it was written (seconds, by the volume's clock), its name, its size in bytes."""

    written_s: float
    name: str
    size: int


def surplus(
    oldest_first: Iterable[Output],
    total_bytes: int,
    now_s: float,  # by the clock that has dated them
    limits: KeepingLimits,
    missing_bytes: int = 0,  # what the volume itself lacks
) -> list[Output]:
    """The results that go now. Looks at those, and at the first that stays."""
    gone = []
    for output in oldest_first:
        age_s = now_s - output.written_s
        too_much = total_bytes > limits.most_bytes and age_s >= LEAST_KEPT_S
        if not (age_s > limits.most_age_s or too_much or missing_bytes > 0):
            break
        gone.append(output)
        total_bytes -= output.size
        missing_bytes -= output.size
    return gone


@dataclass(eq=False)
class Results:
    """Removes the surplus under one master."""

    _shared: Volume
    _limits: KeepingLimits
    _is_running: Callable[[str], bool]  # a job's output may not be named yet, and stays
    _remove: Callable[[list[Path]], object]  # if we still lead; never raises

    def __post_init__(self) -> None:
        self._known: dict[str, Output] = {}  # by name, the oldest first
        self._bytes = 0
        self._read_all = zk.Deadline(0)
        self._news: Any = queue.LightQueue()
        self.added = self._news.put  # called with the name of a job's result; never blocks

    def follow(self) -> None:
        """Until its thread is ended."""
        names: list[str] = []
        while True:
            try:
                self.look(names)
            except OSError as error:
                log.warning("results are not looked through: %s", error)
            names = []
            with suppress(queue.Empty):
                names.append(self._news.get(timeout=zk.jittered(_LOOK_S)))
            names += [self._news.get() for _ in range(self._news.qsize())]

    def look(self, names: Iterable[str] = ()) -> None:
        """Remove what is too much, ``names`` being new. Raises OSError."""
        whole = self._read_all.passed
        found, now_s, missing = tpool.execute(_seen, self._shared, None if whole else names)
        if whole:
            self._known, self._bytes = {}, 0
            self._read_all = zk.Deadline(_READ_ALL_S)
        for output in found:
            self._drop(output.name)
            self._known[output.name] = output
            self._bytes += output.size
        ended = (one for one in self._known.values() if not self._is_running(one.name.partition(".")[0]))
        if gone := surplus(ended, self._bytes, now_s, self._limits, missing):
            log.info("%d results go, %d bytes", len(gone), sum(output.size for output in gone))
            for output in gone:
                self._drop(output.name)
            self._remove([path for output in gone for path in self._shared.names_of(output.name)])

    def _drop(self, name: str) -> None:
        if (output := self._known.pop(name, None)) is not None:
            self._bytes -= output.size


def _seen(shared: Volume, names: Iterable[str] | None) -> tuple[list[Output], float, int]:
    """In a thread: (results of these names, or all; the volume's clock; the bytes that the volume lacks)."""
    if names is None:
        names = [path.name for path in shared.results.iterdir()]
    found = []
    for name in names:
        try:
            stat = shared.result(name).stat()
        except (FileNotFoundError, ValueError):
            continue  # gone since; or no name of ours
        found.append(Output(stat.st_mtime, name, stat.st_size))
    usage = shutil.disk_usage(shared.folder)
    missing = max(0, min(_RESERVE_BYTES, usage.total // _RESERVE_PART) - usage.free)
    return sorted(found), _clock_s(shared), missing


def _clock_s(shared: Volume) -> float:
    """Now, as the volume dates files: it may be another machine's, with a clock of its own.

    The beginning of time where it can't be asked: on a full volume, where age isn't what counts.
    """
    try:
        with tempfile.TemporaryFile(dir=shared.folder) as probe:
            return os.fstat(probe.fileno()).st_mtime
    except OSError as error:
        log.info("the volume's clock: %s", error)
        return 0.0
