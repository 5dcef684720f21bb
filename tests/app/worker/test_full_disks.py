"""These tests fill the primary's disk, the backup's disk and the shared volume at each stage of a job.

Each disk is a small tmpfs.
"""

import contextlib
import os
import signal
import subprocess

import pytest

from tests.app.worker.conftest import as_file, is_equalized, noise
from tests.conftest import until
from tests.systems import IS_LINUX

SIZE_MIB = 48
_BLOCK = 1 << 20

pytestmark = [
    pytest.mark.slow,
    pytest.mark.linux("mounting a tmpfs"),
    pytest.mark.skipif(IS_LINUX and os.geteuid() != 0, reason="mounting a tmpfs needs root"),
]


def folders(cluster):
    """Return the shared volume and each worker's own folder."""
    return [cluster.workers.shared_dir, *(worker.backup_dir for worker in cluster.workers.all)]


@pytest.fixture(scope="module")
def small_disks(cluster_of_five):
    """Five workers whose folders are each a tmpfs of ``SIZE_MIB``."""
    cluster = cluster_of_five
    cluster.heal()

    def mount():
        for folder in folders(cluster):
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={SIZE_MIB}m", "tmpfs", folder], check=True)

    def unmount():
        for folder in folders(cluster):
            # Unmount lazily, because a terminated process may not have exited yet.
            subprocess.run(["umount", "--lazy", folder], check=True)

    cluster.restart_all(mount)
    try:
        yield cluster
    finally:
        for worker in cluster.workers.all:
            worker.send(signal.SIGCONT)
        cluster.heal()
        cluster.restart_all(unmount)


@pytest.fixture
def fill(small_disks):
    """A function that fills a disk until ``free_mib`` MiB remain. The space is freed after the test."""
    small_disks.heal()
    fillers = []

    def fill(folder, free_mib):
        filler = folder / "somebody-elses-file"
        fillers.append(filler)
        with filler.open("wb") as file:
            for _ in range(20):
                free = os.statvfs(folder).f_bavail * os.statvfs(folder).f_frsize
                with contextlib.suppress(OSError):  # a job has taken some of it since we asked
                    os.posix_fallocate(file.fileno(), 0, max(4096, free - int(free_mib * _BLOCK)))
                    return
        raise AssertionError(f"{folder} can't be filled")

    yield fill
    for filler in fillers:
        filler.unlink(missing_ok=True)


def leaves_nothing_and_goes_on(cluster, folder):
    """Assert that no file of the upload remains, and that a job succeeds once there is room again."""

    def left():
        return [path for path in cluster.files() if "somebody" not in path and "/results/" not in path]

    until(lambda: not left(), left)
    (folder / "somebody-elses-file").unlink()
    assert cluster.works()


def test_a_backup_with_a_full_disk_is_replaced(small_disks, fill):
    full, picture = small_disks.who("backup"), noise(2000, 2000)
    fill(full.backup_dir, 2)

    job_id = small_disks.stored(as_file(picture))

    assert is_equalized(small_disks.result(job_id), picture)
    assert small_disks.who("backup") is not full
    leaves_nothing_and_goes_on(small_disks, full.backup_dir)


@pytest.mark.parametrize(("whose", "said"), [("master", "No space left"), ("everybody", "")])
def test_an_upload_to_a_full_disk_is_refused(small_disks, fill, whose, said):
    shared = whose == "everybody"
    folder = small_disks.workers.shared_dir if shared else small_disks.who(whose).backup_dir
    fill(folder, 2)

    answer = small_disks.upload(as_file(noise(2000, 2000)))

    assert answer.status_code == 507, answer.text
    assert said in answer.json()["error"]
    leaves_nothing_and_goes_on(small_disks, folder)


@pytest.mark.parametrize("phase", ["histograms", "equalize"])
def test_a_job_waits_while_the_shared_volume_is_full(small_disks, fill, phase):
    folder = small_disks.workers.shared_dir
    small_disks.configure(30)
    # In map, bands of 3.6 MB don't fit any more; in finish, the bands are there and the result doesn't fit.
    picture = noise(3000, 1200)
    with small_disks.halted(as_file(picture), phase) as job_id:
        fill(folder, 1)

    small_disks.until(job_id, lambda job: "No space left" in (job["waits"] or ""))
    (folder / "somebody-elses-file").unlink()

    assert is_equalized(small_disks.result(job_id), picture)
