"""Who harms the simulated workers: faults at any time, and schedules that random faults hardly draw.

Each of those waits for its moment, and strikes whom it concerns.
"""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import eventlet
from eventlet import hubs

from app import jobs
from app.cluster.election import holder
from app.demo.faults import OF_A_TRANSACTION, Fault, Moment, Powers
from app.zookeeper import paths
from lab.simulated.clock import acting, now_s
from lab.simulated.replicated_log import LogEntry
from proof.simulation.simulated_stage import Nemesis, SimulatedStage, harm_servers
from proof.simulation.worlds.worker_hosts import Host

# Each kind strikes so often in one seed, at most. Their numbers begin where no other nemesis has any.
_AT_MOST = 3
# One claim in so many is outlived. Its claimant hears of it after some milliseconds, and computes for as long
# or longer. It stands still for so long after its session's end; the next one after the first goes on.
_OUTLIVED = 0.5
_HEARD_S = (0.002, 0.03)
_LATE_S = (0.5, 4.0)
_NEXT_S = (0.5, 6.0)
# One task in so many kills its worker, within so many seconds after it was computed; and one end of a job in
# so many kills its master, within the time that cleaning up takes.
_KILLS, _TOLD_S = 0.15, (0.0, 0.02)
_KILLS_THE_MASTER, _CLEANED_S = 0.3, (0.0, 0.05)
# So many new masters of all look late. One leads after so long, at most, and looks for open jobs within some
# milliseconds; where its connection breaks, again half a second later, give or take a quarter.
_LATE = 0.7
_LEADS_S, _LOOKS_S, _AGAIN_S = 10.0, (0.0, 0.01), 0.625
_TICK_S = 0.001
# One claim in so many costs its claimant the session, or the life.
_STRUCK = 0.3
# Who is away for so many times a session's time has been missed, and replaced.
_REPLACED = (3.0, 6.0)


class WorkerAmbush:
    """What all have in common."""

    first: int  # number of its first order

    def __init__(self, stage: SimulatedStage, hosts: Sequence[Host]) -> None:
        self._stage, self._hosts = stage, {host.name: host for host in hosts}
        self._choose = stage.chance(type(self).__name__)
        self._next, self._end, self._over = self.first, self.first + _AT_MOST, False

    def _strikes(self, how_often: float = 1.0) -> bool:
        """Whether it does now: not always, not too often, and not what shrinking has left out."""
        if self._over or self._next == self._end or self._choose.random() > how_often:
            return False
        number, self._next = self._next, self._next + 1
        if self._stage.script.happens(number):
            self._stage.struck.append(number)
        return self._stage.script.happens(number)

    def claimed(self, task: str, name: str) -> None:
        """A task's claim has taken effect; called by the hub."""

    def _kill(self, host: Host, sessions: tuple[float, float] = (0.0, 2.0)) -> None:
        """It is back after so many times a session's time."""
        if not host.process.is_dead and not self._over:
            self._stage.harmed(Fault.CRASH, host.name)
            host.crash()
            eventlet.spawn_after(self._choose.uniform(*sessions) * self._stage.session_s, host.start)

    def stop(self) -> None:
        """Strike no more, and heal everybody."""
        self._over = True
        for host in self._hosts.values():
            host.go_on()
            host.start()


