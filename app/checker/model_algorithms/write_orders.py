"""This module decides the models in which a read returns the newest of the writes that it must see.

Such a model says which writes each read must see, and which writes each write must follow. Both kinds of
rule become *demands* on the order of one key's writes: "these writes are older than that write". The model
can hold if the demands contain no cycle. docs/concepts/consistency-models.md has the definitions and their
sources.

A set of events is an int with one bit for each event, as in app.checker.order_search.
"""

from bisect import bisect_left
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import accumulate, combinations, groupby
from types import MappingProxyType
from typing import TypeAlias

from app.checker.history import Action, Operation, Value, Version
from app.checker.order_search import NumberedEvents

Versions: TypeAlias = Mapping[tuple[str, Value], Version]
Pairs: TypeAlias = Collection[tuple[Action, Action]]
# For each write, the set of writes that must be older.
_Older: TypeAlias = dict[int, int]
# The demands of each process's reads. The key None has the demands that apply to every process.
Demands: TypeAlias = dict[str | None, _Older]

ALL_PAIRS: Pairs = frozenset({("read", "read"), ("read", "write"), ("write", "read"), ("write", "write")})
SESSION_PAIRS: Mapping[str, tuple[Action, Action]] = {
    "monotonic reads": ("read", "read"),
    "monotonic writes": ("write", "write"),
    "read your writes": ("write", "read"),
    "writes follow reads": ("read", "write"),
}
CAUSES = "causes"  # the name of the assumption that a write is newer than the writes that may have caused it
# Pass this object as the versions if a write is newer than the writes that had ended before it began. No
# numbers can express that order, because a slow write may overlap two writes that do not overlap each other.
BY_TIME: Versions = MappingProxyType({})


def program_order(events: NumberedEvents, pairs: Pairs) -> Iterator[tuple[int, int]]:
    """Yield these kinds of pair of each process's operations. Some that follow by transitivity are omitted.

    A write with an unknown outcome precedes nothing, because its process did not wait for it.
    """
    for session in events.sessions:
        done: dict[Action, list[int]] = {"read": [], "write": []}
        for later in session:
            op = events[later].op
            for kind, earlier in done.items():
                if (kind, op) in pairs:
                    last_only = (kind, kind) in pairs
                    yield from ((number, later) for number in (earlier[-1:] if last_only else earlier))
            if events[later].outcome == "ok":
                done[op].append(later)


def causal_past(events: NumberedEvents, pairs: Pairs = ALL_PAIRS) -> list[int] | None:
    """Return the events that lead to each event by reading and by these pairs, or None if one is its own."""
    return events.closure([*events.given(), *program_order(events, pairs)], 0)


def recorded_demands(events: NumberedEvents, versions: Versions) -> Demands:
    """Return what is known about the order: the initial value is oldest, and the versions order the rest."""
    older = {
        write: 1 << events.places[key, None]
        for (key, value), write in events.places.items()
        if value is not None
    }
    if versions is BY_TIME:
        return {None: older | {write: older[write] | ended for write, ended in _ended_before(events)}}
    ranked = sorted(
        (place[0], versions[place], write) for place, write in events.places.items() if place in versions
    )
    lower = 0
    for _, equals in groupby(ranked, key=lambda entry: entry[:2]):
        writes = [write for _, _, write in equals]
        for write in writes:
            older[write] |= lower & events.other_writes[write]
        lower |= sum(1 << write for write in writes)
    return {None: older}


def _ended_before(events: NumberedEvents) -> Iterator[tuple[int, int]]:
    """Yield each write with the writes of its key that had ended before it began. One in doubt never ends."""
    writes = [number for session in events.sessions for number in session if events[number].op == "write"]
    writes.sort(key=lambda write: events[write].ended_ns)
    ends = [events[write].ended_ns for write in writes]
    first = list(accumulate((1 << write for write in writes), initial=0))
    for write in writes:
        yield write, first[bisect_left(ends, events[write].invoked_ns)] & events.other_writes[write]


def holds_by_time(operations: Sequence[Operation], guarantee: str) -> bool:
    """Return whether one order of the writes respects real time, and meets a guarantee for all processes."""
    events = NumberedEvents.of(operations)
    demands = session_demands(events, guarantee)
    if demands is None:
        return False
    return oldest_first([recorded_demands(events, BY_TIME)[None], *demands.values()]) is not None


def causal_demands(events: NumberedEvents, past: Sequence[int]) -> Demands:
    """Return the demands that each write is newer than its causes, and that each read sees its causes."""
    demands: Demands = {}
    for number in range(len(past)):
        _demand(demands, events, number, past[number])
    return demands


def session_demands(events: NumberedEvents, guarantee: str) -> Demands | None:
    """Return the demands of one session guarantee, or None if a write would have to follow itself."""
    earlier, later = pair = SESSION_PAIRS[guarantee]
    if later == "read":
        return _read_demands(events, earlier)
    past = causal_past(events, {pair, (earlier, earlier)})
    return None if past is None else _write_demands(events, past)


def _read_demands(events: NumberedEvents, earlier: Action) -> Demands:
    """Demand that a read sees the writes that its process has read, or has made, before."""
    demands: Demands = {}
    for session in events.sessions:
        seen = 0
        for number in session:
            if events[number].op == "read":
                _demand(demands, events, number, seen)
            if (events[number].op, events[number].outcome) == (earlier, "ok"):
                seen |= 1 << events.source[number]
    return demands


