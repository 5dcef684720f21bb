"""These tests check that `judge` and `timeline` give one consistent answer, or refuse a file in one line."""

import io
import random
import re
import sys
from dataclasses import replace
from unittest.mock import MagicMock

import pytest

from app.checker import __main__ as checker, command_line
from app.checker.check_all_models import Finding
from app.checker.file_verdict import Assessment, assess
from app.checker.history import History
from app.checker.imported_history import Recording
from app.checker.linearizability import check_registers
from app.checker.report import reconciled
from app.checker.verdict import Verdict
from app.trace.format import TraceError
from app.trace.reader import load_trace
from app.viewer import __main__ as timeline
from tests.app.checker import model_oracles
from tests.app.checker.figures import figure
from tests.app.checker.making import read, write
from tests.app.checker.model_histories import clients_history, recorded

TRACE = '{"kind": "trace", "version": 1}\n'
REVERSED = [write("A", "a", 0, 1, version=(2, "")), write("B", "b", 2, 3, version=(1, ""))]


@pytest.fixture
def run(tmp_path, capsys):
    """Return a function that runs a command on a text or on operations, and returns its status and output."""

    def run(command, contents, *options):
        file = tmp_path / "input"
        if contents is not None:
            text = contents if isinstance(contents, str) else "\n".join(History.of(contents).lines())
            file.write_text(text, encoding="utf-8")
        page = [str(tmp_path / "page.html")] if command is timeline else ["--limit-s=600"]
        return command.main([str(file), *page, *options]), "".join(capsys.readouterr())

    return run


def test_the_models_are_checked_across_keys(run):
    _, output = run(checker, figure("A: Wx(1)  Wy(1)\nB:               Ry(1)  Rx(-)").operations)
    assert re.findall(r"^(?:sequential|causal) (held|violated)", output, re.MULTILINE) == ["violated"] * 2


@pytest.mark.parametrize(
    "history",
    [
        REVERSED,
        "P1: W(x)a\nP2:       W(x)b\norder of x: b a",
        "Initially x = 0\nP1: W(x)a\nP2:       W(x)0\norder of x: 0 a",
    ],
    ids=["recorded", "typed", "with a repeated value"],
)
def test_the_verdict_follows_the_recorded_order_as_the_model_does(run, history):
    status, output = run(checker, history)
    assert re.search(r"^linearizable violated", output, re.MULTILINE)
    assert status == 1


def test_the_verdict_with_a_recorded_order_agrees_with_the_reference():
    chance, only_by_order = random.Random(1), 0
    for _ in range(1500):
        history = History.of(recorded(clients_history(chance, most=7), chance))
        if check_registers(history).outcome == "held" and (
            right := model_oracles.verdicts(history.operations, 1)
        ):
            verdict = assess(Recording(history)).verdict
            assert (verdict.outcome == "violated") == (right["linearizable"] == "violated"), history
            only_by_order += verdict.outcome == "violated"
    assert only_by_order > 20


def test_a_read_of_another_value_can_hold_a_write_back():
    """Only the read of "c" shows that "a" took effect after "b" had returned."""
    versioned = [write("A", "a", 2, 20, version=(1, "")), write("B", "b", 0, 5, version=(2, ""))]
    operations = [write("C", "c", 0, 1), *versioned]
    assert assess(Recording(History.of(operations))).verdict.outcome == "held"
    assert assess(Recording(History.of([*operations, read("C", "c", 8, 9)]))).verdict.outcome == "violated"


def test_the_timeline_says_that_its_order_is_not_the_recorded_one(run, tmp_path):
    run(timeline, REVERSED)
    assert "if the recorded versions are ignored" in (tmp_path / "page.html").read_text(encoding="utf-8")


def test_an_inconclusive_history_is_not_called_linearizable(run):
    refused = [write("A", number, number, number + 0.5, "refused") for number in range(1, 9)]
    status, output = run(checker, [*refused, write("A", 9, 9, 10)])
    assert status == 4
    assert "\nlinearizable undecided" in output


def test_a_model_that_ran_out_of_time_is_violated_if_a_weaker_one_is():
    findings = dict.fromkeys(checker.GUARANTEES, Finding("undecided", 0, "late"))
    findings["monotonic reads"] = Finding("violated", 2, "went back")
    result = reconciled(findings, Verdict("violated", "stale"))
    assert (result["causal"].verdict, result["monotonic writes"].verdict) == ("violated", "undecided")


