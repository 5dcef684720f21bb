"""These oracles decide each consistency model by brute force, directly from its definition.

They try every order, every visible set and every choice of the unknown writes. That takes exponential
time, so they suit only small histories. They share no rule with app.checker, so that they check it
independently.
"""

import math
from dataclasses import dataclass
from itertools import chain, combinations, permutations


def outcomes(operations):
    """Yield each list of operations that may have taken effect.

    An unknown write may or may not have taken effect. Refused operations and unanswered reads are left out.
    """
    sure = [operation for operation in operations if operation.outcome == "ok"]
    unknown = [
        operation
        for operation in operations
        if operation.op in ("write", "cas") and operation.outcome == "unknown"
    ]
    for chosen in subsets(unknown):
        yield [operation for operation in operations if operation in sure or operation in chosen]


def subsets(items):
    return chain.from_iterable(combinations(items, size) for size in range(len(items) + 1))


def in_process_order(happened, one, other):
    """Return whether the operation at index `one` precedes that at index `other` in the same process.

    An unknown write never ended for its process, so it precedes nothing.
    """
    a, b = happened[one], happened[other]
    return a.process == b.process and one < other and a.outcome == "ok"


def recorded(happened, one, other):
    """Return whether the recorded versions put the write at index `one` before that at index `other`."""
    a, b = happened[one], happened[other]
    if (a.op, b.op) != ("write", "write") or a.key != b.key:
        return False
    first, second = (_version(happened, write) for write in (a, b))
    return first is not None and second is not None and first < second


def _version(happened, write):
    """Return the lowest version recorded for the write or for a read of its value."""
    same = [event for event in happened if (event.key, event.value) == (write.key, write.value)]
    return min((event.version for event in same if event.version), default=None)


# --- one order for all: linearizable and sequential ------------------------------------------------------


def is_linearizable(operations):
    """Decide linearizability by the plain search of Wing & Gong (J. Parallel Distrib. Comput. 1993)."""

    def before(happened, a, b):
        return happened[a].precedes(happened[b])

    return any(_one_order(happened, before) for happened in outcomes(operations))


def is_sequential(operations):
    return any(_one_order(happened, in_process_order) for happened in outcomes(operations))


def _one_order(happened, keeps):
    everything = frozenset(range(len(happened)))
    return explained(happened, everything, lambda a, b: keeps(happened, a, b) or recorded(happened, a, b), {})


def explained(happened, left, before, store):
    """Return whether the operations in `left` have an order in which each read returns the last write."""
    if not left:
        return True
    for index in left:
        if any(before(other, index) for other in left if other != index) or before(index, index):
            continue
        event = happened[index]
        found = store.get(event.key)
        writes = event.op == "write" or (event.op == "cas" and event.expected == found)
        if writes and explained(happened, left - {index}, before, {**store, event.key: event.value}):
            return True
        if event.op in ("read", "miss") and (found == event.value) == (event.op == "read"):
            # taking a read when it can be taken never hurts
            return explained(happened, left - {index}, before, store)
    return False


# --- an order for each process: causal memory (Ahamad et al. 1995) --------------------------------------


def is_causal(operations):
    return any(_is_causal(happened) for happened in outcomes(operations))


def _is_causal(happened):
    causes = causality(happened)
    for process in {event.process for event in happened}:
        seen = frozenset(
            n for n, event in enumerate(happened) if event.op == "write" or event.process == process
        )
        if not explained(happened, seen, lambda a, b: (a, b) in causes, {}):
            return False
    return all((index, index) not in causes for index in range(len(happened)))


def causality(happened):
    """Return the pairs of indexes (a, b) for which operation a may be a cause of operation b."""
    numbers = range(len(happened))
    pairs = {
        (a, b)
        for a in numbers
        for b in numbers
        if in_process_order(happened, a, b) or recorded(happened, a, b)
    }
    for a in numbers:
        for b in numbers:
            first, second = happened[a], happened[b]
            same = (first.key, first.value) == (second.key, second.value)
            if first.op == "write" and second.op == "read" and same:
                pairs.add((a, b))
    for via in numbers:
        pairs |= {(a, b) for a in numbers for b in numbers if (a, via) in pairs and (via, b) in pairs}
    return pairs


# --- by visibility and arbitration, one key (Viotti & Vukolić 2016) --------------------------------------


