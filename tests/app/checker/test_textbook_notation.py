"""These tests check how histories in the textbook's notation are read and checked."""

import cProfile
import pstats
import random
import re
from itertools import combinations

import pytest

from app.checker.__main__ import main
from app.checker.formats import read_recording
from app.checker.history import INITIAL_WRITER, HistoryError
from app.checker.textbook_models import TEXTBOOK_MODELS, iter_textbook_findings
from app.checker.textbook_notation import notation_of
from app.viewer.__main__ import main as draw

STALE = "P1: W(x)a\nP2:         R(x)NIL R(x)a\n"


def findings(text):
    read = read_recording(text)
    return dict(
        iter_textbook_findings(read.history, has_real_time=read.has_real_time, is_at_rest=read.is_at_rest)
    )


@pytest.mark.parametrize(
    "text",
    [
        STALE,
        STALE.replace("\n", "\r\n"),
        STALE.replace(" ", "\N{NO-BREAK SPACE}"),
        "P2:         R(x)NIL R(x)a\nP1: W(x)a",
        "P1: W1(x)a\nP2:         R_2(x)NIL R₂(x)a",
        "P1:w(x)a;\nP2 :        r(x)nil, r(x) a",
        "# a stale read\n\nP1: W(x)a  # the only write\nP2:         R(x)NIL R(x)a\nP3:",
        "P1:\tW(x)a\nP2:\t\tR(x)NIL\tR(x)a",
        "order of x: a\n" + STALE,
        "Bild 4   P1: W(x)a\n         P2:         R(x)NIL R(x)a",
        "MR: P1: W(x)a\n    P2:         R(x)NIL R(x)a  ← allowed",
        "|who|t=1|t=2|t=3|\n|--|--|--|--|\n|P1|W(x)a|-|-|\n|P2|-|R(x)NIL|R(x)a|",
    ],
)
def test_other_spellings_give_the_same_sequence_of_operations(text):
    write, stale, fresh = operations = read_recording(text).history.operations
    assert [(operation.process, notation_of(operation)) for operation in operations] == [
        ("P1", "W(x)a"), ("P2", "R(x)NIL"), ("P2", "R(x)a"),
    ]  # fmt: skip
    assert write.precedes(stale)
    assert stale.precedes(fresh)


def drawn(text):
    """Return a history's operations, and the pairs of positions in which the first precedes the second."""
    operations = read_recording(text).history.operations
    pairs = {
        (a, b) for a, b in combinations(range(len(operations)), 2) if operations[a].precedes(operations[b])
    }
    return [(operation.process[-1], notation_of(operation)) for operation in operations], pairs


@pytest.mark.parametrize(
    "line",
    [
        "W(x,1) R(x,1)", "w(x, 1); r(x, 1).", "W(x)=1 R(x) = 1", "w(x)<-1 r(x)->1", "W(x)←1 R(x) → 1",
        "W(x):1 R(x) => 1", "w1[x=1] r1[x=1]", "W(x:=1) R(x:1)", "W[x]=1 R[x,1]", "Wx1 Rx1", "Wx=1 Rx=1",
        "Wx(1) R_x(1)", "W(x)(1) R(x)(1)", "W_{1}(x)1 $R_1(x)1$", "WP1(x)1 R_P1(x)1", "W(x)1R(x)1",
        "write(x,1) read(x) returns 1", "Write(x, 1):ok Read(x):1", "put(x,1) get(x)=1", "Wr(x)1 Rd(x)1",
        "x.write(1) x.read(1)", "x.write(1) x.read()->1", "write x=1, read x=1", "W x 1  R x 1",
        "write 1 to x; read 1 from x", "x := 1; R(x)1", "W(1) -> R(1)", "write(1) ok read():1",
        "---W(x)1---R(x)1--->", "——W(x)1——R(x)1——→", "___W(x)1___R(x)1___", "|---W(x)1---R(x)1---|",
        "....W(x)1....R(x)1", 'W(x,"1") R(x,"1")', "W (x) 1   R (x) 1",
        "W(x,1) ---- ok  R(x) ---- 1", "st(x,1) ld(x) // 1", "W(x,1) 1 = R(x)", "W(x,1) R(x) -> x=1",
        'put("x", 1) get("x")      → 1', "W(x,1) → OK  R(x) → Returns 1", "W(x)1 R(x)1   not stale",
        "W(x)1 R(x)1. Is this causal?",
    ],
)  # fmt: skip
def test_spellings_of_an_operation(line):
    assert drawn(f"P1: {line}") == ([("1", "W(x)1"), ("1", "R(x)1")], {(0, 1)})


@pytest.mark.parametrize("word", ["⊥", "null", "None", "nil", "∅"])
def test_spellings_of_nil(word):
    assert drawn(f"P1: R(x){word}")[0] == [("1", "R(x)NIL")]


