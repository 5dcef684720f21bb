"""This module is the worker's side of app.jobs.execution.fork_server: it starts and ends job processes."""

import logging
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from contextlib import ExitStack, suppress
from typing import IO, Any

import eventlet
from eventlet import greenio, semaphore

from app import jobs
from app.jobs.execution import message_framing
from app.jobs.execution.calls import Call, JobProcessLost
from app.os_support import proxy_setting, python_path
from app.project import subprocesses
from app.project.folders import TOP

log = logging.getLogger(__name__)

_START_TIMEOUT_S = 60.0  # the imports take several seconds on a busy machine
_EXIT_TIMEOUT_S = 5.0  # wait after SIGKILL: the kernel may have to free several hundred MiB
_GRACE_S = 1.0  # for a job's children to exit after SIGTERM
_POLL_S = 0.005
_MAX_REPLY_BYTES = 16  # the server sends only a word or a number
_ENVIRONMENT = {
    # Each numpy thread would take memory, a fork has none of them, and no job multiplies matrices.
    "OPENBLAS_NUM_THREADS": "1",
    "OMP_NUM_THREADS": "1",
    # A job's own child inherits this and prints slowly, unless it gets an empty value.
    "PYTHONUNBUFFERED": "1",  # the process is killed, which would lose a job's prints
}
# The tracker would call it a leak when it removes the semaphores of a killed job process.
_QUIET_TRACKER = "-Wignore:::multiprocessing.resource_tracker"


class ForkServer:
    """A child process that has imported the libraries but no job, and that forks the job processes.

    Args:
        memory_bytes: The memory limit of each job process.

    Raises:
        OSError: The process cannot be started.
    """

    def __init__(self, memory_bytes: int) -> None:
        ours, theirs = socket.socketpair()
        arguments = [str(theirs.fileno()), str(memory_bytes), *list(jobs.__path__)[1:]]
        proxies = proxy_setting(sys.platform, os.environ)
        with theirs, ExitStack() as on_error:
            on_error.enter_context(ours)
            self._process = subprocesses.start(
                [sys.executable, _QUIET_TRACKER, "-m", "app.jobs", *arguments],
                own_session=True,  # it must outlive a kill of the worker's process group, to clean up
                env={**os.environ, **_ENVIRONMENT, **proxies, "PYTHONPATH": python_path(TOP)},
                pass_fds=[theirs.fileno()],
                stdin=subprocess.DEVNULL,
                stdout=2,  # a job's output goes to the log
            )
            on_error.pop_all()
        self._socket: Any = greenio.GreenSocket(ours)
        self._has_forked = False

    @property
    def is_running(self) -> bool:
        """Whether the server has not exited."""
        return self._process.poll() is None

    def wait_until_ready(self) -> None:
        """Wait until the server has imported the libraries. Raises JobProcessLost."""
        self._reply()

    def fork(self) -> Fork:
        """Return a new job process. The previous one must have been ended.

        Raises:
            JobProcessLost: The server has died or does not respond.
            OSError: The machine lacks a resource.
        """
        self._has_forked = True
        # macOS loses a descriptor that is closed before it has arrived, so theirs stay open until the reply.
        with ExitStack() as theirs, ExitStack() as on_error:
            folder = tempfile.mkdtemp(prefix="job-")
            on_error.callback(shutil.rmtree, folder, ignore_errors=True)
            pairs = []
            for _ in range(2):
                ours, other = socket.socketpair()
                pairs.append((on_error.enter_context(ours), theirs.enter_context(other)))
            with suppress(ConnectionError):  # the missing reply tells why
                for _, other in pairs:
                    message_framing.send(self._socket, os.fsencode(folder), other)
            if (pid := int(self._reply())) < 0:
                raise OSError(-pid, os.strerror(-pid))
            on_error.pop_all()
        return Fork(pid, folder, *(greenio.GreenSocket(ours) for ours, _ in pairs))

    def kill(self) -> None:
        """Kill the server. End its job process first."""
        try:
            # The server may still be cleaning up for another green thread. It then exits by itself.
            if self._has_forked:
                with suppress(OSError):
                    self._socket.shutdown(socket.SHUT_RDWR)
                self._wait()
        finally:
            self._kill_at_once()

    def _kill_at_once(self) -> None:
        with suppress(PermissionError):  # macOS reports this for a process that has just exited
            self._process.kill()
        try:
            self._wait()
        finally:
            self._socket.close()

    def _reply(self) -> bytes:
        try:
            with eventlet.Timeout(_START_TIMEOUT_S, TimeoutError):
                return message_framing.receive(self._socket, _MAX_REPLY_BYTES)
        except OSError, EOFError:
            self._wait()
            self._kill_at_once()
            raise JobProcessLost(
                f"the job's process {_describe(self._process.poll())} at its start"
            ) from None
        except BaseException:
            self.kill()  # the next request would get this reply
            raise

    def _wait(self) -> None:
        with eventlet.Timeout(_EXIT_TIMEOUT_S, False):
            while self.is_running:
                eventlet.sleep(_POLL_S)


