"""Election: who stands in line, who leads, who backs up.

Everybody takes a seat, an ephemeral sequential znode under ``/election``. The first in line is to lead, the
next is to back up. What counts is ``/epoch``: it is changed only in a transaction that checks the changer's
own seat, because kazoo silently opens a new session after an expiry, and a deposed process would act on it.

    first in line, another leads         raise the epoch: I lead, without a backup
    I lead, my backup's seat is gone     raise the epoch: no backup (uploads are refused meanwhile)
    next in line, there is no backup     copy everything, then say so on my seat
    I lead, the next in line is ready    raise the epoch: it backs up

So the one that takes over is the recorded backup, and a backup is recorded only when it has all the copies.
Two disks are to fail alone. So who is next in line on the leader's own machine lets the first from another
pass, by taking a new seat at the end; a recorded backup does so only when that one has the copies, too.
A candidate whose own disk can't store the copies also takes a new seat at the end, if another one is waiting.
(Hunt et al., USENIX ATC 2010, section 2.4: leader election with ephemeral sequential znodes.)
"""

import hashlib
import logging
import re
import uuid
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum, auto

from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError, NoNodeError
from kazoo.protocol.states import KazooState

from app.consistency.engine.fencing import NO_EPOCH, Epoch, begin_again, was_replaced
from app.errors import InDoubt, Malformed, PayloadUnavailable, Unreadable
from app.zookeeper import client as zk, paths
from app.zookeeper.reconcile import Reconciler
from app.zookeeper.roots import children, own

log = logging.getLogger(__name__)

# Seconds after trouble whose end no watch tells: a full disk, a lost reply.
_TROUBLE_S = 3.0
# After so many disk errors in a row, a candidate leaves its role to the candidates behind it.
_DISK_TRIES = 3
_NOT_NOW: tuple[type[Exception], ...] = (
    *zk.NO_REPLY, zk.TransactionFailed, NoNodeError, InDoubt, PayloadUnavailable, OSError
)  # fmt: skip

_NUMBER = re.compile(rb"\d{1,18}")


# --- seats: anybody can make a znode there; a candidate's name and a session make it one ------------------

# <name>~<what makes this try's name new>[.<its machine's mark>]~<ZooKeeper's number>
_SEAT = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,99}~[^~/]{1,40}~[0-9]{10}")


def in_line(children: list[str]) -> tuple[str, ...]:
    """Seats in the order in which they were taken: by ZooKeeper's sequence number, the last ten digits."""
    return tuple(sorted(filter(_SEAT.fullmatch, children), key=lambda seat: seat[-10:]))


def holder(seat: str) -> str:
    """The participant's name, which its seat carries in front."""
    return seat.rsplit("~", 2)[0]


def mark(machine: str) -> str:
    """Tells machines apart in a seat, where a name may be too long; empty for one that isn't known."""
    return machine and "." + hashlib.sha256(machine.encode()).hexdigest()[:12]


def machine_of(seat: str) -> str:
    """The mark of the machine; empty in a seat that doesn't say it, as of release 11.0."""
    return seat.rsplit("~", 2)[1].partition(".")[2]


def held(client: KazooClient, seats: tuple[str, ...], deadline: zk.Deadline) -> tuple[str, ...]:
    """Those in line, without the ones in front of the first two that no session holds.

    Nobody would act for such a seat; first or next in line, it would block all others.
    """
    front: list[str] = []
    for place, seat in enumerate(seats):
        if len(front) == 2:
            return (*front, *seats[place:])
        stat = zk.wait(client.exists_async(paths.seat(seat)), deadline)
        if stat is not None and stat.ephemeralOwner:
            front.append(seat)
    return tuple(front)


# --- the decision: a pure function over what the store shows ---------------------------------------------


@dataclass(frozen=True, slots=True)
class Queue:
    """What the store shows."""

    seats: tuple[str, ...]  # the first in line first
    epoch: Epoch  # what ``/epoch`` holds
    next_ready_for: int | None = None  # for which who is to back up says that it has every copy, if it does


class Step(Enum):
    """What a participant has to do now."""

    SIT_DOWN = auto()  # take a seat: I have none (any more)
    RAISE = auto()  # raise the epoch and lead
    DROP_BACKUP = auto()
    RECORD_BACKUP = auto()
    LEAD = auto()
    JOIN = auto()  # copy everything, then say that I'm ready
    LET_PASS = auto()  # give up my seat, for one from another machine
    BACK_UP = auto()
    STAND_BY = auto()


# After these another look is due.
_CHANGES_THE_LINE = (Step.SIT_DOWN, Step.RAISE, Step.DROP_BACKUP, Step.RECORD_BACKUP, Step.LET_PASS)


