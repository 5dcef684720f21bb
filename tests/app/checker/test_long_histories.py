"""These tests check the proofs that decide a long history, against the exact algorithms."""

import random
import tracemalloc
from collections import Counter

import pytest

from app.checker.check_all_models import judge_all
from app.checker.consistency_models import MODELS, STEP_BUDGET, find_model_violation, recorded_versions
from app.checker.history import History
from app.checker.model_algorithms import long_histories
from app.checker.model_algorithms.long_histories import LongHistory
from app.checker.model_algorithms.write_orders import BY_TIME, SESSION_PAIRS
from app.checker.operation_descriptions import OperationFormatter
from app.checker.stale_reads import unwritten_reads
from tests.app.checker.making import read, write
from tests.app.checker.model_histories import clients_history, lazy_history, recorded, replicas_history

SAY = OperationFormatter(0)


@pytest.fixture
def no_exact_check(monkeypatch):
    monkeypatch.setattr(long_histories, "MAX_EXACT", 0)


@pytest.mark.usefixtures("no_exact_check")
@pytest.mark.parametrize("by_time", [False, True])
def test_a_proof_agrees_with_the_exact_algorithm(by_time):
    chance, seen = random.Random(1), Counter()
    for number in range(250):
        drawn = lazy_history(chance) if number % 2 else clients_history(chance, keys="xxy", clock=False)
        operations = History.of(recorded(drawn, chance)).operations
        if any(unwritten_reads(operations, SAY)):
            continue
        versions = BY_TIME if by_time else recorded_versions(operations)
        checks = LongHistory(operations, versions)
        for name in SESSION_PAIRS if by_time else list(MODELS)[1:]:
            found = checks.find_violation(name, SAY, STEP_BUDGET)
            exact = find_model_violation(name, operations, versions, SAY)
            outcome, right = (verdict.outcome if verdict else "held" for verdict in (found, exact))
            assert outcome == right or (outcome, right) == ("in doubt", "held"), (name, operations)
            seen[outcome] += 1
    assert min(seen["held"], seen["violated"]) > 50


def with_one_stale_read(count, reader="client-0", keys="x"):
    """Return a correct history of five clients, and then a read of the first value."""
    operations = []
    for number in range(count):
        process, key = f"client-{number % 5}", keys[number // 2 % len(keys)]
        operation = read if number % 2 else write
        operations.append(operation(process, number // 2, number, number + 0.5, key=key))
    return History.of([*operations, read(reader, 0, count, count + 1, key=keys[0])])


@pytest.mark.usefixtures("no_exact_check")
@pytest.mark.parametrize("keys", ["x", "xy"])
@pytest.mark.parametrize(("reader", "verdict"), [("client-0", "violated"), ("newcomer", "held")])
def test_a_stale_read_in_a_long_history_is_decided_by_a_proof(reader, verdict, keys):
    found = judge_all(with_one_stale_read(2100, reader, keys))
    assert [found[name].verdict for name in ("linearizable", "sequential", "causal")] == [
        "violated",
        verdict,
        verdict,
    ]


@pytest.mark.usefixtures("no_exact_check")
def test_lagging_replicas_are_proved_sequential():
    history = replicas_history(random.Random(7), 2100, 8, lag=30, sticky=True, keys="xyz")
    assert judge_all(history)["sequential"].verdict == "held"


def test_a_model_without_a_proof_is_decided_exactly_up_to_a_limit(monkeypatch):
    history = replicas_history(random.Random(7), 300, 8, lag=30, sticky=False)
    checks = LongHistory(history.operations, recorded_versions(history.operations))
    assert checks.find_violation("monotonic writes", SAY, STEP_BUDGET) is None
    monkeypatch.setattr(long_histories, "MAX_EXACT", 299)
    assert checks.find_violation("monotonic writes", SAY, STEP_BUDGET).outcome == "in doubt"


@pytest.mark.slow
def test_memory_grows_in_proportion_to_a_history_with_a_stale_read():
    def peak(count):
        operations = with_one_stale_read(count).operations
        tracemalloc.start()
        try:
            checks = LongHistory(operations, {})
            assert checks.find_violation("causal", SAY, STEP_BUDGET).outcome == "violated"
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    assert peak(12_000) < 6 * peak(3_000)
