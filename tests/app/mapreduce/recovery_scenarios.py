"""These scenarios inject storage faults into five simulated workers and return what happened.

Run one with ``python -m tests.app.mapreduce.recovery_scenarios NAME``. Each needs a process of its own,
because it switches to virtual time and may replace ``open``.
"""

import builtins
import errno
import io
import os
import shutil
import tempfile
import time
from contextlib import suppress
from pathlib import Path

import eventlet

from app.cluster.election import backup_position, holder, sorted_seats
from app.consistency.engine import transactions
from app.consistency.engine.versions import UNWRITTEN, Version, Versioned, encode
from app.consistency.primary_backup import Primary
from app.errors import Refused
from app.jobs.execution.calls import ComputedValue
from app.jobs.execution.checksummed_files import ByteSlice
from app.mapreduce.reduced_value import ReducedValue
from app.mapreduce.volume import Volume
from app.zookeeper import client as zk, paths
from proof.polling import until
from proof.simulation.harness import RunSpec, SimulationHarness
from proof.simulation.simulated_jobs import seals
from proof.simulation.workloads.worker_clients import MasterClient
from proof.simulation.workloads.worker_process import WorkerHost
from proof.simulation.workloads.worker_workload import add_jobs
from tests.proof.simulation.playing import answer


class Cluster:
    """Five simulated workers on two machines."""

    def __init__(self, folder, min_nodes=3):
        self.root = Path(tempfile.mkdtemp(dir=folder))
        (self.root / "shared").mkdir()
        self.stage = SimulationHarness(RunSpec("worker", 3))
        self.hosts = {f"worker-{n}": WorkerHost(self.stage, n, self.root, min_nodes) for n in range(1, 6)}
        self.service = MasterClient([*self.hosts.values()])
        self.start()

    def start(self):
        for host in self.hosts.values():
            host.start()
        eventlet.sleep(20)
        assert until(lambda: self.stage.epoch.backup is not None, 120, 0.5)

    def upload(self, key, rows=1):
        """Upload a job that takes 0.8 s for each row."""
        data = b"\0\xff\xff".ljust(seals.ROW_BYTES, b"-") * rows
        headers = {"Idempotency-Key": key}
        return self.service.ask("POST", "/upload", 20, file=(key, data, "seals"), headers=headers)[0]

    def long_job(self):
        job_id = self.upload("long", 150).json["job_id"]
        eventlet.sleep(1)
        return job_id, next((self.root / "shared/uploads").glob(f"{job_id}.*"))

    def final_state(self, job_id):
        until(lambda: paths.ended(job_id) in self.stage.ensemble.nodes, 3000, 2)
        return self.service.ask("GET", f"/jobs/{job_id}", 20)[0].json.get("state")

    def has_copy(self, name, job_id):
        return any(path.suffix != ".part" for path in (self.root / name / "uploads").glob(f"{job_id}.*"))

    def children(self, path):
        return list(self.stage.ensemble.nodes[path].children)

    def replace(self, name):
        """Replace a pod, which loses its disk. Return whether there is a new backup within a minute."""
        old_seat = self.stage.epoch.backup_seat
        self.hosts[name].crash()
        shutil.rmtree(self.hosts[name].disk)
        eventlet.spawn_after(12, self.hosts[name].start)
        return bool(until(lambda: self.stage.epoch.backup_seat not in (None, old_seat), 60, 0.2))

    def lose_all_copies(self, job_id):
        for path in self.root.glob(f"*/uploads/{job_id}.*"):
            path.unlink()


def fail_to_open(is_affected, number):
    """Make ``open`` raise the errno ``number`` for every path that ``is_affected`` accepts."""
    real_open = io.open

    def failing_open(file, *arguments, **keywords):
        if not isinstance(file, int) and is_affected(Path(file)):
            raise OSError(number, os.strerror(number))
        return real_open(file, *arguments, **keywords)

    io.open = builtins.open = failing_open


def make_unreadable(cluster, file):
    """Make reads of this inode fail. A new file under the same name can still be read."""
    link = cluster.root / "unreadable"
    os.link(file, link)
    fail_to_open(lambda path: path.exists() and path.samefile(link), errno.EIO)


def backlog(outage, folder):
    transactions.KEEP_LAST, transactions.KEEP_S, transactions.EXPIRE_EVERY = 4, 5.0, 2
    cluster = Cluster(folder)
    job_ids = [cluster.upload(f"early-{n}", 12).json["job_id"] for n in range(16)]
    if outage == "restart":
        for host in cluster.hosts.values():
            host.crash()
        eventlet.sleep(100)
        cluster.start()
    else:
        eventlet.sleep(6)
    job_ids += [cluster.upload(f"late-{n}").json["job_id"] for n in range(4)]
    return [cluster.final_state(job_id) for job_id in job_ids]


def damaged_shared_upload(damage, folder):
    cluster = Cluster(folder)
    job_id, shared = cluster.long_job()
    if damage == "missing":
        shared.unlink()
    elif damage == "altered":
        shared.write_bytes(shared.read_bytes()[::-1])
    else:
        make_unreadable(cluster, shared)
    has_backup = cluster.replace(cluster.stage.epoch.backup)
    has_copy = has_backup and cluster.has_copy(cluster.stage.epoch.backup, job_id)
    return [has_copy, cluster.upload("next").status, cluster.final_state(job_id)]


