"""This module defines the actor, a demo participant into which faults can be injected.

An actor has a ZooKeeper session, its own *link* (a proxy between it and the servers), and the roles that
it runs. The same class is used in a demo's own process and in a worker that takes part in a demo. The
faults are:

    cut, heal        The link holds back all bytes. The session expires if that outlasts its timeout.
    slow             The link delays the traffic.
    crash, restart   The actor loses its sockets and its memory, but keeps its disk.
"""

from collections.abc import Callable, Sequence
from typing import Any, Protocol

import eventlet
from kazoo.client import KazooClient

from app.zookeeper import client as zk
from app.zookeeper.environment import current_environment


class Role(Protocol):
    """A component that runs in an actor while the actor is alive."""

    def start(self) -> None: ...
    def stop(self) -> None: ...


class Actor:
    """A demo participant with its own link, session and roles.

    Args:
        hosts: The addresses of the ZooKeeper servers.
        chroot: The path that the actor's sessions use as their root.
        session_timeout_s: The timeout of its sessions, in seconds.
        roles: Creates the roles for a connected client. It is called again on a restart after a crash.

    Attributes:
        hosts: The servers' addresses through the link. A client that uses them shares the link's faults.
        cut: Call it to partition the actor from the servers.
        slow: Call it with a number of seconds to delay the link's traffic.
        alive: Whether the actor has been started and has not crashed or been closed since.
        roles: The roles that were created at the last start.
    """

    def __init__(
        self, hosts: str, chroot: str, session_timeout_s: float, roles: Callable[[Any], Sequence[Role]]
    ) -> None:
        self._link = current_environment().link(hosts)
        self.hosts, self.cut, self.slow = self._link.hosts, self._link.cut, self._link.slow
        self._chroot = chroot
        self._session_timeout_s = session_timeout_s
        self._make_roles = roles
        self._cleanup: Any = None
        self.alive = False
        self._client: KazooClient = None
        self.roles: Sequence[Role] = []

    @property
    def connected(self) -> bool:
        """Whether the actor's client is connected."""
        return self._client is not None and bool(self._client.connected)

    @property
    def session(self) -> int | None:
        """The id of the actor's session, or None while it is not connected."""
        return zk.session_id(self._client) if self.alive else None

    def start(self) -> None:
        """Connect, then create and start the roles.

        Raises:
            Unreachable: No server responded.
        """
        self._client = self.connect()
        self.alive = True
        self.roles = self._make_roles(self._client)
        for role in self.roles:
            role.start()

    def connect(self) -> Any:
        """Open a new session through this actor's link, and return its client."""
        return zk.connect(self.hosts, chroot=self._chroot, session_timeout_s=self._session_timeout_s)

    def crash(self) -> None:
        """Stop abruptly, as a killed process does. The server notices only when the session times out."""
        if not self.alive:
            return
        self.alive = False
        self._link.down()
        for role in self.roles:
            role.stop()
        # The old client is cut off from the servers. Dispose of it in the background.
        self._cleanup = eventlet.spawn(zk.disconnect, self._client)

    def restart(self) -> None:
        """End all faults.

        A crashed actor comes back with new roles, a new session and its old disk.

        Raises:
            Unreachable: No server responded.
        """
        if self._cleanup is not None:
            self._cleanup.wait()
        self._link.heal()
        if not self.alive:
            self.start()

    heal = restart

    def close(self) -> None:
        """Stop the roles, end the session and close the link. This is safe in any state."""
        if self.alive:
            self.alive = False
            for role in self.roles:
                role.stop()
            zk.disconnect(self._client)
        if self._cleanup is not None:
            self._cleanup.wait()
        self._link.close()
