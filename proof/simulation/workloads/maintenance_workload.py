"""The ``maintenance`` workload runs scripted scenarios of upgrades, failing disks, retries and expiry.

As in the ``recovery`` workload, each seed runs one scenario, in rotation.
"""

from proof.simulation.fault_schedules import disks, failing_own_disks, restarts, retention, retries, startup
from proof.simulation.harness import RunResult, RunSpec
from proof.simulation.workloads.recovery_workload import play_scenario

# Seed 1 runs the first scenario. The first few cover different subjects, because a short search runs no more.
SCENARIOS = (
    restarts.late_claim,
    failing_own_disks.failing_backup,
    retries.retry_at_the_admission_limit,
    retries.retry_restores_both_disks,
    retention.exhausted_quota,
    startup.staggered_start,
    failing_own_disks.failing_primary,
    failing_own_disks.failing_backup_promoted,
    restarts.result_during_reset,
    startup.simultaneous_start,
    failing_own_disks.nearly_full_primary,
    failing_own_disks.failing_machine,
    failing_own_disks.all_disks_failing,
    retries.retry_of_an_ended_job,
    retries.retry_with_altered_copies,
    retries.retry_during_the_clean_up,
    disks.primary_without_upload,
    retention.old_results,
    retention.large_results,
    startup.rolling_restart,
    restarts.late_reduced_value,
    restarts.late_read,
    restarts.restart_of_many_tasks,
    disks.altered_before_the_split,
)


def play(spec: RunSpec) -> RunResult:
    """Run the scenario of the run's seed."""
    return play_scenario(SCENARIOS, spec)
