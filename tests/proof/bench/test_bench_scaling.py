"""These tests check the benchmark's arithmetic on made-up figures, and its behaviour on a busy machine."""

import json
import math
import re
from functools import partial
from queue import Empty
from unittest.mock import Mock

import eventlet
import pytest

from app.command_hints import python_command
from app.errors import InDoubt
from app.project.shell import quoted
from proof.__main__ import _parser
from proof.bench import SECTIONS, cluster, run, worker_speed
from proof.bench.cluster import BenchmarkCluster
from proof.bench.results import BenchmarkResults
from proof.bench.run import _section
from proof.bench.sampling import (
    Effort,
    Measurement,
    OperationLatency,
    Point,
    ScalingResult,
    Series,
    fit_power_law,
)
from proof.bench.scaling import SIZES, divide_replicas, run_clients

LOADS = (3, 5, 9, 17, 33, 51)


def power(exponent, factor=7.0):
    return [Point(load, factor * load**exponent) for load in LOADS]


@pytest.mark.parametrize("exponent", [-0.5, 0.0, 0.62, 2.0])
def test_an_exact_power_law_is_fitted_exactly(exponent):
    fit = fit_power_law(power(exponent))
    assert (fit.exponent, fit.factor, fit.off_by) == pytest.approx((exponent, 7.0, 1.0))


def test_a_fit_reports_its_largest_deviation():
    fit = fit_power_law([Point(1, 1.0), Point(10, 10.0), Point(100, 200.0)])
    # The line passes so that the middle point is the worst: 2 ** (1/3) below it.
    assert (fit.exponent, fit.off_by) == pytest.approx((1 + math.log10(2) / 2, 2 ** (1 / 3)))


def test_the_last_step_has_its_own_exponent():
    flat_then_linear = [Point(1, 5.0), Point(10, 5.0), Point(100, 50.0)]
    assert Series("a time", tuple(flat_then_linear)).last_step == pytest.approx(1.0)
    assert fit_power_law(flat_then_linear).exponent == pytest.approx(0.5)


@pytest.mark.parametrize(
    "points", [[], [Point(3, 1.0)], [Point(3, 1.0), Point(3, 2.0)], [Point(1, 0.0), Point(2, 1.0)]]
)
def test_a_fit_needs_two_distinct_loads_and_positive_values(points):
    with pytest.raises(ValueError, match="two loads"):
        fit_power_law(points)


def test_only_operations_that_end_while_all_clients_run_are_counted():
    acts = {act: partial(eventlet.sleep, spent) for act, spent in (("write", 0.03), ("read", 0.01))}
    durations = run_clients([acts] * 3, 0.2)
    assert 20 <= len([*durations["write"], *durations["read"]]) <= 3 * 20
    assert 0.01 <= min(durations["read"]) < 0.03 <= min(durations["write"])


def test_a_load_is_split_into_nearly_even_shares():
    assert [sorted(int(copies) for _, copies in divide_replicas(load)) for load in (5, 500)] == [
        [1, 1, 1, 2],
        [125] * 4,
    ]


def test_only_selects_sections_and_keeps_their_default_order():
    assert _parser().parse_args(["bench", "--only", "watchers,quorum"]).only == ("quorum", "watchers")
    assert _parser().parse_args(["bench"]).only == tuple(SECTIONS)


