"""What every world stands on: an ensemble, lines to it, sessions, and faults to both, all of one seed.

To refuse everything is safe, so each world also asks whether a refusal was needed. It knows what no client
can: whose way was whole. There a message takes ``slowest_s`` at most, and a protocol owes its answer within
as many exchanges as its code makes (partial synchrony: Dwork, Lynch & Stockmeyer, JACM 1988).
"""

import random
import time
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count
from typing import Any, Literal

import eventlet

from app.checker.history import Recorder
from app.checker.verdict import Verdict, violated, worst
from app.consistency.engine.fencing import Epoch
from app.demo.faults import DELAY_S, HEALED_BY, TO_SERVERS, Fault, FaultOrder, Powers, another, orders
from app.demo.nemesis import Moments
from app.zookeeper import client as zk, paths
from lab.simulated import clock
from lab.simulated.kazoo_client import Client, connected
from lab.simulated.network import Latency, SimulatedLink
from lab.simulated.replicated_log import SimulatedEnsemble


@dataclass(frozen=True, slots=True)
class Script:
    """A seed decides everything; shrinking takes away from it."""

    world: str
    seed: int
    clients: int | None = None  # at most so many; None: as the seed says
    operations: int | None = None
    faults: Sequence[int] | None = None  # the numbers of those that happen; None: all of them

    def happens(self, number: int) -> bool:
        """Whether the nemesis' fault of this number is part of it."""
        return self.faults is None or number in self.faults


@dataclass(frozen=True, slots=True)
class Played:
    """One run."""

    script: Script
    verdict: Verdict
    judge: str  # what was asked, in a word or two; of the verdict that counts
    history: Sequence[str]  # its lines, as ``app.checker.history`` writes them
    endings: Counter[str] = field(default_factory=Counter)  # of operations
    faults: Counter[str] = field(default_factory=Counter)  # by kind
    struck: Sequence[int] = ()  # the numbers of those that happened
    clients: int = 0
    simulated_s: float = 0.0  # how long it lasted in its own time
    refusals: Counter[str] = field(default_factory=Counter)  # by the error that says why

    @property
    def outcome(self) -> Literal["held", "violated", "in doubt"]:
        return self.verdict.outcome


# Seconds that a session lasts without a word: the demos' two, or longer.
_SESSIONS_S = (2.0, 4.0, 10.0)
_SERVERS = (3, 3, 3, 5)
# An exchange: to a server, on to the leader, and back; at each end it may wait for one that is slower.
_MESSAGES = 6
# Exchanges until a member knows of a change: its look at the election has four, and one may be under way.
LOOK = 8
_A_TICK_S = 0.001


