"""In these scenarios an upload or a task is attempted twice."""

import errno
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import eventlet
from eventlet import hubs

from app import jobs
from app.consistency.eventual import publish
from app.mapreduce.uploads import MAX_CONCURRENT_UPLOADS, UploadDisk
from app.zookeeper import paths
from lab.simulated.clock import acting
from proof.polling import until
from proof.simulation.fault_schedules import check, require
from proof.simulation.fault_schedules.cluster import RECOVERY_S, Cluster, rows
from proof.simulation.harness import SimulationHarness

_ROUNDS = 6
_RETRY_REPORTS = "a retry reports the stored upload"
# Longer than the time between two sweeps of a worker's disk, in seconds.
_SWEPT_S = 100.0


def retry_with_too_few_workers(stage: SimulationHarness, root: Path) -> None:
    """A stored upload is sent again while fewer than MIN_NODES workers are alive."""
    cluster = Cluster(stage, root, min_nodes=5)
    job_id = cluster.upload("long", rows(100))
    cluster.crash(stage.choose.choice(cluster.spare))
    eventlet.sleep(2 * stage.session_s + 5.0)
    status = cluster.send("long", rows(100)).status
    check(status == 200, _RETRY_REPORTS, f"the retry got status {status}")
    cluster.check_finishes(job_id)


def retry_of_an_ended_job(stage: SimulationHarness, root: Path) -> None:
    """An upload whose job has ended is sent again while fewer than MIN_NODES workers are alive."""
    cluster = Cluster(stage, root, min_nodes=5)
    cluster.check_finishes(cluster.upload("short", rows(1)))
    cluster.crash(stage.choose.choice(cluster.spare))
    eventlet.sleep(2 * stage.session_s + 5.0)
    status = cluster.send("short", rows(1)).status
    check(status == 200, _RETRY_REPORTS, f"the retry got status {status}")


def retry_at_the_admission_limit(stage: SimulationHarness, root: Path) -> None:
    """A stored upload is sent again while the uploads of running jobs leave no room for another one."""
    cluster = Cluster(stage, root)
    data = rows(56_000)  # 0.85 times the size limit
    for number in range(MAX_CONCURRENT_UPLOADS):
        cluster.upload(f"key-{number}", data)
    status = cluster.send("key-0", data).status
    check(status == 200, _RETRY_REPORTS, f"the retry got status {status}")
    status = cluster.send("new", data).status
    check(status == 503, "the stored uploads are limited", f"one more upload got status {status}")


def _retry_after_damage(stage: SimulationHarness, root: Path, damage: Callable[[Path], object]) -> None:
    """Damage every copy of an upload, send the upload again, and check both disks of the pair."""
    cluster, data = Cluster(stage, root), rows(1500)
    job_id = cluster.upload("long", data)
    eventlet.sleep(2.0)
    stage.record_fault("damage", "every copy")
    for copy in sorted(root.glob(f"*/uploads/{job_id}.*")):
        damage(copy)
    cluster.upload("long", data)
    for host in (cluster.primary, cluster.backup):
        restored = until(partial(cluster.has_intact_copy, host, job_id), _SWEPT_S, 2.0)
        evidence = f"{host.name} lacks the upload {_SWEPT_S:g} s after the retry"
        check(restored, "a retry restores the copies on both disks", evidence)


def retry_restores_both_disks(stage: SimulationHarness, root: Path) -> None:
    """Every copy of an upload is deleted before the retry, in half of the runs with its manifest."""
    with_manifests = stage.choose.random() < 0.5

    def delete(copy: Path) -> None:
        manifests = copy.parents[1].glob(f"copies/{copy.stem}.*") if with_manifests else ()
        for file in (copy, *manifests):
            file.unlink()

    _retry_after_damage(stage, root, delete)


def retry_with_altered_copies(stage: SimulationHarness, root: Path) -> None:
    """Every copy of an upload has the right size but the wrong content before the retry."""
    _retry_after_damage(stage, root, lambda copy: copy.write_bytes(copy.read_bytes()[::-1]))


def retry_during_the_clean_up(stage: SimulationHarness, root: Path) -> None:
    """Retries overlap while their job ends, and one restores the copies after the job's clean-up."""
    cluster, real_restore = Cluster(stage, root), UploadDisk.restore
    job_id = cluster.upload("short", rows(5))

    def restore_slowly(*arguments: Any) -> None:
        until(lambda: paths.ended(job_id) in stage.ensemble.nodes, RECOVERY_S, 0.1)
        real_restore(*arguments)

    setattr(UploadDisk, real_restore.__name__, restore_slowly)
    for request in [eventlet.spawn(cluster.send, "short", rows(5)) for _ in range(3)]:
        request.wait()
    cluster.check_finishes(job_id)
    cluster.check_leaves_no_files()


def overlapping_retries(stage: SimulationHarness, root: Path) -> None:
    """Three requests with one key overlap, and one of them fails to write the shared copy."""
    cluster = Cluster(stage, root)
    for number in range(_ROUNDS):
        failures = iter([False] * (number % 2) + [True])
        heal = cluster.fail_files(
            errno.ENOSPC,
            lambda path, failures=failures: (  # type: ignore[misc]  # bound to this round
                path.parent == cluster.shared / "uploads" and path.suffix == ".part" and next(failures, False)
            ),
        )
        requests = [
            eventlet.spawn_after(stage.choose.uniform(0.0, 0.01), cluster.send, f"key-{number}", rows(40))
            for _ in range(3)
        ]
        answers = [request.wait() for request in requests]
        heal()
        guarantee = "a failed request does not affect its retry"
        stored = [answer.json["job_id"] for answer in answers if answer.status == 200]
        statuses = sorted(answer.status for answer in answers)
        check(len(stored) >= 2, guarantee, f"one write failed, but the statuses are {statuses}")
        for host in (cluster.primary, cluster.backup):
            check(cluster.copies(host, stored[0]), guarantee, f"{host.name} lacks the acknowledged upload")
    cluster.check_finishes(stored[0])
    cluster.check_leaves_no_files()


def rapid_second_attempt(stage: SimulationHarness, root: Path) -> None:
    """A worker's session expires as it finishes a task, so the task runs again within the same second."""
    cluster = Cluster(stage, root)
    publish(stage.connect(stage.line(), 60.0), {"chunk_size": 8}, timeout_s=30.0)
    eventlet.sleep(2.0)
    written: list[Path] = []
    expiries_left = expired = 0

    def note_write(path: Path, mode: str) -> None:
        if "r" not in mode and path.parent.parent == cluster.shared / "jobs":
            written.append(path)

    def expire_session() -> None:
        nonlocal expiries_left, expired
        host = next(host for host in cluster.hosts.values() if host.process is hubs.get_hub().acting)
        if expiries_left and not host.leads and host.session:
            expiries_left, expired = expiries_left - 1, expired + 1
            stage.record_fault("expire", host.name)
            with acting(None):
                eventlet.spawn(stage.ensemble.end_session, host.session)

    cluster.on_open.append(note_write)
    job: Any = jobs.find("seals")
    job.mapped.append(expire_session)
    for number in range(_ROUNDS):
        expiries_left = 1
        cluster.check_finishes(cluster.upload(f"key-{number}", rows(16, slowness=0)))
        twice = sorted({path.name for path in written if written.count(path) > 1})
        check(not twice, "each attempt writes its own file", f"two attempts wrote {', '.join(twice)}")
        cluster.start()
    require(expired, "no session expired during a task")
