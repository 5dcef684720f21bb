"""Mutants, tried: for each a copy of the tree, the patch, and the simulation of its world within a limit."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from threading import Event, Thread
from typing import Literal

from app.checker.verdict import Verdict
from app.checker.wording import counted
from app.errors import BadSettingError
from app.system import REPEATABLE, python_path
from proof.mutants import FOLDER, TOP, Mutant, apply, catalogue, copy_of_the_tree

CONTROL = "as it is"
# Where the histories of the code as it is are left.
WHOLE = "whole"
# Where a simulation leaves the history and the timeline of a run that broke something.
RESULTS = "simulate-results"
# What a simulation is made of.
_PARTS = ("app", "lab", "proof", "docs/examples")
# How many times as long as its processor time a simulation may last, on a machine with much else to do; and
# beyond that, in seconds, for the seeds that it is at when its time is over.
_BUSY, _GRACE_S = 20, 300.0
_PROGRESS_S = 10.0

Ending = Literal["convicted", "survived", "undecided", "crashed", "timeout"]
_ENDINGS: dict[int, Ending] = {0: "survived", 1: "convicted", 4: "undecided"}


@dataclass(frozen=True, slots=True)
class Trial:
    """How it ended."""

    mutant: Mutant
    ending: Ending  # ``undecided``: a run broke off, so it shows nothing; the others show no violation
    seconds: float  # of processor time, so that a busy machine doesn't count; Python's start included
    seeds: int = 0  # until the verdict, as the operations
    operations: int = 0
    judge: str = ""  # the promise that was broken
    sentence: str = ""  # what the judge said, or the last words of a crash

    @property
    def as_it_should_be(self) -> bool:
        return self.ending == ("survived" if self.mutant.name == CONTROL else "convicted")


def simulated(
    mutant: Mutant, den: Path, seconds: float, first: int, *, seeds: int | None = None, shrink: bool = False
) -> Trial:
    """Simulate its world by the code in ``den``, where the change is made already.

    With ``seeds`` so many of them, which take about so many seconds.
    """
    command = [sys.executable, "-m", "proof", "simulate", "--json", "--world", mutant.world]
    command += [] if shrink else ["--no-shrink"]
    command += ["--seeds", str(seeds)] if seeds else []
    command += ["--export", WHOLE] if mutant.name == CONTROL else []
    began = _spent_s()
    try:
        done = subprocess.run(  # its runs end with it, however it ends
            [*command, "--cpu", "--seconds", f"{seconds:g}", "--from", str(first)],
            cwd=den, env={**os.environ, **REPEATABLE, "PYTHONPATH": python_path(den)}, check=False,
            capture_output=True, encoding="utf-8", errors="replace", timeout=_BUSY * seconds + _GRACE_S,
        )  # fmt: skip
    except subprocess.TimeoutExpired:
        return Trial(mutant, "timeout", _spent_s() - began)
    return judged(mutant, done.returncode, done.stdout, done.stderr, _spent_s() - began)


def _spent_s() -> float:
    """Processor time of all that this process has started, and that has ended."""
    spent = os.times()
    return spent.children_user + spent.children_system


def judged(mutant: Mutant, status: int, out: str, err: str, seconds: float) -> Trial:
    """What a simulation's status and its words mean."""
    try:
        told = json.loads(out.strip().rpartition("\n")[2])  # the changed code may print before
    except ValueError:
        last = (err.strip().splitlines() or [f"status {status}, without a word"])[-1]
        return Trial(mutant, "crashed", seconds, sentence=last)
    world = told["worlds"][mutant.world]
    ending = _ENDINGS.get(status, "crashed")
    judge = told["judge"] or ""
    return Trial(mutant, ending, seconds, world["seeds"], world["operations"], judge, told["sentence"])


def chosen(names: Sequence[str] | None) -> list[Mutant]:
    """The mutants of these names, or of these worlds, each world's unchanged code first.

    Raises BadSettingError.
    """
    known = catalogue()
    strange = {*(names or ())} - {name for one in known for name in _names(one)}
    if strange:
        raise BadSettingError(f"there is no mutant {min(strange)!r}: {FOLDER} has them all")
    wanted = [one for one in known if not names or _names(one) & {*names}]
    # A world's code as it is: with the same seeds and the same judges nothing may be found. An empty patch.
    worlds = {one.world for one in wanted}
    controls = [Mutant(CONTROL, world, "Nothing is changed.", Path(os.devnull)) for world in worlds]
    return sorted([*controls, *wanted], key=lambda one: one.world)


def _names(mutant: Mutant) -> set[str]:
    return {mutant.name, mutant.world, f"{mutant.world}/{mutant.name}"}


@contextmanager
def progress(label: str, seconds: float, every_s: float = _PROGRESS_S) -> Iterator[None]:
    """Report on standard error that a trial has started, and then regularly that it is still running.

    Args:
        label: Names the trial.
        seconds: The trial's limit, in processor time for each core.
        every_s: The elapsed time between two reports.
    """
    finished, started_s = Event(), time.monotonic()

    def report() -> None:
        while not finished.wait(every_s):
            elapsed_s = time.monotonic() - started_s
            print(f"power: {label}: still running after {elapsed_s:.0f} s", file=sys.stderr, flush=True)

    print(f"power: {label}: up to {seconds:g} s of processor time per core", file=sys.stderr, flush=True)
    reporter = Thread(target=report, daemon=True)
    reporter.start()
    try:
        yield
    finally:
        finished.set()
        reporter.join()


