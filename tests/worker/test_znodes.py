"""Every znode is harmed while jobs run and a page is open: what doesn't fit is left alone; nobody restarts.

Any client of an open ensemble can write, forbid or delete what it likes. That costs what was harmed, for as
long as it is harmed, and nothing else: other jobs end right, and what is mended works again.
"""

import json
import os
import sys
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
from app.web.objects import REGISTER
from app.zookeeper import client as zk, paths
from lab.workers import COMMAND
from tests.client import PATIENCE_S
from tests.conftest import until, visit

pytestmark = pytest.mark.whole

# A job that lasts, whatever the machine does: each piece two seconds of a worker.
SLOW = (sys.executable, "-m", "proof.chaos.chaos_worker")
PHASE = "dwelling"
PIECES = 20
HARMED_S = 0.2  # how long one harm lasts
MOST_BYTES = 1_048_575 - 1_024  # one znode over jute.maxbuffer can't be written at all
# Of one worker in one test, a few hundred lines are usual; who says the same at every look has thousands.
MOST_LINES = 3_000

# Garbage, a mebibyte, brackets without an end, numbers without an end and fields of the wrong kind.
BYTES = [
    b"\xff\xfe no json, \x00 no utf-8",
    b"9" * MOST_BYTES,
    b"[" * 200_000,
    b'{"number":' + b"9" * 4_300 + b',"left":[0,-1],"phase":7,"role":{},"url":[]}',
]
KINDS = ["written over", "unreadable", "deleted", "deleted and made again"]
_OURS = ("digest", "test:secret")


# --- harm -------------------------------------------------------------------------------------------------


@dataclass
class Subtree:
    """A znode as it was, with everything below it."""

    path: str
    data: bytes
    ephemeral: bool
    below: list["Subtree"] = field(default_factory=list)


def snapshot(client, path):
    with suppress(NoNodeError):
        data, stat = client.get(path)
        children = [snapshot(client, f"{path.rstrip('/')}/{name}") for name in client.get_children(path)]
        return Subtree(path, data, stat.ephemeralOwner != 0, [child for child in children if child])
    return None


def delete(client, path):
    """With what is below it, in one transaction; again where somebody has added to it meanwhile."""
    deadline = zk.Deadline(PATIENCE_S)
    while client.exists(path):
        assert not deadline.passed, f"{path} comes again and again"
        with suppress(NotEmptyError, *zk.NO_REPLY):
            zk.delete_all(client, zk.subtree(client, [path], deadline), deadline)


@contextmanager
def harmed(cluster, kind, path):
    """For the length of the block; False if there was no such znode."""
    with visit(cluster.hosts) as client:
        was = zk.insist(client, lambda: snapshot(client, path), zk.Deadline(PATIENCE_S))
        if was is not None:
            _harm(client, kind, was)
    yield was is not None
    if was is not None:
        with visit(cluster.hosts) as client:
            zk.insist(client, lambda: _mend(client, kind, was), zk.Deadline(PATIENCE_S))


def _harm(client, kind, was):
    with suppress(NoNodeError, ConnectionLoss):  # it was done meanwhile; or harmed, as far as anybody knows
        if kind == "written over":
            for data in BYTES:
                client.set(was.path, data)
                time.sleep(HARMED_S / 4)  # long enough to be seen
        elif kind == "unreadable":
            client.set_acls(was.path, [make_digest_acl("test", "secret", all=True)])
        else:
            delete(client, was.path)
            if kind == "deleted and made again":
                with suppress(NodeExistsError):
                    client.create(was.path, was.data)


def _mend(client, kind, was):
    with suppress(NoNodeError, BadVersionError):  # its owner has mended it meanwhile
        if kind == "written over":
            data, stat = client.get(was.path)
            if data in BYTES:
                client.set(was.path, was.data, version=stat.version)
        elif kind == "unreadable":
            client.add_auth(*_OURS)
            client.set_acls(was.path, OPEN_ACL_UNSAFE)
        elif kind == "deleted and made again" and was.ephemeral:
            stat = client.exists(was.path)
            if stat is not None and stat.ephemeralOwner == 0:
                client.delete(was.path)


# --- the page ---------------------------------------------------------------------------------------------


class OpenPage:
    """Follows the master's stream of events as a page does; comes back where it breaks off."""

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
                        http.stream("GET", f"{worker.url}/events?page&logs") as told,
                    ):
                        if told.status_code == 200:
                            self._read(told.iter_lines())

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
def slow(cluster_of_five):
    """The five, with a job beside the others that takes its time."""
    cluster_of_five.heal()
    cluster_of_five.restart_all(command=SLOW)
    yield cluster_of_five
    cluster_of_five.restart_all(command=COMMAND)


