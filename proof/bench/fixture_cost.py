"""This module measures the pytest fixture ``zookeeper``, by running the tests in ``fixture_workloads``.

- Election: three processes use kazoo's ``Election``. The test crashes the leader, and waits for the next one.
  The whole ``pytest`` command is timed, so the run on Java includes the start of one server and a session
  timeout of 4 s. The two commands run in turn, three times each.
- Real processes: the same command runs with and without ``--zookeeper-processes real``, five times each, on
  servers that are already running. The result compares the means.
- Requests: each process sets its own znode in a loop, on simulated servers. The CPU time is measured once all
  processes have started, and is divided by the number of sets. The result is the median of three seeds.
- Memory: the resident memory of pytest and of the fixture's two processes is added up at the end of each
  seed.
"""

import json
import os
import random
import shutil
import sys
import tempfile
import time
from pathlib import Path
from statistics import mean, median

from app.project.folders import TOP
from lab.console import print_to_stderr
from lab.real_servers import java_install
from proof.bench.cluster import has_proc
from proof.bench.command_timing import run_command
from proof.bench.sampling import Effort, FixtureCost, Measured

_WORKLOADS = Path(__file__).with_name("fixture_workloads.py")
_TEST_FILE = "test_workloads.py"
_ROUNDS = 3
_PROCESS_ROUNDS = 5
# Sessions expire only at a server's ticks. Without a random pause, a run would take a whole number of them.
_TICK_S = 2
_SEEDS = 20
_MEMORY_SEEDS = 100
_ELECTION_TARGET = 0.5
_REAL_PROCESSES_TARGET = 1.25
_REQUEST_TARGET = 2.0
_MEMORY_TARGET = 1.02  # no growth, apart from the noise of the measurement


def fixture(hosts: str, effort: Effort) -> Measured:
    """Measure seeds, requests and memory in the simulation, and real processes on the servers ``hosts``.

    Raises:
        ChildProcessError: pytest failed or did not finish.
    """
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        shutil.copyfile(_WORKLOADS, folder / _TEST_FILE)
        results = [_request_cost(folder, effort)]  # this run also fills the caches for the timed ones
        if java_install.find():
            results.insert(0, _election_time(folder, effort))
        else:
            print_to_stderr("bench: fixture: the election is not timed without ZooKeeper for Java")
        results.append(_real_processes_time(folder, hosts, effort))
        if has_proc():
            results.append(_memory_growth(folder, effort))
        return results


def _election_time(folder: Path, effort: Effort) -> FixtureCost:
    simulated, real = [], []
    for _ in range(effort.times(_ROUNDS)):
        simulated.append(_pytest_s(folder, "test_election", *_simulated(_SEEDS)))
        real.append(_pytest_s(folder, "test_election", "--zookeeper", "java"))
    what = f"election with a crash: {_SEEDS} simulated seeds relative to a run on Java ({median(real):.1f} s)"
    return FixtureCost(what, median(simulated) / median(real), "x", _ELECTION_TARGET)


def _real_processes_time(folder: Path, hosts: str, effort: Effort) -> FixtureCost:
    times_s: dict[str, list[float]] = {"imitated": [], "real": []}
    for _ in range(effort.times(_PROCESS_ROUNDS)):
        for kind, samples in times_s.items():
            time.sleep(random.uniform(0, _TICK_S))
            samples.append(_pytest_s(folder, "test_election", "--zookeeper-processes", kind, ZK_HOSTS=hosts))
    imitated_s, real_s = map(mean, times_s.values())
    what = f"election with a crash: real processes relative to imitated ones ({imitated_s:.1f} s)"
    return FixtureCost(what, real_s / imitated_s, "x", _REAL_PROCESSES_TARGET)


def _request_cost(folder: Path, effort: Effort) -> FixtureCost:
    runs = _measured(folder, "writers", effort.times(_ROUNDS))
    few_s, many_s = (median(run["request_s"] for run in runs if run["processes"] == n) for n in (3, 30))
    what = f"CPU time per request: 30 processes relative to 3 ({1000 * few_s:.2f} ms)"
    return FixtureCost(what, many_s / few_s, "x", _REQUEST_TARGET)


def _memory_growth(folder: Path, effort: Effort) -> FixtureCost:
    seeds = 1 + effort.times(_MEMORY_SEEDS - 1)
    first, *_, last = (run["resident_kib"] for run in _measured(folder, "test_memory", seeds))
    what = f"memory: seed {seeds} of the election relative to seed 1 ({first / 1024:.0f} MiB)"
    return FixtureCost(what, last / first, "x", _MEMORY_TARGET)


def _simulated(seeds: int) -> list[str]:
    return ["--zookeeper", "simulated", "--zookeeper-seeds", str(seeds)]


def _measured(folder: Path, tests: str, seeds: int) -> list[dict[str, float]]:
    """Run these tests on simulated servers, and return what each of their runs has recorded."""
    file = folder / "measured.jsonl"
    file.unlink(missing_ok=True)
    _pytest_s(folder, tests, *_simulated(seeds))
    return [json.loads(line) for line in file.read_text(encoding="utf-8").splitlines()]


def _pytest_s(folder: Path, tests: str, *options: str, **variables: str) -> float:
    """Run the tests whose names contain ``tests``, and return the elapsed time of the whole command."""
    environ = {**os.environ, **variables, "PYTHONPATH": str(TOP), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [
        sys.executable,
        "-m",
        "pytest",
        "-p",
        "lab.pytest_plugin.plugin",
        _TEST_FILE,
        "-k",
        tests,
        *options,
    ]
    return run_command(f"pytest -k {tests} {' '.join(options)}", command, folder, environ).elapsed_s
