"""The page's port: it leads to the master, whichever worker that is."""

import errno
import socket
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import Self

from lab.console import print_to_stderr
from lab.proxy import BACKLOG, GRACE_S, Proxy, Route, listeners as at_loopback

PAGE_PORT = 8080  # or the next one that is free
WAIT_FOR_MASTER_S = 20.0  # a session expires within six seconds, an election takes one
PORTS_TRIED = 100


class Forwarder:
    """One port that always leads to the current master, for the length of a with statement.

    Who leads is for others to find out: they call `point_to`. Connections to a former master are broken after
    a moment of grace, because a process that is stopped (not dead) would never answer its clients.
    """

    def __init__(self, port: int) -> None:
        self.port = port
        self._route = Route(None, WAIT_FOR_MASTER_S)
        self._route.whole.set()
        self._looks = Route(None, WAIT_FOR_MASTER_S, whole=self._route.whole, looks=True)

    def __enter__(self) -> Self:
        """Listen on the port, or on the next one that is free. Raises OSError where there is none."""
        listeners = near(self.port)
        self._proxy = Proxy()
        for listener in listeners:
            self._proxy.serve(listener, self._route)
        self.port = self._route.port
        return self

    def __exit__(self, *exc: object) -> None:
        self._proxy.close()

    def share(self, error: type[Exception] = OSError) -> int:
        """A second port: for others, at all addresses of this machine; they can change nothing."""
        try:
            (listener,) = near(self.port, _at_all_addresses)
        except OSError as exc:
            raise error(f"no port for the class after {self.port}: {exc.strerror}; try --port 0") from exc
        self._proxy.serve(listener, self._looks)
        return self._looks.port

    def point_to(self, port: int | None) -> None:
        """From now on this is the master's port; None: none leads, clients wait. Any thread may call."""
        if port != self._route.target:
            self._route.target = self._looks.target = port
            loop = self._proxy.loop
            with suppress(RuntimeError):  # it has ended
                loop.call_soon_threadsafe(loop.call_later, GRACE_S, self._break_all_but_to, port)

    def _break_all_but_to(self, port: int | None) -> None:
        if port is not None and port == self._route.target:
            for task, connection in self._proxy.connections.items():
                if connection.led_to not in (None, port):
                    task.cancel()


def _at_all_addresses(port: int) -> list[socket.socket]:
    return [socket.create_server(("", port), backlog=BACKLOG)]


def near(wanted: int, listen: Callable[[int], list[socket.socket]] = at_loopback) -> list[socket.socket]:
    """On the port, or on the next one that is free; 0 is any. Raises OSError where there is none."""
    last = min(wanted + PORTS_TRIED, 65_535)
    for port in range(wanted, last + 1):
        try:
            return listen(port if wanted else 0)
        except OSError as exc:
            if exc.errno != errno.EADDRINUSE or port == last:
                raise
    raise AssertionError


def tell_if_moved(wanted: int, port: int) -> None:
    if wanted not in (0, port):
        print_to_stderr(f"port {wanted} is taken, so the page is on port {port}")


@contextmanager
def entrance(wanted: int, error: type[Exception]) -> Iterator[Forwarder]:
    """The page's port, and a line if it is another than wanted. Raises ``error`` where there is none."""
    with ExitStack() as stack:
        try:
            forwarder = stack.enter_context(Forwarder(wanted))
        except OSError as exc:
            raise error(f"can't listen on 127.0.0.1:{wanted}: {exc.strerror or exc}") from exc
        tell_if_moved(wanted, forwarder.port)
        yield forwarder
