"""This module calls a function in a copy of this process, so that the call changes none of our variables."""

import json
import os
import signal
import sys
import tempfile
import warnings
from collections.abc import Callable
from contextlib import redirect_stderr, redirect_stdout
from functools import partial
from pathlib import Path
from typing import Any

from app.os_support import IS_POSIX


def try_in_a_copy(
    function: Callable[[], list[str]], limit_s: float, folder: Path | None = None
) -> list[str] | None:
    """Return the result of ``function``, or None if the copy is ended before that.

    If the function raises an exception there, or if there is no ``fork``, it runs in this process.

    Args:
        function: The function to call.
        limit_s: When to end the copy. The copy has none of our other threads, and may wait for one.
        folder: A temporary folder with a unique name. The copy is ended before it changes a file elsewhere.
    """
    if not IS_POSIX or sys.platform == "emscripten":
        return function()

    with tempfile.TemporaryFile(buffering=0) as result:
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):  # about other threads
            child = os.fork()
        if child == 0:
            try:
                signal.signal(signal.SIGALRM, signal.SIG_DFL)
                signal.setitimer(signal.ITIMER_REAL, limit_s)
                sys.breakpointhook = lambda *_, **__: None
                nowhere = Path(os.devnull).open("r+", encoding="utf-8")  # noqa: SIM115 (until the copy ends)
                for descriptor in (0, 1, 2):  # or the copy would take our input and repeat our output
                    os.dup2(nowhere.fileno(), descriptor)
                if folder is not None:
                    sys.addaudithook(partial(_end_before_a_change_outside, folder))
                with redirect_stdout(nowhere), redirect_stderr(nowhere):  # pytest's have other descriptors
                    result.write(json.dumps(function()).encode())
            finally:
                os._exit(0)
        if os.waitpid(child, 0)[1]:
            return None
        result.seek(0)
        found: list[str] | None = json.loads(result.read() or b"null")
        return function() if found is None else found


def _end_before_a_change_outside(folder: Path, event: str, arguments: tuple[Any, ...]) -> None:
    if any(folder.name not in str(path) for path in _changed_paths(event, arguments)):
        os._exit(1)


def _changed_paths(event: str, arguments: tuple[Any, ...]) -> list[object]:
    """Return the paths that an audit event is about to change.

    Deleting and renaming count too, or the copy could end between removing a file and writing its successor.
    """
    match event, arguments:
        case "open", (int() | os.devnull, *_):  # a descriptor is a pipe, or a file that is open already
            return []
        case "open", (path, _, flags) if flags & (os.O_WRONLY | os.O_RDWR):
            return [path]
        case "os.rename", (source, target, *_):
            return [source, target]
        case "os.mkdir" | "shutil.rmtree", (path, *_):
            return [path]
        case "os.remove" | "os.rmdir", (path, -1):  # rmtree passes a folder's descriptor, and a bare name
            return [path]
    return []
