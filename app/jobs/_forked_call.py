"""This module calls a function in a copy of this process, so that the call changes none of our variables."""

import json
import os
import signal
import sys
import tempfile
import warnings
from collections.abc import Callable

from app.os_support import IS_POSIX


def try_in_a_copy(function: Callable[[], list[str]], limit_s: float) -> list[str] | None:
    """Return the result of ``function``, or None if it fails. Without ``fork``, it runs in this process.

    Args:
        function: The function to call.
        limit_s: When to end the copy. The copy has none of our other threads, and may wait for one.
    """
    if not IS_POSIX or sys.platform == "emscripten":
        try:
            return function()
        except Exception:  # noqa: BLE001 (a job can raise anything)
            return None

    with tempfile.TemporaryFile(buffering=0) as result:
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):  # about other threads
            child = os.fork()
        if child == 0:
            try:
                signal.signal(signal.SIGALRM, signal.SIG_DFL)
                signal.setitimer(signal.ITIMER_REAL, limit_s)
                for descriptor in (1, 2):  # or the copy would repeat our buffered output
                    os.dup2(os.open(os.devnull, os.O_WRONLY), descriptor)
                result.write(json.dumps(function()).encode())
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        result.seek(0)
        found: list[str] | None = json.loads(result.read() or b"null")
        return found