class SimulatedStage:
    """Made once in a process: from then on time is virtual, and chance is the seed's."""

    def __init__(self, script: Script) -> None:
        self.hub = clock.begin(script.seed)
        self.script = script
        self.choose = self.chance("load")  # others have their own: what one draws changes nothing for them
        self.recorder = Recorder(clock=self.hub.monotonic_ns)
        self.moments = Moments()
        self.faults: Counter[str] = Counter()
        self.struck: list[int] = []  # the numbers of those that happened
        own = self.chance("stage")
        self.session_s: float = own.choice(_SESSIONS_S)
        self.slowest_s = slowest_s = own.choice((0.005, 0.05, 0.3))  # on a way that is whole
        self.exchange_s = _MESSAGES * slowest_s  # the longest, of who is quick
        self.servers_harmed = False  # whether a nemesis may harm them
        self._needless: list[Verdict] = []
        self._latency = Latency(spike_s=(0.002, slowest_s), rarely=own.choice((0.0, 0.02, 0.1)))
        self.ensemble = SimulatedEnsemble(own.choice(_SERVERS), self.chance("servers"), self._latency)
        self._network = self.chance("network")

    def chance(self, what: str) -> random.Random:
        return random.Random(f"{what} {self.script.seed}")

    def at_most(self, drawn: int, limit: int | None) -> int:
        """What the seed says, or less where shrinking has taken some away."""
        return drawn if limit is None else min(drawn, limit)

    @property
    def epoch(self) -> Epoch:
        """As the store has it."""
        node = self.ensemble.nodes[paths.EPOCH]
        return Epoch.from_znode(node.data, node.version)

    def line(self, process: clock.SimulatedProcess | None = None) -> SimulatedLink:
        """A participant's way to the servers."""
        return SimulatedLink(self._latency, self._network, process)

    def connect(self, line: SimulatedLink, session_s: float | None = None) -> Any:
        """A client with a session through ``line``. Raises Stuck."""
        return connected(Client(self.ensemble, line, timeout=session_s or self.session_s))

    def harmed(self, op: str, victim: str) -> None:
        """A fault has struck: on record, and counted."""
        self.recorder.fault(op, victim)
        self.faults[op] += 1

    def is_quick(self, client: Any, since_s: float) -> bool:
        """Whether ever since it was connected, and no exchange of it took longer than ``exchange_s``."""
        cleared_s = client.line.whole_since_s + DELAY_S[1] + self.slowest_s  # what was slowed has arrived
        return client.connected and not self.servers_harmed and max(cleared_s, client.connected_s) < since_s

    def has_passed(self, patience_s: float, since_s: float) -> bool:
        return self.hub.now_s - since_s > patience_s - _A_TICK_S

    def moment_s(self, milliseconds: int) -> float:
        """When in the run a znode's time was."""
        return self.hub.now_s - (time.time() - milliseconds / 1000)

    def has_a_backup(self, client: Any, since_s: float) -> bool:
        """Whether ever since it has led with one backup, which still has its seat, and has known that."""
        nodes, epoch, told_s = self.ensemble.nodes, self.epoch, since_s - LOOK * self.exchange_s
        seat, backup = (nodes.get(paths.seat(one)) for one in (epoch.primary_seat, epoch.backup_seat))
        if seat is None or backup is None or seat.owner != zk.session_id(client):
            return False
        return self.moment_s(nodes[paths.EPOCH].mtime_ms) < told_s and self.is_quick(client, told_s)

    def needless(self, refusal: object, since_s: float, but: str) -> None:
        """What was asked for then could have been done."""
        self._needless.append(violated(f"{refusal}; but from {since_s:.3f} to {self.hub.now_s:.3f} s {but}"))

    def played(self, verdicts: Iterable[tuple[str, Verdict]], clients: int) -> Played:
        """What came of it, by the first of the worst ``verdicts``, each of which has its judge."""
        said = [*verdicts, *(("refuses only what it can't do", one) for one in self._needless)]
        verdict = worst(one for _, one in said)
        judge = next(judge for judge, one in said if one is verdict)
        history = self.recorder.history()
        return Played(
            self.script, verdict, judge, list(history.lines()),
            Counter(operation.outcome for operation in history.operations),
            self.faults, sorted(self.struck), clients, self.hub.now_s, self.recorder.refusals,
        )  # fmt: skip


# How long it waits for a moment that doesn't come, in seconds.
_PATIENCE_S = 5.0
# Half of those that aim strike a little after the moment: by then some messages have arrived, and others not.
_AFTER_S = (0.0, 0.004)
# Between two faults to servers, and how long one lasts, in seconds: an election takes up to two.
_SERVERS_REST_S = (0.3, 12.0)
_SERVERS_LASTING_S = (0.05, 8.0)

# Does it to the victim of a number, and returns what heals it; None: that may not happen now.
Harm = Callable[[Fault, int, float], Callable[[], object] | None]


