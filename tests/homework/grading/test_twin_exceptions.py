"""These tests check that the grader refuses a course module that defines an exception class twice."""

import ast

import pytest

from homework.grading.module_check import twin_exceptions

CLASS = "\nclass Full(Exception): pass\n"
RAISES = f"{CLASS}def add(): raise Full('no room')"
CATCHES = f"{CLASS}try: pass\nexcept (KeyError, Full): pass"


@pytest.mark.parametrize(
    ("starter", "protocol", "assigned", "twins"),
    [
        (CLASS, CATCHES, ["add"], ["Full"]),
        (CLASS, RAISES, ["add", "add_all"], ["Full"]),
        (CLASS, RAISES, ["add"], []),
        (CLASS, CATCHES, ["add", "Full"], []),
        ("from guest_list import Full", CATCHES, ["add"], []),
        (CLASS, CATCHES.replace(CLASS, "from model import Full\n"), ["add"], ["Full"]),
    ],
    ids=[
        "caught",
        "raised to another function",
        "never passed",
        "assigned",
        "imported",
        "third file",
    ],
)
def test_a_class_is_a_twin_only_if_its_exceptions_pass_between_the_files(starter, protocol, assigned, twins):
    assert twin_exceptions(ast.parse(starter), ast.parse(protocol), assigned) == twins
