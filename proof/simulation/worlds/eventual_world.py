"""Five copies of one configuration: do all come to hold the last value, and is no update lost?

Two to four publishers with keys of their own and shared ones. Sessions expire, copies and publishers crash
and begin anew. In some seeds a rogue writes invalid values; in some the store loses its history, or all that
it had. The copies' safety net looks every second, as in the demo, every half minute, as in the worker, or
practically never.
"""

import itertools
import json
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import Any

import eventlet
from eventlet import event

from app.checker.history import History
from app.checker.verdict import Verdict, violated
from app.cluster.guest_actor import Role
from app.concurrency import Notify
from app.consistency.as_in_the_notes import overwrite
from app.consistency.eventual import INITIAL, ConfigReplica, Copy, publish, publish_first
from app.demo.faults import TO_PARTICIPANTS, Fault, Powers
from app.demo.recording import NOT_A_RESULT, recorded_write
from app.errors import LessonError, Malformed, Refused
from app.worker import GIVE_UP_S
from app.zookeeper import client as zk, paths
from app.zookeeper.connection import Silence
from lab.simulated import clock, tree
from lab.simulated.kazoo_client import Client, connected
from lab.simulated.network import SimulatedLink
from lab.simulated.replicated_log import LogEntry
from proof.chaos.audit import of_histories
from proof.common.patience import until
from proof.simulation.simulated_stage import Nemesis, Played, Script, SimulatedStage, harm_servers
from proof.simulation.worlds import eventual_judge
from proof.simulation.worlds.eventual_judge import Asked, ConfigLog, Seen

# As the worker: how often it looks whether the connection has been away for too long.
_TICK_S = 1.0


class SimulatedPod:
    """Does with its session what the worker does: after a long suspension it ends it all and begins anew."""

    def __init__(self, stage: SimulatedStage, roles: Callable[[Any], Sequence[Role]]) -> None:
        self.line: SimulatedLink = stage.line()
        self._stage, self._make_roles = stage, roles
        self.lives = 0
        self.client: Any = None  # of this life, as its roles
        self.roles: Sequence[Role] = ()
        self._thread: Any = None

    @property
    def lives_on(self) -> bool:
        """Whether it is there, and connected."""
        return bool(self.roles and self.client is not None and self.client.connected)

    @property
    def session(self) -> int | None:
        return zk.session_id(self.client) if self.client is not None else None

    def start(self) -> None:
        self._thread = eventlet.spawn(self._run)

    def crash(self) -> None:
        """Its memory is gone, in the middle of whatever it did; its connections break."""
        self._thread.kill()
        self.line.down()
        self._end()

    def restart(self) -> None:
        self.line.heal()
        self.start()

    def _run(self) -> None:
        while True:
            self.client = client = Client(self._stage.ensemble, self.line, timeout=self._stage.session_s)
            with suppress(clock.Stuck, LessonError, *zk.NO_REPLY):
                connected(client, zk.CONNECT_DEADLINE_S)
                self._live(client)
            self._end()
            eventlet.sleep(zk.jittered(_TICK_S))

    def _live(self, client: Any) -> None:
        zk.ensure(client, paths.ROOTS, zk.Deadline(zk.CONNECT_DEADLINE_S))
        silence = Silence(client)
        silence.start()
        self.lives += 1
        self.roles = self._make_roles(client)
        for role in self.roles:
            role.start()
        while silence.seconds < GIVE_UP_S:
            eventlet.sleep(_TICK_S)

    def _end(self) -> None:
        """The session ends in an orderly way, if its servers can be told; else they find out."""
        for role in self.roles:
            role.stop()
        self.roles = ()
        if self.client is not None:
            eventlet.spawn(zk.disconnect, self.client)
            self.client = None


