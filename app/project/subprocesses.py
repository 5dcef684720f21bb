"""This module starts and stops the processes that run beside their parent. No wait here is unbounded.

Use ``subprocess.run`` for a command that the caller only waits for.
"""

import os
import signal
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, TypeAlias

from app.os_support import IS_POSIX

Child: TypeAlias = "subprocess.Popen[Any]"
_KILLED_S = 30.0  # for the system to remove a killed process, which may have to free much memory


def start(command: Sequence[str], *, own_session: bool, **options: Any) -> Child:
    """Start a process. The caller must :func:`stop` it.

    Args:
        command: The program and its arguments.
        own_session: Whether the process gets its own session and process group, so that the terminal's Ctrl-C
            does not reach it. Windows ignores this.
        **options: Passed to ``subprocess.Popen``.

    Raises:
        OSError: The program cannot be started.
    """
    return subprocess.Popen(command, start_new_session=own_session, **options)


@contextmanager
def running(command: Sequence[str], *, own_session: bool, grace_s: float, **options: Any) -> Iterator[Child]:
    """Run a process during a with statement. However that ends, stop the process and close its pipes.

    Args:
        command: The program and its arguments.
        own_session: See :func:`start`.
        grace_s: See :func:`stop`.
        **options: Passed to ``subprocess.Popen``.
    """
    child = start(command, own_session=own_session, **options)
    try:
        yield child
    finally:
        if child.stdin:
            with suppress(BrokenPipeError):
                child.stdin.close()
        stop(child, grace_s)
        for pipe in filter(None, (child.stdout, child.stderr)):
            pipe.close()


def stop(
    child: Child, grace_s: float, signals: Sequence[int] = (signal.SIGTERM,), *, group: bool = False
) -> None:
    """Ask a process to exit, and kill it if it does not. On Windows, SIGTERM already kills.

    Args:
        child: The process. It may have exited already.
        grace_s: How long it has to exit after each of the signals, in seconds.
        signals: The signals that ask it to exit, in the order in which they are tried.
        group: Whether to signal its whole process group. It must be the group's leader.

    Raises:
        TimeoutError: The process is still running after it was killed.
    """
    kill = signal.SIGKILL if IS_POSIX else signal.SIGTERM
    for number, within_s in (*((number, grace_s) for number in signals), (kill, _KILLED_S)):
        if group:
            signal_group(child.pid, number)
        else:
            with suppress(PermissionError):  # macOS reports this for a process that has just exited
                child.send_signal(number)
        if wait_for_exit(child, within_s):
            return
    raise TimeoutError(f"process {child.pid} is still running after SIGKILL")


def wait_for_exit(child: Child, within_s: float) -> bool:
    """Wait up to ``within_s`` seconds for a process to exit, and return whether it has."""
    with suppress(subprocess.TimeoutExpired):
        child.wait(max(0.0, within_s))
    return child.poll() is not None


def signal_group(group: int, number: int) -> bool:
    """Send a signal to a process group, and return whether the group still exists. Windows has no groups.

    Args:
        group: The ID of the group's leader, or 0 for the group of this process.
        number: The signal.
    """
    with suppress(ProcessLookupError, PermissionError):  # macOS raises the latter for a group of zombies
        os.killpg(group, number)
        return True
    return False
