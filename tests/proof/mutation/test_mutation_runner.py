"""These tests check how `make mutants` classifies each finished simulation and summarizes all of them."""

import json
import re
from dataclasses import replace

import pytest

from app.errors import BadSettingError
from app.project.folders import TOP
from lab.patched_copies import apply
from proof.mutants import Mutant, catalogue
from proof.mutation import runner as trials
from proof.mutation.runner import CONTROL, MutantResult, parse_result
from proof.simulation.workloads import WORKLOADS

MUTANT = Mutant("adopts_anything", "quorum", "Nothing goes back.", TOP / "proof" / "mutants" / "x.patch")
UNCHANGED = replace(MUTANT, name=CONTROL)
KILLED = MutantResult(MUTANT, "killed", 2.5, 3, 600, "linearizable", "ada read ...")
HELD = MutantResult(UNCHANGED, "survived", 60.0, 40, 8000)
REPORT = {
    "worlds": {"quorum": {"seeds": 3, "operations": 600}},
    "judge": "linearizable",
    "sentence": "ada read ...",
}


@pytest.mark.parametrize(
    ("status", "output", "ending"),
    [
        (1, json.dumps(REPORT), "killed"),
        (0, json.dumps(REPORT | {"judge": None}), "survived"),
        (4, json.dumps(REPORT | {"judge": None}), "undecided"),
        (2, json.dumps(REPORT), "crashed"),
        (1, "no JSON", "crashed"),
    ],
)
def test_only_a_checkers_violation_counts_as_detecting_a_mutant(status, output, ending):
    trial = parse_result(MUTANT, status, f"progress\n{output}", "NameError: x", 2.5)
    assert trial.ending == ending
    assert (trial == KILLED) == trial.is_expected == (ending == "killed")


NOT_KILLED = [[HELD, replace(KILLED, ending=end)] for end in ("survived", "undecided", "timeout", "crashed")]


@pytest.mark.parametrize("tried", [*NOT_KILLED, [replace(HELD, ending="killed"), KILLED]])
def test_the_verdict_holds_only_if_all_mutants_and_no_control_are_caught(tried):
    assert trials.verdict([HELD, KILLED]).outcome == "held"
    verdict = trials.verdict(tried)
    assert verdict.outcome == "violated"
    assert any(f"quorum/{trial.mutant.name} {trial.ending}" in verdict.sentence for trial in tried)


@pytest.fixture
def page(tmp_path, monkeypatch):
    """An empty results page, in the place where `make simulate` looks for the results."""
    monkeypatch.setattr(trials, "TOP", tmp_path)
    (page := tmp_path / "proof" / "mutation.md").parent.mkdir()
    page.write_text("before\n<!-- table -->\nold\n<!-- end of table -->\nafter\n", encoding="utf-8")
    return page


def test_only_the_measured_workloads_row_is_replaced(page):
    pair = [replace(result, mutant=replace(result.mutant, workload="pair")) for result in (HELD, KILLED)]
    trials.update_page(page, [*pair, HELD, KILLED])
    trials.update_page(page, [HELD, replace(KILLED, seeds=1200)])
    lines = page.read_text(encoding="utf-8").splitlines()
    assert lines[:2] + lines[4:] == [
        *("before", "<!-- table -->"),
        "| `pair` | held | 1 of 1 | 3 | 3 |",
        "| `quorum` | held | 1 of 1 | 1,200 | 1,200 |",
        *("<!-- end of table -->", "after"),
    ]


def test_unexpected_results_are_stored_as_such(page):
    trials.update_page(page, [replace(HELD, ending="crashed"), replace(KILLED, ending="survived")])
    assert "| `quorum` | crashed | 0 of 1 | - | - |" in page.read_text(encoding="utf-8")
    assert trials.detection_summary({"quorum": 1000}).endswith("quorum 0 of 1")


def test_mutants_are_chosen_by_name_or_workload_with_their_controls():
    names = [(mutant.workload, mutant.name) for mutant in trials.select_mutants(["clients_id", "eventual"])]
    assert names[-2:] == [("quorum", CONTROL), ("quorum", "clients_id")]
    assert names[0] == ("eventual", CONTROL)
    assert {workload for workload, _ in names} == {"quorum", "eventual"}
    assert len(trials.select_mutants(None)) == len(catalogue()) + len(
        {mutant.workload for mutant in catalogue()}
    )


def test_an_unknown_mutant_is_refused():
    with pytest.raises(BadSettingError, match="'no_such'"):
        trials.select_mutants(["no_such", "clients_id"])


def test_the_control_changes_nothing(tmp_path):
    assert apply(trials.select_mutants(["quorum"])[0].patch, tmp_path) == []


def test_more_seeds_are_reported_to_detect_more_mutants():
    quorums = sum(mutant.workload == "quorum" for mutant in catalogue())
    summaries = [trials.detection_summary({"quorum": seeds}) for seeds in (1, 20, 1000)]
    few, more, most = (int(re.search(rf"quorum (\d+) of {quorums}$", text)[1]) for text in summaries)
    assert few < more < most == quorums


def test_the_summary_needs_no_results_page(monkeypatch, tmp_path):
    """A homework handout runs the simulation, but does not have the page."""
    monkeypatch.setattr(trials, "TOP", tmp_path)
    assert "quorum" not in trials.detection_summary({"quorum": 1000})


def test_the_stored_results_have_each_mutant():
    stored = json.loads((TOP / "proof" / "mutation.json").read_text(encoding="utf-8"))
    built_in = [mutant for mutant in catalogue() if mutant.workload in WORKLOADS]
    assert [mutant.name for mutant in built_in if mutant.name not in stored[mutant.workload]["seeds"]] == []


def test_the_results_page_matches_the_stored_results(page):
    for file in (page, page.with_suffix(".json")):
        file.write_bytes((TOP / "proof" / file.name).read_bytes())
    before = page.read_text(encoding="utf-8")
    trials.update_page(page, [])
    assert page.read_text(encoding="utf-8") == before