class StaleClaims(WorkerAmbush):
    """A task's claimant stands still beyond its session, and the next one as well: then the first goes on.

    It has been fenced off: its token, the version of the task's znode when it claimed it, is old.
    """

    first = 20_000

    def __init__(self, stage: SimulatedStage, hosts: Sequence[Host]) -> None:
        super().__init__(stage, hosts)
        self._paused: dict[str, Host] = {}  # task -> its first claimant

    def claimed(self, task: str, name: str) -> None:
        host = self._hosts.get(name)
        first = self._paused.get(task)
        if host is None or host.process.is_dead or host.process.is_held:
            return
        if first is not None and first is not host:
            del self._paused[task]
            late_s = self._choose.uniform(*_NEXT_S)
            self._pause(host, late_s + self._choose.uniform(*_NEXT_S))
            eventlet.spawn_after(late_s, first.go_on)
        elif first is None and not self._paused and self._strikes(_OUTLIVED):
            self._paused[task] = host
            self._pause(host, 4 * self._stage.session_s + self._choose.uniform(*_LATE_S))

    def _pause(self, host: Host, for_s: float) -> None:
        """A little later: who has not heard that the task is its own claims it again, and is right."""
        eventlet.spawn_after(self._choose.uniform(*_HEARD_S), self._stand_still, host, for_s)

    def _stand_still(self, host: Host, for_s: float) -> None:
        if not self._over:
            self._stage.harmed(Fault.PAUSE, host.name)
            host.pause()
            eventlet.spawn_after(for_s, self._go_on, host)

    def _go_on(self, host: Host) -> None:
        self._paused = {task: first for task, first in self._paused.items() if first is not host}
        host.go_on()

    def stop(self) -> None:
        super().stop()
        self._paused.clear()


class Deaths(WorkerAmbush):
    """A worker dies when it has computed a task, before that is told or when it just has been.

    Or the master does when a job has ended, while it cleans up: the next one has to go on with that.
    """

    first = 40_000

    def __init__(self, stage: SimulatedStage, hosts: Sequence[Host]) -> None:
        super().__init__(stage, hosts)
        job: Any = jobs.find("seals")
        job.mapped.append(self._mapped)
        stage.ensemble.listeners.append(self._heard)

    def _mapped(self) -> None:
        if self._strikes(_KILLS):
            acts = hubs.get_hub().acting
            self._dies(next(host for host in self._hosts.values() if host.process is acts), _TOLD_S)

    def _heard(self, entry: LogEntry) -> None:
        for change in entry.changes:
            ends = change.kind == "created" and change.path.endswith("/result")
            if ends and self._strikes(_KILLS_THE_MASTER):
                for host in self._hosts.values():
                    if host.leads:
                        self._dies(host, _CLEANED_S)

    def _dies(self, host: Host, within_s: tuple[float, float]) -> None:
        with acting(None):
            eventlet.spawn_after(self._choose.uniform(*within_s), self._kill, host)


class LoneDeaths(WorkerAmbush):
    """A claimant dies and stays away, while nothing else fails: the others have no excuse."""

    first = 80_000

    def claimed(self, task: str, name: str) -> None:
        if not self._hosts[name].leads and self._strikes(_STRUCK):
            eventlet.spawn(self._kill, self._hosts[name], _REPLACED)


class Renewals(WorkerAmbush):
    """A claimant's session ends, and it goes on with the next one. Then a claim of that one gets no reply."""

    first = 70_000

    def __init__(self, stage: SimulatedStage, hosts: Sequence[Host]) -> None:
        super().__init__(stage, hosts)
        self._renewed: set[str] = set()

    def claimed(self, task: str, name: str) -> None:
        host = self._hosts[name]
        if name in self._renewed and not self._over:
            self._renewed.remove(name)
            self._stage.harmed(Fault.CUT, name)
            eventlet.spawn(host.line.break_off)
        elif host.session and self._strikes(_STRUCK):
            self._renewed.add(name)
            self._stage.harmed("expire", name)
            eventlet.spawn(self._stage.ensemble.end_session, host.session)