def backup_place(seats: tuple[str, ...]) -> int:
    """The place in line of who is to back up the first: the next one; but if that shares the first's machine,
    the first one that doesn't. Who is nowhere known lets nobody pass, and is passed by nobody.
    """
    first, *others = map(machine_of, seats)
    elsewhere = ((place, machine) for place, machine in enumerate(others, 1) if machine != first)
    place, machine = next(elsewhere, (1, ""))
    return place if first and machine else 1


def next_step(mine: str | None, line: Queue) -> Step:
    """What the holder of seat ``mine`` has to do, seeing ``line``."""
    if mine is None or mine not in line.seats:
        return Step.SIT_DOWN
    place, passes, following = line.seats.index(mine), backup_place(line.seats), line.seats[1:2]
    epoch, is_ready = line.epoch, line.next_ready_for == line.epoch.number
    if place == 0:
        if epoch.primary_seat != mine:
            return Step.RAISE
        if epoch.backup_seat not in (None, *following):
            return Step.DROP_BACKUP
        if epoch.backup_seat is None and following and passes == 1 and is_ready:
            return Step.RECORD_BACKUP
        return Step.LEAD
    if place < passes and (epoch.backup_seat != mine or is_ready):
        return Step.LET_PASS
    if epoch.backup_seat == mine:
        return Step.BACK_UP
    if place == passes and epoch.backup_seat in (None, *following) and epoch.primary_seat == line.seats[0]:
        return Step.JOIN
    return Step.STAND_BY


# --- the effects ------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Roles:
    """What a candidate does in each role; called from the candidate's own green thread."""

    # With the epoch that I ended by taking over. Again whenever the line is looked at, also when nothing, or
    # only the backup, has changed.
    lead: Callable[[Epoch, Epoch], None]
    back_up: Callable[[Epoch], None]  # I am the recorded backup of this epoch
    join: Callable[[Epoch], None]  # copy everything of this epoch; returning means that it is on disk
    stand_by: Callable[[], None]  # none of these (any more)
    # The connection is lost, so I can't hear whether I still may act. The seat may yet be kept.
    pause: Callable[[], None]


