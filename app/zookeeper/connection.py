"""kazoo's connection: its request numbers never start again, no request waits for another, and it is quicker.

kazoo 2.11 counts its requests (xid) from 1 on every new connection of a session, and matches replies by
nothing else. After a session has moved to another server, ZooKeeper may deliver there the reply to a request
of the *old* connection (ZOOKEEPER-2684). Seen here under paused and partitioned servers: usually the numbers
then differ, kazoo raises RuntimeError, and the client is dead for good; if they happened to be equal, an old
answer would pass for a new one. The Java client never counts again, and neither do we: a reply to no request
of this connection breaks it, and what is pending is unknown, as after any lost connection.

kazoo wakes its own loop with one byte for each request, through a pair of sockets that holds some 280.
A thread that finds it full waits, and a second one gets an error (eventlet allows one), which kazoo
swallows: the request stays queued without its byte. From then on every request is sent only when the next one
comes, and sessions look alive while nothing is answered. Seen here with 300 requests at once. So our bell
never waits, and the loop rings for itself while requests are left.

kazoo looks for a silent server only while it sends nothing itself: who goes on asking stays "connected" when
the session is long over, and a deposed master says that it leads. We count from the first question.

kazoo looks up its servers' names before each round, in a call that blocks, for a minute where DNS is silent:
ours lets the others go on. Each name is asked for in a thread of its own, one at a time: eventlet's few
threads are the disks'. The same name, asked for meanwhile or a moment later, gets the same answer. And kazoo
forgets how long the server lets the session live, which may be longer or shorter than was asked.
"""

import logging
import math
import os
import random
import socket
import threading
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import Future
from contextlib import suppress
from typing import Any

from eventlet import Timeout, getcurrent, hubs, patcher, sleep
from kazoo.client import KazooClient
from kazoo.handlers.eventlet import SequentialEventletHandler
from kazoo.protocol.connection import ConnectionDropped, ConnectionHandler
from kazoo.protocol.states import KazooState
from kazoo.security import CREATOR_ALL_ACL

from app.settings import zk_auth

log = logging.getLogger(__name__)

_select: Any = patcher.original("select")  # a look that doesn't wait needs no hub

_Ready = tuple[list[Any], list[Any], list[Any]]

# Then kazoo's loop looks whether it shall end: who closes a client waits for that for ten seconds. The next
# round waits for the same answers.
_NAMES_S = 5.0
# A machine that lives accepts at once. For one that is dead kazoo would wait until the session is over.
_DIAL_S = _RETRY_S = 1.0
# An answer serves this long: connecting asks twice, and who was refused soon asks again.
_FRESH_S = 1.0

_answers: dict[str, Future[list[str]]] = {}


class Handler(SequentialEventletHandler):  # type: ignore[misc] # kazoo has no annotations
    """kazoo's eventlet handler, with a ``select`` that is quick, and tells of no socket that isn't ready.

    kazoo asks it for one socket before every part of every packet; its own yields before, waits in the hub,
    and yields after, which doubles the time of a call. Here a single socket that is ready costs one look.
    What is not, and the two that a session idles on, wait in the hub: so every packet still lets the other
    green threads run.

    eventlet's ``select`` of two sockets that become ready at once wakes its caller twice, the second time out
    of whatever it waits for by then. Seen here: kazoo was waiting for the rest of a long reply, was told of
    the other socket, found nothing to read, and dropped a sound connection (EAGAIN).
    """

    def select(
        self, rlist: list[Any], wlist: list[Any], xlist: list[Any], timeout: float | None = None
    ) -> _Ready:
        deadline = time.monotonic() + (math.inf if timeout is None else timeout)
        if len(rlist) + len(wlist) == 1 and any(ready := _look(rlist, wlist)):
            return ready
        while True:
            _wait(rlist, wlist, deadline - time.monotonic())
            if any(ready := _look(rlist, wlist)) or time.monotonic() >= deadline:
                return ready

    @staticmethod
    def sleep_func(wait: float) -> None:
        """Between two tries a DataWatch would pause for up to a minute, and hold up all other watches."""
        sleep(min(wait, _RETRY_S))

    def create_connection(self, *args: Any, timeout: float, **options: Any) -> Any:
        return super().create_connection(*args, timeout=min(timeout, _DIAL_S), **options)


