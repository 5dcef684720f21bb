"""The worlds: the code holds (as in tests/lab/test_simulate.py), and a judge convicts a wrong protocol."""

import pytest

from tests.unit.simulation import worker_scenes
from tests.unit.simulation.playing import copy_of_the_code, play, play_patched, scenes


def test_the_code_holds_where_it_once_did_not():
    # 887: a user is refused while the same request of another is on its way. 61: the store loses what it had.
    # 14: files are damaged, and an update changes the master, who has an upload's other copy.
    ended = play(("pair", 887), ("eventual", 61), ("update", 14))
    assert ended.outcome == "held", ended.sentence


WHOLE = pytest.mark.whole  # one for each protocol is quick enough for every day
# The pair's judges, whichever is first to see that a payload is missing, or another.
KEPT = (
    "acknowledged is kept, refused is not",
    "what is acknowledged is on the backup's disk",
    "what is acknowledged was published",
)
NEEDLESS = ("refuses only what it can't do",)


@pytest.mark.parametrize(
    ("patch", "world", "first", "judges", "begins"),
    [
        # a backup that does not wait for its disk
        ("docs/exercises/ack_first.patch", "pair", 2, KEPT, ""),
        pytest.param("proof/mutants/pair/folder_not_synced.patch", "pair", 2, KEPT, "", marks=WHOLE),
        # a deposed primary that says "refused" of what its successor may commit
        pytest.param("proof/mutants/pair/deposed_says_refused.patch", "pair", 3, KEPT, "", marks=WHOLE),
        # a backup that takes a payload which was emptied for one
        pytest.param("proof/mutants/pair/blanked_payload_copied.patch", "pair", 106, KEPT, "", marks=WHOLE),
        # a publisher that ignores the version
        ("docs/exercises/blind_publisher.patch", "eventual", 1, ("the store's log",), ""),
        # a copy of an upload that goes before its job has ended
        pytest.param("proof/mutants/worker/swept_before_its_end.patch", "worker", 1, ("the store's log",),
                     "an acknowledged payload is on two disks", marks=WHOLE),
        # a stale claimant whose result counts
        pytest.param("docs/exercises/chaos/no_version_check.patch", "worker", 12, ("the store's log",),
                     "a task counts for its last claimant alone", marks=WHOLE),
        # a new master that begins a job whose upload is undecided
        pytest.param("proof/mutants/worker/undecided_job_runs.patch", "worker", 69, ("the store's log",),
                     "a job begins when its upload is committed", marks=WHOLE),
        # a clean-up that nobody finishes when its master has died
        pytest.param("proof/mutants/worker/plan_removed_first.patch", "worker", 11, ("the end",),
                     "a job that has ended is listed once", marks=WHOLE),
        # refusals that nothing called for
        ("proof/mutants/eventual/lost_race_refuses.patch", "eventual", 1, NEEDLESS, "another publisher"),
        pytest.param("proof/mutants/pair/ack_goes_unheard.patch", "pair", 5, NEEDLESS, "", marks=WHOLE),
        pytest.param("proof/mutants/pair/retry_is_a_conflict.patch", "pair", 1, NEEDLESS, "", marks=WHOLE),
        pytest.param("proof/mutants/worker/one_worker_too_many.patch", "worker", 3, NEEDLESS, "5 of 5",
                     marks=WHOLE),
        # a master that leaves a dead worker's task to its safety net
        pytest.param("proof/mutants/worker/death_goes_unheard.patch", "worker", 25, ("no task lies idle",),
                     "", marks=WHOLE),
        # a copy that has its name before its bytes
        pytest.param("proof/mutants/worker/copied_in_place.patch", "worker", 1, ("the store's log",),
                     "a file appears whole", marks=WHOLE),
    ],
)  # fmt: skip
def test_a_wrong_protocol_is_convicted(tmp_path, patch, world, first, judges, begins):
    ended = play_patched(patch, tmp_path, world, first)
    assert ended.outcome == "violated", ended.sentence
    assert ended.judge in judges, ended.sentence
    assert ended.sentence.startswith(begins), ended.sentence


def test_what_make_simulate_found_of_the_workers_stays_mended():
    expected = {
        # its job had ended, so nobody would have removed it while its result was kept: the next master does
        "an_upload_that_was_copied_after_its_jobs_end": [[], 1],
        # each job that it stopped took itself out of the list that was being gone through
        "a_master_that_is_asked_to_end_during_jobs": True,
        # it is made anew from the results of the phase before
        "jobs_whose_large_reduced_value_is_lost": [True, [], []],
        # what it can't read is not damaged: the others do it
        "a_worker_that_has_another_shared_folder": [[], []],
        "a_job_whose_offer_was_left_on_the_board": False,
        "a_job_whose_plan_was_deleted": "right",
        # without a number it stood before all later ones
        "a_job_whose_record_was_deleted": ["somebody has deleted its record", True],
        # its payload, ACK, outcome; plan, claim, task; reduced value, result; history
        "transactions_of_a_small_job": 9,
        # each piece was counted by the file as it was then
        "a_job_that_is_edited_while_it_runs": {"264": 100},
        # its token began anew with its znode
        "a_task_computed_by_a_plan_that_was_replaced": "next",
    }
    assert scenes(worker_scenes, *expected) == expected


def test_a_run_that_an_error_breaks_off_also_a_judges_is_in_doubt_and_tells_where_it_was_raised(tmp_path):
    tree = copy_of_the_code(tmp_path)
    worlds = tree / "proof" / "simulation" / "worlds"
    with (worlds / "eventual_judge.py").open("a", encoding="utf-8") as judge:
        judge.write("\n\nConfigLog.heard = lambda self, entry: {}[7]\n")
    ended = play(("eventual", 7), tree=tree)
    assert (ended.outcome, "broke off: KeyError(7)" in ended.sentence) == ("in doubt", True)
    (worlds / "eventual_world.py").write_text("def play(script):\n    raise KeyError(7)\n", encoding="utf-8")
    ended = play(("eventual", 7), tree=tree)
    assert ended.sentence.endswith("broke off: KeyError(7) in eventual_world.py, line 2")
