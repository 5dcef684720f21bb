"""Five real worker processes on three real servers, whole again after every test."""

import contextlib
import io
import itertools
import os
import signal
import time
from pathlib import Path

import httpx
import numpy as np
import pytest
from PIL import Image

from app.consistency.eventual import encoded, publish
from app.zookeeper import client as zk, paths
from lab.workers import COMMAND
from proof.common.five_workers import FiveWorkers
from tests.client import PATIENCE_S, TRIES, Client
from tests.conftest import until, visit, znodes_below
from tests.unit.jobs.reference import equalized


class Cluster(FiveWorkers, Client):
    """What a test does to the workers, and asks of them as a client would."""

    def __init__(self, workers, hosts):
        FiveWorkers.__init__(self, workers, hosts)
        Client.__init__(self)

    # -- who is who --

    def who(self, role):
        """The worker that has this role now; waits until one does."""

        def look():
            named = [self.workers.named(pod) for pod, its in self.roles().items() if its == role]
            return next(filter(None, named), None)

        return until(look, self.roles)

    def plain(self):
        """The three that are neither master nor backup."""
        roles = self.settle()
        return [worker for worker in self.workers.all if roles[worker.pod] == "worker"]

    def new_master(self, other_than):
        """Wait until another worker leads."""
        return until(lambda: (now := self.who("master")) is not other_than and now, self.roles)

    def master_url(self):
        return self.who("master").url

    def works(self):
        """Whether a new picture is taken, and comes out right."""
        picture = noise(200, 300)
        return is_equalized(self.result(self.stored(as_file(picture))), picture)

    # -- harm --

    def kill(self, worker):
        worker.send(signal.SIGKILL)
        assert worker.gone(time.monotonic() + PATIENCE_S)

    def restart_all(self, between=lambda: None, command=COMMAND):
        """Told to end, all at once, and started again."""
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
        worker.send(signal.SIGSTOP)
        try:
            yield
        finally:
            worker.send(signal.SIGCONT)

    def warm(self, workers):
        """See that each of these has its job process: the first job that it hears of starts one."""
        while not all(worker.children() for worker in workers):
            self.ended(self.stored(as_file(noise(50, 50))))

    @contextlib.contextmanager
    def holding(self, workers):
        """What these claim they hold: their job processes stand still."""
        self.warm(workers)
        stopped = [pid for worker in workers for pid in worker.children()]
        for pid in stopped:
            os.kill(pid, signal.SIGSTOP)
        try:
            yield
        finally:
            for pid in stopped:
                with contextlib.suppress(ProcessLookupError):  # it went with its worker, or with its session
                    os.kill(pid, signal.SIGCONT)

    @contextlib.contextmanager
    def halted(self, data, phase, at_least=1):
        """A job that stands still in the middle of a phase, for the length of the block; its id."""
        for _ in range(TRIES):
            job_id = self.caught(data, phase, at_least)
            with self.holding(self.workers.all):
                if (self.job(job_id) or {}).get("phase") == phase:  # else it was over before it stood still
                    yield job_id
                    return
        raise AssertionError(f"{TRIES} jobs went on from {phase} before they could be halted")

    def heal(self):
        """Every worker alive and ready, one of them master, one of them backup; the first configuration."""
        for worker in self.workers.all:
            worker.send(signal.SIGCONT)
        self.workers.revive()
        self.settle()
        self.configure(1024)

    def settle(self):
        """Wait until each has its role and its slot; the roles by pod."""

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
        """Publish, unless just that is published, and wait until every worker has applied it."""
        with visit(self.hosts) as client:
            found = zk.get(client, paths.CONFIG, zk.Deadline(10))
            if found is not None and found[0] == encoded({"chunk_size": chunk_size}):
                version = found[1].mzxid
            else:
                version = publish(client, {"chunk_size": chunk_size}).mzxid
        until(lambda: self.all_have(version, self.workers.all[0]), lambda: "an older configuration")

    # -- what is left --

    def znodes(self):
        """Every znode below /jobs, /objects, /board, /ended and /history."""
        return znodes_below(self.hosts, paths.JOBS, paths.OBJECTS, paths.BOARD, paths.ENDED, paths.HISTORY)

    def left_of(self, job_id):
        """What there is of a job, by files and znodes: of one that has ended, its record and its result."""
        znodes = {path.split("/")[1] for path in self.znodes() if job_id in path}
        return znodes | {Path(path).parent.name for path in self.files() if job_id in path}

    def leaves_only_its_record(self, job_id):
        """Wait until nothing else is left of a job, in ZooKeeper or on any disk."""
        # A worker that didn't hear of the job's end looks through its disk once a minute or so.
        until(lambda: self.left_of(job_id) == RECORD, lambda: self.left_of(job_id), within_s=120)


RECORD = {"ended", "history", "results"}  # what stays of a job that is done


@contextlib.contextmanager
def five_workers(ensemble, *, classroom=False):
    """Started, settled, and ended."""
    with Cluster.started(ensemble.hosts, classroom=classroom) as cluster:
        cluster.settle()
        yield cluster
        cluster.http.close()


@pytest.fixture(scope="package")  # five others, of the same names, are in other packages
def cluster_of_five(ensemble):
    with five_workers(ensemble) as cluster:
        yield cluster


@pytest.fixture
def cluster(cluster_of_five):
    """Five workers in order, whatever the last test did to them."""
    cluster_of_five.heal()
    return cluster_of_five


# --- pictures ---------------------------------------------------------------------------------------------

_numbers = itertools.count(os.getpid())


def noise(height, width):
    """A grey picture that no other test has sent: a slope with noise. uint8, (height, width)."""
    random = np.random.default_rng(next(_numbers))
    slope = np.linspace(40, 180, width)[None, :] + random.normal(0, 12, (height, width))
    return slope.clip(0, 255).astype(np.uint8)


def as_file(picture, kind="TIFF"):
    out = io.BytesIO()
    Image.fromarray(picture).save(out, kind)
    return out.getvalue()


def is_equalized(result, picture):
    """Whether a job's result is to the pixel what one process makes of the picture."""
    return np.array_equal(Image.open(io.BytesIO(result)), equalized(picture))
