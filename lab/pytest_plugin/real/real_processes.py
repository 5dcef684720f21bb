"""This module runs a script of ``zookeeper.start`` as a process of the operating system."""
# ruff: noqa: SLF001 (a process keeps from the test what only the fixture needs)

import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from io import FileIO
from os import waitpid  # a program's monkey_patch would replace it
from pathlib import Path
from typing import Any

import eventlet
from eventlet import hubs, patcher
from eventlet.green import threading

from app.checker.history import Recorder
from app.project import subprocesses
from app.project.folders import TOP
from app.settings import zk_auth
from app.trace import hooks
from app.zookeeper.environment import current_environment
from lab.pytest_plugin.failures import Failures
from lab.pytest_plugin.imitated.process_threads import belonging_to
from lab.pytest_plugin.listeners import EXIT_IN_LISTENER, WAIT_IN_LISTENER
from lab.pytest_plugin.plain_clients import RECONNECT_S
from lab.pytest_plugin.processes import Process
from lab.pytest_plugin.real import remote_errors
from lab.pytest_plugin.real.real_channel import Channel
from lab.pytest_plugin.real.remote_clients import RemoteClient, Twin
from lab.pytest_plugin.runner.run_request import BLOCKED_LINKS_ADVICE, OUR_HASH_SEED
from lab.pytest_plugin.runner.run_supervision import GROUPS, signal_groups

_REFUSALS = {
    "listener waits": WAIT_IN_LISTENER,
    "listener exits": EXIT_IN_LISTENER,
    "watch exits": "sys.exit in a watch ends only the thread of the watches, so the program goes on without "
    "them: call os._exit, or set a threading.Event for which the main thread waits",
    "isolated child": "the test cannot reach the clients of a Python with -E, -I or -S: remove that option",
}
_LOOK_S = 0.02  # a green thread has no portable way to wait for a process
_SIGNAL_S = 2  # the longest wait for the effect of a signal
_SIGNAL_LOOK_S = 0.001
_DUMP_S = 0.3
_STALL_S = 1
_PIPE_BYTES = 2**20  # one read empties a pipe


@dataclass(frozen=True)
class RealSettings:
    """What the real processes of one run have in common.

    Attributes:
        servers: The connection string of the servers.
        root: The test's root znode.
        folder: The run's temporary folder.
        hash_seed: The user's own PYTHONHASHSEED, or an empty text.
    """

    servers: str
    root: str
    folder: Path
    hash_seed: str


