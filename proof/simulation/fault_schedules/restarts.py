"""In these scenarios an upgrade changes a job's code while requests for the old plan are still in flight.

The backup has the new code, and takes over from a master with the old code. The job must then restart, and
its result must come from the new code only.
"""

from collections import Counter
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import eventlet
from eventlet import hubs

from app import jobs
from app.consistency.eventual import publish
from app.jobs.job import Buffer
from app.mapreduce import job_code
from app.mapreduce.claims import Claim, Claims
from app.mapreduce.reduced_value import ReducedValue
from app.zookeeper import paths
from proof.polling import until
from proof.simulation.fault_schedules import check, require
from proof.simulation.fault_schedules.cluster import RECOVERY_S, Cluster, rows
from proof.simulation.harness import SimulationHarness
from proof.simulation.workloads.worker_process import WorkerHost

# Requests are held back for at most _HELD_S, so that their session outlives the delay.
_SESSION_S, _HELD_S = 10.0, 4.0
_TICK_S = 0.001
_TASKS = 12


class _Upgrade:
    """A cluster in which only the backup has the new code of the job ``seals``.

    Each step of the job writes the word "old" or "new" into the result, according to the code that ran it.

    Attributes:
        cluster: The workers.
        master: The master at the beginning, which has the old code.
        successor: Its backup, which has the new code.
        worker: Another worker with the old code.
        on_step: Called with "gather", "reduce" or "seal" at the end of that step, in the worker's process.
    """

    def __init__(self, stage: SimulationHarness, root: Path, task_s: float) -> None:
        self._stage, self._task_s = stage, task_s
        stage.session_s = _SESSION_S
        self.cluster = cluster = Cluster(stage, root)
        self.master, self.successor = cluster.primary, cluster.backup
        self.worker = stage.choose.choice(cluster.spare)
        self.on_step: Callable[[str], object] = lambda step: None
        self._job_id = ""
        self._has_struck = False
        digests = job_code.module_digests

        def release_digests(found: job_code.SourceFiles) -> dict[str, str]:
            return {name: f"{self._code()} {digest}" for name, digest in digests(found).items()}

        setattr(job_code, digests.__name__, release_digests)
        job: Any = jobs.find("seals")
        job.map, job.reduce, job.finish = self._map, self._reduce, self._finish
        publish(stage.connect(stage.line(), 60.0), {"chunk_size": 1}, timeout_s=30.0)
        eventlet.sleep(2.0)

    def _code(self) -> str:
        return "new" if hubs.get_hub().acting is self.successor.process else "old"

    def _map(self, phase: str, piece: Buffer, given: Buffer, about: object) -> bytes:
        eventlet.sleep(self._task_s)
        self.on_step(phase)
        return b" ".join(sorted({self._code().encode(), *bytes(given).split()}))

    def _reduce(self, results: Iterable[Buffer], about: object) -> bytes:
        self.on_step("reduce")
        return b" ".join([self._code().encode(), *map(bytes, results)])

    def _finish(self, given: Buffer, results: Iterable[Buffer], about: object, out: Path) -> None:
        out.write_bytes(b" ".join([self._code().encode(), bytes(given), *map(bytes, results)]))

    def strikes(self, host: WorkerHost) -> bool:
        """Return True the first time that this is called in the process of ``host``."""
        if self._has_struck or hubs.get_hub().acting is not host.process:
            return False
        self._has_struck = True
        return True

    def hold_requests(self, host: WorkerHost) -> None:
        """Hold back the requests of a worker, until its link is healed or ``_HELD_S`` has passed."""
        self._stage.record_fault("cut", host.name)
        host.line.cut(replies=False)
        eventlet.spawn_after(_HELD_S, host.line.heal)

    def start_job(self, tasks: int = _TASKS) -> None:
        """Upload a job with this many tasks in each phase."""
        self._job_id = self.cluster.upload("long", rows(tasks))

    def wait_for_strike(self) -> None:
        """Wait until :meth:`strikes` has returned True, or the job has ended without that."""
        until(lambda: self._has_struck or self.cluster.has_ended(self._job_id), RECOVERY_S, _TICK_S)

    def hand_over(self) -> None:
        """Begin the orderly shutdown of the old master."""
        self._stage.record_fault("crash", self.master.name)
        eventlet.spawn(self.master.end, 30.0)

    def wait_until_rewritten(self, path_of: Callable[[str], str], limit_s: float = _HELD_S) -> None:
        """Wait until the znode that ``path_of`` names for the job has been written or created again."""
        nodes, path = self._stage.ensemble.nodes, path_of(self._job_id)
        before = nodes[path].mzxid if path in nodes else None
        until(lambda: path in nodes and nodes[path].mzxid != before, limit_s, 5 * _TICK_S)

    def check_result(self) -> None:
        """Check that the job ends with a result from one version of its code."""
        cluster, job_id = self.cluster, self._job_id
        ended = until(lambda: paths.ended(job_id) in self._stage.ensemble.nodes, RECOVERY_S, 0.5)
        check(ended, "an acknowledged job finishes", f"the job has not ended after {RECOVERY_S:g} s")
        result = cluster.get(cluster.get(f"/jobs/{job_id}").json["download"] or "/download/none")
        require(result.status == 200, f"the download got status {result.status}")
        counts = Counter(result.body.decode().split())
        evidence = f"the result has {counts['new']} parts from the new code and {counts['old']} from the old"
        check(len(counts) == 1, "a result comes from one version of the code", evidence)


