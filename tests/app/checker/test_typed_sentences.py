"""These tests check that the sentences and hints on a typed history are true, also where values repeat."""

import random
import re
from itertools import permutations

import pytest

from app.checker.file_verdict import assess
from app.checker.formats import read_recording
from app.checker.history import HistoryError
from app.checker.textbook_notation import notation_of


def generated(seed, reads=3):
    """Return a history of one variable with repeated values, in which each read returns a written value."""
    chance = random.Random(seed)
    values = [chance.randint(1, 3) for _ in range(chance.randint(2, 4))]
    operations = [f"W(x){value}" for value in values] + [f"R(x){chance.choice(values)}" for _ in range(reads)]
    operations[1:] = chance.sample(operations[1:], len(operations) - 1)
    rows, column = dict.fromkeys(("P1", "P2", "P3"), ""), 0
    for operation in operations:
        name = chance.choice(list(rows))
        rows[name] = rows[name].ljust(column) + f"|-{operation}{'-' * chance.choice([1, 1, 9])}| "
        column += chance.choice([4, 10, 10])
    return "\n".join(f"{name}: {row}" for name, row in rows.items() if row)


def findings(text):
    return dict(assess(read_recording(text)).findings())


def is_linearizable(operations):
    def is_legal(order):
        value = None
        for at, one in enumerate(order):
            if any(later.precedes(one) for later in order[at:]) or (one.op == "read" and one.value != value):
                return False
            value = one.value
        return True

    return any(map(is_legal, permutations(operations)))


@pytest.mark.slow
def test_the_writes_that_a_witness_leaves_out_cannot_have_been_read():
    left_out = 0
    for seed in range(150):
        assessment = assess(read_recording(text := generated(seed)))
        witness = assessment.verdict.witness
        if "any other write of a value read" not in assessment.verdict.sentence:
            continue
        assert not is_linearizable(witness), text
        for read, write in permutations(assessment.history.operations, 2):
            if read in witness and write not in witness and (read.op, write.op) == ("read", "write"):
                between = [one for one in witness if write.precedes(one) and one.precedes(read)]
                is_overwritten = any(one.op == "write" for one in between)
                assert write.value != read.value or read.precedes(write) or is_overwritten, text
                left_out += write.value == read.value
    assert left_out > 10


@pytest.mark.slow
def test_a_violation_names_real_operations_and_each_write_that_it_assumes_a_read_saw():
    assumptions = 0
    for seed in range(30):
        operations = read_recording(text := generated(seed)).history.operations
        done = {(one.process, one.op, str(one.value)) for one in operations}
        written = [one.value for one in operations if one.op == "write"]
        for model, finding in findings(text).items():
            if finding.verdict != "violated":
                continue
            for process, verb, value in re.findall(
                r"(P\d)(?:'s)? (read|wrote|write)(?: of)? (\d)", finding.sentence
            ):
                assert (process, "read" if verb == "read" else "write", value) in done, text
            witness = [operations[index] for index in finding.indexes]
            chosen = [one for one in witness if one.op == "read" and written.count(one.value) > 1]
            named = re.findall(r"(P\d)'s read of (\d) saw (P\d)'s write", finding.sentence)
            assert [(one.process, str(one.value)) for one in chosen] == [pair[:2] for pair in named], text
            assert all((writer, "write", value) in done for _, value, writer in named), text
            assumptions += len(named)
            if model == "linearizable" and not chosen:
                values = {one.value for one in witness if one.op == "read"}
                sources = {one for one in operations if one.op == "write" and one.value in values}
                assert not is_linearizable({*witness, *sources}), text
    assert assumptions > 10


@pytest.mark.slow
def test_a_write_is_called_lost_only_if_it_followed_every_write_of_the_final_value():
    lost = 0
    for seed in range(40):
        written = re.sub(r"\|-R[^|]*\|", lambda read: " " * len(read[0]), generated(seed))
        final = random.Random(seed).choice(re.findall(r"W\(x\)(\d)", written))
        *writes, read = read_recording(text := f"{written}\nP4: {' ' * 150}R(x){final}").history.operations
        winners = [write for write in writes if write.value == read.value]
        later = {(one.process, str(one.value)) for one in writes if all(w.precedes(one) for w in winners)}
        named = re.search(r"(P\d)'s later write of (\d)", findings(text)["eventually convergent"].sentence)
        assert named.groups() in later if later else not named, text
        lost += bool(later)
    assert 5 < lost < 35