class LateLooks(WorkerAmbush):
    """A new master looks for open jobs while an upload of its own is undecided.

    Its connection breaks as it begins to look, so it looks again a little later. If it takes an upload until
    then, the backup stands still in the middle of that.
    """

    first = 50_000

    def __init__(self, stage: SimulatedStage, hosts: Sequence[Host]) -> None:
        super().__init__(stage, hosts)
        self._led = self._stage.epoch.primary_seat
        stage.ensemble.listeners.append(self._heard)

    def _heard(self, entry: LogEntry) -> None:
        if any(change.path == paths.EPOCH for change in entry.changes):
            epoch = self._stage.epoch
            if epoch.primary_seat != self._led and self._strikes(_LATE):
                eventlet.spawn(self._strike, self._hosts[str(epoch.primary)])
            self._led = epoch.primary_seat

    def _strike(self, master: Host) -> None:
        with eventlet.Timeout(_LEADS_S, False):
            while not master.leads:
                eventlet.sleep(_TICK_S)
        eventlet.sleep(self._choose.uniform(*_LOOKS_S))
        self._stage.harmed(Fault.CUT, master.name)
        master.line.break_off()
        if (
            self._stage.moments.wait(Moment.PUBLISHED, _AGAIN_S) is not None
            and self._stage.epoch.backup is not None
        ):
            backup = self._hosts[self._stage.epoch.backup]
            self._stage.harmed(Fault.PAUSE, backup.name)
            backup.pause()
            eventlet.spawn_after(_AGAIN_S, backup.go_on)


# One claim in so many is the last that three of five workers see for ten minutes.
_LEAVE, _AWAY, _AWAY_S = 0.1, 3, 600.0


class Absence(WorkerAmbush):
    """More workers are away than a quorum can do without, once, while a job has tasks in hand.

    Nobody brings them back before their time, and the nemesis ends no earlier.
    """

    first = 60_000

    def __init__(self, stage: SimulatedStage, hosts: Sequence[Host]) -> None:
        super().__init__(stage, hosts)
        self._away: list[Host] = []
        self._left_s = 0.0

    def claimed(self, task: str, name: str) -> None:
        if not self._away and self._strikes(_LEAVE):
            self._away, self._left_s = self._choose.sample([*self._hosts.values()], _AWAY), now_s()
            eventlet.spawn(self._leave)

    def _leave(self) -> None:
        for host in self._away:
            self._stage.harmed(Fault.CRASH, host.name)
            host.crash()
            host.is_away = True

    def stop(self) -> None:
        if self._away:
            eventlet.sleep(max(0.0, self._left_s + _AWAY_S - now_s()))
        for host in self._away:
            host.is_away = False
        super().stop()


# So many seconds after the claim.
_LATER_S = (0.0, 2.0)


class Damage(WorkerAmbush):
    """A file of a running job is lost, cut short, or has another byte: at any time after a claim.

    Of what tasks read and what they have made, and the shared copies of uploads. With such a copy the backup
    may die, or both who have another. Or the shared volume's power fails.
    """

    first = 30_000

    def __init__(self, stage: SimulatedStage, hosts: Sequence[Host], shared: Path) -> None:
        super().__init__(stage, hosts)
        self._shared = shared

    def claimed(self, task: str, name: str) -> None:
        if self._choose.random() < 0.5:
            eventlet.spawn_after(self._choose.uniform(*_LATER_S), self._strike)

    def _strike(self) -> None:
        files = sorted(path for path in (self._shared / "jobs").glob("*/*") if path.stat().st_size)
        uploads = sorted(path for path in (self._shared / "uploads").glob("*") if path.suffix != ".part")
        files = self._choose.choice((files + uploads, uploads))
        if not files or not self._strikes():
            return
        victim = self._choose.choice(files)
        way = self._choose.choice((0, 1, 2, 2, 2, 3) if victim in uploads else range(4))  # 2: its size fits
        data = bytearray(victim.read_bytes())
        self._stage.harmed("damage", ("lose", "cut short", "flip", "power")[way])
        if way == 0:
            victim.unlink()
        elif way == 1:
            victim.write_bytes(data[:-1])
        elif way == 3:
            next(iter(self._hosts.values())).forget(self._shared)
        else:
            data[self._choose.randrange(len(data))] ^= 1
            victim.write_bytes(data)
        holders = [self._stage.epoch.backup, self._stage.epoch.primary][: self._choose.choice((0, 1, 2, 2))]
        for name in filter(None, holders if victim in uploads else ()):
            self._kill(self._hosts[name], _REPLACED)


