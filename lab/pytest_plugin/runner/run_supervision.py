"""This module forks a run, and ends all processes of that run afterwards, however the run or pytest ends.

A run has a process group of its own. It registers each further group as an empty file, which is named after
the group and lies in a folder below ``GROUPS``. Files remain readable when the run has been killed.
"""

import os
import signal
import warnings
from collections.abc import Callable

# These names keep their meaning when eventlet or the simulation patches the modules.
from os import close, getpid, waitpid
from pathlib import Path
from select import select
from time import sleep
from typing import NoReturn

from app.project.subprocesses import signal_group

GROUPS = "process-groups"  # in the run's folder
_LOOK_S = 0.1
_TERMINATION_PAUSES_S = (0.01, 0.04, 0.15, 0.3)


def supervise(run: Callable[[], NoReturn], folder: Path, pytest_pid: int) -> int | None:
    """Call ``run`` in a fork. Return its exit status, or None if pytest has ended or has sent SIGTERM.

    Args:
        run: Performs the run, and exits.
        folder: The run's folder.
        pytest_pid: The id of the user's pytest process, which is the parent of this one.
    """
    terminations: list[int] = []
    handler = signal.signal(signal.SIGTERM, lambda number, _: terminations.append(number))
    ended, alive = os.pipe()
    with warnings.catch_warnings(action="ignore"):  # eventlet warns, but our event loops can fork
        child = os.fork()
    if child == 0:
        _lead_group()
        signal.signal(signal.SIGTERM, handler)
        run()
    close(alive)
    status = None
    while status is None and not terminations and os.getppid() == pytest_pid:
        # The pipe tells of the end at once, unless a fork of the run still has it.
        pid, result = waitpid(child, 0 if select([ended], [], [], _LOOK_S)[0] else os.WNOHANG)
        status = os.waitstatus_to_exitcode(result) if pid else None
    close(ended)
    if status is None:
        os.kill(child, signal.SIGKILL)
        waitpid(child, 0)
    for register in (folder / GROUPS).glob("*"):
        signal_groups(register, signal.SIGKILL)
    _end_group(child)
    signal.signal(signal.SIGTERM, handler)
    return None if terminations else status


def _lead_group() -> None:
    """Give the run its group. A leader may not call ``setsid``, but needs none: the run has no terminal."""
    os.setpgid(0, 0)
    leader = getpid()
    original = os.setsid

    def setsid() -> None:
        if getpid() != leader:
            original()

    setsid.__module__ = "os"  # pickle finds a function by these names
    setsid.__qualname__ = "setsid"
    os.setsid = setsid


def signal_groups(register: Path, number: int) -> None:
    """Send a signal to the groups in the folder ``register``. Forget ended ones, because ids are reused."""
    for file in register.glob("*"):
        if not signal_group(int(file.name), number) or number == signal.SIGKILL:
            file.unlink(missing_ok=True)


def _end_group(group: int) -> None:
    """Begin with SIGTERM, after which the tracker of ``multiprocessing`` still frees shared memory."""
    signal_group(group, signal.SIGTERM)
    for pause_s in _TERMINATION_PAUSES_S:
        if not signal_group(group, signal.SIGCONT):
            return
        sleep(pause_s)
    signal_group(group, signal.SIGKILL)
