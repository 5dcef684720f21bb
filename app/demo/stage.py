"""What the acts of a demo play on: participants, a recorder, a story, a load under faults, a way to wait."""

import logging
import os
import random
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any, TextIO, TypeVar

import eventlet
from kazoo.client import KazooClient

from app.checker.history import Recorder
from app.checker.judges import harms
from app.cluster.guest_actor import Actor, Role
from app.cluster.messages import Part
from app.demo.corner import Run
from app.demo.faults import TO_PARTICIPANTS, Powers
from app.demo.load import THINK_S, crowd, told_meanwhile
from app.demo.nemesis import SHORTEST_S, Moments, Turns, nemesis
from app.demo.options import Options
from app.demo.participants import Participant
from app.demo.pod_client import GuestPods
from app.demo.pods import GuestPod, Heard
from app.demo.recording import NOT_A_RESULT, Records
from app.demo.servers import Servers
from app.demo.story import Story
from app.demo.waiting import PATIENCE_S, Waiting, connected
from app.zookeeper import client as zk
from app.zookeeper.surroundings import around

log = logging.getLogger(__name__)

# ZooKeeper may be away for this long (its leader dies, a server restarts) before a run gives up.
LOST_AFTER_S = 30.0
# An act that ZooKeeper's absence has spoilt is played again, with new values: this often in all.
_TAKES = 3
# A pod that has died is started again by its controller, if it has one, within this time.
RETURN_S = 20.0
# Between two orders of the nemesis to participants, in seconds.
_FAULT_EVERY_S = (0.1, 0.6)
_SESSIONS = 2  # that the longest fault outlives
_NONE = "no fault"

Group = TypeVar("Group")  # the participants as an act uses them: Copies, a Pair, a ReplicaSet


class CannotGoOn(Exception):
    """The run ends here, in doubt. It is no operation's ending, so no act catches it."""


