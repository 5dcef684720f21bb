"""This module finds out how many processors the simulation may use, which can be fewer than it sees."""

import math
import os
from pathlib import Path


def usable_processors(cgroups: Path = Path("/proc/self/cgroup"), root: Path = Path("/sys/fs/cgroup")) -> int:
    """Return the number of processors that the CPU affinity and the cgroup quotas allow, at least one.

    Args:
        cgroups: The file that names this process's control groups (version 1 or 2).
        root: The folder where the control groups are mounted.
    """
    visible = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    try:
        lines = cgroups.read_text(encoding="utf-8").splitlines()
    except OSError:
        return visible  # not Linux
    limits = [visible]
    for line in lines:
        controllers, _, path = line.partition(":")[2].partition(":")
        if controllers and "cpu" not in controllers.split(","):
            continue
        top = root / "cpu" if controllers else root
        names = ("cpu.cfs_quota_us", "cpu.cfs_period_us") if controllers else ("cpu.max",)
        group = Path(path.lstrip("/"))
        # A quota of a parent group applies too, and a container often has only its own group at the top.
        for folder in (group, *group.parents):
            if (limit := _quota([top / folder / name for name in names])) is not None:
                limits.append(limit)
    return min(limits)


def _quota(files: list[Path]) -> int | None:
    """Return quota / period, rounded up; None if the files are missing or set no limit ("max" or -1)."""
    try:
        quota, period = (int(word) for file in files for word in file.read_text(encoding="ascii").split())
    except OSError, ValueError:
        return None
    return math.ceil(quota / period) if quota > 0 and period > 0 else None
