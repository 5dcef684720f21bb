"""Registers over replicas: are they linearizable, whatever befalls their hosts, the servers and the ways?

Three to seven replicas, two to five clients. In one seed a client reaches replica i through host i's own way,
as in the demo; in another the clients have ways of their own, and only a host's death takes its replica
offline, as with pods. In some, each replica has a second host that waits for the first one's session to end;
in some, a replica loses its data.
"""

import random
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from itertools import count
from typing import Any

import eventlet

from app.checker.judges import judge_registers
from app.consistency.engine.replicas import ReplicaHost, Replicas
from app.consistency.engine.versions import Version, Versioned
from app.consistency.quorum import Quorum, Register
from app.demo.client_links import WriteProgress
from app.demo.faults import HEALED_BY, OF_A_QUORUM_WRITE, TO_PARTICIPANTS, Fault, Moment, Powers
from app.demo.recording import NOT_A_RESULT
from app.demo.register_client import RegisterClient
from app.errors import InDoubt, TooFewReplicas
from app.zookeeper import client as zk, paths
from lab.simulated import clock
from lab.simulated.clock import now_s
from lab.simulated.network import SimulatedLink
from proof.simulation.simulated_stage import Ambush, Nemesis, Played, Script, SimulatedStage, harm_servers

_HEDGE_S = 0.05


class Service:
    """Was an operation refused that could have been done? The world knows who was served; a client can't.

    A quorum is to be available while max(R, W) hosts live. So nothing may be refused while so many replicas
    are served without a break: connected all the time, with a host and their data. Two ways to refuse:

    before its time is over   some replicas said no; then too many did
    when it is over           too few have answered. Who was served does within a hedge and one exchange,
                              where its way was whole for long enough and nobody harmed the servers
    """

    def __init__(self, stage: SimulatedStage, sessions: Sequence[Any], patience_s: float) -> None:
        self._stage, self._sessions, self._patience_s = stage, sessions, patience_s
        self._in_time = _HEDGE_S + stage.exchange_s < patience_s

    @contextmanager
    def owes(self, key: str, need: int) -> Iterator[None]:
        """What is done within may be refused only if fewer replicas were served."""
        began_s, last = now_s(), self._stage.ensemble.zxid
        try:
            yield
        except TooFewReplicas as refusal:
            late = self._stage.has_passed(self._patience_s, began_s)
            served = sum(
                self._was_served(key, index, began_s, last)
                for index, session in enumerate(self._sessions, 1)
                if not late or (self._in_time and self._stage.is_quick(session, began_s))
            )
            if served >= need:
                self._stage.needless(refusal, began_s, f"{served} replicas were served")
            raise

    def _was_served(self, key: str, index: int, began_s: float, last: int) -> bool:
        """Ever since: a znode that is older has been there all the time."""
        found = map(self._stage.ensemble.nodes.get, (paths.host(index), paths.replica(key, index)))
        is_there = all(node is not None and node.czxid <= last for node in found)
        session = self._sessions[index - 1]
        return is_there and session.connected and session.connected_s < began_s


# For how long it waits for a write, in seconds.
_WAITS_S = 5.0
# How often the few are away then, until the next write is stored: how long that takes, in seconds.
_GO_AWAY, _STORED_S = 0.8, (0.01, 0.1)
_FAULTS = (Fault.CUT, Fault.CRASH, Fault.CRASH)
# How often all replicas break off, and how long after the write has begun, in seconds: some have it by then.
_ALL = 0.2
_UNDER_WAY_S = (0.0, 0.006)


