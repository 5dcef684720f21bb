"""These tests downgrade the workers to an earlier release and upgrade them again, a few at a time.

Every acknowledged job must finish, and every finished result must remain available.
"""

import signal
import subprocess
import time

import pytest

from tests.app.worker.conftest import PATIENCE_S, as_file, is_equalized, noise
from tests.app.worker.forked_workers import WORKER, ForkedCommand
from tests.commands import python
from tests.k8s.test_documented_commands import lines_of
from tests.released.commits import COMMITS, extract_release

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

FIRST = "10.0"  # this release has no job history, and removes every result that it has no record of
LAST_OF_EACH_MAJOR_VERSION = {release.partition(".")[0]: release for release in COMMITS}


@pytest.fixture(params=[FIRST, *LAST_OF_EACH_MAJOR_VERSION.values()])
def released(request, tmp_path):
    """An earlier release, and the command that starts its worker with the installed packages."""
    extract_release(request.param, tmp_path, "app")
    # Otherwise the job process of each worker would compile the same files.
    python("-m", "compileall", "-q", tmp_path, check=True)
    return request.param, ForkedCommand(tree=tmp_path)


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
            assert self.cluster.insist(as_file(picture), job_id) == job_id
        assert {*self.pictures} <= {job["id"] for job in self.cluster.of_master("/jobs").json()}


def test_jobs_survive_a_rolling_downgrade_and_upgrade(released, cluster):
    release, command = released
    lines = [line.split(" -- ")[1] for line in lines_of("CHANGELOG.md") if "/shared/kept" in line]
    protect, restore, remove = lines

    def on_the_volume(line):
        words = line.replace("/shared", str(cluster.workers.shared_dir)).split()
        subprocess.run(words, check=True, timeout=60)

    uploads = UploadedPictures(cluster)
    for _ in range(3):
        uploads.upload()
    uploads.ends_well()
    if release == FIRST:
        on_the_volume(protect)
    uploads.upload()
    uploads.ends_well()

    uploads.leave_unfinished()
    uploads.replace(command)
    if release != FIRST:
        uploads.ends_well()

    uploads.leave_unfinished()
    uploads.replace(WORKER)
    if release == FIRST:
        on_the_volume(restore)
        uploads.ends_well()  # a job that is still running would add a link while the folder is removed
        on_the_volume(remove)
    uploads.ends_well()
