"""In these scenarios the own disk of the primary or the backup keeps failing.

The seed chooses the error: the disk is full, over its quota, read-only or broken.
"""

import errno
from collections.abc import Callable, Collection
from itertools import count
from pathlib import Path

import eventlet

from app.mapreduce.uploads import Spool
from proof.simulation.fault_schedules import check
from proof.simulation.fault_schedules.cluster import Cluster, rows
from proof.simulation.harness import SimulationHarness
from proof.simulation.workloads.worker_process import WorkerHost

_ERRORS = (errno.ENOSPC, errno.EDQUOT, errno.EROFS, errno.EIO)
_GUARANTEE = "healthy workers replace one whose disk fails"
# In virtual seconds: the time in which the pair must be repaired, and the pause between two uploads.
_REPAIR_S, _PAUSE_S = 60.0, 5.0
_keys = (f"new-{number}" for number in count())


def _fail_disks(
    stage: SimulationHarness, cluster: Cluster, hosts: Collection[WorkerHost]
) -> Callable[[], None]:
    """Make every write to these workers' disks fail, and return a function that ends the fault."""
    disks = {host.disk for host in hosts}
    return cluster.fail_writes(stage.choose.choice(_ERRORS), lambda path: not disks.isdisjoint(path.parents))


def _check_accepts_uploads(stage: SimulationHarness, cluster: Cluster) -> None:
    """Check that one of the uploads in the next ``_REPAIR_S`` is accepted, and that its job finishes."""
    statuses, began_s = [], stage.hub.now_s
    while (answer := cluster.send(next(_keys), rows(1))).status != 200:
        statuses.append(answer.status)
        check(stage.hub.now_s - began_s < _REPAIR_S, _GUARANTEE, f"the uploads got the statuses {statuses}")
        eventlet.sleep(_PAUSE_S)
    cluster.check_finishes(answer.json["job_id"])


def _fails_during_a_job(
    stage: SimulationHarness, root: Path, choose: Callable[[Cluster], Collection[WorkerHost]]
) -> None:
    cluster = Cluster(stage, root)
    job_id = cluster.upload("long", rows(30))
    _fail_disks(stage, cluster, choose(cluster))
    _check_accepts_uploads(stage, cluster)
    cluster.check_finishes(job_id)


def failing_backup(stage: SimulationHarness, root: Path) -> None:
    """The backup's disk fails while three healthy workers stand by."""
    _fails_during_a_job(stage, root, lambda cluster: [cluster.backup])


def failing_primary(stage: SimulationHarness, root: Path) -> None:
    """The primary's disk fails while three healthy workers stand by."""
    _fails_during_a_job(stage, root, lambda cluster: [cluster.primary])


def failing_machine(stage: SimulationHarness, root: Path) -> None:
    """Every disk on the machine of the primary or of the backup fails."""

    def on_one_machine(cluster: Cluster) -> list[WorkerHost]:
        machine = stage.choose.randrange(2)
        return [host for host in cluster.hosts.values() if host.number % 2 == machine]

    _fails_during_a_job(stage, root, on_one_machine)


def failing_backup_promoted(stage: SimulationHarness, root: Path) -> None:
    """The backup's disk fails while no upload arrives, and then the primary's pod is replaced."""
    cluster = Cluster(stage, root)
    _fail_disks(stage, cluster, [cluster.backup])
    cluster.replace_pod(cluster.primary)
    eventlet.sleep(_REPAIR_S)
    status = cluster.send(next(_keys), rows(1)).status
    check(status == 200, _GUARANTEE, f"the first upload, {_REPAIR_S:g} s later, got status {status}")


def nearly_full_primary(stage: SimulationHarness, root: Path) -> None:
    """The primary's disk has room for a small file, but not for an upload."""
    cluster = Cluster(stage, root)
    full, real_finish = cluster.primary.disk, Spool.finish

    def finish(self: Spool) -> None:
        if full in self.path.parents:
            raise OSError(errno.ENOSPC, "No space left on device")
        real_finish(self)

    stage.record_fault("damage", "nearly full")
    setattr(Spool, real_finish.__name__, finish)
    _check_accepts_uploads(stage, cluster)


def all_disks_failing(stage: SimulationHarness, root: Path) -> None:
    """Every worker's disk fails for some minutes. Then the disks of two workers without a role recover."""
    cluster = Cluster(stage, root)
    job_id = cluster.upload("long", rows(30))
    heal = {host: _fail_disks(stage, cluster, [host]) for host in cluster.hosts.values()}
    cluster.send(next(_keys), rows(1))
    eventlet.sleep(2 * _REPAIR_S)
    primary_seat = stage.epoch.primary_seat
    cluster.send(next(_keys), rows(1))
    eventlet.sleep(_REPAIR_S)
    guarantee = "the master stays if no healthy worker can replace it"
    check(stage.epoch.primary_seat == primary_seat, guarantee, "the master still changes after two minutes")
    cluster.check_finishes(job_id)
    for host in stage.choose.sample(cluster.spare, 2):
        heal[host]()
    _check_accepts_uploads(stage, cluster)
