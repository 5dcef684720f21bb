"""These tests check that the benchmark chart is one self-contained SVG with every series and label."""

import re
from dataclasses import replace
from importlib import import_module
from xml.etree import ElementTree

import pytest

from proof.bench.results import BenchmarkResults
from proof.bench.sampling import Point, Series
from tests.proof.bench.test_bench_scaling import report

SVG = "{http://www.w3.org/2000/svg}"


def chart():
    """Import the chart module late, because matplotlib would take a tenth of the test collection time."""
    pytest.importorskip("matplotlib", reason="the chart needs matplotlib, of requirements-dev.txt")
    return import_module("proof.bench.chart")


def drawn(measurements):
    return ElementTree.fromstring(chart().as_svg(measurements))


def words(measurements):
    """Return all text labels of the chart."""
    return {node.text or "" for node in drawn(measurements).iter(f"{SVG}text")}


def test_every_operation_is_shown_with_its_ratio():
    measurements = report()
    labels = words(measurements)
    for row in measurements.rows:
        assert row.operation in labels
        assert any(text.startswith(f"{row.ratio:.2f} (1.5)") for text in labels)
    assert {"correct version", "baseline", "naive version"} <= labels


@pytest.mark.slow
def test_every_growth_has_title_units_exponents_and_its_loads():
    labels = words(report())
    for growth in report().growths:
        assert {growth.title, growth.load, growth.value} <= labels
        assert {f"{series.of}: exponent {series.fit.exponent:.2f}" for series in growth.series} <= labels
        assert {str(point.load) for point in growth.series[0].points} <= labels


def with_another(values):
    """Return the sample report with a second series in its growth plot."""
    measurements, line = report(), Series("another", tuple(map(Point, (3, 17, 51), values, strict=False)))
    measurements.growths = [replace(growth, series=(*growth.series, line)) for growth in measurements.growths]
    return measurements


@pytest.mark.slow
def test_every_series_has_a_mark_for_each_point():
    def marks(measurements):
        """Count the markers in the second series' colour."""
        return sum(
            "#d55e00" in node.attrib.get("style", "") for node in drawn(measurements).iter(f"{SVG}use")
        )

    assert marks(with_another((1, 2, 3))) - marks(report()) == 3 + 1  # the last one is the legend's


@pytest.mark.slow
def test_an_axis_spans_a_decade_so_that_small_changes_look_flat():
    measurements = with_another((9, 10, 9))
    measurements.growths = [replace(growth, series=growth.series[1:]) for growth in measurements.growths]
    assert {"5", "10", "20"} <= words(measurements)


@pytest.fixture(scope="module")
def svg():
    return chart().as_svg(report())


def test_the_chart_refers_to_no_other_file(svg):
    assert all(place.startswith("#") for place in re.findall(r"(?:href=\"|url\()([^\")]+)", svg))
    assert not re.search(r"<script|<image|@import", svg)


def test_the_chart_has_its_own_background(svg):
    assert "fill: #ffffff" in svg.partition("<text")[0]


@pytest.mark.slow
def test_names_are_escaped_and_dollar_signs_start_no_formula():
    measurements = report()
    measurements.machine["price"] = "$1 $2"
    assert any("system <&>, price $1 $2" in text for text in words(measurements))


@pytest.mark.slow
def test_the_same_measurements_give_the_same_file(svg):
    assert chart().as_svg(report()) == svg


@pytest.mark.slow
def test_an_empty_report_gives_a_chart_with_its_caption():
    assert any("5 samples" in text for text in words(BenchmarkResults(5, {})))
