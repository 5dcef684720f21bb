"""This module limits a process that runs a submission, without charging it for a slow or stalled machine.

The limits need a POSIX system. Elsewhere only the limit on elapsed time applies, which gives no score.
"""

import atexit
import json
import os
import signal
import sys
import time
import traceback
from collections.abc import Callable, Collection
from contextlib import suppress
from types import FrameType
from typing import TextIO

from app.os_support import IS_POSIX
from app.project.subprocesses import signal_group

RUN_LIMITS = "_HOMEWORK_LIMITS"  # the seconds of blocking and of CPU time in a simulation or a demo
_CHECKS = 60  # so many checks must find the submission blocked
_IDLE_CPU_SHARE = 0.005
_PR_SET_DUMPABLE = 4


def blocked_message(seconds: float) -> str:
    """Return the feedback for a submission that has waited for so many seconds."""
    return f"Your code was blocked for {seconds:g} s. Does it wait for a lock, a thread or the network?"


def cpu_message(seconds: float) -> str:
    """Return the feedback for a submission that has used up so many seconds of CPU time."""
    return f"Your code did not finish within {seconds:g} s of CPU time. Does it have an infinite loop?"


def isolate_process(seconds: float) -> TextIO:
    """Limit this process's CPU time, memory and file size, and discard its stdout and stderr from now on.

    Args:
        seconds: The CPU time after which the process is killed, or 0 for no limit.

    Returns:
        A stream to the original stdout, for the results.
    """
    restart_cpu_limit(seconds)
    if IS_POSIX:
        import resource

        for limit, most in ((resource.RLIMIT_AS, 4 << 30), (resource.RLIMIT_FSIZE, 1 << 26)):
            with suppress(ValueError):  # a Mac may refuse, or there is a lower one already
                resource.setrlimit(limit, (most, most))
    sys.dont_write_bytecode = True  # leave no __pycache__ next to the submission
    results = os.fdopen(os.dup(1), "w", encoding="utf-8", errors="replace")
    for descriptor in (1, 2):  # the submission may print
        os.dup2(os.open(os.devnull, os.O_WRONLY), descriptor)
    return results


def restart_cpu_limit(seconds: float) -> None:
    """Let this process use so many more seconds of CPU time before it is killed."""
    if IS_POSIX:
        signal.setitimer(signal.ITIMER_PROF, seconds)


def hide_process() -> None:
    """On Linux, keep the user's other processes from opening this one's files and memory through /proc."""
    if sys.platform == "linux":
        import ctypes

        ctypes.CDLL(None).prctl(_PR_SET_DUMPABLE, 0, 0, 0, 0)


class BlockingWatch:
    """Notices that a submission's code stays blocked although its process is able to run.

    The checks run in a signal handler of the same process. A check counts only if it comes on time, so a
    process that is suspended, starved of CPU time or waiting for a disk is not taken for blocked.

    Args:
        seconds: How long the code may be blocked without a break.
        files: Returns the paths of the submission's files.
        on_blocked: Called when that time is over.
        on_check: Called at each check.

    Attributes:
        is_paused: Set it while the process waits for the grader.
    """

    def __init__(
        self,
        seconds: float,
        files: Callable[[], Collection[str]],
        on_blocked: Callable[[], object],
        on_check: Callable[[], object] = lambda: None,
    ) -> None:
        self._seconds, self._files, self._on_blocked, self._on_check = seconds, files, on_blocked, on_check
        self._interval_s = seconds / _CHECKS
        self._checks, self._cpu_s, self._checked_s = 0, 0.0, 0.0
        self.is_paused = False

    def start(self) -> None:
        """Begin the checks in this process."""
        if IS_POSIX:
            self.reset()
            signal.signal(signal.SIGALRM, self._check)
            signal.setitimer(signal.ITIMER_REAL, self._interval_s, self._interval_s)
            atexit.register(signal.setitimer, signal.ITIMER_REAL, 0)  # Python then drops the handler

    def reset(self) -> None:
        """Note that the submission has made progress."""
        self._checks = 0

    def _check(self, _: int, frame: FrameType | None) -> None:
        self._on_check()
        now_s = time.clock_gettime(time.CLOCK_MONOTONIC)  # a simulation replaces time.monotonic
        is_on_time, self._checked_s = now_s - self._checked_s < 1.5 * self._interval_s, now_s
        if not self._checks:
            self._cpu_s = time.process_time()
        files = self._files()
        is_inside = any(caller.f_code.co_filename in files for caller, _ in traceback.walk_stack(frame))
        # The checks themselves need some CPU time.
        is_idle = time.process_time() - self._cpu_s < max(_IDLE_CPU_SHARE * self._seconds, 0.05)
        self._checks = self._checks + is_on_time if is_inside and is_idle and not self.is_paused else 0
        if self._checks >= _CHECKS:
            self._on_blocked()


def limit_run(files: Callable[[], Collection[str]]) -> None:
    """Limit this process and its forks, if the grader has started it for a simulation or a demo.

    At a limit, the reason goes to stderr as JSON, and all processes of the run end.

    Args:
        files: Returns the paths of the submission's files.
    """
    if not IS_POSIX or RUN_LIMITS not in os.environ:
        return
    blocked_s, cpu_s = map(float, os.environ[RUN_LIMITS].split())

    def stop(reason: str) -> None:
        os.write(2, f"{json.dumps({'stopped': reason})}\n".encode())
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        signal_group(0, signal.SIGTERM)  # the grader has given the run a session of its own
        os._exit(1)

    def check_cpu() -> None:
        if time.process_time() > cpu_s:
            stop(cpu_message(cpu_s))

    watch = BlockingWatch(blocked_s, files, lambda: stop(blocked_message(blocked_s)), check_cpu)
    watch.start()
    os.register_at_fork(after_in_child=watch.start)
