"""Connecting to ZooKeeper, waiting with a deadline, and one meaning for each failure.

kazoo's errors are of two kinds, and only two. Either a server has answered (``NoNodeError``,
``BadVersionError``, a transaction rolled back): then the request provably did or did not happen. Or nobody
has (:data:`NO_REPLY`): then it may have happened, or may happen yet, for kazoo sends what it has queued
once it is connected again. The protocols turn the first into a result or ``Refused`` and the second into
``InDoubt``.
"""

import random
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, TypeVar

import eventlet
from kazoo import exceptions
from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from kazoo.handlers.eventlet import TimeoutError as HandlerTimeout
from kazoo.retry import KazooRetry

from app.errors import Refused, ServerPolicyError, Unreachable, Unreadable
from app.place import zookeeper_remedy
from app.settings import split
from app.zookeeper.connection import Handler, addresses
from app.zookeeper.surroundings import around

Result = TypeVar("Result")

# No reply: what became of the request is unknown.
NO_REPLY: tuple[type[Exception], ...] = (
    exceptions.ConnectionLoss,
    exceptions.SessionExpiredError,
    exceptions.ConnectionClosedError,
    exceptions.OperationTimeoutError,
    exceptions.SystemErrorException,
    HandlerTimeout,
)

# What a rolled-back transaction answers for the operations that were not the cause.
_CONSEQUENCES = (exceptions.RolledBackError, exceptions.RuntimeInconsistency)

# Answers that only the server's configuration or our own can change, so that trying again is pointless.
_POLICY_MESSAGES: dict[type[Exception], str] = {
    exceptions.SessionClosedRequireSaslError: (
        "ZooKeeper requires SASL authentication, and this session has none: "
        "set ZK_HOSTS to a server that does not require SASL"
    ),
    exceptions.QuotaExceededError: (
        "ZooKeeper rejected a write because a quota is full: "
        "ask its administrator to raise the quota, or set ZK_HOSTS to another server"
    ),
}
_policy_listeners: list[Callable[[ServerPolicyError], None]] = []

# A server drops the connection of who sends it a packet over jute.maxbuffer (1 MiB less one byte), which
# looks like a lost connection. So sizes are checked before sending; 32 KiB are left for paths, the
# transaction's other operations and their access lists.
MAX_ZNODE_BYTES = 1_048_575 - 32_768

# Seconds that one step (a read, a write, a transaction) may take, waiting for a lost connection included:
# over the second or two in which an ensemble elects a new leader; under a user's patience of ten seconds.
STEP_S = 3.0
# How long we wait for ZooKeeper at the start: a person hears of it within ten seconds.
CONNECT_DEADLINE_S = 7.0
# kazoo's own reconnecting goes on for as long as its client is open; between tries it waits at most this.
_RECONNECT_DELAY_S = 0.3
# Orderly closing asks the server to end the session; without a reply, we don't wait longer than this.
_CLOSE_DEADLINE_S = 3.0


class Deadline:
    """A moment until which one may wait (monotonic clock)."""

    def __init__(self, seconds: float) -> None:
        self._at = time.monotonic() + seconds

    @property
    def left_s(self) -> float:
        """Seconds left, never below zero."""
        return max(0.0, self._at - time.monotonic())

    @property
    def passed(self) -> bool:
        return self.left_s == 0.0


class TransactionFailed(Exception):
    """A transaction was rolled back as a whole; ``cause`` is the answer to its operation ``index``."""

    def __init__(self, index: int, cause: Exception) -> None:
        super().__init__(f"operation {index}: {cause!r}")
        self.index = index
        self.cause = cause


def connect(
    hosts: str,
    *,
    chroot: str = "",
    session_timeout_s: float,
    deadline_s: float = CONNECT_DEADLINE_S,
    **security_options: Any,
) -> Any:
    """A connected kazoo client on the eventlet handler, with a session of ``session_timeout_s`` seconds.

    kazoo's default threading handler drops sessions under eventlet, so clients are made only here.
    ``security_options`` are KazooClient's arguments for logins, the default access list, TLS and SASL.

    Raises:
        Unreachable: no reply within ``deadline_s`` seconds, or no host's name is known.
    """
    deadline = Deadline(deadline_s)
    _check_names(hosts, deadline)
    handler = Handler()
    client = around().client(
        hosts + chroot,
        timeout=session_timeout_s,
        handler=handler,
        connection_retry=KazooRetry(
            max_tries=-1, delay=0.05, max_delay=_RECONNECT_DELAY_S, sleep_func=handler.sleep_func
        ),
        **security_options,
    )
    try:
        client.start_async()
        wait_connected(client, deadline)  # one that is lost at once comes again
    finally:
        if not client.connected:  # also when the waiting thread is killed
            disconnect(client)
    if not client.connected:
        remedy = zookeeper_remedy()
        if security_options.get("use_ssl"):
            remedy = "check that this is its TLS port, and that both sides trust each other's certificates"
        raise Unreachable(f"ZooKeeper at {hosts} did not answer within {deadline_s:g} s: {remedy}")
    return client


