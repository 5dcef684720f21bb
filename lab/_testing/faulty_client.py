"""This module applies a test's faults to the link of one client, and records them for the replay."""
# ruff: noqa: SLF001 (kazoo keeps the session and the pending requests in private attributes)

from contextlib import suppress
from typing import Any

import eventlet
import pytest
from kazoo.exceptions import ConnectionClosedError, ConnectionDropped
from kazoo.protocol.serialization import Create, Create2, Delete, SetData, Transaction
from kazoo.retry import KazooRetry

from app.checker.history import Recorder
from app.harness.faults import Fault, PlannedFault
from lab.simulated.kazoo_client import Client

_WRITES = (Create, Create2, Delete, SetData, Transaction)
# How long a link stays down for an expiry, in session timeouts. A server expires a session only at a tick,
# and may have granted a longer timeout than the client asked for.
_EXPIRY_ATTEMPTS = (1.6, 4, 10)


class FaultyClient:
    """One client of a test with its link. The methods are explained in ``ZooKeeperFixture``.

    Args:
        client: The kazoo client.
        link: The real or simulated link that carries its connections.
        name: The client's name in messages and in the replay.
        recorder: Records the faults.

    Attributes:
        doomed_paths: For each reply that is yet to be lost, how the path of its request begins.
        starts: How often the client has been started.
    """

    def __init__(self, client: Any, link: Any, name: str, recorder: Recorder) -> None:
        self.client = client
        self.name = name
        self.is_faulty = False
        self.is_starting = False
        self.starts = 0
        self.doomed_paths: list[str] = []
        self._link = link
        self._is_simulated = isinstance(client, Client)
        self._recorder = recorder
        self._breaks_at_next_write = False
        self._deliver = client._connection._read_response
        client._connection._read_response = self._on_reply
        self._start = client.start
        client.start = self._start_undisturbed
        self._start_async = client.start_async
        client.start_async = self._count_start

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
            retry(self.client.sync, "/")  # the test's time limit bounds this

    def expire(self) -> None:
        """Keep the client disconnected until the servers have ended its session."""
        session = self.client._session_id
        if not session:
            pytest.fail(f"{self.name} has no session that could expire: start the client first")
        for timeouts in _EXPIRY_ATTEMPTS:
            self._record("cut")
            self._link.down()
            eventlet.sleep(timeouts * self.session_timeout_s)
            self.heal()
            self.wait_until_connected()
            if self.client._session_id != session:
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
        self._recorder.fault(event, self.name)

    def _on_reply(self, header: Any, buffer: Any, offset: int) -> Any:
        """Deliver a reply, or break the connection as a network can at any moment."""
        if not (self.doomed_paths or self._breaks_at_next_write) or not self._take_doom(header):
            return self._deliver(header, buffer, offset)
        self._recorder.fault("cut link", self.name)
        self._recorder.fault("heal link", self.name)
        if self._is_simulated:
            return self.client._connection._connection._lost()
        raise ConnectionDropped("the test has lost a reply")

    def _take_doom(self, header: Any) -> bool:
        """Return whether the reply with this header is to be lost, and forget that wish."""
        request = self.client._pending[0][0]
        if header.err or not isinstance(request, _WRITES):
            return False
        parts = [part for part in getattr(request, "operations", [request]) if isinstance(part, _WRITES)]
        for beginning in self.doomed_paths:
            if any(self.client.unchroot(part.path).startswith(beginning) for part in parts):
                self.doomed_paths.remove(beginning)
                return True
        breaks, self._breaks_at_next_write = self._breaks_at_next_write, False
        return breaks


def _gives_up(retry: Any) -> bool:
    return (retry.max_tries or 0) > 0 or retry.deadline is not None
