"""These tests send uploads that could each exhaust a pod's memory, all at the same time.

Each upload must be processed, queued or refused, and every worker must survive.
"""

import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import httpx
import pytest

from app.consistency.eventual import INITIAL
from app.zookeeper import client as zk, paths
from tests.conftest import ROOT, until, visit
from tests.k8s.containers import hostile_inputs

pytestmark = [
    pytest.mark.slow,
    pytest.mark.docker,
    pytest.mark.linux("reaching containers by their own addresses"),
    pytest.mark.timeout(900),
]

# The kubelet's timeout for a probe (k8s/app.yaml). A quiet machine takes less than a second.
HEALTHY_S = 5.0
# Timeouts for a queued upload and for all jobs to finish.
UPLOAD_S, END_S = 200.0, 500.0


@contextmanager
def healthy(classroom):
    """Assert that every worker answers its probe in time, keeps its session and suffers no OOM kill."""
    before = lives(classroom)
    command = [
        sys.executable,
        "-m",
        "tests.k8s.containers.probing",
        *(worker.alive_url for worker in classroom.workers),
    ]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, cwd=ROOT) as probing:
        try:
            yield
        finally:
            slowest = json.loads(probing.communicate(timeout=60)[0])
    assert lives(classroom) == before
    assert max(slowest.values()) < HEALTHY_S, slowest


def lives(classroom):
    """Return each worker's start time, the czxid of its ephemeral znode and its number of OOM kills."""
    found = {}
    with visit(classroom.hosts) as client:
        for worker in classroom.workers:
            node = zk.get(client, paths.node(worker.name), zk.Deadline(10))
            worker.container.reload()
            started = worker.container.attrs["State"]["StartedAt"]
            found[worker.name] = (started, node and node[1].czxid, worker.killed_for_memory())
    return found


def endings(classroom, inputs, kind):
    """Upload all inputs at once. Return for each the final job state or the error message."""
    url = f"{classroom.master_url()}/upload"

    def send(data):
        with httpx.Client(trust_env=False, timeout=UPLOAD_S, verify=False) as http:
            response = http.post(url, files={"image": ("input", data)}, data={"job": kind})
        body = response.json()
        if response.status_code == 200:
            return str(body["job_id"])
        assert response.status_code in (422, 503), body
        assert response.status_code == 422 or int(response.headers["Retry-After"]) > 0
        return str(body["error"])

    with ThreadPoolExecutor(len(inputs)) as pool:
        answers = list(pool.map(send, inputs))
    return [
        ending(classroom, id_or_error) if " " not in id_or_error else id_or_error for id_or_error in answers
    ]


def ending(classroom, job_id):
    """Wait for a job to finish, and return its error message or its state."""

    def ended():
        job = classroom.job(job_id)
        return job is not None and job["state"] in ("done", "failed") and job

    job = until(ended, lambda: classroom.job(job_id), END_S)
    return str(job["error"] or job["state"])


@contextmanager
def chunks_of(classroom, rows):
    """Let each task of the block's jobs have this many rows."""

    def publish(chunk_size):
        answer = classroom.ask("/config", "POST", json={"chunk_size": chunk_size})
        assert answer.status_code == 200, answer.text

        def applied():
            return {node["config_version"] for node in classroom.ask("/cluster").json()["nodes"]}

        until(lambda: min(version or 0 for version in applied()) >= answer.json()["config_version"], applied)

    publish(rows)
    try:
        yield
    finally:
        publish(INITIAL["chunk_size"])


@pytest.mark.parametrize(
    ("make", "count", "done", "rows"),
    [
        (hostile_inputs.blank_png, 4, 2, INITIAL["chunk_size"]),
        (hostile_inputs.progressive_cmyk, 5, 2, INITIAL["chunk_size"]),
        (hostile_inputs.strips, 1, 0, 100_000),  # its million rows have one pixel each
    ],
    ids=["PNGs", "JPEGs", "a TIFF"],
)
def test_memory_hungry_pictures_are_done_queued_or_refused(classroom, make, count, done, rows):
    data = make()

    with chunks_of(classroom, rows), healthy(classroom):
        found = endings(classroom, [data] * count, "equalize")

    assert found.count("done") >= done, found
    assert all(" " in outcome or outcome == "done" for outcome in found), found


def test_text_with_too_many_distinct_words_is_refused(classroom):
    data = hostile_inputs.different_words()

    with healthy(classroom):
        (found,) = endings(classroom, [data], "wordcount")

    assert "1,000,000 different words" in found


def test_letter_with_many_combining_marks_is_processed(classroom):
    with healthy(classroom):
        (found,) = endings(classroom, [hostile_inputs.many_marks()], "wordcount")

    assert found == "done"
