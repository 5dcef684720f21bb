"""This module runs a program of ``zookeeper.start`` as a group of green threads."""

import io
import random
import sys
import traceback
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from types import CodeType
from typing import Any

import eventlet

from app.checker.history import Recorder
from lab.pytest_plugin.deferred_code import call_plainly
from lab.pytest_plugin.failures import Failures
from lab.pytest_plugin.imitated import process_threads
from lab.pytest_plugin.imitated.process_interpreter import KILLED, Interpreter
from lab.pytest_plugin.processes import Process
from lab.pytest_plugin.runner.blocking_calls import BlockingCalls
from lab.pytest_plugin.runner.green_threads import join_threads

# After SIGCONT, the program and kazoo's threads race. A seed chooses one of these delays for the program.
_WAKING_DELAYS_S = (0, 0, 0.001, 0.01)


@cache  # a test often starts several copies of a script
def _compiled(source: bytes, script: Path) -> CodeType:
    return compile(source, script, "exec", dont_inherit=True)


class ImitatedProcess(Process):
    """A script or a function that shares the test's interpreter.

    Args:
        name: The process's name in messages and in the replay.
        seed: The run's seed.
        blocking: The run's blocking calls.
        failures: The run's failures.
        recorder: Records the faults.
    """

    def __init__(
        self, name: str, seed: int, blocking: BlockingCalls, failures: Failures, recorder: Recorder
    ) -> None:
        process_threads.install()
        super().__init__(name, failures, recorder)
        self._choose = random.Random(f"{name} {seed}")
        self._interpreter = Interpreter(self._threads, blocking, self._end)

    def _printed(self) -> bytearray:
        return self._interpreter.printed

    def _pause(self) -> None:
        self._threads.pause()

    def _resume(self) -> None:
        self._threads.resume(self._choose.choice(_WAKING_DELAYS_S))

    def _kill(self) -> None:
        self._stop(KILLED)

    def _close(self) -> None:
        self._stop(0)

    def _hold_connection(self) -> None:
        self._hold_caller()

    def _stop(self, status: int) -> None:
        if not self._threads.has_ended:
            self._threads.end()
            self._status.send(status)

    def _end(self, status: int) -> None:
        self._stop(status)
        self._hold_caller()

    def _start(self, program: Path | Callable[..., Any], arguments: Sequence[Any]) -> None:
        if isinstance(program, Path):
            self._interpreter.load(program, [str(program), *map(str, arguments)])
            call = partial(self._run_script, program)
        else:
            call = partial(call_plainly, program, *arguments)
        self._is_waiting_to_begin = True
        with process_threads.belonging_to(self._threads):
            self._threads.main = eventlet.spawn(self._run, call)

    def _run_script(self, script: Path) -> None:
        code = _compiled(script.read_bytes(), script)
        exec(code, self._interpreter.globals)  # runpy would change sys.modules for all processes

    def _run(self, program: Callable[[], Any]) -> None:
        """Run the program, and then do what Python does before it exits."""
        self._is_waiting_to_begin = False
        self._interpreter.become_main_thread()
        status = self._status_of(program)
        self._interpreter.end_main_thread()
        self._status_of(join_threads)
        while self._interpreter.exit_functions:
            self._status_of(self._interpreter.exit_functions.pop())
        for value in [*self._interpreter.globals.values(), sys.stdout, sys.stderr]:
            if issubclass(type(value), io.IOBase):
                with suppress(OSError, ValueError):
                    value.flush()
        self._stop(status)

    def _status_of(self, call: Callable[[], Any]) -> int:
        try:
            call()
        except SystemExit as request:
            if request.code is None or isinstance(request.code, int):
                return (request.code or 0) & 0xFF
            print(request.code, file=sys.stderr)
            return 1
        except BaseException as error:  # noqa: BLE001 (it fails the test)
            frames = error.__traceback__
            while frames and (
                frames.tb_frame.f_globals is globals() or frames.tb_frame.f_code is call_plainly.__code__
            ):
                frames = frames.tb_next
            traceback.print_exception(type(error), error, frames)
            self._has_raised = True
            self._failures.add(error)
            return 1
        return 0
