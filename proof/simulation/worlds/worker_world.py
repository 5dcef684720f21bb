"""Five workers with all that they do: uploads, jobs, tasks, slots, a quorum object, a shared volume.

The workers are ``app``'s own, with their web site, each in a process that can be cut off, slowed, stopped and
killed. Users upload texts and jobs of two phases under a key, and send them again when in doubt; chunk_size
changes meanwhile. In the end all is healed, every job ends, and everything that chaos audits is audited.
"""

import gc
import json
import shutil
import time
import uuid
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import eventlet
from kazoo.protocol.serialization import Create

import app.jobs.wordcount  # noqa: F401 (with numpy: here once, and not in each seed's process)
from app import jobs
from app.checker import replicas
from app.checker.history import History
from app.checker.verdict import Verdict, violated
from app.cluster.election import machine_of
from app.consistency.engine.disk import fsync
from app.demo.faults import Moment
from app.mapreduce.master.job_history import PAGE
from app.zookeeper import paths
from lab.simulated import tree
from proof.chaos import audit
from proof.chaos.audit import Violation
from proof.common.patience import until
from proof.simulation.scratch import scratch_folder
from proof.simulation.simulated_stage import Played, Script, SimulatedStage
from proof.simulation.worlds.worker_hosts import Host, copy_slowly
from proof.simulation.worlds.worker_judge import LogJudge, left_in_the_store, leftovers, of_users
from proof.simulation.worlds.worker_load import Expected, Publisher, Uploader
from proof.simulation.worlds.worker_nemesis import WorkerAmbush, WorkerNemesis
from proof.simulation.worlds.worker_service import WorkerService

# (release, how many, how many of these ended longer ago than records stay). At the first or second end of the
# run there is a look at what may be forgotten: nothing, not yet the whole first page, or that alone.
_PAST = [("10.0", 0, 0)] * 15 + [("10.0", 100, 0), *(("10.1", 1200, old) for old in (0, 150, 1000, 1000))]
_OLD_S, _YOUNG_S = 100_000, 3_000


