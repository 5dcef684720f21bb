"""These tests check that an acknowledged upload is processed once and correctly despite Docker faults."""

import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from app.consistency.engine.transactions import job_id_for
from app.zookeeper import paths
from tests.app.worker.conftest import as_file, is_equalized, noise
from tests.client import AbortedError
from tests.conftest import until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.docker,
    pytest.mark.linux("reaching containers by their own addresses"),
    pytest.mark.timeout(300, func_only=True),
]

# Longer than a worker's session (6 s), so that others have noticed.
BEYOND_A_SESSION_S = 9.0


def who(classroom, what):
    return classroom.leader() if what == "ZooKeeper leader" else classroom.who(what)


def under_way(classroom):
    """Upload a picture and return its job id and the picture. The job has only just started."""
    picture = noise(1600, 2500)
    return classroom.stored(as_file(picture)), picture


@pytest.mark.parametrize("what", ["master", "ZooKeeper leader"])
def test_acknowledged_upload_survives_a_network_partition(classroom, what):
    job_id, picture = under_way(classroom)
    victim = who(classroom, what)

    victim.cut()
    time.sleep(BEYOND_A_SESSION_S)
    victim.heal_all()

    assert is_equalized(classroom.result(job_id), picture)
    classroom.settle()


def test_master_paused_past_its_session_timeout_changes_nothing(classroom):
    job_id, picture = under_way(classroom)
    paused = classroom.who("master")

    paused.pause()
    successor = classroom.who("master")
    paused.heal_all()

    assert successor is not paused
    assert is_equalized(classroom.result(job_id), picture)
    classroom.settle()
    assert classroom.who("master") is successor
    until(lambda: classroom.api.with_role_master() == {successor.name}, lambda: classroom.api.labels)


@pytest.mark.timeout(600)
def test_rolling_restart_neither_loses_nor_repeats_an_upload(classroom):
    before = set(classroom.znodes(paths.JOBS, paths.ENDED))
    with uploads(classroom) as (acknowledged, aborted):
        roll_out(classroom)
        for server in classroom.servers:
            server.restart()
            until(server.probed, server.last_words)
    classroom.settle()

    assert len(acknowledged) >= 3, "there was a stream of uploads"
    jobs = {path.split("/")[2] for path in classroom.znodes(paths.JOBS, paths.ENDED) - before}
    jobs -= {job_id_for(key) for key in aborted}  # the record of an abort is kept
    assert jobs == {job_id_for(key) for key in acknowledged}, "each is one job, and there is no other"


def roll_out(classroom):
    """Replace a pod of each role as the Deployment would: the new pod is ready before the old one stops."""
    for old in [classroom.who(role) for role in ("master", "backup", "worker")]:
        new = classroom.add()
        until(new.probed, new.last_words)
        status = classroom.remove(old)
        assert status in (0, 143)


@contextmanager
def uploads(classroom):
    """Upload continuously in the background, with retries, and yield the acknowledged and the aborted keys.

    Each upload must either give the correct result or be reported to the client as aborted.
    """
    acknowledged, aborted, enough = [], [], threading.Event()

    def upload():
        while not enough.is_set():
            key, picture = f"rolling-{uuid.uuid4()}", noise(400, 600)
            acknowledged.append(key)  # removed again if it is aborted
            try:
                assert classroom.retry_until_acknowledged(as_file(picture), key) == job_id_for(key)
            except AbortedError:
                aborted.append(acknowledged.pop())
            else:
                assert is_equalized(classroom.result(job_id_for(key)), picture)

    with ThreadPoolExecutor(1) as client:
        uploading = client.submit(upload)
        try:
            yield acknowledged, aborted
        finally:
            enough.set()  # the current upload ends too, because its retries are limited
    uploading.result()