OPERATIONS = 60
# A publisher's longest operation, and its rest, in seconds.
_PATIENCE_S = (0.3, 2.0, 5.0, 5.0)
_THINK_S = ((0.0, 0.02), (0.01, 0.08), (0.05, 0.5), (0.2, 2.0))
# The safety net's seconds: as in the demo, as in the worker, and never while a run lasts.
_REFRESH_S = (1.0, 30.0, 3600.0)
# In how many runs there is a rogue, the store loses its history, and that means all of it.
_ROGUE, _LOSS, _ALL = 0.3, 0.3, 0.3
_NEW_EPOCH, _LATE = 0.6, 0.4
_REPLY_LOST = 0.15
_ROGUES_ORDER, _LOSS_ORDER = 30_000, 20_000
# For how long a publisher tries in the end, in seconds.
_INSISTS_S = 60.0

_INVALID = (
    b"__import__('os').system('true')", b"", b"{", b"[1, 2]", b"null", b"{}", b'{"chunk_size": 0}',
    b'{"chunk_size": "2048"}', b'{"chunk_size": 1000001}', b'{"chunk_size": 2.5}', b"\xff\xfe",
)  # fmt: skip


class Cast:
    """Who takes part, as the seed says; and what is known of it."""

    def __init__(self, stage: SimulatedStage) -> None:
        choose, script = stage.chance("cast"), stage.script
        shared = choose.sample(["chunk_size", "reducers"], choose.randint(0, 2))
        count, own = choose.randint(2, 4), choose.randint(1, 2)
        keys = [[*(f"key_{i}_{k}" for k in range(own)), *shared] for i in range(1, count + 1)]
        self.stage = stage
        self.keys = keys[: stage.at_most(count, script.clients)]  # of each publisher
        self.operations = stage.at_most(OPERATIONS, script.operations)
        self.patience_s = choose.choice(_PATIENCE_S)
        self.think_s = choose.choice(_THINK_S)
        self.refresh_s = choose.choice(_REFRESH_S)
        self.rogue = choose.random() < _ROGUE and script.happens(_ROGUES_ORDER)
        self.loss = choose.random() < _LOSS and script.happens(_LOSS_ORDER)
        self.late = choose.random() < _LATE  # the loss comes when nobody publishes any more
        self.log, self.asked, self.seen = ConfigLog(), Asked(), dict[str, Seen]()
        self.emptied: list[str] = []  # the copies that had a value, and then none
        self.values = itertools.count(2001)
        self.published: Any = event.Event()

    @property
    def disturbed(self) -> bool:
        """An update may be gone, and rightly: a rogue's doing, or the store's loss."""
        return self.rogue or (self.loss and not self.late)


class ServedCopy(ConfigReplica):
    """Tells of the moment when a pod has nothing to serve any more."""

    _copy = Copy()
    emptied: Notify = lambda: None

    @property
    def copy(self) -> Copy:
        return self._copy

    @copy.setter
    def copy(self, copy: Copy) -> None:
        if self._copy.value is not None and copy.value is None:
            self.emptied()
        self._copy = copy


class CopyPod:
    """A pod with a copy of the configuration; what it applies is recorded."""

    def __init__(self, cast: Cast, name: str) -> None:
        self._cast, self.name = cast, name
        self.pod = SimulatedPod(cast.stage, self._roles)
        self._shown: dict[str, Any] = {}

    @property
    def replica(self) -> ServedCopy | None:
        return next((role for role in self.pod.roles if isinstance(role, ServedCopy)), None)

    def _roles(self, client: Any) -> Sequence[ServedCopy]:
        publish_first(client, zk.Deadline(zk.CONNECT_DEADLINE_S))  # as the worker
        self._shown = {}
        replica = ServedCopy(
            client, self.name,
            on_apply=lambda copy: self._applied(replica, copy), refresh_s=self._cast.refresh_s,
        )  # fmt: skip
        replica.emptied = lambda: self._cast.emptied.append(self.name)
        return [replica]

    def _applied(self, replica: ConfigReplica, copy: Copy) -> None:
        shown, self._shown = self._shown, dict(copy.value or {})
        self._observe(replica, copy, {k: v for k, v in self._shown.items() if shown.get(k) != v})

    def _observe(self, replica: ConfigReplica, copy: Copy, values: dict[str, Any]) -> None:
        # A next life has forgotten what the last one had read; a reset is reported.
        life = f"{self.name}.{self.pod.lives}.{replica.resets}"
        seen = self._cast.seen.setdefault(life, Seen(replica.resets, self._cast.log.era))
        seen.copies.append(copy)
        for key, value in values.items():
            self._cast.stage.recorder.observe(life, key, value, (copy.mzxid, ""))

    def look(self, keys: Sequence[str]) -> None:
        """Record what it holds, also if that is nothing."""
        if replica := self.replica:
            held = replica.copy.value or {}
            self._observe(replica, replica.copy, {key: held.get(key) for key in keys})