class RealProcess(Process):
    """A script with its own interpreter. Its faults strike its children too, as if they shared a machine.

    Args:
        name: The process's name in messages and in the replay.
        failures: The run's failures.
        recorder: Records the faults.
        settings: What the run's real processes have in common.
        add_client: Makes a twin, with its link and its process, a part of the test.
    """

    def __init__(
        self,
        name: str,
        failures: Failures,
        recorder: Recorder,
        settings: RealSettings,
        add_client: Callable[[Twin, Any, Process], Any],
    ) -> None:
        super().__init__(name, failures, recorder)
        self._settings = settings
        self._add_client = add_client
        self._remote_clients: list[RemoteClient] = []
        self._errors: dict[bytes, Exception] = {}
        self._failed_children: dict[bytes, Sequence[int]] = {}  # the ids of each child and its parent
        self._awake_s = time.monotonic()
        self._longest_stall_s = 0.0
        self._may_run = threading.Event()
        self._may_run.set()
        files = Path(tempfile.mkdtemp(dir=settings.folder))
        self._output = files / "output"
        self._output.touch()
        self._stacks = files / "stacks"
        self._stacks.touch()
        self._groups = settings.folder / GROUPS / files.name
        self._groups.mkdir(parents=True)

    def _printed(self) -> bytes:
        self._empty_pipe()
        return self._output.read_bytes()

    def _empty_pipe(self) -> bool:
        """Store what has been printed. Return whether more can follow."""
        data = b"" if self._pipe.closed else self._pipe.read(_PIPE_BYTES)
        if data:
            with self._output.open("ab") as output:
                output.write(data)
        return data != b""  # an empty pipe that still has a writer gives None

    def _collect_output(self) -> None:
        with self._pipe:
            while self._empty_pipe():
                hubs.trampoline(self._pipe.fileno(), read=True)

    def _start(self, program: Any, arguments: Sequence[Any]) -> None:
        settings = {
            "groups": str(self._groups),
            "stacks": str(self._stacks),
            "root": self._settings.root,
            "test_pid": os.getpid(),
            "login": zk_auth(os.environ),
            "reconnect_s": RECONNECT_S,
        }
        handlers: dict[str, Callable[..., Any]] = {
            "begin": lambda: None,  # the program thus begins when the test next waits
            "create": self._create_client,
            "event": self._pass_event,
            "fail": self._note_error,
            "forget": self._forget_error,
            "forget child": self._forget_child,
            "refuse": self._refuse,
        }
        variables = dict(os.environ)
        reading, writing = os.pipe()  # a program that opens /dev/stdout would truncate a file
        os.set_blocking(reading, False)
        self._pipe: FileIO = FileIO(reading)
        with belonging_to(None), FileIO(writing, "w") as output:  # a started function may be the caller
            self._channel = Channel(settings, handlers)
            self._child = subprocesses.start(
                [sys.executable, program, *map(str, arguments)],
                env=_environment(variables, self._channel.folder, self._settings),
                stdin=subprocess.PIPE,  # nobody types
                stdout=output,
                stderr=output,
                own_session=True,
            )
            (self._groups / str(self._child.pid)).touch()
            eventlet.spawn(self._await_exit)
            eventlet.spawn(self._collect_output)

    def _await_exit(self) -> None:
        while not self._threads.has_ended:
            eventlet.sleep(_LOOK_S)
            self._look()
            self._measure_stall()

    def _measure_stall(self) -> float:
        """Return the longest time so far in which the test's green threads, and so the links, did not run."""
        now_s = time.monotonic()
        if not self._threads.has_ended:
            self._longest_stall_s = max(self._longest_stall_s, now_s - self._awake_s)
        self._awake_s = now_s
        return self._longest_stall_s

    def _look(self) -> bool:
        """Notice the script's end. Return whether it has ended, or has stopped since the last look."""
        if self._threads.has_ended:
            return True
        pid, result = waitpid(self._child.pid, os.WNOHANG | os.WUNTRACED)
        if pid and not os.WIFSTOPPED(result):
            self._child.returncode = os.waitstatus_to_exitcode(result)
            self._threads.has_ended = True
            self._status.send(self._child.returncode)
            signal_groups(self._groups, 0)  # its children go on, if it has any
        return bool(pid)

    def _is_alive(self, action: str) -> bool:
        self._look()
        return super()._is_alive(action)

    def _halt(self, number: int) -> None:
        """Send SIGSTOP or SIGKILL, and let nothing else of the test run until it has taken effect."""
        self._may_run.clear()
        signal_groups(self._groups, number)
        end_s = time.monotonic() + _SIGNAL_S
        while not self._look() and time.monotonic() < end_s:
            patcher.original("time").sleep(_SIGNAL_LOOK_S)

    def _pause(self) -> None:
        self._threads.is_paused = True
        self._halt(signal.SIGSTOP)

    def _resume(self) -> None:
        self._threads.is_paused = False
        self._may_run.set()
        signal_groups(self._groups, signal.SIGCONT)

    def _kill(self) -> None:
        self._halt(signal.SIGKILL)

    def _close(self) -> None:
        self._kill()
        self._channel.close()

    def _hold_connection(self) -> None:
        while not self._may_run.is_set():
            self._may_run.wait()

    def _create_client(self, chroot: str, timeout_s: float, passwords: Sequence[object]) -> tuple[Any, ...]:
        for password in passwords:
            if hooks.tracer is not None and isinstance(password, str):
                hooks.tracer.payloads.hide(password)
        root = self._settings.root
        link: Any = current_environment().link(self._settings.servers)
        problem = f"the test cannot use a client of the real process {self._name}, except in a fault"
        refuse = partial(self._failures.refuse, f"{problem}: send requests with zookeeper.client()")
        twin = Twin(link.hosts + root + chroot.removeprefix(root), timeout_s, refuse)
        self._remote_clients.append(self._add_client(twin, link, self))
        return len(self._remote_clients) - 1, twin.hosts, twin.chroot

    def _pass_event(self, client: int, *event: Any) -> Any:
        self._hold_connection()  # the replay shows no event of a process that is paused or has crashed
        return self._remote_clients[client].receive(*event)

    def _note_error(
        self, key: bytes, description: Sequence[Any], traceback: str, ends_process: bool, pids: Sequence[int]
    ) -> None:
        is_child = pids[0] != self._child.pid
        if key not in self._errors:
            self._errors[key] = error = remote_errors.rebuild(*description)
            place = f"the process {self._name}" + (", by one of its children" if is_child else "")
            error.add_note(f"It was raised in {place}.\n{traceback.rstrip()}")
            self._failures.add(error)
        if ends_process and is_child:  # its parent may yet handle the failure
            self._failed_children[key] = pids
        elif ends_process:
            self._has_raised = True
            self._failures.shorten_the_test()

    def _forget_error(self, key: bytes) -> None:
        if key in self._errors:
            self._failures.forget(self._errors.pop(key))

    def _forget_child(self, pid: int) -> None:
        """Forget the exception that has ended the command ``pid``, or its child if it is a shell."""
        for key, pids in self._failed_children.items():
            if pid in pids:
                self._forget_error(key)

    def _refuse(self, reason: str) -> str:
        with suppress(NotImplementedError):  # the process raises it
            self._failures.refuse(f"in the process {self._name}, {_REFUSALS[reason]}")
        self._failures.shorten_the_test()
        return _REFUSALS[reason]


