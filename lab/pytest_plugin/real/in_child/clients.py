"""This module connects each KazooClient to a link of the test, and reports its events to ``remote_clients``.

Each function wraps one of kazoo's methods, which it receives as its first argument.
"""
# ruff: noqa: SLF001 (kazoo has no public hooks)

import os
import sys
from _socket import MSG_PEEK
from collections.abc import Callable
from contextvars import ContextVar
from functools import partial, wraps
from itertools import count
from typing import Any

from . import callbacks, channel, exceptions

# kazoo wakes a connection with one zero byte for each request. With this byte, the test asks for a sync.
ROUND_TRIP = b"\1"
_Method = Callable[..., Any]
_notifying: ContextVar[Any] = ContextVar("the client whose listeners this thread is calling", default=None)
_request_numbers = count(1)


class _Chroot(str):
    """A chroot that the program has assigned. It reads as assigned, but lies below the test's ``root``."""

    root: str

    def on_servers(self, path: str = "/", trailing: bool = False) -> str:
        from kazoo.protocol.paths import _prefix_root

        path = _prefix_root(self, path, trailing)
        if f"{path}/".startswith(f"{self.root}/"):  # the program has built it from an earlier chroot
            return path
        return str(_prefix_root(self.root, path, trailing))


class _ChrootAttribute:
    """Intercepts the assignments to ``client.chroot``. Reading finds the client's own attribute."""

    def __set__(self, client: Any, chroot: str | None) -> None:
        if root := getattr(client, "_test_root", ""):
            chroot = _Chroot(chroot or "")
            chroot.root = root
            if getattr(client, "_test_pid", None) == os.getpid():
                _tell(client, "chroot", chroot.on_servers())
        vars(client)["chroot"] = chroot


def confine_chroots(module: Any) -> None:
    """Keep each client of the ``module`` kazoo.client below its ``_test_root``, in any kind of process."""
    prefix_root = module._prefix_root

    def prefix(chroot: str, path: str, trailing: bool = False) -> Any:
        if isinstance(chroot, _Chroot):
            return chroot.on_servers(path, trailing)
        return prefix_root(chroot, path, trailing)

    module._prefix_root = prefix
    module.KazooClient.chroot = _ChrootAttribute()
    _wrap(module.KazooClient, unchroot=_unchroot, set_hosts=_set_hosts)


def _set_hosts(set_hosts: _Method, client: Any, hosts: Any, randomize_hosts: bool | None = None) -> None:
    """Let a client keep its link. As in kazoo, the chroot that the program names must stay the same."""
    from kazoo.exceptions import ConfigurationError
    from kazoo.hosts import collect_hosts
    from kazoo.protocol.paths import normpath

    if (root := getattr(client, "_test_root", None)) is None:  # the constructor is calling
        set_hosts(client, hosts, randomize_hosts)
    elif normpath(collect_hosts(hosts)[1] or "").removeprefix(root) != client.chroot.removeprefix(root):
        raise ConfigurationError("Changing chroot at runtime is not currently supported")


def _unchroot(unchroot: _Method, client: Any, path: str) -> Any:
    if isinstance(client.chroot, _Chroot):
        return path.removeprefix(client.chroot.on_servers()) or "/"
    return unchroot(client, path)


def _tell(client: Any, *event: Any, descriptor: int | None = None) -> Any:
    return channel.ask("event", client._test_number, *event, descriptor=descriptor)


def _initialize(initialize: _Method, client: Any, *arguments: Any, **keywords: Any) -> None:
    from kazoo.security import CREATOR_ALL_ACL

    initialize(client, *arguments, **keywords)
    if not keywords.get("connection_retry"):
        client._connection.retry_sleeper.max_delay = channel.settings()["reconnect_s"]
    if login := channel.settings()["login"]:  # the test's root admits only this login
        client.auth_data = client.auth_data or {("digest", login)}
        client.default_acl = client.default_acl or CREATOR_ALL_ACL
    _join(client)


def _join(client: Any) -> None:
    """Get a link, and a chroot below the test's root."""
    passwords = [login.partition(":")[2] or login for _, login in client.auth_data]
    passwords += [(client._connection.sasl_options or {}).get("password"), client.keyfile_password]
    chroot = client.chroot.on_servers() if isinstance(client.chroot, _Chroot) else client.chroot
    answer = channel.ask("create", chroot, client._session_timeout / 1000, passwords)
    client._test_number, hosts, client.chroot = answer
    client._test_pid = os.getpid()
    client._test_root = channel.settings()["root"]
    client.hosts = list(map(tuple, hosts))


def _start(start: _Method, client: Any, *arguments: Any, **keywords: Any) -> Any:
    _leave_parent(client)
    _tell(client, "starting", True)
    try:
        return start(client, *arguments, **keywords)
    finally:
        _tell(client, "starting", False)


def _leave_parent(client: Any) -> None:
    """Give a fork's copy of a client its own link."""
    if client._test_pid != os.getpid():
        _join(client)


def _connect(start: _Method, connection: Any) -> None:
    _leave_parent(connection.client)
    start(connection)


def _keep_connected(loop: _Method, connection: Any) -> None:
    _tell(connection.client, "started", descriptor=connection._write_sock.fileno())
    loop(connection)


