"""This module measures the processor time that recording a trace adds to a simulated demo.

A sample is one process that runs a demo with a fixed seed, so every sample does the same work. The speed of a
shared machine changes from second to second by more than recording costs. The samples of one round therefore
run at the same time on the same core, where they take turns every few milliseconds and meet the same
conditions. Each round gives a ratio, and ``paired_ratio`` tells how well the rounds agree.

There are three kinds of sample. ``on`` has ``--trace``, and includes writing the file. ``off`` does not. The
baseline is like ``off``, but kazoo's own methods replace the hooks that every request and reply passes.
"""

import os
import resource
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from subprocess import DEVNULL

from app.os_support import REPRODUCIBLE_ENVIRONMENT
from app.project.folders import TOP
from app.project.subprocesses import Child, running
from lab.course_modules import TOURS
from proof.bench.paired_ratio import paired_ratio
from proof.bench.sampling import TRACE_OFF_TARGET, TRACE_ON_TARGET, Effort, Measured, TraceCost, median_ms

_SEED = "7"
_ROUNDS = 15
_SAMPLE_TIMEOUT_S = 300.0
_PROGRAM = """
import os, sys

if hasattr(os, "sched_setaffinity"):
    os.sched_setaffinity(0, [max(os.sched_getaffinity(0))])
from lab.simulated import __main__ as simulation

simulation.begin({seed})
from app.zookeeper.tracing import TracedClient, TracedConnection

if sys.argv[1] == "baseline":
    for hooked in (TracedClient, TracedConnection):
        for name in [name for name, member in vars(hooked).items() if callable(member)]:
            delattr(hooked, name)
simulation.play({seed}, *sys.argv[2:])
"""


def recording(hosts: str, effort: Effort) -> Measured:
    """Measure the cost of recording for each of the three demos. The servers at ``hosts`` are not used."""
    with tempfile.TemporaryDirectory() as folder:
        # Without cached bytecode, compiling would inflate every sample and flatter the ratio.
        is_cached = not sys.dont_write_bytecode and os.access(TOP, os.W_OK)
        caching = {} if is_cached else {"PYTHONDONTWRITEBYTECODE": "", "PYTHONPYCACHEPREFIX": folder}
        environ = {**os.environ, **REPRODUCIBLE_ENVIRONMENT, **caching}
        _processor_s(environ, [["off", str(TOP / TOURS["easy"]), "--operations", "1"]])
        return [_cost(name, effort, environ, Path(folder, "trace.jsonl")) for name in TOURS]


def _cost(name: str, effort: Effort, environ: dict[str, str], trace_file: Path) -> TraceCost:
    script = str(TOP / TOURS[name])
    samples = [["baseline", script], ["off", script], ["on", script, "--trace", str(trace_file)]]
    rounds = [_processor_s(environ, samples) for _ in range(effort.times(_ROUNDS))]
    baseline, off, on = zip(*rounds, strict=True)
    return TraceCost(
        name,
        median_ms(baseline),
        median_ms(off),
        median_ms(on),
        paired_ratio(off, baseline, TRACE_OFF_TARGET),
        paired_ratio(on, baseline, TRACE_ON_TARGET),
    )


def _processor_s(environ: dict[str, str], samples: list[list[str]]) -> list[float]:
    """Run samples at the same time, on one core if the system allows that, and return their processor times.

    Args:
        environ: The environment of the processes.
        samples: The kind, the script and the options of each sample.

    Raises:
        ChildProcessError: A demo failed or did not finish.
    """
    command = [sys.executable, "-c", _PROGRAM.format(seed=_SEED)]
    with ExitStack() as closing:
        run = partial(
            running, own_session=False, grace_s=0, cwd=TOP, env=environ, stdout=DEVNULL, stderr=DEVNULL
        )
        processes = [closing.enter_context(run([*command, *sample])) for sample in samples]
        try:
            return [_wait_for_processor_s(process) for process in processes]
        except subprocess.SubprocessError as error:
            raise ChildProcessError(f"{Path(samples[0][1]).name} failed or did not finish") from error


def _wait_for_processor_s(process: Child) -> float:
    """Wait for a child, and return its processor time, which the system adds to the total at that moment."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    if status := process.wait(_SAMPLE_TIMEOUT_S):
        raise subprocess.CalledProcessError(status, process.args)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime - before.ru_utime + after.ru_stime - before.ru_stime
