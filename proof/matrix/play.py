"""The matrix at work: all rows side by side, one nemesis, the histories, and what they show."""

import logging
import os
import random
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

import eventlet
from eventlet import event

from app.checker.guarantees import Finding, Guarantee, judge_all
from app.checker.history import History, Recorder
from app.cluster.election import prepare
from app.concurrency import ending, run_all
from app.demo.corner import Run
from app.demo.faults import HEALED_BY, Fault
from app.demo.recording import NOT_A_RESULT, recorded_read, recorded_write
from app.demo.servers import Servers, ServersError
from app.errors import InDoubt
from app.zookeeper import client as zk
from proof.common.patience import insist, sleep_until
from proof.matrix import schedule
from proof.matrix.mechanisms import Mechanism, named
from proof.matrix.systems import STEP_S, SYSTEMS, Place, System, Victims

# Who can't come back, since its server is away, is asked again this long.
_RETURN_S = 60.0


class OrdealClients:
    """They write, read and pause. ``writers`` do both alike, the others only read."""

    def __init__(
        self, system: System, recorder: Recorder, seed: object, think_s: tuple[float, float], *writers: str
    ) -> None:
        self.writers = writers
        self._system, self._recorder = system, recorder
        self._seed, self._think_s = seed, think_s
        self._written = 0
        self._is_maimed = False

    def play(self, client: str, until_s: float) -> None:
        choose = random.Random(f"{self._seed} {client}")
        while time.monotonic() < until_s:
            with suppress(*NOT_A_RESULT):  # recorded as refused or unknown, where it began at all
                # Wanted is a write half done, which the others then read.
                writes = client in self.writers and choose.random() < 0.5
                if client == schedule.WRITER if self._is_maimed else writes:
                    self._write(client)
                else:
                    self.read(client)
            eventlet.sleep(choose.uniform(*self._think_s))

    def _write(self, client: str) -> None:
        key = self._system.key_to_write(client)
        self._written += 1
        value = f"v{self._written}"
        recorded_write(self._recorder, client, key, value, lambda: self._system.write(client, key, value))

    def read(self, client: str, key: str | None = None) -> None:
        its = key or self._system.key_to_read(client)
        recorded_read(self._recorder, client, its, lambda: self._system.read(client, its))

    def maim(self, kept: Sequence[int], for_s: float, recorder: Recorder) -> None:
        """In the middle of a write, its writer is cut off from all but these."""
        victims = self._system.maimed(kept)
        self._is_maimed = bool(victims)
        harm(Fault.CUT, victims, for_s, recorder)
        self._is_maimed = False


def harm(fault: Fault, victims: Victims, for_s: float, recorder: Recorder) -> None:
    """All of them, and heal them after a while."""
    for name, bodies in victims.items():
        recorder.fault(fault, name)
        for one in bodies:
            getattr(one, fault)()
    eventlet.sleep(for_s)
    for name, bodies in victims.items():
        for one in bodies:
            insist(one.heal, _RETURN_S)
        recorder.fault(HEALED_BY[fault], name)


@contextmanager
def harmed_server(fault: str, number: int, servers: Servers, recorder: Recorder) -> Iterator[None]:
    """One of ZooKeeper's (a partition cuts it off from its peers alone); afterwards all are whole."""
    recorder.fault(f"{fault} server", number)
    try:
        getattr(servers, fault)(number)
        yield
    finally:  # also by Ctrl-C: they may be somebody's
        with suppress(ServersError):  # a run that needs them finds out
            servers.mend()
        recorder.fault("mend servers")


log = logging.getLogger(__name__)

# A client's pause between two operations, in seconds. Ten rows share a machine.
_THINK_S = (0.06, 0.25)
# When it goes quiet each client reads this often what it has read before: a write that came to one replica of
# five is not missed by all of these.
_LAST_READS = 3
_LAST_READING_S = 12.0


class MatrixRow:
    """One mechanism under one nemesis."""

    def __init__(self, seed: int, system: System, recorder: Recorder) -> None:
        self._system = system
        self.recorder = recorder
        self._deeds = schedule.deeds(seed)
        self._clients = OrdealClients(system, recorder, seed, _THINK_S, schedule.WRITER)

    def play(self, begin_at_s: float, mended: Callable[[], None]) -> None:
        """Calm, then the standard faults; after each it goes quiet, and all clients read."""
        self._act("calm", begin_at_s, begin_at_s + schedule.CALM_S)
        self._goes_quiet("calm", schedule.QUIET_S, schedule.READING_S)
        nemeses = [eventlet.spawn(self._carry_out, deed, begin_at_s) for deed in self._deeds]
        self._act("storm", begin_at_s + schedule.STORM_AT_S, begin_at_s + schedule.end_of(self._deeds))
        mended()
        for nemesis in nemeses:
            nemesis.wait()
        self._goes_quiet("storm", 2 * schedule.QUIET_S, _LAST_READING_S)
        self.recorder.close()

    def _act(self, act: str, from_s: float, until_s: float) -> None:
        self._system.begin(act)
        sleep_until(from_s)
        run_all(*(partial(self._clients.play, client, until_s) for client in schedule.CLIENTS))

    def _carry_out(self, deed: schedule.Deed, begin_at_s: float) -> None:
        """If it concerns this row: what befalls ZooKeeper's servers is not ours to do."""
        sleep_until(begin_at_s + deed.at_s)
        if deed.verb == "all write":
            self._clients.writers = schedule.CLIENTS
            eventlet.sleep(deed.for_s)
            self._clients.writers = (schedule.WRITER,)
        elif deed.verb == "maim":
            self._clients.maim(deed.whom, deed.for_s, self.recorder)
        elif isinstance(deed.verb, Fault):
            harm(deed.verb, self._system.victims(deed.whom), deed.for_s, self.recorder)

    # -- quiet --

    def _goes_quiet(self, act: str, quiet_s: float, reading_s: float) -> None:
        """All clients read, then it is quiet, then all read again.

        An operation without a reply may show in the first round, and has happened by then at the latest: so
        only what is read in the second shows where it all ended.
        """
        self._all_read(act, reading_s)
        eventlet.sleep(quiet_s)
        self._all_read(act, reading_s)

    def _all_read(self, act: str, for_s: float) -> None:
        """What each has read before it reads again."""
        until_s = time.monotonic() + for_s
        run_all(*(partial(self._reads_again, client, act, until_s) for client in schedule.CLIENTS))

    def _reads_again(self, client: str, act: str, until_s: float) -> None:
        done = self.recorder.history().operations
        known = {one.key for one in done if (one.process, one.op, one.outcome) == (client, "read", "ok")}
        for key in sorted(key for key in known if key.partition("/")[0] == act):
            left = _LAST_READS if key == act else 1
            while left and time.monotonic() < until_s:
                with suppress(*NOT_A_RESULT):
                    self._clients.read(client, key)
                    left -= 1
                eventlet.sleep(0.05 if key == act else 0.01)


