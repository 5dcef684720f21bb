"""This module lends standard streams to a submission while that submission is loaded.

A file may begin by wrapping, detaching or reopening ``sys.stdout``, to choose its encoding. A discarded
wrapper closes its stream, and the grader loads the file many times, so each load gets streams of its own.
"""

import io
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager


class _Nowhere(io.BytesIO):
    """A stream that is empty at first, and whose contents nobody sees."""

    name = os.devnull

    def close(self) -> None:
        """Stay open, because the submission may still have another wrapper of this stream."""

    def fileno(self) -> int:
        """Return a new descriptor, because ``open(sys.stdout.fileno(), "w")`` closes the one that it gets."""
        return os.open(os.devnull, os.O_RDWR)


@contextmanager
def own_streams() -> Iterator[None]:
    """Replace the standard streams in the block. The input is empty, and the output is discarded."""
    # The submission's functions print to our stream, whichever encoding the file has chosen for its own.
    if isinstance(sys.stdout, io.TextIOWrapper) and sys.stdout.encoding.lower() != "utf-8":
        sys.stdout.reconfigure(errors="replace")
    ours = sys.stdin, sys.stdout, sys.stderr
    sys.stdin, sys.stdout, sys.stderr = (io.TextIOWrapper(_Nowhere(), "utf-8", "replace") for _ in ours)
    try:
        yield
    finally:
        sys.stdin, sys.stdout, sys.stderr = ours
