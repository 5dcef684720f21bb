"""These tests check what the workload `causal` finds, against the brute-force reference checkers.

Set CAUSAL_SEEDS to compare more small histories for each choice of guarantees.
"""

import os

import pytest

from app.checker.causal_checks import CLAIMED_MODELS, promised_models
from app.checker.check_all_models import judge_all
from app.checker.json_lines import read_history
from app.consistency.causal import ALL_GUARANTEES
from tests.app.checker import model_oracles as oracle
from tests.proof.simulation import causal_scenarios
from tests.proof.simulation.playing import scenes

pytestmark = pytest.mark.slow

SEEDS = int(os.environ.get("CAUSAL_SEEDS", "4"))
# The correct version, the naive version, each guarantee alone, and all but each guarantee.
CHOICES = ("0123", "none", "0", "1", "2", "3", "123", "023", "013", "012")


@pytest.fixture(scope="module")
def scenario_results():
    small = [f"small_histories {positions} {SEEDS}" for positions in CHOICES]
    return scenes(
        causal_scenarios, *small, *(f"first_violation_without {n}" for n in range(len(ALL_GUARANTEES)))
    )


def oracle_verdicts(operations):
    is_convergent = oracle.is_causally_convergent(operations)
    return oracle.session_verdicts(operations) | {
        "causal convergence": "held" if is_convergent else "violated"
    }


def test_the_real_code_holds(play):
    result = play(*(("causal", seed) for seed in range(1, 21)))
    assert result.outcome == "held", result.sentence


@pytest.mark.parametrize("positions", CHOICES)
def test_the_reference_agrees_on_small_histories(scenario_results, positions):
    promised, compared = promised_models(causal_scenarios.enabled_guarantees(positions)), 0
    for outcome, lines in scenario_results[f"small_histories {positions} {SEEDS}"]:
        history = read_history(lines)
        assert outcome == "held", lines
        if any(operation.outcome == "ok" for operation in history.operations):
            found, reference = judge_all(history, together=True), oracle_verdicts(history.operations)
            assert {name: found[name].verdict for name in CLAIMED_MODELS} == reference, lines
            assert all(reference[name] == "held" for name in promised), lines
            compared += 1
    assert compared > SEEDS / 2


@pytest.mark.parametrize("missing", ALL_GUARANTEES)
def test_a_guarantee_that_is_off_is_violated_and_the_others_hold(scenario_results, missing):
    outcome, lines = scenario_results[f"first_violation_without {ALL_GUARANTEES.index(missing)}"]
    history = read_history(lines)
    found = judge_all(history, together=True)
    assert outcome == "held"
    assert [name for name in ALL_GUARANTEES if found[name].verdict == "violated"] == [missing]
    witness = [history.operations[index] for index in found[missing].indexes]
    assert oracle_verdicts(witness)[missing] == "violated"


@pytest.mark.parametrize(
    ("mutant", "check"),
    [("log_grows", "bounded storage"), ("last_write_stays", "convergence"), ("never_waits", "availability")],
)
def test_a_fault_that_no_history_shows_is_found(play_patched, mutant, check):
    result = play_patched(f"proof/mutants/causal/{mutant}.patch", "causal", range(1, 101))
    assert (result.outcome, result.judge) == ("violated", check), result.sentence
