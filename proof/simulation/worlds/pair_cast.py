"""Three members of a primary-backup pair: each a process on a machine, with a line and a disk of its own."""

import math
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import eventlet
from eventlet import event
from kazoo.exceptions import NodeExistsError

from app.cluster.member import Member
from app.consistency.engine.disk import Disk, sha256
from app.consistency.engine.transactions import job_id_for
from app.consistency.primary_backup import DiskRefused, Primary
from app.demo.faults import log_uniform, moment_of
from app.demo.recording import NOT_A_RESULT, recorded_read, recorded_write
from app.errors import Aborted, Fenced, IdConflict, InDoubt, NoBackup, Refused
from app.zookeeper import client as zk, paths
from lab.simulated.clock import SimulatedProcess, acting, after
from lab.simulated.forgetful_disk import ForgetfulDisk, ProcessFiles
from lab.simulated.kazoo_client import Client
from lab.simulated.network import OnALine
from proof.simulation.simulated_stage import SimulatedStage

MEMBERS = 3
FOLDER = Path("/data/copies")
# What a process sent before it died arrives this much later, in seconds, if it does.
_LATE_S = (0.001, 5.0)


class Life(OnALine):
    """One life of a member: from its start to its end, by which its memory is gone."""

    def __init__(
        self,
        stage: SimulatedStage,
        name: str,
        disk: ForgetfulDisk,
        ack_timeout_s: float,
        on_step: Callable[..., None],
    ) -> None:
        self.process = SimulatedProcess()
        self.line = stage.line(self.process)
        self.member: Member | None = None  # until it has a session
        self.client = Client(stage.ensemble, self.line, timeout=stage.session_s)
        self.disk, self._files = disk, ProcessFiles(disk)
        self._late_s = log_uniform(_LATE_S, disk.choose)
        self.process.run(self._run, name, ack_timeout_s, on_step)

    def _run(self, name: str, ack_timeout_s: float, on_step: Callable[..., None]) -> None:
        self.client.start_async().wait()
        disk = None
        while disk is None:  # a process that its failing disk ends at once is started again
            with suppress(OSError):
                disk = Disk(FOLDER, files=self._files)
        machine = "alone" if name == "node-2" else "shared"  # the others are as near as two processes can be
        self.member = Member(
            self.client, name, disk, machine=machine, ack_timeout_s=ack_timeout_s, on_step=on_step
        )
        self.member.start()

    def end(self) -> None:
        """As by SIGKILL: it does nothing more; what it has sent may yet arrive."""
        self.process.kill()
        self._files.end()
        self.line.down()
        after(self._late_s, self.line.heal)

    def ask(self, patience_s: float, call: Callable[..., Any], *args: Any) -> Any:
        """What ``call`` answers, here. Raises as it does; InDoubt if no answer comes in time."""
        answered: Any = event.Event()
        self.process.run(_serve, answered, call, args)
        with eventlet.Timeout(patience_s, False):
            result, error = answered.wait()
            if error is not None:
                raise error
            return result
        raise InDoubt("no answer")


def _serve(answered: Any, call: Callable[..., Any], args: tuple[Any, ...]) -> None:
    result, error = None, None
    try:
        result = call(*args)
    except NOT_A_RESULT as ending:
        error = ending
    with acting(None):
        answered.send((result, error))