class Fork:
    """One job process, with its temporary folder and the green sockets for its calls and its lifeline.

    Attributes:
        pid: The id of the process and of its process group.
    """

    def __init__(self, pid: int, folder: str, calls: Any, lifeline: Any) -> None:
        self.pid = pid
        self._folder, self._calls, self._lifeline = folder, calls, lifeline
        self._status: int | None = None
        self._waiting = semaphore.Semaphore()  # only one green thread may read a socket

    @property
    def is_running(self) -> bool:
        """Whether the process and its server are still there."""
        try:
            self._lifeline.fd.recv(1, socket.MSG_PEEK)
        except BlockingIOError:
            return True
        return False

    def request(self, call: Call[Any], file: IO[bytes] | None) -> bytes:
        """Send a call and return the response. Raises OSError, EOFError or ValueError."""
        token = os.urandom(message_framing.TOKEN_BYTES)
        request = f"{type(call).__name__}\n{call.model_dump_json()}".encode()
        message_framing.send(self._calls, token + request, file)
        response = message_framing.receive(self._calls, message_framing.MAX_RESPONSE_BYTES)
        if not response.startswith(token):
            raise ValueError("the response does not match the request")
        return response.removeprefix(token)

    def describe_exit(self) -> str:
        """Return a description of why the process has closed its socket."""
        return _describe(self._wait())

    def end(self) -> None:
        """End the process, and wait until its children have ended too."""
        try:
            with suppress(OSError):  # macOS reports that the server has closed it
                self._lifeline.shutdown(socket.SHUT_WR)
            if self._wait() is None:
                log.warning("the fork server did not end process %d", self.pid)
                self._end_without_the_server()
        finally:
            self._calls.close()
            self._lifeline.close()

    def _end_without_the_server(self) -> None:
        """Send SIGTERM first, which multiprocessing's resource tracker survives to remove shared memory."""
        try:
            subprocesses.signal_group(self.pid, signal.SIGTERM)
            with eventlet.Timeout(_GRACE_S, False):
                while subprocesses.signal_group(self.pid, 0):
                    eventlet.sleep(_POLL_S)
        finally:
            subprocesses.signal_group(self.pid, signal.SIGKILL)
            shutil.rmtree(self._folder, ignore_errors=True)

    def _wait(self) -> int | None:
        """Return the exit status, or None if the server does not report it in time."""
        with eventlet.Timeout(_EXIT_TIMEOUT_S, False), self._waiting, suppress(OSError, EOFError):
            if self._status is None:
                self._status = int(message_framing.receive(self._lifeline, _MAX_REPLY_BYTES))
        return self._status


def _describe(status: int | None) -> str:
    if status is None:
        return "stopped responding"
    if status >= 0:
        return f"exited with status {status}"
    try:
        return f"was killed by {signal.Signals(-status).name}"
    except ValueError:
        return f"was killed by signal {-status}"