@pytest.mark.parametrize(
    "text",
    [
        "Process 1: W(x)a\nProcess 2:       R(x)a",
        "P1  W(x)a\nP2        R(x)a",
        "P₁ | W(x)a\nP₂ |       R(x)a",
        "- **P1:** W(x)a\n- **P2:**       R(x)a",
        "(a) P1: W(x)a\n    P2:       R(x)a",
        "Exercise 3: stale reads\nP1: W(x)a\n-----------\nP2:       R(x)a\n------> time\nFigure 7-4. A read.",
        "A history of two processes\n```\nP1: W(x)a\nP2:       R(x)a\n```\nIs R(x)a allowed?\n(b)",
        "Time:  1     2\nP1: W(x)a\nP2:       R(x)a",
        "| Process | t1 | t2 |\n|---|---|---|\n| P1 | W(x)a | |\n| P2 | | R(x)a |",
        "   | T1 | T2\nP1 | W(x)a |\nP2 | | R(x)a",
        "P1      P2\nW(x)a\n        R(x)a",
        "Time  Thread 1  Thread 2\nt1    W(x)a\nt2              R(x)a",
        "| P1 | P2 |\n|:-:|:-:|\n| W(x)a | |\n| | R(x)a |",
        "|-W(x)a-|\n          |-R(x)a-|",
        "w1[x=a] r2[x=a]",
        "P1: W(x)a\nP2:       R(x)a\nQuestion: R(x)?\nAnswer: P1:W(x)a, P2:R(x)a",
        "H = W1(x)a, R2(x)a",
        "1. W1(x)a\n2. R2(x)a",
        "P1: W(x)a\nP2:       R(x)a\nSequential order: W(x)a, R(x)a\nLinearizable: yes",
        "Processo 1: W(x)a\nProcesso 2:       R(x)a",
        "t=4: P2: R(x)a\nt=1: P1: W(x)a",
        "|-W(x)a-|\nC2:       |-R(x)a-|",
        "P1: W(x)a ---|\nP2:            R(x)a",
        "P1: W(x)a |-ok-|\nP2: R(x)a         |---|",
        "P1: x.write(a)\nP1: void\nP2: x.read()\nP2: a",
        "A title\n<P1 x.write(a)>\n<P1 x:ok>\n\n<P2 x.read()>\n<P2 x:a>",
        "P1: W(x)a ✓\nP2:       R(x)a ✗ not allowed",
        "P1: W(x)a\n       \\\nP2:       R(x)a  (a fresh value)\n          ↑ here",
    ],
)
def test_layouts_of_a_history(text):
    assert drawn(text) == ([("1", "W(x)a"), ("2", "R(x)a")], {(0, 1)})


def test_a_process_may_have_the_name_of_a_caption_but_an_answer_is_no_process():
    history = read_recording("task: W(x)0 R(x)0\nP1:         R(x)0\nAnswer: W(x)0 R(x)0").history
    assert {operation.process for operation in history.operations} == {"task", "P1"}


STORE_BUFFERING = [
    "P1: W(x)1 R(y)0\nP2: W(y)1 R(x)0",
    "A: x = 1; r = y\nB: y = 1; s = x\nOutcome: r = 0, s = 0",
]


@pytest.mark.parametrize("program", STORE_BUFFERING)
@pytest.mark.parametrize(
    "start", ["Initially: x := 0, y := 0", "Init: W(x)0 W(y)0", "init:   W(x,0); W(y,0)"]
)
def test_writes_under_a_label_about_the_start_are_initial_values(start, program):
    assert findings(f"{start}\n{program}")["sequential"].verdict == "violated"


@pytest.mark.parametrize(
    "text",
    [
        *(f"{label}: x = 0; y = 0\n{STORE_BUFFERING[1]}" for label in ("Main", "Setup", "Heap", "Start")),
        f"Vorher: W(x)5 W(y)5\n{STORE_BUFFERING[0]}",
        f"{STORE_BUFFERING[0]}\nInit: W(x)0 W(y)0",
        "Vorher: W(x)0\nAnn: W(x)1 R(x)0",
    ],
)
def test_a_process_that_may_be_the_initial_values_is_refused(text):
    with pytest.raises(HistoryError, match="a process or the initial values"):
        read_recording(text)


@pytest.mark.parametrize(
    ("first", "second"), [("Ann", "Bob"), ("Writer", "P1"), ("Alice", "P1"), ("P0", "P1")]
)
def test_an_ordinary_first_process_may_only_write(first, second):
    assert findings(f"{first}: W(x)1\n{second}:            R(x)NIL")["linearizable"].verdict == "violated"


def test_a_word_that_is_written_or_like_the_written_words_is_a_value():
    assert findings("P1: W(x)error R(x)error")["sequential"].verdict == "held"
    assert findings("P1: W(x)red R(x)blue")["sequential"].verdict == "violated"


