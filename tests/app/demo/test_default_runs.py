"""These tests check each demo as a class sees it: with default options and with server faults."""

from collections import Counter
from types import SimpleNamespace

import pytest

from app.checker.history import successful_reads
from app.checker.success_rate import require_enough_successes
from app.demo.__main__ import tour
from app.harness.operation_recording import RunHistory
from tests.app.demo.playing import DEMOS, QUESTION_LINES, SCREEN_LINES, acts_in
from tests.docs.pages import blocks

pytestmark = pytest.mark.parametrize("demo", DEMOS)


def test_naive_version_fails_full_protocol_holds_and_nothing_is_left(demo, default_run):
    run = default_run(demo)
    played = run.played
    assert played.lines[-2:-1] == played.notes, str(played)
    assert [line for line in played.lines if line.startswith("VERDICT")] == [played.verdict]
    assert played.notes[0].startswith("NAIVE violated, as expected: "), str(played)
    assert played.verdict.startswith("VERDICT held: "), str(played)
    assert (played.status, played.stderr, played.left, run.left_in_zookeeper) == (0, "", [], set())
    assert "Traceback" not in played.stdout


@pytest.mark.parametrize("options", [(), ("--step",)])
def test_every_act_fits_on_a_screen_and_has_no_colour_in_a_pipe(options, demo, default_run, simulate):
    played = simulate(demo, *options) if options else default_run(demo).played
    for act in played.acts:
        ends = [place for place, line in enumerate(act) if "[Enter]" in line]  # the reasons follow on Enter
        assert len(act[: ends[-1] if ends else None]) <= SCREEN_LINES + (QUESTION_LINES if ends else 0), (
            "\n".join(act)
        )
        assert max(map(len, act)) <= 80, "\n".join(line for line in act if len(line) > 80)
    assert "\x1b" not in played.stdout


def test_the_docs_show_the_same_act_titles(demo, default_run):
    outputs = [block for block in blocks("docs/guides/tours.md") if block.kind == "text"]
    page = next(block for block in outputs if block.heading.lower().startswith(f"{demo}:"))
    played = default_run(demo).played
    shown = [act[0] for act in acts_in(page.text)]
    titles = [act[0].replace(" in two processes", "") for act in played.acts]  # the page's run is simulated
    assert shown == titles, "out of date: run `python -m docs.generate.outputs`"


@pytest.mark.slow
def test_the_output_is_as_expected(demo, expected, simulate):
    expected(f"demos/{demo}.txt", simulate(demo).stdout)


def test_the_naive_version_fails_in_act_2_and_the_same_fault_follows(demo, default_run):
    run = default_run(demo)
    _, naive, full, *_ = run.played.titles
    assert naive.partition(": ")[2] == full.partition(": ")[2] != ""
    assert "checker: violated: " in run.said_in(2)
    assert "violated" not in run.said_in(3)


def test_the_acts_are_numbered_consecutively(demo, default_run):
    numbers = [act[0].partition(":")[0] for act in default_run(demo).played.acts]
    assert len(numbers) >= 6
    assert numbers == [f"Act {number}" for number in range(1, len(numbers) + 1)]


def test_the_workload_runs_under_faults_that_the_history_records(demo, default_run):
    run = default_run(demo)
    recorded = Counter(fault.op for fault in run.history.faults)
    assert run.played.faults
    assert all(0 < count <= recorded[fault] for fault, count in run.played.faults.items())


def test_rechecking_the_history_gives_the_same_verdicts(demo, default_run):
    run = default_run(demo)
    judge = tour(demo).judge

    def told(protocol):
        history = RunHistory(SimpleNamespace(history=lambda: run.history)).history(protocol)
        verdict = require_enough_successes(history.operations, judge(history))
        return f"{verdict.outcome}: {verdict.sentence}"

    assert (
        f"NAIVE {told('notes')}".replace(":", ", as expected:", 1).partition(" (")[0] == run.played.notes[0]
    )
    assert f"VERDICT {told('full')}" == run.played.verdict.removesuffix("; simulated")


def test_the_history_is_decidable(demo, default_run):
    """The protocols use different keys, no value goes to two keys, and every value read was written."""
    operations = default_run(demo).history.operations
    assert {op.key.partition("/")[0] for op in operations} == {"notes", "full"}
    writes = [op for op in operations if op.op == "write"]
    written = {(op.key, op.value) for op in writes}
    assert len(written) == len({op.value for op in writes})
    assert {(op.key, op.value) for op in successful_reads(operations) if op.value is not None} <= written
    if demo == "hard":  # register writes are all unique; the other demos may repeat a request
        assert len({op.value for op in writes}) == len(writes)
