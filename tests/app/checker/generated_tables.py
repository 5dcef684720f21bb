"""This module draws random tables as people type them, and knows the reading that their author means.

`python -m tests.app.checker.generated_tables 20000` prints each misread text, and counts the results.
"""

import random
import re
import sys
from collections import Counter
from dataclasses import dataclass
from functools import partial
from itertools import permutations
from unicodedata import east_asian_width

from app.checker.formats import read_recording
from app.checker.history import HistoryError

CLEAR_NAMES = ["P1,P2,P3", "Client A,Client B,Client C", "Thread 1,Thread 2,Thread 3", "进程1,进程2,进程3"]
NAMES = [
    *CLEAR_NAMES, "p1,p2,p3", "A,B,C", "Alice,Bob,Carol", "alice,bob,carol", "Txn 1,Txn 2,Txn 3", "T1,T2,T3",
    "P1 (leader),P2 (backup),P3 (backup)", "t1,t2,t3", "1,2,3", "node-a,node-b,node-c", "甲,乙,丙",
    "Primary,Backup,Client", "Ｐ１,Ｐ２,Ｐ３", "클라이언트1,클라이언트2,클라이언트3",
]  # fmt: skip
MOMENTS = [
    "{}", "t{}", "T{}", "t={}", "t_{}", "Step {}", "{}0ms", "{} s", "{}.", "{}:", "T{}:", "0.{}", "e{}",
    "10:0{}", "时刻{}", "",
]  # fmt: skip
CORNERS_ABOVE_MOMENTS = [
    "Time", "t", "Step", "", "Time (s)", "#", "No.", "时间", "Zeit", "Thời gian", "Tick", "Real time",
    "Time/Process", "**Time**", "Event", "Step #",
]  # fmt: skip
CORNERS_ABOVE_PROCESSES = ["Process", "Thread", "Client", "Transaction", "", "Who", "进程", "ID", "Time", "#"]
SPELLINGS = [
    ("W(x){}", "R(x){}"), ("write(x,{})", "read(x)={}"), ("Wx{}", "Rx{}"), ("W（x）{}", "R（x）{}"),
    ("W(变量){}", "R(变量){}"), ("x := {}", "r(x)->{}"),
]  # fmt: skip


def width(text):
    """Return how many columns a text fills in an editor."""
    return sum(2 if east_asian_width(character) in "WF" else 1 for character in text)


def markdown(rows):
    heading, *others = (f"| {' | '.join(row)} |" for row in rows)
    return "\n".join([heading, "|" + "---|" * len(rows[0]), *others])


def latex(rows):
    return "\n".join([r"\begin{tabular}{lll}", *(" & ".join(row) + r" \\" for row in rows), r"\end{tabular}"])