class PartialWrites(Ambush):
    """Writes that end at a few replicas, and then those few are away: random faults hardly draw that.

    in doubt     fewer than W replicas have it, and the others don't know its version. What a client reads or
                 writes next is what write-back, the write's own id and the order of versions are for
    no reply     all break off while the write is under way: some may have it, and none has said so
    lost data    W replicas have it, and one loses its data: it must not vote with those that never had it.
                 Or the first to acknowledge does at once, before the Wth
    no hosts     clients with ways of their own lose their connections, once or twice, during the write; and
                 when they ask again all hosts have died

    ``lose`` takes the data of a replica away. It is called once at most, since what is lost stays so.
    """

    first, when = 30_000, (Moment.VERSION_KNOWN,)

    def __init__(
        self,
        stage: SimulatedStage,
        cast: "_Cast",
        rest_s: tuple[float, float],
        lose: Callable[[int], None] | None,
    ) -> None:
        self._cast, self._ways, self._lose = cast, cast.ways[: cast.quorum.n], lose
        super().__init__(stage, rest_s, "partial writes")

    def stop(self) -> None:
        self._thread.kill()
        for way in self._cast.ways:
            way.heal()

    def strike(self, choose: random.Random, moment: str) -> None:
        replicas, w = range(1, len(self._ways) + 1), self._cast.quorum.w
        as_long_as_it_takes = self._cast.patience_s * choose.uniform(0.5, 1.5)
        if self._cast.own_ways:
            self._end_hosts(choose, as_long_as_it_takes)
            return
        lose, self._lose = self._lose, None
        if lose is None and choose.random() < _ALL:
            eventlet.sleep(choose.uniform(*_UNDER_WAY_S))
            with self._away(replicas, Fault.CRASH):
                eventlet.sleep(as_long_as_it_takes)
            return
        few = choose.sample(replicas, w if lose else choose.randint(1, w - 1))
        with self._away([one for one in replicas if one not in few], choose.choice(_FAULTS)):
            if lose and choose.random() < 0.5:
                self._stage.moments.wait(Moment.FIRST_ACK, _WAITS_S)
                few.sort(key=self._cast.last_ack.__eq__)
            else:
                eventlet.sleep(as_long_as_it_takes)
            if lose:
                lose(few.pop())
        if lose or choose.random() < _GO_AWAY:
            with self._away(few, choose.choice(_FAULTS)):
                self._stage.moments.wait(
                    Moment.VERSION_KNOWN, _WAITS_S
                )  # the next write goes on without them
                eventlet.sleep(choose.uniform(*_STORED_S))

    def _end_hosts(self, choose: random.Random, for_s: float) -> None:
        sessions = list(map(zk.session_id, self._cast.sessions))
        eventlet.sleep(choose.uniform(*_UNDER_WAY_S))
        with self._away(range(1, len(sessions) + 1), Fault.CRASH):
            for session in sessions:
                self._stage.ensemble.end_session(session)
            for _ in range(choose.randint(1, 2)):
                for way in self._cast.ways[len(sessions) :]:
                    way.break_off()
                eventlet.sleep(choose.uniform(*_UNDER_WAY_S))
            eventlet.sleep(for_s)

    @contextmanager
    def _away(self, replicas: Sequence[int], fault: Fault) -> Iterator[None]:
        for replica in replicas:
            way = self._cast.ways[replica - 1]
            self._stage.harmed(fault, f"way {replica}")
            way.cut() if fault == Fault.CUT else way.down()
        try:
            yield
        finally:
            for replica in replicas:
                self._stage.recorder.fault(HEALED_BY[fault], f"way {replica}")
                self._cast.ways[replica - 1].heal()


# Of all clients together: many short runs meet more than a few long ones.
_OPERATIONS = (30, 60, 120, 240)
# A client's longest operation, in seconds; one in a few seeds is less patient than the network is slow.
_PATIENCE_S = (0.2, 0.5, 2.0, 2.0)
_THINK_S = ((0.0, 0.02), (0.01, 0.08), (0.05, 0.5))
# How many of its operations are reads, of the first client and of the others: a wrong read shows by another
# one before the next write, and a writer's next write must not be hidden by another client's.
_READS = ((0.5, 0.5), (0.8, 0.8), (0.4, 0.95), (0.4, 1.0))
# Between two faults, in times of a client's longest thought: else short runs end before the first.
_REST = ((1.0, 10.0), (1.0, 10.0), (5.0, 50.0))
_LASTING_S = (0.003, 12.0)
# Of values: they are kept to the letter, whatever these are.
_ENDS = ("", "\n", "", " ", "", "\n\nx", "", "\0", "", "x" * 3000)
# How often a client whose write is in doubt rolls it forward, and a replica loses its data in a run.
_ROLLS_FORWARD = 0.5
_LOSES_DATA = 0.2
# In how many runs writes are made to end at a few replicas.
_PARTIAL = 0.9
# The number of a loss at any time.
_LOSS = 20_000


