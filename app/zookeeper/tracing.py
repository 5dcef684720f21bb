"""This module is the seam at which a trace is recorded: between kazoo's client and its connection.

Real and simulated clients both derive from these classes, so all protocol code above them is recorded without
knowing it.
"""
# ruff: noqa: SLF001 (these classes extend kazoo's client and connection, which share their private state)

from typing import TYPE_CHECKING, Any

from kazoo.client import KazooClient
from kazoo.protocol.connection import (
    CHANGED_EVENT,
    CHILD_EVENT,
    CREATED_EVENT,
    DELETED_EVENT,
    ConnectionHandler,
)
from kazoo.protocol.serialization import Watch
from kazoo.protocol.states import KeeperState

from app.trace import hooks
from app.zookeeper.request_log import note_request

if TYPE_CHECKING:
    from app.trace.tracer import Tracer

_CHANGES = {
    CREATED_EVENT: "created",
    CHANGED_EVENT: "changed",
    DELETED_EVENT: "deleted",
    CHILD_EVENT: "children",
}
_STATES = {
    KeeperState.CONNECTED: "connected",
    KeeperState.CONNECTED_RO: "connected",
    KeeperState.CONNECTING: "disconnected",
    KeeperState.EXPIRED_SESSION: "expired",
}
_REASONS = {"disconnected": "the connection was lost", "expired": "the session expired"}
_CLOSED = "the client was closed"


class TracedClient(KazooClient):  # type: ignore[misc] # kazoo has no annotations
    """A KazooClient that reports its requests and its session's states while a trace is recorded.

    Attributes:
        tracer: A tracer for this client alone. None means the tracer of the process, if there is one.
    """

    tracer: Tracer | None = None

    def _call(self, request: Any, async_object: Any) -> Any:
        note_request(request, async_object)
        if (tracer := self.tracer or hooks.tracer) is None:
            return super()._call(request, async_object)
        tracer.request(self, request)
        was_queued = super()._call(request, async_object)
        if was_queued is False:
            tracer.no_reply(request, _REASONS.get(_STATES.get(self._state, ""), _CLOSED))
        return was_queued

    def _session_callback(self, state: str) -> None:
        tracer = self.tracer or hooks.tracer
        is_new = state != self._state and (state != KeeperState.CONNECTING or self.connected)
        if tracer is not None and is_new:
            tracer.session(self, _STATES.get(state, "closed"), self._session_id)
        super()._session_callback(state)

    def _notify_pending(self, state: str) -> None:
        if (tracer := self.tracer or hooks.tracer) is not None:
            for request, *_ in (*self._pending, *self._queue):
                tracer.no_reply(request, _REASONS.get(_STATES.get(state, ""), _CLOSED))
        super()._notify_pending(state)


class TracedConnection(ConnectionHandler):  # type: ignore[misc] # kazoo has no annotations
    """The connection of a :class:`TracedClient`. It reports replies and watch events."""

    def _read_response(self, header: Any, buffer: Any, offset: int) -> Any:
        if (tracer := self.client.tracer or hooks.tracer) is None:
            return super()._read_response(header, buffer, offset)
        request, result, _ = self.client._pending[0]
        response = super()._read_response(header, buffer, offset)
        tracer.reply(self.client, request, result, header.zxid)
        return response

    def _read_watch_event(self, buffer: Any, offset: int) -> None:
        if (tracer := self.client.tracer or hooks.tracer) is not None:
            watch, _ = Watch.deserialize(buffer, offset)
            if watch.type in _CHANGES:
                tracer.watch(self.client, watch.path, _CHANGES[watch.type])
        super()._read_watch_event(buffer, offset)
