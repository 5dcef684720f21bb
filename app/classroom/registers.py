"""The register with its dial: the full protocol beside the notes', with the same faults.

Each has replicas of its own. Every operation is recorded and judged. The bench lives on the master while a
page is open; the next master goes on with the round that this one leaves.
"""

import random
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import Any

import eventlet
from eventlet import event, queue, semaphore

from app.checker.history import Action, History
from app.checker.timeline import Chapter, page
from app.classroom.bench_replicas import Harms, ReplicaLinks, ReplicaView
from app.classroom.ledger import OBJECTS, PROTOCOLS, Ledger, Round
from app.classroom.page_orders import CUT, number_in
from app.concurrency import Notify
from app.consistency.engine.replicas import NoReply, Offline
from app.consistency.engine.versions import Versioned
from app.consistency.quorum import N
from app.demo.load import crowd
from app.demo.register_client import REGISTERS, HostedReplicas
from app.errors import NotMaster
from app.web.actions import TIMEOUT_S, Course, quorum
from app.web.chronicle import Chronicle, now_ms
from app.zookeeper import client as zk, paths
from app.zookeeper.roots import children

MOST_CLIENTS = 8
# A gentle load: somewhat less than one operation a second of each client.
_THINK_S = (0.5, 1.5)
_ENDLESS = 10**9
_WRITES = 0.4  # of its operations
# Of the full protocol while pods are harmed: who waits for one that is cut off mostly waits in vain.
_HARMED_S = 2.0
# Between an operation and its verdict: several are judged at once.
_JUDGE_AFTER_S = 0.5
# What an operation leaves for slow replicas has come to them by then, or never does.
_STRAGGLERS_S = 1.2
# After the operations that were under way when a new round began.
_LATE_S = 5.0
_TITLES = {"full": "The full protocol", "notes": "The short protocol, as in the notes"}
_ROWS = {
    "full": ("full protocol", "quorum first; v goes with the value"),
    "notes": ("short protocol", "stores anyway; each has its own v"),
}
_ALL = frozenset(range(1, N + 1))