def test_a_litmus_test_may_have_capital_variables():
    text = "Initially A = B = 0\nP1       P2\nA = 1    B = 1\nr1 = B   r2 = A\nResult: r1 = 0, r2 = 0"
    assert findings(text)["sequential"].verdict == "violated"


def test_a_list_of_single_operations_runs_downwards():
    assert drawn("P1: W(x)a\nP2: R(x)a\nP1: R(x)a")[1] == {(0, 1), (0, 2), (1, 2)}


@pytest.mark.parametrize(
    "text",
    [
        "P1: |------W(x)1------------|\nP2:               R(x)1 R(x)1",
        "P1: [      W(x)1            ]\nP2:            [ R(x)1 ][ R(x)1 ]",
        "P1: --<----W(x)1------------->--\nP2: -----------|-R(x)1-|-R(x)1-|-->",
        "P1: |-- write(x=1) ---------------|\nP2:   |-- read(x) --| -> 1   |--R(x)--| returns 1",
        "P1: |-- write(x=1) ---------------------|\nP2:   |-R(x)-| → returns 1  |-R(x)-|  must return 1",
        "P1: W(x)1 ------------------ ok\nP2:      R(x) -- 1  R(x) -- 1",
        "P1: W(x)1 ------------------|\nP2:           R(x)1 -| R(x)1 -|",
        "P1: W(x)1\nP2: R(x)\nP2: 1\nP2: R(x)\nP2: 1\nP1: ok",
        "P1: ├──────Wx1──────────────┤\nP2:             |Rx1|   |Rx1|",
    ],
)
def test_a_long_operation_lasts_from_bracket_to_bracket(text):
    assert drawn(text) == ([("1", "W(x)1"), ("2", "R(x)1"), ("2", "R(x)1")], {(1, 2)})


@pytest.mark.parametrize(
    ("line", "values"),
    [
        ("Initially x = y = 5", {"x": 5, "y": 5}),
        ("Initially: x=1, y=2, z=3", {"x": 1, "y": 2}),
        ("x = 1 and y = a", {"x": 1, "y": "a"}),
        ("(X and Y are both initially 5)", {"x": 5, "y": 5}),
        ("Exercise 2. Assume that all variables are initialized to zero. Is this causal?", {"x": 0, "y": 0}),
        ("Anfangs: x=5, y=6", {"x": 5, "y": 6}),
        ("初始值x=9", {"x": 9}),
        ("Can P1 read x = 5?", {}),
        ("A store with N = 3", {}),
        ("Initial value: -1", {"x": -1, "y": -1}),
        ("The initial value of x is 7", {"x": 7}),
        ("Consider processes P1 and P2, and a variable x with initial value 3.", {"x": 3}),
        ("order of x: 5 9", {"x": 5}),
        ("Initially x = NIL", {}),
        ("Figure 2: reading the initial value", {}),
    ],
)
def test_declarations_of_initial_values(line, values):
    operations = read_recording(f"{line}\nP1: W(x)9 W(y)9").history.operations
    assert {first.key: first.value for first in operations if first.process == INITIAL_WRITER} == values


@pytest.mark.parametrize(("spaces", "precedes"), [(1, False), (5, False), (6, True)])
def test_operations_are_concurrent_if_they_share_a_column(spaces, precedes):
    write, read = read_recording(f"P1: W(x)a\nP2:{' ' * spaces}R(x)a").history.operations
    assert write.precedes(read) is precedes


@pytest.mark.parametrize("spelling", ["{}(x){}", "{}（x）{}", "{}（x，{}）", "{}[x={}]", "|--{}(x){}--|"])
def test_an_ideographic_space_aligns_operations_as_two_spaces_do(spelling):
    chance = random.Random(spelling)
    as_wide = str.maketrans({"\u3000": "  ", "（": "( ", "，": ", ", "）": " )"})

    def operation():
        gap = "".join(chance.choices("\u3000 ", [5, 1], k=chance.randint(1, 4)))
        return gap + spelling.format(chance.choice("WRwr"), chance.choice("12"))

    for _ in range(30):
        text = "\n".join(f"P{number}:{operation()}{operation()}" for number in (1, 2))
        assert drawn(text) == drawn(text.translate(as_wide)), text


def test_an_ideographic_space_may_separate_the_words_of_a_name():
    assert drawn("Process\u30001: W(x,1) R(x)1") == drawn("Process 1: W(x,1) R(x)1")


@pytest.mark.parametrize("end", ["\u3000", " # 例\u30001"])
def test_an_ideographic_space_that_aligns_nothing_changes_nothing(end):
    text = "P1：W（x）a\nP2：      R（x）NIL"
    assert drawn(text + end) == drawn(text)


