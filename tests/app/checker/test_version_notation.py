"""These tests check the textbook's notation with versions, against a reference that tries every descent."""

import random
from collections import Counter
from itertools import combinations, product

import pytest

from app.checker.__main__ import main
from app.checker.history import HistoryError
from app.checker.typed_histories.version_guarantees import session_findings
from app.checker.typed_histories.version_notation import is_version_notation, read_version_notation

MR, MW, RYW, WFR = "monotonic reads", "monotonic writes", "read your writes", "writes follow reads"
KINDS = {MR: "RR", MW: "WW", RYW: "WR", WFR: "RW"}


def verdicts(text):
    assert is_version_notation(text)
    return {name: found.verdict for name, found in session_findings(read_version_notation(text)[0]).items()}


@pytest.mark.parametrize(
    ("first", "second", "model", "verdict"),
    [
        ("W1(y4) R1(y4)", "W2(y4;y5) R1(y5)", MR, "held"),
        ("W1(y4) R1(y4)", "W2(y4|y5) R1(y5)", MR, "violated"),
        ("W1(y4) R1(y4)", "W2(y5) R1(y5)", MR, "undecided"),
        ("W1(y4)", "W2(y4;y5) W1(y5;y6)", MW, "held"),
        ("W1(y4)", "W2(y4|y5) W1(y4|y6)", MW, "violated"),
        ("W1(y4)", "W2(y4|y5) W1(y5;y6)", MW, "violated"),
        ("W1(y4)", "W2(y4|y5) W1(y4;y6)", MW, "held"),
        ("W1(y4)", "W2(y4;y5) R1(y5)", RYW, "held"),
        ("W₁(y₄)", "W_2(y_4 | y_5) R1(y5)", RYW, "violated"),
        ("W1(y4) R2(y4)", "W3(y4;y5) W2(y5;y6)", WFR, "held"),
        ("W1(y4) R2(y4)", "W3(y4|y5) W2(y4|y6)", WFR, "violated"),
        ("WS(y4) R(y4)", "WS(y4;y5) R(y5)", MR, "held"),
        ("WS(y4) R(y4)", "WS(y5) R(y5) WS(y4;y5)", MR, "violated"),
        ("WS(y4) R(y4)", "R(y5)", MR, "undecided"),
        ("W(y4)", "WS(y4) W(y5)", MW, "held"),
        ("W(y4)", "W(y4) W(y5)", MW, "held"),
        ("W(y4)", "W(y5)", MW, "violated"),
        ("W(y4)", "WS(y4,y5) R(y5)", RYW, "held"),
        ("W(y4)", "WS(y5) R(y5)", RYW, "violated"),
        ("WS(y4) R(y4)", "WS(y4;y5) W(y6)", WFR, "held"),
        ("WS(y4) R(y4)", "WS(y5) W(y6)", WFR, "violated"),
    ],
)
def test_a_client_that_moves_to_a_second_replica(first, second, model, verdict):
    assert verdicts(f"L1: {first}\nL2: {' ' * len(first)} {second}")[model] == verdict


def test_the_cells_of_a_table_give_the_time():
    assert verdicts("| L1 | W1(y4) | | |\n| L2 | | W2(y4\\|y5) | R1(y5) |")[RYW] == "violated"


def test_lines_that_begin_together_give_no_order_between_replicas():
    assert verdicts("L1: W1(y4) W1(y4;y5) R2(y4)\nL2: R2(y5)")[MR] == "undecided"


@pytest.mark.parametrize(
    "text",
    ["L1: W1(x1) R1(x2)", "L1: W1(x1) W2(x1)", "L1: W1(x2;x1) W1(x1;x2)", "L1: W1(x1) WS(x1)",
     "L1: W1(x1) W1(y1)", "L1: WS(x1) oops", "L1: W(x1)\nL1: R(x1)", "L1: R1(x1) W1(x1)"],
)  # fmt: skip
def test_a_contradictory_or_unclear_history_is_refused(text):
    with pytest.raises(HistoryError, match=r"line \d"):
        verdicts(text)


def test_a_variable_may_have_a_number_in_its_name():
    assert not is_version_notation("L1: W(x1)5 W(x2,6)")


def test_the_command_leaves_the_other_models_undecided(tmp_path, capsys):
    file = tmp_path / "history.txt"
    file.write_text("L1: W1(y4)\nL2:        W2(y4|y5) R1(y5)", encoding="utf-8")
    assert main([str(file)]) == 4
    output = capsys.readouterr().out
    assert "\nread your writes violated: " in output
    assert "\nsequential undecided: " in output


def descents(events):
    """Yield what each version includes, for every choice of bases that agrees with the writes."""
    writes = [event for event in events if event[0] == "W"]
    for bases in product(*([None, *range(version)] for version in range(len(writes)))):
        included = []
        for version, base in enumerate(bases):
            included.append({version} | (set() if base is None else included[base]))
        if all(
            {"": True, ";": bases[version] == other, "|": other not in included[version]}[sign]
            for _, _, version, sign, other in writes
        ):
            yield included


def test_generated_histories_agree_with_the_definitions():
    chance, seen = random.Random(1), Counter()
    for _ in range(300):
        events, count, lines = [], 0, ["L1: ", "L2: "]
        for step in range(chance.randint(2, 6)):
            process = chance.randint(1, 2)
            if count and chance.random() < 0.5:
                events.append(("R", process, chance.randrange(count), "", None))
            else:
                sign = chance.choice(["", ";", ";", "|"]) if count else ""
                events.append(("W", process, count, sign, chance.randrange(count) if sign else None))
                count += 1
            kind, _, version, sign, other = events[-1]
            line, base = chance.randrange(2), f"x{other}{sign}" if sign else ""
            lines[line] = lines[line].ljust(4 + 10 * step) + f"{kind}{process}({base}x{version})"
        text, worlds = "\n".join(lines), list(descents(events))
        for model, verdict in verdicts(text).items():
            pairs = [
                (one[2], other[2])
                for one, other in combinations(events, 2)
                if one[0] + other[0] == KINDS[model] and one[1] == other[1]
            ]
            results = [[old in included[new] for included in worlds] for old, new in pairs]
            expected = "undecided" if all(map(any, results)) else "violated"
            assert verdict == ("held" if all(map(all, results)) else expected), text
            seen[model, verdict] += 1
    assert len(seen) == 12


@pytest.mark.parametrize(("last", "verdict"), [("W2(x1;x2)", "held"), ("W2(x1|x2)", "violated")])
def test_a_model_on_which_both_widths_of_a_tab_agree_is_decided(last, verdict):
    assert verdicts(f"L1:\tW1(x1)\nL2:        {last}  R1(x2)")["read your writes"] == verdict


def test_a_model_that_depends_on_the_width_of_a_tab_is_undecided():
    text = "L1:\t\t\t\t\tW1(x1)\nL2: W2(x1|x2)               R1(x2)"
    assert {verdicts(text.expandtabs(width))["read your writes"] for width in (4, 8)} == {"held", "violated"}
    assert verdicts(text)["read your writes"] == "undecided"
