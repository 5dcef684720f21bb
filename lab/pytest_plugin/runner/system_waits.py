"""This module has versions of the waiting system calls that let other green threads run.

Each repeats a call that does not wait. eventlet's hub cannot watch a lock or a child, and it lets only one
thread wait for a descriptor. A function's first arguments include the call that it replaces.
"""

import _multiprocessing  # type: ignore[import-not-found]
import _pyio  # type: ignore[import-not-found]
import fcntl
import os
import stat
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from os import fstat, stat as stat_path, waitpid  # a test may replace them with mocks
from subprocess import Popen
from typing import Any, Self

import eventlet
from eventlet import hubs, patcher

from lab.pytest_plugin.imitated.process_threads import owner_of

Call = Callable[..., Any]
Sleep = Callable[[float], None]

_SELECT = patcher.original("select")
_SHORTEST_PAUSE_S = 0.001
_LONGEST_PAUSE_S = 0.01
_CLOSING_S = 1
_RECURSIVE = 0  # the kind of a multiprocessing.RLock


def pause(seconds: float, sleep: Sleep = eventlet.sleep) -> None:
    """Call ``sleep``, or block if the caller is the hub, as a signal handler can be."""
    is_in_hub = eventlet.getcurrent() is hubs.get_hub().greenlet
    (patcher.original("time").sleep if is_in_hub else sleep)(seconds)


def until(attempt: Callable[[], Any], timeout_s: float | None = None, sleep: Sleep = eventlet.sleep) -> Any:
    """Repeat an ``attempt`` until its result is true or the time is over. Return that result."""
    began_s = time.monotonic()
    while not (result := attempt()):
        waited_s = time.monotonic() - began_s
        if timeout_s is not None and waited_s >= timeout_s:
            pause(0)  # the caller may ask again and again
            break
        pause(min(_SHORTEST_PAUSE_S + waited_s / 10, _LONGEST_PAUSE_S), sleep)
    return result


# -- pipes --


def _can_block(descriptor: int) -> bool:
    return os.get_blocking(descriptor) and not stat.S_ISREG(fstat(descriptor).st_mode)


def _is_pipe(file: Any, folder: int | None = None) -> bool:
    with suppress(OSError, TypeError, ValueError):  # open reports it
        return stat.S_ISFIFO(stat_path(file, dir_fd=folder).st_mode)
    return False


def _wait_for(descriptor: int, event: int) -> None:
    poller = _SELECT.poll()
    poller.register(descriptor, event)
    until(partial(poller.poll, 0))


def read(original: Call, descriptor: int, wanted: Any) -> Any:
    """Do what ``os.read`` or ``os.readinto`` does."""
    if not (wanted and _can_block(descriptor)):
        return original(descriptor, wanted)
    copy = os.dup(descriptor)  # another thread may close the descriptor, and reuse its number
    try:
        _wait_for(copy, _SELECT.POLLIN)
        return original(copy, wanted)
    finally:
        os.close(copy)


def write(original: Call, descriptor: int, data: Any) -> Any:
    """Do what ``os.write`` does."""
    if not _can_block(descriptor):
        return original(descriptor, data)
    data = memoryview(data).tobytes()
    written = 0
    while written < len(data):
        _wait_for(descriptor, _SELECT.POLLOUT)
        written += original(descriptor, data[written : written + _SELECT.PIPE_BUF])  # more could block
    return written


def open_file(original: Call, file: Any, *arguments: Any, **keywords: Any) -> Any:
    """Do what ``open`` does. A pipe gets Python's own file classes, which call the functions of ``os``."""
    return (_pyio.open if _is_pipe(file) else original)(file, *arguments, **keywords)


def open_descriptor(original: Call, path: Any, *arguments: Any, **keywords: Any) -> Any:
    """Do what ``os.open`` does. Only a real thread can wait for the other end of a named pipe."""
    if not _is_pipe(path, keywords.get("dir_fd")):
        return original(path, *arguments, **keywords)
    outcomes = []

    def open_pipe() -> None:
        try:
            outcomes.append(original(path, *arguments, **keywords))
        except (OSError, TypeError) as error:
            outcomes.append(error)

    patcher.original("_thread").start_new_thread(open_pipe, ())
    [outcome] = until(lambda: outcomes)
    if isinstance(outcome, Exception):
        raise outcome
    return outcome


