"""This module runs demos and exercises on simulated servers, and returns what it has recorded of them."""

import os
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from app.project.folders import FOR_EXERCISES, TOP
from app.trace.format import Trace
from app.trace.reader import load_trace
from browser.build.output_folder import BuildError
from lab.course_modules import TOURS, scripts
from lab.patched_copies import apply, copy_source_tree

_SEED = 7  # the default of the page that runs a demo, so that a student can repeat the recorded run
_TIMEOUT_S = 600


@dataclass(frozen=True, slots=True)
class Recording:
    """One recorded run.

    Attributes:
        trace: The run's events.
        output: What the run printed.
    """

    trace: Trace
    output: str

    def output_of(self, act: int) -> str:
        """Return what the act with this number printed, including its heading."""
        found = re.search(rf"^Act {act}: .*?(?=\n\n|\Z)", self.output, flags=re.M | re.S)
        return found[0] if found else ""


def record_demo(name: str) -> Recording:
    """Record a built-in demo or the demo of a course module.

    Raises:
        BuildError: The demo does not run on simulated servers.
    """
    return _record(TOP / TOURS[name] if name in TOURS else scripts()[name], TOP)


def record_exercise(name: str) -> tuple[Recording, Recording]:
    """Record an exercise of docs/exercises with its patch, and then without it.

    Raises:
        BuildError: The exercise does not run on simulated servers.
    """
    script = Path("docs", "exercises", f"{name}.py")
    with TemporaryDirectory() as workdir:
        tree = copy_source_tree(Path(workdir), FOR_EXERCISES)
        apply(TOP / script.with_suffix(".patch"), tree)
        return _record(tree / script, tree), _record(TOP / script, TOP)


def _record(script: Path, tree: Path) -> Recording:
    environment = os.environ | {"PYTHONPATH": str(tree), "PYTHONUTF8": "1", "PYTHONHASHSEED": "0"}
    with TemporaryDirectory() as workdir:
        trace = Path(workdir, "trace.jsonl")
        command = [sys.executable, str(script), "--simulated", "--seed", str(_SEED), "--trace", str(trace)]
        try:
            run = subprocess.run(
                command, cwd=tree, env=environment, capture_output=True, encoding="utf-8",
                timeout=_TIMEOUT_S, check=False,
            )  # fmt: skip
        except subprocess.TimeoutExpired:
            raise BuildError(f"{script.name} --simulated did not finish within {_TIMEOUT_S} s") from None
        if "\nVERDICT " not in run.stdout or not trace.is_file():
            cause = (run.stderr.strip() or "it printed no verdict").splitlines()[-1]
            raise BuildError(f"{script.name} --simulated --trace FILE could not be recorded: {cause}")
        return Recording(load_trace(trace), run.stdout)
