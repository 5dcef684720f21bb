"""These tests check how verdicts are combined, when they lack evidence, and how they quote values."""

import pytest

from app.checker.linearizability import check_register
from app.checker.operation_descriptions import OperationFormatter, quoted
from app.checker.success_rate import require_enough_successes
from app.checker.verdict import Verdict, worst
from tests.app.checker.making import read, write

HELD = Verdict("held", "all is well")
IN_DOUBT = Verdict("in doubt", "nobody looked")
VIOLATED = Verdict("violated", "it is lost")


def test_worst_verdict_wins_and_ties_go_to_the_first():
    assert worst([HELD, IN_DOUBT, VIOLATED, Verdict("violated", "another")]) is VIOLATED
    assert worst([HELD, IN_DOUBT]) is IN_DOUBT
    assert worst([HELD, Verdict("held", "another")]) is HELD


@pytest.mark.parametrize(("ok", "outcome"), [(10, "held"), (6, "held"), (5, "in doubt"), (0, "in doubt")])
def test_held_needs_six_of_ten_operations_to_end_ok(ok, outcome):
    operations = [write("client-1", f"v{n}", n, n, "ok" if n < ok else "refused") for n in range(10)]
    assert require_enough_successes(operations, HELD).outcome == outcome


def test_verdict_with_too_few_successes_is_in_doubt_and_says_why():
    operations = [write("client-1", "v1", 0, 1), *(read("client-1", None, 2, 3, "unknown") for _ in range(3))]
    sentence = 'only 1 of 4 operations succeeded, but "held" requires 60%'
    assert require_enough_successes(operations, HELD) == Verdict("in doubt", sentence)
    assert require_enough_successes(operations, HELD, least=0.25) is HELD
    assert require_enough_successes([], HELD).outcome == "in doubt"


def test_a_violation_is_reported_even_if_no_operation_succeeded():
    assert require_enough_successes([write("client-1", "v1", 0, 1, "refused")], VIOLATED) is VIOLATED


def test_long_values_are_shortened_in_the_middle():
    assert quoted("v1") == '"v1"'
    assert quoted(2048) == "2048"
    assert quoted(None) == "null"
    assert quoted("0123456789" * 9) == '"0123456789012345678…123456789"'


def test_times_are_seconds_from_the_start_with_three_decimals():
    operation = write("client-1", "v1", 10.5, 12.0004)
    say = OperationFormatter(start_ns=10_000_000_000)
    assert say.describe_invocation(operation) == 'client-1 began to write "v1" at 0.500 s'
    assert say.describe_completion(operation) == 'client-1\'s write of "v1" had completed at 2.000 s'


def test_a_headline_keeps_the_parentheses_in_a_value():
    operations = [write("ada", "a (old)", 0, 1), write("ada", "b (new)", 2, 3), read("bo", "a (old)", 4, 5)]
    verdict = check_register(operations)
    assert '"b (new)" had completed' in verdict.headline
    assert verdict.sentence == f"{verdict.headline} ({verdict.evidence})"