def stall_sections(processes: Sequence[Process]) -> list[tuple[str, str]]:
    """Return a section for a failure's report, if the test has held up the links of real ``processes``."""
    stall_s = max((each._measure_stall() for each in processes if isinstance(each, RealProcess)), default=0)
    return (
        [(f"the links stood still for {stall_s:.1f} s", BLOCKED_LINKS_ADVICE)] if stall_s >= _STALL_S else []
    )


def real_waiting_lines(processes: Sequence[Process]) -> list[str]:
    """Return the lines at which the threads of the real ones among these ``processes`` are."""
    alive = [each for each in processes if isinstance(each, RealProcess) and not each._threads.has_ended]
    for process in alive:
        os.kill(process._child.pid, signal.SIGURG)  # faulthandler writes the stacks
    if alive:
        patcher.original("time").sleep(_DUMP_S)
    lines = [f"{process._name} is paused" for process in alive if process._threads.is_paused]
    for process in alive:
        lines += remote_errors.waiting_lines(process._stacks.read_text("ascii", "replace"), process._name)
    return lines


def _environment(ours: Mapping[str, str], channel: Path, settings: RealSettings) -> dict[str, str]:
    """Return a script's variables: the test's, without those that only the run's own process needs."""
    variables = {
        "PYTHONIOENCODING": "utf-8",
        **ours,
        "PYTHONUNBUFFERED": "1",
        "TMPDIR": tempfile.gettempdir(),
    }
    # This drops eventlet's notice of deprecation, whose "already" would end a test's wait for "ready".
    variables["EVENTLET_TESTS"] = "1"
    path = ours["PYTHONPATH"].split(os.pathsep) if ours.get("PYTHONPATH") else []
    if str(TOP) in path:
        path.remove(str(TOP))
    variables["PYTHONPATH"] = os.pathsep.join([str(channel), *path])
    if ours.get("PYTHONHASHSEED") == OUR_HASH_SEED:
        variables["PYTHONHASHSEED"] = settings.hash_seed or "random"
    return variables