@pytest.mark.slow
def test_the_initial_value_is_asked_for_if_it_changes_a_result():
    hinted = 0
    for seed in range(12):
        zero = "false" if seed % 2 else "0"
        text = generated(seed, reads=1)
        last = re.findall(r"W\(x\)(\d)", text)[-1]
        text = f"{text}\nP4: {' ' * 20 * (seed % 3)}R(x){last}".replace(f"(x){last}", f"(x){zero}")
        line = f"Initially x = {zero}"
        nil, start = (
            [one.verdict for one in findings(f"{first}\n{text}").values()]
            for first in ("Initially x = NIL", line)
        )
        if nil == start or notation_of(read_recording(text).history.operations[0]) == f"W(x){zero}":
            assert [one.verdict for one in findings(text).values()] == nil, text
        else:
            with pytest.raises(HistoryError, match=line):
                findings(text)
            hinted += 1
    assert 0 < hinted < 12


def test_a_recorded_history_gets_the_hint_although_0_is_written():
    steps = [(0, "invoke", "write", 0), (1, "invoke", "read", "nil"), (1, "ok", "read", 0)]
    for function, value in (("write", 1), ("read", 0)):
        steps += [(1, "invoke", function, value), (1, "ok", function, value)]
    text = "\n".join(f"{process} :{kind} :{function} {value}" for process, kind, function, value in steps)
    assessment = assess(read_recording(text))
    assert assessment.verdict.outcome == "violated"
    assert "--initial-value 0" in " ".join([assessment.verdict.sentence, *assessment.hints])


def test_an_unwritten_false_is_the_initial_value_as_0_is():
    history = "P1: W(data)1 W(flag){1}\nP2:                      R(flag){0} R(flag){1} R(data)0"
    boolean, numeric = (findings(history.format(*values)) for values in (("False", "True"), (0, 1)))
    assert [one.verdict for one in boolean.values()] == [one.verdict for one in numeric.values()]
    assert boolean["monotonic reads"].verdict == "held"


def test_an_unwritten_value_violates_eventual_consistency_without_real_time():
    assert findings("P1: W(x)5\nP2: R(x)3")["eventually convergent"].verdict == "violated"


@pytest.mark.parametrize(
    ("text", "quote"),
    [
        ("|who|t=1|t=2|\n|--|--|--|\n|P1|W(x)a||\n|P2||R(x)a|", "|who|t=1|t=2|"),
        ("Blatt 3 — “Replikation”...\nP1: W(x)a", "Blatt 3 — “Replikation”..."),
    ],
)
def test_a_note_quotes_the_text_as_it_was_typed(text, quote):
    assert read_recording(text).notes[0] == f'ignored on line 1: "{quote}"'


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("P1: W(x)a W(x)b\norder of x: b > a", '">" could mean'),
        ("P1: W(x)a W(x)b\norder of x: a", 'lacks "b"'),
        ("P1: W(x)a W(x)b\norder of x: a b a", 'repeats "a"'),
        ("P1: W(x)a W(x)b\norder of x: a b c", 'no process writes "c"'),
        ("P1: W(x)a W(x)a\norder of x: a a", "written twice"),
        ("P1: W(x)1\nFinally x = 1", "final values"),
        ("P1: W(x)1 W(y)1\nFinal state: x = 1, y = 1", "final values"),
        ("P1: W(x)1.5\nP2: R(x)1.50", "same value"),
    ],
)
def test_a_refusal_gives_its_real_reason(text, reason):
    with pytest.raises(HistoryError, match=f"line 2: .*{reason}"):
        read_recording(text)


def test_a_value_may_be_a_decimal_number():
    history = read_recording("Initially x = 0.5\nP1: W(x,1.5) R(x)1.5 R(x) -> -2.25.").history
    assert [operation.value for operation in history.operations] == ["0.5", "1.5", "1.5", "-2.25"]
