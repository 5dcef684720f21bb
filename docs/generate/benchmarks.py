"""This module copies the results of ``make bench`` into the tables of docs/reference/benchmarks.md.

Run it as ``python -m docs.generate.benchmarks``, after a complete run on an idle machine. The scripts
and the fixture have their own tables, which a run of only that section refreshes too. The page has only the
figures by which a user would choose or size the product.
"""

import json
import sys
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from app.project.folders import TOP
from proof.bench.results import label

PAGE, REPORT = TOP / "docs" / "reference" / "benchmarks.md", TOP / "bench-results" / "bench.json"
# The page shows the workers' measurements whose names begin with these words.
_WORKER_FIGURES = (
    "1 MP image: upload",
    "75 MP image",
    "30 photos",
    "time per task",
    "idle: CPU",
    "failover time",
    "SIGKILL to",
)
_HEADINGS = "Measurement | Result | Target"
_UNITS = {"x": "times"}


def _table(report: Mapping[str, Any]) -> str:
    """Return the page's main table for a JSON report, or "" if the report has no result for it."""
    return _markdown(_rows(report), report["machine"])


def _scripts_table(report: Mapping[str, Any]) -> str:
    """Return the table of the scripts, or "" if the report lacks that section."""
    rows = [
        (
            f"`{cost['script']}`",
            f"{_amount(cost['elapsed_ratio'], 'x')} ({cost['elapsed_s']:.2f} s)",
            f"{_amount(cost['processor_ratio'], 'x')} ({cost['processor_s']:.2f} s)",
        )
        for cost in report.get("scripts", ())
    ]
    return _markdown(rows, report["machine"], "Script | Time | CPU time")


def _fixture_table(report: Mapping[str, Any]) -> str:
    """Return the table of the fixture, or "" if the report lacks that section."""
    return _markdown(_measurement_rows(report.get("fixture", ())), report["machine"])


def _markdown(
    cells: Iterable[tuple[str, str, str]], machine: Mapping[str, Any], headings: str = _HEADINGS
) -> str:
    """Return a Markdown table, followed by a sentence about the machine. Without rows, return ""."""
    rows = "".join(f"| {' | '.join(row)} |\n" for row in cells)
    if not rows:
        return ""
    return (
        f"| {headings} |\n|---|--:|--:|\n{rows}\n"
        f"The machine had {machine['cores']} cores, {machine['system']} and Python {machine['Python']}.\n"
    )


def _rows(report: Mapping[str, Any]) -> Iterator[tuple[str, str, str]]:
    for row in report["rows"]:
        what = f"{label(row['operation'])} ({row['ours_ms']:.1f} ms), relative to its baseline"
        yield what, _result(row["ratio"], "x", over=row["over"]), _amount(row["target"], "x")
    yield from _measurement_rows(one for one in report["worker"] if one["what"].startswith(_WORKER_FIGURES))


def _measurement_rows(figures: Iterable[Mapping[str, Any]]) -> Iterator[tuple[str, str, str]]:
    for figure in figures:
        result = _result(figure["value"], figure["unit"], over=figure["over"])
        yield figure["what"], result, _amount(figure["target"], figure["unit"])


def _result(value: float, unit: str, *, over: bool) -> str:
    return _amount(value, unit) + (", **over**" if over else "")


def _amount(value: float, unit: str) -> str:
    return f"{round(value, 2):g} {_UNITS.get(unit, unit)}".rstrip()


def _fills_main_table(report: Mapping[str, Any]) -> bool:
    """Return whether the report is that of a whole run. A partial run can lack some rows of the workers."""
    return all(report[part] for part in ("rows", "trace", "growth", "worker", "replay", "scenarios"))


def _with_tables(page: str, report: Mapping[str, Any]) -> str:
    """Return the page with each table replaced for which the report has results of every kind."""
    tables = {
        "bench.json": _table(report) if _fills_main_table(report) else "",
        "bench.json: scripts": _scripts_table(report),
        "bench.json: fixture": _fixture_table(report),
    }
    for marker, table in tables.items():
        if table:
            before, opening, rest = page.partition(f"<!-- {marker} -->\n")
            page = before + opening + table + rest[rest.index("<!-- end -->") :]
    return page


def main() -> None:
    """Rewrite the tables, or exit with a message if there is no complete report."""
    if not REPORT.is_file():
        sys.exit(f"{REPORT} does not exist: run `make bench` first")
    report = json.loads(REPORT.read_text(encoding="utf-8"))
    if report["left_out"]:
        sys.exit(f"the report is incomplete ({report['left_out'][0]}): run `make bench` again")
    PAGE.write_text(_with_tables(PAGE.read_text(encoding="utf-8"), report), encoding="utf-8")
    if not _fills_main_table(report):
        sys.stderr.write("the main table is unchanged: it needs a run of `make bench` without --only\n")


if __name__ == "__main__":
    main()