_FAULTS = (Fault.CUT, Fault.SLOW, Fault.CRASH, Fault.PAUSE, Fault.OUTAGE)
_MOMENTS = (Moment.CLAIMED, *OF_A_TRANSACTION)
_REST_S = ((0.05, 1.0), (0.3, 4.0), (2.0, 10.0))
# From less than a message takes to longer than a session, or than a primary waits for its backup.
_LASTING_S = ((0.003, 15.0), (0.2, 15.0), (3.0, 25.0))
# How often, of all seeds: servers are harmed; each of these ambushes lies in wait; nobody is harmed but
# files; and nothing but claimants.
_SERVERS, _STALE, _DAMAGE, _DEATHS, _RENEWALS, _ABSENCE = 0.4, 0.5, 0.2, 0.3, 0.3, 0.2
_CALM, _LONE = 0.1, 0.1
# How often a worker that takes a seat gets no reply.
_LOST = 0.3


class WorkerNemesis:
    """All of them."""

    def __init__(self, stage: SimulatedStage, hosts: Sequence[Host], shared: Path) -> None:
        choose = stage.chance("nemesis")
        self.all: list[Nemesis | WorkerAmbush] = []
        if stage.chance("lone").random() < _LONE:
            self.all.append(LoneDeaths(stage, hosts))
            return
        calm, damages = choose.random() < _CALM, choose.random() < _DAMAGE
        kinds: tuple[Fault, ...] = (Fault.SLOW,) if calm else _FAULTS
        if calm or damages:
            self.all.append(Damage(stage, hosts, shared))
        if not calm and choose.random() < _STALE:
            self.all.append(StaleClaims(stage, hosts))
        if not calm and choose.random() < _DEATHS:
            self.all.append(Deaths(stage, hosts))
        if not calm:
            self.all.append(LateLooks(stage, hosts))
        aims = _MOMENTS if choose.random() < 0.7 else ()
        at_most, rest_s = choose.choice((1, 1, 2, 2, 3)), choose.choice(_REST_S)
        powers = Powers(kinds, len(hosts), at_most, rest_s, choose.choice(_LASTING_S), aims)
        names = [host.name for host in hosts]
        self._hosts, self._choose = hosts, choose
        self.all.append(Nemesis(stage, powers, names, self._harm, choose=choose))
        if not calm:
            _lose_replies_of_seats(stage, hosts, stage.chance("seats"))
        if not calm and choose.random() < _SERVERS:
            self.all.append(harm_servers(stage))
        if not calm and stage.chance("renewals").random() < _RENEWALS:
            self.all.append(Renewals(stage, hosts))
        if not calm and stage.chance("absence").random() < _ABSENCE:
            self.all.append(Absence(stage, hosts))  # the last to stop

    def _harm(self, fault: Fault, victim: int, delay_s: float) -> Callable[[], object]:
        host = self._hosts[victim - 1]
        if fault in (Fault.CRASH, Fault.OUTAGE):
            host.crash()
            if fault == Fault.OUTAGE:
                host.forget(host.disk)
            return host.start
        if fault == Fault.PAUSE:
            host.pause()
            return host.go_on
        return host.line.harm(fault, delay_s, self._choose)

    def stop(self) -> None:
        for one in self.all:
            one.stop()


def _lose_replies_of_seats(stage: SimulatedStage, hosts: Sequence[Host], choose: Any) -> None:
    """Now and then a worker that takes a seat loses its connection before it hears of that."""

    def heard(entry: LogEntry) -> None:
        for change in entry.changes:
            if change.kind == "created" and change.path.startswith(f"{paths.ELECTION}/"):
                for host in hosts:
                    if host.name == holder(change.path.rpartition("/")[2]) and choose.random() < _LOST:
                        eventlet.spawn(host.line.break_off)

    stage.ensemble.listeners.append(heard)
