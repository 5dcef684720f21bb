"""In these scenarios many jobs or records accumulate. The retention constants are the real ones."""

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path

import eventlet

from app.cluster import election
from app.consistency.engine.fencing import NO_EPOCH
from app.consistency.engine.transactions import EXPIRE_EVERY, KEEP_LAST, KEEP_S, Digest, Outcome, job_id_for
from app.harness.operation_recording import OPERATION_ERRORS, recorded_write
from app.zookeeper import client as zk, paths
from lab.simulated.replicated_log import LogEntry
from proof.polling import until
from proof.simulation.fault_schedules import check, require
from proof.simulation.fault_schedules.cluster import RECOVERY_S, Cluster, rows
from proof.simulation.harness import SimulationHarness
from proof.simulation.workloads.primary_backup_participants import Members

# The master runs ten jobs at once, so most of these wait.
_JOBS = 30
_BATCH = 100
_TIMEOUT_S = 60.0


def _add_aborted_records(stage: SimulationHarness, count: int) -> list[str]:
    """Write the records of aborted transactions directly, which is much faster than uploading them."""
    client = stage.connect(stage.line(), _TIMEOUT_S)
    job_ids = [job_id_for(f"aborted-{number}") for number in range(count)]
    outcome = Outcome.of("aborted", NO_EPOCH, Digest.of(b"")).to_bytes()
    for first in range(0, count, _BATCH):
        transaction = client.transaction()
        for job_id in job_ids[first : first + _BATCH]:
            transaction.create(paths.job(job_id), b"")
            transaction.create(paths.outcome(job_id), outcome)
        zk.commit(transaction, zk.Deadline(_TIMEOUT_S))
    return job_ids


def _without_record(stage: SimulationHarness, job_ids: list[str]) -> int:
    nodes = stage.ensemble.nodes
    return sum(paths.job(job_id) not in nodes and paths.ended(job_id) not in nodes for job_id in job_ids)


def _discard_result(call: Callable[[], object]) -> None:
    call()


def old_waiting_jobs(stage: SimulationHarness, root: Path) -> None:
    """Jobs wait through an outage of over an hour, and the retention sweep finds over a thousand records."""
    cluster = Cluster(stage, root)
    waiting = [cluster.upload(f"old-{number}", rows(400)) for number in range(2 * _JOBS)]
    for host in cluster.hosts.values():
        cluster.crash(host)
    eventlet.sleep(KEEP_S + 100.0)
    cluster.start()
    for number in range(EXPIRE_EVERY):
        if number == EXPIRE_EVERY - 1:  # the next decision starts the sweep
            _add_aborted_records(stage, KEEP_LAST)
            eventlet.sleep(5.0)
        cluster.send(f"new-{number}", rows(1))
    eventlet.sleep(5.0)
    lost = _without_record(stage, waiting)
    check(not lost, "an acknowledged job is kept", f"{lost} waiting jobs are neither in /jobs nor in /ended")


def many_recent_records(stage: SimulationHarness, root: Path) -> None:
    """The retention sweep of a primary finds over a thousand records, all younger than an hour."""
    election.create_election_znodes(stage.connect(stage.line(), _TIMEOUT_S), zk.Deadline(_TIMEOUT_S))
    members = Members(stage)
    require(until(members.whole, RECOVERY_S, 0.5), "no primary and backup were elected")
    recent = _add_aborted_records(stage, KEEP_LAST)
    eventlet.sleep(stage.choose.uniform(0.1, 0.2) * KEEP_S)
    life, primary = members.leading()[0]
    for number in range(EXPIRE_EVERY):
        key = f"new-{number}"
        submit = partial(life.ask, _TIMEOUT_S, primary.submit, job_id_for(key), key.encode())
        with suppress(*OPERATION_ERRORS):  # an abort is a decision, too
            recorded_write(stage.recorder, "client", key, key, partial(_discard_result, submit))
    lost = _without_record(stage, recent)
    check(not lost, "a decision is kept for an hour", f"{lost} records were deleted within an hour")


def hand_over(stage: SimulationHarness, root: Path) -> None:
    """The master shuts down in an orderly way while most jobs are waiting for their turn."""
    cluster = Cluster(stage, root)
    for number in range(_JOBS):
        cluster.upload(f"key-{number}", rows(400))
    nodes, master = stage.ensemble.nodes, cluster.primary
    running = len(nodes[paths.BOARD].children)
    require(running < _JOBS, "no job is waiting")
    session, started = master.session, list[str]()

    def note_offers(entry: LogEntry) -> None:
        if entry.session == session:
            created = (change.path for change in entry.changes if change.kind == "created")
            started.extend(path for path in created if path.startswith(f"{paths.BOARD}/"))

    eventlet.sleep(2.0)
    stage.ensemble.listeners.append(note_offers)
    stage.record_fault("crash", master.name)
    master.end(30.0)
    eventlet.sleep(2.0)
    check(not started, "a stopping master starts no job", f"it started {len(started)} waiting jobs")