def test_an_ignored_remark_is_quoted_whole_after_ideographic_spaces(tmp_path, capsys):
    (file := tmp_path / "history.txt").write_text("P1:\u3000\u3000R(x)a  (a fresh value)", encoding="utf-8")
    main([str(file)])
    assert '"(a fresh value)"' in capsys.readouterr().out


def test_the_work_grows_in_proportion_to_the_number_of_remarks():
    def calls(remarks):
        text = "\n".join(f"P{number}:\u3000R(x){number}  (a fresh value)" for number in range(remarks))
        with cProfile.Profile() as profile:
            assert len(read_recording(text).notes) == remarks
        return pstats.Stats(profile).total_calls

    calls(1)  # the first run also compiles regular expressions
    assert calls(100) < 15 * calls(10)


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("P1: W(x)a\nP2: R(x)", "line 2: .* is not an operation"),
        ("P1: W(x) R(y)", "line 1: .* is not an operation"),
        ("P1: W(x1) R(x2)", "line 1: .* is not an operation"),
        ("P1: W(x)a\nP2: R(a)", "line 2: .* is not an operation"),
        ("P1: W(x) R(x)a", "line 1: .* is not an operation"),
        ("P1: W(1,x)", "line 1: .* is not an operation"),
        ("P1: W(x)a <b>", 'line 1: "<b>" is not an operation'),
        ("P1: W(x)1.5.2", "line 1: .* is not an operation"),
        ("P1: W1(x1;x2)", "line 1: .* versions at a replica"),
        ("Name: Ada\nP1: W(x)a", "line 1: .* put # before"),
        ("A: x=1", "line 1: .* is not an operation"),
        ("W(x)a R(x)a", "line 1: .* a process and a colon"),
        ("P1: W(x)a\n    R(x)a", "line 2: .* a process and a colon"),
        ("P1: W(x)a\nThen P2 does R(x)a", "line 2: .* a process and a colon"),
        ("P1: W(x)a\nP2 reads nothing", "line 2: .* is not an operation"),
        ("P1: W(x)a\nBob: sees a", "line 2: .* is not an operation"),
        ("P1: W(x)a\nthe network heals\nP2: R(x)a", "line 2: the remark"),
        ("P1: W(x)a P1: W(x)b P2: R(x)a P2: R(x)b", "line 1: .* a line of its own"),
        ("P1: W(x)a   P1: W(x)b\nP2: R(x)a   P2: R(x)b", "line 1: .* a line of its own"),
        ("P1: W(k)a\nP2: R(K)a", "line 2: .* same variable"),
        ("P1: W(x)a\np_1: R(x)a", "line 2: .* same process"),
        ("P1: W(x)B\nP2: R(x)b", "line 2: .* same value"),
        ("P1: W(x)7\nP2: R(x)07", "line 2: .* same value"),
        ("L1: WS(y1)\nL2: WS(y2)", "versions at replicas"),
        ("L1: W(y1,y2)", "line 1: .* versions at a replica"),
        ("P1: R(x)5\nWhat if x is 5 or 6 at first?", "line 2: .* which initial values"),
        ("P1: W(x)a  (then R(x)b)", "line 1: the remark"),
        ("P1: W(x)a  ← this write fails", "line 1: the remark"),
        ("P1: W(x)a ✓ R(x)", "line 1: the remark"),
        ("P1: W(x)a (slow) W(x)a (fast) W(x)a", "line 1: the remark"),
        ("P1: W(x)1 (rejected)\nP2:        R(x)0", "line 1: the remark"),
        ("P1: W(x)1 ✗\nP2:        R(x)0", "line 1: the remark"),
        ("P1: W(x)1 R(x)1  (reads fresh 1)", "line 1: the remark"),
        ("P1: W(x)1 R(x)1 [reads x=1]", "line 1: the remark"),
        ("P1: W(x)1\nP2:       R(x)1 (W(x)1)", "line 2: the remark"),
        ("P1: W(x)1\nP2:       R(x)0  (concurrent with the write)", "line 2: the remark"),
        ("P1: W(x)1  (ends at 12)\nP2:       R(x)0", "line 1: the remark"),
        ("Alice: W(x)1\nBob:          R(x)1\nThen Carol reads 0.", "line 3: the remark"),
        ("All operations are concurrent\nP1: W(x)1\nP2:       R(x)0", "line 1: the remark"),
        ("Columns do not show real time\nP1: W(x)1\nP2:       R(x)0", "line 1: the remark"),
        ("P1: W(x)1\nP2:       R(x)0\nThis write is lost", "line 3: the remark"),
        ("P1: W(x)1\nP2:       R(x)1\nThen P3 does R(x)0. Is this causal?", "line 3: the remark"),
        ("P1: W(x)1\nP2:       R(x)0 (first)", "line 2: the remark"),
        ("P1: W(x)1\nP2:       R(x)0\n<------ time", "line 3: time must run"),
        ("| | 1-5 | 2-3 |\n|-|-|-|\n| P1 | W(x)1 | |\n| P2 | | R(x)0 |", "line 1: .* not later"),
        ("Time    P1     P2\n1 s     W(x)1\n500 ms         R(x)0", "line 3: .* not later"),
        ("P1     P2     P1     P2\nW(x)1         W(x)2\n       R(x)1         R(x)0", "two columns"),
        ("Time  x     y\n1     W(1)\n2           R(0)", "line 1: it is unclear which labels"),
        ("P1: W(x)1\nP2:       read(x) -> timeout", "line 2: .* remove the read if it failed"),
        ("P1: W(x)red\nP2:       R(x) -> error", "line 2: .* remove the read if it failed"),
        ("P1: W(x)1 [0.5, 1.5]", "line 1: a time must be a whole number"),
        ("P1: W(x)1 [1, 1.5]", "line 1: a time must be a whole number"),
        (
            "Time  Process  Operation\n1     P1       W(x)1\n2     P2       R(x)0",
            "line 1: .* further columns",
        ),
        ("|Process|Operation|Start|End|\n|-|-|-|-|\n|P1|W(x)1|0|2|\n|P2|R(x)1|1|3|", "further columns"),
        ("Time runs from right to left\nP1: W(x)1\nP2:       R(x)0", "line 1: the remark"),
        ("P1: W(x)1\nP2: R(x)0\nP1: W(x)1 ok", "line 3: .* a second write or the end of the first"),
        ("Na začátku x = y = 5\nP1: W(x)9 W(y)9", "line 1: .* which initial values"),
        ("P1: W(x)a [3,9] R(x)a", "line 1: the time of .* is unclear"),
        ("P1: W(x)a [9,3]", "line 1: the time of .* is unclear"),
        ("P1: W(x)a [3,9]\nP2: R(x)a [9,12]", "line 2: it is unclear whether"),
        ("P1: W(x)a [3,9] R(x)a [5,12]", "line 1: it is unclear whether"),
        ("P1: R(x) ---- ok", "line 1: .* is not an operation"),
        ("P1: R(x) // stale", "line 1: .* is not an operation"),
        ("P1: W(x)a  reads y", "line 1: .* is not an operation"),
        ("P1: W(x)1  (그리고 R(x)2를 실행)", "line 1: the remark"),
        ("Am Ende x = 1\nP1: W(x)1", "line 1: .* which initial values"),
        ("P1: W(x)1\nx = 1", "line 2: .* which initial values"),
        ("P1: W(x)1\nIn the end x = 2", "line 2: .* final values"),
        ("Anfangs x = 0 oder 1\nP1: R(x)0", "line 1: .* which initial values"),
        ("A: x = 1; r = y\nB: y = 1; s = x", "line 2: .* what its reads return"),
        ("A: x = 1; r = y\nB: y = 1; s = x\nr = 0 or s = 0?", "line 3: .* which values"),
        ("A: x = 1; r = y\nB: y = 1; s = x\nr = 0, s = 0\nr = 1, s = 1", "line 4: .* which values"),
        ("r = 0, s = 0\nA: x = 1; r = y\nB: y = 1; s = x", "line 1: .* which values"),
        ("A: x = 1\nB: r = x; y = r\nr = 1?", "line 2: a register"),
        ("P1: |-W(x)a-|\n              |-R(x)a-|", "line 2: .* a process and a colon"),
        ("A: x.write(1)\nB: x.read()\nB: 1", "line 1: .* one response"),
        ("A: x.write(1)\nA: ok\nA: x.read()\nA: ok", "line 3: .* one response"),
        ("A: x.write(1)\nA: ok\nB: R(x)1", "line 3: .* one of the two"),
        ("Example 2: P1: W(x)a\nP2: R(x)a", "line 1: "),
        ("P1: W(x)a\n          R(x)?", "line 2: .* a process and a colon"),
        ("P1: W(x)a Answer: R(x)a", "line 1: .* is not an operation"),
        ("P1: W(x)a [unlock]", "line 1: the remark"),
        ("P1: W(x)?", "line 1: fill in"),
        ("P1: R(x)?\nP2: R(x)?", "line 2: fill in"),
        ("P1: |--W(x)a--|  R(x)a--|", "line 1: .* belongs to no operation"),
        ("P1: W(x)a\n    |-------|\nP2: R(x)a", "line 2: .* inside its bar"),
        ("| P1 | W(x)a R(x)a | |\n| P2 | | R(x)a |", "line 1: a cell has several"),
        ("P1          P2\nW(x)b\n     W(x)a", "line 3: .* whose operation"),
        ("P1: W(a)1 W(b)2\nP2: R(b)2 R(a)1", "line 1: .* two ways"),
        ("Initially x is not 0\nP1: R(x)0", "line 1: .* which initial values"),
        ("Not all variables start at 0\nP1: R(x)0", "line 1: .* which initial values"),
        ("Initially x = 5\nP1: R(k)5", "line 1: .* which initial values"),
        ("Initially x = 0 or 1\nP1: R(x)0", "line 1: .* which initial values"),
        ("Initially x = 0\nP1: W(x)1\norder of x: 2 1", "line 3: .* another initial value"),
        ("P1: W(x)a W(x)b\norder is a b", "line 2: state the order"),
        ("nemesis: W(x)a", "line 1: .* reserved"),
        ("P1: W2(x)a", "line 1: .* subscript"),
        ("P11: W1(x)a", "line 1: .* subscript"),
        ("P1: W(x)NIL", "line 1: .* initial value"),
        ("P1: W(x)a\n\nP1: R(x)a", "line 3: .* one line"),
        ("P1: W(x)a W(x)b\norder of x: a", "line 2: .* exactly once"),
        ("P1: W(x)a W(x)b\norder of x: a a", "line 2: .* exactly once"),
        ("P1: W(x)a W(x)b\norder of x: a c", "line 2: .* exactly once"),
        ("P1: W(x)a\norder of y: a", "line 2: no process writes y"),
        ("P1: W(x)a\norder of x: a\norder of x: a", "line 3: .* twice"),
        ("P1:\nP2:", "no operations"),
        pytest.param("P1:" + " R(x)NIL" * 3000, "limited", id="too long"),
    ],
)
def test_an_invalid_history_is_refused_with_its_line(text, problem):
    with pytest.raises(HistoryError, match=problem):
        read_recording(text)


