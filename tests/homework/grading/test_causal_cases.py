"""These tests check the test cases of the assignment ``causal`` against the protocol and against sets."""

import json
from itertools import combinations, product
from types import SimpleNamespace

import numpy as np
import pytest

from app.consistency import causal
from homework.grading import causal_in_place
from homework.grading.causal_cases import REFERENCE
from homework.grading.grader import run_cases
from homework.grading.isolated_run import ASSIGNMENTS
from tests.homework import causal_answers, complaints, handed_in

VECTORS = list(product(range(3), repeat=3))


def writes_in(vector):
    return {(origin, number) for origin, count in enumerate(vector, 1) for number in range(1, count + 1)}


def test_the_expected_results_are_those_of_sets_of_writes():
    for one, other in product(VECTORS, repeat=2):
        assert REFERENCE["covers"](one, other) == (writes_in(one) >= writes_in(other))
        assert writes_in(REFERENCE["merge"](one, other)) == writes_in(one) | writes_in(other)
        for origin in causal.REPLICAS:
            is_due = writes_in(other) - writes_in(one) == {(origin, other[origin - 1])}
            assert REFERENCE["can_apply"](one, other, origin) == is_due


def test_the_expected_requirements_are_those_of_the_protocol():
    choices = [chosen for size in range(5) for chosen in combinations(causal.ALL_GUARANTEES, size)]
    for arguments in product(("read", "write"), VECTORS[::5], VECTORS[::4], choices):
        assert REFERENCE["required"](*arguments) == causal.required(*arguments)


@pytest.mark.parametrize("style", causal_answers.OTHER_STYLES)
def test_a_right_answer_in_another_style_passes(style, tmp_path):
    answer = f"{causal_answers.RIGHT}\n{causal_answers.OTHER_STYLES[style]}"
    assert not any(complaints("causal", handed_in(answer, tmp_path)))


@pytest.mark.slow
@pytest.mark.parametrize("style", causal_answers.LISTING_WRITES)
def test_a_right_answer_that_lists_the_writes_passes(style, tmp_path):
    answer = f"{causal_answers.RIGHT}\n{causal_answers.LISTING_WRITES[style]}"
    assert [row.message for row in run_cases("causal", handed_in(answer, tmp_path))] == [""] * 4


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "status"),
    [
        ("return all(len({*range(a), *range(b)}) is a for a, b in zip(have, need))", "nearly correct"),
        ("while max(have) > 256: pass\n    return all(map(int.__ge__, have, need))", "failed"),
    ],
    ids=["is", "endless"],
)
def test_a_costly_function_is_still_tested_beyond_the_small_integers(body, status, tmp_path):
    answer = f"{causal_answers.RIGHT}\ndef covers(have, need):\n    {body}"
    assert run_cases("causal", handed_in(answer, tmp_path))[0].status == status


def test_the_feedback_names_the_function_whose_result_does_not_fit_its_caller(tmp_path):
    styles = causal_answers.OTHER_STYLES
    answer = "\n".join([causal_answers.RIGHT, styles["lists"], styles["covers by merging"]])
    assert "your merge returns to covers" in complaints("causal", handed_in(answer, tmp_path))[0]


def test_the_protocol_gets_plain_integers(monkeypatch):
    monkeypatch.setattr(causal_in_place, "answer", SimpleNamespace(merge=np.maximum))
    assert json.dumps(causal_in_place.merge((1, 0, 0), (0, 2, 0))) == "[1, 2, 0]"


def test_the_default_assignment_is_not_chosen_by_the_alphabet():
    assert ASSIGNMENTS[0] == "eventual"


@pytest.mark.parametrize(
    ("returned", "used"), [([2, 3, 1], (2, 0, 1)), ((0, 3, 1), (0, 3, 1)), ((9, 9, 9), (9, 9, 9))]
)
def test_the_later_steps_leave_out_only_a_safe_surplus_of_required(returned, used, monkeypatch):
    monkeypatch.setattr(causal_in_place, "answer", SimpleNamespace(required=lambda *_: returned))
    assert causal_in_place.required("read", (2, 0, 1), (0, 3, 1), ["monotonic reads"]) == used
