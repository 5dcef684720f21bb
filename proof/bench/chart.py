"""This module draws the benchmark results on logarithmic scales: operations first, then scaling curves."""

import io
import math
from collections.abc import Sequence
from itertools import zip_longest
from typing import Any

import matplotlib as mpl
from cycler import cycler
from matplotlib.axes import Axes
from matplotlib.axis import Axis
from matplotlib.figure import Figure
from matplotlib.ticker import LogLocator, NullLocator

from proof.bench.results import BenchmarkResults, label
from proof.bench.sampling import OperationLatency, ScalingResult

TITLE = "Latency against raw ZooKeeper calls, and scaling"
_COLUMNS = 3
# Lines differ in marker, dashes and brightness, so that they can be told apart without colour. The colours
# are Okabe & Ito's palette for colour-blind readers.
_STYLE: dict[Any, Any] = {
    "axes.prop_cycle": cycler(color=("#1a1a1a", "#d55e00", "#0072b2", "#009e73"))
    + cycler(marker=("o", "D", "x", "s"))
    + cycler(linestyle=("-", "--", ":", "-.")),
    "axes.titleweight": "bold",
    "axes.grid": True,
    "grid.color": "#dddddd",
    "legend.fontsize": "small",
    "text.parse_math": False,
    "svg.fonttype": "none",  # text stays text
    "svg.hashsalt": "bench",  # the same results give the same file
}


def as_svg(report: BenchmarkResults) -> str:
    """Return the chart as a self-contained SVG. It has its own background, so it is legible on dark pages."""
    lines = [report.growths[begin : begin + _COLUMNS] for begin in range(0, len(report.growths), _COLUMNS)]
    heights = [*([0.8 + 0.28 * len(report.rows)] if report.rows else []), *[3.2] * len(lines)] or [1.0]
    about = ", ".join(f"{name} {value}" for name, value in report.machine.items())
    with mpl.rc_context(_STYLE):
        figure = Figure(figsize=(13, 0.6 + sum(heights)), layout="constrained")
        figure.suptitle(f"{TITLE}\nmedians of {report.samples} samples; {about}")
        parts = iter(figure.subfigures(len(heights), 1, squeeze=False, height_ratios=heights).flat)
        if report.rows:
            _operations(next(parts).subplots(), report.rows)
        for line in lines:
            for axes, growth in zip_longest(next(parts).subplots(1, _COLUMNS), line):
                _panel(axes, growth) if growth is not None else axes.remove()
        written = io.StringIO()
        figure.savefig(written, format="svg", metadata={"Date": None, "Title": TITLE})
    return written.getvalue()


def _operations(axes: Axes, rows: Sequence[OperationLatency]) -> None:
    """Draw a row for each operation, with a mark for each of its times and the ratio on the right."""
    lines = range(len(rows))
    axes.plot([row.ours_ms for row in rows], lines, linestyle="none", label="correct version")
    axes.plot([row.floor_ms for row in rows], lines, linestyle="none", label="baseline")
    naive = [math.nan if row.notes_ms is None else row.notes_ms for row in rows]
    axes.plot(naive, lines, linestyle="none", label="naive version")
    axes.set(title="Operations", xlabel="median latency (ms)", xscale="log")
    axes.set_yticks(lines, [label(row.operation) for row in rows])
    axes.invert_yaxis()
    ratios = axes.secondary_yaxis("right")
    over = [f"{row.ratio:.2f} ({row.target:g}){'  over' if row.over else ''}" for row in rows]
    ratios.set_yticks(lines, over)
    ratios.set_ylabel("ratio (target)")
    _few_ticks(axes.xaxis)
    axes.legend()


def _panel(axes: Axes, growth: ScalingResult) -> None:
    """Draw one scaling measurement, with the exponent of each series in the legend."""
    for series in growth.series:
        loads, values = zip(*((point.load, point.value) for point in series.points), strict=True)
        axes.plot(loads, values, label=f"{label(series.of)}: exponent {series.fit.exponent:.2f}")
    axes.set(title=label(growth.title), xlabel=growth.load, ylabel=growth.value, xscale="log", yscale="log")
    low, high = axes.get_ylim()
    widen = max(1.0, math.sqrt(10 * low / high))  # show at least a decade, so that small changes look flat
    axes.set_ylim(low / widen, high * widen)
    _few_ticks(axes.yaxis)
    axes.set_xticks([point.load for point in growth.series[0].points], minor=False)
    axes.xaxis.set_major_formatter("{x:,.0f}")
    axes.xaxis.set_minor_locator(NullLocator())
    axes.legend()


def _few_ticks(axis: Axis) -> None:
    """Put ticks at 1, 2 and 5 in each decade, and label them with plain numbers."""
    axis.set_major_locator(LogLocator(subs=(1, 2, 5)))
    axis.set_minor_locator(NullLocator())
    axis.set_major_formatter("{x:g}")