class Members:
    """All three, in whatever life they are: the disk and the life of member i, at i - 1."""

    def __init__(self, stage: SimulatedStage) -> None:
        self._stage = stage
        self._choose = stage.chance("members")
        self.ack_timeout_s = self._choose.choice((0.3, 1.0, 2.0, 10.0))
        self.names = [f"node-{number}" for number in range(1, MEMBERS + 1)]
        self.disks = [ForgetfulDisk(stage.chance(f"disk of {name}")) for name in self.names]
        self.lives = [self._begun(number) for number in range(1, MEMBERS + 1)]
        self._dead: list[Life] = []  # kept: what nobody refers to would be unwound, and act
        self.known: dict[tuple[Life, Primary], None] = {}  # whom users have taken for the primary

    def _begun(self, number: int) -> Life:
        def on_step(step: str, _: str) -> None:
            if (moment := moment_of(step)) is not None:
                with acting(None):
                    whom = number if self._choose.random() < 0.5 else None
                    eventlet.spawn(self._stage.moments.now, moment, whom)
                eventlet.sleep(0)  # who waits for this moment strikes before we go on

        name = self.names[number - 1]
        return Life(self._stage, name, self.disks[number - 1], self.ack_timeout_s, on_step)

    def restart(self, number: int) -> None:
        self._dead.append(self.lives[number - 1])
        self.lives[number - 1] = self._begun(number)

    def leading(self) -> list[tuple[Life, Primary]]:
        """Who believes to lead, whether their connection is there or not."""
        begun = [(one, one.member) for one in self.lives if one.member and not one.process.is_dead]
        return [(life, found) for life, member in begun if (found := member.leadership) is not None]

    def deposed(self) -> list[tuple[Life, Primary]]:
        """Who led once, as far as users know, and lives."""
        return [
            (life, primary)
            for life, primary in self.known
            if not life.process.is_dead and life.member is not None and life.member.leadership is not primary
        ]

    def at(self, seat: str | None) -> int | None:
        """The number of the member that holds this seat now, in its present life."""
        node = self._stage.ensemble.nodes.get(paths.seat(seat))
        for number, life in enumerate(self.lives, 1):
            if node is not None and not life.process.is_dead and node.owner == zk.session_id(life.client):
                return number
        return None

    def pair(self) -> tuple[int, int] | None:
        """(primary, backup) by number, while both are alive and the store's epoch names them."""
        epoch = self._stage.epoch
        primary, backup = self.at(epoch.primary_seat), self.at(epoch.backup_seat)
        return None if primary is None or backup is None else (primary, backup)

    def whole(self) -> bool:
        """Whether there is a pair, and both are in their roles."""
        if (pair := self.pair()) is None or 2 not in pair:  # node-2 is alone on its machine, and so preferred
            return False
        first, second = (self.lives[number - 1].member for number in pair)
        assert first is not None
        assert second is not None
        leads, follows, epoch = first.primary, second.backup, self._stage.epoch
        return leads is not None and follows is not None and leads.epoch == epoch == follows.epoch

    def had(self, number: int, job_id: str, digest: str) -> bool:
        """Whether a copy with this digest was ever on this member's disk for certain, or on one it had."""
        return sha256(self.disks[number - 1].had.get(f"{job_id}.{digest}", b"")) == digest

    def keeps(self, number: int, job_id: str, digest: str) -> bool:
        """Whether it is there now, and after a power cut."""
        copies = self.disks[number - 1].certain(FOLDER)
        return sha256(copies.get(f"{job_id}.{digest}", b"")) == digest


# How long a request is on its way to a primary, in seconds: now and then until that one is deposed.
_WAYS_S = ((0.0, 0.002),) * 5 + ((0.0, 0.5), (0.5, 8.0))
_MOST_TRIES = 6
_LOOKS_BACK = 3
_LOOKS_AT_ONCE = 0.6


# By all users together, each try and each read counted.
_OPERATIONS = 120
_LONG_HISTORY = 0.03
_THINK_S = ((0.0, 0.05), (0.05, 0.5), (0.2, 2.0))


