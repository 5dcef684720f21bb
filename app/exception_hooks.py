"""This module notices the exceptions that would otherwise only be printed, so that no run holds despite one.

The simulation, the demos, a worker in a demo, and the games of ``make play`` all use it. An exception is
*unexpected* if it ends a thread, a watch or a callback, or if a catch-all logs it with its traceback. It is
not unexpected if a fault or the protocol raises it on purpose, or if a caller of ``wait`` receives it. The
log calls of a homework solution are no catch-alls.
"""

import errno
import logging
import sys
import threading
import traceback
from collections.abc import Callable
from functools import partialmethod
from pathlib import Path
from types import FrameType, SimpleNamespace
from typing import Any

from eventlet import greenpool, greenthread, queue
from eventlet.green import threading as green_threading
from eventlet.hubs import hub
from kazoo.handlers import eventlet as kazoo_handler

from app.concurrency import Notify
from app.errors import AppError, BadSettingError
from app.project.folders import TOP
from app.zookeeper import client as zk

_MAX_MESSAGE_CHARS = 200
_MAX_ERRORS = 1000  # each keeps its frames alive
_DISK_FAULTS = (errno.EIO, errno.ENOSPC, errno.EDQUOT, errno.EROFS)
# kazoo's threads come from eventlet's copy of the module threading, whose globals belong to no module.
_GREEN_THREADING = type("Globals", (), {})()
_GREEN_THREADING.__dict__ = green_threading.Thread.run.__globals__
_running: list[Collector] = []
_originals: dict[tuple[Any, str], Any] = {}  # what the hooks have replaced while a collector runs


class _OtherProcessError(Exception):
    """An unexpected exception in another process of the run. The message is its description."""


def report_from_other_process(description: str) -> None:
    """Count an unexpected exception that another process of the run has described."""
    _note(_OtherProcessError(description))


def is_on_purpose(error: BaseException) -> bool:
    """Return whether ``error`` is how a protocol ends an operation, or how a fault shows."""
    if isinstance(error, OSError) and error.errno in _DISK_FAULTS:
        return True
    return isinstance(error, (AppError, *zk.NO_REPLY)) and not isinstance(error, BadSettingError)


def describe(error: BaseException) -> str:
    """Return one line with an exception's type, its message, and its last line outside the libraries."""
    if isinstance(error, _OtherProcessError):
        return str(error)
    message = str(error).strip().partition("\n")[0][:_MAX_MESSAGE_CHARS]
    text = f"{type(error).__name__}: {message}" if message else type(error).__name__
    places = [(frame.f_code.co_filename, line) for frame, line in traceback.walk_tb(error.__traceback__)]
    places = [place for place in places if not _is_library(Path(place[0]))] or places
    return f"{text} ({Path(places[-1][0]).name}, line {places[-1][1]})" if places else text


def _is_library(file: Path) -> bool:
    """Return whether a file is Python's, a package's or the site's. An installed ``app`` is none of these."""
    if file.is_relative_to(TOP / "browser"):  # the site's runtime raises inside a student's endless loop
        return True
    in_package = not {"site-packages", "dist-packages"}.isdisjoint(file.parts)
    is_standard = file.is_relative_to(Path(traceback.__file__).parent) or file.name.startswith("<frozen")
    return (in_package or is_standard) and not file.is_relative_to(TOP / "app")


def _is_logged_by_solution(frame: FrameType) -> bool:
    """Return whether a log call is in a module that the grader's ``StudentLoader`` has loaded."""
    while frame.f_back and frame.f_globals is vars(logging):
        frame = frame.f_back
    return hasattr(getattr(frame.f_globals.get("__spec__"), "loader", None), "loads_a_solution")


def replacements(note: Callable[[BaseException], bool]) -> dict[tuple[Any, str], Any]:
    """Return a replacement for everything that only prints an exception, by its owner and its name.

    Args:
        note: Is called with each such exception, and returns whether to print it as usual.
    """

    def print_exception(*info: Any) -> None:
        error = info[1] if info else sys.exception()
        if error is not None and note(error):
            traceback.print_exception(error)

    def noting_hook(hook: Callable[[Any], object]) -> Callable[[Any], None]:
        def excepthook(failure: Any) -> None:
            if isinstance(failure.exc_value, SystemExit) or note(failure.exc_value):
                hook(failure)

        return excepthook

    # A handler would not do, because a demo sets the level so high that no record is made.
    def noting_log(write: Callable[..., None]) -> Callable[..., None]:
        def method(*arguments: Any, exc_info: Any = None, stacklevel: int = 1, **options: Any) -> None:
            error = exc_info[1] if isinstance(exc_info, tuple) else exc_info
            error = sys.exception() if error and not isinstance(error, BaseException) else error
            if error and not _is_logged_by_solution(sys._getframe(1)):  # noqa: SLF001 (it is documented)
                note(error)
            write(*arguments, exc_info=exc_info, stacklevel=stacklevel + 1, **options)

        return method

    printer = SimpleNamespace(print_exception=print_exception, print_exc=print_exception)
    threads = (threading, _GREEN_THREADING)
    logs = (logging.Logger, "error"), (logging.Logger, "critical"), (kazoo_handler.LOG, "warning")
    return {
        **{(module, "traceback"): printer for module in (hub, greenpool, queue)},
        **{(module, "excepthook"): noting_hook(module.excepthook) for module in threads},
        **{place: noting_log(getattr(*place)) for place in logs},
    }


class Collector:
    """Collects the unexpected exceptions of all threads from :meth:`start` to :meth:`stop`.

    Several collectors can run at once, and can stop in any order.

    Args:
        on_change: Called after each such exception.
    """

    def __init__(self, on_change: Notify = lambda: None) -> None:
        self._on_change = on_change
        self._errors: dict[int, BaseException] = {}  # by id, because an exception need not be hashable
        self._printed: set[str] = set()

    @property
    def first(self) -> str | None:
        """The description of the oldest exception, which is the likely cause of the others."""
        return next(map(describe, self._errors.values()), None)

    def start(self) -> None:
        """Begin to collect."""
        if not _running:
            wait = partialmethod(_wait_and_receive, greenthread.GreenThread.wait)
            for (owner, name), hook in {
                **replacements(_note),
                (greenthread.GreenThread, "wait"): wait,
            }.items():
                _originals[owner, name] = getattr(owner, name)
                setattr(owner, name, hook)
        _running.append(self)

    def stop(self) -> None:
        """Stop collecting. This is safe in any state."""
        if self in _running:
            _running.remove(self)
        while _originals and not _running:
            (owner, name), original = _originals.popitem()
            setattr(owner, name, original)

    def add(self, error: BaseException) -> bool:
        """Keep an unexpected exception, and return whether it is the first with its description."""
        if len(self._errors) < _MAX_ERRORS:
            self._errors[id(error)] = error
        self._on_change()
        is_new = (text := describe(error)) not in self._printed
        self._printed.add(text)
        return is_new

    def forget(self, error: BaseException) -> None:
        """Learn that the code has received ``error`` after all."""
        self._errors.pop(id(error), None)


def _note(error: BaseException) -> bool:
    """Pass an exception to the collectors. Return whether to print it: a bug may be hit a thousand times."""
    if is_on_purpose(error):
        return True
    are_new = [collector.add(error) for collector in _running]
    return all(are_new)


def _wait_and_receive(thread: Any, wait: Callable[[Any], Any]) -> Any:
    try:
        return wait(thread)
    except BaseException as error:
        for collector in _running:
            collector.forget(error)
        raise