class _Cast:
    """Who takes part, as the seed says."""

    def __init__(self, stage: SimulatedStage) -> None:
        choose, script = stage.chance("cast"), stage.script
        n = choose.choice((3, 4, 5, 5, 5, 6, 7))
        w = choose.randint(n // 2 + 1, n) if choose.random() < 0.3 else n // 2 + 1
        r = n + 1 - w if choose.random() < 0.7 else n // 2 + 1
        usual = Quorum(weak=True)  # the course's own N, W and R, which a mutant may have changed
        self.quorum = usual if choose.random() < 0.3 else Quorum(n, w, max(r, n + 1 - w))
        self.keys = ["x", "y"][: choose.choice((1, 1, 2))]
        self.clients = stage.at_most(choose.randint(2, 5), script.clients)
        self.operations = stage.at_most(choose.choice(_OPERATIONS), script.operations)
        self.own_ways, self.spares = choose.random() < 0.4, choose.random() < 0.3
        self.patience_s = choose.choice(_PATIENCE_S)
        self.think_s = choose.choice(_THINK_S)
        self.reads = choose.choice(_READS)
        self.ways: list[SimulatedLink] = []  # of host i, at i - 1; the spare's follow
        self.sessions: list[Any] = []
        self.last_ack = 0  # the replica


def play(script: Script) -> Played:
    stage = SimulatedStage(script)
    cast = _Cast(stage)
    _bring_hosts(stage, cast)
    clients = [_Client(stage, cast, f"client-{number + 1}") for number in range(cast.clients)]
    for client in clients:
        client.create_objects()
    nemeses = _nemeses(stage, cast)
    for thread in [eventlet.spawn(client.act, cast.operations // cast.clients) for client in clients]:
        thread.wait()
    for nemesis in nemeses:
        nemesis.stop()
    return stage.played([("linearizable", judge_registers(stage.recorder.history()))], cast.clients)


def _bring_hosts(stage: SimulatedStage, cast: _Cast) -> None:
    director = stage.connect(stage.line(), 60.0)
    zk.ensure(director, paths.ROOTS, zk.Deadline(60))
    for number in range(cast.quorum.n * (2 if cast.spares else 1)):
        way = stage.line()
        client = stage.connect(way)
        index = number % cast.quorum.n + 1
        ReplicaHost(client, index, f"host-{number + 1}").start()
        cast.ways.append(way)
        cast.sessions.append(client)
    while len(zk.wait(director.get_children_async(paths.HOSTS), zk.Deadline(60))) < cast.quorum.n:
        eventlet.sleep(0.1)


class _Stubborn(Register):
    """A write in doubt is now and then asked for again, under the version that it has."""

    def write(self, value: bytes) -> Version:
        try:
            return super().write(value)
        except InDoubt as doubt:
            if self._choose.random() > _ROLLS_FORWARD or not isinstance(doubt.ask_again, Versioned):
                raise
            return self.roll_forward(doubt.ask_again)


def _value(name: str, number: int) -> str:
    """No two are alike, so one client alone writes an empty one."""
    return "" if (name, number) == ("client-1", 2) else f"{name}-{number}{_ENDS[number % len(_ENDS)]}"


class _Client:
    """Reads and writes, and thinks between; what it is told is recorded."""

    def __init__(self, stage: SimulatedStage, cast: _Cast, name: str) -> None:
        self._cast, self._moments = cast, stage.moments
        self._choose = stage.chance(name)
        self._reads = cast.reads[name != "client-1"]
        self._way: int | None = None  # the number of its own way, if it has one: whom a moment concerns
        self._acks: Counter[Version] = Counter()
        n = cast.quorum.n
        ways = [stage.line() for _ in range(n)] if cast.own_ways else cast.ways[:n]
        if cast.own_ways:
            cast.ways += ways[:1]
            self._way = len(cast.ways)
            ways = ways[:1] * n
        self._progress = WriteProgress(stage.moments, max(cast.quorum.w, cast.quorum.r), self._way)
        sessions = {way: stage.connect(way) for way in dict.fromkeys(ways)}
        self._service = Service(stage, [sessions[way] for way in ways], cast.patience_s)
        values = (_value(name, number) for number in count(1))
        self._registers = {
            key: _Stubborn(
                Replicas(key, [sessions[way] for way in ways]), cast.quorum, timeout_s=cast.patience_s,
                choose=self._choose, on_ack=self._acknowledged, on_answer=self._progress.on_answer,
            )
            for key in cast.keys
        }  # fmt: skip
        self._clients = {
            key: RegisterClient(name, key, register, stage.recorder, values.__next__)
            for key, register in self._registers.items()
        }

    def create_objects(self) -> None:
        for register in self._registers.values():
            while True:
                try:
                    register.create()
                    break
                except InDoubt:
                    continue  # "creating it again is harmless"

    def act(self, operations: int) -> None:
        for _ in range(operations):
            key = self._choose.choice(self._cast.keys)
            try:
                with self._service.owes(key, max(self._cast.quorum.w, self._cast.quorum.r)):
                    if self._choose.random() < self._reads:
                        self._clients[key].read()
                    else:
                        self._progress.begins()
                        self._clients[key].write()
            except NOT_A_RESULT:
                eventlet.sleep(self._cast.think_s[1])
            eventlet.sleep(self._choose.uniform(*self._cast.think_s))

    def _acknowledged(self, version: Version, index: int) -> None:
        self._acks[version] += 1
        self._cast.last_ack = index
        if self._acks[version] < self._cast.quorum.w:
            self._moments.now(Moment.FIRST_ACK, self._way)


def _nemeses(stage: SimulatedStage, cast: _Cast) -> list[Nemesis | PartialWrites]:
    choose = stage.chance("nemesis")
    n = cast.quorum.n

    def harm(fault: Fault, victim: int, delay_s: float) -> Callable[[], object]:
        return cast.ways[victim - 1].harm(fault, delay_s, choose)

    most = max(1, n - max(cast.quorum.w, cast.quorum.r)) + choose.choice((0, 0, 1))
    names = [f"way {number}" for number in range(1, len(cast.ways) + 1)]
    aims = OF_A_QUORUM_WRITE if choose.random() < 0.6 else ()
    least, longest = choose.choice(_REST)
    rest_s = least * cast.think_s[1], longest * cast.think_s[1]
    powers = Powers(TO_PARTICIPANTS, len(names), most, rest_s, _LASTING_S, aims)
    nemeses: list[Nemesis | PartialWrites] = [Nemesis(stage, powers, names, harm, choose=choose)]
    if choose.random() < 0.7:
        nemeses.append(harm_servers(stage))
    lose = partial(_lose_data, stage, cast) if choose.random() < _LOSES_DATA else None
    is_partial = choose.random() < _PARTIAL
    if is_partial:
        nemeses.append(PartialWrites(stage, cast, rest_s, None if cast.own_ways else lose))
    if lose and (cast.own_ways or not is_partial) and stage.script.happens(_LOSS):
        clock.after(choose.uniform(0.1, 5.0), eventlet.spawn, lose, choose.randint(1, n))
    return nemeses


def _lose_data(stage: SimulatedStage, cast: _Cast, index: int) -> None:
    """One replica's data is gone: it may not vote any more."""
    director = stage.connect(stage.line(), 60.0)
    for key in cast.keys:
        stage.recorder.fault("lose", f"replica {index}")
        director.delete(paths.replica(key, index))
