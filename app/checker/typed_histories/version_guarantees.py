"""This module decides the four session guarantees for a history in the textbook's notation with versions.

Each guarantee asks the same of two operations of one process: the later one's version must include the
earlier one's, that is, be that version or follow from it (van Steen & Tanenbaum, chapter 7).
"""

from collections.abc import Callable, Sequence
from itertools import permutations
from typing import TypeAlias

from app.checker.check_all_models import Finding, Guarantee
from app.checker.history import HistoryError
from app.checker.operation_descriptions import pluralize, quoted
from app.checker.typed_histories.screens import TAB_DOUBT
from app.checker.typed_histories.version_notation import Step

# Whether the first operation's version includes the second's, or None if the drawing leaves that open.
_Includes: TypeAlias = Callable[[Step, Step], bool | None]
_KINDS: dict[Guarantee, tuple[str, str, str]] = {
    "monotonic reads": ("R", "R", "no process read twice"),
    "monotonic writes": ("W", "W", "no process wrote twice"),
    "read your writes": ("W", "R", "no process read after it had written"),
    "writes follow reads": ("R", "W", "no process wrote after it had read"),
}


def session_findings(readings: Sequence[Sequence[Step]]) -> dict[Guarantee, Finding]:
    """Return the finding for each session guarantee. It is undecided unless all readings agree.

    Args:
        readings: The entries, as each width of a tab places them.

    Raises:
        HistoryError: The versions contradict each other.
    """
    first, *others = map(_findings, readings)
    doubt = Finding("undecided", 0, f"{TAB_DOUBT}: use spaces instead")
    return {
        name: finding if all(other[name].verdict == finding.verdict for other in others) else doubt
        for name, finding in first.items()
    }


def _findings(steps: Sequence[Step]) -> dict[Guarantee, Finding]:
    operations, includes = _by_descent(steps) if steps[0].process else _by_write_sets(steps)
    findings = {}
    for name, (first, second, untested) in _KINDS.items():
        pairs = [
            (one, other)
            for one, other in permutations(operations, 2)
            if (one.kind, other.kind, one.process) == (first, second, other.process)
            and not other.precedes(one)
        ]
        nothing = Finding("held", 0, f"{untested}, so nothing could violate it")
        findings[name] = _finding(pairs, includes) if pairs else nothing
    return findings


def _finding(pairs: Sequence[tuple[Step, Step]], includes: _Includes) -> Finding:
    doubts = []
    for one, other in pairs:
        answer = includes(other, one)
        if answer:
            continue
        first, second = f"{one.text} at {one.replica}", f"{other.text} at {other.replica}"
        if not one.precedes(other):
            if answer is False and one.kind == other.kind and includes(one, other) is False:
                sentence = f"of {first} and {second}, neither version follows from the other"
                return Finding("violated", len(pairs), sentence)
            doubts.append(
                f"the history does not show whether {first} or {second} came first; indent the later line, "
                "and move the later operation to the right of the other"
            )
        elif answer is False:
            sentence = f"{second} comes after {first}, but {other.version} does not follow from {one.version}"
            return Finding("violated", len(pairs), sentence if one.process else f"{sentence} there")
        else:
            remedy = "name each write's base, as in W2(x1;x2)" if one.process else "add the replica's WS"
            doubts.append(
                f"{second} comes after {first}, but the history does not show whether {other.version} "
                f"follows from {one.version}; {remedy}"
            )
    if doubts:
        return Finding("undecided", len(pairs), doubts[0])
    size = pluralize(len(pairs), "pair")
    sentence = f"each later version is the earlier one or follows from it ({size} of operations)"
    return Finding("held", len(pairs), sentence)


def _by_write_sets(steps: Sequence[Step]) -> tuple[list[Step], _Includes]:
    """Read the older notation, in which a replica has exactly the writes that its line has shown so far."""
    applied: dict[int, dict[str, set[str]]] = {}
    contents: dict[Step, set[str] | None] = {}
    for step in steps:
        known = applied.setdefault(step.line, {})
        for position, version in enumerate(step.versions if step.kind != "R" else ()):
            own = known.setdefault(version, {*known, version} - set(step.versions[position + 1 :]))
            own.update(*(known[earlier] for earlier in step.versions[:position]))
        contents[step] = set(known[step.version]) if step.version in known else None

    def includes(later: Step, earlier: Step) -> bool | None:
        found = contents[later]
        return later.version == earlier.version or (None if found is None else earlier.version in found)

    # A second W of a version shows the same write arriving at another replica.
    writes = [step for step in steps if step.kind == "W"]
    originals: dict[str, Step] = {}
    for write in sorted(writes, key=lambda step: (step.start or 0, step.line)):
        originals.setdefault(write.version, write)
    return [*originals.values(), *(step for step in steps if step.kind == "R")], includes


def _by_descent(steps: Sequence[Step]) -> tuple[list[Step], _Includes]:
    """Read the newer notation, in which each version is made from at most one other, its base."""
    writes = _writes_by_version(steps)
    lineages = {version: _lineage(version, writes) for version in writes}
    concurrent = {frozenset(write.versions) for write in writes.values() if write.is_concurrent}

    def cannot_follow(version: str, base: str) -> bool:
        return frozenset((version, base)) in concurrent or writes[version].precedes(writes[base])

    for step in steps:
        is_early = step.kind == "R" and step.precedes(writes[step.version])
        if is_early or any(cannot_follow(step.version, base) for base in lineages[step.version][1:]):
            raise HistoryError(
                f"line {step.line}: {quoted(step.text)} needs a version that is written later or "
                "concurrently: move it to the right, or correct the versions"
            )

    def includes(later: Step, earlier: Step) -> bool | None:
        if earlier.version in lineages[later.version]:
            return True
        # Only the oldest known base could still follow from the earlier version, with all its descendants.
        root, bases = lineages[later.version][-1], lineages[earlier.version]
        family = [version for version, lineage in lineages.items() if lineage[-1] == root]
        if root in bases or any(cannot_follow(version, base) for version in family for base in bases):
            return False
        return None

    return list(steps), includes


def _writes_by_version(steps: Sequence[Step]) -> dict[str, Step]:
    writes: dict[str, Step] = {}
    for step in steps:
        if step.kind == "W" and writes.setdefault(step.version, step) is not step:
            raise HistoryError(f"line {step.line}: {step.version} is written twice: give it a new number")
    for step in steps:
        for version in step.versions:
            if version not in writes:
                raise HistoryError(f"line {step.line}: no process writes {version}: add its write")
    return writes


def _lineage(version: str, writes: dict[str, Step]) -> list[str]:
    """Return a version, its base, the base of that, and so on."""
    lineage = [version]
    while len((write := writes[lineage[-1]]).versions) > 1 and not write.is_concurrent:
        if write.versions[0] in lineage:
            raise HistoryError(f"line {write.line}: {write.version} follows from itself: correct a version")
        lineage.append(write.versions[0])
    return lineage