@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        ("P1: W(x)a\nP2:       R(x)a", "held"),
        ("P1:         W(x)a\nP2: R(x)NIL", "held"),
        ("P1: W(x)a W(x)c\nP2: W(x)b       R(x)c", "held"),
        ("P1: W(x)a\nP2:  R(y)NIL", "held"),
        ("P1: W(x)a\nP2:  R(x)a", "undecided"),
        ("P1: W(x)a\nP2:  R(x)NIL", "undecided"),
        ("P1: W(x)a\nP2:  W(x)b R(x)a", "undecided"),
        (STALE, "violated"),
        ("P1:       W(x)a\nP2: R(x)a", "violated"),
    ],
)
def test_strict_consistency_is_decided_only_if_the_columns_decide_it(text, verdict):
    assert findings(text)["strict"].verdict == verdict


def test_variables_are_checked_together():
    found = findings("P1: W(x)a R(y)NIL\nP2: W(y)b R(x)NIL")
    assert (found["sequential"].verdict, found["causal"].verdict) == ("violated", "held")


@pytest.mark.parametrize(("order", "violated"), [("a b", "monotonic reads"), ("b a", "monotonic writes")])
def test_the_stated_order_decides_which_client_centric_model_is_violated(order, violated):
    found = findings(f"P1: W(x)a W(x)b\nP2:             R(x)b R(x)a\norder of x: {order}")
    models = ("monotonic reads", "monotonic writes")
    assert [model for model in models if found[model].verdict == "violated"] == [violated]


