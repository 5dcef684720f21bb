"""What came out: a table with its footnotes and witnesses; JSON; and pages with timelines."""

import textwrap
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from operator import attrgetter
from pathlib import Path
from typing import Any, TypeAlias

from jinja2 import Template

from app.checker.guarantees import GUARANTEES, Finding, Guarantee, judge_all
from app.checker.history import History
from app.checker.timeline import Chapter, page
from app.checker.verdict import Verdict
from app.checker.wording import counted
from proof.matrix.play import Measured

HEADS: dict[Guarantee, str] = {
    "linearizable": "linear.",
    "sequential": "sequent.",
    "real-time causal": "causal+clock",
    "causal": "causal",
    "monotonic reads": "mon. reads",
    "monotonic writes": "mon. writes",
    "read your writes": "own writes",
    "writes follow reads": "wr. f. reads",
    "eventually convergent": "converg.",
}
FAULTS = {"none": "no faults", "standard": "faults"}
_TITLE, _CELL = 36, 12
_WIDTH = _TITLE + len(HEADS) * (_CELL + 1)
_WRAPPER = textwrap.TextWrapper(_WIDTH, subsequent_indent="    ", break_long_words=False)

# Mechanism, faults, and the sentence that convicts: several guarantees may fall by one witness.
Place: TypeAlias = tuple[str, str, str]


def cell(row: Measured, guarantee: Guarantee, numbers: Mapping[Place, int]) -> str:
    """``held 412``, starred where theory forbids otherwise; ``violated`` with its witness's number."""
    finding = row.findings[guarantee]
    if finding.verdict == "violated":
        return f"VIOLATED {numbers[row.mechanism.name, row.faults, finding.sentence]}"
    if finding.verdict == "undecided":
        return "undecided" if finding.operations else "not asked"
    return f"held {finding.operations}{'*' if guarantee in row.mechanism.promised else ''}"


def numbered(rows: Sequence[Measured]) -> dict[Place, int]:
    """A number for each witness, row by row."""
    witnesses = dict.fromkeys(place for row in rows for place in convicting(row))
    return {place: number for number, place in enumerate(witnesses, 1)}


def convicting(row: Measured) -> dict[Place, list[Guarantee]]:
    """What each of a row's witnesses shows to be violated."""
    found: dict[Place, list[Guarantee]] = {}
    for guarantee in GUARANTEES:
        finding = row.findings[guarantee]
        if finding.verdict == "violated":
            place = row.mechanism.name, row.faults, finding.sentence
            found.setdefault(place, []).append(guarantee)
    return found


def as_text(rows: Sequence[Measured], seed: int) -> str:
    numbers = numbered(rows)
    return "\n".join([*_table(rows, numbers), "", *_footnotes(seed), "", *_witnesses(rows, numbers)])


def _table(rows: Sequence[Measured], numbers: Mapping[Place, int]) -> Iterator[str]:
    yield " " * _TITLE + " ".join(f"{head:{_CELL}}" for head in HEADS.values()).rstrip()
    for mechanism, its in groupby(rows, attrgetter("mechanism")):
        yield mechanism.title
        for row in its:
            label = f"  {FAULTS[row.faults]}, {len(row.history.operations)} operations"
            cells = " ".join(f"{cell(row, guarantee, numbers):{_CELL}}" for guarantee in GUARANTEES)
            yield f"{label:{_TITLE}}{cells}".rstrip()


def _footnotes(seed: int) -> Iterator[str]:
    yield "held N     not broken in any of the N operations that it was asked of: seen no more than that"
    yield "held N*    and theory forbids that it be broken by any history, as long as the code is right"
    yield "VIOLATED n  witness n, below"
    yield "causal+clock  real-time causal: causal, and by the clock no newer write comes before an older one"
    yield "not asked  no operation could have shown it; undecided: the history shows neither"
    yield f"faults: the standard ones, one after the other, the same for all rows (seed {seed})"


