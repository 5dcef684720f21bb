"""These tests check the relations that the points must keep, on generated mistakes, outcomes and weights."""

import ast
import copy
import random
from fractions import Fraction
from typing import get_args

import pytest

from homework.grading.case_runner import check_functions, function_names
from homework.grading.function_runs import culprits
from homework.grading.isolated_run import copy_with_submission, replace_reference
from homework.grading.result import FunctionResult, FunctionStatus
from homework.grading.rubric import Run, scored
from homework.grading.weights import Weights
from tests.commands import python
from tests.homework import ANSWERS, handed_in, quorum_answers
from tests.slow_cases import slow_if

# successor calls decision, so that a mistake in decision could be charged twice.
COMMIT = """
def decision(states):
    if "aborted" in states:
        return "aborted"
    return "committed" if all(state == "ready" for state in states) else None

def successor(states):
    if "committed" in states:
        return "committed"
    return None if decision(states) == "committed" else "aborted"
"""
RIGHT = {name: ANSWERS[name].RIGHT for name in ("eventual", "pair", "quorum", "tasks", "causal")} | {
    "commit": COMMIT
}
PASSING = [Run(), Run()]
NAMES = ["a", "b", "c", "d"]
OPPOSITES = {ast.Gt: ast.Lt, ast.Lt: ast.Gt, ast.Eq: ast.NotEq, ast.Is: ast.IsNot, ast.In: ast.NotIn}


def break_node(node):
    """Put a slip into a node of the syntax tree. Return False if there is none for this kind of node."""
    match node:
        case ast.Compare(ops=[operator]) if type(operator) in OPPOSITES:
            node.ops = [OPPOSITES[type(operator)]()]
        case ast.BinOp():
            node.op = ast.Sub()
        case ast.BoolOp():
            node.op = ast.Or()
        case ast.Name(id="max" | "any" | "all"):
            node.id = {"max": "min", "any": "all", "all": "any"}[node.id]
        case ast.Attribute():
            node.attr += "s"
        case ast.Return():
            node.value = None
        case ast.FunctionDef():
            node.body = ast.parse("raise NotImplementedError").body
        case _:
            return False
    return True


def generated_mistakes(name, count=4):
    """Yield a function's name and a solution with one slip in that function, several times for each."""
    tree, choose = ast.parse(RIGHT[name]), random.Random(1)
    for at, function in enumerate(tree.body):
        if isinstance(function, ast.FunctionDef):
            places = [index for index, node in enumerate(ast.walk(function)) if break_node(copy.copy(node))]
            for index in choose.sample(places, min(count, len(places))):
                changed = copy.deepcopy(tree)
                break_node(list(ast.walk(changed.body[at]))[index])
                yield function.name, ast.unparse(changed)


def statuses(name, answer, folder):
    return [row.status for row in check_functions(name, handed_in(answer, folder))]


@pytest.mark.parametrize("name", slow_if(lambda name: name != "quorum", RIGHT))
def test_one_generated_mistake_costs_at_most_the_share_of_its_function(name, tmp_path):
    charged = set()
    for function, answer in generated_mistakes(name):
        result = scored(name, list(check_functions(name, handed_in(answer, tmp_path))), PASSING)
        lost = {row.name for row in result.functions if row.total_points < row.max_total_points}
        assert lost <= {function}, answer
        assert result.score >= 100 - 100 / len(result.functions), answer
        charged |= lost
    assert charged == set(function_names(name))


def test_two_functions_cannot_pass_by_calling_each_other(tmp_path):
    circular = """
from functools import reduce
from app.consistency.engine.versions import Versioned
def newest(answers): return reduce(lambda a, b: b if adopts(a.version, b.version) else a, answers)
def adopts(held, offered): return newest([Versioned(held, b""), Versioned(offered, b"")]).version != held
"""
    assert statuses("quorum", quorum_answers.RIGHT + circular, tmp_path)[::2] == ["failed", "failed"]


def test_a_mistake_in_a_second_file_is_charged_once(tmp_path):
    (tmp_path / "mine.py").write_text(quorum_answers.RIGHT.replace("max(", "min("), encoding="utf-8")
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(tmp_path)
        assert statuses("quorum", "from mine import *", tmp_path) == ["failed", "passed", "passed", "passed"]


# newest returns only the version, and the other functions are written to match.
OWN_CONVENTION = quorum_answers.RIGHT.replace("one.version)\n", "one.version).version\n", 1)
OWN_CONVENTION = OWN_CONVENTION.replace("(answers).version.", "(answers).").replace("best.version", "best")


