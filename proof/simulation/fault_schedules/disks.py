"""In these scenarios a disk or the shared volume fails while an acknowledged job is running."""

import errno
from pathlib import Path
from typing import Any

import eventlet

from app.cluster.election import holder
from app.errors import Busy
from app.mapreduce.master.resources import MasterResources
from app.zookeeper import paths
from lab.simulated.replicated_log import LogEntry
from proof.polling import until
from proof.simulation.fault_schedules import check, require
from proof.simulation.fault_schedules.cluster import RECOVERY_S, Cluster, rows
from proof.simulation.harness import SimulationHarness

# The job takes 160 s, so it outlasts the replacement of two pods.
_LONG_JOB = rows(200)


def _start_job(cluster: Cluster, data: bytes) -> str:
    """Upload a job and let its first task read the input. An earlier fault would be noticed and repaired."""
    job_id = cluster.upload("long", data)
    eventlet.sleep(2.0)
    return job_id


def unreadable_upload(stage: SimulationHarness, root: Path) -> None:
    """Reading one shared upload fails with EIO, and then the backup is replaced."""
    cluster = Cluster(stage, root)
    job_id = _start_job(cluster, _LONG_JOB)
    # The fault belongs to the inode, as a bad sector does: a new file of the same name can be read.
    bad_inode = root / "bad inode"
    bad_inode.hardlink_to(cluster.shared_upload(job_id))
    cluster.fail_files(errno.EIO, lambda path: path.exists() and path.samefile(bad_inode))
    cluster.replace_backup()
    cluster.check_finishes(job_id)


def lost_upload(stage: SimulationHarness, root: Path) -> None:
    """The shared upload is lost. The backup is replaced, and the primary once the cluster is healthy."""
    cluster = Cluster(stage, root)
    job_id = _start_job(cluster, _LONG_JOB)
    stage.record_fault("damage", "lose")
    cluster.shared_upload(job_id).unlink()
    cluster.replace_backup()
    check(
        cluster.copies(cluster.backup, job_id),
        "a new backup has every upload that the primary has",
        f"{cluster.backup.name} became the backup without the upload",
    )
    cluster.wait_until_healthy()
    cluster.replace_pod(cluster.primary)
    cluster.check_finishes(job_id)


def late_upload(stage: SimulationHarness, root: Path) -> None:
    """The shared upload is missing and cannot be restored until after a new backup has joined."""
    cluster = Cluster(stage, root)
    job_id = _start_job(cluster, rows(2000))
    shared = cluster.shared_upload(job_id)
    shared.unlink()
    heal = cluster.fail_files(errno.ENOSPC, lambda path: path.parent == shared.parent and path != shared)
    cluster.replace_backup()
    cluster.wait_until_healthy()
    eventlet.sleep(stage.choose.uniform(5.0, 60.0))
    heal()
    fetched = until(lambda: cluster.copies(cluster.backup, job_id), RECOVERY_S, 2.0)
    require(not cluster.has_ended(job_id), "the job ended before the backup needed its upload")
    evidence = f"{cluster.backup.name} lacks the upload {RECOVERY_S:g} s after the volume was repaired"
    check(fetched, "a backup fetches the uploads that it lacks", evidence)


def primary_without_upload(stage: SimulationHarness, root: Path) -> None:
    """The backup restarts without its copy, and takes over while no copy of the upload can be read."""
    cluster = Cluster(stage, root)
    job_id = _start_job(cluster, rows(2000))
    successor = cluster.backup
    heal = cluster.fail_files(errno.EIO, lambda path: path.name.startswith(job_id))
    for copy in sorted(successor.disk.glob(f"*/{job_id}.*")):
        copy.unlink()
    cluster.crash(successor)
    for host in (*cluster.spare, cluster.primary):
        cluster.crash(host)
    eventlet.sleep(2 * stage.session_s + 5.0)
    successor.start()
    until(lambda: successor.leads, RECOVERY_S, 0.5)
    cluster.start()
    require(cluster.primary is successor and not cluster.copies(successor, job_id), "the primary has a copy")
    heal()
    fetched = until(lambda: cluster.has_intact_copy(successor, job_id), RECOVERY_S, 2.0)
    evidence = f"{successor.name} lacks the upload {RECOVERY_S:g} s after the volume was repaired"
    check(fetched, "a primary fetches the uploads that it lacks", evidence)


def altered_before_the_split(stage: SimulationHarness, root: Path) -> None:
    """The job process is too busy to split an upload on arrival, and the shared copy changes before it does.

    The pieces' checksums would describe the altered bytes, so no task could notice the damage.
    """
    cluster, real_cut = Cluster(stage, root), MasterResources.cut
    altered: list[str] = []

    def cut_after_the_commit(resources: MasterResources, job_id: str, *arguments: Any) -> Any:
        if paths.outcome(job_id) not in stage.ensemble.nodes:
            raise Busy("the job process is busy", 1)
        return real_cut(resources, job_id, *arguments)

    def alter_on_commit(entry: LogEntry) -> None:
        for shared in sorted((cluster.shared / "uploads").iterdir()):
            job_id = shared.name.partition(".")[0]
            if any(change.path == paths.outcome(job_id) for change in entry.changes) and not altered:
                altered.append(job_id)
                stage.record_fault("damage", "alter")
                shared.write_bytes(shared.read_bytes().replace(b".", b"x"))

    setattr(MasterResources, real_cut.__name__, cut_after_the_commit)
    stage.ensemble.listeners.append(alter_on_commit)
    job_id = cluster.upload("short", rows(5))
    require(altered, "the shared copy was not altered")
    cluster.check_finishes(job_id)


def resent_upload(stage: SimulationHarness, root: Path) -> None:
    """Every copy of an upload is lost, and the client sends the upload again under its key."""
    cluster = Cluster(stage, root)
    job_id = _start_job(cluster, _LONG_JOB)
    stage.record_fault("damage", "lose")
    for copy in sorted(root.glob(f"*/uploads/{job_id}.*")):
        copy.unlink()
    eventlet.sleep(stage.choose.uniform(0.0, 20.0))
    cluster.upload("long", _LONG_JOB)
    cluster.check_finishes(job_id)


def full_disk(stage: SimulationHarness, root: Path) -> None:
    """The backup is lost, and the disks of the workers that are next in line are full."""
    cluster = Cluster(stage, root)
    job_id = _start_job(cluster, rows(500))
    seats = sorted(stage.ensemble.nodes[paths.ELECTION].children, key=lambda seat: seat[-10:])
    pair = (stage.epoch.primary_seat, stage.epoch.backup_seat)
    waiting = [cluster.hosts[holder(seat)] for seat in seats if seat not in pair]
    # The first in line, and the first on another machine than the primary's, who is preferred.
    elsewhere = [host for host in waiting if host.number % 2 != cluster.primary.number % 2]
    full = [host.disk for host in waiting[:1] + elsewhere[:1]]
    heal = cluster.fail_files(
        errno.ENOSPC, lambda path: path.suffix == ".part" and any(disk in path.parents for disk in full)
    )
    cluster.replace_backup()
    heal()
    cluster.check_finishes(job_id)
