"""These tests check that the real code passes the simulated workloads and that flawed protocols fail them.

tests/proof/simulation/test_simulate.py also runs the workloads on the real code.
"""

import pytest

from tests.proof.simulation import worker_scenarios
from tests.proof.simulation.playing import copy_of_the_code, scenes


@pytest.mark.slow
def test_regression_seeds_hold(play):
    # 887: a user is refused while another user's identical request is in flight.
    # 61: ZooKeeper loses its data.
    # 14: files are damaged, and an update replaces the master, which has the other copy of an upload.
    result = play(("pair", 887), ("eventual", 61), ("update", 14))
    assert result.outcome == "held", result.sentence


@pytest.mark.slow
def test_a_pair_on_one_machine_is_accepted_after_the_third_member_has_stepped_aside(play):
    # In this seed, the disk of node-2 fails while node-2 copies the payloads to become the backup.
    result = play(("pair", 85))
    assert result.outcome == "held", result.sentence


@pytest.mark.slow
def test_a_pair_on_one_machine_is_a_violation_if_no_disk_has_failed(play, tmp_path):
    election = copy_of_the_code(tmp_path) / "app/cluster/election.py"
    election.write_text(election.read_text().replace("= machine_hash(machine)", '= ""'))
    assert play(*(("pair", seed) for seed in range(1, 40)), tree=tmp_path).outcome == "violated"


SLOW = pytest.mark.slow  # the quick suite keeps only a few cases
# Any of these checks of the pair may be the first to notice a missing or wrong payload.
KEPT = (
    "durability",
    "an acknowledged payload is on the backup's disk",
    "the backup acknowledges the published payload",
)
LOG = ("ZooKeeper's transaction log",)
NEEDLESS = ("availability",)


@pytest.mark.parametrize(
    ("patch", "workload", "first", "judges", "begins"),
    [
        # a backup that does not wait for its disk
        ("docs/exercises/ack_first.patch", "pair", 2, KEPT, ""),
        pytest.param("proof/mutants/pair/folder_not_synced.patch", "pair", 2, KEPT, "", marks=SLOW),
        # a deposed primary that reports "refused" for a transaction that its successor may commit
        pytest.param("proof/mutants/pair/deposed_says_refused.patch", "pair", 3, KEPT, "", marks=SLOW),
        # a backup that mistakes an emptied payload for a real one
        pytest.param("proof/mutants/pair/blanked_payload_copied.patch", "pair", 106, KEPT, "", marks=SLOW),
        # a publisher that ignores the version
        pytest.param("docs/exercises/blind_publisher.patch", "eventual", 1, LOG, "", marks=SLOW),
        # a copy of an upload that is deleted before its job has ended
        pytest.param("proof/mutants/worker/swept_before_its_end.patch", "worker", 1, LOG,
                     "an acknowledged payload is on two disks", marks=SLOW),
        # a stale claimant whose result counts
        pytest.param("docs/exercises/chaos/no_version_check.patch", "worker", 12, LOG,
                     "only a task's last claimant stores its result", marks=SLOW),
        # a new master that begins a job whose upload is undecided
        pytest.param("proof/mutants/worker/undecided_job_runs.patch", "worker", 69, LOG,
                     "a job starts only after its upload is committed", marks=SLOW),
        # a clean-up that nobody finishes when its master has died
        pytest.param("proof/mutants/worker/plan_removed_first.patch", "worker", 11, ("final state",),
                     "a finished job is listed once", marks=SLOW),
        # needless refusals
        ("proof/mutants/eventual/lost_race_refuses.patch", "eventual", 1, NEEDLESS, "another publisher"),
        pytest.param("proof/mutants/pair/ack_goes_unheard.patch", "pair", 5, NEEDLESS, "", marks=SLOW),
        pytest.param("proof/mutants/pair/retry_is_a_conflict.patch", "pair", 1, NEEDLESS, "", marks=SLOW),
        pytest.param("proof/mutants/worker/one_worker_too_many.patch", "worker", 3, NEEDLESS,
                     "5 workers are alive", marks=SLOW),
        # a master that leaves a dead worker's task to its safety net
        pytest.param("proof/mutants/worker/death_goes_unheard.patch", "worker", 25, ("task availability",),
                     "", marks=SLOW),
        # a copy that gets its final name before it is completely written
        pytest.param("proof/mutants/worker/copied_in_place.patch", "worker", 1, LOG,
                     "a file appears atomically", marks=SLOW),
    ],
)  # fmt: skip
def test_flawed_protocol_causes_a_violation(play_patched, patch, workload, first, judges, begins):
    """The seed ``first`` has found the bug. A change to the code can shift the seeds, so others follow."""
    result = play_patched(patch, workload, range(first, first + 100))
    assert result.outcome == "violated", result.sentence
    assert result.judge in judges, result.sentence
    assert result.sentence.startswith(begins), result.sentence


@pytest.mark.slow
def test_worker_bugs_found_by_simulation_stay_fixed():
    expected = {
        # The next master removes the upload, which would otherwise stay as long as the job's result.
        "an_upload_that_was_copied_after_its_jobs_end": [[], 1],
        # Each stopped job removes itself from the list that the master is iterating over.
        "a_master_that_is_asked_to_end_during_jobs": True,
        # The value is computed again from the results of the previous phase.
        "jobs_whose_large_reduced_value_is_lost": [True, [], []],
        # A file that this worker cannot read is not damaged, and the other workers do the task.
        "a_worker_that_has_another_shared_folder": [[], []],
        "a_job_whose_offer_was_left_on_the_board": False,
        "a_job_whose_plan_was_deleted": "right",
        # Without a number, the job would be listed before all later jobs.
        "a_job_whose_record_was_deleted": ["the job's record was deleted from ZooKeeper", True],
        # The nine are payload, ACK, outcome; plan, claim, task; reduced value, result; history.
        "transactions_of_a_small_job": 9,
        # All pieces must be counted by the same version of the job's file.
        "a_job_that_is_edited_while_it_runs": {"264": 100},
        # The task's fencing token starts again when its znode is recreated.
        "a_task_computed_by_a_plan_that_was_replaced": "next",
    }
    assert scenes(worker_scenarios, *expected) == expected


@pytest.mark.slow
def test_exception_in_a_run_or_checker_is_in_doubt_and_is_located(play, tmp_path):
    tree = copy_of_the_code(tmp_path)
    workloads = tree / "proof" / "simulation" / "workloads"
    with (workloads / "eventual_checker.py").open("a", encoding="utf-8") as judge:
        judge.write("\n\nConfigLog.heard = lambda self, entry: {}[7]\n")
    result = play(("eventual", 7), tree=tree)
    assert (result.outcome, "KeyError(7)" in result.sentence) == ("in doubt", True)
    (workloads / "eventual_workload.py").write_text(
        "def play(script):\n    raise KeyError(7)\n", encoding="utf-8"
    )
    result = play(("eventual", 7), tree=tree)
    assert result.sentence.endswith("KeyError: 7 (eventual_workload.py, line 2)")