def _look(rlist: list[Any], wlist: list[Any]) -> _Ready:
    """What is ready now."""
    look = _select.poll()
    for sock in rlist:
        look.register(sock, _select.POLLIN)
    for sock in wlist:
        look.register(sock, _select.POLLOUT)
    ready = {number for number, _ in look.poll(0)}
    return [s for s in rlist if s.fileno() in ready], [s for s in wlist if s.fileno() in ready], []


def _wait(rlist: list[Any], wlist: list[Any], seconds: float) -> None:
    """Let others run until one of them may be ready; wakes its caller once, however many are."""
    hub, caller, waiting = hubs.get_hub(), getcurrent(), True

    def wake(_: int | None = None) -> None:
        nonlocal waiting
        if waiting:
            waiting = False
            caller.switch()

    timers = [] if math.isinf(seconds) else [hub.schedule_call_global(max(seconds, 0), wake)]
    kinds = [(hub.READ, sock) for sock in rlist] + [(hub.WRITE, sock) for sock in wlist]
    listeners = [hub.add(kind, sock.fileno(), wake, caller.throw, lambda: None) for kind, sock in kinds]
    try:
        hub.switch()
    finally:
        waiting = False
        for listener in listeners:
            hub.remove(listener)
        for timer in timers:
            timer.cancel()


class _Bell:
    """The writing end of kazoo's wake-up pipe: a full one has been rung enough."""

    def __init__(self, sock: Any) -> None:
        self._sock = sock

    def send(self, data: bytes) -> None:
        with suppress(BlockingIOError):
            self._sock.fd.send(data)  # of a green socket: the one beneath, which never waits

    def close(self) -> None:
        self._sock.close()


class _Connection(ConnectionHandler):  # type: ignore[misc] # kazoo has no annotations
    _number = 0
    _bell: _Bell | None = None
    _known: Sequence[tuple[str, str, int]] = ()
    _asked_at = math.inf  # when the first request was sent since we last heard anything

    @property
    def _write_sock(self) -> _Bell | None:
        return self._bell

    @_write_sock.setter
    def _write_sock(self, sock: Any) -> None:
        self._bell = None if sock is None else _Bell(sock)

    def _read_socket(self, read_timeout: float) -> Any:
        self._asked_at = math.inf
        result = super()._read_socket(read_timeout)
        # One TLS record may hold several replies, and polling the socket does not show the decrypted rest.
        while self.client.use_ssl and result is None and self._socket.pending():
            result = super()._read_socket(read_timeout)
        return result

    def _send_request(self, read_timeout: float, connect_timeout: float) -> None:
        self._asked_at = min(self._asked_at, time.monotonic())
        if time.monotonic() - self._asked_at > read_timeout:
            raise ConnectionDropped("requests, and no answer")
        super()._send_request(read_timeout, connect_timeout)
        if self.client._queue and self._bell is not None and not any(_look([self._read_sock], [])):  # noqa: SLF001
            self._bell.send(b"\0")

    def _expand_client_hosts(self) -> list[tuple[str, str, int]]:
        found: list[tuple[str, str, int]] = []
        with Timeout(_RETRY_S if self._known else _NAMES_S, False):
            for host, port in self.client.hosts:
                found += [(host, address, port) for address in addresses(host)]
        self._known = found or self._known  # one node may take a server and the only DNS with it
        return random.sample(self._known, len(self._known))

    def _connect(self, host: str, hostip: str, port: int) -> tuple[float, float]:
        self._asked_at = math.inf
        read_timeout, connect_timeout = super()._connect(host, hostip, port)
        self.client._session_timeout = round(read_timeout * 1.5)  # noqa: SLF001 (the server's word, not ours)
        return read_timeout, connect_timeout

    def _invoke(self, timeout: float, request: Any, xid: int | None = None) -> Any:
        try:
            return super()._invoke(timeout, request, xid)
        except RuntimeError as error:  # in the place of the answer to our login
            raise ConnectionDropped("reply to a request of an earlier connection") from error

    @property
    def _xid(self) -> int:
        return self._number

    @_xid.setter
    def _xid(self, number: int | None) -> None:
        if number:  # None and 0 are kazoo's "start again"
            self._number = number

    def _read_response(self, header: Any, buffer: Any, offset: int) -> Any:
        pending = self.client._pending  # noqa: SLF001 (where kazoo itself takes the request from)
        if not pending or pending[0][2] != header.xid:
            log.info("a reply to request %s, which this connection has not sent", header.xid)
            raise ConnectionDropped("reply to a request of an earlier connection")
        return super()._read_response(header, buffer, offset)


