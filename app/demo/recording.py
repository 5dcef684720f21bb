"""Doing an operation and recording how it ended: a result, refused, or unknown; and a run's records."""

from collections import Counter
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from dataclasses import replace
from itertools import count
from typing import Any, TextIO

from app.checker.history import History, Pending, Recorder, Value, Version
from app.errors import LessonError, Refused
from app.zookeeper import client as zk

# Every ending that is not a result. What is none of these is a bug, and may show as one.
NOT_A_RESULT: tuple[type[Exception], ...] = (LessonError, *zk.NO_REPLY)


def recorded_write(
    recorder: Recorder,
    process: str,
    key: str,
    value: Value,
    action: Callable[[], Any],
    answered_by: Collection[str] = (),
) -> Any:
    """Do and record a write, with the version that ``action`` returns if it is one. Raises as it does.

    ``action`` may fill ``answered_by``.
    """
    pending = recorder.invoke(process, "write", key, value, answered_by)
    with otherwise_recorded(pending):
        result = action()
    pending.ok(version=result if type(result) is tuple else None)  # kazoo's Stat is a tuple, too
    return result


def recorded_read(
    recorder: Recorder,
    process: str,
    key: str,
    action: Callable[[], tuple[Value, Version | None]],
    answered_by: Collection[str] = (),
) -> Value:
    """Do and record a read of (value, version); ended otherwise, it has seen nothing. Raises as it does.

    ``action`` may fill ``answered_by``.
    """
    pending = recorder.invoke(process, "read", key, None, answered_by)
    with otherwise_recorded(pending):
        value, version = action()
    pending.ok(value, version)
    return value


@contextmanager
def otherwise_recorded(pending: Pending) -> Iterator[None]:
    """Write down an ending that is not a result, and let it go on."""
    try:
        yield
    except Refused as refusal:
        pending.refused(type(refusal).__name__)
        raise
    except NOT_A_RESULT:
        pending.unknown()
        raise


class Records:
    """What a run records, in this process and in those of its load."""

    def __init__(self, recorder: Recorder, sink: TextIO | None = None) -> None:
        """``sink``: where the history goes, a line for each operation; None: nowhere."""
        self.recorder = recorder  # this process's
        self.protocol = "full"  # or "notes": what is shown at the moment
        self._sink = sink
        self._included = History()
        self._numbers = count(3001)
        self._texts: Counter[str] = Counter()

    def unique(self, prefix: str) -> str:
        """A text that was never written before: red-1, red-2, ..."""
        self._texts[prefix] += 1
        return f"{prefix}-{self._texts[prefix]}"

    def fresh(self) -> int:
        """A number that was never written before: unique values make a history decidable."""
        return next(self._numbers)

    def key(self, name: str) -> str:
        """The history's key; the two protocols use different ones."""
        return f"{self.protocol}/{name}"

    def write(self, process: str, key: str, value: Value, action: Callable[[], Any]) -> Any:
        """Do and record a write; its ending is recorded as it was, and raised if it isn't a result."""
        return recorded_write(self.recorder, process, key, value, action)

    def read(self, process: str, key: str, action: Callable[[], Value]) -> Value:
        """Do and record a read; its ending is recorded as it was, and raised if it isn't a result."""
        return recorded_read(self.recorder, process, key, lambda: (action(), None))

    def include(self, history: History) -> None:
        """Take in what other processes have recorded."""
        self._included = History.merged([self._included, history])
        if self._sink is not None:
            self._sink.writelines(f"{line}\n" for line in history.lines())

    def history(self, protocol: str | None = None) -> History:
        """Everything recorded, by all processes; of one protocol, with the keys' plain names."""
        whole = History.merged([self.recorder.history(), self._included])
        if protocol is None:
            return whole
        prefix = f"{protocol}/"
        wanted = [
            replace(operation, key=operation.key.removeprefix(prefix))
            for operation in whole.operations
            if operation.key.startswith(prefix)
        ]
        return History.of([*wanted, *whole.faults])