@pytest.mark.parametrize(
    ("reads", "verdict"),
    [
        ("      R(x)NIL R(x)a", "held"),
        ("      R(x)NIL", "undecided"),
        ("      R(x)NIL\nThe last reads are final.", "violated"),
        ("      R(x)NIL\norder of x: a", "violated"),
        ("      R(x)NIL W(y)b\norder of y: b", "undecided"),
        ("      R(x)c", "violated"),
        (" R(x)NIL\nThe last reads are final.", "undecided"),
    ],
)
def test_only_a_system_at_rest_can_fail_to_converge(reads, verdict):
    assert findings(f"P1: W(x)a\nP2: {reads}")["eventually convergent"].verdict == verdict


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_the_command_reports_every_model_without_invented_times(encoding, tmp_path, capsys):
    file = tmp_path / "history.txt"
    file.write_text(STALE, encoding=encoding)
    assert main([str(file), "--limit-s", "600"]) == 1
    output = capsys.readouterr().out
    assert all(f"\n{model} " in output for model in TEXTBOOK_MODELS)
    assert "lines 1, 2\n" in output
    assert ".000 s" not in output


def judged(text, folder, capsys, *options):
    """Return the exit status and the output of the command."""
    file = folder / "history.txt"
    file.write_text(text, encoding="utf-8")
    status = main([str(file), "--limit-s", "600", *options])
    return status, "".join(capsys.readouterr())


