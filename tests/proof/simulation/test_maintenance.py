"""The scenarios of the workload `maintenance` pass with the real code, and kill their mutants."""

import pytest

from proof.mutants import FOLDER
from proof.simulation.workloads.maintenance_workload import SCENARIOS

pytestmark = pytest.mark.slow

NAMES = [scenario.__name__ for scenario in SCENARIOS]
ONE_VERSION = "a result comes from one version of the code"
REPLACED = "healthy workers replace one whose disk fails"
REPORTS = "a retry reports the stored upload"
RESTORES = "a retry restores the copies on both disks"
ACCEPTS = "a ready cluster accepts an upload"
# A mutant, a scenario that kills it, and the guarantee that it violates.
MUTANTS = [
    ("outdated_result_counts", "late_claim", ONE_VERSION),
    ("outdated_result_counts", "result_during_reset", ONE_VERSION),
    ("failing_backup_stays", "failing_backup", REPLACED),
    ("failing_primary_stays", "failing_primary", REPLACED),
    ("promoted_without_a_test", "failing_backup_promoted", REPLACED),
    ("small_file_clears_the_count", "nearly_full_primary", REPLACED),
    ("resigns_for_nobody", "all_disks_failing", "the master stays if no healthy worker can replace it"),
    ("retry_counts_twice", "retry_at_the_admission_limit", REPORTS),
    ("ended_job_is_unknown", "retry_of_an_ended_job", REPORTS),
    ("own_copy_stays_lost", "retry_restores_both_disks", RESTORES),
    ("altered_copy_stays", "retry_with_altered_copies", RESTORES),
    ("late_retry_leaves_its_copy", "retry_during_the_clean_up", "a finished job leaves only its result"),
    ("primary_never_fetches", "primary_without_upload", "a primary fetches the uploads that it lacks"),
    ("input_taken_as_it_is", "altered_before_the_split", "an acknowledged job finishes"),
    ("quota_is_not_full", "exhausted_quota", "a full volume loses its oldest result"),
    ("results_never_expire", "old_results", "a result is kept as long as the age limit says"),
    ("young_results_removed", "large_results", "the size limit removes old results only"),
    ("new_worker_not_counted", "staggered_start", ACCEPTS),
    ("ready_too_early", "rolling_restart", ACCEPTS),
]


def test_every_scenario_passes(play):
    result = play(*(("maintenance", seed) for seed in range(1, len(NAMES) + 1)))
    assert result.outcome == "held", result.sentence


@pytest.mark.parametrize(("mutant", "scenario", "guarantee"), MUTANTS, ids=[row[1] for row in MUTANTS])
def test_a_scenario_kills_its_mutant(play_patched, mutant, scenario, guarantee):
    # A change to the code can shift the timing of a seed, so the scenario gets up to ten of them.
    seeds = (NAMES.index(scenario) + 1 + turn * len(NAMES) for turn in range(10))
    result = play_patched(FOLDER / "maintenance" / f"{mutant}.patch", "maintenance", seeds)
    assert (result.outcome, result.judge) == ("violated", guarantee), result.sentence
