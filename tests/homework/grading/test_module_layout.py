"""These tests check that a course module which breaks a rule of the layout gets no score."""

from pathlib import Path

import pytest

from homework.grading.module_error import LAYOUT, ModuleError
from tests.commands import ROOT
from tests.homework.grading.small_module import FUNCTIONS
from tests.homework.grading.test_module_check import PASSED

REGISTER = "TABLE = {}\ndef register(function): return TABLE.setdefault(function.__name__, function)\n"
IMPORTS = "from small_rules import TABLE, register\nimport small_rules as rules\n"


def named(file):
    return f"ASSIGNMENT = Assignment({file!r}, 'double, quadruple', 'small', 'small', seeds=1)"


def registering(code):
    return {"rules": REGISTER, "reference": IMPORTS + code}


BREACHES = {
    "the reference in the protocol": (
        {"small_protocol": f"{FUNCTIONS}class Desk: pass", "demo_small": "from small_protocol import Desk"}
        | {"cases": named("small_protocol.py")},
        "demo_small.py imports Desk from the reference file small_protocol.py",
    ),
    "the reference in the demo": (
        {"demo_small": FUNCTIONS, "cases": named("demo_small.py")},
        "demo_small.py does not import demo_small.py",
    ),
    "no reference file": ({"cases": named("nowhere.py")}, "names nowhere.py, which is not a file beside it"),
    "whole import": ({"protocol": "import small_reference"}, "small_protocol.py imports every name"),
    "star": ({"imported": "*"}, r"small_protocol.py imports \*"),
    "a copy left behind": ({"rules": FUNCTIONS}, "small_rules.py defines double too"),
    "unused": ({"demo_small": "import small_rules"}, "demo_small.py does not import small_reference.py"),
    "starter file": ({"starter": "import small_protocol"}, "small.py imports small_protocol.py, which needs"),
    "starter file, indirectly": (
        {"starter": "import small_given", "small_given": "import small_protocol"},
        "small.py imports small_given.py, which needs",
    ),
    "test cases": (
        {"cases": "def _other(): from small_reference import double"},
        "small_cases.py imports small_reference.py, which is the reference file",
    ),
    "circle": ({"reference": "import small_protocol"}, "small_reference.py imports small_protocol.py"),
    "circle in the test cases": (
        {"cases": "import small_protocol", "reference": "from small_protocol import Desk"},
        r"cannot import name 'Desk'.*small_reference.py, line 4",
    ),
    "import of the starter file": (
        {"protocol": "import small"},
        "small_protocol.py imports the starter file",
    ),
    "private file": (
        {"reference": "import small_secret", "small_secret": ""},
        "only small_reference.py imports small_secret.py",
    ),
    "adapters": ({"small_in_place": ""}, "small_in_place.py exists"),
    "table": ({"cases": "REFERENCE = {}"}, "small_cases.py defines REFERENCE"),
    "a table of the starter file in a test case": (
        {
            "starter": "\nTABLE = [double]",
            "cases": "def _double(s): yield from () if s.TABLE[0](1) == 2 else ['no']\n"
            "FUNCTIONS = (_double, FUNCTIONS[1])",
        },
        "reaches the starter file's unwritten double",
    ),
    "decorator": (registering("@register\ndef double(x): return 2 * x"), "applies register of another file"),
    "decorator from a star": (
        {"rules": REGISTER, "reference": "@register\ndef f(): pass"},
        "applies register",
    ),
    "call": (registering("rules.register(double)"), r"applies rules.register\(double\)"),
    "item": (registering("TABLE['double'] = double"), "applies TABLE"),
}


@pytest.mark.parametrize(("parts", "message"), BREACHES.values(), ids=BREACHES)
def test_a_refusal_names_the_breach_and_the_manuals_section(small_module, parts, message):
    small_module.write(**parts)
    with pytest.raises(ModuleError, match=message) as refusal:
        small_module.rows()
    assert refusal.value.remedy.endswith(LAYOUT)


def test_the_manual_has_that_section():
    page, _, anchor = LAYOUT.partition("#")
    assert f"## {anchor.replace('-', ' ').capitalize()}\n" in (ROOT / page).read_text(encoding="utf-8")


ALLOWED = {
    "a file for the starter file and the reference": {
        "starter": "import small_given",
        "reference": "import small_given",
        "small_given": "",
    },
    "an adapter in the protocol": {"imported": "double as given", "protocol": "def twice(x, _): given(x)"},
    "decorators of its own": {
        "reference": "from functools import singledispatch\n@singledispatch\ndef double(x): pass\n"
        "@double.register(int)\ndef _(x): return 2 * x"
    },
    "a shared name in a constant": registering("NAMES = list(TABLE)"),
}


@pytest.mark.parametrize("parts", ALLOWED.values(), ids=ALLOWED)
def test_a_module_that_keeps_the_rules_is_graded(small_module, parts):
    small_module.write(**parts)
    assert small_module.statuses() == PASSED


def test_a_broken_draft_does_not_make_a_shared_file_private(small_module):
    small_module.write(starter="import small_given\ndef (", reference="import small_given", small_given="")
    assert small_module.rows_of(Path("small.py"))["double"].status == "not loaded"
