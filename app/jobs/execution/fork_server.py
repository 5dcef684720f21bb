"""This module forks job processes, one at a time, and removes what each of them leaves behind.

For each process, the worker sends the path of a temporary folder and two sockets. The job process serves
calls on the first. The server keeps the second, which is the *lifeline*. It ends the process when the worker
closes the lifeline, as the system does for a worker that is killed. After the clean-up, the server sends the
exit status through the lifeline. If the server itself is killed, Linux ends the process and its children.
"""

import ctypes
import fcntl
import importlib
import os
import select
import shutil
import signal
import socket
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import NoReturn

from app.jobs.execution import message_framing
from app.project.subprocesses import signal_group

_PR_SET_PDEATHSIG = 1
_PR_SET_CHILD_SUBREAPER = 36
_GRACE_S = 1.0  # for a job's children to exit after each signal
_POLL_S = 0.002


def serve(worker: socket.socket, run: Callable[[socket.socket], None]) -> NoReturn:
    """Fork a process that calls ``run`` for each request of the worker, and respond with its id or -errno.

    Raises:
        EOFError, ConnectionError: The worker has gone.
    """
    if sys.platform == "linux":  # adopt a job's orphans, which nobody would reap in a container
        ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, 1)
    server, (reading_end, writing_end) = os.getpid(), os.pipe()
    message_framing.send(worker, b"ready")
    while True:
        folder, calls = _receive_socket(worker)
        try:
            with calls, _receive_socket(worker)[1] as lifeline:
                try:
                    pid = os.fork()
                except OSError as error:
                    message_framing.send(worker, b"%d" % -(error.errno or 1))
                    continue
                if pid == 0:
                    worker.close()
                    lifeline.close()
                    os.close(writing_end)
                    _become_job_process(folder, server, reading_end, partial(run, calls))
                calls.close()
                try:
                    message_framing.send(worker, b"%d" % pid)
                    _wait_for_exit_or_close(pid, lifeline)
                finally:
                    status = _end(pid)
                shutil.rmtree(folder, ignore_errors=True)  # the status says that nothing is left
                with suppress(OSError):  # the worker does not wait for it
                    message_framing.send(lifeline, b"%d" % status)
        finally:
            shutil.rmtree(folder, ignore_errors=True)


def _receive_socket(worker: socket.socket) -> tuple[str, socket.socket]:
    with message_framing.receive_with_file(worker, message_framing.MAX_CALL_BYTES) as (text, file):
        if file is None:
            raise EOFError
        return os.fsdecode(text), socket.socket(fileno=os.dup(file.fileno()))


def _become_job_process(folder: str, server: int, pipe: int, run: Callable[[], None]) -> NoReturn:
    try:
        os.setsid()  # its children join its process group
        _end_with_the_server(server, pipe)
        os.environ["TMPDIR"] = tempfile.tempdir = folder
        importlib.invalidate_caches()  # a module may be newer than the server's list of its folder
        run()
        os._exit(0)
    except BaseException:  # noqa: BLE001 (it must not reach the server's loop)
        traceback.print_exc()
    finally:
        os._exit(1)


def _end_with_the_server(server: int, pipe: int) -> None:
    """Let Linux send the first signals of :func:`_end` when the server dies, as the worker may be dead too.

    Only the server has the writing end of ``pipe``, so that end closes when the server dies.
    """
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
        fcntl.fcntl(pipe, fcntl.F_SETOWN, -os.getpgrp())
        fcntl.fcntl(pipe, fcntl.F_SETSIG, signal.SIGTERM)
        fcntl.fcntl(pipe, fcntl.F_SETFL, os.O_ASYNC)
    if os.getppid() != server:  # it has died already
        os._exit(1)


def _wait_for_exit_or_close(pid: int, lifeline: socket.socket) -> None:
    """Wait until the process has exited, or the worker has closed the lifeline."""
    exits, signals = socket.socketpair()
    with exits, signals:
        signals.setblocking(False)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        signal.set_wakeup_fd(signals.fileno(), warn_on_full_buffer=False)
        try:
            while True:
                exited = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
                if exited and exited.si_pid != pid:
                    os.waitpid(exited.si_pid, 0)  # an adopted orphan
                elif exited or lifeline in select.select([exits, lifeline], [], [])[0]:
                    return
                else:
                    exits.recv(1024)
        finally:
            signal.set_wakeup_fd(-1)
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)


def _end(pid: int) -> int:
    """End a job process and its descendants, and return its exit status.

    SIGTERM comes first, because multiprocessing's resource tracker ignores it. The tracker outlives the other
    processes, removes their semaphores and shared memory, and then exits.
    """
    with suppress(ProcessLookupError, PermissionError):  # macOS reports these for a process that has exited
        os.kill(pid, signal.SIGKILL)
    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    for first, repeated in (signal.SIGTERM, 0), (signal.SIGKILL, signal.SIGKILL):
        deadline = time.monotonic() + _GRACE_S
        if not _signal_descendants(pid, first):
            break
        while _signal_descendants(pid, repeated) and time.monotonic() < deadline:
            time.sleep(_POLL_S)
    return status


def _signal_descendants(group: int, number: int) -> bool:
    """Signal a process group and the adopted orphans, which may have left it. Return whether any remains."""
    with suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    orphans = []
    with suppress(OSError):  # only Linux has them
        orphans = Path(f"/proc/self/task/{os.getpid()}/children").read_text(encoding="ascii").split()
        for orphan in orphans:
            os.kill(int(orphan), number)
    return signal_group(group, number) or bool(orphans)
