"""This module keeps the meaning of a program's blocking calls when all its code runs in green threads.

With kazoo's default handler, watches and heartbeats have threads of their own, and go on while the program
sleeps or waits for a lock. If every client has the eventlet handler and the program does not monkey-patch,
such a call stops all clients, as it really does.
"""

import builtins
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any, NoReturn

import eventlet
from eventlet.lock import Lock
from eventlet.patcher import is_monkey_patched
from kazoo.retry import KazooRetry

from lab.pytest_plugin.imitated import process_threads
from lab.pytest_plugin.runner import green_threads

_TYPING_S = 5  # the simulated time for which input() waits
_PROCESS = "another process (subprocess, multiprocessing or os.fork)"
# What would escape from virtual time, by the name of Python's audit event.
_NOT_SIMULATED = {
    "socket.__new__": "a socket (the module socket or asyncio)",
    **dict.fromkeys(("subprocess.Popen", "os.fork", "os.posix_spawn", "os.system"), _PROCESS),
}
_HARMLESS_PROBE = "_has_ipv6"  # urllib3 opens a socket in this function when it is imported


class BlockingCalls:
    """Replaces ``time.sleep`` and makes ``threading`` green. Create it before the program is imported.

    Args:
        refuse: Ends the run with a message.
        is_simulated: Whether the process runs in virtual time.

    Attributes:
        is_simulated: The argument of that name.
        is_strict: Whether the program is running, so that calls which cannot be simulated are refused.
        has_processes: Whether the test has started a process. The test's own waits then stop nothing.
    """

    def __init__(self, refuse: Callable[[str], NoReturn], is_simulated: bool) -> None:
        self.refuse = refuse
        self.is_strict = False
        self.has_processes = False
        self._handlers: set[str] = set()
        self.is_simulated = is_simulated
        self._blocking_sleep = time.sleep
        self._blocking_input = input
        green_threads.patch_threads(is_simulated, self._sleep_in_system_call)
        self._guard_locks()
        time.sleep = self.sleep
        defaults = KazooRetry.__init__.__defaults__  # one of them is the original time.sleep
        KazooRetry.__init__.__defaults__ = tuple(time.sleep if callable(each) else each for each in defaults)

    @property
    def handlers(self) -> set[str]:
        """The kinds of handlers that the caller's clients have asked for: "threading", "eventlet"."""
        process = process_threads.current()
        return self._handlers if process is None else process.handlers

    def begin(self) -> None:
        """Note that the program starts now."""
        self.is_strict = True
        if self.is_simulated:
            vars(builtins)["input"] = self._input
            sys.addaudithook(self._audit)

    def refuse_in_simulation(self, feature: str) -> NoReturn:
        """End the run, because the program uses a ``feature`` that needs real servers."""
        self.refuse_in_imitation(f"the simulation does not support {feature}: use real servers")

    def refuse_in_imitation(self, message: str) -> NoReturn:
        """End the run with a ``message`` about something that would work in a real process."""
        if process_threads.current() is not None:
            message += " (on real servers, --zookeeper-processes real runs a script as a real process)"
        self.refuse(message)

    def _stops_all_clients(self) -> bool:
        """Return whether a blocking call would stop the thread in which all clients run."""
        if self.has_processes and process_threads.current() is None:
            return False
        return self.handlers == {"eventlet"} and green_threads.current_thread() is None

    def _block(self, seconds: float) -> None:
        process = process_threads.current()
        (self._blocking_sleep if process is None else process.block)(seconds)

    def sleep(self, seconds: Any) -> None:
        """Do what ``time.sleep`` would do in the program."""
        if seconds < 0:
            raise ValueError("sleep length must be non-negative")
        if self._stops_all_clients() and not is_monkey_patched("time"):
            self._block(seconds)
        else:
            eventlet.sleep(seconds)

    def _sleep_in_system_call(self, seconds: float) -> None:
        is_blocking = self._stops_all_clients() and not green_threads.programs_threads()
        (self._block if is_blocking else eventlet.sleep)(seconds)

    def _input(self, prompt: object = "") -> str:
        if not self._stops_all_clients():
            eventlet.sleep(_TYPING_S)
        return self._blocking_input(prompt)

    def _guard_locks(self) -> None:
        """Keep a wait from succeeding only because we have patched ``threading``, and the program has not."""
        calls = self

        class GuardedLock(Lock):  # type: ignore[misc]  # eventlet has no annotations
            def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
                if blocking and self.counter <= 0 and calls._nothing_can_release():
                    calls._wait_in_vain(timeout)
                    return False
                return bool(super().acquire(blocking, timeout))

        GuardedLock.__module__ = "threading"  # a multiprocessing.Manager pickles the class
        GuardedLock.__qualname__ = "Lock"
        vars(threading).update(Lock=GuardedLock, _allocate_lock=GuardedLock)  # events and queues use it too

    def _nothing_can_release(self) -> bool:
        is_blocking = self._stops_all_clients() and not is_monkey_patched("thread")
        return is_blocking and not green_threads.programs_threads()

    def _wait_in_vain(self, timeout: float | None) -> None:
        if timeout is None or timeout < 0:
            problem = "a wait on threading.Event, threading.Lock or queue.Queue stops all green threads"
            self.refuse(f"{problem}: use eventlet.Event, eventlet.Semaphore or eventlet.Queue")
        self._block(timeout)

    def _audit(self, event: str, _: object) -> None:
        if event in _NOT_SIMULATED and self.is_strict:
            callers = [frame.f_code.co_name for frame, _ in traceback.walk_stack(sys._getframe())]  # noqa: SLF001
            if _HARMLESS_PROBE not in callers:
                self.refuse_in_simulation(_NOT_SIMULATED[event])
