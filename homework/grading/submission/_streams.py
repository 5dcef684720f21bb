"""This module lends standard streams to a submission while that submission is loaded.

A file may begin by wrapping, detaching or reopening ``sys.stdout``, to choose its encoding. A discarded
wrapper closes its stream, and the grader loads the file many times, so each load gets streams of its own.
"""

import codecs
import io
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, TextIO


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


@contextmanager
def own_streams() -> Iterator[None]:
    """Replace the standard streams in the block. The input is empty, and the output goes to ours."""
    # The submission's functions print to our stream, whichever encoding the file has chosen for its own.
    if isinstance(sys.stdout, io.TextIOWrapper) and sys.stdout.encoding.lower() != "utf-8":
        sys.stdout.reconfigure(errors="replace")
    ours = sys.stdin, sys.stdout, sys.stderr
    sys.stdin, sys.stdout, sys.stderr = (
        io.TextIOWrapper(_Relay(stream), "utf-8", "replace", newline="", write_through=True)
        for stream in ours
    )
    try:
        yield
    finally:
        sys.stdin, sys.stdout, sys.stderr = ours
