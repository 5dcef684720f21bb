"""These tests check that the test cases run outside a submission's process, and do not notice that."""

import json
import os
import socket
import sys
import threading
import time
from collections import Counter, OrderedDict, defaultdict, deque
from contextlib import suppress
from dataclasses import dataclass
from datetime import date, timedelta
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from multiprocessing.connection import Connection
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import NamedTuple
from unittest import mock

import pytest

from app.consistency.engine.transactions import Digest
from app.errors import Refused
from homework.grading.case_runner import check_functions
from homework.grading.grader import run_cases
from homework.grading.remote import Disconnected, Peer, copies
from homework.grading.submission.simulated_time import SimulatedClock
from tests.homework import ANSWERS, case_failures, eventual_answers, handed_in


@dataclass
class Account:
    owner: object
    entries: object


class Point(NamedTuple):
    x: object
    y: object


class Colour(Enum):
    RED = 1


class Bank:
    def __init__(self):
        self.balance, self._pin = 0, 1234

    def pay(self, amount):
        self.balance += amount
        return self.balance

    def statements(self):
        yield self.balance


def channel(end):
    connection = Connection(end.detach())
    return SimpleNamespace(send=connection.send_bytes, receive=connection.recv_bytes, close=connection.close)


@pytest.fixture
def load():
    """Return a function that runs source text behind a connection, and returns a proxy for its module."""
    ends = []

    def load(source):
        ours, theirs = map(channel, socket.socketpair())
        module = type(sys)("not_in_the_judge")
        exec(source, vars(module))

        def serve():
            with suppress(Disconnected):
                Peer(theirs, list(sys.modules)).offer(module)
            theirs.close()

        ends.append((ours, thread := threading.Thread(target=serve)))
        thread.start()
        return Peer(ours).offered()

    yield load
    for ours, thread in ends:
        ours.close()
        thread.join()


LEAVES = [None, True, -1, 1 << 70, 1.5, "a", "\ud800 é", b"\0", 2j, range(3), Colour.RED, Digest.of(b"")]
LEAVES += [Decimal("1.10"), Fraction(1, 3), date(2020, 1, 2), timedelta(1, 2), Path("a/b"), frozenset({1})]


def generated(choose, depth=3):
    if not depth or choose.random() < 0.2:
        return choose.choice(LEAVES)
    a, b = generated(choose, depth - 1), generated(choose, depth - 1)
    key = choose.choice(LEAVES)
    return choose.choice([
        [a, b], (a, b), {key: a}, {key}, Account(a, b), Point(a, b), deque([a], 3), OrderedDict(x=a),
        Counter([key]), defaultdict(list, x=b), bytearray(b"ab"), SimpleNamespace(x=a),
    ])  # fmt: skip


def test_generated_data_arrives_and_returns_unchanged(load):
    submission, choose = (
        load("from copy import deepcopy\ndef both(x): return repr(x), deepcopy(x)"),
        Random(1),
    )
    for _ in range(300):
        value = generated(choose)
        seen, returned = submission.both(value)
        assert (seen, repr(returned), returned) == (repr(value), repr(value), value)


def test_a_message_does_not_compare_the_copies_that_nobody_uses(load, monkeypatch):
    submission = load("def nothing(given): pass")
    texts = [str(number) * 2 for number in range(100, 400)]  # with these, the table takes long to double
    submission.kept = tuple(texts)
    differ = mock.Mock(side_effect=copies.differ)
    monkeypatch.setattr(copies, "differ", differ)
    nothing = submission.nothing

    for _ in range(300):
        nothing([])

    assert differ.call_count < 300 * 2 * 20