def _write_demands(events: NumberedEvents, past: Sequence[int]) -> Demands:
    """Demand that a write is newer than the writes that it depends on, and reaches no replica before them.

    A read shows only one key, so the second part needs two reads of different keys at one replica. The
    reads of a process count as reads at one replica, unless ``answered_by`` shows that the process moved.
    """
    demands: Demands = {}
    for session in events.sessions:
        arrived: dict[frozenset[str], int] = {}
        for number in session:
            if events[number].op == "write":
                _demand(demands, events, number, past[number])
                continue
            here = frozenset(events[number].answered_by)
            for replica, writes in arrived.items():
                if replica == here or not replica or not here:
                    _demand(demands, events, number, writes)
            arrived[here] = arrived.get(here, 0) | past[events.source[number]] & ~events.other_writes[number]
    return demands


def _demand(demands: Demands, events: NumberedEvents, number: int, seen: int) -> None:
    """Demand that the value of an event is newer than the other values of its key in the set ``seen``."""
    write = events.source[number]
    if rivals := seen & events.other_writes[number] & ~(1 << write):
        older = demands.setdefault(events[number].process if write != number else None, {})
        older[write] = older.get(write, 0) | rivals


def contradicted(*parts: Demands) -> list[str | None]:
    """Return a process for which no order meets all demands: [None] if that is true of any, [] if of none."""
    everything = [older for demands in parts for older in demands.values()]
    if oldest_first(everything) is not None:
        return []
    for process in dict.fromkeys([None, *(process for demands in parts for process in demands)]):
        if oldest_first(demands.get(whose, {}) for demands in parts for whose in {None, process}) is None:
            return [process]
    return []


def oldest_first(parts: Iterable[Mapping[int, int]]) -> list[int] | None:
    """Return the events in an order that meets all demands, or None if the demands contain a cycle."""
    older: _Older = {}
    for part in parts:
        for event, events in part.items():
            older[event] = older.get(event, 0) | events
    order, placed = [], 0
    for start in sorted(older):
        path, on_path = ([] if placed >> start & 1 else [start]), 1 << start
        while path:
            waiting = older.get(path[-1], 0) & ~placed
            if waiting & on_path:
                return None
            if waiting:
                lowest = waiting & -waiting
                path.append(lowest.bit_length() - 1)
                on_path |= lowest
            else:
                order.append(path.pop())
                placed |= 1 << order[-1]
    return order


def arbitration(events: NumberedEvents, versions: Versions, past: Sequence[int]) -> list[int] | None:
    """Return one order of all events that shows causal convergence, or None if there is none.

    The order must extend the causal order and the conflicts that the reads have decided (Bouajjani et al.,
    POPL 2017, the bad pattern CyclicCF).
    """
    demands = [*recorded_demands(events, versions).values(), *causal_demands(events, past).values()]
    return oldest_first([dict(enumerate(past)), *demands])


def named_demands(events: NumberedEvents, versions: Versions, name: str) -> Demands | None:
    """Return the demands of a session guarantee or of ``CAUSES``, or None if no order can meet them."""
    if name != CAUSES:
        return session_demands(events, name)
    past = causal_past(events)
    if past is None:
        return None
    # The recorded order overrules the assumption, so only the pairs that it leaves open are demanded.
    ranked = {write: versions[place] for place, write in events.places.items() if place in versions}
    recorded = recorded_demands(events, versions)[None]
    causes = causal_demands(events, past).get(None, {})
    newer = 0
    for _, equals in groupby(sorted(ranked, key=ranked.__getitem__, reverse=True), key=ranked.__getitem__):
        writes = list(equals)
        for write in writes:
            causes[write] = causes.get(write, 0) & ~newer & ~recorded[write]
        newer |= sum(1 << write for write in writes)
    return {None: causes}


def smallest_conflict(events: NumberedEvents, versions: Versions, guarantee: str) -> tuple[str, ...]:
    """Return the fewest names whose demands can be met without those of ``guarantee``, but not with them.

    Args:
        events: The events, in which ``guarantee`` can hold if it is considered alone.
        versions: The order of the writes as the system recorded it.
        guarantee: A session guarantee.

    Returns:
        Session guarantees or ``CAUSES``, including ``guarantee``. The result is empty if the guarantee
            conflicts with nothing.
    """
    recorded, own = recorded_demands(events, versions), session_demands(events, guarantee) or {}
    if not any(seen & ~recorded[None].get(write, 0) for part in own.values() for write, seen in part.items()):
        return ()
    names = [name for name in (*SESSION_PAIRS, CAUSES) if name != guarantee]
    others = {
        name: demands
        for name in names
        if (demands := named_demands(events, versions, name)) and not contradicted(recorded, demands)
    }
    if not contradicted(recorded, own, *others.values()):
        return ()
    subsets = [chosen for size in range(1, len(others) + 1) for chosen in combinations(others, size)]
    for chosen in sorted(subsets, key=lambda chosen: CAUSES in chosen):
        parts = [recorded, *(others[name] for name in chosen)]
        if contradicted(own, *parts) and not contradicted(*parts):
            return tuple(sorted((guarantee, *chosen)))
    return ()
