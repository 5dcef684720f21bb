"""These tests check the workers with a whole class of clients at once, and with a long job history."""

from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest

from proof.bench.worker_speed import add_finished_jobs, remove_finished_jobs
from tests.app.worker.conftest import as_file, is_equalized, noise
from tests.conftest import visit

pytestmark = pytest.mark.slow


@pytest.mark.timeout(600)
def test_thirty_clients_fetch_all_their_results(cluster):
    """Uploads that queue behind the large ones are checked in full only when their turn comes."""
    large = as_file(np.zeros((7_000, 7_000), np.uint8), "JPEG")
    pictures = [noise(40 + number, 50) for number in range(30)]

    with ThreadPoolExecutor(30) as clients:
        first = list(clients.map(cluster.stored, [large] * 5 + [as_file(pictures[0], "PNG")] * 8))
        jobs = list(clients.map(lambda picture: cluster.stored(as_file(picture)), pictures))
        assert {cluster.ended(job_id)["state"] for job_id in first} == {"done"}
        for job_id in jobs:
            cluster.ended(job_id)
        results = list(clients.map(cluster.result, jobs))

    assert list(map(is_equalized, results, pictures, strict=False)) == [True] * 30


@pytest.mark.timeout(600)
def test_failover_and_paging_work_after_10_000_ended_jobs(cluster):
    """A new master that read all ended jobs first would not take over before the client's timeout."""
    jobs = []
    with visit(cluster.hosts) as client:
        add_finished_jobs(client, jobs, 10_000)
    try:
        old = cluster.who("master")
        cluster.kill(old)
        cluster.new_master(old)
        cluster.workers.revive()  # uploads need all five

        job_id = cluster.stored(as_file(noise(30, 40)))

        assert cluster.ended(job_id)["state"] == "done"
        before, wanted = (next(iter(jobs[number])).rpartition("/")[2] for number in (1_000, 999))
        listed = cluster.of_master(f"/jobs?before={before}").json()
        assert wanted in [job["job_id"] for job in listed]
    finally:
        with visit(cluster.hosts) as client:
            remove_finished_jobs(client, jobs)