class ReadLock:
    """The lock of a pipe's buffer. It becomes free when the imitated process of its reader ends."""

    _reader: Any = None

    def __enter__(self) -> None:
        if not self._is_free():
            until(self._is_free)
        self._reader = eventlet.getcurrent()

    def __exit__(self, *_: object) -> None:
        self._reader = None

    def close_when_free(self, close: Call) -> None:
        """Call ``close`` after the current read. The caller waits briefly, as that read may depend on it."""
        if until(self._is_free, _CLOSING_S):
            close()
        else:
            eventlet.spawn_n(self.close_when_free, close)

    def _is_free(self) -> bool:
        if self._reader is None:
            return True
        process = owner_of(self._reader)
        return process is not None and process.has_ended


class Poller:
    """An object of ``select.poll`` or ``select.epoll``.

    Args:
        unit_s: The unit of its timeouts.
        original: Creates the real object from the other arguments.
    """

    def __init__(self, unit_s: float, original: Call, *arguments: Any, **keywords: Any) -> None:
        self._unit_s = unit_s
        self._poller = original(*arguments, **keywords)

    def poll(self, timeout: float | None = None, *arguments: Any, **keywords: Any) -> Any:
        """Return the descriptors that are ready, as soon as there is one or the ``timeout`` is over."""
        timeout_s = None if timeout is None or timeout < 0 else timeout * self._unit_s
        return until(partial(self._poller.poll, 0, *arguments, **keywords), timeout_s)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._poller, name)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._poller.close()


# -- children --


def wait_for_child(sleep: Sleep, original: Call, *arguments: Any, **keywords: Any) -> Any:
    """Do what ``os.waitpid``, ``wait3``, ``wait4`` or ``waitid`` does. Their last argument is the options."""
    *child, options = *arguments, *(keywords[name] for name in ("pid", "options") if name in keywords)
    if options & os.WNOHANG:
        return original(*child, options)

    def attempt() -> Any:
        ended = original(*child, options | os.WNOHANG)
        return ended if ended and ended[0] else None

    return until(attempt, sleep=sleep)


def system(sleep: Sleep, _: Call, command: Any) -> int:
    """Do what ``os.system`` does."""
    # Without cwd, Popen may pass os.environ, which lacks the variables of os.putenv.
    shell = Popen(os.fspath(command), shell=True, close_fds=False, cwd=".")
    status: int = wait_for_child(sleep, waitpid, shell.pid, 0)[1]
    shell.returncode = os.waitstatus_to_exitcode(status)
    return status


# -- locks --


def lock_file(sleep: Sleep, original: Call, file: Any, operation: int, *region: int) -> None:
    """Do what ``fcntl.flock`` or ``fcntl.lockf`` does."""

    def attempt() -> bool:
        with suppress(BlockingIOError):
            original(file, operation | fcntl.LOCK_NB, *region)
            return True
        return False

    if operation & (fcntl.LOCK_NB | fcntl.LOCK_UN):
        original(file, operation, *region)
    else:
        until(attempt, sleep=sleep)


class SemLock(_multiprocessing.SemLock):  # type: ignore[misc]
    """The base of all locks, events and queues of ``multiprocessing``."""

    _owner: object = None

    def acquire(self, block: bool = True, timeout: float | None = None) -> bool:
        """Return whether the caller has got the lock. With ``block``, try until the ``timeout``."""
        return bool(until(self._attempt, timeout)) if block else self._attempt()

    __enter__ = acquire

    def _attempt(self) -> bool:
        if self.kind == _RECURSIVE and self._is_mine() and self._owner is not eventlet.getcurrent():
            return False  # the C code takes all green threads for one
        self._owner = eventlet.getcurrent()
        return bool(super().acquire(False))
