"""This module times a whole command, including the start of its interpreter."""

import resource
import subprocess
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

_TIMEOUT_S = 300.0


class CommandTimes(NamedTuple):
    """The elapsed time of a command, and the processor time of all processes that it has waited for."""

    elapsed_s: float
    processor_s: float


def run_command(name: str, command: Sequence[str], folder: Path, environ: Mapping[str, str]) -> CommandTimes:
    """Run ``command`` in ``folder`` with the environment ``environ``, and return its times.

    Raises:
        ChildProcessError: The command failed or did not finish. The message calls it ``name``.
    """
    processor_before_s = _children_processor_s()
    began = time.perf_counter()
    try:
        process = subprocess.run(
            command, cwd=folder, env=environ, capture_output=True, timeout=_TIMEOUT_S, check=False
        )
    except subprocess.TimeoutExpired as error:
        raise ChildProcessError(f"{name} did not finish within {_TIMEOUT_S:g} s") from error
    if process.returncode:
        output = (process.stdout + process.stderr).decode(errors="replace")
        last_line = output.strip().rpartition("\n")[2]
        raise ChildProcessError(f"{name} exited with status {process.returncode}: {last_line}")
    return CommandTimes(time.perf_counter() - began, _children_processor_s() - processor_before_s)


def _children_processor_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime
