"""These tests check the test cases of course modules that have given helpers, markers, constants or data."""

from pathlib import Path

import pytest

from homework.grading.grader import check_module
from homework.grading.module_error import ModuleError
from homework.grading.rubric import Run
from tests.homework.grading.small_module import FUNCTIONS, SmallModule
from tests.homework.grading.test_module_check import PASSED, first_test

in_both_places = pytest.mark.parametrize("change", [id, SmallModule.hand_out], ids=["clone", "handout"])


def statuses_beside_the_module(module, solution):
    """Grade a solution in the starter file, as a student does in a handout."""
    Path("small.py").write_text(solution, encoding="utf-8")
    return {row.name: row.status for row in module.rows_of(Path("small.py")).values()}


@in_both_places
def test_a_solution_may_recurse_through_a_table_of_the_starter_file(small_module, change):
    given = "def below(x): return TABLE['double'](x - 1)\nTABLE = {'double': double}\n"
    small_module.write(starter=given)
    change(small_module)
    solution = f"{FUNCTIONS}def double(x): return x and below(x) + 2\n{given}"
    assert statuses_beside_the_module(small_module, solution) == PASSED


@in_both_places
def test_the_starter_file_may_have_an_object_of_an_assigned_class(small_module, change):
    clock = "class Clock:\n    def tick(self): return 1\nZERO = Clock()\n"
    code = f"{clock}def quadruple(x): return 4 * x * ZERO.tick()\n"
    cases = first_test("if s.Clock().tick() != s.ZERO.tick(): yield 'no'")
    small_module.write(f"{cases}ASSIGNMENT = assigned('Clock, quadruple')", starter=clock, reference=code)
    change(small_module)
    assert statuses_beside_the_module(small_module, code) == {"Clock": "passed", "quadruple": "passed"}


@in_both_places
def test_a_result_is_copied_although_the_test_cases_do_not_import_its_class(small_module, change):
    rules = "from dataclasses import dataclass\n@dataclass\nclass Pair: x: int\n"
    code = "from small_rules import Pair\ndef double(x): return Pair(x)\ndef quadruple(x): return 4 * x\n"
    cases = first_test("from dataclasses import asdict", "if asdict(s.double(1)) != {'x': 1}: yield 'no'")
    small_module.write(cases, rules, reference=code)
    change(small_module)
    assert statuses_beside_the_module(small_module, code) == PASSED


@pytest.mark.parametrize(
    ("change", "code", "file"),
    [
        (id, "import small_reference", "small_reference.py"),
        (SmallModule.hand_out, "import small_reference", "small_reference.py"),
        (SmallModule.hand_out, "from small_protocol import quadruple", "small_protocol.py"),
        (id, "def double(x): import demo_small", "demo_small.py"),
        (id, "lazy import small_protocol\ndef double(x): return small_protocol.X", "small_protocol.py"),
    ],
    ids=["reference file", "reference file in a handout", "protocol in a handout", "in a function", "lazy"],
)
def test_a_student_is_told_the_name_of_a_forbidden_file(small_module, change, code, file):
    small_module.write()
    change(small_module)
    Path("small.py").write_text(FUNCTIONS + code, encoding="utf-8")
    row = small_module.rows_of(Path("small.py"))["double"]
    assert (row.passed, f"must not import {file}," in row.message) == (False, True)


@pytest.mark.parametrize("today", ["date.today()", "datetime.now().date()", "date.fromtimestamp(time())"])
def test_the_test_cases_and_a_solution_have_the_same_date(small_module, today):
    head = "from datetime import *\nfrom time import time\n"
    cases = first_test("if not s.double(1) == date.today() == FIRST: yield 'another day'")
    code = head + "def double(x): return {}\ndef quadruple(x): return 4 * x"
    small_module.write(f"{head}FIRST = date.today()\n{cases}", reference=code.format("date.today()"))
    assert small_module.statuses(code.format(today)) == PASSED


def test_a_function_of_the_reference_file_may_read_data(small_module):
    Path("factor.txt").write_text("2", encoding="utf-8")
    read = "int(Path(__file__).with_name('factor.txt').read_text())"
    small_module.write(reference=f"from pathlib import Path\ndef double(x): return x * {read}")
    assert small_module.statuses() == PASSED


def test_a_function_is_not_blamed_for_a_wrong_class(small_module):
    def with_class(factor):
        methods = f"    make = classmethod(lambda cls: cls())\n    def of(self, x): return {factor} * x\n"
        return f"class Twice:\n{methods}def quadruple(x): return 2 * Twice.make().of(x)\n"

    cases = first_test("if s.Twice().of(2) != 4: yield 'no'") + "ASSIGNMENT = assigned('Twice, quadruple')"
    small_module.write(cases, reference=with_class(2))
    assert small_module.statuses(with_class(3)) == {"Twice": "failed", "quadruple": "passed"}


def test_a_handout_that_calls_a_function_at_its_import_grades_any_file(small_module):
    small_module.write(protocol="FIRST = quadruple(1)")
    small_module.hand_out()
    assert small_module.statuses() == PASSED


def test_markers_and_frozen_dictionaries_arrive_as_they_are(small_module):
    markers = (
        "class Plain: pass\nclass Seat: FREE = object()\nALL = sentinel('A'), object(), Plain(), Seat.FREE\n"
    )
    rules = f"{markers}FULL = ALL[0]\n"
    rules += "def answer(x): return frozendict(all=ALL, known=x['one'] is FULL)\n"
    test = first_test(
        "from small_rules import ALL",
        "got = s.double(frozendict(one=ALL[0]))",
        "if type(got) is not frozendict or not got['known']: yield 'wrong argument'",
        "if any(one is not other for one, other in zip(got['all'], ALL)): yield 'wrong result'",
    )
    small_module.write(test, rules, reference="def double(x): return 2 * x if x in (2, 4) else answer(x)")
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
