"""These tests kill, pause and disconnect real processes, and check that the job's result is still correct.

A worker's failure costs only time (Dean & Ghemawat, OSDI 2004, section 3.3). Here that also holds for the
master, because a job's state is in ZooKeeper and on the shared volume, not in a process's memory.
"""

import shutil
import signal
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest

from app.consistency.engine.disk import sha256
from app.consistency.engine.transactions import Outcome
from app.zookeeper import client as zk, paths
from tests.app.worker.conftest import as_file, is_equalized, noise
from tests.app.worker.forked_workers import ForkedCommand
from tests.client import PATIENCE_S, TRIES, AbortedError
from tests.conftest import until, visit

# A tall picture and small tasks make a phase long enough to inject a fault in its middle.
CHUNK = 25
SHAPE = (2000, 400)
LONG_SESSION_S = 40.0


@pytest.fixture
def picture(cluster):
    """A tall picture. The cluster is configured to split it into many small tasks."""
    cluster.configure(CHUNK)
    return noise(*SHAPE)


def has_correct_result(cluster, job_id, picture):
    """Assert that the job's result is correct and that only its record remains, then return True."""
    assert is_equalized(cluster.result(job_id), picture)
    cluster.heal()  # a dead worker's disk keeps its copies until it is back
    cluster.leave_only_their_records(job_id)
    return True


def is_aborted(sending):
    """Return whether the upload in the future ``sending`` ended as aborted."""
    return isinstance(sending.exception(), AbortedError)


@pytest.mark.slow
def test_job_survives_the_crash_of_the_master_and_a_worker_at_once(cluster, picture):
    victims = [cluster.who("master"), cluster.plain()[0]]
    job_id = cluster.caught(as_file(picture), "equalize", at_least=10)

    for victim in victims:
        victim.send(signal.SIGKILL)
    assert all(victim.gone(time.monotonic() + PATIENCE_S) for victim in victims)

    assert has_correct_result(cluster, job_id, picture)


@pytest.mark.slow
def test_an_upload_survives_the_backup_that_dies_before_its_ack(cluster, picture):
    backup = cluster.who("backup")
    data = as_file(picture)

    with ThreadPoolExecutor(1) as client:
        with cluster.stopped(backup):  # it can't acknowledge
            sending = client.submit(cluster.retry_until_acknowledged, data, str(uuid.uuid4()))
            time.sleep(0.5)
            cluster.kill(backup)
        cluster.heal()
        cluster.configure(CHUNK)

    # An aborted id stays aborted: then the client has been told so, and takes a new one.
    job_id = cluster.stored(data) if is_aborted(sending) else sending.result()
    assert has_correct_result(cluster, job_id, picture)


@pytest.mark.slow
def test_former_primary_drops_its_copy_of_an_upload_aborted_without_it(cluster):
    """The primary died after it had published the upload, and its successor aborted the upload.

    The former primary returns as a plain worker, and only a primary or a backup is notified of outcomes.
    """
    worker = cluster.who("worker")
    cluster.kill(worker)
    job_id, digest = str(uuid.uuid4()), sha256(b"its manifest")
    kept = [worker.backup_dir / folder / f"{job_id}.{digest}" for folder in ("copies", "uploads")]
    for file in kept:
        file.write_bytes(b"its manifest")
    outcome = Outcome(decision="aborted", by="worker-9", epoch=1, size=12, sha256=digest)
    with visit(cluster.hosts) as client:
        aborting = client.transaction()
        aborting.create(paths.job(job_id), b"")
        aborting.create(paths.outcome(job_id), outcome.to_bytes())
        zk.commit(aborting, zk.Deadline(20))

    cluster.heal()

    until(lambda: not any(file.exists() for file in kept), lambda: kept)
    with visit(cluster.hosts) as client:
        zk.delete_all(client, [paths.outcome(job_id), paths.job(job_id)], zk.Deadline(20))


def test_acknowledged_upload_survives_losing_primary_and_shared_copy(cluster):
    """This also tests that a job survives the crash of its master."""
    cluster.configure(CHUNK)
    picture, master = noise(800, 600), cluster.who("master")
    job_id = cluster.stored(as_file(picture))

    cluster.kill(master)
    for kept in (f"uploads/{job_id}.*", f"jobs/{job_id}/input.*"):
        for file in cluster.workers.shared_dir.glob(kept):
            file.unlink(missing_ok=True)  # the job may end meanwhile

    assert has_correct_result(cluster, job_id, picture)