class PublisherPod:
    """A pod that publishes; after a crash it goes on with what is left to do."""

    def __init__(self, cast: Cast, name: str, keys: list[str]) -> None:
        self._cast, self.name, self._keys = cast, name, keys
        self._choose = cast.stage.chance(name)
        self._left = cast.operations // len(cast.keys)
        self.done: Any = event.Event()
        self.pod = SimulatedPod(cast.stage, self._roles)

    def _roles(self, client: Any) -> list[Role]:
        self._client = client
        return [self]

    def start(self) -> None:
        self._thread = eventlet.spawn(self._act, self._client)

    def stop(self) -> None:
        self._thread.kill()

    def insist(self) -> None:
        """Publish each of its keys once more, until that is acknowledged."""
        deadline = zk.Deadline(_INSISTS_S)
        keys = sorted({*self._keys, "chunk_size"})
        while keys and not deadline.passed:
            eventlet.sleep(0.1)
            if self.pod.lives_on:
                with suppress(*NOT_A_RESULT):
                    self._publish(self.pod.client, keys[0])
                    del keys[0]

    def _act(self, client: Any) -> None:
        while self._left > 0:
            self._left -= 1
            with suppress(*NOT_A_RESULT):
                self._publish(client, self._choose.choice(self._keys))
            eventlet.sleep(self._choose.uniform(*self._cast.think_s))
        if not self.done.ready():
            self.done.send()

    def _publish(self, client: Any, key: str) -> None:
        value = next(self._cast.values)
        changes = self._cast.asked.changes
        changes[key, value] = "unknown"
        began_s, before = clock.now_s(), len(self._cast.log.stored)

        def published() -> tuple[int, str]:
            made = publish(client, {key: value}, timeout_s=self._cast.patience_s)
            changes[key, value] = made.mzxid
            return made.mzxid, ""

        try:
            recorded_write(self._cast.stage.recorder, self.name, key, value, published)
        except (Refused, Malformed) as error:
            changes[key, value] = "refused"
            if but := self._could_have(client, error, began_s, len(self._cast.log.stored) - before):
                self._cast.stage.needless(error, began_s, but)
            if isinstance(error, Malformed) and key != "chunk_size":
                self._publish(client, "chunk_size")  # that repairs what a rogue has left
            raise

    def _could_have(self, client: Any, refusal: LessonError, began_s: float, others: int) -> str | None:
        """Why it need not have been refused; ``others``: the writes that it may have lost a race to."""
        cast = self._cast
        if isinstance(refusal, Malformed):
            return None if cast.asked.rogue else "the store held nothing invalid"
        if not cast.stage.has_passed(cast.patience_s, began_s):
            return f"only a part of its {cast.patience_s:g} s passed"
        # A try is a read and a write. One more is lost where its server lagged.
        in_time = 2 * (others + 2) * cast.stage.exchange_s < cast.patience_s
        return "it was answered all the time" if in_time and cast.stage.is_quick(client, began_s) else None