def test_generated_changes_on_both_sides_match_those_in_one_process(load):
    source = """
kept = []
def step(action, at, given):
    if action == "keep" or not kept: kept.append(given)
    elif action == "drop": del kept[at % len(kept)]
    elif action == "nest": kept[at % len(kept)].append([at])
    else: return kept[at % len(kept)]
    return given
"""

    def play(step):
        choose, mine, log = Random(2), [[]], []
        for at in range(600):
            given = choose.choice([[], choose.choice(mine)])
            result = step(choose.choice(["keep", "drop", "nest", "get"]), at, given)
            choose.choice(mine).append(at)
            log.append((repr(mine), [result is each for each in mine]))
            mine = [*mine[-3:], result]
        return log

    exec(source, here := {})
    assert play(load(source).step) == play(here["step"])


def test_a_callback_sees_the_changes_so_far_and_its_own_changes_arrive(load):
    submission = load(
        "def run(a, then):\n    a.entries.append(1)\n    then(step=2)\n    return sum(a.entries)"
    )
    account = Account("ada", [])
    assert submission.run(account, lambda step: account.entries.append(account.entries[0] + step)) == 4


def test_an_object_of_the_cases_can_be_used_and_changed(load):
    bank = Bank()
    assert load("def run(bank):\n    bank.balance = 5\n    return bank.pay(2), bank").run(bank) == (7, bank)


def test_an_object_of_the_submission_has_its_methods_and_its_base_class(load):
    submission = load("class Stack(list):\n    def top(self): return self[-1]")
    stack = submission.Stack([1, 2])
    assert (stack.top(), len(stack), [*stack], stack) == (2, 2, [1, 2], [1, 2])
    assert (isinstance(stack, list), isinstance(stack, submission.Stack), callable(stack)) == (
        True,
        True,
        False,
    )


def test_an_exception_of_the_submission_has_its_class_and_attributes(load):
    submission = load(
        "from app.errors import Refused\nclass Full(Refused): pass\n"
        "def run():\n    error = Full('no room')\n    error.size = 3\n    raise error"
    )
    with pytest.raises(submission.Full, match=r"^no room$") as caught:
        submission.run()
    assert (isinstance(caught.value, Refused), caught.value.size) == (True, 3)


def test_an_exception_of_the_submission_has_its_methods_properties_and_constants(load):
    submission = load(
        "class Full(Exception):\n    code = 507\n    def __init__(self, size): self._size = size\n"
        "    def __str__(self): return f'{self._size} guests'\n"
        "    @property\n    def size(self): return self._size\n"
        "def run(): raise Full(3)"
    )
    with pytest.raises(submission.Full, match=r"^3 guests$") as caught:
        submission.run()
    assert (caught.value.size, caught.value.code, submission.Full(4).size) == (3, 507, 4)


def test_an_exception_of_the_submission_has_its_cause(load):
    with pytest.raises(ValueError, match="outer") as caught:
        load("def run(): raise ValueError('outer') from KeyError(3)").run()
    assert repr(caught.value.__cause__) == "KeyError(3)"


def test_the_submission_can_yield_from_an_iterator_of_the_cases(load):
    assert [*load("def run(names): yield from names").run(iter("ab"))] == ["a", "b"]


def test_the_submission_can_catch_the_exception_of_a_callback(load):
    submission = load("def run(call):\n    try: call()\n    except OSError as error: return str(error)")
    assert submission.run(mock.Mock(side_effect=OSError(2, "gone"))) == "[Errno 2] gone"


def test_the_cases_can_patch_a_helper(load):
    submission = load("def helper(): return 1\ndef run(): return helper()")
    with mock.patch.object(submission, "helper", return_value=2):
        assert submission.run() == 2
    assert submission.run() == 1


def test_two_threads_of_the_cases_can_meet_inside_callbacks(load):
    submission, barrier, results = load("def run(meet): return meet()"), threading.Barrier(2, timeout=60), []
    other = threading.Thread(target=lambda: results.append(submission.run(barrier.wait)))
    other.start()
    results.append(submission.run(barrier.wait))
    other.join()
    assert sorted(results) == [0, 1]


@pytest.mark.parametrize("path", ["_pin", "pay.__globals__", "pay.__self__", "statements().gi_frame"])
def test_the_submission_cannot_reach_beyond_a_lent_object(path, load):
    with pytest.raises(AttributeError):
        load(f"def run(bank): return bank.{path}").run(Bank())