def _witnesses(rows: Sequence[Measured], numbers: Mapping[Place, int]) -> Iterator[str]:
    for row in rows:
        for place, guarantees in convicting(row).items():
            what = f"{row.mechanism.title}, {FAULTS[row.faults]}"
            yield from _WRAPPER.wrap(f"{numbers[place]:2}. {what}: not {', not '.join(guarantees)}")
            yield from _WRAPPER.wrap(f"    {place[2]}")


def as_json(rows: Sequence[Measured], seed: int) -> dict[str, Any]:
    return {
        "seed": seed,
        "rows": [
            {
                "mechanism": row.mechanism.name,
                "title": row.mechanism.title,
                "faults": row.faults,
                "operations": len(row.history.operations),
                "cells": {
                    guarantee: {**finding.cell(), "promised": guarantee in row.mechanism.promised}
                    for guarantee, finding in row.findings.items()
                },
            }
            for row in rows
        ],
    }


def verdict(rows: Sequence[Measured]) -> Verdict:
    """On what theory promises."""
    broken = [
        f"{row.mechanism.title} is not {guarantee}: {finding.sentence}"
        for row, guarantee, finding in _promised(rows, "violated")
    ]
    if broken:
        return Verdict("violated", "; ".join(broken))
    undecided = [
        f"{row.mechanism.title} ({guarantee})"
        for row, guarantee, finding in _promised(rows, "undecided")
        if finding.operations
    ]
    if undecided:
        return Verdict("in doubt", f"not decided: {', '.join(undecided)}")
    silent = [
        f"{row.mechanism.title}, {FAULTS[row.faults]}"
        for row in rows
        if row.mechanism.promised and not any(finding.operations for finding in row.findings.values())
    ]
    if silent:
        return Verdict("in doubt", f"nothing happened, so nothing was shown: {'; '.join(silent)}")
    operations = sum(len(row.history.operations) for row in rows)
    unasked = sum(not finding.operations for _, _, finding in _promised(rows, "undecided"))
    size = f"{operations:,} operations in all"
    if unasked:
        size += f", {counted(unasked, 'promised cell')} not asked"
    return Verdict("held", f"nothing broke what theory promises of it ({size})")


def _promised(rows: Sequence[Measured], outcome: str) -> Iterator[tuple[Measured, Guarantee, Finding]]:
    for row in rows:
        for guarantee, finding in row.findings.items():
            if guarantee in row.mechanism.promised and finding.verdict == outcome:
                yield row, guarantee, finding


# -- as pages: the table, and behind each violated cell the timeline that shows it --


def write(folder: Path, rows: Sequence[Measured], seed: int) -> Path:
    """Write the pages; returns the one to open. What else is in the folder stays."""
    folder.mkdir(parents=True, exist_ok=True)
    numbers = numbered(rows)
    for row in rows:
        for place, guarantees in convicting(row).items():
            (folder / f"{numbers[place]}.html").write_text(_timeline(row, guarantees), encoding="utf-8")
    template = Template(Path(__file__).with_name("table.html").read_text(encoding="utf-8"), autoescape=True)
    made = template.render(
        said=verdict(rows), guarantees=GUARANTEES, numbers=numbers, cell=cell, faults=FAULTS, seed=seed,
        mechanisms=[(mechanism, [*its]) for mechanism, its in groupby(rows, attrgetter("mechanism"))],
    )  # fmt: skip
    index = folder / "index.html"
    index.write_text(made, encoding="utf-8")
    return index


def _timeline(row: Measured, guarantees: Sequence[Guarantee]) -> str:
    """What these have in common: one witness. Its keys alone are shown, and their time is counted anew."""
    guilty = row.findings[guarantees[0]].indexes
    keys = {row.history.operations[index].key for index in guilty}
    mine = [operation for operation in row.history.operations if operation.key in keys]
    shown = History.of([*mine, *row.history.faults])
    finding = judge_all(shown, together=True)[guarantees[0]]
    witness = tuple(shown.operations[index] for index in finding.indexes)
    title = f"{row.mechanism.title}, {FAULTS[row.faults]}"
    judged = Verdict("violated", finding.sentence, witness)
    return page(title, [Chapter(title, shown, judged, ", ".join(guarantees))])
