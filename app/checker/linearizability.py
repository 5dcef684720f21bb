"""Linearizability of a register: every operation seems to happen at one moment between its two ends.

Defined by Herlihy & Wing (TOPLAS 1990). To decide it is NP-complete in general, but easy where every written
value is unique, for then each read tells which write it read from (Gibbons & Korach, SIAM J. Comput. 1997:
with a reads-from mapping). All operations on one value form its zone. What counts of a zone is which of them
ended first and which began last; the initial value is a write that precedes everything:

    write of 1   |------|
    write of 2              |------|
    read of 1                          |------|
                        ^              ^
          first end of 1's zone        last beginning of 1's zone

In an order that explains the history, the operations of a zone stand together. If one of zone A ended before
one of zone B began, all of A stands before all of B. So the history is linearizable only if no two zones
contradict each other:

    A's first end comes before B's last beginning, and B's first end before A's last beginning.

The paper calls a zone forward if its first end comes before its last beginning, else backward, and proves
that this is enough: a history is linearizable if and only if no two forward zones overlap and no backward
zone lies within a forward one. For either pair of kinds that is the line above; two backward zones never
contradict each other.

An unknown write never ended. If nobody read it, its zone has no first end and contradicts nothing, as if it
had been left out; if somebody did, the first end of its zone is that of the first read.
"""

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from app.checker.configurations import Enough, enough_steps, not_ordered
from app.checker.history import History, Operation, Value
from app.checker.register_history import RegisterHistory, StaleRead, all_new
from app.checker.verdict import NOTHING, Verdict, violated, worst
from app.checker.wording import Wording, one_copy, quoted


def check_registers(history: History, enough: Enough = enough_steps) -> Verdict:
    """Whether every key is linearizable; then all are together (Herlihy & Wing, section 3.1, "Locality").

    ``enough`` says when to give up where an order must be searched for: see app.checker.configurations.
    """
    say = Wording(history.start_ns)
    groups = history.by_key()
    verdicts = [Verdict("held", one_copy(len(history.operations))) if groups else NOTHING]
    for key, operations in groups.items():
        if found := not_linearizable(operations, say, enough):
            sentence = found.sentence if len(groups) == 1 else f"{quoted(key)}: {found.sentence}"
            verdicts.append(replace(found, sentence=sentence))
    return worst(verdicts)


def check_register(operations: Iterable[Operation]) -> Verdict:
    """Whether the operations on one key are linearizable."""
    return check_registers(History.of(operations))


def not_linearizable(
    operations: Sequence[Operation], say: Wording, enough: Enough = enough_steps
) -> Verdict | None:
    """What is wrong with one key's operations, in the order of their invocation; None if nothing is."""
    if not operations:
        return None
    if not all_new(operations):
        return not_ordered(operations, say, enough)
    register = RegisterHistory.of(operations)
    if impossible := next(register.impossible_reads(say), None):
        return impossible
    found = [_found(one, other) for one, other in _contradictions(zones_of(register))]
    easiest = min(found, key=lambda one: (isinstance(one, ReadBothWays), one.effort()), default=None)
    return easiest.verdict(say) if easiest else None


@dataclass(frozen=True, slots=True)
class Zone:
    """All operations on one value."""

    write: Operation
    reads: Sequence[Operation]
    first: Operation  # to end
    last: Operation  # to begin


def zones_of(register: RegisterHistory) -> list[Zone]:
    """Of every value that may have been there. Each value that was read must have been written."""
    readers: dict[Value, list[Operation]] = {value: [] for value in register.sources}
    for read in register.reads:
        readers[read.value].append(read)
    zones = []
    for value, write in register.sources.items():
        if write.outcome == "refused":
            continue
        last = max([write, *readers[value]], key=lambda operation: operation.invoked_ns)
        zones.append(Zone(write, readers[value], register.shown[value], last))
    return zones


def _contradictions(zones: Iterable[Zone]) -> Iterator[tuple[Zone, Zone]]:
    """Pairs of zones that contradict each other: one at least, if there are any.

    In the order of their first ends, only the one that reaches furthest need be compared with the next: if
    two of them reached beyond its first end they would overlap there, and have been found already.
    """
    furthest, *others = sorted(zones, key=lambda zone: zone.first.ended_ns)
    for zone in others:
        if furthest.first.precedes(zone.last) and zone.first.precedes(furthest.last):
            yield furthest, zone
        furthest = max(furthest, zone, key=lambda zone: zone.last.invoked_ns)


@dataclass(frozen=True, slots=True)
class ReadBothWays:
    """Reads of two values of which either may be the newer one: written at once, or one without an answer."""

    seen: Operation  # of the one value: ended
    first: Operation  # before this read the other,
    also_seen: Operation  # and this, of the other, maybe that same read, ended
    second: Operation  # before the one was read

    @property
    def witness(self) -> tuple[Operation, ...]:
        operations = {self.seen, self.first, self.also_seen, self.second}
        return tuple(sorted(operations, key=lambda operation: operation.invoked_ns))

    def effort(self) -> tuple[bool, int, int]:
        """As a stale read's, which is easier to follow than this."""
        return self.seen.op == "read", len(self.witness), self.second.invoked_ns

    def verdict(self, say: Wording) -> Verdict:
        again = f"then {say.began(self.second)}"
        if self.also_seen is not self.first:
            again = f"{say.began(self.second)} although {say.had_ended(self.also_seen)}"
        told = f"{say.began(self.first)} although {say.had_ended(self.seen)}, and {again}"
        return violated(f"{told} (whichever of the two is newer, one of the reads is wrong)", *self.witness)


def _found(one: Zone, other: Zone) -> StaleRead | ReadBothWays:
    """What is wrong with two zones that contradict each other."""
    for old, new in ((one, other), (other, one)):
        if old.first.precedes(new.write):
            older = old.write if old.write.precedes(new.write) else old.first
            return StaleRead(older, new.write, *_read_after(new, old))
    (seen, first), (also_seen, second) = sorted(
        (_read_after(one, other), _read_after(other, one)), key=lambda pair: pair[1].invoked_ns
    )
    return ReadBothWays(seen, first, first if first.precedes(second) else also_seen, second)


def _read_after(seen: Zone, read: Zone) -> tuple[Operation, Operation]:
    """An operation on the one value that had ended, its write if that serves, when the other was read."""
    evidence = seen.write if seen.write.precedes(read.last) else seen.first
    first = bisect_right(read.reads, evidence.ended_ns, key=lambda read: read.invoked_ns)
    return evidence, read.reads[first]