@dataclass(eq=False)
class Bench:
    """One master's."""

    _connect: Callable[[], ReplicaLinks]
    _client: Any  # this worker's session, to look at the replicas with
    _folder: Path  # on the shared volume
    _leads: Callable[[], bool]  # at the moment, by all that this worker knows
    _tell: Notify
    _chronicle: Chronicle

    def __post_init__(self) -> None:
        self._connecting = semaphore.Semaphore()
        self._links: ReplicaLinks | None = None
        self._harms: Harms = {}
        self._silent: Collection[str] = ()
        self._apart: dict[int, int] = {}  # replicas that the last operation was not to reach, since when
        self._asked_at = 0.0
        self._crowd: object = None
        self._clients = 0
        self._judging: Any = None
        self._replicas = ReplicaView(self._client, lambda: self._now, self._seen)
        self._begin(Round.latest(self._folder))
        self._replicas.start()
        self.first_look = self._replicas.first_look

    def _begin(self, now: Round) -> None:
        self._now = now
        self._ledger = Ledger(self._folder / now.file)
        self._numbers = count(self._ledger.last_number + 1)
        self._verdicts = self._ledger.judge()

    def close(self) -> None:
        """No page is open any more, or another master has the round."""
        self._crowd = None
        self._replicas.stop()
        if self._links is not None:
            self._links.close()

    @property
    def view(self) -> dict[str, Any]:
        now = self._now
        said = {name: (one.outcome, one.sentence, *_ROWS[name]) for name, one in self._verdicts.items()}
        dial = {"round": now.number, "w": now.w, "r": now.r, "clients": self._clients}
        return {**dial, "verdicts": said, "apart": sorted(self._apart), **self._replicas.view}

    # -- what a page asks for --

    def turn(self, now: Mapping[str, Any]) -> None:
        """Other values of W and R, or the same: a new round on new replicas. Raises BadRequest."""
        fresh = self._now.next(now)
        (self._folder / fresh.file).touch()  # a next master counts on from here, also if nothing is written
        self._begin(fresh)
        self._apart = {}
        self._replicas.view |= dict.fromkeys(PROTOCOLS, [None] * N)
        for file in self._folder.glob("round-*"):
            if file.name != fresh.file:
                file.unlink(missing_ok=True)
        self._harmed()
        eventlet.spawn_after(_LATE_S, self._forget)

    def load(self, told: Mapping[str, Any]) -> None:
        """As many ``clients`` from now on. Raises BadRequest."""
        self._clients = clients = number_in(told, "clients", MOST_CLIENTS)
        mine = self._crowd = object()
        if clients:
            choose = random.Random()

            def one(number: int) -> None:
                op: Action = "write" if choose.random() < _WRITES else "read"
                self.perform(f"client-{number}", op, "value")

            eventlet.spawn(crowd, clients, _ENDLESS, one, choose, _THINK_S, lambda: self._crowd is not mine)
        self._tell()

    def perform(
        self, process: str, op: Action, text: str, reach: Collection[int] = _ALL, watched: bool = False
    ) -> dict[str, Any]:
        """Write ``text`` with a number behind it, or read, by both protocols; what became of each.

        ``reach``: the replicas that it can reach. ``watched``: a write loses the others midway, when these
        have stored it by both protocols, and somebody has read it by the notes'.

        Raises NotMaster: two masters that record at once would make two histories of one register.
        """
        if not self._leads():
            raise NotMaster("this worker no longer leads, or can't know it at the moment: try again")
        value = f"{text}-{next(self._numbers)}" if op == "write" else ""
        links, now, ledger = self._connected(), self._now, self._ledger
        far = _ALL.difference(reach)
        self._part(() if watched else far)
        links.settle()
        midway = Midway(far if watched else ())

        def ask(protocol: str, who: str = process, asks: Action = op) -> dict[str, Any]:
            replicas = PartedReplicas(now.object_of(protocol), links.clients, self._replicas.hosted, midway)
            hosts = self._replicas.hosts

            def record(do: Callable[[], Versioned], course: Course) -> Versioned:
                return ledger.record(
                    who, asks, protocol, value, do,
                    lambda: [hosts[index] for index in course.counted(asks) if index in hosts],
                )  # fmt: skip

            is_harmed = protocol == "full" and (self._harms or self._apart)
            timeout_s = _HARMED_S if is_harmed else TIMEOUT_S
            register = REGISTERS[protocol]
            return quorum(replicas, asks, value.encode(), now.quorum, record, timeout_s, register)[0]

        both = [eventlet.spawn(ask, protocol) for protocol in PROTOCOLS]
        met = {}
        if watched:
            with midway.reached(len(both) * len(reach)):
                met["meanwhile"] = ask("notes", "somebody", "read").get("text")
                self._part(far)
        done = dict(zip(PROTOCOLS, (thread.wait() for thread in both), strict=True))
        done["notes"] |= met
        self._asked_at = time.monotonic()
        if self._judging is None:
            self._judging = eventlet.spawn_after(_JUDGE_AFTER_S, self._judge)
        return done

    def _part(self, apart: Collection[int]) -> None:
        """Let no operation reach these replicas from now on; what others left for them has arrived."""
        if set(apart) == set(self._apart):
            return
        if (rest_s := self._asked_at + _STRAGGLERS_S - time.monotonic()) > 0:
            eventlet.sleep(rest_s)
        self._apart = {index: self._apart.get(index, now_ms()) for index in apart}
        self._harmed()

    def harm(self, harms: Harms, silent: Collection[str] = ()) -> None:
        """What is done to the pods now, their replicas share; of the silent ones that isn't known yet."""
        self._harms, self._silent = harms, silent
        self._harmed()

    def history(self) -> str:
        """All that is judged, as it is written down."""
        whole = History.merged(self._ledger.history(protocol) for protocol in PROTOCOLS)
        return "".join(f"{line}\n" for line in dict.fromkeys(whole.lines()))

    def timeline(self) -> str:
        """It, drawn. Raises HistoryError where nothing has been done."""
        chapters = [
            Chapter(_TITLES[protocol], self._ledger.history(protocol), self._verdicts[protocol])
            for protocol in sorted(PROTOCOLS, key=lambda name: self._verdicts[name].outcome != "violated")
        ]
        return page(f"W={self._now.w}, R={self._now.r}", chapters)

    # -- inside --

    def _connected(self) -> ReplicaLinks:
        """The links to the replicas, made when they are first needed. Raises a LessonError."""
        with self._connecting:
            if self._links is None:
                self._links = self._connect()
                self._seen()
            return self._links

    def _harmed(self) -> None:
        """Other pods and links are harmed than before, perhaps under a former master."""
        harmed, paths_cut = {pod: harm["fault"] for pod, harm in self._harms.items()}, {}
        for index, at in self._apart.items():
            harmed[f"link to replica {index}"] = CUT
            if host := self._replicas.hosts.get(index):  # it is well: the strip says why
                paths_cut[host] = ("path cut", f"the path to replica {index} is cut", at)
        self._ledger.harmed(harmed, self._silent)
        self._chronicle.lasting("path", paths_cut)
        self._seen()

    def _seen(self) -> None:
        if self._links is not None:
            self._links.harm(self._replicas.hosts, self._harms, self._apart)
        self._tell()

    def _judge(self) -> None:
        self._judging = None
        before, self._verdicts = self._verdicts, self._ledger.judge()
        for protocol, verdict in self._verdicts.items():
            if verdict.outcome == "violated" != before[protocol].outcome:
                key, at = f"violated {self._now.number} {protocol}", now_ms() - self._ledger.ago_ms(verdict)
                self._chronicle.note(key, "violated", f"{_TITLES[protocol]}: {verdict.sentence}", at)
        self._tell()

    def _forget(self) -> None:
        """Delete the objects of earlier rounds."""
        deadline = zk.Deadline(zk.STEP_S)
        kept = {self._now.object_of(protocol) for protocol in PROTOCOLS}
        with suppress(*zk.NO_REPLY):  # the next round tries again
            for name in children(self._client, paths.OBJECTS, deadline):
                if name.startswith(OBJECTS) and name not in kept:
                    doomed = [paths.replica(name, index) for index in range(1, N + 1)]
                    zk.delete_all(self._client, [*doomed, paths.object_root(name)], deadline)


