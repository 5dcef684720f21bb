"""These tests damage every kind of znode while jobs run and a page is open.

Any client of an open ensemble can overwrite a znode, deny access to it, or delete it. The workers must
ignore data that is invalid, and must not restart. The damage may affect only what depends on that znode,
and only while it lasts: other jobs finish correctly, and a repaired znode works again.
"""

import json
import os
import threading
import time
import uuid
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field

import httpx
import pytest
from kazoo.exceptions import BadVersionError, ConnectionLoss, NodeExistsError, NoNodeError, NotEmptyError
from kazoo.security import OPEN_ACL_UNSAFE, make_digest_acl

from app.consistency.engine.disk import sha256
from app.web.quorum_object_json import REGISTER
from app.zookeeper import client as zk, paths
from tests.app.worker.forked_workers import ForkedCommand
from tests.client import PATIENCE_S
from tests.conftest import until, visit

pytestmark = pytest.mark.slow

# These workers have a job that is slow on any machine: each piece takes a worker two seconds.
SLOW = ForkedCommand("proof.chaos.chaos_worker")
PHASE = "dwelling"
PIECES = 20
HARMED_S = 0.2  # how long each znode stays damaged
MOST_BYTES = 1_048_575 - 1_024  # one znode over jute.maxbuffer can't be written at all
# A worker usually logs a few hundred lines per test. One that repeats a message at every read logs thousands.
MOST_LINES = 3_000

# Garbage, a mebibyte of digits, unclosed brackets, and a huge number with fields of the wrong type.
BYTES = [
    b"\xff\xfe no json, \x00 no utf-8",
    b"9" * MOST_BYTES,
    b"[" * 200_000,
    b'{"number":' + b"9" * 4_300 + b',"left":[0,-1],"phase":7,"role":{},"url":[]}',
]
KINDS = ["written over", "unreadable", "deleted", "deleted and made again"]
_OURS = ("digest", "test:secret")


# --- damage -----------------------------------------------------------------------------------------------


@dataclass
class Subtree:
    """A saved copy of a znode and its descendants."""

    path: str
    data: bytes
    ephemeral: bool
    below: list[Subtree] = field(default_factory=list)


def snapshot(client, path):
    """Return a copy of the subtree at ``path``, or None if the znode does not exist."""
    with suppress(NoNodeError):
        data, stat = client.get(path)
        children = [snapshot(client, f"{path.rstrip('/')}/{name}") for name in client.get_children(path)]
        return Subtree(path, data, stat.ephemeralOwner != 0, [child for child in children if child])
    return None


def delete(client, path):
    """Delete a subtree in one transaction, and retry if another client has added to it meanwhile."""
    deadline = zk.Deadline(PATIENCE_S)
    while client.exists(path):
        assert not deadline.passed, f"{path} comes again and again"
        with suppress(NotEmptyError, *zk.NO_REPLY):
            zk.delete_all(client, zk.subtree(client, [path], deadline), deadline)


@contextmanager
def damaged_znode(cluster, kind, path):
    """Damage a znode for the duration of the block, and yield whether the znode existed."""
    with visit(cluster.hosts) as client:
        original = zk.retry_until_reply(client, lambda: snapshot(client, path), zk.Deadline(PATIENCE_S))
        if original is not None:
            _damage(client, kind, original)
    yield original is not None
    if original is not None:
        with visit(cluster.hosts) as client:
            zk.retry_until_reply(client, lambda: _repair(client, kind, original), zk.Deadline(PATIENCE_S))


def _damage(client, kind, original):
    with suppress(NoNodeError, ConnectionLoss):  # the znode is gone already, or the outcome is unknown
        if kind == "written over":
            for data in BYTES:
                client.set(original.path, data)
                time.sleep(HARMED_S / 4)  # long enough to be seen
        elif kind == "unreadable":
            client.set_acls(original.path, [make_digest_acl("test", "secret", all=True)])
        else:
            delete(client, original.path)
            if kind == "deleted and made again":
                with suppress(NodeExistsError):
                    client.create(original.path, original.data)


def _repair(client, kind, original):
    with suppress(NoNodeError, BadVersionError):  # its owner has repaired it meanwhile
        if kind == "written over":
            data, stat = client.get(original.path)
            if data in BYTES:
                client.set(original.path, original.data, version=stat.version)
        elif kind == "unreadable":
            client.add_auth(*_OURS)
            client.set_acls(original.path, OPEN_ACL_UNSAFE)
        elif kind == "deleted and made again" and original.ephemeral:
            stat = client.exists(original.path)
            if stat is not None and stat.ephemeralOwner == 0:
                client.delete(original.path)


# --- the page ---------------------------------------------------------------------------------------------


