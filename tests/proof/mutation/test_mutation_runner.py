"""These tests check how `make mutants` classifies each finished simulation and summarizes all of them."""

import json
import re
from dataclasses import replace

import pytest

from app.errors import BadSettingError
from proof.mutants import TOP, Mutant, apply, catalogue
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


def test_only_the_matching_tables_of_the_page_are_replaced():
    other = "<!-- table: pair -->\nkept\n<!-- end of table -->\n"
    page = f"before\n<!-- table: quorum -->\nold\n<!-- end of table -->\n{other}after\n"
    once = trials.update_tables(page, [HELD, KILLED], 60)
    assert once.startswith("before\n<!-- table: quorum -->\n")
    assert once.endswith(f"<!-- end of table -->\n{other}after\n")
    link = "[adopts_anything](../proof/mutants/x.patch)"
    assert f"| Nothing goes back. | {link} | 3 | 600 | 2.5 | linearizable |" in once
    assert "held (40 seeds, 8000 operations, 60 s)" in once
    assert "old" not in once
    assert trials.update_tables(once, [HELD, KILLED], 60) == once


def test_mutants_are_chosen_by_name_or_world_with_their_controls():
    names = [(mutant.world, mutant.name) for mutant in trials.select_mutants(["clients_id", "eventual"])]
    assert names[-2:] == [("quorum", CONTROL), ("quorum", "clients_id")]
    assert names[0] == ("eventual", CONTROL)
    assert {world for world, _ in names} == {"quorum", "eventual"}
    assert len(trials.select_mutants(None)) == len(catalogue()) + len(
        {mutant.world for mutant in catalogue()}
    )


def test_an_unknown_mutant_is_refused():
    with pytest.raises(BadSettingError, match="'no_such'"):
        trials.select_mutants(["no_such", "clients_id"])


def test_the_control_changes_nothing(tmp_path):
    assert apply(trials.select_mutants(["quorum"])[0].patch, tmp_path) == []


def test_more_seeds_are_reported_to_detect_more_mutants():
    quorums = sum(mutant.world == "quorum" for mutant in catalogue())
    summaries = [trials.detection_summary({"quorum": seeds}) for seeds in (1, 20, 1000)]
    few, more, most = (int(re.search(rf"quorum (\d+) of {quorums}$", text)[1]) for text in summaries)
    assert few < more < most == quorums


def test_the_summary_needs_no_results_page(monkeypatch, tmp_path):
    """A homework handout runs the simulation, but does not have the page."""
    monkeypatch.setattr(trials, "TOP", tmp_path)
    assert "quorum" not in trials.detection_summary({"quorum": 1000})


def test_the_results_page_has_the_current_description_of_each_mutant():
    page = (TOP / "proof" / "mutation.md").read_text(encoding="utf-8")
    built_in = [mutant for mutant in catalogue() if mutant.world in WORKLOADS]
    assert [mutant.name for mutant in built_in if f"| {mutant.sentence} | [{mutant.name}]" not in page] == []