def _call(call: _Method, client: Any, request: Any, result: Any) -> Any:
    if not hasattr(request, "_fields"):  # kazoo's own test tools send markers
        return call(client, request, result)
    stack = []
    frame: Any = sys._getframe()
    while frame := frame.f_back:
        code = frame.f_code
        module = str(frame.f_globals.get("__name__"))
        if not module.startswith(("kazoo.", f"{__package__}.")):
            stack.append((module, code.co_filename, code.co_qualname, frame.f_lineno or 0))
    request.test_number = next(_request_numbers) << 32 | os.getpid()  # a fork has a copy of the counter
    _tell(client, "request", request.test_number, request, stack)
    was_queued = call(client, request, result)
    if was_queued is False:
        _tell(client, "no_reply", [request.test_number])
    return was_queued


def _fail_requests(fail: _Method, client: Any, state: str) -> None:
    requests = [request for request, *_ in (*client._pending, *client._queue)]
    _tell(client, "no_reply", [getattr(request, "test_number", 0) for request in requests])
    fail(client, state)


def _send(send: _Method, connection: Any, *timeouts: float) -> None:
    from kazoo.protocol.serialization import Sync

    if connection._read_sock.recv(1, MSG_PEEK) == ROUND_TRIP:
        request = Sync("/")
        request.is_round_trip = True
        connection.client._queue.append((request, None))
    send(connection, *timeouts)


def _receive(receive: _Method, connection: Any, header: Any, buffer: bytes, offset: int) -> Any:
    from kazoo.exceptions import ConnectionDropped

    client = connection.client
    request = client._pending[0][0]
    if hasattr(request, "is_round_trip") and not header.err:
        _tell(client, "round_trip")
    elif hasattr(request, "test_number") and _tell(
        client, "reply", request.test_number, header, buffer, offset
    ):
        raise ConnectionDropped("the test has lost a reply")
    return receive(connection, header, buffer, offset)


def _receive_watch(receive: _Method, connection: Any, buffer: bytes, offset: int) -> None:
    _tell(connection.client, "watch", buffer, offset)
    receive(connection, buffer, offset)


def _change_state(change: _Method, client: Any, state: str) -> None:
    _tell(client, "state", state, client._session_id, client._session_passwd)
    change(client, state)


def _notify(_: _Method, client: Any, state: str) -> None:
    """Call the state listeners as kazoo does, and report what they raise."""
    if client.state == state:
        return
    client.state = state
    for listener in list(client.state_listeners):
        before = _notifying.set(client)
        try:
            if listener(state) is True:
                client.remove_listener(listener)
        except Exception as error:
            exceptions.report(error)
            client.logger.exception("Error in connection state listener")
        except SystemExit:
            if "threading" in client.handler.name:
                channel.ask("refuse", "listener exits")
            raise
        finally:
            _notifying.reset(before)


def _dispatch(dispatch: _Method, handler: Any, callback: Any) -> None:
    dispatch(handler, callback._replace(func=partial(_call_watch, callback.func)))


def _call_watch(watch: _Method, *arguments: Any) -> None:
    try:
        watch(*arguments)
    except SystemExit:
        channel.ask("refuse", "watch exits")
        raise


def _close(close: _Method, client: Any) -> None:
    if _notifying.get() is client:
        raise NotImplementedError(channel.ask("refuse", "listener waits"))
    close(client)


def _get(get: _Method, result: Any, block: bool = True, timeout: float | None = None) -> Any:
    if block:
        _check_wait(result)
    return get(result, block, timeout)


def _wait(wait: _Method, result: Any, timeout: float | None = None) -> Any:
    _check_wait(result)
    return wait(result, timeout)


def _check_wait(result: Any) -> None:
    client = _notifying.get()
    # Without a session, a request fails at once, although another thread may deliver the error.
    if client and client.handler is result._handler and client.state != "LOST" and not result.ready():
        raise NotImplementedError(channel.ask("refuse", "listener waits"))


def _wrap(owner: type, **wrappers: _Method) -> None:
    def wrapped(method: _Method, wrapper: _Method) -> _Method:
        return wraps(method)(lambda *arguments, **keywords: wrapper(method, *arguments, **keywords))

    for name, wrapper in wrappers.items():
        setattr(owner, name, wrapped(getattr(owner, name), wrapper))


def _patch_kazoo(module: Any) -> None:
    from kazoo.handlers.utils import AsyncResult

    confine_chroots(module)
    callbacks.check_callbacks(module, exceptions.report)
    _wrap(
        module.KazooClient,
        __init__=_initialize,
        start=_start,
        _call=_call,
        _notify_pending=_fail_requests,
        _session_callback=_change_state,
        _make_state_change=_notify,
        _safe_close=_close,
    )
    _wrap(
        module.ConnectionHandler,
        start=_connect,
        zk_loop=_keep_connected,
        _send_request=_send,
        _read_response=_receive,
        _read_watch_event=_receive_watch,
    )
    _wrap(module.SequentialThreadingHandler, dispatch_callback=_dispatch)
    _wrap(AsyncResult, get=_get, wait=_wait)


PATCHES: dict[str, Callable[[Any], None]] = {"kazoo.client": _patch_kazoo}
