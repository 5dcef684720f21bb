"""These tests check that the matrix claims only what was observed, and marks what theory guarantees."""

import dataclasses

import pytest

from app.checker.check_all_models import GUARANTEES, Finding, judge_all
from app.checker.history import FaultEvent, History
from proof.matrix import table
from proof.matrix.mechanisms import EVERYTHING, MECHANISMS, named
from proof.matrix.runner import RowResult
from tests.app.checker.making import SECOND, read, write

STALE = History.of(
    [
        write("ada", "v1", 0, 1, key="storm"),
        write("ada", "v2", 2, 3, key="storm"),
        read("bob", "v1", 4, 5, key="storm"),
        FaultEvent("cut", "replica-1", SECOND),
        FaultEvent("heal", "replica-1", 2 * SECOND),
    ]
)
FRESH = History.of([write("ada", "v1", 0, 1, key="storm"), read("bob", "v1", 2, 3, key="storm")])


def measured(mechanism, history, faults="standard"):
    """Return a row of the matrix with the checker's findings for this history."""
    return RowResult(mechanism, faults, history, judge_all(history))


def row_of(text, label):
    return next(line for line in text.splitlines() if line.strip().startswith(label))


def test_a_held_cell_has_a_star_only_if_theory_guarantees_it():
    text = table.as_text([measured(named("quorum"), FRESH), measured(named("notes-quorum"), FRESH)], 1)
    promised, not_promised = (line for line in text.splitlines() if line.startswith("  faults"))
    assert "held 2*" in promised
    assert "held 2" in not_promised
    assert "*" not in not_promised


def test_an_unobserved_violation_is_not_called_impossible():
    text = table.as_text([measured(mechanism, FRESH) for mechanism in MECHANISMS], 1).lower()
    assert not {"impossible", "never"} & {*text.split()}


def test_the_text_report_has_a_table_a_legend_and_the_witnesses(expected):
    rows = [measured(named("follower"), STALE), measured(named("quorum"), FRESH)]
    sentence = rows[0].findings["linearizable"].sentence
    text = table.as_text(rows, 1)
    legend, _, witnesses = text.rpartition("\n\n")
    expected("proof/matrix_table.txt", legend)
    assert sentence in " ".join(witnesses.split())


def test_a_model_that_no_operation_exercised_is_not_reported_as_held():
    text = table.as_text([measured(named("quorum"), FRESH)], 1)
    assert "not tested" in row_of(text, "faults, 2 operations")  # nobody read a key twice
    assert "not tested" in table.verdict([measured(named("quorum"), FRESH)]).sentence


def test_a_violated_cell_leads_to_its_witness():
    rows = [measured(named("follower"), STALE)]
    text = table.as_text(rows, 1)
    assert "VIOLATED 1" in row_of(text, "faults, 3 operations")
    assert rows[0].findings["linearizable"].sentence in " ".join(text.split())


def test_a_witness_shared_by_several_cells_is_printed_once():
    refused = History.of(
        [write("ada", "v1", 0, 1, "refused", key="storm"), read("bob", "v1", 2, 3, key="storm")]
    )
    rows = [measured(named("notes-quorum"), refused)]
    assert list(table.number_witnesses(rows).values()) == [1]
    assert " ".join(table.as_text(rows, 1).split()).count(rows[0].findings["linearizable"].sentence) == 1


def test_only_a_guarantee_that_theory_gives_makes_the_verdict_violated():
    broken = table.verdict([measured(named("quorum"), STALE)])
    assert broken.outcome == "violated"
    assert broken.sentence.startswith(named("quorum").title)
    assert "linearizable" in broken.sentence
    assert table.verdict([measured(named("small-quorums"), STALE)]).outcome == "held"


def test_an_undecided_guarantee_is_in_doubt():
    row = measured(named("quorum"), FRESH)
    findings = {**row.findings, "causal": Finding("undecided", 2, "who knows")}
    assert table.verdict([dataclasses.replace(row, findings=findings)]).outcome == "in doubt"


@pytest.mark.parametrize("operations", [0, 2], ids=["nothing succeeded", "undecided"])
def test_a_verdict_in_doubt_names_the_simulation(operations):
    row = measured(named("quorum"), FRESH)
    findings = dict.fromkeys(row.findings, Finding("undecided", operations, "who knows"))
    assert "make simulate" in table.verdict([dataclasses.replace(row, findings=findings)]).sentence


def test_a_row_without_observations_leaves_the_verdict_in_doubt():
    silent = measured(named("quorum"), History.of([write("ada", "v1", 0, 1, "refused", key="storm")]))
    verdict = table.verdict([measured(named("primary"), FRESH), silent])
    assert verdict.outcome == "in doubt"
    assert "a quorum with write-back, faults" in verdict.sentence


def test_json_has_every_cell_with_verdict_operations_and_witness():
    report = table.as_json([measured(named("follower"), STALE)], 5)
    assert report["seed"] == 5
    (row,) = report["rows"]
    assert (row["mechanism"], row["faults"]) == ("follower", "standard")
    assert list(row["cells"]) == list(GUARANTEES)
    assert row["cells"]["linearizable"]["verdict"] == "violated"
    assert row["cells"]["linearizable"]["witness"].startswith("bob read")
    assert row["cells"]["sequential"] == {
        "verdict": "held", "operations": 3, "witness": None, "indexes": [], "promised": True,
    }  # fmt: skip


def test_the_pages_have_the_table_and_a_timeline_behind_each_witness(tmp_path):
    index = table.write(tmp_path / "pages", [measured(named("follower"), STALE)], 1).read_text("utf-8")
    assert '<a href="1.html"' in index
    assert "R+W" not in index  # only the rows that were measured
    timeline = (tmp_path / "pages" / "1.html").read_text(encoding="utf-8")
    assert "a plain read from a follower, faults" in timeline


def test_the_name_of_a_mechanism_is_escaped_in_html(tmp_path):
    small = measured(named("small-quorums"), STALE)
    index = table.write(tmp_path, [small], 1).read_text(encoding="utf-8")
    assert "R+W &lt;= N" in index
    assert "R+W <= N" not in index


def test_only_three_mechanisms_promise_every_guarantee():
    names = {mechanism.name for mechanism in MECHANISMS if mechanism.promised == EVERYTHING}
    assert names == {"conditional", "primary", "quorum"}
