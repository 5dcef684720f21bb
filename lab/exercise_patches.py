"""This module lists the patches that break a guarantee in an exercise."""

from pathlib import Path

from lab.course_modules import patches, scripts
from lab.patched_copies import read_patch

# The workload and the broken guarantee of each patch in docs/exercises. Those patches have no comment,
# because students should find the guarantee themselves.
EXERCISES = {
    "no_write_back": ("quorum", "A read returns a value only after W replicas have stored it."),
    "clients_id": ("quorum", "Each write has its own id, so a version identifies exactly one value."),
    "plain_get": (
        "quorum",
        "A replica's response is up to date, and a replica responds only while its host is alive.",
    ),
    "small_quorums": ("quorum", "Every read quorum overlaps the write quorum of the last completed write."),
    "no_epoch_check": ("pair", "A deposed primary does not serve reads."),
    "ack_first": (
        "pair",
        "The backup acknowledges a payload only after it has written the payload to its disk.",
    ),
    "blind_publisher": ("eventual", "A publisher overwrites only the version that it has read."),
    "no_hold_back": ("causal", "A replica applies a write only after the write's dependencies."),
    "chaos/no_version_check": (
        "worker",
        "Only the last worker that claimed a task can store the task's result.",
    ),
}


def module_patches(module: str) -> dict[str, Path]:
    """Return the patches next to a course module's demo, by their names without the module's name."""
    return {patch.stem.removeprefix(f"{module}_"): patch for patch in patches(scripts()[module])}


def broken_guarantee(patch: Path) -> str:
    """Return the comment of a patch, which states the guarantee that the patch breaks."""
    lines = read_patch(patch).splitlines()
    return " ".join(line.removeprefix("#").strip() for line in lines if line.startswith("#"))