def lose_replies(cast: Cast, publishers: Sequence[PublisherPod]) -> None:
    """A publisher's connection breaks when its write has just happened: it asks elsewhere."""
    choose = cast.stage.chance("replies")

    def heard(entry: LogEntry) -> None:
        if any(change.path == paths.CONFIG for change in entry.changes):
            for publisher in publishers:
                if publisher.pod.session == entry.session and choose.random() < _REPLY_LOST:
                    eventlet.spawn(publisher.pod.line.break_off)

    cast.stage.ensemble.listeners.append(heard)


def rogue(cast: Cast) -> None:
    """Overwrites the configuration with what is none."""
    choose = cast.stage.chance("rogue")
    for _ in range(choose.randint(1, 4)):
        eventlet.sleep(choose.uniform(0.05, 8.0))
        data = choose.choice(_INVALID)
        cast.asked.rogue |= {b"", data}  # where there is no znode, it begins as an empty one
        cast.stage.harmed("invalid", data.decode(errors="replace"))
        client = cast.stage.connect(cast.stage.line())
        with suppress(*zk.NO_REPLY):
            overwrite(client, data)
        zk.disconnect(client)


def lose_history(cast: Cast) -> None:
    """The store goes back to what it had a while ago, or to nothing.

    Where its epoch goes on, clients come back at once and find older znodes; where that is lost, too, servers
    send them away, for they have seen more.
    """
    choose, ensemble = cast.stage.chance("loss"), cast.stage.ensemble
    eventlet.sleep(choose.uniform(0.1, 5.0))
    nodes, zxid = ensemble.snapshot()
    if choose.random() < _ALL:
        nodes, zxid = tree.empty(), 0
    eventlet.sleep(choose.uniform(0.1, 8.0))
    if cast.late:
        cast.published.wait()
    kept = zxid
    if nodes != tree.empty() and choose.random() < _NEW_EPOCH:
        zxid = ensemble.zxid + 1000
    cast.stage.harmed("lose", "the store")
    cast.log.lost(nodes, kept)
    ensemble.lose_history(nodes, zxid)


COPIES = 5
_REST_S = ((0.02, 0.3), (0.1, 1.0), (0.5, 4.0))
_LASTING_S = (0.003, 12.0)
# Seconds for all to have a session again after healing: a worker's patience with a suspended one, and more;
# and then until all have converged, which is before the worker's safety net looks.
_RETURN_S, _SETTLE_S = 120.0, 15.0
# For so long the nemesis goes on when nothing is published any more, in seconds: no news mends what it broke.
_WITHOUT_NEWS_S = (0.0, 5.0, 20.0)
# What is under way arrives within this, in seconds.
_ARRIVES_S = 2.0
_LOOK_S = 0.1


def play(script: Script) -> Played:
    stage = SimulatedStage(script)
    cast = Cast(stage)
    _begin(cast)
    copies = [CopyPod(cast, f"copy-{number}") for number in range(1, COPIES + 1)]
    publishers = [PublisherPod(cast, f"publisher-{i}", keys) for i, keys in enumerate(cast.keys, 1)]
    everybody: list[CopyPod | PublisherPod] = [*copies, *publishers]
    for one in everybody:
        one.pod.start()
    lose_replies(cast, publishers)
    nemeses = _nemeses(cast, everybody)
    stage.struck += [_ROGUES_ORDER] * cast.rogue + [_LOSS_ORDER] * cast.loss
    extras = [eventlet.spawn(act, cast) for act in [rogue] * cast.rogue + [lose_history] * cast.loss]
    for publisher in publishers:
        publisher.done.wait()
    cast.published.send()
    for extra in extras:
        extra.wait()
    eventlet.sleep(stage.chance("end").choice(_WITHOUT_NEWS_S))
    for nemesis in nemeses:
        nemesis.stop()
    untrue = _settle(cast, copies, publishers)
    stage.recorder.refusals = Counter(NoAnswerInTime=stage.recorder.refusals.total())  # its one reason
    return stage.played(_judged(cast, stage.recorder.history(), untrue), len(publishers))