@pytest.mark.slow
def test_shared_copy_truncated_in_mid_job_is_restored(cluster, picture):
    with cluster.halted(as_file(picture), "histograms") as job_id:
        for path in cluster.workers.shared_dir.glob(f"*/*{job_id}*"):
            for file in [path] if path.is_file() else path.glob("input.*"):
                with file.open("r+b") as opened:
                    opened.truncate(picture.size * 15 // 16)

    assert has_correct_result(cluster, job_id, picture)


@pytest.mark.slow
def test_a_result_that_is_damaged_is_computed_again(cluster, picture):
    with cluster.halted(as_file(picture), "equalize", at_least=20) as job_id:
        bands = list(cluster.workers.shared_dir.glob(f"jobs/{job_id}/equalize.*"))
        bands[0].write_bytes(b"other bytes")

    assert has_correct_result(cluster, job_id, picture)


# --- one request is one job -------------------------------------------------------------------------------


def jobs_named(cluster, name):
    """Return the ids of the jobs that the master lists for this file name, without aborted uploads."""
    jobs = cluster.ask("/jobs").json()
    return [job["job_id"] for job in jobs if job["name"] == name and job["state"] != "aborted"]


def test_the_same_key_twice_is_one_job(cluster):
    data = as_file(noise(300, 300))

    key, first = cluster.stored_by_key(data, "twice.png")
    again_at_once = cluster.retry_until_acknowledged(data, key, "twice.png")
    cluster.ended(first)
    again_later = cluster.retry_until_acknowledged(data, key, "twice.png")

    assert first == again_at_once == again_later
    assert jobs_named(cluster, "twice.png") == [first]


@pytest.mark.slow
def test_same_key_from_two_clients_at_once_is_one_job(cluster):
    data = as_file(noise(1500, 1500))

    for _ in range(TRIES):  # after an abort, both clients retry with a new key
        with ThreadPoolExecutor(2) as clients:
            sent = [
                clients.submit(cluster.retry_until_acknowledged, data, key, "both.png")
                for key in [str(uuid.uuid4())] * 2
            ]
        if not any(map(is_aborted, sent)):
            break

    ids = {future.result() for future in sent}
    [job_id] = ids
    assert cluster.ended(job_id)["state"] == "done"
    assert jobs_named(cluster, "both.png") == [job_id]


def test_a_key_with_another_file_is_refused(cluster):
    first = as_file(noise(200, 200))
    key, job_id = cluster.stored_by_key(first)

    answer = cluster.upload(as_file(noise(201, 200)), key=key)

    assert answer.status_code == 422
    assert "belongs to another" in answer.json()["error"]
    assert cluster.ended(job_id)["state"] == "done"


@pytest.mark.slow
def test_retry_with_the_same_key_is_one_job_across_a_failover(cluster):
    data = as_file(noise(1200, 1200))
    cluster.kill(cluster.who("master"))
    cluster.heal()

    key, first = cluster.stored_by_key(data)
    cluster.kill(cluster.who("master"))
    cluster.heal()

    assert cluster.retry_until_acknowledged(data, key) == first
    assert cluster.ended(first)["state"] == "done"


# --- taking over ------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_graceful_shutdown_hands_over_before_the_session_could_expire(cluster_of_long_sessions, picture):
    cluster = cluster_of_long_sessions
    job_id = cluster.stored(as_file(picture))
    master = cluster.who("master")
    began = time.monotonic()

    master.send(signal.SIGTERM)
    cluster.new_master(other_than=master)

    # A crash would cost a whole session timeout. The benchmarks measure the actual time.
    assert time.monotonic() - began < LONG_SESSION_S
    assert master.gone(time.monotonic() + PATIENCE_S)
    assert master.ended().endswith("status 0")
    assert has_correct_result(cluster, job_id, picture)


@pytest.fixture
def cluster_of_long_sessions(cluster):
    """Workers whose session timeout is far longer than a handover takes, even on a busy machine."""
    cluster.restart_all(command=ForkedCommand(settings={"SESSION_TIMEOUT_S": f"{LONG_SESSION_S:g}"}))
    yield cluster
    cluster.restart_all()


@pytest.mark.slow
def test_job_with_a_lost_upload_waits_for_a_copy_and_blocks_no_other(cluster, picture, tmp_path):
    with cluster.holding(cluster.plain()):  # it must not be done before all of them are gone
        job_id, kept = cluster.stored(as_file(picture)), cluster.who("master").backup_dir
        for worker in cluster.workers.all:
            cluster.kill(worker)
    shutil.copytree(kept, tmp_path / "kept")
    folders = [cluster.workers.shared_dir, *(worker.backup_dir for worker in cluster.workers.all)]
    for path in [path for folder in folders for path in folder.rglob(f"*{job_id}*")]:
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    cluster.heal()

    cluster.until(job_id, lambda job: "missing" in (job["waits"] or ""))
    assert cluster.ended(cluster.stored(as_file(picture)))["state"] == "done"

    back = cluster.plain()[0]
    cluster.kill(back)
    shutil.copytree(tmp_path / "kept", back.backup_dir, dirs_exist_ok=True)
    cluster.heal()
    assert has_correct_result(cluster, job_id, picture)


@pytest.mark.slow
def test_foreign_znode_below_jobs_does_not_prevent_a_failover(cluster):
    strange = "/jobs/my job"
    with visit(cluster.hosts) as client:
        client.create(strange, b"by a student, in zkCli.sh")
    try:
        old = cluster.who("master")
        cluster.kill(old)

        cluster.new_master(other_than=old)

        cluster.heal()
        assert cluster.ended(cluster.stored(as_file(noise(100, 100))))["state"] == "done"
    finally:
        with visit(cluster.hosts) as client:
            client.delete(strange)