class Plot:
    """What happens, and what users do, as the seed says."""

    def __init__(self, stage: SimulatedStage) -> None:
        choose, script = stage.chance("plot"), stage.script
        self.long_history = choose.random() < _LONG_HISTORY
        self.users = stage.at_most(choose.randint(2, 5), script.clients)
        self.operations = stage.at_most(_OPERATIONS, script.operations)
        # After so long, a user takes no answer for an answer in doubt.
        self.patience_s = choose.choice((0.3, 2.0, 30.0, 30.0))
        # How often a user asks whom it asked before, whoever leads now; one that was deposed and lives; and
        # again with the same id, when in doubt or refused for the moment.
        self.stays = choose.choice((0.0, 0.3, 0.9))
        self.looks_back = choose.choice((0.1, 0.3, 0.7))
        self.insists = choose.choice((0.3, 0.9))
        self.think_s = _THINK_S[0] if self.long_history else choose.choice(_THINK_S)
        self.uses = choose.random() < 0.2  # payloads are used, so that their copies may go
        self.settles = choose.random() < 0.5
        self.loses_the_primary = choose.random() < 0.5
        self.slow_at_last = choose.random() < 0.2


@dataclass(eq=False)
class StoreRequest:
    """A request to store ``value`` that is under way, or has ended in doubt: it may take effect yet."""

    value: str
    primary: Primary
    arrived_s: float = math.inf  # when it came to its primary

    def is_settled_by(self, refused: "StoreRequest") -> bool:
        """Whether this can't take effect any more, since another one was refused for want of a record.

        A primary takes them in turns, as they come, and looks behind what it has sent itself; and the store
        obeys no primary of an earlier epoch any more. A deposed primary knows nothing of its successor's
        requests: its refusal is of one attempt alone.
        """
        if self.primary is refused.primary:
            return self.arrived_s < refused.arrived_s
        return self.primary.epoch.number < refused.primary.epoch.number


@dataclass
class Requests:
    """What all users have asked for, by the request's id, which is the history's key."""

    values: dict[str, dict[str, None]] = field(default_factory=dict)  # all that was submitted under it
    open: dict[str, list[StoreRequest]] = field(default_factory=dict)  # without an answer, or in doubt
    stored: dict[str, str] = field(default_factory=dict)  # what was acknowledged
    used: dict[str, None] = field(default_factory=dict)  # of that


