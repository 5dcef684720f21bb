"""This module is one run of a test: it provides the servers, adds the checks, and draws the replay."""
# ruff: noqa: SLF001 (the fixture keeps from the test what only this module needs)

import os
import random
import tempfile
import traceback
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from pathlib import Path
from typing import Any

import eventlet
import pytest
from kazoo.exceptions import ConnectionClosedError, ConnectionLoss

from app.checker.history import HistoryError
from app.checker.verdict import Verdict
from app.os_support import raise_open_file_limit
from app.trace.recording import build_trace, start_recording, stop_recording
from lab.pytest_plugin.failures import Failures
from lab.pytest_plugin.fixture import ZooKeeperFixture
from lab.pytest_plugin.imitated.process_threads import belonging_to, owner_of
from lab.pytest_plugin.own_modules import is_users
from lab.pytest_plugin.processes import Process
from lab.pytest_plugin.real.real_processes import (
    RealProcess,
    RealSettings,
    real_waiting_lines,
    stall_sections,
)
from lab.pytest_plugin.runner.blocking_calls import BlockingCalls
from lab.pytest_plugin.runner.green_threads import join_threads
from lab.pytest_plugin.runner.root_znode import root_znode
from lab.pytest_plugin.runner.run_request import RunRequest
from lab.simulated import clock
from lab.simulated.environment import install_environment

# After the test's last line, notifications that are under way get this long to reach their watches.
_SETTLING_S = 0.2
# After the time limit, the test gets this long to clean up. A loop with a bare `except:` would never end.
_GRACE_S = 15
# Python waits for the threads that a test has not joined. We wait this long, because some never end.
_LAST_THREADS_S = 5
# After an exception has ended a process, the test probably waits in vain. It gets this long to end by itself.
_AFTER_PROCESS_FAILURE_S = 5
_MOST_WAITING_LINES = 10


