"""This module lets green threads work with processes of the operating system, on real servers.

``subprocess`` and ``multiprocessing`` keep their own code, and only the system calls in which they wait are
replaced. eventlet's ``subprocess`` has other exceptions, buffers and encodings than the original.
"""
# ruff: noqa: SLF001 (the standard library has no public hooks for its waits)

import _multiprocessing  # type: ignore[import-not-found]
import _pyio  # type: ignore[import-not-found]
import builtins
import fcntl
import io
import os
import select
import selectors
import subprocess
from collections.abc import Callable
from functools import partial, update_wrapper, wraps
from types import ModuleType, SimpleNamespace
from typing import Any

import eventlet
from eventlet import hubs, patcher
from eventlet.green import os as green_os, time as green_time
from eventlet.greenio import GreenSocket
from eventlet.lock import Lock

from lab.pytest_plugin.runner import system_waits as waits


class _Replacement:
    """Like a built-in function, it is pickled by its name, and does not become a method in a class."""

    def __init__(self, module: ModuleType, name: str, call: waits.Call) -> None:
        original = getattr(module, name)
        update_wrapper(self, original, updated=())
        self.__module__ = module.__name__
        self._name = name
        self._call = partial(call, original)

    def __call__(self, *arguments: Any, **keywords: Any) -> Any:
        return self._call(*arguments, **keywords)

    def __reduce__(self) -> str:
        return self._name


def patch_waits(old_selectors: dict[str, Any], sleep: waits.Sleep) -> None:
    """Make the waits for other processes green.

    Args:
        old_selectors: What ``selectors`` had before eventlet patched it.
        sleep: Sleeps within a call that would block an eventlet program even if it monkey-patched.
    """
    _replace(os, partial(waits.wait_for_child, eventlet.sleep), "waitpid")
    _replace(os, lambda _: os.waitpid(-1, 0), "wait")
    _replace(os, partial(waits.wait_for_child, sleep), "wait3", "wait4", "waitid")
    _replace(os, partial(waits.system, sleep), "system")
    _replace(fcntl, partial(waits.lock_file, sleep), "flock", "lockf")
    _patch_pipes()
    _restore_pollers(old_selectors)
    _patch_subprocess()
    _patch_multiprocessing()


def _replace(module: ModuleType, call: waits.Call, *names: str) -> None:
    """Replace the named functions that this system has. ``call`` receives the original first."""
    for name in vars(module).keys() & names:
        setattr(module, name, _Replacement(module, name, call))


def _after(owner: type, name: str, action: Callable[[Any], object]) -> None:
    """Let a method without a result end with ``action``, which receives the object."""
    method = getattr(owner, name)

    @wraps(method)
    def call(self: Any, *arguments: Any, **keywords: Any) -> None:
        method(self, *arguments, **keywords)
        action(self)

    setattr(owner, name, call)


def _patch_pipes() -> None:
    _replace(os, waits.read, "read", "readinto")
    _replace(os, waits.write, "write")
    _replace(os, waits.open_descriptor, "open")
    os.supports_dir_fd.add(os.open)
    vars(green_os).update(__original_write__=os.write, __original_open__=os.open)  # for monkey_patch
    _replace(io, waits.open_file, "open")
    vars(builtins)["open"] = io.open
    # The copy of os escapes monkey_patch, whose os.write retries a broken pipe for ever.
    vars(_pyio).update(Lock=Lock, os=SimpleNamespace(**vars(os)))
    peek = _pyio.BufferedReader.peek
    _pyio.BufferedReader.peek = lambda file, _=0: peek(file)  # as in C, only an empty buffer is filled
    _after(_pyio.BufferedReader, "__init__", lambda file: setattr(file, "_read_lock", waits.ReadLock()))
    close = _pyio.BufferedReader.close
    _pyio.BufferedReader.close = lambda file: file._read_lock.close_when_free(partial(close, file))
    for name in "BufferedReader", "BufferedWriter", "TextIOWrapper":  # isinstance also asks __class__
        setattr(_pyio, name, type(name, (getattr(_pyio, name),), {"__class__": getattr(io, name)}))


def _restore_pollers(old_selectors: dict[str, Any]) -> None:
    for name, selector, unit_s in ("poll", "PollSelector", 0.001), ("epoll", "EpollSelector", 1):
        if selector in old_selectors:
            setattr(select, name, getattr(patcher.original("select"), name))
            _replace(select, partial(waits.Poller, unit_s), name)
            setattr(selectors, selector, old_selectors[selector])
            old_selectors[selector]._selector_cls = getattr(select, name)


def _patch_subprocess() -> None:
    def remove_buffers(command: Any) -> None:
        if command.stdin:  # a test may send bytes without a flush
            command.stdin.buffer_size = 0
        if patcher.is_monkey_patched("os"):  # the program expects eventlet's subprocess, which has none
            for name in "stdout", "stderr":
                if isinstance(output := getattr(command, name), _pyio.BufferedReader):
                    setattr(command, name, output.detach())

    vars(subprocess).update(io=_pyio, time=green_time, _CAN_USE_KQUEUE=False)  # eventlet removes kqueue
    patcher.already_patched["subprocess"] = True
    _after(subprocess.Popen, "__init__", remove_buffers)


def _patch_multiprocessing() -> None:
    def receive_message(green: Any, *arguments: Any) -> Any:
        if not green.act_non_blocking:
            hubs.trampoline(green, read=True, timeout=green.gettimeout(), timeout_exc=TimeoutError)
        return green.fd.recvmsg(*arguments)

    vars(_multiprocessing)["SemLock"] = waits.SemLock
    GreenSocket.sendmsg = lambda green, *arguments: green.fd.sendmsg(*arguments)
    GreenSocket.recvmsg = receive_message
    from multiprocessing import connection, queues  # the import looks for sendmsg

    pipe: Any = connection.Connection
    pipe._recv.__defaults__ = (os.read,)  # the module may have been imported before
    pipe._send.__defaults__ = (os.write,)
    _after(pipe, "__init__", lambda end: os.set_blocking(end.fileno(), True))  # green sockets do not block
    for queue in queues.Queue, queues.JoinableQueue:
        _after(queue, "put", lambda _: waits.pause(0))  # let the thread run that sends the item
