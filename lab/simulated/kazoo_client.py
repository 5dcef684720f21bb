"""This module runs kazoo's client on a simulated link. Only kazoo's socket loop is replaced.

Session states, the request queue, the handling of a lost connection, replies, watches, transactions and
``DataWatch`` are kazoo's own code, which leaves little for the simulation to get wrong. Feeding serialized
bytes to kazoo's loop would be slightly more realistic, but several times slower. That loop is tested on
real servers.
"""
# ruff: noqa: SLF001 (that loop is a friend of kazoo's client, and so is what stands in its place)

import random
from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import nullcontext
from functools import partial
from typing import Any, NoReturn

import eventlet
from eventlet.hubs import get_hub
from kazoo.exceptions import ZookeeperError
from kazoo.handlers.eventlet import SequentialEventletHandler
from kazoo.handlers.utils import AsyncResult
from kazoo.protocol.connection import CLOSE_RESPONSE
from kazoo.protocol.serialization import (
    Auth,
    Reconfig,
    ReplyHeader,
    Transaction,
    int_int_struct,
    write_string,
)
from kazoo.protocol.states import KeeperState

from app.errors import ServerPolicyError
from app.zookeeper import client as zk
from app.zookeeper.tracing import TracedClient, TracedConnection
from lab.simulated import access_lists, zookeeper_server as servers
from lab.simulated.clock import OrderedSet, SimulationStuck, after, now_s
from lab.simulated.network import SimulatedLink
from lab.simulated.zookeeper_server import SimulatedEnsemble

_MAX_PACKET_BYTES = 1_048_575  # a server drops the connection on a packet of more bytes (jute.maxbuffer)
_HEADER_BYTES = 8


