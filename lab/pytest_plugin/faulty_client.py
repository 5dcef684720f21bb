"""This module applies a test's faults to the link of one client, and records them for the replay."""
# ruff: noqa: SLF001 (kazoo keeps the session and the pending requests in private attributes)

from contextlib import suppress
from typing import Any

import eventlet
import pytest
from kazoo.exceptions import ConnectionClosedError, ConnectionDropped, ConnectionLoss, SessionExpiredError
from kazoo.protocol.serialization import Create, Create2, Delete, SetData, Transaction
from kazoo.retry import KazooRetry

from app.checker.history import Recorder
from app.harness.faults import PlannedFault
from app.trace.fault_table import Fault
from lab.pytest_plugin.processes import Process
from lab.simulated.kazoo_client import Client

_WRITES = (Create, Create2, Delete, SetData, Transaction)
# How long a link stays down for an expiry, in session timeouts. A server expires a session only at a tick,
# and may have granted a longer timeout than the client asked for.
_EXPIRY_ATTEMPTS = (1.6, 4, 10)
_LOOK_S = 0.1  # how often a wait for a process's client checks that the process still runs


class FaultyClient:
    """One client of a test with its link. The methods are explained in ``ZooKeeperFixture``.

    Args:
        client: The kazoo client.
        link: The real or simulated link that carries its connections.
        name: The client's name in messages and in the replay.
        recorder: Records the faults.
        process: The process that has created the client. None stands for the test.

    Attributes:
        doomed_paths: For each reply that is yet to be lost, how the path of its request begins.
        starts: How often the client has been started.
    """

    def __init__(
        self, client: Any, link: Any, name: str, recorder: Recorder, process: Process | None
    ) -> None:
        self.client = client
        self.process = process
        self.name = name
        self.is_faulty = False
        self.is_starting = False
        self.starts = 0
        self.doomed_paths: list[str] = []
        self._link = link
        self._is_simulated = isinstance(client, Client)
        self._record_fault = recorder.fault if process is None else process._record_link
        self._breaks_at_next_write = False
        self._deliver = client._connection._read_response
        client._connection._read_response = self._on_reply
        self._start = client.start
        client.start = self._start_undisturbed
        self._start_async = client.start_async
        client.start_async = self._count_start
        if process is not None and self._is_simulated:
            process._threads.connections.append(client._connection)

    @property
    def is_stopped(self) -> bool:
        """Whether the client's process is paused or has ended."""
        return self.process is not None and self.process._threads.is_stopped

    @property
    def is_started(self) -> bool:
        """Whether the program has started the client, and has not stopped it."""
        return not self.client._stopped.is_set()

    @property
    def session_timeout_s(self) -> float:
        """The session timeout that the client has asked for."""
        return float(self.client._session_timeout / 1000)

    def cut(self) -> None:
        """Hold back all traffic."""
        self._record("cut")
        self._link.cut()

    def slow(self, delay_s: float) -> None:
        """Delay all traffic by ``delay_s`` seconds."""
        self._record("slow")
        self._link.slow(delay_s)

    def heal(self) -> None:
        """End the faults of the link."""
        self._breaks_at_next_write = False
        if self.is_faulty:
            self._record("heal")
            self._link.heal()

    def wait_until_connected(self) -> None:
        """Wait for a round trip, because a client can look connected although its session has expired."""
        with suppress(ConnectionClosedError):  # the program has stopped this client
            retry = KazooRetry(max_tries=-1, backoff=1, sleep_func=eventlet.sleep)
            if self.process is None:
                retry(self.client.sync, "/")  # the test's time limit bounds this
            else:
                self._sync_while_running()

    def _sync_while_running(self) -> None:
        """Wait for a round trip, but not for a process that crashes or pauses meanwhile."""
        while not self.is_stopped:
            result = self.client.sync_async("/")
            while not (result.ready() or self.is_stopped):
                result.wait(_LOOK_S)
            if not isinstance(result.exception, ConnectionLoss | SessionExpiredError):
                return
            eventlet.sleep(_LOOK_S)

    def expire(self) -> None:
        """Keep the client disconnected until the servers have ended its session."""
        if self.is_stopped:
            pytest.fail(f"{self.name} is not running, so its session expires by itself: wait with time.sleep")
        session = self.client._session_id
        if not session:
            pytest.fail(f"{self.name} has no session that could expire: start the client first")
        for timeouts in _EXPIRY_ATTEMPTS:
            self._record("cut")
            self._link.down()
            eventlet.sleep(timeouts * self.session_timeout_s)
            self.heal()
            self.wait_until_connected()
            if self.client._session_id != session or self.is_stopped:
                return
        pytest.fail(f"the session of {self.name} did not expire: lower the servers' minSessionTimeout")

    def inject(self, planned: PlannedFault, loses_reply: bool) -> None:
        """Begin the ``planned`` fault. With ``loses_reply``, a connection breaks just after a write."""
        if planned.fault is Fault.SLOW:
            self.slow(planned.delay_s)
        elif planned.fault is Fault.CUT:
            self.cut()
        elif loses_reply:
            self._breaks_at_next_write = True
        else:
            self._record("cut")
            self._link.down()

    def _start_undisturbed(self, *arguments: Any, **keywords: Any) -> Any:
        """Keep random faults away from a request that kazoo sends only because the test has a root znode."""
        self.is_starting = True
        try:
            return self._start(*arguments, **keywords)
        finally:
            self.is_starting = False

    def _count_start(self) -> Any:
        self.starts += 1
        return self._start_async()

    def _record(self, event: str) -> None:
        if self._is_simulated and _gives_up(self.client._conn_retry):
            problem = "a simulated client never stops reconnecting"
            pytest.fail(f"{problem}: remove the limit from connection_retry, or use real servers")
        self.is_faulty = event != "heal"
        self._record_fault(event, self.name)

    def _on_reply(self, header: Any, buffer: Any, offset: int) -> Any:
        """Deliver a reply, or break the connection as a network can at any moment."""
        if (
            self.process is not None
            and self.process._armed
            and not self._is_rolled_back(header, buffer, offset)
        ):
            self.process._after_write(self._written_paths(header))
            if not self._is_simulated:  # this is the thread of the connection
                self.process._hold_connection()
        if not (self.doomed_paths or self._breaks_at_next_write) or not self._take_doom(header):
            return self._deliver(header, buffer, offset)
        self._record_fault("cut link", self.name)
        self._record_fault("heal link", self.name)
        if self._is_simulated:
            return self.client._connection._connection._lost()
        raise ConnectionDropped("the test has lost a reply")

    def _is_rolled_back(self, header: Any, buffer: Any, offset: int) -> bool:
        """Return whether this is the reply to a failed transaction, whose errors are not in the header."""
        request = self.client._pending[0][0]
        if header.err or not isinstance(request, Transaction):
            return False
        return any(isinstance(result, Exception) for result in request.deserialize(buffer, offset))

    def _take_doom(self, header: Any) -> bool:
        """Return whether the reply with this header is to be lost, and forget that wish."""
        if not (paths := self._written_paths(header)):
            return False
        for beginning in self.doomed_paths:
            if any(path.startswith(beginning) for path in paths):
                self.doomed_paths.remove(beginning)
                return True
        breaks, self._breaks_at_next_write = self._breaks_at_next_write, False
        return breaks

    def _written_paths(self, header: Any) -> list[str]:
        """Return the paths that the request with this reply has written, as the client names them."""
        request = self.client._pending[0][0]
        if header.err or not isinstance(request, _WRITES):
            return []
        parts = [part for part in getattr(request, "operations", [request]) if isinstance(part, _WRITES)]
        return [self.client.unchroot(part.path) for part in parts]


def _gives_up(retry: Any) -> bool:
    return (retry.max_tries or 0) > 0 or retry.deadline is not None
