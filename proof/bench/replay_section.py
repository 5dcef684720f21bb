"""This module is the benchmark's section for the replay viewer. ``replay_cost`` does the measuring."""

import json
import subprocess
import sys

from app.project.folders import TOP
from lab.console import print_to_stderr
from proof.bench import replay_cost
from proof.bench.sampling import Effort, Measured, ReplayCost

_ROUNDS = 7
_TIMEOUT_S = 1800.0


def replay(hosts: str, effort: Effort) -> Measured:
    """Measure the replay viewer. The servers at ``hosts`` are not used.

    Raises:
        ChildProcessError: The measurement failed or did not finish.
    """
    if replay_cost.browser_program() is None:
        print_to_stderr("bench: replay: opening and seeking are not measured without Chromium and Playwright")
    sizes = (str(effort.times(whole)) for whole in (_ROUNDS, replay_cost.OPERATIONS, replay_cost.SEEKS))
    command = [sys.executable, "-m", replay_cost.__name__, *sizes]
    try:
        process = subprocess.run(command, cwd=TOP, capture_output=True, timeout=_TIMEOUT_S, check=True)
    except subprocess.SubprocessError as error:
        raise ChildProcessError(f"python {' '.join(command[1:])} failed or did not finish") from error
    return [ReplayCost(what, ratio, "x", target) for what, ratio, target in json.loads(process.stdout)]
