"""This module defines the object that ``zookeeper.start`` returns: a program that can crash and pause."""

import inspect
import os
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import eventlet
import pytest
from kazoo.client import KazooClient

from app.checker.history import Recorder
from app.trace import hooks
from lab.pytest_plugin.failures import Failures
from lab.pytest_plugin.imitated import process_threads
from lab.pytest_plugin.imitated.process_interpreter import KILLED

Program = str | os.PathLike[str] | Callable[..., Any]
_LONGEST_QUOTE = 200
_LONGEST_NAME = 24
_MOST_REPORTED_LINES = 40


class Process(ABC):
    """A script or a function that runs in the background. ``zookeeper.start`` creates it.

    Attributes:
        clients: The kazoo clients that the process has created, oldest first.
    """

    def __init__(self, name: str, failures: Failures, recorder: Recorder) -> None:
        self.clients: list[KazooClient] = []
        self._name = name
        self._failures = failures
        self._recorder = recorder
        self._threads = process_threads.ProcessThreads(name)
        self._is_end_known = False  # whether the test has crashed it, or has received its status
        self._is_cleaning_up = False  # whether the test has ended, so that a needless call is no mistake
        self._has_raised = False
        self._is_waiting_to_begin = False
        self._status = eventlet.Event()
        self._armed: list[tuple[str, str]] = []  # each fault that waits for a write, and its path
        self._participants: list[str] = []  # the names of its clients in the replay
        self._unrecorded: list[tuple[str, str]] = []

    def __repr__(self) -> str:
        return f"<process {self._name}>"

    @property
    def output(self) -> str:
        """What the process has printed so far, to its standard output and its standard error."""
        return self._printed().decode(errors="replace")

    def crash(self, *, after_write: str | None = None) -> None:
        """End the process as SIGKILL does. Its sessions last until they expire.

        Args:
            after_write: Return at once, and crash the process right after its next write to a path that
                begins with this text. The test fails if the process makes no such write.
        """
        self._inject("crash", after_write)

    def pause(self, *, after_write: str | None = None) -> None:
        """Stop all threads of the process, including its heartbeats, as SIGSTOP does.

        Args:
            after_write: Return at once, and pause the process right after its next write to a path that
                begins with this text. The test fails if the process makes no such write.
        """
        self._inject("pause", after_write)

    def resume(self) -> None:
        """Let the paused process continue, as SIGCONT does."""
        if not self._is_alive("resume"):
            return
        if not self._threads.is_paused:
            self._misused(f"{self._name} cannot resume, because it is not paused{self._waiting_for_write()}")
            return
        self._resume()
        self._record("resume")
        for event, name in self._unrecorded:
            self._recorder.fault(event, name)
        self._unrecorded.clear()

    def wait(self) -> int:
        """Wait until the process has ended, and return its exit status. It is -9 after a crash."""
        status = int(self._status.wait())
        self._is_end_known = True
        return status

    def _waiting_for_write(self) -> str:
        paths = [path for fault, path in self._armed if fault == "pause"]
        return f": it has not yet written below {paths[0]}" if paths else ""

    def _misused(self, message: str) -> None:
        if not self._is_cleaning_up:
            pytest.fail(message)

    def _is_alive(self, action: str) -> bool:
        if self._threads.has_ended:
            self._misused(
                f"{self._name} cannot {action}, because it has ended with the status {self._status.wait()}: "
                "remove this call, or move it after a fixture's yield if it is a clean-up"
            )
        return not self._threads.has_ended

    def _inject(self, fault: str, path: str | None) -> None:
        if not self._is_alive(fault):
            return
        if path is not None:
            if not (isinstance(path, str) and path.startswith("/")):
                pytest.fail(f"after_write={path!r} is not a znode's path: pass a text that begins with /")
            self._armed.append((fault, path))
            return
        if fault == "pause" and self._threads.is_paused:
            self._misused(f"{self._name} is already paused: call resume() first")
            return
        self._strike(fault)
        self._hold_caller()

    def _strike(self, fault: str) -> None:
        self._record(fault)
        if fault == "pause":
            self._pause()
        else:
            self._is_end_known = True
            self._kill()

    def _after_write(self, paths: Sequence[str]) -> None:
        """Inject the first fault that waits for a write to one of these ``paths``."""
        for fault, beginning in self._armed:
            if any(path.startswith(beginning) for path in paths):
                self._armed.remove((fault, beginning))
                self._strike(fault)
                return

    def _hold_caller(self) -> None:
        if process_threads.current() is self._threads:
            self._threads.wait_while_held()

    def _join_replay(self, name: str) -> None:
        if name not in self._participants:
            self._participants.append(name)
            hooks.add_participant(name)

    def _record(self, event: str) -> None:
        if not self._participants:
            self._join_replay(self._name)
        for name in self._participants:
            self._recorder.fault(event, name)

    def _record_link(self, event: str, name: str) -> None:
        """Record a fault of a link when the process can notice it. In a trace, healing would end a pause."""
        if self._threads.is_stopped:
            self._unrecorded.append((event, name))
        else:
            self._recorder.fault(event, name)

    def _report(self) -> tuple[str, str]:
        """Return the title and the text of the process's section in a failure's report."""
        lines = self.output.splitlines()
        if (omitted := len(lines) - _MOST_REPORTED_LINES) > 0:
            lines[:omitted] = [f"({omitted} earlier lines are in process.output)"]
        state = "paused" if self._threads.is_paused else "running"
        if self._threads.has_ended:
            status = self._status.wait()
            state = "crashed" if status == KILLED else f"exit status {status}"
        return f"output of {self._name} ({state})", "\n".join(lines) or "(nothing)"

    def _unnoticed_exit(self) -> str:
        """Return a sentence if the process has ended with an error of which the test knows nothing."""
        is_known = self._is_end_known or self._has_raised
        if is_known or not self._threads.has_ended or not (status := self._status.wait()):
            return ""
        sentence = f"the process {self._name} has exited with the status {status}"
        last_line = self.output.strip().rpartition("\n")[2][:_LONGEST_QUOTE]
        return f"{sentence}, after it printed {last_line!r}" if last_line else sentence

    @abstractmethod
    def _start(self, program: Path | Callable[..., Any], arguments: Sequence[Any]) -> None:
        """Let the program begin when the test next waits."""

    @abstractmethod
    def _printed(self) -> bytes | bytearray:
        """Return the output so far."""

    @abstractmethod
    def _pause(self) -> None:
        """Do what SIGSTOP does."""

    @abstractmethod
    def _resume(self) -> None:
        """Do what SIGCONT does."""

    @abstractmethod
    def _kill(self) -> None:
        """Do what SIGKILL does."""

    @abstractmethod
    def _close(self) -> None:
        """End the process, because the test has ended."""

    @abstractmethod
    def _hold_connection(self) -> None:
        """Let the thread that has a reply for the process wait until the process may run."""


