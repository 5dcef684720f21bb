"""These tests downgrade the workers to the last release and upgrade them again, a few at a time.

Every acknowledged job must finish, and every finished result must remain available.
"""

import signal
import time

import pytest

from tests.app.worker.conftest import PATIENCE_S, as_file, is_equalized, noise
from tests.app.worker.forked_workers import WORKER, ForkedCommand
from tests.commands import python
from tests.released.last_release import extract_release

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


@pytest.fixture
def released_worker(tmp_path):
    """The command that starts a worker of the last release with the installed packages."""
    extract_release(tmp_path, "app")
    # Otherwise the job process of each worker would compile the same files.
    python("-m", "compileall", "-q", tmp_path, check=True)
    return ForkedCommand(tree=tmp_path)


class UploadedPictures:
    """The pictures that users have uploaded, whose results must remain available."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.pictures = {}
        cluster.configure(2)

    def upload(self):
        picture = noise(10, 1000)
        self.pictures[self.cluster.stored(as_file(picture))] = picture

    def leave_unfinished(self):
        """Start a job with many tasks, and return while it is still running."""
        picture = noise(160, 50)
        self.pictures[self.cluster.caught(as_file(picture), "histograms")] = picture

    def replace(self, command):
        """Restart two workers with ``command`` and then the other three, with an upload after each group."""
        for group in (self.cluster.workers.all[:2], self.cluster.workers.all[2:]):
            for worker in group:
                worker.send(signal.SIGTERM)
            for worker in group:
                assert worker.gone(time.monotonic() + PATIENCE_S)
                worker.ended()
                worker.start(command)
            self.upload()
        self.cluster.settle()

    def ends_well(self):
        """Assert that each result is correct, each job is listed, and a retried upload finds its job."""
        for job_id, picture in self.pictures.items():
            assert is_equalized(self.cluster.result(job_id), picture)
            assert self.cluster.retry_until_acknowledged(as_file(picture), job_id) == job_id
        assert {*self.pictures} <= {job["id"] for job in self.cluster.of_master("/jobs").json()}


def test_jobs_survive_a_rolling_downgrade_and_upgrade(released_worker, cluster):
    uploads = UploadedPictures(cluster)
    for _ in range(3):
        uploads.upload()
    uploads.ends_well()
    for command in (released_worker, WORKER):
        uploads.leave_unfinished()
        uploads.replace(command)
        uploads.ends_well()