class ClientConnection:
    """One connection to a server, as kazoo's loop would see it. The constructor starts connecting.

    The owner is notified when the session is established, and once when the connection is refused, lost or
    closed.

    Args:
        owner: The client's connection handler.
        server: The server to connect to.
        timeout_s: The timeout for the server's handshake response, in seconds.
    """

    def __init__(self, owner: _Connections, server: servers.SimulatedServer, timeout_s: float) -> None:
        self._owner, self._server, self._choose = owner, server, owner.choose
        self._client, self._line = client, line = owner.client, owner.line
        self._requests = line.channel("requests", partial(server.when_awake, self._arrived))
        self._replies = line.channel("replies", self._received)
        self._there: servers.ServedConnection | None = None  # the server's side of the connection
        self._is_ready = self._has_ended = self._awaits_pong = False
        self._number = 0
        self._read_timeout_s = client._session_timeout / 1000 * 2 / 3
        line.on_break(self._lost)
        self._timer = after(timeout_s, self._lost)
        if line.is_down or server.is_down:
            after(line.draw_delay_s(), self._lost)
        else:
            self._requests.send(("hello", client._session_id or 0, client.last_zxid))

    # -- at the server --

    def _arrived(self, message: tuple[Any, ...]) -> None:
        kind, *rest = message
        if kind == "hello":
            timeout_s = self._client._session_timeout / 1000
            closed = partial(self._replies.send, ("closed",))
            self._there = self._server.open(self._replies, closed, timeout_s, *rest)
            if self._there is None:
                self._replies.send(("closed",))
                return
            for _, credential in sorted(self._client.auth_data):  # kazoo sends them before any request
                self._there.log_in(credential)
        elif self._there is not None:
            if kind == "bye" or _is_too_large(rest[0]):
                self._server.close(self._there)
            else:
                self._server.receive(self._there, *rest)

    # -- at the client --

    def send_queued(self) -> None:
        """Send the requests that kazoo has queued, if the session is established."""
        client = self._client
        if self._owner.postponed is not None:
            self._owner.postponed.append(self.send_queued)
            return
        while self._is_ready and client._queue:
            request, result = client._queue.popleft()
            self._number += 1
            client._pending.append((request, result, self._number))
            self._requests.send(("request", request, self._number))
            self._sent_s = now_s()

    def _received(self, message: tuple[Any, ...]) -> None:
        if self._owner.postponed is not None:
            self._owner.postponed.append(partial(self._received, message))
            return
        if self._has_ended:
            return
        kind, *rest = message
        if kind == "closed":
            self._lost()
        elif kind == "welcome":
            self._on_session_established(*rest)
        elif kind == "pong":
            self._awaits_pong = False
        elif kind == "event":
            self._notify(*rest)
        else:
            self._answered(*rest)

    def _on_session_established(self, session: int) -> None:
        client = self._client
        if not session:
            self._end()
            client._session_callback(KeeperState.EXPIRED_SESSION)
            self._owner._go_on_after_expiry()
            return
        self._is_ready = True
        client._session_id = session
        client._session_passwd = b"simulated"
        self._owner.connected()
        self._timer.cancel()
        self._schedule_ping()
        client._session_callback(KeeperState.CONNECTED)
        self.send_queued()

    def _answered(self, number: int, zxid: int, answer: Any) -> None:
        """Pass a response to kazoo's own handler, bypassing deserialization."""
        request, _, expected = self._client._pending[0]
        assert number == expected
        request.deserialize = lambda *_: answer
        header = ReplyHeader(number, zxid, answer.code if isinstance(answer, ZookeeperError) else 0)
        if self._owner._read_response(header, b"", 0) is CLOSE_RESPONSE:
            self._end()
            self._owner.go_on()

    def _notify(self, kind: int, path: str) -> None:
        self._owner._read_watch_event(int_int_struct.pack(kind, 0) + write_string(path), 0)

    # -- pings, and the end --

    def _schedule_ping(self) -> None:
        """Schedule a ping after about half the read timeout of idleness, as kazoo does.

        If the previous ping is still unanswered by then, the connection counts as lost.
        """
        jitter_s = self._choose.randint(1, 40) / 100
        self._silence_s = max(self._read_timeout_s / 2 - jitter_s, jitter_s)
        self._sent_s = now_s()
        self._timer = after(self._silence_s, self._silent)

    def _silent(self) -> None:
        if self._owner.postponed is not None:
            self._owner.postponed.append(self._silent)
            return
        if self._has_ended:
            return
        if (left_s := self._sent_s + self._silence_s - now_s()) > 0:  # rather than a timer for each request
            self._timer = after(left_s, self._silent)
            return
        if self._awaits_pong:
            self._lost()
            return
        self._awaits_pong = True
        self._requests.send(("request", None, 0))
        self._schedule_ping()

    def _lost(self) -> None:
        """Handle a lost connection. Sent requests may have taken effect, or may still be in flight."""
        if self._owner.postponed is not None:
            self._owner.postponed.append(self._lost)
            return
        if self._has_ended:
            return
        self._end()
        if self._client._state != KeeperState.CONNECTING:
            self._client._session_callback(KeeperState.CONNECTING)
        self._owner.go_on()

    def _end(self) -> None:
        self._has_ended = True
        self._is_ready = False
        self._timer.cancel()
        self._replies.close()
        if self._choose.random() < 0.5:
            self._requests.send(("bye", None))
        else:
            self._requests.close()  # as if the machine died with unsent data
        self._line.forget(self._lost, self._replies)


def _parts(request: Any) -> Sequence[Any]:
    """Return the operations of a transaction, or else the request alone."""
    return request.operations if isinstance(request, Transaction) else (request,)


def _is_too_large(request: Any) -> bool:
    """Return whether the packet of a request exceeds a server's limit. Small requests are not serialized."""
    estimate = 0
    for part in _parts(request):
        estimate += len(getattr(part, "data", None) or b"") + 4 * len(getattr(part, "path", "")) + 100
    return estimate > _MAX_PACKET_BYTES / 2 and _HEADER_BYTES + len(request.serialize()) > _MAX_PACKET_BYTES


