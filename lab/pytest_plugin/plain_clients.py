"""This module connects every KazooClient that a program creates to our servers, through a link of its own.

The program needs no change: the address that it passes is ignored, except for the chroot. Only a client
that names the ``hosts`` of another client connects through that client's link, and so shares its faults. The
change to kazoo lasts until the process ends.
"""
# ruff: noqa: SLF001 (kazoo has no public way to replace a client's connection)

import inspect
from collections.abc import Callable
from functools import partial
from types import SimpleNamespace
from typing import Any, Protocol

import eventlet
import kazoo.client
from eventlet.patcher import is_monkey_patched
from kazoo.client import KazooClient
from kazoo.handlers.eventlet import SequentialEventletHandler
from kazoo.handlers.threading import KazooTimeoutError, SequentialThreadingHandler
from kazoo.hosts import collect_hosts
from kazoo.protocol.states import KeeperState
from kazoo.retry import KazooRetry

from app.zookeeper.environment import current_environment
from app.zookeeper.kazoo_workarounds import auth_options
from app.zookeeper.tracing import TracedClient, TracedConnection
from lab.pytest_plugin.imitated import process_threads
from lab.pytest_plugin.listeners import Listeners
from lab.pytest_plugin.real.in_child.callbacks import check_callbacks
from lab.pytest_plugin.real.in_child.clients import confine_chroots
from lab.pytest_plugin.runner.blocking_calls import BlockingCalls
from lab.pytest_plugin.runner.green_threads import current_thread
from lab.simulated.environment import SimulatedEnvironment
from lab.simulated.kazoo_client import Client

_SIGNATURE = inspect.signature(KazooClient)
_NOT_SIMULATED = ("client_id", "read_only", "sasl_options", "use_ssl")
# The longest pause between two rounds of attempts to connect, as in the simulation. kazoo's grows to an hour.
RECONNECT_S = 0.3
# After a session has expired, kazoo tries its next server at once. If there is none, it first waits 0.1 s.
_EXPIRY_PAUSES_S = (0, 0.1)
# ZooKeeper 3.8 told a paused client of the deletion of its own ephemeral znode in only 4 of 30 expiries.
_LAST_EVENTS_LOSS = 0.8
_REFUSAL_S = 0.0001  # about the time in which kazoo refuses a request


class Destination(Protocol):
    """Where new clients belong.

    Attributes:
        servers: A connection string of the current environment, without a chroot.
    """

    servers: str

    @property
    def root(self) -> str:
        """The znode below which all clients stay, or an empty text."""

    def add_client(self, client: Any, link: Any) -> None:
        """Receive a new client and its link."""


class Redirection:
    """Connects all KazooClients that are created from now on to the current ``destination``.

    Args:
        destination: Where the clients belong. It can be replaced later.
        blocking: Learns which handlers the program uses, and refuses what cannot run.
        on_error: Receives each exception of a state listener or a watch that kazoo would hide.
    """

    def __init__(
        self, destination: Destination, blocking: BlockingCalls, on_error: Callable[[Exception], None]
    ) -> None:
        self.destination = destination
        initialize = KazooClient.__init__
        addresses: set[frozenset[Any]] = set()  # those of each client's link

        def redirect(client: Any, *arguments: Any, **keywords: Any) -> None:
            if isinstance(client, TracedClient):  # the project's own clients know their servers
                initialize(client, *arguments, **keywords)
                return
            servers, root = self.destination.servers, self.destination.root
            options = _SIGNATURE.bind(*arguments, **keywords).arguments
            options |= options.pop("kwargs", {})
            named, chroot = collect_hosts(options.pop("hosts", servers))
            environment: Any = current_environment()
            # A simulated link() is a chain of two links, which doubles the delay and the work of a message.
            with process_threads.belonging_to(None):  # the network outlives a process
                if frozenset(named) in addresses:
                    link = environment.link(",".join(f"{host}:{port}" for host, port in named))
                else:
                    link = environment._line() if environment.is_simulated else environment.link(servers)
            _build(client, link, root + (chroot or "").removeprefix(root), options, blocking)
            addresses.add(frozenset(client.hosts))
            client._test_root = root
            Listeners(client, blocking.refuse, on_error)
            self.destination.add_client(client, link)

        KazooClient.__init__ = redirect
        confine_chroots(kazoo.client)
        check_callbacks(kazoo.client, on_error)