@pytest.mark.parametrize(
    ("first_line", "options"), [("Initially x = y = 0", []), ("", ["--initial-value", "0"]), ("", [])]
)
def test_the_initial_value_0_gives_the_results_of_nil(first_line, options, tmp_path, capsys):
    history = "P1: W(x)1 R(y){0} R(x){0}\nP2: W(y)1 R(x){0}"
    _, with_nil = judged(history.format("NIL"), tmp_path, capsys)
    _, with_zero = judged(f"{first_line}\n{history.format(0)}", tmp_path, capsys, *options)
    assert with_zero.partition("\nstrict")[2] == with_nil.partition("\nstrict")[2].replace("NIL", "0")
    assert ("\nHINT " in with_zero) == (not first_line and not options)


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        ("P1: R(x)5", '"Initially x = 5"'),
        ("P1: W(x)1 R(x)5", '"Initially x = 5"'),
        ("P1: R(x)NIL R(x)0", '"Initially x = 0"'),
        ("0 :invoke :write 7\n0 :ok :write 7\n0 :invoke :read nil\n0 :ok :read 0", "--initial-value 0"),
    ],
)
def test_an_unwritten_value_gets_advice_in_the_notation_of_the_input(text, remedy, tmp_path, capsys):
    status, output = judged(text, tmp_path, capsys)
    assert status == 1
    assert output.count(remedy) == 1
    assert "None" not in output


def test_the_refusal_of_a_table_with_times_shows_an_accepted_way_to_give_times(tmp_path, capsys):
    table = "| Client | Operation | Start | End |\n|---|---|---|---|\n| A | write(7) | 0 ms | 20 ms |"
    assert "W(x)a [3,5]" in judged(table, tmp_path, capsys)[1]
    assert findings("A: W(x)a [3,5]\nB: R(x)NIL [6,7]")["linearizable"].verdict == "violated"


def test_two_different_initial_values_are_refused(tmp_path, capsys):
    assert judged("Initially x = 1\nP1: R(x)1", tmp_path, capsys, "--initial-value", "0")[0] == 2


def test_the_initial_value_may_be_written_again():
    assert findings("Initially x = 0\nP1: R(x)0 W(x)1 W(x)0 R(x)0")["strict"].verdict == "held"


def test_the_report_explains_each_violation_once_and_shows_the_orders(expected, tmp_path, capsys):
    histories = ["P1: W(x)a W(x)b R(x)a", "Initially x = y = 0\nP1: W(x)1 R(y)0\nP2:  W(y)1 R(x)0", STALE]
    reports = [f"{history.strip()}\n\n{judged(history, tmp_path, capsys)[1]}" for history in histories]
    expected("checker/reports.txt", "\n".join(reports))


@pytest.mark.parametrize(
    ("text", "model", "verdict"),
    [
        ("P1: W(x)a W(x)b R(x)a", "read your writes", "undecided"),
        ("P1: W(x)a W(x)b R(x)a\norder of x: a b", "read your writes", "violated"),
        ("P1: W(x)a W(x)b\nP2:             R(x)a\norder of x: b a", "eventually convergent", "held"),
        ("P1: W(x)a\nP2: W(x)b\nP3:       R(x)a\norder of x: a b", "eventually convergent", "violated"),
        ("P1: W(x)a\nP2:       W(y)b R(x)NIL", "real-time causal", "held"),
        ("P1: W(y)c W(x)a\nP2:             W(x)b R(y)NIL\norder of x: a b", "causal", "held"),
        ("P1: W(x)a W(x)b W(y)c\nP2:                   R(y)c R(x)a", "monotonic writes", "violated"),
        ("Initially x = 0\nP1: W(x)1 R(x)0", "sequential", "violated"),
        ("P1: W(x)1 W(x)2\nP2: R(x)0 R(x)2 R(x)1\norder of x: 0 1 2", "monotonic reads", "violated"),
    ],
)
def test_the_standard_examples_get_their_known_verdicts(text, model, verdict):
    assert findings(text)[model].verdict == verdict


def test_an_order_that_contradicts_the_writes_is_not_blamed_on_reads():
    violated = [found for found in findings("P1: W(x)a W(x)b\norder of x: b a").values() if found.indexes]
    assert violated
    assert not any("read" in finding.sentence for finding in violated)


def test_remarks_are_counted():
    assert read_recording("P1: W(x)a\n      \\\nP2:     R(x)a  ← fresh").left_out == {"remark": 2}


def results(output):
    """Return the verdict of each model in the command's output."""
    return dict(re.findall(r"^([a-z -]+) (held|violated|undecided):", output, re.MULTILINE))


