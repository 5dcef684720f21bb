"""The ``recovery`` workload runs scripted scenarios, one for each seed, in rotation.

The scenarios are separate from the random workloads so that adding one changes no seed of those workloads.
The homework grader depends on their seeds.
"""

import gc
from collections.abc import Callable, Sequence
from pathlib import Path

from app.checker.verdict import Verdict, violated
from proof.simulation.fault_schedules import CheckFailed, SetupFailed, backlog, disks, replicas, retries
from proof.simulation.harness import RunResult, RunSpec, SimulationHarness
from proof.simulation.temp_folders import scratch_folder
from proof.simulation.workloads.worker_workload import add_jobs

# Seed 1 runs the first scenario. The most expensive ones come last.
SCENARIOS = (
    replicas.data_loss_during_write,
    retries.retry_with_too_few_workers,
    disks.unreadable_upload,
    disks.lost_upload,
    disks.late_upload,
    disks.resent_upload,
    disks.full_disk,
    retries.overlapping_retries,
    retries.rapid_second_attempt,
    backlog.hand_over,
    backlog.many_recent_records,
    backlog.old_waiting_jobs,
)


def play(spec: RunSpec) -> RunResult:
    """Run the scenario of the run's seed."""
    return play_scenario(SCENARIOS, spec)


def play_scenario(scenarios: Sequence[Callable[[SimulationHarness, Path], None]], spec: RunSpec) -> RunResult:
    """Run the one of ``scenarios`` that the seed selects. A scenario ignores the limits of shrinking."""
    gc.disable()  # the green threads of a dead process must not be unwound
    add_jobs()
    scenario = scenarios[(spec.seed - 1) % len(scenarios)]
    name = scenario.__name__
    with scratch_folder() as root:
        stage = SimulationHarness(spec)
        try:
            scenario(stage, root)
            result = name, Verdict("held", f"the scenario {name} passed")
        except CheckFailed as failure:
            result = failure.guarantee, violated(f"in the scenario {name}, {failure}")
        except SetupFailed as failure:
            result = name, Verdict("in doubt", f"the scenario {name} is inconclusive: {failure}")
        return stage.run_result([result], clients=1)
