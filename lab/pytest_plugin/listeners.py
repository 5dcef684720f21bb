"""This module calls a client's state listeners as kazoo does, and names the mistake that hangs a client.

kazoo calls the listeners in the thread of the connection. While a listener waits, the client therefore sends
no request and no heartbeat, and receives no reply.
"""
# ruff: noqa: SLF001 (kazoo changes a client's state in private methods)

from collections.abc import Callable
from functools import partial
from types import SimpleNamespace
from typing import Any, NoReturn

import eventlet
from kazoo.client import CLOSED_STATES
from kazoo.handlers.utils import AsyncResult
from kazoo.protocol.states import KeeperState

from lab.pytest_plugin.imitated import process_threads

WAIT_IN_LISTENER = (
    "a state listener waits for its own client, which cannot answer until the listener returns: "
    "move that work into a function, and start it with client.handler.spawn"
)
EXIT_IN_LISTENER = (
    "sys.exit in a state listener ends only the thread of the connection, so the program goes on and never "
    "reconnects: call os._exit, or set a threading.Event for which the main thread waits"
)


class Listeners:
    """Takes over the calls of one client's state listeners.

    Args:
        client: A client that has not been started.
        refuse: Ends the run with a message.
        on_error: Receives each exception that a listener raises.
    """

    def __init__(
        self, client: Any, refuse: Callable[[str], NoReturn], on_error: Callable[[Exception], None]
    ) -> None:
        self._client = client
        self._refuse = refuse
        self._on_error = on_error
        self._process = process_threads.current()
        self._thread: Any = None  # the green thread that is calling the listeners
        self._condition = type(client.handler.async_result()._condition)
        client._make_state_change = self._notify
        client._safe_close = partial(self._close, client._safe_close)
        client.handler.async_result = partial(_Result, self)
        if getattr(client, "is_simulated", False):
            client._session_callback = partial(self._change_state, client._session_callback)

    def _notify(self, state: str) -> None:
        client = self._client
        if client.state == state:
            return
        client.state = state
        self._thread = eventlet.getcurrent()
        for listener in list(client.state_listeners):
            try:
                if listener(state) is True:
                    client.remove_listener(listener)
            except Exception as error:
                self._on_error(error)
                client.logger.exception("Error in connection state listener")
            except SystemExit:
                if self._process is not None and "threading" in self._process.handlers:
                    self._refuse(EXIT_IN_LISTENER)
                raise
        self._thread = None

    def _change_state(self, change_state: Callable[[str], None], state: str) -> None:
        with process_threads.belonging_to(self._process):
            self._leave_the_hub(change_state, state)

    def _leave_the_hub(self, change_state: Callable[[str], None], state: str) -> None:
        """Give the listeners a green thread. A simulated connection runs in the hub, which cannot wait."""
        client, connection = self._client, self._client._connection
        is_silent = state == KeeperState.CONNECTING and client._state in CLOSED_STATES
        if is_silent or not client.state_listeners:
            change_state(state)
            return

        def change_and_resume() -> None:
            try:
                change_state(state)
            finally:
                connection.resume()

        connection.hold()
        thread = eventlet.spawn(change_and_resume)
        connection._connection_routine = SimpleNamespace(join=thread.wait)  # the client's stop() joins it

    def _close(self, close: Callable[[], None]) -> None:
        """Both ``stop`` and ``start`` wait here for the thread of the connection."""
        if eventlet.getcurrent() is self._thread:
            self._refuse(WAIT_IN_LISTENER)
        close()

    def _before_waiting(self, result: Any) -> None:
        # Without a session, a request fails at once, although another thread may deliver the error.
        is_open = self._client._state not in CLOSED_STATES
        if eventlet.getcurrent() is self._thread and is_open and not result.ready():
            self._refuse(WAIT_IN_LISTENER)


class _Result(AsyncResult):  # type: ignore[misc]  # kazoo has no annotations
    """The result of a request, for which the client's own listeners must not wait."""

    def __init__(self, listeners: Listeners) -> None:
        handler = listeners._client.handler
        super().__init__(handler, listeners._condition, handler.timeout_exception)
        self._listeners = listeners

    def get(self, block: bool = True, timeout: float | None = None) -> Any:
        if block and self._listeners._thread is not None:
            self._listeners._before_waiting(self)
        return super().get(block, timeout)

    def wait(self, timeout: float | None = None) -> Any:
        self._listeners._before_waiting(self)
        return super().wait(timeout)
