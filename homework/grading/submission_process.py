"""This module runs a submission in a process of its own, which only answers the calls of the test cases."""

import multiprocessing
import os
import signal
import sys
import time
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import partial
from importlib import import_module
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any, NamedTuple

from app.os_support import IS_POSIX
from homework.grading.process_limits import (
    BlockingWatch,
    blocked_message,
    cpu_message,
    isolate_process,
    restart_cpu_limit,
)
from homework.grading.remote import PatchWatch, Peer
from homework.grading.submission import delegates, loaded_files
from homework.grading.trial import Trial

_PROCESSES: Any = multiprocessing.get_context("fork" if IS_POSIX else "spawn")
_MAX_MESSAGE_BYTES = 1 << 27  # printed text reads as a greater length
_POLL_S = 0.2
_EXIT_S = 60.0
_BLOCKED = 113  # the exit status
_SIGKILL, _SIGPROF = -9, -27  # Windows has no names for them
# Messages cost CPU time too. The submission gets a fixed estimate of that time back, up to a limit.
_MESSAGE_S, _REFUND_EVERY = 0.001, 100
_MAX_REFUNDED = 2000  # messages during one call, so that an endless loop of callbacks ends soon


class Limits(NamedTuple):
    """The limits for one function's test cases.

    Attributes:
        cpu_s: The submission's CPU time.
        blocked_s: How long the submission may stay blocked.
    """

    cpu_s: float
    blocked_s: float


class SubmissionProcess:
    """The judge's end of the connection to a new process for a submission.

    Args:
        name: The name of the assignment.
        file: The submission.
        limits: The limits of the process.
        private: The judge's file descriptors, which the process must not inherit.
        patches: Tells the process what the test cases patch or seed.

    Attributes:
        trial: A proxy for the process's :class:`Trial`. It raises ``Disconnected`` if the process is lost.
    """

    def __init__(
        self, name: str, file: Path, limits: Limits, private: Collection[int], patches: PatchWatch
    ) -> None:
        self._limits, self._has_ended = limits, False
        self._connection, theirs = _PROCESSES.Pipe()
        inherited = [*private, self._connection.fileno()] if IS_POSIX else []
        arguments = theirs, name, file, limits, list(sys.modules), inherited
        self._process = _PROCESSES.Process(target=_answer_calls, args=arguments)
        self._process.start()
        theirs.close()
        peer = Peer(self)
        self.trial, call_function = peer.offered()
        peer.before_request = partial(patches.pass_on, call_function)
        delegates[:] = [call_function]

    def send(self, data: bytes) -> None:
        """Send one message."""
        try:
            self._connection.send_bytes(data)
        except ConnectionError:
            self._has_ended = True
            raise

    def receive(self) -> bytes:
        """Wait for the next message. The process's own limits and the grader's time limit end the wait."""
        try:
            while not self._connection.poll(_POLL_S):
                if not self._process.is_alive():  # a process that it has started may keep the connection open
                    raise EOFError
            data: bytes = self._connection.recv_bytes(_MAX_MESSAGE_BYTES)
        except EOFError, ConnectionError:
            self._has_ended = True
            raise
        return data

    def end(self) -> str:
        """End the process. If the connection was lost, the result explains why."""
        if self._has_ended:
            self._process.join(_EXIT_S)
        status = self._process.exitcode if self._has_ended else None
        self._process.kill()
        self._process.join(_EXIT_S)
        self._connection.close()
        return {
            None: "Your code disturbed its connection to the grader, or returned too much data.",
            _BLOCKED: blocked_message(self._limits.blocked_s),
            _SIGKILL: "Your code was killed, probably because it used too much memory.",
            _SIGPROF: cpu_message(self._limits.cpu_s),
        }.get(status, f"Your code ended its process with exit status {status}.")


class _ToTheJudge:
    """The submission's end of the connection, which also keeps the process's limits."""

    def __init__(self, connection: Connection, limits: Limits) -> None:
        self._connection, self._limits = connection, limits
        self._messages, self._refunded_until, self._pid = 0, 0, os.getpid()
        self._watch = BlockingWatch(limits.blocked_s, loaded_files, partial(os._exit, _BLOCKED))
        self._watch.start()

    def send(self, data: bytes) -> None:
        if os.getpid() != self._pid:  # the submission has forked
            os._exit(0)
        self._watch.is_paused = True
        self._connection.send_bytes(data)

    def receive(self) -> bytes:
        data = self._connection.recv_bytes()
        self._watch.reset()
        self._watch.is_paused = False
        self._messages += 1
        if self._messages <= self._refunded_until and not self._messages % _REFUND_EVERY:
            _refund(_REFUND_EVERY * _MESSAGE_S)
        return data

    def begin_call(self) -> None:
        self._refunded_until = self._messages + _MAX_REFUNDED


def _refund(seconds: float) -> None:
    if IS_POSIX:
        signal.setitimer(signal.ITIMER_PROF, signal.getitimer(signal.ITIMER_PROF)[0] + seconds)


def _call_function(module: str, name: str, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a helper for the test cases. They may load the file very often, so its CPU time is refunded."""
    function: Callable[..., Any] = getattr(import_module(module), name)
    began_s, profile = time.process_time(), sys.getprofile()
    sys.setprofile(None)
    try:
        return function(*arguments, **keywords)
    finally:
        sys.setprofile(profile)
        _refund(time.process_time() - began_s)


def _answer_calls(
    connection: Connection, name: str, file: Path, limits: Limits, modules: list[str], inherited: list[int]
) -> None:
    for descriptor in inherited:
        os.close(descriptor)
    delegates.clear()
    if IS_POSIX:
        signal.signal(signal.SIGPROF, signal.SIG_DFL)
    isolate_process(limits.cpu_s).close()
    channel = _ToTheJudge(connection, limits)
    with suppress(BaseException):  # the judge is gone, or a result cannot be sent
        trial = Trial(name, file, partial(restart_cpu_limit, limits.cpu_s))
        Peer(channel, modules).offer((trial, _call_function), channel.begin_call)
    os._exit(1)  # do not wait for threads that the submission has started
