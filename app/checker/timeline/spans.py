"""Faults that last, out of entries that say only that one began or ended.

The words are those of the demos' nemesis and of the laboratory (cut, slow, crash, gone; "pause server", with
its number). A word that isn't known is still drawn: what begins something is whatever doesn't end anything.
"""

import json
from collections.abc import Iterable
from dataclasses import dataclass, replace

from app.checker.history import FaultEvent

# What each ending ends; None: whatever ails the one it is said of. Healing a link starts no dead process.
_ENDINGS: dict[str, frozenset[str] | None] = {
    "back": frozenset({"gone"}),
    "resume": frozenset({"pause"}),
    "heal": None,
    "restart": None,
    "mend": None,
}
_SPARED = {"heal": frozenset({"gone", "crash", "outage", "lost"}), "restart": frozenset({"gone"})}
# What lasts until somebody ends it. Of any other word it isn't known, so without an end it is one moment.
_LASTING = frozenset(
    {"cut", "slow", "crash", "outage", "lost", "full", "fails", "gone", "pause", "partition", "kill", "stop"}
)
_SERVER = "server"


@dataclass(frozen=True, slots=True)
class Span:
    """Something ailed somebody from one moment to another; None if it never ended."""

    target: str
    kind: str
    from_ns: int
    to_ns: int | None
    is_server: bool = False


def spans(faults: Iterable[FaultEvent]) -> list[Span]:
    """In the order of their beginnings."""
    finished: list[Span] = []
    open_ones: list[Span] = []
    for fault in sorted(faults, key=lambda fault: fault.at_ns):
        word, _, about = fault.op.partition(" ")
        target, is_server = _target(fault, about)
        if word not in _ENDINGS:
            begun = Span(target, fault.op.removesuffix(f" {_SERVER}"), fault.at_ns, None, is_server)
            if not any((one.target, one.kind) == (begun.target, begun.kind) for one in open_ones):
                open_ones.append(begun)
            continue
        for one in [one for one in open_ones if _ends(word, fault, one, (target, is_server))]:
            open_ones.remove(one)
            finished.append(replace(one, to_ns=fault.at_ns))
    for one in open_ones:
        lasts = one.kind.partition(" ")[0] in _LASTING
        finished.append(one if lasts else replace(one, to_ns=one.from_ns))
    return sorted(finished, key=lambda span: span.from_ns)


def within(found: Iterable[Span], from_ns: int, to_ns: int) -> list[Span]:
    """Those that were there at some time between the two moments."""
    return [one for one in found if one.from_ns <= to_ns and (one.to_ns is None or one.to_ns >= from_ns)]


def _target(fault: FaultEvent, about: str) -> tuple[str, bool]:
    """Whom it was done to, and whether that is a server."""
    whom = fault.value if isinstance(fault.value, str) else json.dumps(fault.value)
    if about.rstrip("s") == _SERVER:
        return f"{_SERVER} {whom}", True
    return ("everybody", False) if fault.value is None else (whom, False)


def _ends(word: str, fault: FaultEvent, one: Span, target: tuple[str, bool]) -> bool:
    everyone = fault.value is None and one.is_server == target[1]
    if not everyone and (one.target, one.is_server) != target:
        return False
    if not one.is_server and one.kind in _SPARED.get(word, frozenset()):
        return False
    ended = _ENDINGS[word]
    return ended is None or one.kind in ended