@dataclass(frozen=True)
class Axioms:
    """The constraints on the order of the writes and on the set of writes that each read sees.

    In the comments, vis is visibility, so is session order, and ar is arbitration (the order of the writes).
    """

    monotonic_reads: bool = False  # vis; so(read, read) in vis
    monotonic_writes: bool = False  # so(write, write) in ar
    own_writes: bool = False  # so(write, read) in vis
    writes_follow_reads: bool = False  # vis; so(read, write) in ar
    clock: bool = False  # ar respects real time, and no read sees a write that has not begun


AXIOMS = {
    "monotonic reads": Axioms(monotonic_reads=True),
    "monotonic writes": Axioms(monotonic_writes=True),
    "read your writes": Axioms(own_writes=True),
    "writes follow reads": Axioms(writes_follow_reads=True),
    "causal": Axioms(True, True, True, True),
    "real-time causal": Axioms(True, True, True, True, True),
}


def keeps(operations, axioms):
    """Return whether each client has a visibility and an arbitration that satisfy all the axioms."""
    return any(
        all(_is_explained(happened, client, axioms) for client in {event.process for event in operations})
        for happened in outcomes(operations)
    )


def _is_explained(happened, client, axioms):
    def first(write, other):
        return (
            recorded(happened, happened.index(write), happened.index(other))
            or (axioms.clock and by_clock(happened, write, other))
            or (axioms.monotonic_writes and led(happened, "write", write, other))
            or (axioms.writes_follow_reads and led(happened, "read", write, other))
        )

    writes = [event for event in happened if event.op == "write"]
    session = [event for event in happened if event.process == client]
    return not any(first(write, write) for write in writes) and any(
        _sees(session, order, axioms, frozenset())
        for order in permutations(writes)
        if not any(first(later, earlier) for earlier, later in combinations(order, 2))
    )


def by_clock(happened, one, other):
    """Return whether the write `one` had ended, or had been read, before `other` began."""
    return any(event.ended_ns < other.invoked_ns for event in happened if event.value == one.value)


def led(happened, by, one, other):
    """Return whether the process of `other` had earlier written or read (as `by` says) the value of `one`."""
    place = happened.index(other)
    return any(
        event.op == by and in_process_order(happened, number, place)
        for number, event in enumerate(happened)
        if event.value == one.value
    )


def _sees(session, order, axioms, must):
    """Return whether each read of the session can see a set of writes whose last is the one it returned."""
    if not session:
        return True
    step, *rest = session
    if step.op == "write":
        own = {step} if axioms.own_writes and step.outcome == "ok" else set()
        return _sees(rest, order, axioms, must | own)
    candidates = [write for write in order if not axioms.clock or write.invoked_ns <= step.ended_ns]
    for visible in subsets(candidates):
        returned = visible[-1].value if visible else None
        if must <= set(visible) and returned == step.value:
            kept = must | set(visible) if axioms.monotonic_reads else must
            if _sees(rest, order, axioms, kept):
                return True
    return False


def _is_impossible(read, operations):
    sources = [event for event in operations if event.op == "write" and event.value == read.value]
    return read.value is not None and not any(
        source.outcome != "refused" and source.invoked_ns <= read.ended_ns for source in sources
    )


# --- eventual convergence -------------------------------------------------------------------------------


def late_reads(operations, quiet_s):
    """Return the last read of each process in two lists: those after the quiet period, and the others."""
    reads = [event for event in operations if event.op == "read" and event.outcome == "ok"]
    ends = [read for n, read in enumerate(reads) if all(r.process != read.process for r in reads[n + 1 :])]
    changes = [-math.inf]
    for write in operations:
        returned = [read.ended_ns for read in reads if read.value == write.value]
        if (write.op, write.outcome) == ("write", "ok"):
            changes.append(write.ended_ns)
        elif (write.op, write.outcome) == ("write", "unknown") and returned:
            changes.append(min(returned))
    late = [end for end in ends if end.invoked_ns >= max(changes) + quiet_s * 1e9]
    return late, [end for end in ends if end not in late]


def convergence(operations, quiet_s):
    """Return the verdict on eventual convergence: "held", "violated" or "undecided"."""
    reads = [event for event in operations if event.op == "read" and event.outcome == "ok"]
    late, early = late_reads(operations, quiet_s)
    if any(_is_impossible(read, operations) for read in reads) or len({end.value for end in late}) > 1:
        return "violated"
    if late:
        seen = {read.value for read in reads}
        happened = [
            write
            for write in operations
            if write.op == "write"
            and (write.outcome == "ok" or (write.outcome == "unknown" and write.value in seen))
        ]
        final = [write for write in happened if write.value == late[0].value]
        if not final and happened:
            return "violated"
        if any(by_clock([*happened, *reads], last, write) for last in final for write in happened):
            return "violated"
    return "undecided" if early or not reads else "held"
