"""These tests use real processes to check how a chaos run finds leaked descriptors and processes."""

import os
import signal
import subprocess
import sys
import time
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace

import pytest

from lab.cleanup_guard import GuardedDirectory
from lab.workers import LocalWorker
from proof.chaos.environment import MAX_DESCRIPTORS, descriptor_leaks, leaked_processes
from tests.conftest import until
from tests.prerequisites import require_program

pytestmark = pytest.mark.linux("/proc")

# This script opens descriptors, starts children that exit with it, and then creates a file to signal that.
_OPENS = """
import os, pathlib, subprocess, sys, time
held = [os.dup(0) for _ in range(int(sys.argv[1]))]
started = [subprocess.Popen(["cat"], stdin=subprocess.PIPE) for _ in range(int(sys.argv[2]))]
pathlib.Path(sys.argv[3]).touch()
time.sleep(60)
"""


@contextmanager
def worker(descriptors=0, processes=0):
    """Start a fake worker with this many extra descriptors and children. Yield it and its environment."""
    with GuardedDirectory() as directory:
        ready = directory.path / "ready"
        environment = {**os.environ, "SHARED_DIR": str(directory.path)}
        pod = LocalWorker(1, directory, environment)
        pod.start([sys.executable, "-c", _OPENS, str(descriptors), str(processes), str(ready)])
        try:
            while not ready.exists():
                assert pod.ended() is None
                time.sleep(0.01)
            yield pod, environment
        finally:
            pod.send(signal.SIGKILL)
            pod.gone(time.monotonic() + 10)


@pytest.mark.parametrize("descriptors", [0, MAX_DESCRIPTORS])
def test_a_worker_with_too_many_open_descriptors_is_reported(descriptors):
    with worker(descriptors) as (pod, _):
        assert [found.startswith("worker-1 has ") for found in descriptor_leaks([pod])] == [True] * bool(
            descriptors
        )


def test_a_process_that_belongs_to_no_worker_is_reported():
    with worker() as (pod, environment):
        shared_dir = Path(environment["SHARED_DIR"])
        assert list(leaked_processes([pod], shared_dir)) == []
        with subprocess.Popen(["sleep", "60"], env=environment) as stray:
            found = until(
                lambda: list(leaked_processes([pod], shared_dir)), lambda: "nobody"
            )  # once it has begun
            stray.kill()
        assert found == [f"process {stray.pid}"]


@pytest.mark.parametrize(("processes", "strange"), [(2, 0), (4, 2)])
def test_a_worker_may_have_only_a_fork_server_and_a_job_process(processes, strange):
    with worker(processes=processes) as (pod, environment):
        assert len(list(leaked_processes([pod], Path(environment["SHARED_DIR"])))) == strange


def test_a_workers_children_are_also_found_without_proc(monkeypatch):
    require_program("pgrep")
    with worker(processes=2) as (pod, _):
        from_proc = pod.descendants()
        monkeypatch.setattr("lab.workers.sys", SimpleNamespace(platform="darwin"))

        assert len(from_proc) == 2
        assert sorted(pod.descendants()) == sorted(from_proc)
