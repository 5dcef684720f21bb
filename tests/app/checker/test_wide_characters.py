"""These tests check histories that were typed with a Chinese, Japanese or Korean input method."""

import random

import pytest

from app.checker.formats import read_recording
from tests.app.checker.generated_tables import width
from tests.app.checker.test_textbook_notation import drawn


@pytest.mark.parametrize("digits", ["12", "１２"])
def test_the_wide_brackets_of_a_single_variable_fill_two_columns(digits):
    text = "P1：\u3000W（{0}）\u3000W（{1}）\nP2：{gap}R（{0}）".format(*digits, gap="\u3000" * 6)
    assert drawn(text) == drawn("P1:  W( 1 )  W( 2 )\nP2:            R( 1 )")


def test_a_value_may_follow_the_bar_of_a_read_with_wide_brackets():
    text = "P1：\u3000|--W（x）1--|\nP2：" + "\u3000" * 9 + "|--R（x）--| -> 0"
    assert drawn(text)[0][-2:] == [("1", "W(x)1"), ("2", "R(x)0")]


@pytest.mark.parametrize(("wide", "plain"), [("１", "1"), ("ＮＩＬ", "NIL"), ("ｎｕｌｌ", "null")])
def test_a_wide_number_or_nil_is_the_plain_value(wide, plain):
    assert drawn(f"P1: W(x)1 R(x){wide}") == drawn(f"P1: W(x)1 R(x){plain}")


def test_a_wide_equals_sign_counts_in_the_outcome_of_a_litmus_test():
    text = "A: x = 1; r1 = y\nB: y = 1; r2 = x\nOutcome: r1 = 0, r2 ＝ 0"
    assert drawn(text) == drawn(text.replace("＝", "="))


@pytest.mark.parametrize("text", ["P1: W(x)ａ\nP2: R(x)a", "P1: W(ｘ)a\nP2: R(x)a", "Ｐ1: W(x)a\nP2: R(x)a"])
def test_a_wide_letter_is_the_plain_letter(text):
    assert sorted(drawn(text)[0]) == [("1", "W(x)a"), ("2", "R(x)a")]


@pytest.mark.parametrize(("spaces", "order"), [(5, set()), (6, {(0, 1)})])
def test_a_wide_colon_fills_two_columns(spaces, order):
    assert drawn(f"P1：W(x)1\nP2:{' ' * spaces}R(x)0")[1] == order


def generated_history(chance):
    """Return a history of two processes, and for each written value the text before and up to its write."""

    def some(*choices):
        return chance.sample(choices, chance.randint(1, 2))

    labels = some("P{}:", "P{}：", "进程{}：")
    spellings = some("W(x){}", "W（x）{}", "W（x，{}）", "W(变量){}", "|--W(x){}--|")
    gaps = some(" ", "\u3000")
    lines, places = [], {}
    for process in (1, 2):
        line = chance.choice(labels).format(process)
        for value in (process, process + 2):
            before = line + chance.choice(gaps) * chance.randint(1, 5)
            line = before + chance.choice(spellings).format(value)
            places[value] = before, line
        lines.append(line)
    return "\n".join(lines), places


def test_the_order_is_the_one_on_the_screen():
    chance, compared = random.Random(1), 0
    for _ in range(400):
        text, places = generated_history(chance)
        recording = read_recording(text)
        if not recording.has_real_time:
            continue
        writes = recording.history.operations
        order = {(one.value, two.value) for one in writes for two in writes if one.precedes(two)}
        assert order == {
            (one, two)
            for one, (_, end) in places.items()
            for two, (start, _) in places.items()
            if width(end) <= width(start)
        }, text
        compared += not text.isascii()
    assert compared > 20
