"""What surrounds a demo (``app.zookeeper.surroundings``), simulated: sessions, links, orders to servers."""

import os
import random
from collections.abc import Sequence
from typing import Any

import eventlet
from eventlet import hubs

from app.demo.servers import ANSWER_S, Servers, ServerStatus
from app.zookeeper.surroundings import Surroundings, put_into
from lab.simulated.kazoo_client import Client
from lab.simulated.network import Latency, SimulatedLink
from lab.simulated.replicated_log import SimulatedEnsemble
from lab.simulated.zookeeper_server import SimulatedServer

_SERVERS = 3
# Nothing listens there: an address is only a name. A number, since names of hosts are looked up.
_ADDRESS = "127.0.0.1"
_GLANCE_S = 0.05


class Simulated(Surroundings):
    """An ensemble, the lines to it, and who is on which; all chance is the seed's."""

    is_simulated = True

    def __init__(self, seed: int) -> None:
        self._latency, self._choose = Latency(), random.Random(f"network {seed}")
        self.ensemble = SimulatedEnsemble(_SERVERS, random.Random(f"servers {seed}"), self._latency)
        self._addresses: list[tuple[SimulatedLink | None, SimulatedServer]] = []
        self.hosts = self._named(None, self.ensemble.servers)
        self.servers = _Servers(self.ensemble, self.hosts)

    def _named(self, link: SimulatedLink | None, servers: Sequence[SimulatedServer]) -> str:
        """An address for each server, by this link: who knows them all may go to any, as on real ones."""
        first = len(self._addresses)
        self._addresses += [(link, server) for server in servers]
        return ",".join(f"{_ADDRESS}:{first + place}" for place in range(1, len(servers) + 1))

    def _behind(self, hosts: str) -> tuple[SimulatedLink, list[SimulatedServer]]:
        """The line that the addresses are on, else one of its own, and the servers that they lead to."""
        found = [self._addresses[int(host.rpartition(":")[2]) - 1] for host in hosts.split(",")]
        return found[0][0] or self._line(), [server for _, server in found]

    def _line(self, beyond: SimulatedLink | None = None) -> SimulatedLink:
        """For whoever acts now."""
        return SimulatedLink(self._latency, self._choose, hubs.get_hub().acting, beyond)

    def link(self, hosts: str) -> SimulatedLink:
        beyond, servers = self._behind(hosts)
        link = self._line(beyond)
        link.hosts = self._named(link, servers)
        return link

    def client(self, hosts: str, *, timeout: float, **_: Any) -> Client:
        """On the link that ``hosts`` names, else on a line of its own."""
        addresses, slash, chroot = hosts.partition("/")
        line, servers = self._behind(addresses)
        return Client(self.ensemble, line, chroot=slash + chroot, timeout=timeout, servers=servers)


def _mode(server: SimulatedServer) -> str | None:
    """A server that is down, paused, partitioned or still catching up serves no client and has no mode."""
    if not (server.in_touch and server.serves):
        return None
    return "leader" if server.leads else "follower"


class _Servers(Servers):
    """The same orders as to a laboratory."""

    def __init__(self, ensemble: SimulatedEnsemble, hosts: str) -> None:
        super().__init__("simulated")
        self._ensemble, self._hosts = ensemble, hosts.split(",")

    def status(self) -> list[ServerStatus]:
        return [
            ServerStatus(one.number, host, _mode(one), None, None)
            for one, host in zip(self._ensemble.servers, self._hosts, strict=True)
        ]

    def leader(self) -> int | None:
        return next((one.number for one in self._ensemble.servers if one.leads), None)

    def _ask(self, verb: str, server: int = 0, deadline_s: float = ANSWER_S) -> Any:
        if verb == "mend":
            return self._mend()
        return getattr(self._ensemble.servers[server - 1], {"partition": "cut_off"}.get(verb, verb))()

    def _mend(self) -> None:
        for server in self._ensemble.servers:
            if server.is_down:
                server.restart()
            if server.is_paused:
                server.resume()
            if server.is_cut_off:
                server.heal()
        while not all(server.serves for server in self._ensemble.servers):
            eventlet.sleep(_GLANCE_S)


def put_in_place(seed: int) -> None:
    """From now on whoever looks for ZooKeeper finds a simulated one."""
    surroundings = Simulated(seed)
    os.environ["ZK_HOSTS"] = surroundings.hosts
    put_into(surroundings)