def slow_job(cluster, pieces=PIECES):
    lines = [uuid.uuid4().hex for _ in range(pieces)]
    return cluster.stored("\n".join(lines).encode(), "some.txt", job="dwell"), lines


def ends_right(cluster, job_id, lines):
    assert json.loads(cluster.result(job_id))["words"] == dict.fromkeys(lines, 1)


def each(cluster, kind, harmful):
    """One after the other; whoever is alive answers all the while."""
    for path in harmful:
        with harmed(cluster, kind, path):
            time.sleep(HARMED_S)
            for worker in cluster.workers.all:
                assert cluster.http.get(f"{worker.url}/healthz", timeout=10).status_code == 200, path


@contextmanager
def everything_works_after_it(cluster):
    """Without a restart, and without a flood of words; and the page, that was open, shows it."""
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
    ends_right(cluster, *slow_job(cluster, 1))
    cluster.configure(1025)
    cluster.configure(1024)
    value = f"after it, {time.time()}"
    answer = cluster.ask("/quorum/write", "POST", json={"value": value})
    assert answer.status_code == 200, answer.text
    answer = cluster.ask("/quorum/read", "POST", json={})
    assert answer.status_code == 200, answer.text
    assert value in answer.text
    more = [worker.log.read_bytes().count(b"\n") for worker in cluster.workers.all]
    said = [after - before for before, after in zip(lines, more, strict=True)]
    assert max(said) < MOST_LINES, cluster.workers.all[said.index(max(said))].log.read_text()[-3000:]


def of_all(cluster):
    """What all jobs share: roots last, for they have everything below them."""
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


def of_the_ended(cluster, job_id):
    """A job that has ended, and the lists of all that have."""
    with visit(cluster.hosts) as client:
        pages = client.get_children(paths.HISTORY)
    listed = (paths.listed(paths.HISTORY, page) for page in pages)
    return [paths.ended(job_id), *listed, paths.HISTORY, paths.ENDED]


def of_a_job(job_id):
    """Of one that runs; tasks before, in and behind what is computed."""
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
def test_every_znode_is_harmed_while_jobs_run(slow, kind):
    """The job whose own znodes are deleted may fail, with a sentence, or be aborted; all others end right."""
    can_be_mended = kind in ("written over", "unreadable")
    with everything_works_after_it(slow):
        ended, _ = slow_job(slow, 1)
        slow.ended(ended)
        victim, other = slow_job(slow), slow_job(slow)
        slow.until(victim[0], lambda job: job["tasks_done"] > 0)
        with slow.holding(slow.workers.all):  # a job that ends meanwhile is lost with these lists
            each(slow, kind, of_the_ended(slow, ended))
        each(slow, kind, of_a_job(victim[0]))
        each(slow, kind, of_all(slow))
        ends_right(slow, *other)
        # Without an ACK and an outcome, who takes over aborts it.
        last = slow.until(victim[0], lambda job: job["state"] in ("done", "failed", "aborted"))
        if last["state"] == "done" or can_be_mended:
            ends_right(slow, *victim)
        assert last["state"] != "failed" or last["error"]

        doomed = slow_job(slow)
        slow.until(doomed[0], lambda job: job["tasks_done"] > 0)
        each(slow, kind, [paths.job(doomed[0]), paths.JOBS])
        if can_be_mended:
            ends_right(slow, *doomed)


def is_opened(pipe):
    """Whether somebody reads it, or waits to: until there is a writer, that is all that opening it does."""
    try:
        os.close(os.open(pipe, os.O_WRONLY | os.O_NONBLOCK))
    except OSError:  # no such reader
        return False
    return True


def test_a_forged_offer_reads_no_file_and_allocates_nothing(slow):
    """What stands on the board is another's word: it opens only what is the job's own."""
    pipe = slow.workers.shared_dir / "uploads" / "another"
    os.mkfifo(pipe)
    with everything_works_after_it(slow):
        victim, other = slow_job(slow), slow_job(slow)
        slow.until(victim[0], lambda job: job["tasks_done"] > 0)
        with visit(slow.hosts) as client:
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
            assert not is_opened(pipe), "a worker reads what somebody has put on the board"
            return job["state"] in ("done", "failed")

        slow.until(victim[0], is_over_and_read_nothing)
        ends_right(slow, *other)
        ends_right(slow, *victim)
        with visit(slow.hosts) as client:
            client.delete(junk)
    pipe.unlink(missing_ok=True)