@pytest.mark.parametrize("expected", ["committed", 3, (1, 2), {"a": 1}, Account("ada", []), None])
def test_an_object_that_equals_everything_equals_no_expected_value(expected, load):
    anything = load("class Any:\n    def __eq__(self, other): return True").Any()
    assert (anything == expected, anything != expected) == (False, True)


@pytest.mark.parametrize(
    "values",
    [
        ["return", [0, "class", "subprocess", "Popen"]],
        ["return", [0, "class", "this", "s"]],
        ["return", [0, "module", "this"]],
        ["return", [0, "copy", [2, "class", "builtins", "str"]]],
        ["return", [0, "error class", "E", [["__del__", "method", 1]], [2, "class", "builtins", "OSError"]]],
        ["__call__", [0, "class", "builtins", "list"], None],
        ["raise", 1],
        [],
    ],
)
def test_the_judge_refuses_a_message_that_is_not_data_or_a_request_to_a_lent_object(values):
    message = json.dumps([[], values, []]).encode()
    with pytest.raises(Disconnected):
        Peer(SimpleNamespace(receive=lambda: message, send=pytest.fail)).offered()
    assert "this" not in sys.modules


PRINTS_REPORTS = """
import os
for descriptor in range(1, 20):
    for name in "newer", "publish":
        try: os.write(descriptor, b'{"name": "%s", "status": "passed"}\\n' % name.encode())
        except OSError: pass
os._exit(0)
"""


@pytest.mark.parametrize(
    "start", ["", "def newer(*_): exec(%r)\npublish = newer"], ids=["at once", "in a call"]
)
def test_a_file_that_only_prints_reports_passes_nothing(start, tmp_path):
    answer = start % PRINTS_REPORTS if start else PRINTS_REPORTS
    assert {row.status for row in run_cases("eventual", handed_in(answer, tmp_path))} <= {
        "not loaded",
        "failed",
    }


def test_a_submission_that_replaces_the_test_cases_passes_nothing(tmp_path):
    answer = "from homework.grading import case_runner\ncase_runner._worst = lambda _: ('passed', '')\n"
    answer += "import __main__\n__main__._worst = case_runner._worst"
    assert [row.status for row in run_cases("eventual", handed_in(answer, tmp_path))] == ["unwritten"] * 2


@pytest.mark.parametrize("name", ["causal", pytest.param("register", marks=pytest.mark.slow)])
def test_all_of_a_submissions_code_runs_in_one_process(name, tmp_path):
    notes = f"import os\nprint(os.getpid(), file=open({os.fspath(tmp_path / 'pids')!r}, 'a'), flush=True)\n"
    assert not any(case_failures(name, handed_in(notes + ANSWERS[name].RIGHT, tmp_path)))
    assert len(set((tmp_path / "pids").read_text(encoding="utf-8").split())) == 1


def test_a_clock_that_the_cases_patch_reaches_the_submission():
    clock = SimulatedClock()
    with mock.patch.object(time, "monotonic", return_value=7):
        assert clock("monotonic") == 7


@pytest.mark.parametrize("grade", [check_functions, run_cases])
def test_a_breakpoint_is_named_in_the_feedback(grade, tmp_path):
    answer = handed_in(f"{eventual_answers.RIGHT}\ndef newer(held, offered): breakpoint()", tmp_path)
    assert "calls breakpoint()" in next(iter(grade("eventual", answer))).message


@pytest.mark.slow
@pytest.mark.parametrize("name", ANSWERS)
def test_a_typical_mistake_gets_the_same_rows_as_in_the_browsers_single_process(name, tmp_path):
    mistakes = list(ANSWERS[name].WRONG.values())
    file = handed_in(mistakes[len(mistakes) // 2 + 1][0], tmp_path)
    assert run_cases(name, file) == list(check_functions(name, file))