def _unsupported_feature(request: Any) -> str | None:
    """Return the name of a feature that a request needs and the simulated servers lack, or None."""
    if isinstance(request, Reconfig):
        return "reconfig"
    if isinstance(request, Auth) and request.scheme != "digest":
        return f"add_auth with the scheme {request.scheme!r}"
    for part in _parts(request):
        for entry in getattr(part, "acl", None) or getattr(part, "acls", None) or ():
            if entry.id.scheme in access_lists.UNSUPPORTED_SCHEMES:
                return f"an access list with the scheme {entry.id.scheme!r}"
    return None


def _not_simulated(feature: str) -> str:
    return f"the simulated ZooKeeper servers do not support {feature}: run this program on real servers"


def _raise_policy_error(message: str) -> NoReturn:
    raise ServerPolicyError(message)


# Backoff between rounds over the servers, in seconds. app.zookeeper.client configures kazoo the same way.
_PAUSE_S, _LONGEST_PAUSE_S = 0.05, 0.3


class _Waiter:
    """The current green thread, while it waits for a condition."""

    __slots__ = ("may_go_on", "thread")

    def __init__(self) -> None:
        self.thread: Any = eventlet.getcurrent()
        self.may_go_on = False

    def wake(self) -> None:
        if self.thread is not None:
            self.may_go_on = True
            self.thread.switch()


class _Condition(nullcontext[None]):
    """A threading.Condition for green threads, without the lock that would cost a tenth of the run time."""

    def __init__(self) -> None:
        self.enter_result = None
        self._waiting: list[_Waiter] = []

    def wait(self, seconds: float | None) -> None:
        if seconds == 0:  # a zero timeout must not yield to other threads
            return
        hub, waiter = get_hub(), _Waiter()
        self._waiting.append(waiter)
        timeout = None if seconds is None else hub.schedule_call_global(seconds, waiter.wake)
        try:
            while not waiter.may_go_on:
                hub.switch()
        finally:
            waiter.thread = None
            if timeout is not None:
                timeout.cancel()

    def notify_all(self) -> None:
        for waiter in self._waiting:
            if waiter.thread is not None:
                waiter.may_go_on = True
                get_hub().schedule_call_global(0, waiter.wake)


class _Handler(SequentialEventletHandler):  # type: ignore[misc]  # kazoo has no annotations
    """kazoo's handler with a spawn that does not block, because the hub calls it and must not wait."""

    def spawn(self, func: Callable[..., Any], *args: Any, **options: Any) -> Any:
        return eventlet.spawn(func, *args, **options)

    def async_result(self) -> Any:
        return AsyncResult(self, _Condition, self.timeout_exception)


class Client(TracedClient):
    """A KazooClient for a simulated ensemble. Like any KazooClient, it must be started before use.

    Args:
        ensemble: The ensemble to connect to.
        line: The link that carries the client's connections.
        chroot: A path that prefixes all of the client's paths.
        timeout: The session timeout in seconds.
        servers: The servers that the client may use. The default is all servers.
        **options: Other arguments of KazooClient.

    Attributes:
        connected_s: The virtual time at which the latest connection was established.
        refuse: Receives the message about a feature that is not simulated. It raises ServerPolicyError.
    """

    is_simulated = True

    def __init__(
        self,
        ensemble: SimulatedEnsemble,
        line: SimulatedLink,
        *,
        chroot: str = "",
        timeout: float,
        servers: Sequence[servers.SimulatedServer] = (),
        **options: Any,
    ) -> None:
        super().__init__(f"simulated:1{chroot}", timeout=timeout, handler=_Handler(), **options)
        self.state_listeners = OrderedSet()
        self.line, self.connected_s = line, 0.0
        self.refuse: Callable[[str], NoReturn] = _raise_policy_error
        self._connection = _Connections(self, servers or ensemble.servers, line)

    def command(self, cmd: bytes = b"ruok") -> str:
        """Raise ServerPolicyError, because the simulated servers have no four-letter commands."""
        self.refuse(_not_simulated(f"the command {cmd.decode(errors='replace')}"))

    def _call(self, request: Any, async_object: Any) -> Any:
        if feature := _unsupported_feature(request):
            if isinstance(request, Auth):
                self.auth_data.discard((request.scheme, request.auth))
            self.refuse(_not_simulated(feature))
        return super()._call(request, async_object)

    def _reset_watchers(self) -> None:
        super()._reset_watchers()
        self._child_watchers: Any = defaultdict(OrderedSet)
        self._data_watchers: Any = defaultdict(OrderedSet)


