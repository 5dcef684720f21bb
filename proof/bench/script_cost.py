"""This module measures a run of each script, relative to a program that only connects to ZooKeeper."""

import os
import sys
from statistics import median

from app.project.folders import TOP
from lab.course_modules import DEMOS
from proof.bench.command_timing import run_command
from proof.bench.sampling import Effort, Measured, ScriptCost

_ROUNDS = 5
_BASELINE = """
import os

os.environ.setdefault("EVENTLET_NO_GREENDNS", "yes")
from kazoo.client import KazooClient
from kazoo.handlers.eventlet import SequentialEventletHandler

client = KazooClient(os.environ["ZK_HOSTS"], handler=SequentialEventletHandler())
client.start()
client.stop()
"""


def scripts(hosts: str, effort: Effort) -> Measured:
    """Run the baseline and the three scripts in turn, on the servers at ``hosts``.

    Raises:
        ChildProcessError: A script failed or did not finish.
    """
    environ = {**os.environ, "ZK_HOSTS": hosts, "DEMO_PAUSE": "0"}
    programs = {"the baseline": ["-c", _BASELINE]} | {script: [script] for script in DEMOS.values()}
    rounds = [
        [run_command(name, [sys.executable, *words], TOP, environ) for name, words in programs.items()]
        for _ in range(effort.times(_ROUNDS))
    ]
    baselines, *runs_by_script = zip(*rounds, strict=True)
    baseline_s = median(run.elapsed_s for run in baselines)
    baseline_processor_s = median(run.processor_s for run in baselines)
    results = []
    for script, runs in zip(DEMOS.values(), runs_by_script, strict=True):
        elapsed_s = median(run.elapsed_s for run in runs)
        processor_s = median(run.processor_s for run in runs)
        ratios = elapsed_s / baseline_s, processor_s / baseline_processor_s
        results.append(ScriptCost(script, elapsed_s, processor_s, *ratios))
    return results
