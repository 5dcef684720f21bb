"""This module runs the benchmark sections in order, then prints and saves their results."""

import os
import platform
import time
from argparse import Namespace
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from queue import Empty

from app.errors import AppError, BadSettingError
from app.zookeeper import client as zk
from lab.console import print_to_stderr
from lab.workers import WorkersError
from proof.bench import causal, protocols, replay_section, scaling, scenario_cost, trace_cost, worker_speed
from proof.bench.cluster import BenchmarkCluster, has_proc
from proof.bench.fixture_cost import fixture
from proof.bench.results import BenchmarkResults
from proof.bench.sampling import Effort, Measured
from proof.bench.script_cost import scripts

_PROTOCOLS: Mapping[str, Callable[[str, Effort], Measured]] = {
    "primary-backup": protocols.primary_backup,
    "quorum": protocols.quorum,
    "configuration": protocols.configuration,
    "causal": causal.causal,
    "replicas": scaling.replicas,
    "watchers": scaling.watchers,
    "clients": scaling.clients,
    "trace": trace_cost.recording,
    "replay": replay_section.replay,
    "scenarios": scenario_cost.scenarios,
    "scripts": scripts,
    "fixture": fixture,
}
_WORKERS: Mapping[str, Callable[[BenchmarkCluster, Effort], Measured]] = {
    "pictures": worker_speed.pictures,
    "photos": worker_speed.photos,
    "small-uploads": worker_speed.small_uploads,
    "tasks": worker_speed.tasks,
    "worker": worker_speed.others,
    "history": worker_speed.history,
}
# These errors end one section, but not the whole run.
_SECTION_ERRORS: tuple[type[Exception], ...] = (
    AppError, WorkersError, OSError, Empty, zk.TransactionFailed, *zk.NO_REPLY
)  # fmt: skip


def measure(hosts: str, options: Namespace) -> str:
    """Run the selected sections and print the report.

    Returns:
        "in doubt" if a section could not be measured, and otherwise "held". A missed target still gives
            "held", because a busy machine misses some targets.

    Raises:
        BadSettingError: An output file cannot be written.
    """
    report, effort = BenchmarkResults(options.samples, _machine()), Effort(options.samples)
    if not has_proc():
        omitted = "the workers' memory, their idle CPU use, and the fixture's memory"
        print_to_stderr(f"bench: this system has no /proc, so these measurements are omitted: {omitted}")
    try:
        zk.disconnect(zk.connect(hosts, session_timeout_s=10))  # fail once, not in every section
        try:
            for name in options.only:
                if name in _PROTOCOLS:
                    _section(name, partial(_PROTOCOLS[name], hosts, effort), report)
            if of_workers := [name for name in options.only if name in _WORKERS]:
                _section(
                    "five workers", lambda: _run_worker_sections(hosts, of_workers, effort, report), report
                )
        except KeyboardInterrupt:
            report.left_out.append("the remaining sections: the run was interrupted")
            raise
        finally:
            report.machine["load after"] = _load()
            print(report.as_json() if options.json else report.as_text())
        _write(options, report)
    except OSError as error:
        raise BadSettingError(f"{error.filename} cannot be written: {error.strerror}") from error
    return "in doubt" if report.left_out else "held"


def _run_worker_sections(hosts: str, names: list[str], effort: Effort, report: BenchmarkResults) -> Measured:
    """Run these sections on one cluster. Raises one of ``_SECTION_ERRORS`` if its workers do not start."""
    with BenchmarkCluster.started(hosts) as cluster:
        cluster.settled()
        cluster.configure(1024)
        for name in names:
            _section(name, partial(_WORKERS[name], cluster, effort), report)
    return ()


def _section(name: str, measure: Callable[[], Measured], report: BenchmarkResults) -> None:
    """Run one section. If it fails, note that in the report so that the next section can run."""
    os.sync()  # otherwise ZooKeeper's log waits behind the previous section's writes
    began = time.monotonic()
    try:
        report.take(measure())
    except _SECTION_ERRORS as error:
        report.left_out.append(f"{name}: {str(error) or repr(error)}")
    print_to_stderr(f"bench: the section '{name}' took {time.monotonic() - began:.0f} s")


def _write(options: Namespace, report: BenchmarkResults) -> None:
    """Write the output files that the options request."""
    files: dict[Path, str] = {}
    if options.into is not None:
        files[options.into / "bench.txt"] = report.as_text() + "\n"
        files[options.into / "bench.json"] = report.as_json() + "\n"
    if charts := [path for path in (options.svg, options.into and options.into / "bench.svg") if path]:
        from proof.bench.chart import as_svg  # matplotlib is a development package

        files |= dict.fromkeys(charts, as_svg(report))
    for path, text in files.items():
        path.write_text(text, encoding="utf-8")
        print_to_stderr(f"bench: wrote {path}")


def _machine() -> dict[str, object]:
    """Return the facts about this machine that are needed to interpret the results."""
    return {
        "date": datetime.now(UTC).strftime("%Y-%m-%d %H:%M UTC"),
        "cores": os.cpu_count() or 0,
        "system": f"{platform.system()} {platform.machine()}",
        "Python": platform.python_version(),
        "load before": _load(),
    }


def _load() -> float:
    """Return the one-minute load average, which includes unrelated processes."""
    return round(os.getloadavg()[0], 2)