def test_a_function_may_rely_on_its_own_version_of_another(tmp_path):
    rows = list(check_functions("quorum", handed_in(OWN_CONVENTION, tmp_path)))
    assert [row.passed for row in rows] == [False, True, True, True]
    assert [row.needs_own_functions for row in rows] == [False, True, False, True]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "answer", "only", "as_submitted", "check"),
    [
        (
            "quorum",
            OWN_CONVENTION,
            ["next_version"],
            ["next_version"],
            (
                "from app.consistency.quorum import *\n"
                "assert next_version([newest([UNWRITTEN])], 'a').counter == UNWRITTEN.version.counter + 1"
            ),
        ),
        (
            "commit",
            COMMIT.replace("if all(", "if not all("),
            ["successor"],
            [],
            (
                "import sys; sys.path.append('docs/examples/commit'); from commit_reference import *\n"
                "assert successor.__module__ == 'homework.commit'\n"
                "assert (decision(['ready']), successor(['ready'])) == ('committed', None)"
            ),
        ),
    ],
    ids=["own convention", "course module"],
)
def test_the_copy_for_the_later_steps_has_only_the_chosen_functions(
    name, answer, only, as_submitted, check, tmp_path
):
    copy_with_submission(name, handed_in(answer, tmp_path), tmp_path / "copy")
    replace_reference(name, tmp_path / "copy")
    replace_reference(name, tmp_path / "copy", only, as_submitted)
    process = python("-c", check, cwd=tmp_path / "copy")
    assert process.returncode == 0, process.stderr


def generated_weights(choose):
    cases = choose.randint(1, 100)
    simulation = choose.randint(0, 100 - cases)
    functions = {name: Fraction(choose.randint(1, 40), 4) for name in NAMES}
    return choose.choice([Weights(), Weights((cases, simulation, 100 - cases - simulation), functions)])


def graded(outcomes, weights):
    """Score functions whose outcomes are a status of the test cases, or the later step that they fail."""
    rows = [
        FunctionResult(name=name, status="passed" if outcome in ("simulation", "demo") else outcome)
        for name, outcome in zip(NAMES, outcomes, strict=True)
    ]
    runs = []
    for step in ("simulation", "demo"):
        if not scored("any", rows, runs, 3, weights).is_final:
            blamed = tuple(name for name, outcome in zip(NAMES, outcomes, strict=True) if outcome == step)
            runs.append(Run("a stale read", is_violation=True, functions=blamed) if blamed else Run())
    return scored("any", rows, runs, 3, weights)


@pytest.fixture(scope="module")
def variations():
    """Generated submissions, each with the results for every outcome of its first function."""
    choose, outcomes = random.Random(1), [*get_args(FunctionStatus), "simulation", "demo"]
    found = []
    for _ in range(150):
        weights, others = generated_weights(choose), choose.choices(outcomes + ["passed"] * 8, k=3)
        found.append({outcome: graded([outcome, *others], weights) for outcome in outcomes})
    return found


def test_a_functions_points_do_not_depend_on_the_other_functions(variations):
    for results in variations:
        assert len({tuple(row.total_points for row in r.functions[1:]) for r in results.values()}) == 1


def test_the_score_is_the_sum_of_the_functions_points_rounded_up(variations):
    for result in (result for results in variations for result in results.values()):
        exact = round(sum(row.total_points for row in result.functions), 6)
        assert exact <= result.score < exact + 1 or 99 == result.score < exact < 100
        assert result.max_score == 100
        assert all(step.points <= step.max_points for step in result.steps)


def test_a_mistake_that_is_harder_to_find_never_earns_less(variations):
    for results in variations:
        points = {outcome: result.functions[0].total_points for outcome, result in results.items()}
        assert 0 == points["failed"] == points["unwritten"] < points["nearly correct"]
        assert points["nearly correct"] <= points["simulation"] == points["demo"] <= points["passed"]


def test_a_function_that_skips_the_decision_earns_at_most_half_of_its_share(variations):
    for results in variations:
        row = results["skips the decision"].functions[0]
        assert 0 < row.total_points <= row.max_total_points / 2


def test_the_default_scores_for_three_correct_functions_of_four():
    outcomes = ["passed", "wasteful", "simulation", "nearly correct", "skips the decision", "failed"]
    scores = [graded([outcome, "passed", "passed", "passed"], Weights()).score for outcome in outcomes]
    assert scores == [100, 97, 88, 88, 84, 75]


@pytest.mark.parametrize(
    ("fails", "blamed"),
    [
        (lambda used: "c" in used, ("c",)),
        (lambda used: "a" in used or "d" in used, ("a", "d")),
        (lambda used: "b" in used and "d" in used, ("b",)),
        (lambda used: len(used) > 1, tuple(NAMES)),
    ],
    ids=["one", "two", "only together", "any two"],
)
def test_a_failed_run_is_charged_to_the_functions_that_cause_it(fails, blamed):
    assert culprits(NAMES, fails) == blamed