def _build(client: Any, link: Any, chroot: str, options: dict[str, Any], blocking: BlockingCalls) -> None:
    """Initialize a client with the eventlet handler, because its link runs in green threads."""
    handler = options.pop("handler", None)
    expects_threads = handler is None or isinstance(handler, SequentialThreadingHandler)
    if expects_threads:
        for name in ("connection_retry", "command_retry"):
            options[name] = _green_retry(options.get(name))
    elif not isinstance(handler, SequentialEventletHandler):
        problem = f"the handler {handler!r} is not supported"
        blocking.refuse_in_imitation(f"{problem}: pass SequentialEventletHandler()")

    environment = current_environment()
    if isinstance(environment, SimulatedEnvironment):
        for name in filter(options.get, _NOT_SIMULATED):
            blocking.refuse_in_simulation(f"KazooClient({name}=...)")
        _add_base(client, Client)
        Client.__init__(client, environment.ensemble, link, chroot=chroot, **{"timeout": 10.0, **options})
        client.refuse = blocking.refuse_in_imitation
        client.hosts = collect_hosts(environment._named(link, environment.ensemble.servers))[0]
        client._connection._expiry_pauses_s = _EXPIRY_PAUSES_S
        for server in environment.ensemble.servers:
            server._last_events_loss = _LAST_EVENTS_LOSS
    else:
        _build_real(client, link.hosts + chroot, options)

    blocking.handlers.add("threading" if expects_threads else "eventlet")
    if expects_threads:
        client.handler.timeout_exception = KazooTimeoutError
        client.handler.create_socket_pair = partial(_shared_socket_pair, client.handler.create_socket_pair)
        client.handler.stop = partial(_stop_as_threads_do, client.handler, client.handler.stop)
        _let_refusals_take_time(client)
    else:
        _keep_to_one_thread(client, blocking)


def _stop_as_threads_do(handler: Any, stop: Callable[[], None]) -> None:
    """Fail a ``stop`` in a watch. A green thread would silently wait for itself."""
    if any(worker is eventlet.getcurrent() for worker, _ in handler._workers):
        raise RuntimeError("cannot join current thread")
    stop()


def _build_real(client: Any, hosts: str, options: dict[str, Any]) -> None:
    _add_base(client, TracedClient)
    handler = SequentialEventletHandler()
    KazooClient.__init__(client, hosts, handler=handler, **(auth_options() | options))
    retry = client._conn_retry.copy()
    if not options.get("connection_retry"):
        retry.max_delay = RECONNECT_S
    sasl_options = client._connection.sasl_options
    client._connection = TracedConnection(client, retry, logger=client.logger, sasl_options=sasl_options)


def _shared_socket_pair(create: Callable[[], tuple[Any, Any]]) -> tuple[Any, Any]:
    """Return kazoo's wake-up sockets. Many threads may wait to write, but eventlet allows only one."""
    reading, writing = create()
    turn = eventlet.Semaphore()

    def send(data: bytes) -> Any:
        with turn:
            return writing.send(data)

    return reading, SimpleNamespace(send=send, close=writing.close)


def _let_refusals_take_time(client: Any) -> None:
    """Let an expired client reconnect while the program retries without a pause, as it does with threads."""
    send = client._call

    def send_and_yield(request: Any, result: Any) -> Any:
        is_refused = client._state == KeeperState.EXPIRED_SESSION
        answer = send(request, result)
        if is_refused:
            eventlet.sleep(_REFUSAL_S)
        return answer

    client._call = send_and_yield


def _keep_to_one_thread(client: Any, blocking: BlockingCalls) -> None:
    """Refuse what works only because we have made the threads green, and the program has not."""
    send, owner = client._call, current_thread()

    def send_from_own_thread(request: Any, result: Any) -> Any:
        if current_thread() not in (None, owner) and not is_monkey_patched("thread"):
            problem = "a client with the eventlet handler cannot be used from another threading.Thread"
            blocking.refuse(f"{problem}: use eventlet.spawn, or kazoo's default handler")
        return send(request, result)

    client._call = send_from_own_thread


def _add_base(client: Any, base: type) -> None:
    """Make the client an instance of ``base``, and keep the methods of the program's own subclass."""
    own = type(client)
    client.__class__ = base if own is KazooClient else type(own.__name__, (own, base), {})


def _green_retry(retry: Any) -> Any:
    """Return a copy of a retry policy that sleeps as the eventlet handler does, which kazoo insists on."""
    if retry is None:
        return None
    green = KazooRetry(**retry) if isinstance(retry, dict) else retry.copy()
    green.sleep_func = SequentialEventletHandler.sleep_func
    return green


def before_each_request(client: Any, check: Callable[[], None]) -> None:
    """Let ``client`` call ``check`` before it sends a request. The replay still shows the request."""
    send = client._call

    def check_and_send(request: Any, result: Any) -> Any:
        check()
        return send(request, result)

    client._call = check_and_send
