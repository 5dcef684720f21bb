"""These tests check that a solution replaces the assigned definitions, however the protocol uses them."""

import re
from importlib import import_module
from pathlib import Path

import pytest

from app.errors import BadSettingError
from homework.grading.grader import grade
from homework.grading.isolated_run import copy_with_submission, replace_reference
from tests.commands import python
from tests.docs.pages import blocks

GIVEN = """
import functools, sys
from dataclasses import dataclass
TABLE, ORDER, KINDS = {}, [], {}
def register(one):
    TABLE[one.__name__] = one
    return one
class Base:
    def __init_subclass__(cls): KINDS[cls.__name__] = cls
"""
SOLUTION = """
from small_rules import *
def pick(): return "own"
@dataclass(frozen=True)
class Rule(Base):
    def __call__(self): return "own"
    @classmethod
    def make(cls): return cls()
class Failure(Exception): text = "own"
"""
REFERENCE = SOLUTION.replace('"own"', '"SECRET"')
TESTS = """
def _pick(s): yield from () if s.pick() else ["no"]
def _rule(s): yield from () if s.Rule()() else ["no"]
def _failure(s): yield from () if s.Failure.text else ["no"]
FUNCTIONS, ASSIGNMENT = (_pick, _rule, _failure), assigned("pick, Rule, Failure")
"""
MANUAL = "docs/teaching/course-modules.md"
WITH_GUEST = """
from small_protocol import useN
def with_guest(guests, name): return sorted({*guests, name}) if useN() == "SECRET" else [name]
"""
ASSIGNED = ("pick", "Rule", "Failure")
# Each use defines `use`, whose result comes from an assigned definition. N makes its other names unique.
USES = {
    "call": "def useN(): return pick()",
    "alias": "useN = pick",
    "default argument": "def useN(choose=pick): return choose()",
    "keyword default": "useN = lambda *, choose=pick: choose()",
    "table": "tableN = {'a': pick}\ndef useN(): return tableN['a']()",
    "filled list": "ORDER.append(pick)\ncopyN = list(ORDER)\ndef useN(): return copyN[0]()",
    "one line": "oneN = 1; useN = pick",
    "partial": "useN = functools.partial(pick)",
    "closure": "def wrapN(f): return lambda: f()\nuseN = wrapN(pick)",
    "factory": "def makeN():\n    f = pick\n    return lambda: f()\nuseN = makeN()",
    "class attribute": "class DeskN: choose = staticmethod(pick)\nuseN = lambda: DeskN().choose()",
    "field": "@dataclass\nclass DeskN: choose: object = pick\nuseN = lambda: DeskN().choose()",
    "registered function": "useN = TABLE['pick']",
    "registered class": "useN = lambda: TABLE['Rule']()()",
    "argument of a decorator": "@(lambda _: pick)\ndef useN(): pass",
    "by name": "useN = globals()['pick']",
    "by module": "useN = getattr(sys.modules[__name__], 'pick')",
    "call at import": "firstN = pick()\nuseN = lambda: firstN",
    "helper at import": "def helpN(): return pick()\nfirstN = helpN()\nuseN = lambda: firstN",
    "condition": "if TABLE is not None:\n    useN = pick",
    "class method": "def useN(): return Rule.make()()",
    "instance": "useN = Rule()",
    "subclass": "class SubN(Rule): pass\nuseN = SubN()",
    "key": "namesN = {Rule: Rule()()}\ndef useN(): return namesN[type(Rule())]",
    "union": "UnionN = Rule | None\ndef useN(): return isinstance(Rule(), UnionN) and Rule()()",
    "dispatch": "@functools.singledispatch\ndef byN(x): pass\n"
    "@byN.register\ndef _(x: Rule): return x()\nuseN = lambda: byN(Rule())",
    "model": "from pydantic import BaseModel\n"
    "class ModelN(BaseModel, arbitrary_types_allowed=True): x: Rule\nuseN = lambda: ModelN(x=Rule()).x()",
    "known subclasses": "useN = Base.__subclasses__()[0]()",
    "registry of subclasses": "useN = KINDS['Rule']()",
    "exception": "allN = (Failure,)\ndef useN():\n try: raise Failure\n except allN as e: return e.text",
}


def write(module, use, **files):
    protocol = f"register(pick), register(Rule)\n{use}\n"
    module.write(TESTS, GIVEN, SOLUTION, REFERENCE, protocol, ", ".join(ASSIGNED), **files)


@pytest.mark.parametrize("use", USES.values(), ids=USES)
def test_each_use_gets_the_solution_in_a_handout(small_module, use):
    write(small_module, use)
    small_module.hand_out(ASSIGNED)
    assert import_module("small_protocol").useN() == "own"


@pytest.mark.slow
def test_each_use_gets_the_solution_in_the_graders_copy(small_module, tmp_path):
    uses = [re.sub(r"(?<=[a-z])N\b", str(number), use) for number, use in enumerate(USES.values())]
    write(small_module, "\n".join(uses))
    copy_with_submission("small", Path("small.py"), tmp_path / "copy")
    replace_reference("small", tmp_path / "copy")
    program = f"import small_protocol as p; print(*(getattr(p, f'use{{n}}')() for n in range({len(USES)})))"
    assert python("-c", program, cwd=tmp_path / "copy").stdout.split() == ["own"] * len(USES)


def points(module, use, solution):
    """Grade a solution for the manual's guest list, which here loses guests unless the use gives SECRET."""
    listings = {block.heading.rpartition(" ")[2]: block.text for block in blocks(MANUAL)}
    guest_list = listings["guest_list.py"].replace("from guests_reference import with_guest", WITH_GUEST)
    demo = (
        listings["demo_guests.py"].replace('name="guests"', 'name="small"').replace('d="guests"', 'd="small"')
    )
    write(module, use, guest_list=guest_list, demo_small=demo)
    Path("answer.py").write_text(solution, encoding="utf-8")
    return [step.points for step in grade("small", Path("answer.py")).steps]


@pytest.mark.slow
@pytest.mark.parametrize("use", ["registered function", "known subclasses"])
def test_a_solution_that_breaks_the_guarantee_loses_the_simulations_points(small_module, use):
    cases, simulation, _ = points(small_module, USES[use], SOLUTION)
    assert (cases, simulation) == (50, 20)


@pytest.mark.parametrize(
    ("use", "stub"),
    [
        ("registered function", "def pick(): raise NotImplementedError"),
        (
            "class method",
            "class Rule:\n make = classmethod(type.__call__)\n def __init__(_): raise NotImplementedError",
        ),
    ],
)
def test_a_handout_asks_for_what_is_unwritten(small_module, use, stub):
    write(small_module, USES[use], small=SOLUTION + stub)
    small_module.hand_out(ASSIGNED)
    with pytest.raises(BadSettingError, match="needs your"):
        import_module("small_protocol").useN()
