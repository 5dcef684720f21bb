"""These tests compare the checker with a brute-force search, for repeated values and compare-and-set."""

import os
import random
from dataclasses import replace
from pathlib import Path

import pytest

from app.checker.check_all_models import judge_all
from app.checker.command_line import read_input
from app.checker.formats import read_recording
from app.checker.history import History, HistoryError
from app.checker.linearizability import check_register, check_registers
from tests.app.checker.making import SECOND, read, write
from tests.app.checker.model_oracles import is_linearizable


def recorded(chance, size, clients=8, values=3, doubt=0.2):
    """Return a history of a correct register, in which each operation takes effect at one instant."""
    value, operations = None, []
    for moment in range(0, 10 * size, 10):
        process = f"client-{moment // 10 % clients}"
        began, ended = (moment + side * chance.randint(0, 4 * clients) for side in (-1, 1))
        op, new, expected = chance.choice(("read", "write", "cas")), chance.randint(1, values), None
        happens, outcome = True, "ok"
        if op != "read" and chance.random() < doubt:
            happens, outcome = chance.choice([(True, "unknown"), (False, "unknown"), (False, "refused")])
        if op == "cas":
            expected = chance.choice((value, chance.randint(1, values)))
            if expected != value and outcome == "ok":
                op, new, expected = "miss", expected, None
            happens &= expected == value
        if op == "read":
            new = value
        elif op != "miss" and happens:
            value = new
        operation = write(process, new, began / 1000, ended / 1000, outcome, op=op)
        operations.append(replace(operation, expected=expected))
    return operations


def spoiled(chance, operations):
    """Return the operations with the value of one of them replaced at random."""
    place = chance.randrange(len(operations))
    return [
        *operations[:place],
        replace(operations[place], value=chance.randint(1, 3)),
        *operations[place + 1 :],
    ]


def nothing_else_wrote(what, guilty, operations):
    """Assert that no write outside the witness `guilty` explains the result of the operation `what`.

    Each such write must have begun later, or have been overwritten by a write in the witness.
    """
    for other in operations:
        value = what.expected if what.op == "cas" else what.value
        writes_a_value = (
            other.op in ("write", "cas") and other.outcome != "refused" and other.value != other.expected
        )
        if writes_a_value and other not in guilty and (other.value == value) == (what.op != "miss"):
            overwriting = [
                operation
                for operation in guilty
                if operation.op in ("write", "cas") and other.precedes(operation)
            ]
            assert what.precedes(other) or any(operation.precedes(what) for operation in overwriting)


def agrees_with_every_order(seeds):
    """Compare the checker with the brute-force search for each seed, and return the number of violations."""
    violations = 0
    for seed in seeds:
        chance = random.Random(seed)
        operations = recorded(chance, chance.randint(2, 8))
        assert is_linearizable(operations)
        changed = spoiled(chance, operations)
        for history, holds in ((operations, True), (changed, is_linearizable(changed))):
            verdict = check_register(history)
            assert verdict.outcome == ("held" if holds else "violated"), seed
            if verdict.outcome == "violated":
                violations += 1
                assert not is_linearizable(verdict.witness)
                for operation in verdict.witness:
                    if operation.op in ("read", "miss") and verdict.sentence.startswith("no order"):
                        nothing_else_wrote(operation, verdict.witness, history)
    return violations


def test_verdict_matches_brute_force_and_witness_is_not_linearizable():
    assert agrees_with_every_order(range(400)) > 50


@pytest.mark.slow
def test_verdict_matches_brute_force_on_ten_thousand_histories():
    assert agrees_with_every_order(range(400, 5_400)) > 1_000


@pytest.mark.skipif("ETCD_HISTORIES" not in os.environ, reason="ETCD_HISTORIES names no folder of histories")
def test_jepsen_etcd_histories_get_their_known_verdicts():
    """The folder is Porcupine's test_data/jepsen, plus a file answers.txt.

    That file has lines such as "etcd_000.log not linearizable".
    """
    folder = Path(os.environ["ETCD_HISTORIES"])
    answers = dict(line.split(" ", 1) for line in (folder / "answers.txt").read_text().splitlines())
    assert answers
    for name, answer in answers.items():
        verdict = check_registers(read_recording(read_input(str(folder / name))).history)
        assert verdict.outcome == {"linearizable": "held", "not linearizable": "violated"}[answer], name
        assert verdict.outcome == "held" or not is_linearizable(verdict.witness), name


def test_stale_read_among_thousands_of_operations_is_explained():
    operations = recorded(random.Random(1), 4000, doubt=0.01)
    assert check_register(operations).outcome == "held"
    end = max(operation.returned_ns for operation in operations) / SECOND
    last = [
        write("x", "old", end + 1, end + 2),
        write("x", "new", end + 3, end + 4),
        read("y", "old", end + 5, end + 6),
    ]
    verdict = check_register([*operations, *last])
    assert verdict.outcome == "violated"
    assert set(last[1:]) <= set(verdict.witness)
    assert verdict.sentence.startswith(
        f"no order explains these {len(verdict.witness)} operations, and any other write of a value read"
    )


def test_search_that_takes_too_long_is_in_doubt():
    history = History.of(recorded(random.Random(2), 100))
    assert check_registers(history, lambda steps: steps > 10).outcome == "in doubt"


def test_other_models_require_unique_values():
    for again in (write("c", 1, 3, 4), replace(write("c", 2, 3, 4, op="cas"), expected=1)):
        with pytest.raises(HistoryError, match=r"compare-and-set|repeats a value"):
            judge_all(History.of([write("c", 1, 1, 2), again]))
