"""These fixtures are those of tests/app/web/page, with fault injection enabled as in ``make lab``."""

from contextlib import suppress

import httpx
import pytest

from tests.app.web.page.conftest import forwarder_url, tab, tab_of
from tests.app.worker.conftest import cluster, ensemble, five_workers

__all__ = ["cluster", "ensemble", "forwarder_url", "tab", "tab_of"]

PAGE = "0123abcd"


@pytest.fixture(scope="package")
def cluster_of_five(ensemble):
    """Five workers that run in classroom mode."""
    with five_workers(ensemble, classroom=True) as cluster:
        yield cluster


@pytest.fixture(autouse=True)
def healed(cluster_of_five):
    """After each test, heal the faults that it has left, stop its workload and release the lesson."""
    yield
    for worker in cluster_of_five.workers.all:
        order = {"pod": worker.pod, "fault": "heal", "page": PAGE}
        with suppress(httpx.TransportError):  # it was killed: the next test starts it again
            cluster_of_five.http.post(f"{worker.url}/faults/own", json=order)
            cluster_of_five.http.post(f"{worker.url}/bench/load", json={"clients": 0})
            for step in (1, 0):  # only the master accepts this; another step discards the votes
                free = {"page": PAGE, "step": step, "clicks": 0, "take": True, "leave": True}
                cluster_of_five.http.post(f"{worker.url}/lesson", json=free)
