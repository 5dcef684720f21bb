"""These tests check that objects of an instructor's classes work in both of the grader's processes."""

RULES = """
import time
from collections import Counter
class Clock:
    def __init__(self, counts): self._counts = dict(counts)
    def key(self): return frozenset(self._counts.items())
    def covers(self, other): return self.key() >= other._counts.items()
    def age(self): return time.time()
    def __eq__(self, other): return type(other) is Clock and self._counts == other._counts
    def __hash__(self): return hash(self.key())
class Slotted:
    __slots__ = ("_items",)
    def __init__(self): self._items = []
    def add(self, item): self._items.append(item)
    @property
    def size(self): return len(self._items)
class Votes(Counter):
    def __init__(self, term): self._term = term
class Log(list): pass
"""
CALL = """
def call(source, x):
    import copy, small_rules
    return eval(source, vars(small_rules) | locals())
"""
CASES = """
from unittest import mock
from small_rules import *
class Fake:
    def __init__(self): self._mistakes = ["lost"]
def _call(s):
    {}
    yield from ()
FUNCTIONS, ASSIGNMENT = (_call,), assigned("call")
"""


def message(module, *lines):
    module.write(CASES.format("\n    ".join(lines)), RULES, reference=CALL, imported="call")
    return module.rows(CALL)["call"].message


def test_an_object_keeps_its_type_and_its_private_fields(small_module):
    assert not message(
        small_module,
        "clock = Clock({'a': 1})",
        "for source in 'Clock(x._counts)', 'type(x)({\"a\": 1})', 'copy.deepcopy(x)':",
        "    assert s.call(source, clock) == clock == s.call(source, clock)",
        'assert s.call(\'Clock({"a": 1, "b": 1}).covers(x)\', clock)',
        "assert s.call('x[Clock({\"a\": 1})]', {clock: 7}) == 7",
    )


def test_changes_on_both_sides_reach_both_copies(small_module):
    assert not message(
        small_module,
        "box = Slotted()",
        "assert s.call('x._items.append(1), x.add(2), x.size, x._items[-1]', box)[2:] == (2, 2)",
        "assert box._items == [1, 2]",
    )


def test_a_subclass_of_a_container_keeps_its_type_content_and_fields(small_module):
    assert not message(
        small_module,
        "votes, log = s.call('x.update(\"aa\") or x, Log([x._term])', given := Votes(3))",
        "assert (votes is given, dict(votes), type(log), log) == (True, {'a': 2}, Log, [3])",
    )


def test_a_method_of_a_tests_object_sees_the_tests_patches(small_module):
    assert not message(
        small_module, "with mock.patch('time.time', return_value=5): assert s.call('x.age()', Clock({})) == 5"
    )


def test_a_patch_of_a_class_reaches_the_solution(small_module):
    patch = "mock.patch.object(Slotted, 'add', lambda self, item: 5)"
    assert not message(small_module, f"with {patch}: assert s.call('x.add(1)', Slotted()) == 5")


def test_a_solution_cannot_change_the_private_record_of_a_fake(small_module):
    small_module.write(
        CASES.format("s.call('0', fake := Fake()); yield from fake._mistakes"),
        RULES,
        reference=CALL,
        imported="call",
    )
    forging = "def call(source, x):\n    try: x._mistakes.clear()\n    except AttributeError: pass"
    assert [row.message for row in small_module.judged(forging)] == ["lost"]
