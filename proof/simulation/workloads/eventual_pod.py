"""This module simulates the pods of the ``eventual`` workload, which crash, restart and lose sessions."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

import eventlet

from app.demo.actor import Role
from app.errors import AppError
from app.trace import hooks
from app.worker import GIVE_UP_S
from app.zookeeper import client as zk, paths
from app.zookeeper.kazoo_workarounds import DisconnectionTimer
from lab.simulated import clock
from lab.simulated.kazoo_client import Client, connected
from lab.simulated.network import SimulatedLink
from proof.simulation.harness import SimulationHarness

# How often a pod checks whether it has been disconnected for too long, as the worker does.
_TICK_S = 1.0


class SimulatedPod:
    """A pod that manages its ZooKeeper session as the worker does.

    After a long disconnection, the pod stops its roles and starts again with a new session.

    Args:
        stage: The run's harness.
        roles: Creates the roles of one incarnation, given its client.
        name: The pod's name in a trace.

    Attributes:
        line: The pod's link to the servers.
        lives: The number of incarnations so far.
        client: The current incarnation's client, or None.
        roles: The current incarnation's roles.
    """

    def __init__(self, stage: SimulationHarness, roles: Callable[[Any], Sequence[Role]], name: str) -> None:
        self._name = name
        self.line: SimulatedLink = stage.line()
        self._stage, self._make_roles = stage, roles
        self.lives = 0
        self.client: Any = None
        self.roles: Sequence[Role] = ()
        self._thread: Any = None

    @property
    def is_running(self) -> bool:
        """Whether the pod is running and connected."""
        return bool(self.roles and self.client is not None and self.client.connected)

    @property
    def session(self) -> int | None:
        """The id of the pod's current session, or None."""
        return zk.session_id(self.client) if self.client is not None else None

    def start(self) -> None:
        """Start the pod in a green thread."""
        self._thread = eventlet.spawn(self._run)

    def crash(self) -> None:
        """Kill the pod in the middle of its work. It loses its memory and its connections."""
        self._thread.kill()
        self.line.down()
        self._end()

    def restart(self) -> None:
        """Restore the link of a crashed pod, and start the pod again."""
        self.line.heal()
        self.start()

    def _run(self) -> None:
        while True:
            self.client = client = Client(self._stage.ensemble, self.line, timeout=self._stage.session_s)
            hooks.name_client(client, owner=self._name)
            with suppress(clock.SimulationStuck, AppError, *zk.NO_REPLY):
                connected(client, zk.CONNECT_DEADLINE_S)
                self._live(client)
            self._end()
            eventlet.sleep(zk.jittered(_TICK_S))

    def _live(self, client: Any) -> None:
        zk.ensure(client, paths.ROOTS, zk.Deadline(zk.CONNECT_DEADLINE_S))
        silence = DisconnectionTimer(client)
        silence.start()
        self.lives += 1
        self.roles = self._make_roles(client)
        for role in self.roles:
            role.start()
        while silence.seconds < GIVE_UP_S:
            eventlet.sleep(_TICK_S)

    def _end(self) -> None:
        """Stop the roles and close the session. If no server is reachable, the session expires later."""
        for role in self.roles:
            role.stop()
        self.roles = ()
        if self.client is not None:
            eventlet.spawn(zk.disconnect, self.client)
            self.client = None