def pods_replaced_in_turn(folder):
    cluster = Cluster(folder)
    job_id, shared = cluster.long_job()
    shared.unlink()
    cluster.replace(cluster.stage.epoch.backup)
    cluster.replace(cluster.stage.epoch.primary)
    return cluster.final_state(job_id)


def role_taken_without_the_upload(role, folder):
    cluster = Cluster(folder)
    job_id, shared = cluster.long_job()
    data = shared.read_bytes()
    cluster.lose_all_copies(job_id)
    assert cluster.replace(getattr(cluster.stage.epoch, role))
    name = getattr(cluster.stage.epoch, role)
    eventlet.sleep(5)
    assert not cluster.has_copy(name, job_id)
    shared.write_bytes(data)
    return [bool(until(lambda: cluster.has_copy(name, job_id), 70, 0.5)), cluster.final_state(job_id)]


def lost_upload_sent_again(folder):
    cluster = Cluster(folder)
    job_id, _ = cluster.long_job()
    cluster.lose_all_copies(job_id)
    eventlet.sleep(30)
    return [cluster.upload("long", 150).status, cluster.final_state(job_id)]


def full_disk(where, folder):
    cluster = Cluster(folder)
    job_id, _ = cluster.long_job()
    seats = sorted_seats(cluster.children(paths.ELECTION))
    seats = (seats[0], *seats[2:])
    candidate = cluster.hosts[holder(seats[backup_position(seats)])]
    machine = [host for host in cluster.hosts.values() if host.number % 2 == candidate.number % 2]
    disks = {host.disk for host in (machine if where == "machine" else [candidate])}
    fail_to_open(lambda path: path.suffix == ".part" and not disks.isdisjoint(path.parents), errno.ENOSPC)
    cluster.replace(cluster.stage.epoch.backup)
    until(lambda: cluster.stage.epoch.backup is not None, 60, 0.5)
    eventlet.sleep(1)  # the leader has the new epoch before the master has read it
    return [cluster.upload("next").status, cluster.final_state(job_id)]


def retry_with_too_few_workers(folder):
    cluster = Cluster(folder, min_nodes=5)
    job_id, _ = cluster.long_job()
    epoch = cluster.stage.epoch
    next(host for name, host in cluster.hosts.items() if name not in (epoch.primary, epoch.backup)).crash()
    eventlet.sleep(15)
    retry = cluster.upload("long", 150)
    return [retry.json.get("job_id") == job_id, cluster.upload("new").status, cluster.final_state(job_id)]


def hand_over(folder):
    cluster = Cluster(folder)
    job_ids = [cluster.upload(f"job-{n}", 12).json["job_id"] for n in range(24)]
    cluster.hosts[cluster.stage.epoch.primary].end(30)
    eventlet.sleep(1)
    return [len(cluster.children(paths.BOARD)), [cluster.final_state(job_id) for job_id in job_ids]]


def write_by_a_deposed_master(folder):
    cluster = Cluster(folder)
    stage = cluster.stage
    client = stage.connect(stage.line(), 60.0)

    def reduced_value():
        worker = cluster.hosts[stage.epoch.primary].worker
        primary = Primary(client, worker.resources.disk, stage.epoch)
        return ReducedValue(client, "job", worker.resources.shared, primary.commit), primary.commit

    def made(data):
        return ComputedValue(**ByteSlice.of(data).model_dump(include={"size", "crc32", "inline"}))

    old, _ = reduced_value()
    cluster.replace(stage.epoch.primary)
    new, commit = reduced_value()
    new.write(made(b"new"), Path(), commit)
    with suppress(Refused):
        old.write(made(b"old"), Path())
    return bytes(new.read().read()).decode()


def read_by_a_worker(folder):
    cluster = Cluster(folder)
    client = cluster.stage.connect(cluster.stage.line(), 60.0)
    written = encode(Versioned(Version(1, "writer"), b"=value"))
    replicas = [paths.replica(paths.matrix("job"), index) for index in range(1, 6)]
    zk.ensure(client, replicas, zk.Deadline(10))
    for path, data in zip(replicas, [written] * 3 + [encode(UNWRITTEN)] * 2, strict=True):
        client.set(path, data)
    reader = ReducedValue(client, "job", Volume(cluster.root / "shared"))
    values = {bytes(reader.read().read()).decode() for _ in range(20)}
    return [sorted(values), sum(client.get(path)[0] == written for path in replicas)]


def crash_during_a_task(folder):
    """Return the time from a worker's crash to the next claim of its task, and the session timeout."""
    cluster = Cluster(folder)
    nodes = cluster.stage.ensemble.nodes
    pair = cluster.stage.epoch.primary, cluster.stage.epoch.backup

    def holders():
        return {path: node.data.decode() for path, node in nodes.items() if path.endswith("/lock")}

    def locks_of_plain_workers():
        return [(path, name) for path, name in holders().items() if name not in pair]

    cluster.upload("short", 5)
    assert until(locks_of_plain_workers, 60, 0.02)
    lock, victim = locks_of_plain_workers()[0]
    cluster.hosts[victim].crash()
    crashed = time.monotonic()
    assert until(lambda: holders().get(lock, victim) != victim, 120, 0.02)
    return [time.monotonic() - crashed, cluster.stage.session_s]


if __name__ == "__main__":
    add_jobs()
    with tempfile.TemporaryDirectory() as temporary:
        answer(globals(), temporary)
