"""These tests check the test cases of course modules that have given helpers, markers, constants or data."""

from pathlib import Path

import pytest

from homework.grading.grader import check_module
from homework.grading.module_error import ModuleError
from homework.grading.rubric import Run
from homework.instructor.handout_reference import remove_reference
from tests.homework.grading.small_module import FUNCTIONS
from tests.homework.grading.test_module_check import PASSED, first_test

HELPERS = """
def twice(x): return double(double(x))
def stored(x, function=double): return function(function(x))
def below(x): return double(x - 1)
def cheat(x, function=double): return function(x)
"""
USES_HELPERS = """
from small_rules import below, stored, twice
def double(x): return x and below(x) + 2
def quadruple(x): return (twice(x) + stored(x)) // 2
"""


def hand_out():
    remove_reference("small", ["double", "quadruple"], Path("small_rules.py"), Path("small_cases.py"))


@pytest.mark.parametrize("change", [lambda: None, hand_out], ids=["clone", "handout"])
def test_a_given_helper_may_call_the_assigned_functions(small_module, change):
    small_module.write(rules=HELPERS)
    Path("small.py").write_text("from small_rules import below, stored, twice", encoding="utf-8")
    change()
    assert small_module.statuses(USES_HELPERS) == PASSED


@pytest.mark.parametrize("change", [lambda: None, hand_out], ids=["clone", "handout"])
def test_a_given_helper_may_call_a_function_that_has_an_adapter(small_module, change):
    rules = "def double(x, by): return by * x\ndef twice(x): return double(double(x, 2), 2)\n"
    adapters = "from homework import small\nfrom homework.small import quadruple\n"
    table = "REFERENCE = dict(double=lambda x: 2 * x, quadruple=lambda x: 4 * x)"
    starter = "from small_rules import twice\n"
    small_module.write(table, rules, starter, f"{adapters}def double(x, by): return small.double(x)")
    change()
    solution = f"{starter}def double(x): return 2 * x\ndef quadruple(x): return twice(x)"
    assert small_module.statuses(solution) == PASSED


@pytest.mark.parametrize("result", ["twice(x) // 2", "cheat(x)", "small_rules.double(x)"])
def test_a_function_that_the_reference_computes_earns_nothing(small_module, result):
    small_module.write(rules=HELPERS)
    solution = (
        f"import small_rules\n{USES_HELPERS}from small_rules import cheat\ndef double(x): return {result}"
    )
    statuses = small_module.statuses(solution)
    assert (statuses["double"] in ("failed", "uses the reference"), statuses["quadruple"]) == (True, "passed")


def test_a_function_is_not_blamed_for_a_wrong_class(small_module):
    def with_class(factor):
        methods = f"    make = classmethod(lambda cls: cls())\n    def of(self, x): return {factor} * x\n"
        return f"class Twice:\n{methods}def quadruple(x): return 2 * Twice.make().of(x)\n"

    cases = first_test("if s.Twice().of(2) != 4: yield 'no'") + "ASSIGNMENT = assigned('Twice, quadruple')"
    small_module.write(cases, with_class(2))
    assert small_module.statuses(with_class(3)) == {"Twice": "failed", "quadruple": "passed"}


def test_a_handout_that_calls_a_function_at_its_import_grades_any_file(small_module):
    small_module.write("from small_rules import LIMIT", "FIRST = double(1)\nLIMIT = 3\n")
    hand_out()
    assert small_module.statuses() == PASSED


def test_markers_and_frozen_dictionaries_arrive_as_they_are(small_module):
    markers = (
        "class Plain: pass\nclass Seat: FREE = object()\nALL = sentinel('A'), object(), Plain(), Seat.FREE\n"
    )
    rules = f"{markers}FULL = ALL[0]\ndef double(x): return 2 * x if x in (2, 4) else answer(x)\n"
    rules += "def answer(x): return frozendict(all=ALL, known=x['one'] is FULL)\n"
    test = first_test(
        "from small_rules import ALL",
        "got = s.double(frozendict(one=ALL[0]))",
        "if type(got) is not frozendict or not got['known']: yield 'wrong argument'",
        "if any(one is not other for one, other in zip(got['all'], ALL)): yield 'wrong result'",
    )
    small_module.write(test, rules)
    solution = (
        "from small_rules import answer\ndef double(x): return answer(x)\ndef quadruple(x): return 4 * x"
    )
    assert small_module.statuses(solution) == PASSED


@pytest.mark.parametrize("place", ["cases", "rules"])
def test_only_the_function_that_changes_a_constant_fails(small_module, place):
    cases = """
from small_rules import *
def _double(s):
    if s.double(ONE["list"]) != [1, 1] or ONE["list"] != [1]: yield "double is wrong"
def _quadruple(s):
    if s.quadruple(ONE["list"]) != [1] * 4: yield "quadruple is wrong"
FUNCTIONS = (_double, _quadruple)
"""
    parts = {"cases": cases, "rules": ""}
    parts[place] += "ONE = {'list': [1]}\n"
    small_module.write(**parts)
    solution = "def double(x): x *= 2; return x\ndef quadruple(x): return 4 * x"
    assert small_module.statuses(solution) == PASSED | {"double": "failed"}


@pytest.fixture
def with_data(small_module):
    """Provide a module outside docs/examples, whose test cases search a folder."""
    Path("data").mkdir()
    Path("data", "one.json").write_text("4", encoding="utf-8")
    search = "for file in (Path(__file__).parent / 'data').glob('*.json'):"
    small_module.write(
        "from pathlib import Path\n"
        + first_test(search, "    if s.double(2) != int(file.read_text()): yield 'no'")
    )
    return small_module


def test_cases_that_search_a_folder_get_their_data(with_data):
    assert with_data.statuses(f"{FUNCTIONS}def double(x): return 0")["double"] == "failed"


@pytest.mark.slow
def test_such_cases_are_published_only_when_they_name_their_data(with_data, monkeypatch):
    monkeypatch.setattr("homework.grading.isolated_run.run_demo", lambda *_: Run())
    with pytest.raises(ModuleError, match=r"data/one\.json"):
        check_module("small")
    with Path("small_cases.py").open("a", encoding="utf-8") as cases:
        cases.write("DATA = ['data/one.json']\n")
    check_module("small")
