"""This module gives each process the parts of a Python interpreter that a program takes for its own.

These are the arguments, the environment variables, the standard streams, the user's own modules, the threads,
the settings of ``logging``, and the functions that concern the whole process, such as ``os._exit``.
"""
# ruff: noqa: SLF001 (the standard library keeps the state of a process in private names)

import _thread
import atexit
import io
import logging
import os
import signal
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import thread as executors
from functools import cache, partial
from importlib.machinery import PathFinder
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any, NoReturn
from weakref import WeakKeyDictionary

import eventlet
from eventlet import patcher

from app.project.folders import TOP
from lab.pytest_plugin.imitated.process_loggers import separate_loggers
from lab.pytest_plugin.imitated.process_threads import ProcessThreads, current
from lab.pytest_plugin.imitated.process_variables import copy_variables
from lab.pytest_plugin.own_modules import is_installed
from lab.pytest_plugin.runner.blocking_calls import BlockingCalls

KILLED = -9
_FIRST_PID = 5_000_001  # above the largest id of a real process
_REAL_PID = os.getpid
_interpreters: dict[ProcessThreads | None, Interpreter] = {}


class _Screen(io.RawIOBase):
    def __init__(self, printed: bytearray) -> None:
        self._printed = printed

    def writable(self) -> bool:
        return True

    def write(self, data: Any) -> int:
        self._printed += data
        return len(data)


class _Keyboard(io.TextIOBase):
    """The input of a terminal at which nobody types."""

    def read(self, _: int | None = -1) -> Any:
        return eventlet.Event().wait()

    readline = read


class Interpreter:
    """The state of one process.

    Its methods whose names end in ``_call`` replace the library's functions.

    Args:
        threads: The process, which has not begun to run.
        blocking: The run's blocking calls.
        end: Ends the process with an exit status. It does not return to a thread of the process.

    Attributes:
        printed: The standard output and the standard error, in UTF-8.
        exit_functions: What the program has registered with ``atexit``, with the arguments.
        globals: The variables of the script.
    """

    def __init__(self, threads: ProcessThreads, blocking: BlockingCalls, end: Callable[[int], None]) -> None:
        _install()
        self.printed = bytearray()
        self.exit_functions: list[partial[Any]] = []
        self.globals: dict[str, Any] = {}
        self._values = threads.values
        self._blocking = blocking
        self._end = end
        self._pid = _FIRST_PID + len(_interpreters)
        self._signal_handlers: dict[int, Any] = {signal.SIGINT: signal.default_int_handler}
        self._own_packages: set[str] = set()
        self._main_has_ended = eventlet.Event()
        # A stream that is collected closes its buffer, which the program may have wrapped in another stream.
        self._stdout = self._new_stream()
        self._stderr = self._new_stream()
        _interpreters[threads] = self

        self._own(sys, argv=list(sys.argv), path=list(sys.path), excepthook=sys.__excepthook__)
        self._own(sys, stdin=_Keyboard(), stdout=self._stdout, stderr=self._stderr)
        copy_variables(self._values, can_have_children=not blocking.is_simulated)
        self._own(time, sleep=time.sleep)
        self._own(patcher, already_patched=dict(patcher.already_patched))
        self._own(logging, _handlerList=[])  # logging.config closes these handlers
        self._own(logging.root, handlers=[], level=logging.WARNING)
        self._own(logging.root.manager, _disable=logging.NOTSET)
        self._own(threading, _active={}, _main_thread=None)
        self._own(executors, _threads_queues=WeakKeyDictionary(), _shutdown=False)
        self._own(executors, _global_shutdown_lock=threading.Lock())

    def load(self, script: Path, argv: list[str]) -> None:
        """Prepare what ``python SCRIPT`` would, before the process begins to run."""
        folder = script.resolve().parent
        main = ModuleType("__main__")
        main.__file__ = str(script)
        self.globals = vars(main)
        self._own(sys, argv=argv, path=[str(folder), *sys.path])
        # The script does not inherit the test's monkey patches.
        self._own(time, sleep=self._blocking.sleep)
        patched = {name: True for name in patcher.already_patched if name not in ("time", "thread")}
        self._own(patcher, already_patched=patched)
        self._own_packages = _packages_in(folder)
        for name in sys.modules:
            if name.partition(".")[0] in self._own_packages:
                self._values.add(sys.modules, name)
        self._values.add(sys.modules, "__main__", main)

    def become_main_thread(self) -> None:
        """Let ``threading`` take the caller for the main thread."""
        main: Any = threading.Thread(name="MainThread", daemon=False)
        main._ident = threading.get_ident()
        main._started.set()
        main.is_alive = lambda: not self._main_has_ended.ready()
        main.join = self._main_has_ended.wait
        vars(threading)["_active"][main.ident] = vars(threading)["_main_thread"] = main

    def end_main_thread(self) -> None:
        """Let the other threads see that the program's last line has run."""
        self._main_has_ended.send()

    def _own(self, holder: object, **values: Any) -> None:
        for name, value in values.items():
            self._values.add(vars(holder), name, value)

    def _new_stream(self) -> io.TextIOWrapper:
        screen: Any = _Screen(self.printed)
        return io.TextIOWrapper(screen, "utf-8", "backslashreplace", newline="\n", write_through=True)

    def _register_call(self, function: Any, /, *arguments: Any, **keywords: Any) -> Any:
        self.exit_functions.append(partial(function, *arguments, **keywords))
        return function

    def _unregister_call(self, function: Any) -> None:
        self.exit_functions[:] = [each for each in self.exit_functions if each.func != function]

    def _exit_call(self, status: int) -> None:
        self._end(status & 0xFF)

    def _getpid_call(self) -> int:
        return self._pid

    def _signal_call(self, number: int, handler: Any) -> Any:
        before = self._getsignal_call(number)
        self._signal_handlers[number] = handler
        return before

    def _getsignal_call(self, number: int) -> Any:
        return self._signal_handlers.get(number, signal.SIG_DFL)

    def _pause_call(self) -> None:
        eventlet.Event().wait()

    def _raise_signal_call(self, number: int) -> None:
        if number not in (-KILLED, signal.SIGTERM) or self._getsignal_call(number) != signal.SIG_DFL:
            self._refuse_signal_call()
        self._end(-number)

    def _refuse_signal_call(self, *_: object) -> NoReturn:
        problem = "an imitated process cannot receive a signal"
        self._blocking.refuse_in_imitation(f"{problem}: use threading.Event, threading.Timer or os._exit")