@pytest.mark.parametrize(
    ("lines", "status", "with_time"),
    [
        (["P1: W(x)a", "P2: R(x)NIL R(x)a"], 4, ("undecided", "undecided")),
        (["Ann: W(x)a R(y)NIL", "Bob: W(y)b R(x)NIL"], 1, ("violated", "undecided")),
        (["P1: W(x)a W(x)b", "P2: R(x)b R(x)a"], 1, ("violated", "violated")),
    ],
)
def test_processes_on_one_line_get_no_verdict_from_invented_times(lines, status, with_time, tmp_path, capsys):
    found_status, output = judged("; ".join(lines), tmp_path, capsys)
    linearizable, causal = with_time
    assert found_status == status
    assert results(output) == results(judged("\n".join(lines), tmp_path, capsys)[1]) | {
        "strict": linearizable,
        "linearizable": linearizable,
        "real-time causal": causal,
        "eventually convergent": "undecided",
    }


@pytest.mark.parametrize(
    "text",
    [
        "P1: W(x)1\nP2: R(x)0",
        "Client 12: W(x)1\nB: R(x)0",
        "Client 12: W(x)1\nB:         R(x)0",
        "Ann:  W(x)1\nBarnaby:  R(x)0",
        "P1 | W(x)1\nP2 | R(x)0",
        "P1: --W(x)1--\nP2: --R(x)0--",
        "P1: W(x)1\nP1: W(x)2\nP2: R(x)1",
        "P1     P2\nW(x)1  R(x)0",
        "| Process | First | Second |\n|---|---|---|\n| P1 | W(x)1 | |\n| P2 | R(x)0 | R(x)1 |",
        "Is this atomic? P1: W(x)1 P2: R(x)0",
        "P1:\tW(x)1\nP2: R(x)0",
    ],
)
def test_a_text_that_shows_no_clear_time_gets_no_verdict_that_needs_one(text, tmp_path, capsys):
    status, output = judged(text, tmp_path, capsys)
    assert status == 4
    assert {results(output)[model] for model in ("strict", "linearizable", "real-time causal")} == {
        "undecided"
    }


def test_a_heading_with_times_gives_real_time_to_a_table_without_gaps():
    assert read_recording("| | t1 | t2 |\n|-|-|-|\n| P1 | W(x)1 | |\n| P2 | R(x)0 | R(x)1 |").has_real_time


def test_the_report_shows_the_history_as_it_was_read_and_what_was_ignored(tmp_path, capsys):
    output = judged("Blatt 3\nAnfangs x=7\nA: put(x,1)\nB:           get(x)->7  ← stale", tmp_path, capsys)[1]
    assert [line for line in output.splitlines() if line.startswith(("HISTORY", "NOTE"))] == [
        "HISTORY Initially x = 7",
        "HISTORY A: W(x)1",
        "HISTORY B:       R(x)7",
        'NOTE ignored on line 1: "Blatt 3"',
        'NOTE ignored on line 4: "← stale"',
    ]


@pytest.mark.parametrize("blank", ["?", " -> ???", "_"])
@pytest.mark.parametrize(
    "history",
    [
        "P1: W(x)1 W(x)2\nP2:             R(x)1 R(x){}",
        "P1: W(x)1 W(y)2\nAnn:            R(y)2 R(x){}",
        "P1: W(x)1 W(x)2 W(x)1\nP2:         R(x){}",
    ],
)
def test_an_open_read_may_return_the_values_with_which_the_model_holds(history, blank):
    filled = {value: findings(history.format(value)) for value in ("NIL", "1", "2")}
    for model, finding in findings(history.format(blank)).items():
        allowed = [value for value in filled if filled[value][model].verdict == "held"]
        listed = re.search(r"may return ([^,.]+)", finding.sentence)
        assert (listed[1].split(" or ") if listed else []) == allowed
        assert (finding.verdict == "held") == bool(allowed)


@pytest.mark.parametrize(("text", "status"), [("P1: W(x)1 R(x)?", 0), ("P1: W(x)1 R(x)NIL R(x)?", 1)])
def test_an_open_read_is_not_a_read_of_an_unwritten_value(text, status, tmp_path, capsys):
    found_status, output = judged(text, tmp_path, capsys)
    assert found_status == status
    assert "HINT" not in output


def test_a_value_that_was_written_to_another_variable_is_not_called_unwritten(tmp_path, capsys):
    output = judged("P1: W(x)5\nP2:       R(y)5", tmp_path, capsys)[1]
    assert "which no process wrote to y" in output
    assert not re.search(r"no process wrote( 5)?[.\n]", output)


@pytest.mark.parametrize("text", ["P1: W(x)a; P2: R(x)a", "P1: W(x)a R(x)?", "P1:\tW(x)a\nP2:       R(x)a"])
def test_a_timeline_invents_no_time_and_no_value(text, tmp_path):
    file = tmp_path / "history.txt"
    file.write_text(text, encoding="utf-8")
    assert draw([str(file), str(tmp_path / "timeline.html")]) == 2
