"""This module represents the clients of a real process in the test.

The test has a twin of each such client. The twin never connects. It receives the client's requests, replies
and states from ``in_child.clients``, so that the faults and the replay treat it like any other client.
"""
# ruff: noqa: SLF001 (kazoo keeps the session and the pending requests in private attributes)

import _socket
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cache
from types import SimpleNamespace
from typing import Any, NoReturn

import eventlet
from kazoo.exceptions import ConnectionDropped
from kazoo.handlers.eventlet import SequentialEventletHandler
from kazoo.protocol.states import KeeperState

from app.trace import hooks
from app.zookeeper.tracing import TracedClient, TracedConnection
from lab.pytest_plugin.faulty_client import FaultyClient
from lab.pytest_plugin.real.in_child.clients import ROUND_TRIP

_LOOK_S = 0.1  # how often a wait for a round trip checks that the client still runs


class Twin(TracedClient):
    """What ``process.clients`` has for a client of a real process. It shows that client's state.

    Args:
        hosts: The address of the client's link, with the chroot.
        timeout_s: The session timeout that the client asks for.
        refuse: Fails the test, which has tried to control the client.
    """

    def __init__(self, hosts: str, timeout_s: float, refuse: Callable[[], NoReturn]) -> None:
        super().__init__(hosts, timeout_s, handler=SequentialEventletHandler())
        self._connection = TracedConnection(self, self._conn_retry)
        for name in ("_call", "start_async", "stop", "close", "command", "set_hosts"):
            setattr(self, name, lambda *_, **__: refuse())


class RemoteClient(FaultyClient):
    """A twin with its link. The arguments are those of ``FaultyClient``."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._requests: dict[int, Any] = {}  # those without a reply, by their numbers
        self._wake_socket: Any = None  # the one through which kazoo wakes the client's connection
        self._round_trips: list[Any] = []  # an event for each attempt that is under way

    @property
    def is_stopped(self) -> bool:
        """Whether the client's process is paused or has ended. A child may end before or after the script."""
        assert self.process is not None
        if self._wake_socket is None or self.process._threads.is_paused:
            return super().is_stopped
        try:
            with suppress(ConnectionError):
                self._wake_socket.recv(1, _socket.MSG_DONTWAIT)
        except BlockingIOError:
            return False
        return True

    def wait_until_connected(self) -> None:
        """Wait for a round trip, because a client can look connected although its session has expired."""
        outcome = None
        while self.is_started and not self.is_stopped:  # the test's time limit bounds this
            if outcome is None or outcome.ready():
                outcome = self._ask_for_round_trip()
            if outcome.wait(_LOOK_S):
                return

    def _ask_for_round_trip(self) -> Any:
        """Return an event that receives True after the round trip, or False if it needs another attempt."""
        outcome = eventlet.Event()
        try:
            if self.client.connected:  # otherwise the next change of the state ends this attempt
                self._wake_socket.send(ROUND_TRIP, _socket.MSG_DONTWAIT)
        except OSError:  # the socket is full, or the process has just ended
            eventlet.spawn_after(_LOOK_S, outcome.send, False)
        else:
            self._round_trips.append(outcome)
        return outcome

    def receive(self, event: str, *arguments: Any) -> Any:
        """Apply an event of the client to its twin, and return the answer for the client."""
        handlers: dict[str, Callable[..., Any]] = {
            "starting": self._note_starting,
            "started": self._note_start,
            "chroot": lambda chroot: setattr(self.client, "chroot", chroot),
            "state": self._note_state,
            "request": self._note_request,
            "reply": self._loses_reply,
            "no_reply": self._note_no_reply,
            "watch": self.client._connection._read_watch_event,
            "round_trip": lambda: self._end_round_trips(True),
        }
        return handlers[event](*arguments)

    def _end_round_trips(self, has_succeeded: bool) -> None:
        while self._round_trips:
            self._round_trips.pop().send(has_succeeded)

    def _note_starting(self, is_starting: bool) -> None:
        self.is_starting = is_starting

    def _note_start(self, wake_socket: Any) -> None:
        self.starts += 1
        self._wake_socket = wake_socket
        self.client._stopped.clear()

    def _note_state(self, state: str, session_id: int | None, password: bytes) -> None:
        if state == KeeperState.CLOSED and self._wake_socket is not None:
            self.client._stopped.set()
            self._wake_socket.close()
            self._wake_socket = None
        self.client._session_id = session_id
        self.client._session_passwd = password
        self.client._session_callback(state)
        self._end_round_trips(False)

    def _note_request(self, number: int, request: Any, stack: Sequence[Any]) -> None:
        self._requests[number] = request
        if hooks.tracer is not None:
            hooks.tracer.request(self.client, request, _innermost_frame(stack))

    def _note_no_reply(self, numbers: Sequence[int]) -> None:
        self.client._queue += [(self._requests.pop(each), None) for each in numbers if each in self._requests]
        self.client._notify_pending(self.client._state)

    def _loses_reply(self, number: int, header: Any, buffer: bytes, offset: int) -> bool:
        twin = self.client
        twin._pending.append((self._requests.pop(number), twin.handler.async_result(), header.xid))
        try:
            twin._connection._read_response(header, buffer, offset)
        except ConnectionDropped:
            return True
        twin._data_watchers.clear()  # only the client has the functions of the watches
        twin._child_watchers.clear()
        return False


def _innermost_frame(stack: Sequence[Any]) -> Any:
    """Return what the tracer needs of a stack's frames."""
    frame = None
    for module, file, function, line in reversed(stack):
        code = _code(file, function)
        frame = SimpleNamespace(
            f_back=frame, f_code=code, f_globals={"__name__": module}, f_lineno=line, f_lasti=line
        )
    return frame


@cache  # the tracer knows a function by the identity of its code
def _code(file: str, function: str) -> Any:
    return SimpleNamespace(co_filename=file, co_qualname=function)
