"""These tests kill the ZooKeeper servers during a job, and check that the job's result is still correct."""

import time

import pytest

from tests.app.worker.conftest import as_file, five_workers, noise
from tests.app.worker.test_faults import has_correct_result, picture
from tests.conftest import laboratory, until

__all__ = ["picture"]

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def ensemble():
    """Three servers, of which any two are a majority."""
    with laboratory(3) as started:
        yield started


@pytest.fixture(scope="module")
def cluster_of_five(ensemble):
    """Five workers that use those servers."""
    with five_workers(ensemble) as cluster:
        yield cluster


def test_a_job_survives_ten_seconds_without_zookeeper(cluster, picture, servers):
    job_id = cluster.caught(as_file(picture), "histograms", at_least=5)

    for server in (1, 2, 3):
        servers.kill(server)
    time.sleep(10)  # every session would have expired
    for server in (1, 2, 3):
        servers.restart(server)

    assert has_correct_result(cluster, job_id, picture)


def test_job_and_results_survive_a_rolling_restart_of_zookeeper(cluster, picture, servers):
    epoch = max(node["epoch"] or 0 for node in nodes(cluster))
    job_id = cluster.stored(as_file(picture))
    earlier = cluster.stored(as_file(noise(50, 50)))
    cluster.ended(earlier)

    for server in (1, 2, 3):  # every session moves at least once, none expires
        servers.kill(server)
        servers.restart(server)
        servers.heal_all()  # wait until it serves again, because sessions expire without a majority

    assert has_correct_result(cluster, job_id, picture)
    assert max(node["epoch"] or 0 for node in nodes(cluster)) >= epoch
    assert cluster.result(earlier), "its result is still kept"


def nodes(cluster):
    """Return the nodes that the master lists at /cluster."""
    answer = until(
        lambda: (reply := cluster.of_master("/cluster")).status_code == 200 and reply, cluster.roles
    )
    return list(answer.json()["nodes"])