class OpenPage:
    """A client that follows the master's event stream as a page does, and reconnects when it breaks."""

    def __init__(self, cluster):
        self._cluster = cluster
        self._closed = False
        self.snapshot = {}
        self._thread = threading.Thread(target=self._follow, daemon=True)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._closed = True

    def _follow(self):
        with httpx.Client(trust_env=False, timeout=20) as http:
            while not self._closed:
                for worker in self._cluster.workers.all:
                    with (
                        suppress(httpx.HTTPError),
                        http.stream("GET", f"{worker.url}/events?page&logs") as response,
                    ):
                        if response.status_code == 200:
                            self._read(response.iter_lines())

    def _read(self, lines):
        kind = ""
        for line in lines:
            if self._closed:
                return
            name, _, value = line.partition(": ")
            if name == "event":
                kind = value
            elif name == "data" and kind == "snapshot":
                self.snapshot = json.loads(value)
            elif name == "data" and kind in ("pods", "object"):
                self.snapshot[kind] = json.loads(value)

    def shows_five_pods_and_a_pair(self):
        def whole():
            view = self.snapshot.get("pods") or {"pods": []}
            roles = sorted(pod["role"] for pod in view["pods"])
            return roles == ["backup", "master", "worker", "worker", "worker"] and view["epoch"]["backup"]

        until(whole, lambda: str(self.snapshot)[:3000])


# --- the tests --------------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def slow_job_cluster(cluster_of_five):
    """Five workers that also offer the slow job ``dwell``."""
    cluster_of_five.heal()
    cluster_of_five.restart_all(command=SLOW)
    yield cluster_of_five
    cluster_of_five.restart_all()


def start_slow_job(cluster, pieces=PIECES):
    """Start a slow job, and return its id and the lines of its input."""
    lines = [uuid.uuid4().hex for _ in range(pieces)]
    return cluster.stored("\n".join(lines).encode(), "some.txt", job="dwell"), lines


def assert_correct_result(cluster, job_id, lines):
    """Assert that the job's result counts each of its lines once."""
    assert json.loads(cluster.result(job_id))["words"] == dict.fromkeys(lines, 1)


def damage_each(cluster, kind, harmful):
    """Damage the znodes one after the other, and assert that every worker stays healthy meanwhile."""
    for path in harmful:
        with damaged_znode(cluster, kind, path):
            time.sleep(HARMED_S)
            for worker in cluster.workers.all:
                assert cluster.http.get(f"{worker.url}/healthz", timeout=10).status_code == 200, path


@contextmanager
def everything_works_after_it(cluster):
    """Assert that the cluster works after the block, without a restart or a flood of log lines.

    A page that stays open during the block must show the healthy cluster afterwards.
    """
    cluster.settle()
    pids = [worker.pid for worker in cluster.workers.all]
    lines = [worker.log.read_bytes().count(b"\n") for worker in cluster.workers.all]
    with OpenPage(cluster) as page:
        page.shows_five_pods_and_a_pair()
        yield page
        cluster.settle()
        page.shows_five_pods_and_a_pair()
    assert [worker.ended() for worker in cluster.workers.all] == [None] * 5
    assert [worker.pid for worker in cluster.workers.all] == pids
    assert_correct_result(cluster, *start_slow_job(cluster, 1))
    cluster.configure(1025)
    cluster.configure(1024)
    value = f"after it, {time.time()}"
    answer = cluster.ask("/quorum/write", "POST", json={"value": value})
    assert answer.status_code == 200, answer.text
    answer = cluster.ask("/quorum/read", "POST", json={})
    assert answer.status_code == 200, answer.text
    assert value in answer.text
    lines_after = [worker.log.read_bytes().count(b"\n") for worker in cluster.workers.all]
    new_lines = [after - before for before, after in zip(lines, lines_after, strict=True)]
    assert max(new_lines) < MOST_LINES, cluster.workers.all[new_lines.index(max(new_lines))].log.read_text()[
        -3000:
    ]


def shared_znodes(cluster):
    """Return the znodes that all jobs share. Roots come last, because they contain the others."""
    plain, master = cluster.plain()[0], cluster.who("master")
    with visit(cluster.hosts) as client:
        seats = [seat for seat in client.get_children(paths.ELECTION) if seat.startswith(f"{plain.pod}~")]
    return [
        paths.CONFIG,
        paths.node(plain.pod),
        paths.node(master.pod),
        paths.host(1),
        *map(paths.seat, seats),
        paths.replica(REGISTER, 1),
        paths.object_root(REGISTER),
        paths.NODES,
        paths.HOSTS,
        paths.BOARD,
        paths.DEMOS,
        paths.EPOCH,
        paths.ELECTION,
        paths.OBJECTS,
    ]


