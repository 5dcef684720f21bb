"""When each operation can have taken effect: a linearization of one register, found and not only promised.

app.checker.linearizability says that an order exists; here is one. In it the operations on a value stand
together, the write first (see there for zones). Of two values A stands before B if A's first end comes
before B's last beginning, for then some operation on A precedes one on B. Where zones don't contradict each
other there is always a value that may come next: of those left, the one whose last beginning comes first, if
that is not after the first of all first ends; else the one whose first end comes first. For if neither could
come next, the latter would have to stand before another, and this other before it: a contradiction.

Given the order, an operation can't take effect before anything that stands before it begins, nor after
anything that stands after it has ended. Every moment between is as good, so they are spread out, to be seen.
"""

import math
from bisect import bisect_left
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import accumulate

from app.checker.configurations import WIDER, Configurations, Undecided
from app.checker.history import Operation
from app.checker.linearizability import Zone, not_linearizable, zones_of
from app.checker.register_history import RegisterHistory, all_new, is_initial
from app.checker.verdict import Verdict
from app.checker.wording import Wording


@dataclass(frozen=True, slots=True)
class Explanation:
    """What an order explains of a register's history, and what it can't."""

    # In their order, with a moment between its two ends at which each can have taken effect; or none.
    effects: Mapping[Operation, int]
    misfits: tuple[Operation, ...] = ()  # the reads that had to be left out, for no moment fits them
    complaint: Verdict | None = None  # why not everything could be ordered


def explain(operations: Sequence[Operation], say: Wording) -> Explanation:
    """The order of one key's operations; where there is none, of all but the reads that spoil it.

    What was refused did not happen, an unknown write that nobody read need not have, and a read that returned
    nothing tells nothing: these are left out. ``operations``: in the order of their invocation.
    """
    complaint = not_linearizable(operations, say)
    if not complaint and all_new(operations):
        return Explanation(_spread(_by_value(operations)))
    for most in WIDER:
        search = Configurations(operations, most=most)
        try:
            misfits = tuple(search.misfits())
        except Undecided:
            break
        if bool(misfits) == bool(complaint):
            return Explanation(_spread(search.order()), misfits, complaint)
    return Explanation({}, (), complaint)


def _by_value(operations: Sequence[Operation]) -> list[Operation]:
    """In an order that explains every read; there is one, and each value was written once."""
    zones = zones_of(RegisterHistory.of(operations))
    there = [zone for zone in zones if zone.write.outcome == "ok" or zone.reads]
    ordered = [operation for zone in sorted(there, key=_turn) for operation in (zone.write, *zone.reads)]
    return [operation for operation in ordered if not is_initial(operation)]


def _turn(zone: Zone) -> tuple[float, bool]:
    """Its last beginning or its first end, whichever comes first; at one moment a beginning does."""
    return min((zone.last.invoked_ns, False), (zone.first.ended_ns, True))


def _spread(ordered: Sequence[Operation]) -> dict[Operation, int]:
    """A moment for each, in this order."""
    known = [operation.invoked_ns for operation in ordered]
    known += [int(operation.ended_ns) for operation in ordered if not math.isinf(operation.ended_ns)]
    end = max(known, default=0)
    earliest = list(accumulate((operation.invoked_ns for operation in ordered), max))
    ends = [min(operation.ended_ns, end) for operation in ordered]
    latest = [int(moment) for moment in accumulate(reversed(ends), min)][::-1]
    effects: dict[Operation, int] = {}
    now = 0
    for place, operation in enumerate(ordered):
        now = max(now, earliest[place]) if effects else earliest[place]
        # Those behind it that may have to share the same time get their part of it.
        sharing = bisect_left(earliest, latest[place], lo=place) - place
        now += (latest[place] - now) // (1 + max(sharing, 1))
        effects[operation] = now
    return effects
