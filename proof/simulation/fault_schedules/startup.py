"""In these scenarios a client uploads as soon as the workers' readiness probes have succeeded."""

from collections.abc import Iterable
from pathlib import Path

import eventlet

from proof.polling import until
from proof.simulation.fault_schedules import check
from proof.simulation.fault_schedules.cluster import Cluster, rows
from proof.simulation.harness import SimulationHarness
from proof.simulation.workloads.worker_process import WorkerHost
from proof.simulation.workloads.worker_workload import WORKERS

# Less than the time after which a worker becomes ready regardless of the cluster.
_READY_S = 25.0
_SESSION_S = 10.0  # long enough for a slow link


def _start(hosts: Iterable[WorkerHost]) -> None:
    """Start the workers, and wait until each has responded to ``/readyz`` with status 200."""

    def is_ready(host: WorkerHost) -> bool:
        answer = host.ask("GET", "/readyz", _READY_S)
        return answer is not None and answer.status == 200

    def start(host: WorkerHost) -> bool:
        host.start()
        return until(lambda: is_ready(host), _READY_S, 0.02)

    for host, starting in [(host, eventlet.spawn(start, host)) for host in hosts]:
        check(starting.wait(), "a worker becomes ready", f"{host.name} is not ready after {_READY_S:g} s")


def _check_first_upload(cluster: Cluster, key: str) -> None:
    answer = cluster.send(key, rows(1))
    check(answer.status == 200, "a ready cluster accepts an upload", f"it responded {answer.body.decode()}")


def simultaneous_start(stage: SimulationHarness, root: Path) -> None:
    """All workers start at once, as in ``lab up``, and an upload needs all of them."""
    cluster = Cluster(stage, root, min_nodes=WORKERS, start=False)
    _start(cluster.hosts.values())
    _check_first_upload(cluster, "first")


def staggered_start(stage: SimulationHarness, root: Path) -> None:
    """Each worker starts when the one before is ready. The master hears of the last one late."""
    stage.session_s = _SESSION_S
    cluster = Cluster(stage, root, min_nodes=WORKERS, start=False)
    *early, last = cluster.hosts.values()
    for host in early:
        _start([host])
    stage.record_fault("slow", cluster.primary.name)
    cluster.primary.line.slow(0.2)
    _start([last])
    _check_first_upload(cluster, "first")


def rolling_restart(stage: SimulationHarness, root: Path) -> None:
    """The workers are restarted one at a time, and a client uploads whenever the new worker is ready."""
    cluster = Cluster(stage, root, min_nodes=WORKERS)
    for host in stage.choose.sample(list(cluster.hosts.values()), WORKERS):
        stage.record_fault("crash", host.name)
        host.end(30.0)
        _start([host])
        _check_first_upload(cluster, f"after-{host.name}")