def all_of(mutants: Sequence[Mutant], seconds: float, first: int, histories: Path | None) -> list[Trial]:
    """One after the other, since each keeps all cores busy; each is told of as it ends.

    ``histories``: a folder for them. Raises DoesNotApply.
    """
    trials = []
    for number, mutant in enumerate(mutants, 1):
        label = f"trial {number} of {len(mutants)}, {mutant.world}/{mutant.name}"
        with progress(label, seconds), tempfile.TemporaryDirectory(prefix="power-") as den:
            apply(mutant.patch, copy_of_the_tree(Path(den), _PARTS))
            trials.append(simulated(mutant, Path(den), seconds, first))
            if histories is not None:
                export(trials[-1], Path(den), histories)
        tell(trials[-1])
    return trials


def export(trial: Trial, den: Path, to: Path) -> None:
    """Keep what a trial has left in ``den``: the code's own histories, and the one that convicts a mutant.

    A line of ``verdicts.jsonl`` says what the judge said of that one.
    """
    for history in (den / WHOLE).glob("*.jsonl"):
        (to / "whole").mkdir(parents=True, exist_ok=True)
        shutil.copy(history, to / "whole")
    for history in (den / RESULTS).glob("*.jsonl"):
        (to / "broken").mkdir(parents=True, exist_ok=True)
        name = f"{trial.mutant.name}-{history.name}"
        shutil.copy(history, to / "broken" / name)
        said = {"history": f"broken/{name}", "judge": trial.judge, "sentence": trial.sentence}
        with (to / "verdicts.jsonl").open("a", encoding="utf-8") as verdicts:
            verdicts.write(f"{json.dumps(said)}\n")


_PLACE = re.compile(r"(<!-- table: (?P<world>\w+) -->\n)(.*?)(<!-- end of table -->)", re.DOTALL)
# Rows of a table that the last row of a room can read.
_SCREENFUL = 25
_SEEDS = re.compile(r"\| ([\d,]+) \| [\d,]+ \| [\d.]+ \|")


def tell(trial: Trial) -> None:
    """One line, as soon as it is known."""
    name = f"{trial.mutant.world}/{trial.mutant.name}"
    mark = " " if trial.as_it_should_be else "!"
    size = f"{trial.seeds:5} seeds {trial.operations:7} operations {trial.seconds:5.1f} s"
    why = "" if trial.as_it_should_be else trial.sentence
    print(f"{mark} {name:48} {trial.ending:9} {size}  {trial.judge or why}", flush=True)


def into(page: str, trials: Sequence[Trial], seconds: float) -> str:
    """``page`` with the table of each world that was tried, in its place."""

    def current(place: re.Match[str]) -> str:
        tried = [one for one in trials if one.mutant.world == place["world"]]
        return place[1] + ("\n".join([*as_markdown(tried, seconds), ""]) if tried else place[3]) + place[4]

    return _PLACE.sub(current, page)


def worth(seeds: Mapping[str, int]) -> str:
    """What so many seeds of each world say of a protocol: how many of its mutants they convict."""
    shares = []
    for place in _PLACE.finditer((TOP / "proof" / "power.md").read_text(encoding="utf-8")):
        needed = [int(number.replace(",", "")) for number in _SEEDS.findall(place[3])]
        if given := seeds.get(place["world"]):
            shares.append(f"{place['world']} {sum(one <= given for one in needed)} of {len(needed)}")
    return f"wrong protocols that so many seeds convict: {', '.join(shares) or 'not known'}"


def as_markdown(trials: Sequence[Trial], seconds: float) -> Iterator[str]:
    """Of one world."""
    for trial in trials:
        if trial.mutant.name == CONTROL:
            held = "held" if trial.as_it_should_be else f"**{trial.ending}**"
            size = f"{counted(trial.seeds, 'seed')}, {counted(trial.operations, 'operation')}, {seconds:g} s"
            yield f"The code as it is: {held} ({size}).\n"
    rows = [_row(one) for one in trials if one.mutant.name != CONTROL]
    for begin in range(0, max(1, len(rows)), _SCREENFUL):
        head = "| what it makes untrue | mutant | seeds | operations | seconds | judge |"
        yield f"\n{head}" if begin else head
        yield "|---|---|--:|--:|--:|---|"
        yield from rows[begin : begin + _SCREENFUL]


def _row(trial: Trial) -> str:
    mutant = trial.mutant
    link = f"[{mutant.name}](../{mutant.patch.relative_to(TOP).as_posix()})"
    judge = trial.judge if trial.as_it_should_be else f"**{trial.ending}** {trial.judge}"
    size = f"{trial.seeds:,} | {trial.operations:,} | {trial.seconds:.1f}"
    return f"| {mutant.sentence} | {link} | {size} | {judge} |"


def verdict(trials: Sequence[Trial]) -> Verdict:
    """Held if every mutant was convicted by a judge, and nothing was found in the code as it is."""
    wrong = [one for one in trials if not one.as_it_should_be]
    controls = [one for one in trials if one.mutant.name == CONTROL]
    mutants = len(trials) - len(controls)
    if wrong:
        names = ", ".join(f"{one.mutant.world}/{one.mutant.name} {one.ending}" for one in wrong)
        return Verdict("violated", f"{len(wrong)} of {len(trials)} trials ended otherwise: {names}")
    slowest = max((one.seconds for one in trials if one not in controls), default=0.0)
    size = f"{counted(mutants, 'mutant')}, the slowest after {slowest:.0f} s"
    return Verdict("held", f"each was convicted by a judge ({size}), and the code as it is by none")