@dataclass(eq=False)
class User:
    """One of them: one request after the other; what it is told is recorded."""

    _stage: SimulatedStage
    _members: Members
    _ledger: Requests
    _plot: Plot
    name: str
    _director: Any
    _asked = 0
    _known: tuple[Life, Primary] | None = None

    def __post_init__(self) -> None:
        self._choose = self._stage.chance(self.name)

    def act(self, operations: int, for_s: float) -> None:
        """So many requests, or as many as there is time for."""
        deadline = zk.Deadline(for_s)
        while self._asked < operations and not deadline.passed:
            self._next()
            eventlet.sleep(self._choose.uniform(*self._plot.think_s))

    def _next(self) -> None:
        self._asked += 1
        kind = self._choose.random()
        if kind < 0.5 or not self._ledger.values:
            key = f"order-{len(self._ledger.values) + 1}"
            self.insist(key, f"{key} {self._filler()}")
            return
        # Mostly of late: what is long settled no fault can touch.
        late = list(self._ledger.values)[-8:] if kind < 0.95 else list(self._ledger.values)
        key = self._choose.choice(late)
        if kind < 0.8:
            self.read(key)
        elif kind < 0.9:
            self.insist(key, self._choose.choice(list(self._ledger.values[key])))  # asked for already
        elif kind < 0.95 or not self._plot.uses:
            self.submit(key, f"{key} by {self.name} {self._filler()}")  # another payload: a conflict
        elif key in self._ledger.stored:
            self._use(key)

    def _filler(self) -> str:
        return "." * self._choose.choice((0, 5, 60, 600))

    def insist(self, key: str, value: str) -> None:
        """Again with the same id, as long as it isn't decided and this user has the patience."""
        for _ in range(_MOST_TRIES):
            if not self.submit(key, value) or self._choose.random() > self._plot.insists:
                break
            eventlet.sleep(self._choose.uniform(0.02, 1.0))
        if self._choose.random() < _LOOKS_AT_ONCE:
            # Where a server lags, or who is deposed doesn't know it, it isn't there yet.
            self.read(key, looks_back=self._choose.choice((self._plot.looks_back, 1.0)))

    def submit(self, key: str, value: str) -> bool:
        """One attempt; says whether another may end otherwise."""
        self._ledger.values.setdefault(key, {})[value] = None
        try:
            recorded_write(self._stage.recorder, self.name, key, value, lambda: self._attempt(key, value))
        except NOT_A_RESULT as error:
            return isinstance(error, NoBackup) or not isinstance(error, Refused)
        self._ledger.stored[key] = value
        return False

    def _attempt(self, key: str, value: str) -> None:
        earlier = self._ledger.open.setdefault(key, [])
        try:
            life, primary = self._primary()
        except NoBackup as nobody:
            doubtful = [attempt.value for attempt in self._ledger.open.get(key, ())]
            if value in (*doubtful, self._ledger.stored.get(key)):
                raise InDoubt("nobody leads, and an earlier attempt may have stored it") from nobody
            raise
        attempt = StoreRequest(value, primary)
        earlier.append(attempt)
        try:
            self._travel()
            attempt.arrived_s = time.monotonic()
            self._ask(life, primary, key, primary.submit, value.encode())
        except (Aborted, IdConflict):
            earlier.remove(attempt)  # that is recorded
            raise
        except Refused as refusal:
            earlier.remove(attempt)
            if any(one.value == value and not one.is_settled_by(attempt) for one in earlier):
                raise InDoubt("this attempt did nothing, another one may have") from refusal
            raise
        earlier.remove(attempt)

    def read(self, key: str, looks_back: float | None = None) -> None:
        with suppress(*NOT_A_RESULT):  # recorded as it ended
            recorded_read(self._stage.recorder, self.name, key, lambda: (self._text(key, looks_back), None))

    def _text(self, key: str, looks_back: float | None) -> str | None:
        life, primary = self._primary(looks_back)
        self._travel()
        payload: bytes | None = self._ask(life, primary, key, primary.read)
        return None if payload is None else payload.decode()

    def _ask(self, life: Life, primary: Primary, key: str, call: Callable[..., Any], *args: Any) -> Any:
        """As :meth:`Life.ask`; the reason of a refusal has to be true."""
        stage, began_s = self._stage, time.monotonic()
        try:
            return life.ask(self._plot.patience_s, call, job_id_for(key), *args)
        except Refused as refusal:
            leads = stage.epoch.primary_seat == primary.epoch.primary_seat
            reasons = {
                Fenced: not leads,
                NoBackup: not (leads and stage.has_a_backup(life.client, began_s)),
                DiskRefused: life.disk.troubled_s >= began_s,
                IdConflict: len(self._ledger.values[key]) > 1,
                Aborted: True,  # perhaps long ago: it is judged where it is decided
            }
            if not reasons.get(type(refusal)):
                stage.needless(refusal, began_s, "that was not so")
            raise

    def _travel(self) -> None:
        """A request is on its way."""
        eventlet.sleep(self._choose.uniform(*self._choose.choice(_WAYS_S)))

    def _primary(self, looks_back: float | None = None) -> tuple[Life, Primary]:
        if self._known is None or self._choose.random() > self._plot.stays:
            if not (leading := self._members.leading()):
                eventlet.sleep(0.05)
                raise NoBackup("no primary leads at the moment: nothing was written")
            newest = max(leading, key=lambda one: one[1].epoch.number)
            self._known = newest if self._choose.random() < 0.7 else self._choose.choice(leading)
            self._members.known[self._known] = None
        looks_back = self._plot.looks_back if looks_back is None else looks_back
        if self._choose.random() < looks_back and (deposed := self._members.deposed()):
            return self._choose.choice(deposed[-_LOOKS_BACK:])
        return self._known

    def _use(self, key: str) -> None:
        """As a job's payload is when it has a result: from now on the copies may go."""
        self._ledger.used[key] = None
        with suppress(*zk.NO_REPLY, NodeExistsError):
            used = self._director.create_async(paths.result(job_id_for(key)), b"used")
            zk.wait(used, zk.Deadline(zk.STEP_S))
