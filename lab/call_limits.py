"""This module stops a call into a submission that loops or recurses without end.

It counts lines and nested calls instead of seconds, so the result is the same on every machine and in a
browser, which has neither signals nor a deep stack.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import FrameType
from typing import Any

_MAX_LINES = 1_000_000
_MAX_DEPTH = 80  # a stack of 400 KB overflows after about 110 calls through functools.partial in Pyodide


class EndlessLoop(BaseException):
    """A call has run too many lines. It is no ``Exception``, so that a retry loop does not catch it."""


@contextmanager
def limited_calls(file: Path, max_lines: int = _MAX_LINES) -> Iterator[None]:
    """Limit each call into the submission ``file`` inside the block.

    Raises:
        EndlessLoop: A call has run more than ``max_lines`` lines of the file.
        RecursionError: Too many calls of the file's functions are nested.
    """
    name, depth, lines = str(file), 0, 0

    def on_call(frame: FrameType, _event: str, _argument: object) -> Any:
        nonlocal depth, lines
        if frame.f_code.co_filename != name:
            return None
        if not depth:
            lines = 0
        depth += 1
        return in_submission

    def in_submission(_frame: FrameType, event: str, _argument: object) -> Any:
        nonlocal depth, lines
        if event == "return":
            depth -= 1
        elif event == "line":
            lines += 1
            if depth > _MAX_DEPTH:
                raise RecursionError("maximum recursion depth exceeded")
            if lines > max_lines:
                raise EndlessLoop(f"{max_lines:,} steps")
        return in_submission

    previous = sys.gettrace()
    sys.settrace(on_call)
    try:
        yield
    finally:
        sys.settrace(previous)
