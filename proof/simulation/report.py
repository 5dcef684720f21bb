"""What came of many runs, and what is left of one that broke something, made as small as it still breaks.

Each try is a run of its own, and counts if it breaks the same promise (the way of delta debugging: Zeller &
Hildebrandt, IEEE TSE 2002). Whatever is taken away changes the rest, so the smallest found is not the
smallest there is.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from app import place
from app.checker.history import HistoryError
from app.checker.parsing import read_history
from app.checker.timeline import Chapter, page
from app.checker.verdict import Verdict
from proof.simulation.simulated_stage import Played, Script


@dataclass
class Tally:
    """All runs of one world."""

    world: str
    seeds: int = 0
    seconds: float = 0.0  # of processor time, of all processes that played it
    simulated_s: float = 0.0
    endings: Counter[str] = field(default_factory=Counter)
    refusals: Counter[str] = field(default_factory=Counter)
    faults: Counter[str] = field(default_factory=Counter)
    broken: Played | None = None  # the first that broke something, shrunk
    doubtful: list[Played] = field(default_factory=list)  # those that came to no end

    def add(self, played: Played, seconds: float) -> None:
        self.seeds += 1
        self.seconds += seconds
        self.simulated_s += played.simulated_s
        self.endings += played.endings
        self.refusals += played.refusals
        self.faults += played.faults
        if played.outcome == "violated":
            self.broken = self.broken or played
        elif played.outcome == "in doubt":
            self.doubtful.append(played)

    @property
    def operations(self) -> int:
        return sum(self.endings.values())


_HEADINGS = ("ok", "refused", "unknown", "simulated")


def lines(tallies: list[Tally]) -> Iterator[str]:
    """The table: a line for each world, then why operations were refused, and the faults."""
    yield f"{'world':10}{'seeds':>8}{'operations':>12}" + "{:>10}{:>10}{:>10}{:>12}".format(*_HEADINGS)
    for one in tallies:
        ended = "".join(f"{one.endings[word]:10,}" for word in ("ok", "refused", "unknown"))
        yield f"{one.world:10}{one.seeds:8,}{one.operations:12,}{ended}{one.simulated_s / 3600:10.1f} h"
    for one in tallies:
        if one.refusals:
            yield f"{one.world} refused: {_counts(one.refusals)}"
    yield f"faults: {_counts(sum((one.faults for one in tallies), Counter[str]())) or 'none'}"


def _counts(of: Counter[str]) -> str:
    """An error's name in words, TooFewReplicas as "too few replicas"; of one without a name "other"."""
    words = {kind: re.sub("(?<=[a-z])(?=[A-Z])", " ", kind).lower() for kind in of} | {"Refused": "other"}
    return ", ".join(f"{of[kind]:,} {words[kind]}" for kind in sorted(of))


def as_json(tallies: list[Tally], said: Verdict) -> dict[str, Any]:
    """The same for a program; ``judge`` and ``again``: of the first run that broke something."""
    broken = next((one.broken for one in tallies if one.broken is not None), None)
    worlds = {
        one.world: {
            "seeds": one.seeds, "operations": one.operations, "endings": dict(one.endings),
            "refusals": dict(one.refusals), "faults": dict(one.faults),
            "simulated_s": round(one.simulated_s, 3),
        }
        for one in tallies
    }  # fmt: skip
    return {
        "verdict": said.outcome, "sentence": said.sentence, "judge": broken.judge if broken else None,
        "again": command(broken.script) if broken else None, "worlds": worlds,
    }  # fmt: skip


def verdict(tallies: list[Tally]) -> Verdict:
    """Of all worlds; a violation first, then what came to no end."""
    for one in tallies:
        if one.broken is not None:
            seed = f"{one.world}, seed {one.broken.script.seed}"
            return Verdict("violated", f"{one.broken.judge}: {one.broken.verdict.sentence} ({seed})")
    doubtful = [played for one in tallies for played in one.doubtful]
    if doubtful:
        return Verdict("in doubt", f"{len(doubtful)} runs, the first: {doubtful[0].verdict.sentence}")
    seeds, operations = sum(one.seeds for one in tallies), sum(one.operations for one in tallies)
    hours = sum(one.simulated_s for one in tallies) / 3600
    faults = sum(sum(one.faults.values()) for one in tallies)
    if not seeds:
        return Verdict("in doubt", "no seed finished in the time allowed: raise --seconds, or use --seeds")
    if not operations:
        return Verdict("in doubt", "nothing was done, so nothing was shown")
    what = f"{operations:,} operations, {faults:,} faults, {hours:.1f} simulated hours"
    return Verdict("held", f"no promise was broken in {seeds:,} seeds ({what})")


def command(script: Script) -> str:
    """What repeats a run, byte for byte."""
    given = f"--world {script.world} --seed {script.seed}"
    for name, value in (("clients", script.clients), ("operations", script.operations)):
        given += "" if value is None else f" --{name} {value}"
    if script.faults is not None:
        given += f" --faults {','.join(map(str, script.faults)) or 'none'}"
    return place.command("simulate", given)


def keep(played: Played, folder: Path) -> Path:
    """Its history, as any checker can read it; returns the file."""
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / f"{played.script.world}-{played.script.seed}.jsonl"
    path.write_text("".join(f"{line}\n" for line in played.history), encoding="utf-8")
    return path


def draw(played: Played, path: Path) -> None:
    """Its timeline, a page for a browser."""
    title = f"{played.script.world}, seed {played.script.seed}"
    try:
        chapter = Chapter(played.script.world, read_history(played.history), played.verdict, played.judge)
        text = page(title, [chapter])
    except HistoryError as error:
        text = f"<!doctype html><title>{title}</title><p>Not drawn: {error}"
    path.write_text(text, encoding="utf-8")


# What it may take, in seconds: for most it is enough, and a person waits.
_SHRINKING_S = 45.0


def shrunk(found: Played, play: Callable[[Script], Played], now_s: Callable[[], float]) -> Played:
    """The smallest run found within so many seconds by that clock."""
    until_s = now_s() + _SHRINKING_S
    while True:
        for script in _smaller(found):
            if now_s() > until_s:
                return found
            tried = play(script)
            if tried.outcome == "violated" and tried.judge == found.judge:
                found = tried
                break
        else:
            return found


def _smaller(found: Played) -> Iterator[Script]:
    """Scripts with less in them, those with much less first."""
    script, done = found.script, sum(found.endings.values())
    for operations in _fewer(min(done, script.operations or done)):
        yield replace(script, operations=operations)
    if script.faults is None or script.faults:
        yield replace(script, faults=[])
    for faults in _parts(found.struck):
        yield replace(script, faults=faults)
    for clients in range(1, found.clients):
        yield replace(script, clients=clients)


def _fewer(count: int) -> Iterator[int]:
    for share in (2, 4, 8):
        if count // share:
            yield count - count // share if share > 2 else count // 2
    if count > 1:
        yield count - 1


def _parts(faults: Sequence[int]) -> Iterator[list[int]]:
    """Without a half, a quarter, ... one; each part in turn."""
    size = len(faults)
    while size > 1:
        size = (size + 1) // 2
        for start in range(0, len(faults), size):
            yield [*faults[:start], *faults[start + size :]]