def _reduced_value(job_id: str) -> str:
    return paths.object_root(paths.matrix(job_id))


def late_claim(stage: SimulationHarness, root: Path) -> None:
    """The reads of a claim for the old offer arrive after the tasks have got new fencing tokens."""
    upgrade, real_claim = _Upgrade(stage, root, task_s=0.3), Claims.claim

    def claim(self: Claims, phase: str, index: int, *, is_first: bool) -> Claim | None:
        if not is_first and upgrade.strikes(upgrade.worker):
            upgrade.hold_requests(upgrade.worker)
        return real_claim(self, phase, index, is_first=is_first)

    setattr(Claims, real_claim.__name__, claim)
    upgrade.start_job(3 * _TASKS)
    upgrade.wait_for_strike()
    upgrade.hand_over()
    upgrade.wait_until_rewritten(paths.plan)
    upgrade.worker.line.heal()
    upgrade.check_result()


def result_during_reset(stage: SimulationHarness, root: Path) -> None:
    """A worker replaces its lock with its result while the new master is listing the znodes to delete."""
    upgrade = _Upgrade(stage, root, task_s=0.3)
    worker, session = upgrade.worker, upgrade.successor.worker_session
    assert session is not None  # the cluster is healthy
    list_children, listed = session.client.get_children_async, set[str]()

    def list_late(path: str, *more: Any, **options: Any) -> Any:
        lock = stage.ensemble.nodes.get(path)
        if path.endswith("/lock") and lock is not None and lock.owner == worker.session:
            if path in listed:  # the master lists the tasks once to find them, and again to clear them
                worker.line.heal()
                until(lambda: path not in stage.ensemble.nodes, 1.0, _TICK_S)
            listed.add(path)
        return list_children(path, *more, **options)

    def on_step(step: str) -> None:
        if upgrade.strikes(worker):
            upgrade.hold_requests(worker)

    upgrade.on_step = on_step
    setattr(session.client, list_children.__name__, list_late)
    upgrade.start_job()
    upgrade.wait_for_strike()
    upgrade.hand_over()
    upgrade.check_result()


def late_reduced_value(stage: SimulationHarness, root: Path) -> None:
    """The old master's write of the reduced value is held back until its successor has written its own."""
    upgrade = _Upgrade(stage, root, task_s=0.3)

    def on_step(step: str) -> None:
        if step == "reduce" and upgrade.strikes(upgrade.master):
            stage.record_fault("cut", upgrade.master.name)
            upgrade.master.line.cut(replies=False)

    upgrade.on_step = on_step
    upgrade.start_job()
    upgrade.wait_for_strike()
    upgrade.wait_until_rewritten(_reduced_value, RECOVERY_S)
    upgrade.master.line.heal()
    upgrade.check_result()


def late_read(stage: SimulationHarness, root: Path) -> None:
    """A worker's read of the old reduced value is held back until the new value has been written."""
    upgrade, real_read = _Upgrade(stage, root, task_s=0.05), ReducedValue.read

    def read(self: ReducedValue) -> Any:
        if upgrade.strikes(upgrade.worker):
            upgrade.hold_requests(upgrade.worker)
        return real_read(self)

    setattr(ReducedValue, real_read.__name__, read)
    upgrade.start_job()
    upgrade.wait_for_strike()
    upgrade.hand_over()
    upgrade.wait_until_rewritten(_reduced_value)
    upgrade.worker.line.heal()
    upgrade.check_result()


def restart_of_many_tasks(stage: SimulationHarness, root: Path) -> None:
    """The tasks are too many to be reset in one transaction. In half of the runs, one link is slow."""
    upgrade = _Upgrade(stage, root, task_s=0.05)
    if stage.choose.random() < 0.5:
        stage.record_fault("slow", upgrade.worker.name)
        upgrade.worker.line.slow(0.2)
    upgrade.start_job(210)
    eventlet.sleep(stage.choose.uniform(0.2, 1.0))
    upgrade.hand_over()
    upgrade.check_result()