@dataclass(eq=False)
class Stage(Waiting, Records):
    """What the acts play on."""

    options: Options
    story: Story
    recorder: Recorder
    run: Run
    client: KazooClient  # in the run's chroot, on no link: no fault of a participant harms it
    hosts: str
    folder: Path  # for the participants' disks; gone with the run
    sink: TextIO | None = None  # where the history goes, a line for each operation; None: nowhere
    guests: GuestPods = field(default_factory=lambda: GuestPods(None, ()))

    def __post_init__(self) -> None:
        Waiting.__init__(self)
        Records.__init__(self, self.recorder, self.sink)
        # What is asked for is one thing, how long the servers let a session live another: acts wait for it.
        self.options = replace(self.options, session_timeout_s=zk.session_timeout_s(self.client))
        self.chroot = self.run.chroot
        self.choose = random.Random(self.options.seed)
        self.participants: list[Participant] = []  # those that have been brought on stage
        self.watched: list[str] = []  # live workers that host what is only watched: they weren't invited
        self.servers = around().servers or Servers.from_environment(os.environ)  # if our starter owns them
        self.moments = Moments()  # where operations say how far they have come
        self.calm: set[str] = set()  # the protocols whose load no fault has struck
        self._closing: list[Callable[[], object]] = []
        self.at_the_end = self._closing.append  # do this when the run ends, however it ends
        self._given_up = False

    @property
    def pods(self) -> tuple[str, ...]:
        """The names of the pods that take part; none where all participants live in this process."""
        return self.guests.pods

    def introduce(self) -> None:
        """The last lines of an opening: the guests, if there are any, and what repeats the run."""
        if self.pods:
            self.story.say(f"live workers take part as guests of this run: {', '.join(self.pods)}")
        self.story.say(f"sessions of {self.options.session_timeout_s:g} s; seed {self.options.seed}")

    def names(self, prefix: str, count: int) -> list[str]:
        """What the participants are called: the pods' names, or numbered ones in this process."""
        return list(self.pods) or [f"{prefix}-{number}" for number in range(1, count + 1)]

    def bring(
        self,
        name: str,
        roles: Callable[[Any], Sequence[Role]],
        root: str = "",
        part: Part | None = None,
        heard: Heard = lambda entry, at_ns: None,
    ) -> Participant:
        """A new participant, started, and ended with the run; below ``root`` if it lives apart.

        If ``name`` is a pod's, it plays ``part`` there, and each entry of its log is ``heard``; else it runs
        ``roles`` in this process.
        """
        session_s, ack_s = self.options.session_timeout_s, self.options.ack_timeout_s
        body: Actor | GuestPod
        if part is not None and name in self.pods:
            whole = part.model_copy(update={"session_timeout_s": session_s, "ack_timeout_s": ack_s})
            pod_client = self.guests.pod_client(name)
            body = GuestPod(pod_client, self.hosts, self.chroot, whole, heard, self.notify)
        else:
            body = Actor(self.hosts, self.chroot + root, session_s, roles)
        participant = Participant(name, body, self.recorder, self.story.say)
        self._closing.append(participant.close)
        self.participants.append(participant)
        connected(participant.body.start)
        return participant

    @property
    def present(self) -> list[Participant]:
        """All participants except those that are gone with their pods."""
        return [participant for participant in self.participants if participant.state != "gone"]

    def dismiss(self, participant: Participant) -> None:
        """Its part is over: end it now, and let the nemesis leave it alone."""
        self.participants.remove(participant)
        participant.close()

    def _dismiss_all_but(self, these: Sequence[Participant]) -> None:
        for participant in [one for one in self.participants if one not in these]:
            self.dismiss(participant)

    def session(self, participant: Participant | None = None, chroot: str | None = None) -> Any:
        """Another session, on ``participant``'s link or on none, by default in the run's chroot."""
        chroot, timeout_s = self.chroot if chroot is None else chroot, self.options.session_timeout_s
        if participant is not None:
            client = connected(participant.body.connect)
        else:
            client = zk.connect(self.hosts, chroot=chroot, session_timeout_s=timeout_s, deadline_s=PATIENCE_S)
        self._closing.append(partial(zk.disconnect, client))
        return client

    @contextmanager
    def load(
        self, what: str, at_most: int, every_s: tuple[float, float] = _FAULT_EVERY_S,
        moments: Sequence[str] = (),
    ) -> Iterator[None]:  # fmt: skip
        """The act with the load: ``what`` completes its title, and the block does it.

        If the options say so, faults hit ``at_most`` participants at once, some of them at these ``moments``.
        """
        options, self.turns = self.options, Turns(self.options.seed, time.monotonic())
        self.story.act(f"{options.operations} {what}; faults: {options.faults}")
        with told_meanwhile(self.story, self._harms), ExitStack() as faults:
            if options.faults != "none":
                lasting_s = (SHORTEST_S, _SESSIONS * options.session_timeout_s)
                powers = Powers(TO_PARTICIPANTS, len(self.participants), at_most, every_s, lasting_s, moments)
                when = (self.recorder, self.moments, self.turns)
                faults.enter_context(nemesis(self.participants, powers, self.servers, self.choose, *when))
            yield
        self.story.say(f"meanwhile: {self._harms()}")
        if self._harms() == _NONE:
            self.calm.add(self.protocol)

    def _harms(self) -> str:
        """The faults of the load so far."""
        since_ns = self.turns.began_s * 1e9
        done = Counter(fault.op for fault in harms(self.history()) if fault.at_ns >= since_ns)
        return ", ".join(f"{n} x {op}" for op, n in sorted(done.items())) or _NONE

    def crowd(self, one: Callable[[int], None], think_s: tuple[float, float] = THINK_S) -> None:
        """The load's operations by its clients, in this process; ``one``: client i's next operation."""
        crowd(self.options.clients, self.options.operations, one, self.choose, think_s)

    def perform(self, act: Callable[[Group], None], group: Group) -> None:
        """Play one act; if ZooKeeper's absence has spoilt it, once more; without a pod, perhaps never.

        Whom the act has brought leaves with it: one that it has left crashed would use up a load's faults.
        """
        before = list(self.participants)
        self.story.act_function = getattr(act, "__name__", "")
        for take in range(1, _TAKES + 1):
            self._require_enough()
            try:
                act(group)
                self._dismiss_all_but(before)
                return
            except NOT_A_RESULT as error:
                log.info("an act was spoilt", exc_info=True)
                if take == _TAKES and not self.missing:
                    raise
                zk.wait_connected(self.client, zk.Deadline(LOST_AFTER_S))
                self._require_enough()
                self._dismiss_all_but(before)
                self.heal()
                if take > 1 and self.missing:
                    self.story.say(f"(without {self.missing} this act can't be played: it is left out)")
                    return
                self.story.say(f"(disturbed: {first_line(error)}; the act is played again)")

    @property
    def missing(self) -> str:
        """The names of the participants that are gone with their pods, for a sentence."""
        return ", ".join(one.name for one in self.participants if one.state == "gone")

    def enough(self) -> bool:
        """Whether enough pods are left. Where they aren't, one may be on its way back: waits for it, once."""
        least = self.guests.least
        if len(self.present) >= least or not self.missing:
            return True
        if not self._given_up:
            self._given_up = not self.until(lambda: len(self.present) >= least, RETURN_S)
        return not self._given_up

    def _require_enough(self) -> None:
        if not self.enough():
            raise CannotGoOn(
                f"{self.missing} did not come back within {RETURN_S:g} s: too few pods are left to go on"
            )

    def heal(self) -> None:
        """Undo every fault to a participant."""
        for participant in self.present:
            participant.heal()

    def close(self) -> None:
        """End all sessions and participants at once: without ZooKeeper's answer each takes a few seconds."""
        pool = eventlet.GreenPool()
        while self._closing:
            pool.spawn_n(self._closing.pop())
        pool.waitall()


def first_line(error: BaseException) -> str:
    return (str(error) or type(error).__name__).splitlines()[0]
