"""This module notices connections to ZooKeeper that are lost although the run has injected no fault."""

import math
import time
from collections.abc import Callable
from typing import Any

from kazoo.protocol.states import KazooState


class LostConnections:
    """The unplanned losses of one run's connections. They tell an outage from a mistake in a protocol."""

    def __init__(self) -> None:
        self._down: set[object] = set()
        self._last_ended_at = -math.inf

    def watch(self, client: Any, is_planned: Callable[[], bool] = lambda: False) -> None:
        """Follow a client's connection.

        Args:
            client: A kazoo client.
            is_planned: Returns whether an injected fault explains a loss at this moment.
        """
        # Every loss begins with SUSPENDED. A client that is closed goes straight to LOST.
        client.add_listener(
            lambda state: self.note(client, state == KazooState.SUSPENDED and not is_planned())
        )

    def note(self, connection: object, is_lost: bool) -> None:
        """Record whether a connection, which any hashable value may identify, is lost now."""
        if is_lost:
            self._down.add(connection)
        elif connection in self._down:
            self._down.remove(connection)
            self._last_ended_at = time.monotonic()

    def any_since(self, moment: float) -> bool:
        """Return whether a connection was down at any time since ``moment`` on the monotonic clock."""
        return bool(self._down) or self._last_ended_at > moment