def is_own_client(client: KazooClient) -> bool:
    """Return whether the client is one of this project's, real or simulated, rather than a caller's."""
    return isinstance(client.handler, Handler) or getattr(client, "is_simulated", False)


def disconnect(client: KazooClient) -> None:
    """End the session in an orderly way if a server answers, and in any case return within a few seconds.

    Without a reply, kazoo's loop goes on until it notices, at most a session timeout, and is then tidied
    up in the background. Interrupting it instead would leave its descriptors open.
    """
    closing = eventlet.spawn(_close, client)
    with eventlet.Timeout(_CLOSE_DEADLINE_S, False):
        closing.wait()


@contextmanager
def session(hosts: str, **options: Any) -> Iterator[Any]:
    """A client as from :func:`connect`, until the block ends."""
    client = connect(hosts, **options)
    try:
        yield client
    finally:
        disconnect(client)


def _close(client: KazooClient) -> None:
    if client._stopped.is_set():  # noqa: SLF001 (kazoo's close() fails while another stop() is under way)
        return
    with suppress(exceptions.WriterNotClosedException):
        client.stop()
        client.close()


def _check_names(hosts: str, deadline: Deadline) -> None:
    """Return if one of them is known. Raises Unreachable: at once if none is."""
    names = sorted({split(server)[0] for server in hosts.split(",")})
    with eventlet.Timeout(deadline.left_s, False):
        if any(map(addresses, names)):
            return
        raise Unreachable(f"the name {names[0]!r} of ZooKeeper is unknown here: {zookeeper_remedy()}")
    message = f"DNS doesn't answer, asked for ZooKeeper's {names[0]!r}: mend it, or set ZK_HOSTS=address:port"
    raise Unreachable(message)


def wait(result: Any, deadline: Deadline) -> Any:
    """The value of kazoo's asynchronous ``result``; its own errors, or one of NO_REPLY at the deadline.

    Raises Unreadable where an access list keeps us out, and ServerPolicyError for SASL or a quota.
    """
    try:
        return result.get(timeout=deadline.left_s)
    except exceptions.NoAuthError as error:
        raise Unreadable("an access list keeps us out: set the ZK_AUTH with which it was made") from error
    except (exceptions.SessionClosedRequireSaslError, exceptions.QuotaExceededError) as error:
        raise _report_policy_error(error) from error


@contextmanager
def on_policy_error(listener: Callable[[ServerPolicyError], None]) -> Iterator[None]:
    """Call ``listener`` whenever a server's policy rejects a request of this process, until the block ends.

    Background threads retry after errors, so the program's main thread would otherwise see only a timeout.
    """
    _policy_listeners.append(listener)
    try:
        yield
    finally:
        _policy_listeners.remove(listener)


def _report_policy_error(cause: Exception) -> ServerPolicyError:
    error = ServerPolicyError(_POLICY_MESSAGES[type(cause)])
    for listener in _policy_listeners:
        listener(error)
    return error


def commit(transaction: Any, deadline: Deadline) -> list[Any]:
    """Commit and wait. Raises TransactionFailed with the first operation that failed, or one of NO_REPLY."""
    return committed(wait(transaction.commit_async(), deadline))


def committed(results: list[Any]) -> list[Any]:
    """``results`` of a transaction that went through; raises TransactionFailed if it was rolled back."""
    failed = [index for index, result in enumerate(results) if isinstance(result, Exception)]
    if failed:
        causes = [index for index in failed if not isinstance(results[index], _CONSEQUENCES)]
        index = (causes or failed)[0]
        if type(results[index]) in _POLICY_MESSAGES:
            _report_policy_error(results[index])
        raise TransactionFailed(index, results[index])
    return results


def get(client: KazooClient, path: str, deadline: Deadline, watch: Any = None) -> tuple[bytes, Any] | None:
    """A znode's bytes and stat, or None where there is none. Raises one of NO_REPLY.

    With ``watch``, a one-shot callback is left for the next change; none is left where there is no node.
    """
    try:
        data, stat = wait(client.get_async(path, watch=watch), deadline)
    except NoNodeError:
        return None
    except Unreadable as error:
        raise Unreadable(f"{path}: {error}") from error
    return data, stat


