"""These fixtures run five worker processes on real ZooKeeper servers, and restore them for each test."""

import contextlib
import io
import itertools
import os
import signal
import time
from functools import partial
from pathlib import Path

import httpx
import numpy as np
import pytest
from PIL import Image

from app.consistency.eventual import encoded, publish
from app.zookeeper import client as zk, paths
from lab.console import print_to_stderr
from lab.workers import Workers
from proof.worker_cluster import WorkerCluster
from tests.app.jobs.reference import equalized
from tests.app.worker.forked_workers import WORKER, ForkingDirectory
from tests.client import PATIENCE_S, TRIES, Client
from tests.conftest import laboratory, until, visit, znodes_below
from tests.parts import is_fast_run


class Cluster(WorkerCluster, Client):
    """Five workers, with methods that inject faults and that send requests as a client would."""

    def __init__(self, workers, hosts):
        WorkerCluster.__init__(self, workers, hosts)
        Client.__init__(self)

    # -- roles --

    def who(self, role):
        """Wait until a worker has this role, and return that worker."""

        def look():
            named = [self.workers.named(pod) for pod, pod_role in self.roles().items() if pod_role == role]
            return next(filter(None, named), None)

        return until(look, self.roles)

    def plain(self):
        """Return the three workers that are neither master nor backup."""
        roles = self.settle()
        return [worker for worker in self.workers.all if roles[worker.pod] == "worker"]

    def new_master(self, other_than):
        """Wait until a worker other than the given one is the master, and return it."""
        return until(lambda: (now := self.who("master")) is not other_than and now, self.roles)

    def master_url(self):
        return self.who("master").url

    def works(self):
        """Upload a new picture, and return whether its result is correct."""
        picture = noise(200, 300)
        return is_equalized(self.result(self.stored(as_file(picture))), picture)

    # -- faults --

    def kill(self, worker):
        """Kill the worker with SIGKILL, and wait until its process has ended."""
        worker.send(signal.SIGKILL)
        assert worker.gone(time.monotonic() + PATIENCE_S)

    def restart_all(self, between=lambda: None, command=WORKER):
        """Stop all workers with SIGTERM, call ``between``, and start them again with ``command``."""
        for worker in self.workers.all:
            worker.send(signal.SIGTERM)
        for worker in self.workers.all:
            assert worker.gone(time.monotonic() + PATIENCE_S)
            worker.ended()
        between()
        for worker in self.workers.all:
            worker.start(command)
        self.settle()

    @contextlib.contextmanager
    def stopped(self, worker):
        """Pause the worker with SIGSTOP for the duration of the block."""
        worker.send(signal.SIGSTOP)
        try:
            yield
        finally:
            worker.send(signal.SIGCONT)

    def warm(self, workers):
        """Run jobs until each of these workers has a fork server. A worker's first job starts one."""
        while not all(worker.descendants() for worker in workers):
            self.ended(self.stored(as_file(noise(50, 50))))

    @contextlib.contextmanager
    def holding(self, workers):
        """Pause these workers' job processes, so that the workers hold the tasks that they claim."""
        self.warm(workers)
        stopped = set()
        try:
            # A server can replace its job process until it is paused itself.
            while running := {pid for worker in workers for pid in worker.descendants()} - stopped:
                stopped |= running
                _signal_all(running, signal.SIGSTOP)
            yield
        finally:
            _signal_all(stopped, signal.SIGCONT)

    @contextlib.contextmanager
    def halted(self, data, phase, at_least=1):
        """Start a job, keep it paused in the middle of a phase during the block, and yield its id."""
        for _ in range(TRIES):
            job_id = self.caught(data, phase, at_least)
            with self.holding(self.workers.all):
                if (self.job(job_id) or {}).get("phase") == phase:  # the phase may end before the pause
                    yield job_id
                    return
        raise AssertionError(f"{TRIES} jobs went on from {phase} before they could be halted")

    def heal(self):
        """Resume or restart every worker, wait for the roles, and restore the initial configuration."""
        for worker in self.workers.all:
            worker.send(signal.SIGCONT)
        self.workers.revive()
        self.settle()
        self.configure(1024)

    def settle(self):
        """Wait until each worker has a role and a slot, and return the roles by pod."""

        def settled():
            roles, whole = self.roles(), ["backup", "master", "worker", "worker", "worker"]
            return sorted(roles.values()) == whole and self._nodes() == 5 and roles

        return until(settled, lambda: (self.roles(), self._nodes()))

    def _nodes(self):
        for worker in self.workers.all:
            with contextlib.suppress(httpx.TransportError):
                answer = self.http.get(f"{worker.url}/cluster", timeout=1)
                if answer.status_code == 200:
                    return sum(node["slot"] is not None for node in answer.json()["nodes"])
        return 0

    def configure(self, chunk_size):
        """Publish ``chunk_size`` unless it is already published, and wait until all workers apply it."""
        with visit(self.hosts) as client:
            found = zk.get(client, paths.CONFIG, zk.Deadline(10))
            if found is not None and found[0] == encoded({"chunk_size": chunk_size}):
                version = found[1].mzxid
            else:
                version = publish(client, {"chunk_size": chunk_size}).mzxid
        until(lambda: self.all_have(version, self.workers.all[0]), lambda: "an older configuration")

    # -- leftovers --

    def znodes(self):
        """Return every znode below /jobs, /objects, /board, /ended and /history."""
        return znodes_below(self.hosts, paths.JOBS, paths.OBJECTS, paths.BOARD, paths.ENDED, paths.HISTORY)

    def left_of(self, *job_ids):
        """Return, for each job, the names of the root znodes and the folders that still hold something of it.

        For a job that is done, only its record and its result should remain.
        """
        places = {path: path.split("/")[1] for path in self.znodes()}
        places |= {path: Path(path).parent.name for path in self.files()}
        return [{place for path, place in places.items() if job_id in path} for job_id in job_ids]

    def leave_only_their_records(self, *job_ids):
        """Wait until only the record and the result of each job remain in ZooKeeper and on the disks."""
        left = partial(self.left_of, *job_ids)
        # A worker that missed the end of the job cleans up its disk about once a minute.
        until(lambda: left() == [RECORD] * len(job_ids), left, within_s=120)