# --- a fault in the middle of a write: the same one for both protocols, at the same moment ---

# Within this time the replicas that stay have stored it, or never do: well below a write's own deadline.
_PATIENCE_S = 1.5


class Midway:
    """Both have stored at the replicas that stay. What they have sent to the others is still under way."""

    def __init__(self, far: Collection[int]) -> None:
        self.far = far  # the replicas that a write is about to lose; none: it goes its way
        self.stored: Any = queue.LightQueue()  # gets each replica that has, by either protocol
        self.lost: Any = event.Event()

    @contextmanager
    def reached(self, stores: int) -> Iterator[None]:
        """The block runs when so many have stored it; what is under way to the others goes on after it."""
        try:
            with eventlet.Timeout(_PATIENCE_S, False):
                for _ in range(stores):
                    self.stored.get()
            yield
        finally:
            self.lost.send()


class PartedReplicas(HostedReplicas):
    """Those of one write, or read."""

    def __init__(self, object_id: str, clients: Sequence[Any], hosted: Any, midway: Midway) -> None:
        super().__init__(object_id, clients, hosted)
        self._midway = midway

    def store(
        self, index: int, data: bytes, znode_version: int, deadline: zk.Deadline
    ) -> int | Offline | NoReply | None:
        if index in self._midway.far:
            self._midway.lost.wait()
        stored = super().store(index, data, znode_version, deadline)
        self._midway.stored.put(index)
        return stored