class _Connections(TracedConnection):
    """kazoo's connection handler, using one ClientConnection after another instead of sockets.

    Attributes:
        postponed: What the connection has left undone since :meth:`hold`. None if it is not held.
    """

    def __init__(
        self, client: Client, servers: Sequence[servers.SimulatedServer], line: SimulatedLink
    ) -> None:
        super().__init__(client, retry_sleeper=None)
        self._servers, self.line = servers, line
        self.choose = random.Random()
        self._write_sock = self  # kazoo writes to this socket for each request
        self._connection: ClientConnection | None = None
        self._left: list[Any] = []  # servers that this round has yet to try
        self._rounds = 0
        self.postponed: list[Callable[[], None]] | None = None
        self._holds = 0
        self._expiry_pauses_s: Sequence[float] = ()

    def hold(self) -> None:
        """Stop sending, receiving and connecting, as kazoo's loop does while a state listener runs."""
        self._holds += 1
        self.postponed = self.postponed or []

    def resume(self) -> None:
        """End one :meth:`hold`. After the last one, do in order what was postponed."""
        self._holds -= 1
        if self._holds:
            return
        calls, self.postponed = self.postponed or [], None
        for call in calls:
            call()

    # -- what kazoo calls --

    def start(self) -> None:
        self.connection_stopped.clear()
        self.go_on()

    def close(self) -> None:
        """Do nothing, because there is no socket to close."""

    def send(self, _: bytes) -> int:
        """Send the queued requests. kazoo calls this as if it were writing to its wake-up socket."""
        if self._connection is not None:
            self._connection.send_queued()
        return 1

    # -- connecting --

    def go_on(self) -> None:
        """Try the next server. If all were tried or the link is down, start a new round after a pause."""
        if self.postponed is not None:
            self.postponed.append(self.go_on)
            return
        self._connection = None
        client = self.client
        if client._stopped.is_set():
            self.connection_stopped.set()
            client._session_callback(KeeperState.CLOSED)
            return
        if client._state != KeeperState.CONNECTING:
            client._session_callback(KeeperState.CONNECTING)
        if self._left and not self.line.is_down:
            timeout_s = client._session_timeout / 1000 / len(self._servers)
            self._connection = ClientConnection(self, self._left.pop(), timeout_s)
        else:
            pause_s = min(_PAUSE_S * 2**self._rounds, _LONGEST_PAUSE_S) if self._rounds else 0.0
            self._rounds += 1
            self._left = list(self._servers)
            self.choose.shuffle(self._left)
            after(self.choose.uniform(pause_s / 2, pause_s), self.go_on)

    def _go_on_after_expiry(self) -> None:
        """Connect again after one of the ``_expiry_pauses_s``. Until then, kazoo refuses every request."""
        if self._expiry_pauses_s and (pause_s := self.choose.choice(self._expiry_pauses_s)):
            after(pause_s, self.go_on)
        else:
            self.go_on()

    def connected(self) -> None:
        """Record a successful connection, and reset the backoff."""
        self._rounds, self.client.connected_s = 0, now_s()


def connected(client: Client, deadline_s: float = 60.0) -> Client:
    """Start a client, and return it once it has established a session.

    Raises:
        SimulationStuck: There was no session within ``deadline_s`` seconds of virtual time.
    """
    if not client.start_async().wait(deadline_s):  # true even if the session was lost since
        zk.disconnect(client)
        raise SimulationStuck(f"no session within {deadline_s:g} s of virtual time")
    return client
