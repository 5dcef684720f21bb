"""These tests check that a course module's faults are refused, and are never charged to a student."""

from pathlib import Path

import pytest

from homework.__main__ import main
from homework.grading import isolated_run
from homework.grading.case_runner import paired_cases
from homework.grading.module_error import ModuleError
from homework.instructor import collect, grading_plan
from homework.instructor.batch_grading import grader_arguments
from homework.instructor.submissions import Task
from tests.homework.grading.small_module import FUNCTIONS

WRONG = "def double(x): return None\ndef quadruple(x): return 4 * x"
PASSED = {"double": "passed", "quadruple": "passed"}
FULL = "class Full(Exception): pass\n"


def first_test(*lines):
    return "\n    ".join(["def _double(s):", *lines]) + "\nFUNCTIONS = (_double, _quadruple)\n"


MISTYPED = first_test("if s.double(2) != 5: yield 'not five'")
FAULTS = {
    "mistyped value": ({"cases": MISTYPED}, r"small_cases.py: the reference .* double fails .*not five"),
    "assert": ({"cases": first_test("assert s.double(2) == 4")}, "has no yield"),
    "more tests": ({"cases": "FUNCTIONS += (lambda s: (),)"}, "FUNCTIONS has 3 and ASSIGNMENT has 2"),
    "fewer tests": ({"cases": "FUNCTIONS = (_double,)"}, "FUNCTIONS has 1"),
    "no tuple": ({"cases": "FUNCTIONS = (_double)"}, "no tuple"),
    "no assignment": ({"cases": "del ASSIGNMENT"}, "does not define ASSIGNMENT"),
    "import": ({"cases": "import nowhere"}, r"cannot be imported.*small_cases.py, line 10"),
    "name": ({"cases": "ASSIGNMENT = assigned('double, triple')"}, "does not define triple"),
    "demo": ({"cases": "ASSIGNMENT = assigned('double, quadruple', 'smal')"}, "no demo 'smal'"),
    "syntax": ({"protocol": "def add("}, "small_protocol.py, line 3"),
    "twins": ({"starter": FULL, "rules": FULL, "reference": "def add(): raise Full"}, "a second class Full"),
    "order": (
        {"cases": "FUNCTIONS = (lambda s: _quadruple(s), lambda s: _double(s))"},
        "paired with quadruple never calls it",
    ),
    "ignored class": (
        {
            "reference": "class Twice: pass",
            "cases": first_test("yield from ()") + "ASSIGNMENT = assigned('Twice, quadruple')",
        },
        "paired with Twice never calls it",
    ),
    "parameters": (
        {"starter": "def double(by, x): pass", "reference": "def double(x, by=2): return by * x"},
        "double has its parameters in another order",
    ),
}


@pytest.mark.parametrize(("parts", "message"), FAULTS.values(), ids=FAULTS)
def test_a_faulty_module_gives_no_score(small_module, parts, message):
    small_module.write(**parts)
    with pytest.raises(ModuleError, match=message):
        small_module.rows()


VALID = {
    "a name of the starter": {
        "starter": "TWO = 2",
        "cases": first_test("if s.double(s.TWO) != 4: yield 'no'"),
    },
    "a broken draft": {"starter": "def double("},
    "a patched helper": {
        "cases": first_test("s.double(1); s.double = lambda x: 7", "if s.quadruple(1) != 7: yield 'no'"),
    },
}


@pytest.mark.parametrize("parts", VALID.values(), ids=VALID)
def test_a_valid_module_is_accepted(small_module, parts):
    small_module.write(**parts)
    assert small_module.statuses(f"{FUNCTIONS}TWO = 2") == PASSED


def test_one_function_may_have_several_tests(small_module):
    small_module.write("ASSIGNMENT = assigned('quadruple')")
    assert small_module.statuses() == PASSED


@pytest.mark.parametrize(
    ("names", "first"),
    [("_quadruple _double", 1), ("test_quadruple test_double", 1), ("_quadruple _other", 0), ("_a _a", 0)],
)
def test_tests_are_paired_by_name_only_if_all_names_fit(small_module, names, first):
    small_module.write(f"_double.__name__, _quadruple.__name__ = {names.split()}")
    assert paired_cases("small")["double"].__code__.co_name == ("_double", "_quadruple")[first]


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("yield Mistake('no')", r"NameError.*small_cases.py, line 12"),
        ("yield grading.Mistake('no', 'almost')", "yielded 'almost'"),
        ("yield grading.Mistake('no', wanted=4)", "TypeError"),
    ],
)
def test_an_error_on_a_failing_path_is_the_modules(small_module, line, message):
    small_module.write("from homework import grading\n" + first_test(f"if s.double(2) != 4: {line}"))
    with pytest.raises(ModuleError, match=message):
        small_module.rows(WRONG)


def test_a_result_that_a_test_cannot_use_is_charged(small_module):
    small_module.write(first_test("if s.double(2) + 1 != 5: yield 'no'"))
    row = small_module.rows(WRONG)["double"]
    assert (row.status, "A test case could not use your result" in row.message) == ("failed", True)


def test_a_name_error_in_a_students_file_beside_the_module_is_charged(small_module):
    small_module.write()
    Path("helper.py").write_text("def double(x): return typo", encoding="utf-8")
    assert small_module.statuses(f"{WRONG}\nfrom helper import double") == PASSED | {"double": "failed"}


def test_a_file_that_only_prints_reports_passes_nothing(small_module):
    small_module.write()
    rows = "".join(f'{{"name": "{name}", "status": "passed"}}\n' for name in PASSED).encode()
    forged = (
        f"import os\nfor number in range(1, 20):\n    try: os.write(number, {rows})\n    except OSError: pass"
    )
    assert set(small_module.statuses(f"{forged}\nos._exit(0)").values()) == {"not loaded"}


@pytest.mark.parametrize("command", ["handout out --only small", "autograder gradescope small out"])
def test_a_faulty_module_is_not_published(small_module, monkeypatch, command):
    small_module.write(MISTYPED)
    monkeypatch.setattr(isolated_run, "ASSIGNMENTS", ("small",))
    with pytest.raises(ModuleError, match="not five"):
        main(command.split())
    assert not Path("out").exists()


def test_collect_checks_a_module_once(small_module, monkeypatch):
    small_module.write()
    checked = []
    monkeypatch.setattr(collect, "check_module", checked.append)
    monkeypatch.setattr(collect, "make_plan", lambda *_: grading_plan.Plan([], tasks, []))
    monkeypatch.setattr(collect, "describe", lambda _: [])
    tasks = [Task(student, "small", files={"small.py": Path("small.py")}) for student in "abc"]
    collect.main(["class.zip", "--plan"])
    assert (checked, "--checked" in grader_arguments(tasks[0], ".")) == (["small"], True)


def test_a_checked_module_is_not_checked_again(small_module):
    small_module.write(MISTYPED)
    assert small_module.statuses(is_checked=True)["double"] == "failed"
