"""This module lends standard streams to a submission while that submission is loaded.

A file may begin by wrapping, detaching or reopening ``sys.stdout``, to choose its encoding. A discarded
wrapper closes its stream, and the grader loads the file many times, so each load gets streams of its own.
"""

import builtins
import codecs
import io
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, TextIO

_OPEN = io.open


class _Relay(io.BytesIO):
    """A stream that has nothing to read, and passes what is written on to ``target``."""

    name = os.devnull

    def __init__(self, target: TextIO | None) -> None:
        super().__init__()
        self._target = target
        self._decoder = codecs.getincrementaldecoder("utf-8")("replace")

    def write(self, data: Any) -> int:
        """Write the bytes ``data`` to the target as text."""
        # The submission may keep this stream for longer than the target is open.
        if self._target is not None and not getattr(self._target, "closed", False):
            self._target.write(self._decoder.decode(data))
        return len(data)

    def close(self) -> None:
        """Stay open, because the submission may still have another wrapper of this stream."""

    def fileno(self) -> int:
        """Return a new descriptor, because ``open(sys.stdout.fileno(), "w")`` closes the one that it gets."""
        return os.open(os.devnull, os.O_RDWR)


def _open(file: Any, *arguments: Any, **options: Any) -> Any:
    """Open a file. A standard descriptor is duplicated, because ``open(1, "w")`` would later close ours."""
    return _OPEN(os.dup(file) if file in (0, 1, 2) else file, *arguments, **options)


@contextmanager
def own_streams(*, quiet: bool = False) -> Iterator[None]:
    """Replace the standard streams in the block. Input is empty, and output goes to ours unless ``quiet``."""
    # The submission's functions print to our stream, whichever encoding the file has chosen for its own.
    if isinstance(sys.stdout, io.TextIOWrapper) and sys.stdout.encoding.lower() != "utf-8":
        sys.stdout.reconfigure(errors="replace")
    opener = staticmethod(_open)  # like the real function, it does not become a method if a class stores it
    lent: dict[tuple[object, str], object] = {(builtins, "open"): opener, (io, "open"): opener}
    for name in ("stdin", "stdout", "stderr"):
        relay = _Relay(None if quiet else getattr(sys, name))
        for alias in (name, f"__{name}__"):
            lent[sys, alias] = io.TextIOWrapper(relay, "utf-8", "replace", newline="", write_through=True)
    ours = {place: getattr(*place) for place in lent}
    try:
        for place, value in lent.items():
            setattr(*place, value)
        yield
    finally:
        for place, value in ours.items():
            setattr(*place, value)
