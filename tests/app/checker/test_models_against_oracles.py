"""These tests check each model against its reference checker, and the relations between the verdicts."""

import random
from dataclasses import replace

import pytest

from app.checker.check_all_models import judge_all
from app.checker.history import History
from app.checker.textbook_models import iter_textbook_findings
from tests.app.checker import implications, model_oracles as oracle
from tests.app.checker.figures import figure
from tests.app.checker.model_histories import clients_history, recorded


def histories(count, seed):
    chance = random.Random(seed)
    return [History.of(implications.random_history(chance)) for _ in range(count)]


@pytest.fixture(scope="module")
def checked():
    return [(history, implications.findings(history)) for history in histories(400, seed=1)]


def test_every_verdict_agrees_with_the_reference(checked):
    for history, found in checked:
        assert implications.differences_from_the_reference(history.operations, found) == [], history


def test_a_stronger_model_implies_the_weaker_ones(checked):
    for history, found in checked:
        assert implications.broken_implications(found) == [], history


def test_each_order_that_is_shown_meets_the_definition(checked):
    for history, found in checked:
        assert implications.wrong_orders(history, found) == [], history


def test_each_data_centric_model_that_holds_shows_an_order(checked):
    for history, found in checked:
        for name in {model for model, _ in implications.ARROWS}:
            assert bool(found[name].orders) == (found[name].verdict == "held"), (name, history)


def test_renaming_changes_no_verdict(checked):
    for history, found in checked[:100]:
        other = implications.renamed(history.operations, random.Random(2))
        assert implications.verdicts(other) == {name: finding.verdict for name, finding in found.items()}


def test_a_declared_initial_value_behaves_like_nil(checked):
    for history, found in checked[:100]:
        declared = implications.starting_at_zero(history.operations)
        for name, finding in implications.findings(declared).items():
            assert (finding.verdict, finding.operations) == (found[name].verdict, found[name].operations)
            witness = [declared.operations[index].invoked_ns for index in finding.indexes]
            assert witness == [history.operations[index].invoked_ns for index in found[name].indexes]
            assert "null" not in finding.sentence


def test_keys_that_are_checked_alone_get_the_worst_verdict_of_any_key():
    for history in histories(80, seed=2):
        apart = [oracle.verdicts(group, implications.QUIET_S) for group in history.by_key().values()]
        for name, finding in judge_all(history, together=False, quiet_s=implications.QUIET_S).items():
            assert (finding.verdict == "violated") == any(key and key[name] == "violated" for key in apart)


def successful_history(chance):
    """Return a history as the textbook's notation has it: every operation succeeded."""
    return [replace(operation, outcome="ok") for operation in clients_history(chance, most=6, keys="xxy")]


def test_strict_consistency_agrees_with_the_reference():
    chance = random.Random(3)
    for _ in range(300):
        history = History.of(recorded(successful_history(chance), chance))
        strict = next(finding for name, finding in iter_textbook_findings(history) if name == "strict")
        assert strict.verdict == oracle.strictness(history.operations), history


@pytest.mark.parametrize("is_at_rest", [False, True])
def test_eventual_consistency_of_a_typed_history_agrees_with_the_reference(is_at_rest):
    chance, seen = random.Random(5), set()
    for _ in range(200):
        history = History.of(recorded(successful_history(chance), chance))
        model, finding = next(iter_textbook_findings(history, is_at_rest=is_at_rest))
        read = [own for own in history.by_key().values() if any(event.op == "read" for event in own)]
        right = {oracle.typed_convergence(own, is_at_rest) for own in read} or {"undecided"}
        worst = max(right, key=["held", "undecided", "violated"].index)
        assert (model, finding.verdict) == ("eventually convergent", worst), history
        seen.add(worst)
    assert len(seen) == 3


def test_a_typed_history_may_write_a_value_twice():
    chance = random.Random(4)
    for _ in range(100):
        history = History.of(
            replace(operation, value=operation.value and chance.choice("ab"))
            for operation in successful_history(chance)
        )
        found = dict(iter_textbook_findings(history))
        assert (found["linearizable"].verdict == "held") == oracle.is_linearizable(history.operations)
        assert (found["sequential"].verdict == "held") == oracle.is_sequential(history.operations)


# Random histories seldom separate the two models.
@pytest.mark.parametrize(
    ("drawing", "holds"),
    [
        ("P1: W(a) R(b)\nP2: W(b) R(a)", "causal"),
        ("P1: Wz(d) Wx(a) Wy(c)\nP2: Wx(b) Rz(-) Ry(c) Rx(b)", "causal convergence"),
    ],
)
def test_neither_causal_memory_nor_causal_convergence_implies_the_other(drawing, holds):
    history = figure(drawing)
    found = implications.findings(history)
    assert [name for name in ("causal", "causal convergence") if found[name].verdict == "held"] == [holds]
    assert implications.differences_from_the_reference(history.operations, found) == []
