"""These tests check that the benchmark finishes and reports every section. They do not judge speed."""

import json
import sys
from xml.etree import ElementTree

import pytest

from docs.generate.benchmarks import PAGE, _fixture_table, _scripts_table, _table, _with_tables
from lab.real_servers import java_install
from proof.bench import SECTIONS
from proof.bench.results import label
from proof.bench.run import _WORKERS
from tests.commands import python, surroundings

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

BUSY = 4
RUNS = 3
ROWS = {
    "primary-backup: write to answer", "quorum write", "quorum read", "quorum write, one replica slow",
    "quorum read, one replica slow", "configuration: five copies converged",
}  # fmt: skip
SERIES = {
    "Replicas": {"quorum write", "its floor", "quorum read", "the read's floor"},
    "Watchers": {"publish to converged"},
    "Clients": {"quorum write", "quorum read"},
    "Clients: the rate": {"reads and writes"},
    "Pictures": {"five workers", "one process, no cluster"},
    "Small uploads": {"acknowledged", "done"},
    "Tasks": {"five workers"},
}


def bench(*options):
    """Run the benchmark at its smallest size, and return its JSON report."""
    backend = "java" if java_install.find() else "auto"  # containers take more processor time
    options = ("--samples", "1", "--servers", "1", "--backend", backend, "--json", *options)
    result = python("-m", "proof", "bench", *options, timeout=1200, env=surroundings())
    assert result.returncode in (0, BUSY), f"{result.stdout}\n{result.stderr}"
    report = json.loads(result.stdout)
    assert (result.returncode == BUSY) == bool(report["left_out"])
    return report


@pytest.fixture(scope="module")
def first_run(tmp_path_factory):
    """Run the whole benchmark once, and return its JSON report and its output folder."""
    pytest.importorskip("matplotlib", reason="the folder's chart needs matplotlib, of requirements-dev.txt")
    folder = tmp_path_factory.mktemp("bench") / "results"
    return bench("--into", folder), folder


@pytest.fixture(scope="module")
def results(first_run):
    """Return the results of all sections. A section that a busy machine has left out runs again."""
    reports = [first_run[0]]
    while left_out := reports[-1]["left_out"]:
        assert len(reports) < RUNS, left_out
        names = {reason.partition(":")[0] for reason in left_out}
        sections = names & SECTIONS.keys() | (_WORKERS.keys() if "five workers" in names else set())
        reports.append(bench("--only", ",".join(sections)))
    parts = ("rows", "growth", "worker", "trace", "replay", "scenarios", "causal", "scripts", "fixture")
    return {part: [entry for report in reports for entry in report[part]] for part in parts}


def test_every_operation_has_a_floor_a_ratio_and_a_naive_timing(results):
    """Each row of the naive version also says what that version loses."""
    rows = {row["operation"]: row for row in results["rows"]}
    assert set(rows) == ROWS
    for row in rows.values():
        assert min(row["ours_ms"], row["floor_ms"], row["target"]) > 0
        assert row["ratio"] == pytest.approx(row["ours_ms"] / row["floor_ms"])
        assert row["over"] == (round(row["ratio"], 2) > row["target"])
        assert row["notes_ms"] > 0
        assert row["notes"]


def test_every_growth_curve_has_points_an_exponent_and_a_limit(results):
    growths = {growth["title"]: growth for growth in results["growth"]}
    assert set(growths) == set(SERIES)
    for title, growth in growths.items():
        assert {series["of"] for series in growth["series"]} == SERIES[title]
        assert growth["limit"]
        for series in growth["series"]:
            assert len(series["points"]) == 3
            assert min(min(point["load"], point["value"]) for point in series["points"]) > 0
            assert isinstance(series["exponent"], float)
            assert series["off_by"] >= 1


def test_worker_figures_are_reported_against_their_targets(results):
    figures = results["worker"]
    assert {figure["unit"] for figure in figures} == {"s", "MiB", "%", "", "x"}
    assert all(figure["over"] == (round(figure["value"], 2) > figure["target"]) for figure in figures)


def test_the_cost_of_recording_is_reported_for_each_demo(results):
    costs = {cost["demo"]: cost for cost in results["trace"]}
    assert set(costs) == {"easy", "medium", "hard"}
    assert all(min(cost["baseline_ms"], cost["off_ms"], cost["on_ms"]) > 0 for cost in costs.values())


def test_output_folder_has_the_report_as_json_and_as_a_chart(first_run):
    report, folder = first_run
    assert json.loads((folder / "bench.json").read_text(encoding="utf-8")) == report
    chart = ElementTree.fromstring((folder / "bench.svg").read_text(encoding="utf-8"))
    words = {node.text for node in chart.iter("{http://www.w3.org/2000/svg}text")}
    parts = [row["operation"] for row in report["rows"]] + [growth["title"] for growth in report["growth"]]
    assert set(map(label, parts)) <= words


def test_replay_is_measured_in_ratios(results):
    ratios = results["replay"]
    assert len(ratios) >= 2
    assert all(ratio["value"] > 0 and ratio["unit"] == "x" for ratio in ratios)


def test_causal_reads_send_no_request_and_vectors_do_not_grow(results):
    """These two results are counts, so they do not depend on the machine's load."""
    values = {cost["what"]: cost["value"] for cost in results["causal"]}
    assert [value for what, value in values.items() if "requests" in what] == [0]
    assert [value for what, value in values.items() if "vector" in what] == [1]


def test_each_script_is_compared_with_the_same_baseline(results):
    costs = results["scripts"]
    assert [cost["script"].split("_")[1] for cost in costs] == ["easy", "medium", "hard"]
    for time in ("elapsed", "processor"):
        baseline_s, *others = [cost[f"{time}_s"] / cost[f"{time}_ratio"] for cost in costs]
        assert baseline_s > 0
        assert others == pytest.approx([baseline_s] * 2)


def test_the_fixture_is_measured_in_ratios(results):
    ratios = results["fixture"]
    assert len(ratios) == 2 + bool(java_install.find()) + (sys.platform == "linux")
    assert all(ratio["value"] > 0 and ratio["unit"] == "x" for ratio in ratios)


def test_the_table_for_the_docs_has_the_protocols_and_the_workers_but_not_the_tools(results, first_run):
    table = _table({**first_run[0], **results})
    assert table.count("relative to its baseline") == len(ROWS)
    assert "| failover time after SIGKILL |" in table
    assert "replay" not in table


def test_a_partial_run_leaves_the_main_table_of_the_docs_alone(results, first_run):
    page = PAGE.read_text(encoding="utf-8")
    missing = {part: [] for part in ("worker", "causal", "scripts", "fixture")}
    assert _with_tables(page, {**first_run[0], **results, **missing}) == page


@pytest.mark.parametrize(("part", "table"), [("scripts", _scripts_table), ("fixture", _fixture_table)])
def test_a_run_of_one_section_fills_its_table_in_the_docs(results, first_run, part, table):
    report = {**first_run[0], **dict.fromkeys(results, ()), part: results[part]}
    page = _with_tables(PAGE.read_text(encoding="utf-8"), report)
    assert table(report)
    assert f"<!-- bench.json: {part} -->\n{table(report)}<!-- end -->" in page