@dataclass(eq=False)
class Nemesis:
    """Harms until it is stopped, then heals everything.

    Each order has a number, so that shrinking can leave it out and nothing else changes.
    """

    stage: SimulatedStage
    powers: Powers
    names: Sequence[str]  # of the victims, in the order of their numbers (from 1)
    harm: Harm
    choose: random.Random
    first: int = 0  # number of its first order

    def __post_init__(self) -> None:
        self._orders, self._next = orders(self.powers, self.choose), self.first
        self._healing: dict[int, Callable[[], None]] = {}
        self._thread = eventlet.spawn(self._go_on)

    def stop(self) -> None:
        self._thread.kill()
        for heal in list(self._healing.values()):
            heal()

    def _go_on(self) -> None:
        for order in self._orders:
            number, self._next = self._next, self._next + 1
            eventlet.sleep(order.after_s)
            aimed = self.stage.moments.wait(order.moment, _PATIENCE_S)
            if order.moment and self.choose.random() < 0.5:
                eventlet.sleep(self.choose.uniform(*_AFTER_S))
            if self.stage.script.happens(number):
                self._strike(number, order, aimed)

    def _strike(self, number: int, order: FaultOrder, aimed: int | None) -> None:
        victims = [victim for victim in order.victims if victim not in self._healing]
        if aimed is not None and aimed not in self._healing:
            victims = [aimed, *victims][: max(1, len(victims))]
        for victim in victims[: self.powers.at_most - len(self._healing)]:
            heals = self.harm(order.fault, victim, order.delay_s)
            if heals is None:
                continue
            self.stage.harmed(order.fault, self.names[victim - 1])
            self.stage.struck.append(number)
            self._healing[victim] = self._heal(victim, order.fault, heals)
            eventlet.spawn_after(order.for_s, self._healing[victim])

    def _heal(self, victim: int, fault: Fault, heals: Callable[[], object]) -> Callable[[], None]:
        def heal() -> None:
            if self._healing.get(victim) is heal:
                del self._healing[victim]
                self.stage.recorder.fault(HEALED_BY[fault], self.names[victim - 1])
                heals()

        return heal


class Ambush:
    """Lies in wait for one of these moments, strikes, and follows through: what chance hardly draws."""

    first: int  # number of its first order
    when: Sequence[str]

    def __init__(self, stage: SimulatedStage, rest_s: tuple[float, float], chance: str) -> None:
        self._stage, self._rest_s = stage, rest_s
        self._choose = stage.chance(chance)
        self._thread = eventlet.spawn(self._go_on)

    def _go_on(self) -> None:
        for number in count(self.first):
            eventlet.sleep(self._choose.uniform(*self._rest_s))
            moment = self._choose.choice(self.when) if len(self.when) > 1 else self.when[0]
            self._stage.moments.wait(moment, _PATIENCE_S)
            chance = another(self._choose)  # so that an order left out changes no other
            if self._stage.script.happens(number):
                self._stage.struck.append(number)
                self.strike(chance, moment)

    def strike(self, choose: random.Random, moment: str) -> None:
        """Do it, and undo it."""


def harm_servers(stage: SimulatedStage) -> Nemesis:
    """One server at a time, of three; two of five."""
    servers, stage.servers_harmed = stage.ensemble.servers, True
    does: Mapping[Fault, Callable[[Any], tuple[Callable[[], object], Callable[[], object]]]] = {
        Fault.PAUSE: lambda server: (server.pause, server.resume),
        Fault.PARTITION: lambda server: (server.cut_off, server.heal),
        Fault.KILL: lambda server: (server.kill, server.restart),
    }

    def harm(fault: Fault, victim: int, _: float) -> Callable[[], object]:
        hurt, heal = does[fault](servers[victim - 1])
        hurt()
        return heal

    count = len(servers)
    powers = Powers(TO_SERVERS, count, (count - 1) // 2, _SERVERS_REST_S, _SERVERS_LASTING_S)
    names = [f"server {server.number}" for server in servers]
    return Nemesis(stage, powers, names, harm, choose=stage.chance("servers' nemesis"), first=10_000)