def found(stage: SimulatedStage, shared: Path) -> list[Expected]:
    """Them all, in the order of their ends; without an id where they may be forgotten."""
    choose, nodes, past = stage.chance("before"), tree.empty(), list[Expected]()
    release, count, old = choose.choice(_PAST)
    records = json.loads(Path(__file__).with_name("released.json").read_text(encoding="utf-8"))[release]

    def add(path: str, data: str = "") -> None:
        ended_s = time.time() + len(past) - (_OLD_S if len(past) <= old else _YOUNG_S)
        at = tree.At(len(nodes), round(1000 * ended_s), 0)
        tree.apply(nodes, tree.perform(nodes, Create(path, data.encode(), None, 0), at)[1])

    for path in (*paths.ROOTS, *map(paths.history_page, range(count // PAGE))) if count else ():
        add(path)
    (shared / "results").mkdir()
    for number in range(count - choose.randint(0, 1)):
        job_id, name = str(uuid.uuid4()), f"old-{number}"
        one = {"id": job_id, "name": name, "number": number, "page": number // PAGE}
        ids = [] if number < PAGE < old else [job_id]
        past.append(Expected(name, "past", b"", job_id.encode(), None, "", ids, "stored"))
        if number >= old:
            (shared / "results" / f"{job_id}.2.1.json").write_text(job_id)
        for path, data in records.items():
            add(path % one, data % one)
    for file in (*(shared / "results").iterdir(), shared / "results"):
        fsync(file)
    if past:
        stage.ensemble.lose_history(nodes, len(nodes))
    return past


WORKERS = 5
UPLOADS = 6
_MIN_NODES = (1, 3, 5)
# For so long the nemesis goes on when everything was uploaded, at most, in virtual seconds.
_GOES_ON_S = 20.0
# Virtual seconds until all is whole again, until all jobs have ended, and until nothing is left that should
# go. Workers sweep their disks once in a minute, give or take a quarter.
_WHOLE_S, _END_S, _CLEAN_S, _LOOK_S = 120.0, 300.0, 200.0, 4.0


class World:
    """Five workers, brought up until all is whole, and who uses them."""

    def __init__(self, stage: SimulatedStage, root: Path) -> None:
        self.stage, self.root = stage, root
        choose = stage.chance("cast")
        min_nodes = choose.choice(_MIN_NODES)
        (root / "shared").mkdir()
        self.hosts = [Host(stage, number, root, min_nodes) for number in range(1, WORKERS + 1)]
        past = found(stage, root / "shared")
        self.judge = LogJudge(stage.ensemble, self.hosts, [one for upload in past for one in upload.ids])
        self.judge.on_claim.append(self._claimed)
        self.service = WorkerService(stage, self.hosts, min_nodes)
        for host in self.hosts:
            host.on_stored, host.on_refused = self.judge.answered, self.service.refused
            host.start()
        until(partial(_is_whole, stage), _WHOLE_S, 1.0)
        count = stage.at_most(choose.randint(1, 3), stage.script.clients)
        self.users = [Uploader(stage, self.hosts, f"user{one}", self.judge) for one in range(1, count + 1)]
        self.users[0].uploads += past[-UPLOADS:]
        self.publisher = Publisher(stage)

    def _claimed(self, task: str, name: str) -> None:
        if (number := name.rpartition("-")[2]).isdecimal():
            eventlet.spawn(self.stage.moments.now, Moment.CLAIMED, int(number))


def play(script: Script, beside: Callable[[World], Any] = lambda world: None) -> Played:
    """``beside``: starts what else is to happen while users upload; returns its green thread, if any."""
    gc.disable()  # a dead process' green threads must not be unwound, and a run is short
    add_jobs()
    with scratch_folder() as root:
        return _played(script, root, beside)


def add_jobs() -> None:
    folder = str(Path(__file__).parents[1] / "jobs")
    if folder not in jobs.__path__:
        jobs.__path__.append(folder)


def _played(script: Script, root: Path, beside: Callable[[World], Any]) -> Played:
    stage = SimulatedStage(script)
    world = World(stage, root)
    more = beside(world)
    shutil.copyfile = partial(copy_slowly, world.judge.half_written)  # type: ignore[assignment]
    if world.judge.releases == 1:  # else workers leave tasks to those of another
        stage.ensemble.listeners.append(world.service.heard)
    harm = WorkerNemesis(stage, world.hosts, root / "shared")
    world.judge.on_claim += [one.claimed for one in harm.all if isinstance(one, WorkerAmbush)]
    uploads = stage.at_most(stage.chance("uploads").randint(2, UPLOADS), script.operations)
    shares = [len(range(number, uploads, len(world.users))) for number in range(len(world.users))]
    publishing = eventlet.spawn(world.publisher.act)
    for thread in [eventlet.spawn(user.act, share) for user, share in zip(world.users, shares, strict=True)]:
        thread.wait()
    if more is not None:
        more.wait()
    publishing.kill()
    eventlet.sleep(stage.choose.uniform(0.0, _GOES_ON_S))
    harm.stop()
    return stage.played(_verdicts(world), len(world.users))


# -- the end --


def _ended(world: World) -> dict[str, list[Violation]]:
    """All is whole again: wait for the jobs and for the cleaning up; then audit. By judge."""
    judge, stage = world.judge, world.stage
    if judge.violations:  # all that follows would take its time, and change nothing
        return {"the store's log": judge.violations}
    uploads = [upload for user in world.users for upload in user.uploads]
    whole = until(partial(_is_whole, stage), _WHOLE_S, 1.0)
    until(lambda: not judge.unfinished(), _END_S, 1.0)
    until(lambda: not any(left_in_the_store(stage.ensemble, WORKERS).values()), _CLEAN_S, _LOOK_S)
    left = left_in_the_store(stage.ensemble, WORKERS)  # by who leads, and not by its successor
    # As from a master that died between its copy and the publication.
    (world.root / "shared" / "uploads" / f"{uuid.uuid4()}.{'0' * 64}").write_bytes(b"of no job")
    whole = change_master(world) and whole
    until(lambda: not any(_left(world).values()) and _has_converged(world), _CLEAN_S, _LOOK_S)
    # Of this moment: whoever comes back late has two seats for a while.
    left |= {kind: found for kind, found in _left(world).items() if found}
    for user in world.users:
        for upload in user.uploads:
            until(partial(user.look, upload), _END_S, 1.0)
    _observe(world)
    ends = [Violation("every job ends", f"{judge.manifests[one].name} has not") for one in judge.unfinished()]
    ends += judge.of_list(until(world.users[0].listed, _END_S, 1.0) if judge.ended else [], judge.ended)
    if not whole:
        ends.append(Violation("five workers come back, with copies on two machines", "not in time"))
    return {
        "the store's log": judge.violations,
        "no task lies idle": world.service.violations,
        "the users' answers": list(of_users(uploads, judge)),
        "the end": ends,
        "what is left": list(audit.of_leftovers(left)),
    }


def _is_whole(stage: SimulatedStage) -> bool:
    """Every worker is there with a slot and a seat, and one leads with a backup on another machine."""
    nodes = stage.ensemble.nodes
    slots = map(nodes.get, map(paths.host, range(1, WORKERS + 1)))
    if len({slot.owner for slot in slots if slot is not None}) != WORKERS:
        return False
    counted = (paths.NODES, paths.ELECTION)
    if not all(path in nodes and len(nodes[path].children) == WORKERS for path in counted):
        return False
    seats = stage.epoch.primary_seat, stage.epoch.backup_seat
    return None not in seats and len({machine_of(str(seat)) for seat in seats}) == 2


def change_master(world: World) -> bool:
    """The master ends and comes back: its successor removes what is no job's. Says whether all is whole."""
    until(lambda: any(host.leads for host in world.hosts), _WHOLE_S, 1.0)
    for master in [host for host in world.hosts if host.leads][:1]:
        master.end(30.0)
        master.start()
    return until(partial(_is_whole, world.stage), _WHOLE_S, 1.0)


def _left(world: World) -> dict[str, list[str]]:
    return leftovers(world.stage.ensemble, world.root, WORKERS)


def _has_converged(world: World) -> bool:
    latest = world.stage.ensemble.nodes[paths.CONFIG].mzxid
    lives = [host.life for host in world.hosts if host.worker is not None]
    return all(life is not None and life.config.copy.mzxid == latest for life in lives)


def _observe(world: World) -> None:
    for host in world.hosts:
        copy = host.life.config.copy if host.life is not None else None
        value = dict(copy.value or {}).get("chunk_size") if copy is not None else None
        world.stage.recorder.observe(host.name, "chunk_size", value, (copy.mzxid if copy else -1, ""))  # type: ignore[arg-type]


def _verdicts(world: World) -> Iterator[tuple[str, Verdict]]:
    yield "what chaos audits", Verdict("held", "nothing was lost, nothing done twice, nothing left")
    for judge, violations in _ended(world).items():
        yield from ((judge, violated(str(one).replace(f"{world.root}/", ""))) for one in violations)
    history = world.stage.recorder.history().operations
    published = replicas.converged(History.of(one for one in history if one.key == "chunk_size"))
    if published.outcome == "violated":  # some copy doesn't hold the last value
        yield "the copies of the configuration", published