ACTS = {"calm": "none", "storm": "standard"}


@dataclass(frozen=True, slots=True)
class Measured:
    """One row: what a mechanism kept, without faults or under the standard ones."""

    mechanism: Mechanism
    faults: str
    history: History
    findings: dict[Guarantee, Finding]


def measure(hosts: str, names: Sequence[str], seed: int) -> list[Measured]:
    """All rows named, side by side. Raises InDoubt if one did not come to its end; Unreachable."""
    servers = Servers.from_environment(os.environ)
    # Clients live at the follower that will be cut off, or elsewhere; a server that isn't ours is both.
    found = servers.status() if servers is not None else []
    follower = next((one for one in found if one.mode == "follower"), None)
    home = follower.hosts if follower else hosts
    others = ",".join(one.hosts for one in found if one is not follower) if follower else hosts
    with _stage(hosts, names, Place(home, others, "", Path(), seed)) as rows:
        faults, mended = Recorder(), event.Event()
        began_at_s = time.monotonic() + 1.0
        plays = [partial(row.play, began_at_s, mended.wait) for row in rows]
        playing = eventlet.spawn(ending, partial(run_all, *plays))
        if servers is not None:
            _torment(servers, follower.index if follower else None, seed, began_at_s, faults)
        sleep_until(began_at_s + schedule.end_of(schedule.deeds(seed)))
        mended.send()
        _, error = playing.wait()
        if error is not None:
            raise error
    return [
        _judged(name, act, row.recorder.history(), faults.history())
        for name, row in zip(names, rows, strict=True)
        for act in ACTS
    ]


def _judged(name: str, act: str, whole: History, servers: History) -> Measured:
    operations = [one for one in whole.operations if one.key.partition("/")[0] == act]
    faults = [*whole.faults, *servers.faults] if act == "storm" else []
    history = History.of([*operations, *faults])
    return Measured(named(name), ACTS[act], history, judge_all(history, together=True))


@contextmanager
def _stage(hosts: str, names: Sequence[str], place: Place) -> Iterator[list[MatrixRow]]:
    """The rows, each in a root and a folder of its own; all of it gone afterwards."""
    systems: list[System] = []
    with tempfile.TemporaryDirectory(prefix="matrix-") as folder, own_root(hosts, "matrix") as (owner, top):
        try:
            for name in names:
                root, disks = f"{top}/{name}", Path(folder) / name
                disks.mkdir()
                prepared_root(owner, root, hosts)
                systems.append(SYSTEMS[name](replace(place, chroot=root, folder=disks)))
            run_all(*(system.open for system in systems))
            yield [MatrixRow(place.seed, system, Recorder()) for system in systems]
        except zk.NO_REPLY as error:
            raise InDoubt(f"ZooKeeper fell silent ({error!r}): nothing was measured; try again") from error
        finally:
            run_all(*(system.close for system in systems))


@contextmanager
def own_root(hosts: str, name: str) -> Iterator[tuple[Any, str]]:
    """A run's root, and its owner, whose session outlives every fault; both gone afterwards."""
    with zk.session(hosts, session_timeout_s=30) as owner, closing(Run(owner, name)) as run:
        run.open()
        yield owner, run.chroot


def prepared_root(owner: Any, root: str, hosts: str) -> None:
    """A root of its own for one row, inside of the run's."""
    zk.ensure(owner, (root,), zk.Deadline(STEP_S))
    with zk.session(hosts, chroot=root, session_timeout_s=10, deadline_s=STEP_S) as inside:
        prepare(inside, zk.Deadline(STEP_S))


def _torment(
    servers: Servers, follower: int | None, seed: int, began_at_s: float, recorder: Recorder
) -> None:
    """The deeds that concern ZooKeeper's servers, in their order."""
    for deed in schedule.deeds(seed):
        fault, _, role = deed.verb.partition(" ")
        if role in ("follower", "leader", "another"):
            sleep_until(began_at_s + deed.at_s)
            try:
                victim = _victim(servers, role, follower)
                if victim is not None:
                    with harmed_server(fault, victim, servers, recorder):
                        eventlet.sleep(deed.for_s)
            except ServersError as error:
                log.warning("%s: %s", deed.verb, error)


def _victim(servers: Servers, role: str, follower: int | None) -> int | None:
    if role == "follower":
        return follower
    if role == "leader":
        return servers.leader()
    others = [one.index for one in servers.status() if one.mode == "follower" and one.index != follower]
    return others[0] if others else None
