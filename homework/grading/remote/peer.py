"""This module exchanges requests and replies between the judge and a submission's process.

The two processes take turns. While one waits for a reply, it serves the other's requests, so calls nest as
they would in one process.
"""

import json
import sys
import threading
from collections import deque
from collections.abc import Callable, Collection
from typing import Any, Protocol

from homework.grading.remote.proxies import perform, perform_if_public
from homework.grading.remote.transfer import Transfer


class Disconnected(BaseException):
    """The other process has ended, or has sent something else than a message. Test cases do not catch it."""


class Channel(Protocol):
    """A connection to the other process. Its methods raise EOFError or OSError if it is broken."""

    def send(self, data: bytes) -> None:
        """Send one message."""

    def receive(self) -> bytes:
        """Wait for the next message."""


class Peer:
    """One end of the conversation.

    Args:
        channel: The connection.
        judges_modules: The names of the modules that the judge has imported, or None in the judge.

    Attributes:
        before_request: Called before each request that a proxy sends.
    """

    def __init__(self, channel: Channel, judges_modules: Collection[str] | None = None) -> None:
        self._channel = channel
        self._transfer = Transfer(self._request, judges_modules)
        self._perform = perform_if_public if judges_modules is None else perform
        self._turn = threading.Condition(threading.Lock())  # free only while this process has the turn
        self._depth = 0  # the number of requests that this process is serving
        self._hooks: tuple[Any, Any] = None, None
        self._errors: deque[BaseException] = deque(maxlen=4)  # the judge may ask for their tracebacks
        self._on_request: Callable[[], object] = lambda: None
        self.before_request: Callable[[], object] = lambda: None

    def offer(self, value: object, on_request: Callable[[], object] = lambda: None) -> None:
        """Send the first object, and serve requests until :class:`Disconnected` is raised.

        Args:
            value: The object.
            on_request: Called before each request that is not part of a callback.
        """
        self._on_request = on_request
        with self._turn:
            self._send(["return", value])
            self._reply()

    def offered(self) -> Any:
        """Return the object that the other process offers."""
        with self._turn:
            return self._reply()

    def _request(self, operation: str, target: object, /, *arguments: Any, **keywords: Any) -> Any:
        self.before_request()
        outer = _swap_hooks(None, None)
        self._hooks = outer if any(outer) else self._hooks
        try:
            with self._turn:
                self._send([operation, target, keywords or None, *arguments])
                return self._reply()
        finally:
            _swap_hooks(*outer)

    def _reply(self) -> Any:
        while True:
            operation, value, *others = self._receive()
            if operation == "return":
                return value
            if operation == "raise":
                raise value
            self._send(self._serve(operation, value, *others))

    def _serve(self, operation: str, target: object, keywords: Any, *arguments: Any) -> list[Any]:
        depth = self._depth = self._depth + 1
        if depth == 1:
            self._on_request()
        is_watched = operation != "getattr"  # setting a hook is slow
        self._turn.release()
        try:
            if is_watched:
                _swap_hooks(*self._hooks)
            return ["return", self._perform(operation, target, list(arguments), keywords or {})]
        except BaseException as error:  # noqa: BLE001 (the caller gets it)
            self._errors.append(error)
            return ["raise", error]
        finally:
            if is_watched:
                self._hooks = _swap_hooks(None, None)
            self._turn.acquire()
            self._turn.wait_for(lambda: self._depth == depth)  # another thread's inner request ends first
            self._depth -= 1
            self._turn.notify_all()

    def _send(self, values: list[Any]) -> None:
        if self._transfer.is_busy:
            raise Disconnected
        self._transfer.is_busy = True  # after any error, the two tables may differ
        try:
            self._channel.send(json.dumps(self._transfer.pack(values)).encode())
        except Exception as error:
            raise Disconnected from error
        self._transfer.is_busy = False

    def _receive(self) -> list[Any]:
        self._transfer.is_busy = True
        try:
            values = self._transfer.unpack(json.loads(self._channel.receive()))
        except Exception as error:
            raise Disconnected from error
        if not self._is_valid(values):
            raise Disconnected
        self._transfer.is_busy = False
        return values

    def _is_valid(self, values: list[Any]) -> bool:
        if len(values) < 2 or type(values[0]) is not str:
            return False
        if values[0] in ("return", "raise"):
            return values[0] == "return" or issubclass(type(values[1]), BaseException)
        return len(values) > 2 and self._transfer.is_lent(values[1])


def _swap_hooks(trace: Any, profile: Any) -> tuple[Any, Any]:
    """Set the hooks that watch a submission, and return the old ones. They would slow down the messages."""
    previous = sys.gettrace(), sys.getprofile()
    if previous != (trace, profile):
        sys.setprofile(profile)
        sys.settrace(trace)
    return previous