class SingleRun:
    """One run of a test, in a process that ends afterwards. It is the destination of the test's clients.

    Args:
        request: What to run.
        hash_seed: The user's own PYTHONHASHSEED, or an empty text.
        blocking: The process's blocking calls.
        failures: The process's failures.
        abandon: Reports a failure and ends the process, although the test has not returned.

    Attributes:
        servers: The connection string of the servers.
        root: The root znode, once the setup has begun.
        outputs: The title and the text of each process's output, when the run first failed.
        exits: A sentence for each process that had exited with an unnoticed error by then, or by the end.
    """

    def __init__(
        self,
        request: RunRequest,
        hash_seed: str,
        blocking: BlockingCalls,
        failures: Failures,
        abandon: Callable[[BaseException], None],
    ) -> None:
        self._request = request
        self._hash_seed = hash_seed
        self._blocking = blocking
        self._failures = failures
        self._abandon = abandon
        self._has_failed = False
        self._is_closed = False
        self._fixture: ZooKeeperFixture | None = None
        self._resources = ExitStack()
        self._is_simulated = not request.hosts
        if self._is_simulated:
            clock._seed_randomness(request.seed)
            with clock.acting(None):
                install_environment(request.seed)
        else:
            random.seed(request.seed)
            raise_open_file_limit(10_240)  # a client's link stays open until the run ends
        self.servers = request.hosts or os.environ["ZK_HOSTS"]
        self.root = ""
        self.outputs: list[tuple[str, str]] = []
        self.exits: list[str] = []
        self._tracer = start_recording() if request.replay else None

    @property
    def imitated(self) -> list[str]:
        """The names of the processes that are no real ones."""
        return [process._name for process in self._processes() if not isinstance(process, RealProcess)]

    def _processes(self) -> list[Process]:
        return list(self._fixture._processes.values()) if self._fixture else []

    def add_client(self, client: Any, link: Any) -> None:
        """Make a new client and its link a part of the test."""
        assert self._fixture is not None
        self._fixture._add_client(client, link)

    @contextmanager
    def fixture(self) -> Iterator[ZooKeeperFixture]:
        """Yield the fixture. Fixtures that are set up earlier may use what cannot be simulated."""
        assert self._fixture is not None
        self._blocking.begin()
        yield self._fixture
        self._blocking.is_strict = False

    @contextmanager
    def setup(self, item: pytest.Item) -> Iterator[None]:
        """Create the root znode, and then let the block set up the fixtures of the test ``item``."""
        try:
            with self._time_limit():
                self.root = self._resources.enter_context(root_znode(self.servers))
                real = RealSettings(self.servers, self.root, Path(tempfile.gettempdir()), self._hash_seed)
                self._fixture = ZooKeeperFixture(
                    self.servers + self.root,
                    self._request.seed,
                    item.path.parent,
                    self._blocking,
                    self._failures,
                    real if self._request.has_real_processes else None,
                )
                os.environ["ZK_HOSTS"] = self._fixture.hosts
                yield
        except BaseException:  # otherwise the test may still receive the exception of a green thread
            self._raise_recorded(item)
            raise

    @contextmanager
    def call(self, item: pytest.Item) -> Iterator[None]:
        """Fail the test ``item`` for what has gone wrong outside its own thread, or was never checked."""
        assert self._fixture is not None
        if self._fixture._history is not None:
            self._fixture._history._note_the_call()
        try:
            with self._time_limit():
                yield
            if self._fixture._history is not None:
                self._fixture._history._note_the_return()
            eventlet.sleep(_SETTLING_S)
            self._failures.add_waiting_name_errors()
        finally:
            self._raise_recorded(item)
        self._fixture._check_the_end()

    @contextmanager
    def teardown(self, item: pytest.Item) -> Iterator[None]:
        """Let the block tear down the fixtures of the test ``item``, and then remove the root znode."""
        clients = self._fixture.clients if self._fixture else []
        seen = [client.last_zxid for client in clients]
        for process in self._processes():
            process._is_cleaning_up = True
        if self._fixture and self._fixture._history:
            self._fixture._history._is_cleaning_up = True
        try:
            with self._time_limit():
                self._failures.on_process_failure = None  # some exceptions are expected now
                yield
            if not self._has_failed:
                with eventlet.Timeout(_LAST_THREADS_S, False):
                    join_threads()
            if seen != [client.last_zxid for client in clients]:
                eventlet.sleep(_SETTLING_S)
            if not self._has_failed and self._fixture and self._fixture._history:
                self._fixture._history._check_after_fixtures()
        finally:
            try:  # a thread that is still working loses its connection when a fixture stops its client
                self._raise_recorded(item, ignored=(ConnectionClosedError, ConnectionLoss))
            finally:
                self.close()

    def note_failure(self) -> None:
        """Learn that the run has failed. The replay ends here, and later failures are only consequences."""
        self._note_processes()
        self._has_failed = True
        stop_recording()

    def _note_processes(self) -> None:
        if not (self._has_failed or self._is_closed):  # closing ends the processes that are still running
            self.outputs = [process._report() for process in self._processes()]
            self.outputs += stall_sections(self._processes())
            self.exits = list(filter(None, (process._unnoticed_exit() for process in self._processes())))

    def close(self) -> None:
        """End the processes, disconnect the clients, which may still be writing, and remove the root."""
        stop_recording()
        self._blocking.is_strict = False
        self._note_processes()
        if not (self._has_failed or self._is_closed):  # a call may have timed out only because of this
            self.exits += map(". ".join, stall_sections(self._processes()))
        self._is_closed = True
        for process in self._processes():
            process._close()
        for client in self._fixture._faulty.values() if self._fixture else ():
            client._link.cut()
        self._resources.close()

    def write_replay(self, failure: str) -> str:
        """Draw the run, which has ended with the message ``failure``. Return a line for the report."""
        if self._tracer is None or self._fixture is None:
            return ""
        from app.viewer import Chapter, page  # only a failure needs the viewer

        history = self._fixture._history
        verdict = Verdict("violated", failure)
        chapters = []
        if history and history.verdict and history.verdict.outcome != "held":
            verdict = history.verdict
            if history.operations().operations:
                chapters = [Chapter("History", history.operations(), verdict, history.model)]
        self._tracer.verdict(Verdict(verdict.outcome, failure, verdict.witness), "run")
        title = self._request.test
        trace = build_trace(
            self._tracer,
            title=title,
            simulated=self._is_simulated,
            seed=self._request.seed,
            workload="pytest",
            root=self.root,
        )
        try:
            Path(self._request.replay).write_text(page(title, chapters, trace), encoding="utf-8")
        except (OSError, HistoryError) as error:
            return f"There is no replay: {error}"
        return f"Replay: {self._request.replay}"

    def _raise_recorded(self, item: pytest.Item, ignored: tuple[type[BaseException], ...] = ()) -> None:
        """Raise a recorded failure. It replaces the test's own outcome, because it is the likely cause."""
        if not self._has_failed and (failure := self._failures.first(ignored)) is not None:
            self.note_failure()
            vars(item).pop("_excinfo", None)  # the outcome of a unittest.TestCase, which pytest would prefer
            context = failure.__context__
            try:
                raise failure
            finally:  # Python would report that it happened during the handling of its own consequence
                failure.__context__ = context

    @contextmanager
    def _time_limit(self) -> Iterator[None]:
        test = eventlet.getcurrent()
        timers: list[Any] = []

        def set_limit(limit_s: float) -> None:
            # No sleep and no pause may hold the timers back.
            with belonging_to(None), clock.acting(None) if self._is_simulated else nullcontext():
                timers.append(eventlet.spawn_after(limit_s, self._interrupt, test))
                timers.append(eventlet.spawn_after(limit_s + _GRACE_S, self._give_up))

        set_limit(self._request.limit_s)
        self._failures.on_process_failure = lambda: set_limit(_AFTER_PROCESS_FAILURE_S)
        try:
            yield
        finally:
            self._failures.on_process_failure = None
            for timer in timers:
                timer.cancel()

    def _interrupt(self, test: Any) -> None:
        unit = "simulated seconds" if self._is_simulated else "seconds"
        waiting = dict.fromkeys(filter(None, map(_waiting_line, [test, *self._failures.threads])))
        waiting |= dict.fromkeys(real_waiting_lines(self._processes()))
        lines = [
            f"the test has not ended after {self._request.limit_s:g} {unit}",
            *list(waiting)[:_MOST_WAITING_LINES],
            "If it is only slow, raise the limit with @pytest.mark.zookeeper(limit_s=...).",
        ]
        if self.imitated and not self._request.has_real_processes:
            lines.append("If a script works in a terminal, try --zookeeper-processes real on real servers.")
        stop_recording()
        self._failures.final.append(pytest.fail.Exception("\n".join(lines)))
        test.throw(self._failures.final[-1])

    def _give_up(self) -> None:
        failure = self._failures.first()
        assert failure is not None
        self.note_failure()
        self._abandon(failure)


def _waiting_line(thread: Any) -> str:
    """Return the innermost line of the program's own code at which a green thread waits, if it does."""
    if (process := owner_of(thread)) is not None and process.has_ended:
        return ""
    where = f" in {'the paused ' * process.is_paused}{process.name}" if process else ""
    for frame, line in traceback.walk_stack(thread.gr_frame) if thread.gr_frame else ():
        if is_users(frame):
            return f"{frame.f_code.co_name}{where} is at {frame.f_code.co_filename}:{line}"
    return ""