def ended_job_znodes(cluster, job_id):
    """Return the znode of an ended job, and the znodes that list all ended jobs."""
    with visit(cluster.hosts) as client:
        pages = client.get_children(paths.HISTORY)
    listed = (paths.child_path(paths.HISTORY, page) for page in pages)
    return [paths.ended(job_id), *listed, paths.HISTORY, paths.ENDED]


def running_job_znodes(job_id):
    """Return the znodes of a running job, including those of finished, running and pending tasks."""
    return [
        paths.backup_ack(job_id),
        paths.outcome(job_id),
        paths.board(job_id),
        paths.plan(job_id),
        paths.done(job_id, PHASE, 0),
        *(paths.lock(job_id, PHASE, index) for index in (1, 2, 3)),
        paths.task(job_id, PHASE, 4),
        paths.task(job_id, PHASE, PIECES - 1),
        paths.phase(job_id, PHASE),
    ]


@pytest.mark.parametrize("kind", KINDS)
def test_cluster_survives_damage_to_every_znode_while_jobs_run(slow_job_cluster, kind):
    """A job whose own znodes are deleted may fail with a reason or be aborted. All other jobs succeed."""
    repairable = kind in ("written over", "unreadable")
    with everything_works_after_it(slow_job_cluster):
        ended, _ = start_slow_job(slow_job_cluster, 1)
        slow_job_cluster.ended(ended)
        victim, other = start_slow_job(slow_job_cluster), start_slow_job(slow_job_cluster)
        slow_job_cluster.until(victim[0], lambda job: job["tasks_done"] > 0)
        # A job that ends meanwhile is lost with these lists.
        with slow_job_cluster.holding(slow_job_cluster.workers.all):
            damage_each(slow_job_cluster, kind, ended_job_znodes(slow_job_cluster, ended))
        damage_each(slow_job_cluster, kind, running_job_znodes(victim[0]))
        damage_each(slow_job_cluster, kind, shared_znodes(slow_job_cluster))
        assert_correct_result(slow_job_cluster, *other)
        # The next master aborts a job that has neither an ACK nor an outcome.
        last = slow_job_cluster.until(victim[0], lambda job: job["state"] in ("done", "failed", "aborted"))
        if last["state"] == "done" or repairable:
            assert_correct_result(slow_job_cluster, *victim)
        assert last["state"] != "failed" or last["error"]

        doomed = start_slow_job(slow_job_cluster)
        slow_job_cluster.until(doomed[0], lambda job: job["tasks_done"] > 0)
        damage_each(slow_job_cluster, kind, [paths.job(doomed[0]), paths.JOBS])
        if repairable:
            assert_correct_result(slow_job_cluster, *doomed)


def has_reader(pipe):
    """Return whether a process has the named pipe open for reading, or is waiting to open it.

    A reader blocks in ``open`` until there is a writer.
    """
    try:
        os.close(os.open(pipe, os.O_WRONLY | os.O_NONBLOCK))
    except OSError:  # no such reader
        return False
    return True


def test_a_forged_offer_reads_no_file_and_allocates_nothing(slow_job_cluster):
    """An offer on the board is untrusted input, so a worker opens only the job's own files."""
    pipe = slow_job_cluster.workers.shared_dir / "uploads" / "another"
    os.mkfifo(pipe)
    with everything_works_after_it(slow_job_cluster):
        victim, other = start_slow_job(slow_job_cluster), start_slow_job(slow_job_cluster)
        slow_job_cluster.until(victim[0], lambda job: job["tasks_done"] > 0)
        with visit(slow_job_cluster.hosts) as client:
            path = paths.board(victim[0])
            offer, others = json.loads(client.get(path)[0]), "\n".join(other[1]).encode()
            for forged in (
                {"input": "../../../../etc/passwd"},
                {"input": f"uploads/{other[0]}.{sha256(others)}"},
                {"left": [10**9]},
                {"left": [0, 0, 0]},
                {"phase": "another"},
                {"input": f"uploads/{pipe.name}"},
            ):
                offer = {**offer, "round": offer["round"] + 1}
                client.set(path, json.dumps({**offer, **forged}).encode())
            junk = paths.board("junk")
            client.create(junk, json.dumps({**offer, "left": [10**12]}).encode())

        def is_over_and_read_nothing(job):
            assert not has_reader(pipe), "a worker reads what somebody has put on the board"
            return job["state"] in ("done", "failed")

        slow_job_cluster.until(victim[0], is_over_and_read_nothing)
        assert_correct_result(slow_job_cluster, *other)
        assert_correct_result(slow_job_cluster, *victim)
        with visit(slow_job_cluster.hosts) as client:
            client.delete(junk)
    pipe.unlink(missing_ok=True)