RECORD = {"ended", "history", "results"}  # what stays of a job that is done


def _signal_all(pids, number):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):  # it ended with its upload, its worker or its session
            os.kill(pid, number)


@contextlib.contextmanager
def five_workers(ensemble, *, classroom=False):
    """Start five workers, wait until they have their roles, and stop them after the block."""
    with (
        ForkingDirectory() as workdir,
        Workers(5, ensemble.hosts, workdir, print_to_stderr, command=WORKER, classroom=classroom) as workers,
    ):
        cluster = Cluster(workers, ensemble.hosts)
        cluster.settle()
        yield cluster
        cluster.http.close()


@pytest.fixture(scope="package")
def ensemble(request):
    """One server, which costs far less than three. test_server_faults.py starts three for itself.

    The fast tests share the three servers that other fast tests need anyway.
    """
    if is_fast_run(request.config):
        yield request.getfixturevalue("disposable_ensemble")
        return
    with laboratory(1) as started:
        yield started


@pytest.fixture(scope="package")  # other packages start workers with the same names
def cluster_of_five(ensemble):
    """Five workers that the tests of a package share."""
    with five_workers(ensemble) as cluster:
        yield cluster


@pytest.fixture
def cluster(cluster_of_five):
    """Five healthy workers, whatever the previous test did to them."""
    cluster_of_five.heal()
    return cluster_of_five


# --- pictures ---------------------------------------------------------------------------------------------

_numbers = itertools.count(os.getpid())


def noise(height, width):
    """Return a unique grey picture, a gradient with noise, as a uint8 array of shape (height, width)."""
    random = np.random.default_rng(next(_numbers))
    slope = np.linspace(40, 180, width)[None, :] + random.normal(0, 12, (height, width))
    return slope.clip(0, 255).astype(np.uint8)


def as_file(picture, kind="TIFF"):
    """Return the picture encoded in the given file format."""
    out = io.BytesIO()
    Image.fromarray(picture).save(out, kind)
    return out.getvalue()


def is_equalized(result, picture):
    """Return whether a job's result equals the single-process reference, pixel for pixel."""
    return np.array_equal(Image.open(io.BytesIO(result)), equalized(picture))