def aligned(rows, fill, stop, gap):
    """Align the columns with the character `fill`, which advances to the next multiple of `stop`."""
    widths = [max(map(width, column)) + gap for column in zip(*rows, strict=True)]
    stops = [-(-own // stop) for own in widths]
    lines = (zip(row, stops, strict=True) for row in rows)
    return "\n".join(
        "".join(cell + fill * (n - width(cell) // stop) for cell, n in line).rstrip() for line in lines
    )


def ideographic(rows):
    return aligned([[cell + " " * (width(cell) % 2) for cell in row] for row in rows], "\u3000", 2, 2)


def spreadsheet(rows):
    return "\n".join(map("\t".join, rows))


def trimmed_spreadsheet(rows):
    return "\n".join(line.rstrip() for line in spreadsheet(rows).split("\n"))


with_spaces = partial(aligned, fill=" ", stop=1, gap=2)
FORMS = {
    "Markdown": markdown,
    "LaTeX": latex,
    "spaces": with_spaces,
    "single spaces": partial(aligned, fill=" ", stop=1, gap=1),
    "ideographic spaces": ideographic,
    "tabs of 4": partial(aligned, fill="\t", stop=4, gap=1),
    "tabs of 8": partial(aligned, fill="\t", stop=8, gap=1),
    "spreadsheet": spreadsheet,
    "trimmed spreadsheet": trimmed_spreadsheet,
}


@dataclass(frozen=True)
class Table:
    """A text and its meaning. The operation with the value i + 1 has the process and step `places[i]`."""

    text: str
    places: list[tuple[int, int]]

    def result(self):
        """Return "right", "refused", "no real time" or "misread"."""
        try:
            recording = read_recording(self.text)
        except HistoryError:
            return "refused"
        found = sorted(recording.history.operations, key=lambda operation: str(operation.value))
        if [operation.value for operation in found] != list(range(1, len(self.places) + 1)):
            return "misread"
        own = {(one.process, one.invoked_ns): (one.invoked_ns, one.ended_ns) for one in found}
        readings = [
            [times[one.process, one.invoked_ns] for one in found] for times in (own, *recording.other_times)
        ]
        pairs = list(permutations(range(len(found)), 2))
        together = [(a, b) for a, b in pairs if self.places[a][0] == self.places[b][0]]
        if together != [(a, b) for a, b in pairs if found[a].process == found[b].process]:
            return "misread"
        shown = pairs if recording.has_real_time else together
        meant = [self.places[a][1] < self.places[b][1] for a, b in shown]
        if meant not in ([spans[a][1] < spans[b][0] for a, b in shown] for spans in readings):
            return "misread"
        return "right" if recording.has_real_time else "no real time"


def _has_two_readings(names, moment, *, runs_downwards):
    """Return whether the text is also an ordinary history with lines and columns exchanged."""
    has_only_numbers = all(re.fullmatch(r"[tTe]?_?1:?", text) for text in (names[0], moment.format(1)))
    # "1: W(x)a" is the textbook's line for a process, and any title can stand above it.
    has_lines_of_processes = runs_downwards and moment.endswith(":") and names[0] != "P1"
    return has_only_numbers or has_lines_of_processes


def _places(chance, processes):
    order = [*range(processes), *chance.choices(range(processes), k=chance.randint(1, 2))]
    chance.shuffle(order)
    places = [(order[0], 0)]
    for process in order[1:]:
        step = places[-1][1]
        is_concurrent = step and (process, step) not in places and chance.random() < 0.2
        places.append((process, step if is_concurrent else step + 1))
    return places


def tables(seed, all_names=NAMES, forms=FORMS):
    """Yield tables that have only one plausible reading, without end."""
    chance = random.Random(seed)
    while True:
        names = chance.choice(all_names).split(",")[: chance.randint(2, 3)]
        places, spelling = _places(chance, len(names)), chance.choice(SPELLINGS)
        cells = {place: chance.choice(spelling).format(value) for value, place in enumerate(places, start=1)}
        layout, moment = chance.choice(["columns", "columns", "rows", "lines"]), chance.choice(MOMENTS)
        corner = chance.choice(CORNERS_ABOVE_MOMENTS if layout == "columns" else CORNERS_ABOVE_PROCESSES)
        moment = moment if layout == "columns" else moment.rstrip(":")  # a colon belongs at a line's start
        if layout != "lines" and _has_two_readings(names, moment, runs_downwards=layout == "columns"):
            continue
        rows = [[corner, *names]]
        for step in range(places[-1][1] + 1):
            rows.append([moment.format(step + 1), *(cells.get((at, step), "") for at in range(len(names)))])
        if layout != "columns":
            rows = list(zip(*rows, strict=True))
        if layout == "lines":
            colon = chance.choice([":", "：", ""])
            rows = [[name + colon, *operations] for name, *operations in rows[1:]]
        yield Table(forms[chance.choice(list(forms))](rows), places)


if __name__ == "__main__":
    results = Counter[str]()
    for _, table in zip(range(int(sys.argv[1])), tables(seed=19), strict=False):
        results[result := table.result()] += 1
        if result == "misread":
            sys.stdout.write(f"{table.text!r}\n")
    sys.stdout.write(f"{dict(results)}\n")
