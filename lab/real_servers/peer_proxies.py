"""This module relays the traffic between ZooKeeper servers, so that a server can be partitioned."""

from lab.tcp_proxy import Proxy, Route, listener

# Followers connect to a new leader before it listens. They would retry a refused connection. But if the
# proxy accepts and then closes it, they start another election, and the leader waits until initLimit.
WAIT_FOR_SERVER_S = 2.0


class PeerProxies:
    """The proxied routes between the servers of an ensemble. They allow partitions without root rights.

    Server i is configured with the route from i to j as the address of server j. If either end is
    partitioned, the route behaves like TCP on a partitioned network. Data that was sent stays in flight,
    new connections get no response, and neither end is notified. The servers detect the partition through
    their own timeouts. Data on connections that are still open arrives after healing.

    Elections need a special case. The server with the greater number connects to the server with the
    smaller number. If the smaller one connects first, its greeting contains its own address, and the other
    server calls back on that address. The proxy replaces the address with that of the reverse route,
    because the new connection would otherwise bypass all routes.
    """

    def __init__(self) -> None:
        self._proxy = Proxy()
        self._routes: list[tuple[set[int], Route]] = []
        self._cut: set[int] = set()

    def between(self, caller: int, callee: int, target: int) -> Route:
        """Create and return a route, on a port that the operating system chooses.

        Args:
            caller: The number of the server that connects.
            callee: The number of the server that accepts.
            target: The port on which the callee listens.
        """
        route = Route(target, WAIT_FOR_SERVER_S)
        self._proxy.serve(listener(0), route)
        self._routes.append(({caller, callee}, route))
        self._apply(self._cut)
        return route

    def cut(self, index: int) -> None:
        """Block all routes to and from the server with this number."""
        self._apply(self._cut | {index})

    def heal(self, index: int) -> None:
        """Undo :meth:`cut` for the server with this number."""
        self._apply(self._cut - {index})

    def close(self) -> None:
        """Close all routes and their connections."""
        self._proxy.close()

    def _apply(self, cut: set[int]) -> None:
        def apply() -> None:
            for ends, route in self._routes:
                (route.whole.clear if ends & cut else route.whole.set)()

        self._cut = cut
        self._proxy.do(apply)
