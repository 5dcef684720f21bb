"""The ``update`` workload simulates a rolling upgrade or downgrade while users upload jobs.

Workers of two releases run side by side. All run the current code, except for the format of a job's plan.
Each release writes its own format, and cannot read the format of a later release. In about half of the
runs each release also has its own job code, and a job's result must then come from one release only.
"""

from random import Random
from typing import Any, Self

import eventlet
from eventlet import hubs

from app.mapreduce import job_code, task_worker
from app.mapreduce.job_code import module_digests
from app.mapreduce.master import planning
from app.mapreduce.records import Plan
from proof.simulation.harness import RunResult, RunSpec
from proof.simulation.workloads import worker_workload
from proof.simulation.workloads.worker_workload import WorkerRun

_TODAY, _NEXT = "today's", "the next one"
_WAYS = ((_TODAY, _NEXT), (_NEXT, _TODAY))  # the updates, as (from, to)
_NUMBER = b'{"format":2,"more":0,'
# The choices for the longest pause between two workers' updates, and the time limit for an orderly shutdown,
# in seconds.
_REST_S = (0.5, 6.0)
_END_S = 30.0
# The last messages of a stopped worker arrive within this many seconds.
_LATE_S = 1.0

_releases: dict[str, str] = {}  # by worker
_runs: list[WorkerRun] = []


def play(spec: RunSpec) -> RunResult:
    """Run the ``worker`` workload with a rolling update, and return the checked result."""
    for module in (planning, task_worker):
        setattr(module, Plan.__name__, _Plan)
    return worker_workload.play(spec, _updating)


def _updating(run: WorkerRun) -> Any:
    choose = run.stage.random_for("update")
    before, after = choose.choice(_WAYS)
    _runs.append(run)
    _releases.update({host.name: before for host in run.hosts})
    run.judge.releases = 2
    if choose.random() < 0.5:
        setattr(job_code, module_digests.__name__, _codes)
        run.judge.has_code = lambda name, code: code.startswith(f"{_releases[name]}'s ")
    return eventlet.spawn(_update, run, after, choose)


def _update(run: WorkerRun, to: str, choose: Random) -> None:
    """Shut the workers down in an orderly way, one at a time, and restart each with the release ``to``."""
    rest_s = choose.choice(_REST_S)
    for host in choose.sample(run.hosts, len(run.hosts)):
        eventlet.sleep(choose.uniform(0.0, rest_s))
        host.end(_END_S)
        eventlet.sleep(_LATE_S)
        _releases[host.name] = to
        host.start()


class _Plan(Plan):
    """A plan that is written and read in the format of the running worker's release."""

    def to_bytes(self) -> bytes:
        data = super().to_bytes()
        return _NUMBER + data[1:] if _current_release() == _NEXT else data

    @classmethod
    def from_bytes(cls, data: bytes) -> Self:
        return super().from_bytes(data.replace(_NUMBER, b"{") if _current_release() == _NEXT else data)


def _codes(found: job_code.SourceFiles) -> dict[str, str]:
    return {job: f"{_current_release()}'s {code}" for job, code in module_digests(found).items()}


def _current_release() -> str:
    """Return the release of the worker whose code is running now."""
    process = hubs.get_hub().acting
    return next(_releases[host.name] for host in _runs[0].hosts if host.process is process)
