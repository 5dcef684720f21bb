"""What a recorded history kept of each model: those of app.checker.models, and eventual convergence.

Where a model's definition stands there, so does what implies what; linearizable implies convergent too, if it
goes quiet. None of the arrows can be turned round. Linearizability is a matter of each key (Herlihy & Wing,
TOPLAS 1990, theorem 1), so keys that are linearizable are sequential together. Sequential, causal and
real-time causal are not, and are asked of all keys together if one wishes; the guarantees for one client are
asked of each key. A refused write did not happen; a read that returned nothing counts for nothing.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any, Literal, TypeAlias, get_args

from app.checker.history import INITIAL_WRITER, FaultEvent, History, Operation, answered_reads, effective
from app.checker.linearizability import not_linearizable
from app.checker.models import BUDGET, MODELS, Name, Versions, asked, broken, recorded_versions
from app.checker.register_history import RegisterHistory, one_at_a_time, sources_of, unwritten_reads
from app.checker.replicas import converged, monotonic_reads
from app.checker.verdict import Verdict, violated
from app.checker.wording import ONE_COPY, Wording, counted, quoted

QUIET_S = 1.0
__all__ = ["GUARANTEES", "Finding", "Guarantee", "converged", "judge_all", "judged", "monotonic_reads"]

Guarantee: TypeAlias = Literal[Name, "eventually convergent"]
GUARANTEES: tuple[Guarantee, ...] = get_args(Guarantee)
_FOR_ONE_CLIENT = tuple(name for name, model in MODELS.items() if len(model.pairs) == 1)
_FOR_A_STORE: tuple[Name, ...] = ("sequential", "real-time causal", "causal")
_QUICK_FIRST: tuple[Guarantee, ...] = (
    "eventually convergent", "linearizable", *_FOR_ONE_CLIENT, *_FOR_A_STORE
)  # fmt: skip

# What "held" says, and why nobody can tell where nothing was asked.
_SENTENCES: Mapping[Guarantee, tuple[str, str]] = {
    "linearizable": (ONE_COPY, "nothing happened"),
    "sequential": ("a single order explains every read", "nothing happened"),
    "real-time causal": (
        "every process saw causes before their effects, and writes as the clock has them",
        "nothing happened",
    ),
    "causal": ("every process saw causes before their effects", "nothing happened"),
    "eventually convergent": ("everybody ended with a last value", "nobody read"),
    "monotonic reads": ("no process went back to an older value", "no process read a key twice"),
    "monotonic writes": (
        "the writes of each process are in its order",
        "the order of a process's writes was not recorded",
    ),
    "read your writes": (
        "no process missed a write of its own",
        "no process read a key that it had written",
    ),
    "writes follow reads": (
        "each write comes after what its process had read",
        "the order of a write and of what its process had read was not recorded",
    ),
}


@dataclass(frozen=True, slots=True)
class Finding:
    """What a history says of one guarantee."""

    verdict: Literal["held", "violated", "undecided"]
    operations: int  # that it was asked of: "held" is not more than this
    sentence: str
    indexes: tuple[int, ...] = ()  # of the guilty operations in the history, for a timeline to mark

    def cell(self) -> dict[str, Any]:
        """As a table of findings in JSON has it."""
        witness = None if self.verdict == "held" else self.sentence
        return {
            "verdict": self.verdict,
            "operations": self.operations,
            "witness": witness,
            "indexes": list(self.indexes),
        }


def judge_all(
    history: History, *, together: bool = False, budget: int = BUDGET, quiet_s: float = QUIET_S
) -> dict[Guarantee, Finding]:
    """What a history says of every guarantee. HistoryError if it can't be judged.

    Args:
        history: with unique values, and processes that do one thing at a time.
        together: whether to ask of all keys together if they are sequential and causal. Neither is local.
        budget: steps of the search for one order of several keys, after which it's undecided.
        quiet_s: how long after the last change a read has to come to show where it all ended.
    """
    found = dict(judged(history, together=together, budget=budget, quiet_s=quiet_s))
    return {guarantee: found[guarantee] for guarantee in GUARANTEES}


def judged(
    history: History, *, together: bool = False, budget: int = BUDGET, quiet_s: float = QUIET_S
) -> Iterator[tuple[Guarantee, Finding]]:
    """As :func:`judge_all`, each as soon as it is decided; HistoryError comes at once."""
    keys = history.by_key()
    stores = {"all keys": list(history.operations)} if together else keys
    for operations in (*keys.values(), *stores.values()):
        one_at_a_time(operations)
    for operations in keys.values():
        sources_of(operations)
    say, versions = Wording(history.start_ns), recorded_versions(history.operations)
    linearizable: set[str] = set()  # of these keys all other models hold, and nothing is looked for

    def found_of(guarantee: Guarantee) -> Finding:
        parts = stores if guarantee in _FOR_A_STORE else keys
        size, complaints = 0, list[Verdict]()
        for name, operations in parts.items():
            if guarantee == "eventually convergent":
                shown, found = convergence(RegisterHistory.of(operations), history.faults, quiet_s, say)
            else:
                concerned = {name} if parts is keys else keys.keys()
                known = concerned <= linearizable
                complaint = None if known else _complaint(guarantee, operations, versions, say, budget)
                if guarantee == "linearizable" and not complaint:
                    linearizable.add(name)
                single = guarantee in _FOR_ONE_CLIENT
                shown = asked(guarantee, operations, versions) if single else _shown(operations)
                found = [complaint] if complaint else []
            size += shown
            key = f"{quoted(name)}: " if len(parts) > 1 else ""
            complaints += [replace(one, sentence=f"{key}{one.sentence}") for one in found]
        return _finding(guarantee, size, complaints, history)

    return ((guarantee, found_of(guarantee)) for guarantee in _QUICK_FIRST)


def _complaint(
    guarantee: Name, operations: Sequence[Operation], versions: Versions, say: Wording, budget: int
) -> Verdict | None:
    """A read of what nobody wrote breaks every promise."""
    if guarantee == "linearizable":  # by zones first, whose witness is a stale read
        stale = not_linearizable(operations, say)
        if stale or not versions:  # and then by what the system recorded, too
            return stale
    invented = next(unwritten_reads(operations, say), None)
    return invented or broken(guarantee, operations, versions, say, budget)


def _shown(operations: Sequence[Operation]) -> int:
    """How many of them are known to have happened: the others, refused or never heard of, show nothing."""
    seen = {(read.key, read.value) for read in answered_reads(operations)}
    recorded = [operation for operation in effective(operations) if operation.process != INITIAL_WRITER]
    return sum(
        operation.outcome == "ok" or (operation.key, operation.value) in seen for operation in recorded
    )


def _finding(guarantee: Guarantee, asked: int, complaints: Sequence[Verdict], history: History) -> Finding:
    """The shortest witness of a violation, or else why it is undecided, or else that it held."""
    held, nothing = _SENTENCES[guarantee]
    if complaints:
        worst = min(complaints, key=_weight)
        place = {operation: number for number, operation in enumerate(history.operations)}
        indexes = tuple(sorted(place[operation] for operation in worst.witness))
        verdict: Literal["violated", "undecided"] = "violated" if worst.outcome == "violated" else "undecided"
        return Finding(verdict, asked, worst.sentence, indexes)
    if not asked:
        return Finding("undecided", 0, nothing)
    return Finding("held", asked, f"{held} ({counted(asked, 'operation')})")


def _weight(complaint: Verdict) -> tuple[bool, int, int]:
    """Violations first, then the fewest guilty operations, then the earliest."""
    latest = max((operation.invoked_ns for operation in complaint.witness), default=0)
    return complaint.outcome != "violated", len(complaint.witness), latest


def convergence(
    register: RegisterHistory, faults: Sequence[FaultEvent], quiet_s: float, say: Wording
) -> tuple[int, list[Verdict]]:
    """Once nothing changes any more, everybody comes to read the same last value.

    "If no updates take place for a long time, all replicas will gradually become consistent" (van Steen &
    Tanenbaum, chapter 7; Viotti & Vukolić, ACM Computing Surveys 2016, section 3.2). How long nobody says, so
    it's a parameter. The value must be that of a last write, one that isn't older than another that happened;
    of concurrent writes any may be the last. A process that looked too early leaves it undecided.

    Returns how many processes looked, and what speaks against it.
    """
    changes: list[float] = [fault.at_ns for fault in faults]
    # an unknown write never ended, but once it has been read it can change nothing any more
    changes += [seen.ended_ns for seen in register.evidence()]
    quiet = max(changes, default=-math.inf) + quiet_s * 1e9
    ends = {read.process: read for read in register.reads}.values()
    late = [end for end in ends if end.invoked_ns >= quiet]
    early = [end for end in ends if end.invoked_ns < quiet]
    impossible = list(register.impossible_reads(say))
    return len(ends), impossible or list(_complaints(register, late, early, say))


def _complaints(
    register: RegisterHistory, late: Sequence[Operation], early: Sequence[Operation], say: Wording
) -> Iterator[Verdict]:
    for one, other in pairwise(sorted(late, key=lambda end: end.invoked_ns)):
        if one.value != other.value:
            yield violated(f"in the end {say.began(one)}, but {say.began(other)}", one, other)
    for end in late:
        for seen in register.evidence():
            if register.older(end.value, seen.value):
                stale = register.stale(end, seen).verdict(say)
                yield violated(f"in the end {stale.sentence}", *stale.witness)
    for end in early:
        soon = "its last read: too soon after the last change to tell"
        yield Verdict("in doubt", f"{say.began(end)}, {soon}", (end,))