def _begin(cast: Cast) -> None:
    cast.stage.ensemble.listeners.append(cast.log.heard)
    director = cast.stage.connect(cast.stage.line())
    zk.ensure(director, paths.ROOTS, zk.Deadline(60))

    def first() -> tuple[int, str]:
        return publish(director, INITIAL, timeout_s=60).mzxid, ""

    recorded_write(cast.stage.recorder, "setup", "chunk_size", INITIAL["chunk_size"], first)
    zk.disconnect(director)


def _nemeses(cast: Cast, victims: Sequence[CopyPod | PublisherPod]) -> list[Nemesis]:
    choose = cast.stage.chance("nemesis")

    def harm(fault: Fault, victim: int, delay_s: float) -> Callable[[], object]:
        pod = victims[victim - 1].pod
        if fault == Fault.CRASH:
            pod.crash()
            return pod.restart
        return pod.line.harm(fault, delay_s, choose)

    count = len(victims)
    powers = Powers(TO_PARTICIPANTS, count, choose.randint(1, count), choose.choice(_REST_S), _LASTING_S)
    nemeses = [Nemesis(cast.stage, powers, [victim.name for victim in victims], harm, choose=choose)]
    if choose.random() < 0.7:
        nemeses.append(harm_servers(cast.stage))
    return nemeses


# --- the end --------------------------------------------------------------------------------------------


def _settle(cast: Cast, copies: list[CopyPod], publishers: list[PublisherPod]) -> list[str]:
    """Wait until all is quiet, then look at each copy; returns what is not as it should be, in words."""
    pods = [copy.pod for copy in copies] + [publisher.pod for publisher in publishers]
    eventlet.sleep(_ARRIVES_S)  # who has lost its connection knows it
    until(lambda: all(pod.lives_on for pod in pods), _RETURN_S, _LOOK_S)
    if cast.disturbed:
        for thread in [eventlet.spawn(publisher.insist) for publisher in publishers]:
            thread.wait()
    eventlet.sleep(_ARRIVES_S)
    until(lambda: not any(_untrue(cast, copies)), _SETTLE_S, _LOOK_S)
    for copy in copies:
        copy.look(sorted({key for key, _ in cast.asked.changes}))
    return list(_untrue(cast, copies))


def _untrue(cast: Cast, copies: list[CopyPod]) -> Iterator[str]:
    """Copies that don't hold what the store holds, and announcements that say something else than these."""
    nodes = cast.stage.ensemble.nodes
    stored = nodes.get(paths.CONFIG)
    if stored is None:
        yield "the store has no configuration"
        return
    for copy in copies:
        held = copy.replica.copy if copy.replica else Copy()
        if (held.mzxid, held.value) != (stored.mzxid, eventual_judge.valid(stored.data)):
            yield f"{copy.name} holds zxid {held.mzxid}, the store {stored.mzxid}"
        told = nodes.get(paths.node(copy.name))
        if told is None or told.owner != copy.pod.session:
            yield f"{copy.name} is not announced by its session"
        elif json.loads(told.data) != {"config_version": held.mzxid}:
            yield f"{copy.name} is announced with {told.data.decode()}, and holds zxid {held.mzxid}"


def _judged(cast: Cast, history: History, untrue: list[str]) -> Iterator[tuple[str, Verdict]]:
    """Each judge, and its verdict."""
    yield from (("the store's log", found) for found in eventual_judge.updates(cast.log, cast.asked))
    yield from (("what copies serve", found) for found in eventual_judge.copies(cast.log, cast.seen))
    yield from (("what copies serve", violated(f"{one} had a value, and lost it")) for one in cast.emptied)
    # The last two of chaos: no copy goes back; all converge, and no change is lost.
    kept = eventual_judge.without_the_lost(history, cast.log)
    yield from list(of_histories(History(), History(), kept))[-2:]
    yield from (("in the end", violated(sentence)) for sentence in untrue)