def _packages_in(folder: Path) -> set[str]:
    """Return the names that a script imports from its own ``folder``."""
    names = set()
    for entry in folder.iterdir():
        if entry.suffix == ".py" or os.path.isfile(entry / "__init__.py"):  # noqa: PTH113 (it never raises)
            names.add(entry.stem)
        elif entry.name.isidentifier() and entry.is_dir():  # any other package of this name comes first
            found = PathFinder.find_spec(entry.name)
            if found is None or found.origin is None:
                names.add(entry.name)
    return names - sys.stdlib_module_names - ({"app", "lab"} if folder == TOP else set())


def _note_import(name: str, *_: object) -> None:
    interpreter = _interpreters.get(current())
    if interpreter is None or not interpreter.globals:  # a function shares all modules with the test
        return
    if "." not in name and _is_users_module(name):
        interpreter._own_packages.add(name)
    if name.partition(".")[0] in interpreter._own_packages:
        interpreter._values.detach(sys.modules, name)


def _is_users_module(name: str) -> bool:
    """Return whether ``sys.path`` leads to a module or a package of this name that is not a library."""
    found = None if name in sys.stdlib_module_names else PathFinder.find_spec(name)
    places = [*(found.submodule_search_locations or [str(found.origin)])] if found else []
    return bool(places) and not any(map(is_installed, places))


@cache
def _install() -> None:
    pid = _REAL_PID()

    def replace(module: ModuleType, name: str, method: Callable[..., Any]) -> None:
        def call(*arguments: Any, **keywords: Any) -> Any:
            if (interpreter := _interpreters.get(current())) is None or _REAL_PID() != pid:  # after a fork
                return shared(*arguments, **keywords)
            return method(interpreter, *arguments, **keywords)

        if hasattr(module, name):  # Windows lacks some
            shared = getattr(module, name)
            setattr(module, name, call)

    def kill(interpreter: Interpreter, target: int, number: int) -> None:
        if target == interpreter._pid:
            interpreter._raise_signal_call(number)
        elif target >= _FIRST_PID:
            interpreter._refuse_signal_call()
        else:
            real_kill(target, number)

    def monkey_patch(_: Interpreter, **modules: bool) -> None:
        threads = vars(threading)["_active"]
        real_patch(**modules)
        vars(threading)["_active"] = threads  # eventlet has put a shared dictionary there

    def shut_down_logging(_: Interpreter, handlerList: object = None) -> None:  # noqa: N803
        # The original's default argument is the test's list of handlers.
        real_shutdown(vars(logging)["_handlerList"] if handlerList is None else handlerList)

    real_kill = os.kill
    real_shutdown: Callable[[Any], None] = logging.shutdown
    real_patch = patcher.monkey_patch
    replace(eventlet, "monkey_patch", monkey_patch)
    replace(patcher, "monkey_patch", monkey_patch)
    replace(logging, "shutdown", shut_down_logging)
    replace(os, "kill", kill)
    replace(os, "_exit", Interpreter._exit_call)
    replace(os, "getpid", Interpreter._getpid_call)
    replace(atexit, "register", Interpreter._register_call)
    replace(atexit, "unregister", Interpreter._unregister_call)
    replace(signal, "signal", Interpreter._signal_call)
    replace(signal, "getsignal", Interpreter._getsignal_call)
    replace(signal, "pause", Interpreter._pause_call)
    replace(signal, "raise_signal", Interpreter._raise_signal_call)
    replace(_thread, "interrupt_main", Interpreter._refuse_signal_call)
    replace(signal, "alarm", Interpreter._refuse_signal_call)
    replace(signal, "setitimer", Interpreter._refuse_signal_call)
    sys.meta_path.insert(0, SimpleNamespace(find_spec=_note_import))
    separate_loggers()
