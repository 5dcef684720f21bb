"""These tests check that no dash, arrow or bar that may show a duration is dropped from a typed history."""

import random

import pytest

from app.checker.file_verdict import assess
from app.checker.formats import read_recording
from app.checker.history import HistoryError

LATE = " " * 40


def outcome(text):
    return assess(read_recording(text)).verdict.outcome


@pytest.mark.parametrize(
    "write",
    [
        "|--W(x)1---->", "|--W(x)1--...", "|--Wx1------", "├── W(x)1 ──→", "[--W(x)1--…",
        "|-W(y)1-| |-W(x)1--", "|-W(y)1-|-W(x)1--", "W(x)1 (no response)", "W(x)1 [pending]",
        "|-W(x)1-|  ← never returns",
    ],
)  # fmt: skip
@pytest.mark.parametrize(
    ("reads", "right"), [("R(x)0 R(x)0", "held"), ("R(x)0 R(x)1", "held"), ("R(x)1 R(x)0", "violated")]
)
def test_a_write_without_a_response_may_take_effect_at_any_later_time(write, reads, right):
    assert outcome(f"P1: {write}\nP2: {LATE}{reads}") == right


def test_a_write_without_a_response_begins_at_its_bar():
    assert outcome("P1:       |----------W(x)1-->\nP2:          R(x)1") == "held"
    assert outcome("P1:       |----------W(x)1-->\nP2: R(x)1") == "violated"


@pytest.mark.parametrize(
    "text",
    [
        "P1: W(x)1 ------------\nP2:         R(x)0",
        "P1: W(x)1 -->\nP2:                R(x)0",
        "P1: W(x)1 ...\nP2:                R(x)0",
        "P1: --W(x)1----------\nP2:          --R(x)0--",
        "P1: W(x)1 ------------> R(x)1\nP2:         R(x)0",
        "P1:   W(x)1\nP2:      |------R(x)0-->",
        "P1: |--W(x)1-->\nP2:               |--R(x)0-->",
        "P1: |--W(x)1-->      |--R(y)0--|\nP2:             R(x)0",
        "P1: |---W(x)1-------------------|\nP2: |------------R(x)0---R(x)0--|",
        "P1: W(x)1\n    <------------>\nP2:         R(x)0",
        "P1: W(x)1\n    ----------\nP2:         R(x)0",
        "| P1 | W(x)1 | --> | --> |\n| P2 | | R(x)0 | |",
        "P1      P2\nW(x)1\n  |\n  |     R(x)0",
        "P1      P2\nW(x)1 ...\n        R(x)0",
        "1. P1: W(x)1 …\n2. P2: R(x)0",
    ],
)
def test_a_drawing_with_several_meanings_has_no_real_time_and_says_so(text):
    recording = read_recording(text)
    assert not recording.has_real_time
    assert "may or may not show how long" in assess(recording).verdict.sentence


@pytest.mark.parametrize(
    "text",
    [
        "P1: --W(x)1------------>\nP2: ----------R(x)0---->",
        "P1: W(x)1 ─────────────▶\nP2: ──────────── R(x)0 ▶  ✓",
        "P1: |--W(x)1------------------>\nP2: |----------R(x)0--R(x)0--->",
        "P1: W(x)1\n    ----------------\nP2:       R(x)0",
    ],
)
def test_time_lines_keep_the_real_time(text):
    assert outcome(text) == "violated"


def test_strokes_that_cannot_change_the_order_keep_the_real_time():
    assert outcome("P1: --W(x)1--\nP2:             --R(x)0--") == "violated"


@pytest.mark.parametrize("line", ["R(x)1 (no response)", "W(x)1 (pending) R(x)1"])
def test_only_a_last_write_may_lack_its_response(line):
    with pytest.raises(HistoryError, match="line 1"):
        read_recording(f"P1: {line}")


@pytest.mark.parametrize("bar", ["[{}]", "|{}|", "({})", "<{}>"])
def test_a_bar_after_an_operation_gives_its_time(bar):
    assert outcome(f"P1: W(x)1 {bar.format('-' * 20)}\nP2:            R(x)0 {bar.format('--')}") == "held"


@pytest.mark.slow
def test_operations_whose_strokes_share_a_column_are_ordered_only_on_time_lines():
    chance = random.Random(1)

    def drawn(operation):
        left = chance.choice(["", "", "|", "[", "<", "("]) + "-" * chance.choice([0, 2, 9])
        right = chance.choice("-.─") * chance.choice([0, 3, 14]) + chance.choice(["", "", "|", "]", ">", "…"])
        start, text = chance.randrange(25), f"{left}{operation}{right}"
        return " " * start + text, range(start, start + len(text))

    overlaps = 0
    for _ in range(400):
        (write, first), (read, second) = drawn("W(x)1"), drawn("R(x)1")
        try:
            recording = read_recording(text := f"P1: {write}\nP2: {read}")
        except HistoryError:
            continue
        one, other = recording.history.operations
        if set(first) & set(second):
            overlaps += 1
            if recording.has_real_time and one.precedes(other):
                assert read.startswith(("-", " -")), text
    assert overlaps > 30