def client_of(hosts: str, **options: Any) -> Any:
    """A KazooClient, not yet started, that counts its requests as it should; ``options`` are kazoo's."""
    client = KazooClient(hosts, **(access() | options))
    retry, sasl_options = client._conn_retry.copy(), client._connection.sasl_options  # noqa: SLF001
    client._connection = _Connection(client, retry, logger=client.logger, sasl_options=sasl_options)  # noqa: SLF001
    return client


def access(environ: Mapping[str, str] = os.environ) -> dict[str, Any]:
    """The options that every KazooClient is made with. Raises BadSettingError.

    ZooKeeper checks the access list of each znode, and a new one inherits none. So every client that knows
    ``ZK_AUTH`` gives what it creates to those who do (ZooKeeper Programmer's Guide, "access control using
    ACLs"). What was created before it was set stays open: begin with servers that are empty.
    """
    auth = zk_auth(environ)
    return {"auth_data": [("digest", auth)], "default_acl": CREATOR_ALL_ACL} if auth else {}


# --- where a name leads, asked so that nobody else waits --------------------------------------------------


def addresses(name: str) -> list[str]:
    """The IP addresses of ``name``; none if it is unknown. Other green threads go on meanwhile."""
    with suppress(OSError, UnicodeError):
        return _look_up(name, socket.AI_NUMERICHOST)  # it is one: nobody has to be asked
    answer = _answers.get(name)
    if answer is None:
        answer = _answers[name] = Future()
        try:
            threading.Thread(target=_ask, args=(name, answer), daemon=True).start()
        except RuntimeError:  # there is no room for one now
            del _answers[name]
            raise
    reading, writing = socket.socketpair()
    answer.add_done_callback(lambda _: writing.close())
    with reading:
        hubs.trampoline(reading, read=True)
    return answer.result()


def _ask(name: str, answer: Future[list[str]]) -> None:
    try:
        answer.set_result(_look_up(name))
    except (OSError, UnicodeError):  # the second one: no name can be like that
        answer.set_result([])
    time.sleep(_FRESH_S)
    _answers.pop(name, None)  # two threads may have asked at once


def _look_up(name: str, flags: int = 0) -> list[str]:
    found = socket.getaddrinfo(name, None, type=socket.SOCK_STREAM, flags=flags)
    return [str(address[0]) for *_, address in found]


class Silence:
    """For how long a client has been without a connection; kazoo says so a while after it was lost."""

    def __init__(self, client: KazooClient) -> None:
        self._client = client
        self._since: float | None = None

    def start(self) -> None:
        self._client.add_listener(self._on_state)

    def stop(self) -> None:
        self._client.remove_listener(self._on_state)

    @property
    def seconds(self) -> float:
        """Since the connection was lost; 0 while it is there."""
        return 0.0 if self._since is None else time.monotonic() - self._since

    def _on_state(self, state: str) -> None:
        if state == KazooState.CONNECTED:
            self._since = None
        elif self._since is None:
            self._since = time.monotonic()