def get_all(
    client: KazooClient, paths: Sequence[str], deadline: Deadline, watch: Any = None
) -> list[tuple[bytes, Any] | None]:
    """As :func:`get`, of many znodes, all asked at once; None for what we may not read, too."""
    asked = [client.get_async(path, watch=watch) for path in paths]
    found: list[tuple[bytes, Any] | None] = []
    for result in asked:
        found.append(None)
        with suppress(NoNodeError, Unreadable):
            found[-1] = wait(result, deadline)
    return found


def names_below(client: KazooClient, path: str, deadline: Deadline) -> list[str]:
    """A znode's children; none where there is no such znode. Raises one of NO_REPLY."""
    with suppress(NoNodeError):
        return list(wait(client.get_children_async(path), deadline))
    return []


def subtree(client: KazooClient, roots: Sequence[str], deadline: Deadline) -> list[str]:
    """Those of ``roots`` that are there, and all below them, the deepest first. Raises one of NO_REPLY."""
    found: list[str] = []
    level = list(roots)
    while level:
        asked = [(path, client.get_children_async(path)) for path in level]
        level = []
        for path, result in asked:
            with suppress(NoNodeError):
                level += [f"{path}/{name}" for name in wait(result, deadline)]
                found.append(path)
    return found[::-1]


def ensure(client: KazooClient, paths: tuple[str, ...], deadline: Deadline) -> None:
    """Create the persistent znodes that are missing, with their parents. Raises Unreachable."""

    def create() -> None:
        for path in paths:
            wait(client.ensure_path_async(path), deadline)

    try:
        insist(client, create, deadline)
    except NO_REPLY as error:
        message = "ZooKeeper stopped answering while the roots were being created; try again"
        raise Unreachable(message) from error


def session_timeout_s(client: KazooClient) -> float:
    """After so long a silence the server ends the session: what was asked for, or its own limit."""
    return float(client._session_timeout / 1000)  # noqa: SLF001


def session_id(client: KazooClient) -> int | None:
    """The session's number, as a znode's ``ephemeralOwner`` has it; None while not connected."""
    known = client.client_id
    return int(known[0]) if known else None


def wait_connected(client: KazooClient, deadline: Deadline) -> bool:
    """Wait until the client is connected, or the deadline; says whether it is."""
    while not client.connected and not deadline.passed:
        # The event that start_async() returned: kazoo sets it whenever it is connected.
        client._live.wait(min(deadline.left_s, 1.0))  # noqa: SLF001
    return bool(client.connected)


def insist(client: KazooClient, action: Callable[[], Result], deadline: Deadline) -> Result:
    """Call ``action`` until it gets a reply: its result. Raises one of NO_REPLY at the deadline.

    It must be harmless to do it twice: what got no reply may have happened.
    """
    while True:
        try:
            return action()
        except NO_REPLY:
            if not wait_connected(client, deadline) or deadline.passed:
                raise


def check_size(payload: bytes, what: str) -> None:
    """Raise Refused if ``payload`` doesn't fit into a znode; nothing has been sent then.

    Raises TypeError if ``payload`` is not bytes.
    """
    if not isinstance(payload, (bytes, bytearray, memoryview)):
        raise TypeError(f"{what} must be bytes, not {type(payload).__name__}: serialize it first")
    if len(payload) > MAX_ZNODE_BYTES:
        size = f"{len(payload):,} bytes is over a znode's limit of {MAX_ZNODE_BYTES:,}"
        raise Refused(f"{what} of {size}: nothing was written")


def jittered(seconds: float) -> float:
    """``seconds`` give or take a quarter, so that safety nets of many processes don't fall in step."""
    return seconds * random.uniform(0.75, 1.25)


def delete_all(
    client: KazooClient, doomed: Sequence[str], deadline: Deadline, in_the_way: Sequence[str] = ()
) -> None:
    """Delete these znodes, in this order; those that are gone are fine.

    In one transaction, which the servers write down once. Where that fails each by itself, all asked at once,
    and before them what is rarely there and ``in_the_way`` then.
    Raises one of NO_REPLY, or NotEmptyError where somebody has added to one.
    """
    together = client.transaction()
    for path in doomed:
        together.delete(path)
    with suppress(TransactionFailed):
        commit(together, deadline)
        return
    for result in [client.delete_async(path) for path in (*in_the_way, *doomed)]:
        with suppress(NoNodeError):
            wait(result, deadline)