@pytest.mark.parametrize("command", [checker, timeline])
def test_a_large_file_is_refused(command, run, monkeypatch):
    monkeypatch.setattr(command_line, "MAX_BYTES", 10)
    status, output = run(command, "P1: W(x)a R(x)a")
    assert status == 2
    assert "larger than the limit" in output


def test_a_pipe_is_refused_when_it_passes_the_limit(monkeypatch):
    endless = MagicMock(
        spec=io.BufferedReader, **{"seekable.return_value": False, "read.return_value": b"\n"}
    )
    monkeypatch.setattr(sys, "stdin", MagicMock(buffer=endless))
    monkeypatch.setattr(command_line, "MAX_BYTES", 10)
    assert checker.main(["-"]) == 2


def test_a_large_trace_is_refused_before_its_first_line(tmp_path, monkeypatch):
    monkeypatch.setattr("app.trace.reader.MAX_CHARACTERS", 10)
    (file := tmp_path / "trace.jsonl").write_text(TRACE, encoding="utf-8")
    with pytest.raises(TraceError, match=r"^the file is larger"):
        load_trace(file)


@pytest.mark.parametrize("command", [checker, timeline])
def test_too_little_memory_for_the_file_is_no_verdict(command, run, monkeypatch):
    monkeypatch.setattr(command, "read_recording", MagicMock(side_effect=MemoryError))
    status, output = run(command, REVERSED)
    assert status == 2
    assert "not enough memory" in output


def test_too_little_memory_for_the_models_is_no_verdict(run, monkeypatch):
    monkeypatch.setattr(Assessment, "findings", lambda _: iter(MagicMock(side_effect=MemoryError), None))
    assert run(checker, REVERSED)[0] == 2


def test_judge_says_that_a_file_is_a_trace(run):
    assert "this is a trace" in run(checker, TRACE)[1]


def test_a_write_that_returns_at_the_end_of_time_gets_advice_on_timeouts(run):
    assert "If it timed out" in run(timeline, [replace(REVERSED[0], returned_ns=2**63 - 1)])[1]


def test_two_long_values_look_different_in_a_sentence():
    old, new = (f"{'a' * 50}{middle}{'z' * 50}" for middle in "12")
    history = History.of([write("A", old, 0, 1), write("A", new, 2, 3), read("B", old, 4, 5)])
    assert len(set(re.findall(r'"a+…z+" \(crc32 \w+\)', check_registers(history).sentence))) == 2


@pytest.mark.parametrize("option", ["--initial-value=0", "--initial-value=nil", "--nil-reads=ignore"])
@pytest.mark.parametrize(("command", "text"), [(checker, "L1: W1(x1)\nL2:    W2(x1;x2)"), (timeline, TRACE)])
def test_an_option_that_does_not_apply_is_refused(command, text, option, run):
    status, output = run(command, text, option)
    assert status == 2
    assert "does not apply" in output


@pytest.mark.parametrize(
    ("start", "value", "status"),
    [
        ("", "nil", 1),
        ("Initially x = 0", "nil", 2),
        ("Initially x = NIL", "0", 2),
        ("Initially x = 0", "0", 0),
    ],
)
def test_an_initial_value_is_applied_or_refused(start, value, status, run):
    assert run(checker, f"{start}\nP1: R(x)0", f"--initial-value={value}")[0] == status


def test_a_page_does_not_replace_another_kind_of_file(tmp_path):
    history, trace = tmp_path / "history.txt", tmp_path / "trace.jsonl"
    history.write_text("P1: W(x)a", encoding="utf-8")
    trace.write_text(TRACE, encoding="utf-8")
    assert timeline.main([str(history), str(trace)]) == 2
    assert trace.read_text(encoding="utf-8") == TRACE


def test_a_page_of_any_name_is_drawn_again(tmp_path):
    (history := tmp_path / "history.txt").write_text("P1: W(x)a", encoding="utf-8")
    assert [timeline.main([str(history), str(tmp_path / "page")]) for _ in range(2)] == [0, 0]


def test_a_typed_history_whose_operations_are_all_ignored_is_refused(run):
    assert run(checker, "P1: R(x)NIL", "--nil-reads=ignore")[0] == 2
