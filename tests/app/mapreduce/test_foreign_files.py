"""These tests check that a clean-up of the shared volume removes what workers wrote, and nothing else."""

import os
import shutil
import time
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from app.mapreduce import volume
from tests.app.mapreduce.job_participants import DAY_S
from tests.conftest import eventually

pytestmark = pytest.mark.servers("simulated")

WEEK_9_ID = "6f6ff9a4-9fd0-4ff5-b9b1-0b5f6b2a4e11"
FOREIGN = (
    f"uploads/{WEEK_9_ID}.png",
    f"uploads/{WEEK_9_ID}",
    f"results/{WEEK_9_ID}_final.png",
    f"jobs/{WEEK_9_ID}.json",
    f"jobs/{WEEK_9_ID}/chunk_0.npy",
    f"uploads/data.{'0' * 64}",
    "uploads/cat.jpg",
    "uploads/film.mp4.part",
    "uploads/photos/cat.jpg",
    "jobs/mine/a.py",
    "results/run.1.2.txt",
    "results/report/table.csv",
)


def files_on(shared):
    return {path for path in shared.folder.rglob("*") if path.is_file()}


def create_files(paths, age_s):
    """Create files of this age, and return their paths."""
    paths = set(paths)
    written_s = time.time() - age_s
    for path in paths:
        path.parent.mkdir(exist_ok=True)
        path.write_text("data")
        for entry in (path, path.parent):
            os.utime(entry, (written_s, written_s))
    return paths


@pytest.fixture(params=[".txt", ""], ids=["with an extension", "without an extension"])
def written_paths(request, job, monkeypatch):
    """Run a job, and return the paths that it has used on the shared volume, including a partial copy."""
    monkeypatch.setattr(job.code, "check", lambda source: request.param)
    monkeypatch.setattr(volume, "new_file", Mock(wraps=volume.new_file))
    paths = set()
    job.code.faults["finish"].append(lambda: paths.update(files_on(job.shared)))
    job.upload()
    job.start_worker()
    paths.add(job.shared.result(job.result().file))
    copies = {call.args[0] for call in volume.new_file.call_args_list}
    paths.update(path for path in copies if path.parent == job.shared.uploads)
    assert {path.relative_to(job.shared.folder).parts[0] for path in paths} == {"uploads", "jobs", "results"}
    assert volume.PARTIAL_SUFFIX in {path.suffix for path in paths}
    return paths


@pytest.mark.parametrize(
    ("age_s", "free_bytes"), [(2 * DAY_S, 1 << 30), (0, 0)], ids=["old files", "a full volume"]
)
def test_a_new_master_removes_only_what_a_worker_has_written(
    job, written_paths, monkeypatch, age_s, free_bytes
):
    monkeypatch.setattr(shutil, "disk_usage", lambda folder: SimpleNamespace(total=1 << 30, free=free_bytes))
    create_files(written_paths, age_s)
    # The retention removes the oldest files first, so it would reach these before the job's result.
    foreign = create_files((job.shared.folder / name for name in FOREIGN), age_s + 60)

    job.fail_over()

    eventually(lambda: not any(path.exists() for path in written_paths))
    assert files_on(job.shared) == foreign