class Candidate:
    """Stands in line for as long as its session lives, and sits down again with the next one."""

    def __init__(self, client: KazooClient, name: str, roles: Roles, machine: str = "") -> None:
        self._client = client
        self._name = paths.checked(name)
        self._mark = mark(machine)  # of what it shares with those who fail when it does, if that is known
        self._roles = roles
        self.seat: str | None = None
        self._disk_errors = 0  # in a row
        self._stepped_aside = False  # whether the last seat was given up because of them
        self._before = NO_EPOCH  # the epoch that I ended by taking over
        self._last = NO_EPOCH  # as we have seen it
        self._reconciler = Reconciler(
            client, name, self._advance, not_now=_NOT_NOW, retry_s=_TROUBLE_S, away=roles.pause,
            heard=self._on_state,
        )  # fmt: skip
        self.start, self.stop = self._reconciler.start, self._reconciler.stop

    def _on_state(self, state: str) -> None:
        if state == KazooState.LOST:
            self.seat = None  # the session's seat goes with it

    def _advance(self) -> None:
        while self._take_step() in _CHANGES_THE_LINE:
            pass

    def _take_step(self) -> Step:
        """Look, and do what has to be done."""
        deadline = zk.Deadline(zk.STEP_S)
        line = self._look(deadline)
        self._leave_spare_seats(line, deadline)
        step = next_step(self.seat, line)
        try:
            self._carry_out(step, line, deadline)
        except OSError as error:
            self._disk_errors += 1
            if self._disk_errors < _DISK_TRIES or self.seat not in line.seats[:-1]:
                raise
            self._step_aside(error)
            return Step.LET_PASS
        self._disk_errors = 0
        return step

    def _step_aside(self, error: OSError) -> None:
        """Give up our seat, so that a candidate with a working disk gets the role."""
        log.error("%s moves to the end of the election queue because its disk fails: %s", self._name, error)
        self._roles.stand_by()
        self._disk_errors, self._stepped_aside = 0, True
        zk.wait(self._client.delete_async(paths.seat(self.seat)), zk.Deadline(zk.STEP_S))

    def _carry_out(self, step: Step, line: Queue, deadline: zk.Deadline) -> None:
        match step:
            case Step.SIT_DOWN:
                self._roles.stand_by()
                self._sit_down(deadline)
            case Step.RAISE:
                self._before = line.epoch  # set first: a change without a reply may be carried out
                self._change(line.epoch, line.epoch.led_by(self._name, self.seat or ""), deadline)
            case Step.DROP_BACKUP:
                self._change(line.epoch, line.epoch.backed_up_by(None, None), deadline)
            case Step.RECORD_BACKUP:
                # First all is settled: a backup's ACK says that two disks have it, ours and its own.
                self._roles.lead(line.epoch, self._before)
                seat = line.seats[1]
                backed_up = line.epoch.backed_up_by(holder(seat), seat)
                self._change(line.epoch, backed_up, deadline, also_alive=seat)
            case Step.LEAD:
                self._roles.lead(line.epoch, self._before)
            case Step.JOIN:
                self._roles.join(line.epoch)
                ready = self._client.set_async(paths.seat(self.seat), str(line.epoch.number).encode())
                zk.wait(ready, zk.Deadline(zk.STEP_S))  # from now on: copying may have taken its time
            case Step.LET_PASS:
                passes = line.seats[backup_place(line.seats)]
                leaving = line.epoch.guard(self._client.transaction())
                leaving.check(paths.seat(passes), -1)
                leaving.delete(paths.seat(self.seat))
                zk.commit(leaving, deadline)
                log.info("%s lets %s pass, which is on another machine", self._name, holder(passes))
            case Step.BACK_UP:
                self._roles.back_up(line.epoch)
            case Step.STAND_BY:
                self._roles.stand_by()

    def _look(self, deadline: zk.Deadline) -> Queue:
        wake = self._reconciler.wake
        seats = in_line(children(self._client, paths.ELECTION, deadline, wake))
        epoch = self._last = self._read_epoch(deadline)
        seats = held(self._client, seats, deadline)
        ready = None
        if len(seats) > 1 and self.seat in seats[: (place := backup_place(seats))]:
            with suppress(Unreadable):  # who can't say so isn't ready
                said = zk.get(self._client, paths.seat(seats[place]), deadline, watch=wake)
                ready = int(said[0]) if said and _NUMBER.fullmatch(said[0]) else None
        return Queue(seats, epoch, ready)

    def _read_epoch(self, deadline: zk.Deadline) -> Epoch:
        """What is in force; begun again if somebody has deleted, replaced or overwritten it."""
        while True:
            found = zk.get(self._client, paths.EPOCH, deadline, watch=self._reconciler.wake)
            if found is not None and not was_replaced(self._last, found[1].version):
                data, version = found[0], found[1].version
                try:
                    return Epoch.from_znode(data, version)
                except Malformed as error:
                    log.error("%s; the first in line begins the next", error)
                    return Epoch(version, znode_version=version)  # above every number that there was
            begin_again(self._client, self._last, deadline, found[1].version if found else None)

    def _sit_down(self, deadline: zk.Deadline) -> None:
        """Take a seat, unless an earlier create without a reply has made one."""
        zk.wait(self._client.sync_async(paths.ELECTION), deadline)  # a server that lags may not show it yet
        seats = in_line(children(self._client, paths.ELECTION, deadline))
        self.seat = next(self._ours(seats, deadline), None)
        if self.seat is None:
            # With its machine's mark, a candidate whose disk fails could be let to the front again.
            machine = "" if self._stepped_aside else self._mark
            prefix = paths.seat(f"{self._name}~{uuid.uuid4().hex[:6]}{machine}~")
            made = zk.wait(self._client.create_async(prefix, b"", ephemeral=True, sequence=True), deadline)
            self.seat = made.rsplit("/", 1)[1]
        self._stepped_aside = False

    def _leave_spare_seats(self, line: Queue, deadline: zk.Deadline) -> None:
        """Delete what an unanswered create of ours has made after we took another seat.

        No candidate acts for a spare seat: once it is first or next in line, it would block all others.
        """
        if self.seat in line.seats:
            for seat in self._ours([seat for seat in line.seats if seat != self.seat], deadline):
                zk.wait(self._client.delete_async(paths.seat(seat)), deadline)

    def _ours(self, seats: Iterable[str], deadline: zk.Deadline) -> Iterator[str]:
        """Those that this session holds."""
        for seat in seats:
            if holder(seat) == self._name:
                stat = zk.wait(self._client.exists_async(paths.seat(seat)), deadline)
                if stat is not None and stat.ephemeralOwner == zk.session_id(self._client):
                    yield seat

    def _change(self, old: Epoch, new: Epoch, deadline: zk.Deadline, also_alive: str | None = None) -> None:
        """Raise the epoch, checked against my own seat. Raises zk.TransactionFailed if either has changed."""
        change = self._client.transaction()
        change.check(paths.seat(self.seat), -1)
        if also_alive is not None:
            change.check(paths.seat(also_alive), -1)
        change.set_data(paths.EPOCH, new.to_bytes(), version=old.znode_version)
        zk.commit(change, deadline)
        log.info("%s: epoch %d: primary %s, backup %s", self._name, new.number, new.primary, new.backup)


def prepare(client: KazooClient, deadline: zk.Deadline) -> None:
    """Create the roots and ``/epoch`` where they are missing. Raises Unreachable or one of zk.NO_REPLY."""
    own(client, deadline)
    zk.ensure(client, paths.ROOTS, deadline)
    with suppress(NodeExistsError, Unreadable):  # where "/" isn't ours, that it exists is not said
        zk.wait(client.create_async(paths.EPOCH, NO_EPOCH.to_bytes()), deadline)
