"""These tests check that a solution replaces the assigned definitions, however the protocol uses them."""

import random
import re
import sys
from importlib import import_module
from pathlib import Path

import pytest

from app.errors import BadSettingError
from homework.grading.submission.protocol_source import connected_source
from homework.instructor.handout_reference import remove_reference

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
REFERENCE = """
_ANSWER = {}
_ANSWER.update(text="SECRET")
def _helper(): return _ANSWER["text"]
def _logged(function):
    def logged(): return function() or "SECRET"
    return logged

# SECRET above
@register
@_logged
@functools.cache
def pick(): return _helper()
# SECRET below

@register
@dataclass(frozen=True)
class Rule(Base):
    def __call__(self): return _helper()
    @classmethod
    def make(cls): return cls()

    # SECRET in the body

class Failure(Exception): text = "SECRET"
"""
SOLUTION = """
from dataclasses import dataclass
from small_rules import {imported}
def pick(): return "own"
@dataclass(frozen=True)
class Rule(Base):
    def __call__(self): return "own"
    @classmethod
    def make(cls): return cls()
class Failure(Late): text = "own"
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
    "key": "namesN = {Rule: 'own'}\ndef useN(): return namesN[type(Rule())]",
    "union": "UnionN = Rule | None\ndef useN(): return isinstance(Rule(), UnionN) and Rule()()",
    "dispatch": "@functools.singledispatch\ndef byN(x): pass\n"
    "@byN.register\ndef _(x: Rule): return x()\nuseN = lambda: byN(Rule())",
    "model": "from pydantic import BaseModel\n"
    "class ModelN(BaseModel, arbitrary_types_allowed=True): x: Rule\nuseN = lambda: ModelN(x=Rule()).x()",
    "known subclasses": "useN = Base.__subclasses__()[0]()",
    "registry of subclasses": "useN = KINDS['Rule']()",
    "exception": "allN = (Failure,)\ndef useN():\n try: raise Failure\n except allN as e: return e.text",
}


@pytest.fixture(params=["grader", "handout"])
def connect(request, small_module):
    """Provide a function that imports a protocol with a solution, in the grader's copy or in a handout."""

    def imported(rules, solution, head="", **saving):
        small_module.write()
        protocol, file = Path("small_rules.py"), Path("small.py").resolve()
        text = f"{head}{GIVEN}{REFERENCE}{rules}\nclass Late(Exception): pass"
        protocol.write_text(text, **{"encoding": "utf-8"} | saving)
        file.write_text(solution, encoding="utf-8")
        if request.param == "handout":
            remove_reference("small", ASSIGNED, protocol, Path("small_cases.py"))
            assert b"SECRET" not in protocol.read_bytes()
        else:
            protocol.write_bytes(
                connected_source(protocol.read_bytes(), "small", ASSIGNED, {"file": str(file)})
            )
        return import_module("small_rules")

    return imported


@pytest.mark.parametrize("use", USES.values(), ids=USES)
def test_each_use_gets_the_solution(connect, use):
    assert connect(use, SOLUTION.format(imported="Base, Late")).useN() == "own"


@pytest.mark.parametrize("seed", range(5))
def test_several_uses_get_a_solution_that_imports_them(connect, seed):
    uses = random.Random(seed).sample(list(USES.values()), 12)
    rules = "\n".join(re.sub(r"(?<=[a-z])N\b", str(number), use) for number, use in enumerate(uses))
    connect(rules, SOLUTION.format(imported="*"))
    solution = sys.modules["homework.small"]
    assert {getattr(solution, f"use{number}")() for number in range(12)} == {"own"}


@pytest.mark.parametrize(("head", "encoding"), [("", "utf-8-sig"), ("# coding: cp1252", "cp1252")])
def test_the_protocol_may_be_saved_on_windows(connect, head, encoding):
    solution = SOLUTION.format(imported="Base, Late")
    protocol = connect("TEXT = pick() + 'é'", solution, head, encoding=encoding, newline="\r\n")
    assert protocol.TEXT == "owné"


def test_a_solution_can_try_a_given_helper_while_it_is_loaded(connect):
    solution = SOLUTION.format(imported="Base, Late, twice") + "assert twice() == 'ownown'"
    assert connect("def twice(): return pick() * 2", solution).twice() == "ownown"


def test_a_solution_can_extend_a_record_that_only_mentions_an_assigned_name(connect):
    solution = SOLUTION.format(imported="Base, Late, Record") + "class Mine(Record): pass"
    protocol = connect("@dataclass\nclass Record:\n    pick: Rule", solution)
    assert sys.modules["homework.small"].Mine.__base__ is protocol.Record


def test_a_solution_gets_the_class_that_the_protocol_derives_from_its_own(connect):
    protocol = connect("class Worse(Failure): pass", SOLUTION.format(imported="Base, Late, Worse"))
    assert sys.modules["homework.small"].Worse is protocol.Worse


@pytest.mark.parametrize("connect", ["handout"], indirect=True)
def test_a_handout_asks_for_an_unwritten_function(connect):
    solution = SOLUTION.format(imported="Base, Late") + "def pick(): raise NotImplementedError"
    with pytest.raises(BadSettingError, match="needs your pick"):
        connect(USES["table"], solution).useN()
