"""This module provides the links between the causal demo's replicas, and the faults that apply to them."""

from collections.abc import Callable, Sequence
from functools import partial
from itertools import permutations
from typing import Any

from app.consistency.causal import REPLICAS
from app.demo.actor import Actor, Role
from app.demo.stage import Stage
from app.demo.waiting import retry_connect
from app.zookeeper import client as zk
from app.zookeeper.environment import current_environment


class Network:
    """One link for each direction between two replicas. A link is named by (sender, receiver)."""

    def __init__(self, stage: Stage) -> None:
        self._stage = stage
        self._links = {ends: current_environment().link(stage.hosts) for ends in permutations(REPLICAS, 2)}
        for link in self._links.values():
            stage.at_the_end(link.close)
        self._cut_links: set[tuple[int, int]] = set()
        self._isolated: set[int] = set()
        self._delays_s: dict[int, float] = {}

    def connect(self, sender: int, receiver: int) -> Any:
        """Open a session on a link, and return its client. The session ends with the run."""
        stage, hosts = self._stage, self._links[sender, receiver].hosts
        timeout_s = stage.options.session_timeout_s
        client = retry_connect(partial(zk.connect, hosts, chroot=stage.chroot, session_timeout_s=timeout_s))
        stage.at_the_end(partial(zk.disconnect, client))
        return client

    def cut_link(self, sender: int, receiver: int) -> None:
        """Cut one link, and record that fault."""
        self._stage.recorder.fault("cut link", _link_name(sender, receiver))
        self._cut_links.add((sender, receiver))
        self._apply_faults()

    def heal_links(self) -> None:
        """Undo every :meth:`cut_link`."""
        for ends in sorted(self._cut_links):
            self._stage.recorder.fault("heal link", _link_name(*ends))
        self._cut_links.clear()
        self._apply_faults()

    def isolate(self, replica: int) -> None:
        """Cut all links from and to a replica."""
        self._isolated.add(replica)
        self._apply_faults()

    def slow(self, replica: int, delay_s: float) -> None:
        """Delay the traffic on all links from and to a replica."""
        self._delays_s[replica] = delay_s
        self._apply_faults()

    def heal(self, replica: int) -> None:
        """Undo :meth:`isolate` and :meth:`slow` for a replica."""
        self._isolated.discard(replica)
        self._delays_s.pop(replica, None)
        self._apply_faults()

    def _apply_faults(self) -> None:
        """Give each link the faults of both its ends, so that healing one end keeps those of the other."""
        for ends, link in self._links.items():
            if ends in self._cut_links or self._isolated.intersection(ends):
                link.cut()
            else:
                link.heal()
                link.slow(max(self._delays_s.get(end, 0.0) for end in ends))


def _link_name(sender: int, receiver: int) -> str:
    return f"replica-{sender} to replica-{receiver}"


class ReplicaActor(Actor):
    """An actor whose network faults apply to the links to its peers. Its own session is its disk."""

    def __init__(
        self, stage: Stage, network: Network, index: int, roles: Callable[[Any], Sequence[Role]]
    ) -> None:
        super().__init__(stage.hosts, stage.chroot, stage.options.session_timeout_s, roles)
        self.cut = partial(network.isolate, index)
        self.slow = partial(network.slow, index)
        self._heal_links = partial(network.heal, index)

    def restart(self) -> None:
        """End all faults."""
        self._heal_links()
        super().restart()

    heal = restart