def find_program(program: Program, arguments: Sequence[Any], test_folder: Path) -> Path | Callable[..., Any]:
    """Return the function, or the absolute path of the script. Fail the test if it cannot be started."""
    if callable(program):
        kinds = (inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction)
        if any(is_kind(program) for is_kind in kinds):
            pytest.fail("a call of this function would not run it: start one without async and yield")
        try:
            with suppress(ValueError):  # some built-in functions have no signature
                inspect.signature(program, follow_wrapped=False).bind(*arguments)
        except TypeError as error:
            problem = (
                f"{getattr(program, '__name__', program)} cannot be called with these arguments ({error})"
            )
        else:
            return program
        pytest.fail(f"{problem}: pass them after the function")
    if not isinstance(program, str | os.PathLike):
        pytest.fail(f"{program!r} cannot be started: pass a script's path, or a function without calling it")
    for argument in arguments:
        if not isinstance(argument, str | os.PathLike | int | float):
            pytest.fail(f"a script cannot receive {argument!r}: pass texts, numbers or paths")
    folders = dict.fromkeys((Path.cwd(), test_folder))
    for folder in folders:
        if (folder / program).is_file():
            return folder / program
    places = "" if Path(program).is_absolute() else f" in {' or '.join(map(str, folders))}"
    pytest.fail(f"there is no script {os.fspath(program)!r}{places}: pass its path, and then each argument")


def process_name(program: Path | Callable[..., Any], arguments: Sequence[Any], taken: Sequence[str]) -> str:
    """Return a name such as "roles backup" that is not ``taken``."""
    words = [program.stem if isinstance(program, Path) else getattr(program, "__name__", "process")]
    words += [str(each) for each in arguments if isinstance(each, str | int)]
    while len(words) > 1 and len(" ".join(words)) > _LONGEST_NAME:
        words.remove(max(words[1:], key=len))
    name = " ".join(words).replace("<lambda>", "process")
    candidates = [name, *(f"{name} #{number}" for number in range(2, len(taken) + 2))]
    return next(each for each in candidates if each not in taken)
