"""These tests check the client-centric models of the fixture, with and without ``later_write_wins``."""

import random
from contextlib import suppress

import pytest

from app.checker.check_all_models import judge_all
from app.checker.history import History, Operation, Recorder
from lab.pytest_plugin.recorded_history import RecordedHistory
from tests.lab.pytest_plugin.write_order_reference import MODELS, Step, holds, random_steps


def write(process, value, began, ended, outcome="ok"):
    return Step(process, "write", "x", value, began, ended, outcome)


def read(process, value, at):
    return Step(process, "read", "x", value, at, at, "ok")


def checked(steps, model, later_write_wins):
    history = RecordedHistory(Recorder(), (), (), later_write_wins)
    history.operations = lambda: History.of(Operation(*step) for step in steps)
    with suppress(pytest.fail.Exception):
        history.check(model)
    return history


STALE = [write("setup", "old", 0, 1), write("user", "new", 2, 3), read("user", "old", 4)]
ONE_WRITER = [write("user", "old", 0, 1), *STALE[1:]]
GENERATED = [random_steps(random.Random(seed)) for seed in range(250)]


@pytest.mark.parametrize("model", MODELS)
def test_exactly_the_violations_of_the_reference_are_found(model):
    found = [checked(steps, model, True).verdict.outcome == "violated" for steps in GENERATED]

    assert found == [not holds(steps, model) for steps in GENERATED]
    assert any(found)


@pytest.mark.parametrize("model", MODELS[:2])
def test_without_the_argument_a_history_passes_only_if_the_reference_agrees(model):
    passes = [steps for steps in GENERATED if checked(steps, model, False).verdict.outcome == "held"]
    fails = [checked(steps, model, None).verdict.outcome != "held" for steps in passes]

    assert fails == [not holds(steps, model) for steps in passes]
    assert any(fails)


def test_false_accepts_any_order():
    assert checked(STALE, "read your writes", False).verdict.outcome == "held"


def test_a_result_that_depends_on_the_argument_asks_for_it():
    verdict = checked(STALE, "read your writes", None).verdict

    assert verdict.outcome == "in doubt"
    assert "later_write_wins=True" in verdict.sentence
    assert "later_write_wins=False" in verdict.sentence


def test_a_slow_write_hides_no_stale_read():
    assert (
        checked([write("slow", "other", 0, 9), *STALE], "read your writes", True).verdict.outcome
        == "violated"
    )


@pytest.mark.parametrize("old", [write("setup", "old", 0, 2), write("setup", "old", 0, 1, "unknown")])
def test_a_write_that_had_not_ended_may_be_the_newer_one(old):
    assert checked([old, *STALE[1:]], "read your writes", True).verdict.outcome == "held"


def test_a_repeated_value_leaves_the_verdict_in_doubt():
    verdict = checked([*STALE, write("setup", "old", 3, 4)], "read your writes", True).verdict

    assert (verdict.outcome, "repeats a value" in verdict.sentence) == ("in doubt", True)


def test_a_data_centric_model_ignores_the_argument():
    assert checked(STALE, "sequential", True).verdict.outcome == "held"


def test_a_violation_names_no_version():
    assert checked(STALE, "read your writes", True).verdict.sentence.endswith("did not see its own write")


def test_a_doubt_names_the_argument():
    assert "later_write_wins=True" in checked(ONE_WRITER, "read your writes", None).verdict.sentence


def test_a_doubt_despite_the_argument_asks_for_writes_that_do_not_overlap():
    steps = [write("setup", "old", 0, 9), read("user", "old", 1), *STALE[1:]]

    assert "before the next one begins" in checked(steps, "read your writes", True).verdict.sentence


def test_a_history_outside_the_fixture_still_asks_for_versions():
    findings = judge_all(History.of(Operation(*step) for step in ONE_WRITER))

    assert findings["read your writes"].sentence.endswith("record the version of each write")


def test_a_text_is_refused_as_the_argument():
    with pytest.raises(pytest.fail.Exception, match="True or False"):
        RecordedHistory(Recorder(), (), (), "no")
