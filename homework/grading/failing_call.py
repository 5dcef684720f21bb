"""This module finds the call in which a submission raised an exception, so that feedback can show it."""

import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import FrameType
from typing import Any


class CallRecorder:
    """Remembers the latest call from the test cases into a submission.

    The arguments are recorded when the call begins, because the submission may change them.

    Args:
        file: The submission.
    """

    def __init__(self, file: Path) -> None:
        self._file = str(file)
        self._frame: FrameType | None = None
        self._call = ""

    @contextmanager
    def recording(self) -> Iterator[None]:
        """Record calls inside the block. A profile function that is already set keeps working."""
        previous = sys.getprofile()

        def watch(frame: FrameType, event: Any, argument: object) -> None:
            if previous:
                previous(frame, event, argument)
            if event == "call" and frame.f_code.co_filename == self._file and self._is_outermost(frame):
                self._frame, self._call = frame, _describe(frame)

        sys.setprofile(watch)
        try:
            yield
        finally:
            sys.setprofile(previous)

    def call_that_raised(self, error: BaseException) -> str:
        """Return the call as text, or an empty string if the exception did not come from a call."""
        frames = (frame for frame, _ in traceback.walk_tb(error.__traceback__))
        return self._call if any(frame is self._frame for frame in frames) else ""

    def _is_outermost(self, frame: FrameType) -> bool:
        caller = frame.f_back
        while caller is not None and caller.f_code.co_filename != self._file:
            caller = caller.f_back
        return caller is None


def _describe(frame: FrameType) -> str:
    code = frame.f_code
    if code.co_name == "<module>":
        return ""
    values = frame.f_locals
    names = [name for name in code.co_varnames[: code.co_argcount] if name != "self" and name in values]
    texts = {name: repr(values[name]) for name in names}
    # The default repr is an address, which differs from run to run.
    arguments = [name if text == object.__repr__(values[name]) else text for name, text in texts.items()]
    return f"{code.co_qualname}({', '.join(arguments)})"