@pytest.mark.parametrize("option", ["--svg", "--into"])
def test_missing_matplotlib_is_reported_before_measuring(option, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("proof.bench.find_spec", lambda name: None)
    with pytest.raises(SystemExit) as raised:
        _parser().parse_args(["bench", option, str(tmp_path / "new")])
    stderr = capsys.readouterr().err
    assert raised.value.code == 2
    assert f"the chart needs matplotlib: {quoted(python_command())} -m pip install matplotlib" in stderr
    assert stderr.count("\n") == 1


def report():
    """Return a sample report with two costs, one figure and one growth."""
    measurements = BenchmarkResults(5, {"cores": 2, "system": "<&>"})
    growth = Series("a write", tuple(power(1.0)))
    measurements.take([
        OperationLatency("a write", 3.0, 2.0, 1.5, 1.0, "no <copy> & no check"),
        OperationLatency("a read", 4.0, 2.0, 1.5),
        Measurement("idle", 0.5, "%", 1),
        ScalingResult("Replicas", "replicas", "milliseconds", (growth,), "the order."),
    ])  # fmt: skip
    return measurements


def test_the_table_has_ratio_target_notes_and_exponents(expected):
    expected("proof/bench_table.txt", report().as_text())


def test_the_table_shows_a_label_and_the_json_keeps_the_released_name():
    results = BenchmarkResults(5, {})
    results.take([ScalingResult("Replicas", "replicas", "ms", (Series("its floor", tuple(power(1.0))),), "")])
    assert "floor" not in results.as_text()
    assert json.loads(results.as_json())["growth"][0]["series"][0]["of"] == "its floor"


# --- a machine that is too busy ---------------------------------------------------------------------------


def test_an_upload_in_doubt_is_reported_and_retried_a_few_times(monkeypatch, capsys):
    monkeypatch.setattr(cluster, "_RETRY_PAUSE_S", 0.0)
    busy = Mock(upload_to_done=Mock(side_effect=[*[InDoubt("answered 504")] * 2, 0.5, *[InDoubt("504")] * 3]))
    assert BenchmarkCluster.upload_with_retries(busy, b"") == 0.5
    assert capsys.readouterr().err.count("answered 504") == 2
    with pytest.raises(InDoubt, match="504"):
        BenchmarkCluster.upload_with_retries(busy, b"")


@pytest.mark.parametrize("trouble", [InDoubt("no answer"), ConnectionRefusedError("refused"), Empty("?")])
def test_a_failed_section_is_skipped_but_a_programming_error_is_raised(trouble):
    report = BenchmarkResults(3, {})
    _section("pictures", Mock(side_effect=trouble), report)
    _section("tasks", lambda: [Measurement("a task", 1.0, "x", 1.5)], report)
    assert [figure.what for figure in report.figures] == ["a task"]
    assert f"pictures: {trouble}" in report.as_text()
    with pytest.raises(ZeroDivisionError):
        _section("pictures", Mock(side_effect=ZeroDivisionError), report)


def test_ctrl_c_prints_the_partial_results(monkeypatch, capsys):
    monkeypatch.setattr(run, "zk", Mock())
    sections = {"quorum": lambda *_: report().rows, "clients": Mock(side_effect=KeyboardInterrupt)}
    monkeypatch.setattr(run, "_PROTOCOLS", sections)
    with pytest.raises(KeyboardInterrupt):
        run.measure("", _parser().parse_args(["bench", "--only", "quorum,clients"]))
    assert re.search(r"\na write .*interrupted", capsys.readouterr().out, re.DOTALL)


def test_the_upload_rate_is_the_rate_at_which_jobs_finish(monkeypatch):
    two_a_second = [worker_speed.UploadTimes(0.0, 0.1, number / 2) for number in range(1, 31)]
    monkeypatch.setattr(
        worker_speed, "_upload_concurrently", lambda cluster, clients, seconds: two_a_second[:clients]
    )
    monkeypatch.setattr(worker_speed, "_upload_and_baseline_ms", lambda *_: (2.0, 1.0))
    growth = worker_speed.small_uploads(None, Effort(60))[-1]
    assert [point.per_s for point in growth.series[0].points] == [2, 2, 2]


def test_fewer_samples_reduce_repeats_and_loads_but_not_to_zero():
    assert Effort(60).times(25) == 25
    assert Effort(200).times(25) == 25
    assert Effort(12).times(25) == 5
    assert Effort(1).times(25) == 1
    assert Effort(20).loads(SIZES) == SIZES
    assert Effort(19).loads(SIZES) == SIZES[:3]
