"""These fixtures run simulation seeds in separate processes, on the real code or on patched code."""

import json
import os
import shutil
import signal
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest

from app.os_support import REPRODUCIBLE_ENVIRONMENT
from app.project.folders import TOP
from lab.patched_copies import apply
from tests.proof.simulation.playing import copy_of_the_code


@dataclass(frozen=True)
class SeedResult:
    """The result of running a seed."""

    outcome: str
    judge: str
    sentence: str


@pytest.fixture(scope="module")
def play(tmp_path_factory):
    """Yield a function that runs each (workload, seed) until one does not hold, and returns the last result.

    Its keyword ``tree`` names a copy of the code to run. See seed_runner.py.
    """
    # Without -B, two patches of one file within a second could be taken for the same source.
    command = [sys.executable, "-B", "-P", "-W", "ignore", Path(__file__).with_name("seed_runner.py")]
    log, pipe = tmp_path_factory.mktemp("seeds") / "log", subprocess.PIPE
    with (
        log.open("wb") as errors,
        subprocess.Popen(
            command, env=os.environ | REPRODUCIBLE_ENVIRONMENT, stdin=pipe, stdout=pipe, stderr=errors,
            text=True, start_new_session=True,
        ) as runner,
    ):  # fmt: skip

        def run(*seeds, tree=TOP):
            print(json.dumps([str(tree), seeds]), file=runner.stdin, flush=True)
            result = json.loads(runner.stdout.readline() or "null")
            assert result, log.read_text(errors="replace")[-2000:]
            return SeedResult(*result)

        yield run
        runner.stdin.close()
        try:
            runner.wait(30)
        except subprocess.TimeoutExpired:  # after a test's timeout, a seed is still running
            os.killpg(runner.pid, signal.SIGKILL)


@pytest.fixture(scope="module")
def play_patched(play, tmp_path_factory):
    """Return a function that applies a patch to a copy of the code, calls ``play``, and undoes the patch."""
    tree = copy_of_the_code(tmp_path_factory.mktemp("code"))

    def run(patch, workload, seeds):
        changed = apply(TOP / patch, tree)
        try:
            return play(*((workload, seed) for seed in seeds), tree=tree)
        finally:
            for name in changed:
                shutil.copy2(TOP / name, tree / name)

    return run
