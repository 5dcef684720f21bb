"""In these scenarios the results on the shared volume exceed the limits of one day and 1 GiB."""

import errno
import os
from collections.abc import Mapping
from pathlib import Path

import eventlet

from app.consistency.engine.transactions import job_id_for
from proof.simulation.fault_schedules import check
from proof.simulation.fault_schedules.cluster import Cluster
from proof.simulation.harness import SimulationHarness

_MINUTE_S, _HOUR_S, _DAY_S = 60, 3_600, 86_400
_LARGE_BYTES = 600 << 20  # two such results exceed the size limit


def _results_left(cluster: Cluster, results: Mapping[str, tuple[int, int]]) -> set[str]:
    """Write results, let a new master find them, and return the names that it has kept after ten seconds.

    Args:
        cluster: The workers.
        results: The age in seconds and the size in bytes of each result, by name.
    """
    files = {name: cluster.shared / "results" / f"{job_id_for(name)}.1.0.png" for name in results}
    for name, (age_s, size) in results.items():
        file = files[name]
        file.touch()
        os.truncate(file, size)  # a sparse file takes no space
        written_s = file.stat().st_mtime - age_s  # the volume has the real clock
        os.utime(file, (written_s, written_s))
    cluster.primary.end(30.0)
    eventlet.sleep(10.0)
    return {name for name, file in files.items() if file.exists()}


def old_results(stage: SimulationHarness, root: Path) -> None:
    """One result is older than the age limit, and another is a little younger."""
    left = _results_left(Cluster(stage, root), {"expired": (2 * _DAY_S, 1), "valid": (23 * _HOUR_S, 1)})
    check(left == {"valid"}, "a result is kept as long as the age limit says", f"{sorted(left)} are left")


def large_results(stage: SimulationHarness, root: Path) -> None:
    """Three results exceed the size limit, and two of them are only minutes old."""
    ages_s = {"old": _HOUR_S, "young": 2 * _MINUTE_S, "youngest": _MINUTE_S}
    left = _results_left(Cluster(stage, root), {name: (age, _LARGE_BYTES) for name, age in ages_s.items()})
    guarantee = "the size limit removes old results only"
    check(left == {"young", "youngest"}, guarantee, f"{sorted(left)} are left")


def exhausted_quota(stage: SimulationHarness, root: Path) -> None:
    """The volume reports free bytes, but its quota or its inodes are used up."""
    cluster = Cluster(stage, root)
    error_number = stage.choose.choice((errno.EDQUOT, errno.ENOSPC))
    cluster.fail_writes(error_number, lambda path: cluster.shared in (path, path.parent))
    left = _results_left(cluster, {"older": (2 * _HOUR_S, 1), "newer": (_HOUR_S, 1)})
    check(left == {"newer"}, "a full volume loses its oldest result", f"{sorted(left)} are left")
