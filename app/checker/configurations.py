"""One register whose values come again, or are compared: no read tells any more which write it read from.

So an order must be searched for, as Wing & Gong do (J. Parallel Distrib. Comput. 1993). Two orders can go on
alike if they end in one *configuration*, as Lowe calls it (Concurrency and Computation 2017): the value, and
which of the operations under way are in the order. So one order of each is kept. It is made longer only when
an operation ends that has no place yet, and

- a read changes nothing, so it is put in as soon as it fits
- what never ended may take effect at any time, or not at all. Of those that are alike the first to begin is
  as good as any, and an order that needs fewer of them can go on in any way in which one with more can
"""

# ruff: noqa: SLF001 (a search reads and sets the private state of its own forks)

import math
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator, Sequence
from copy import copy
from dataclasses import replace
from itertools import accumulate
from typing import Self, TypeAlias

from app.checker.history import Operation, Value
from app.checker.models import fewest
from app.checker.verdict import Verdict, violated
from app.checker.wording import Wording

Enough: TypeAlias = Callable[[int], bool]  # whether to give up after so many steps
_Order: TypeAlias = "tuple[Operation, _Order] | None"  # its last operation, after the others
# Of each configuration its orders: how often each uses what never ended, and the order itself.
_Orders: TypeAlias = dict[tuple[Value, int], list[tuple[int, _Order]]]
_Found: TypeAlias = tuple[Value, int, int, _Order]

WIDER = (30, 300, math.inf)  # configurations, in one attempt after the other
_TELLABLE = 20  # operations
_CHECKPOINT_EVENTS = 256  # how often the search keeps its state, to resume there for an explanation
_A_PART = 5_000  # steps, for each part of a history that is tried as evidence


def enough_steps(steps: int) -> bool:
    """After some seconds, whatever the machine."""
    return steps > 300_000


class Undecided(Exception):
    """There was no answer when it was enough."""


class Configurations:
    """What the operations on one key can have led to: all, or so many configurations with an order each.

    The latter finds an order soon, if there is one. That it finds none shows nothing unless it is `complete`.
    """

    def __init__(
        self, operations: Sequence[Operation], enough: Enough = enough_steps, most: float = math.inf
    ) -> None:
        self.complete = True
        self._most = most
        self._operations = [one for one in operations if _counts(one)]
        self._enough = enough
        self._steps = 0
        self._orders: _Orders = {(None, 0): [(0, None)]}
        self._changes: dict[int, Operation] = {}  # under way, by the bit that they have in a configuration
        self._reads: dict[int, Operation] = {}
        # What never ended, by its effect, and the first of the bits that say how often an order uses it.
        self._endless: dict[tuple[str, Value, Value], tuple[int, list[Operation]]] = {}
        self._width = len(self._operations).bit_length() + 1
        self._guards = 0
        self._written, self._compared = dict[Value, None](), set[Value]()  # by these
        self._bits: dict[int, int] = {}  # of the operations under way, by their index
        self._events: list[tuple[float, bool, int]] = []  # the time, whether it is an end, and the index
        self._checkpoints: list[Configurations] = []

    def order(self) -> list[Operation]:
        """One that explains all that has ended, without the misfits."""
        (_, last), *_ = next(iter(self._orders.values()))
        found = []
        while last:
            one, last = last
            found.append(one)
        return found[::-1]

    def misfits(self) -> Iterator[Operation]:
        """As they end, those that have no place in any order; the others are ordered without them."""
        for number, one in enumerate(self._operations):
            self._events.append((one.invoked_ns, False, number))
            if one.ended_ns < math.inf:
                self._events.append((one.ended_ns, True, number))
        self._events.sort()
        for position, (_, ends, number) in enumerate(self._events):
            if position % _CHECKPOINT_EVENTS == 0:
                self._checkpoints.append(self._fork())
            if not self._advance(self._operations[number], number, ends):
                yield self._operations[number]

    def possible_values(self, misfit: Operation) -> tuple[list[Value], bool]:
        """Find the values that a read could have returned in place of the first misfit.

        Args:
            misfit: The operation that :meth:`misfits` has just yielded, as its first.

        Returns:
            The values, and whether it is certain that no other value was possible.
        """
        index = next(index for index, operation in enumerate(self._operations) if operation is misfit)
        start = bisect_left(self._events, (misfit.invoked_ns, False, index))
        end = bisect_left(self._events, (misfit.ended_ns, True, index))
        before = self._checkpoints[start // _CHECKPOINT_EVENTS]._fork()
        before._enough = lambda _: False  # these steps have been taken once, so they are bounded
        for _, ends, number in self._events[start - start % _CHECKPOINT_EVENTS : start]:
            before._advance(self._operations[number], number, ends)

        current = {value for value, _ in self._orders}
        candidates = [value for value in _candidates(self._operations, misfit) if not _fits(misfit, value)]
        possible, exhaustive, steps_left = [], True, _A_PART
        for value in candidates:
            if value in current:
                possible.append(value)
                continue
            read, trial = replace(misfit, op="read", value=value, expected=None), before._fork()
            trial._steps, trial._enough = _A_PART - steps_left, lambda steps: steps > _A_PART
            try:
                if steps_left > 0 and all(
                    trial._advance(read if number == index else self._operations[number], number, ends)
                    for _, ends, number in self._events[start : end + 1]
                ):
                    possible.append(value)
                else:
                    exhaustive &= steps_left > 0 and trial.complete
            except Undecided:
                exhaustive = False
            steps_left = _A_PART - trial._steps
        return possible, exhaustive

    def _fork(self) -> Self:
        """Return a search that continues independently. Orders are never changed, so they are shared."""
        fork = copy(self)
        fork._bits, fork._changes, fork._reads = dict(self._bits), dict(self._changes), dict(self._reads)
        fork._written, fork._compared = dict(self._written), set(self._compared)
        fork._endless = {effect: (first, list(alike)) for effect, (first, alike) in self._endless.items()}
        fork._checkpoints = []
        return fork

    def _advance(self, operation: Operation, number: int, ends: bool) -> bool:
        """Process the start or the end of an operation. Returns False if it ends without a place."""
        if ends:
            bit = self._bits.pop(number)
            has_place = self._end(bit)
            del (self._changes if _changes(operation) else self._reads)[bit]
            return has_place
        if operation.ended_ns < math.inf:
            taken = sum(self._bits.values())
            self._bits[number] = ~taken & taken + 1  # the lowest that is free
            self._begin(operation, self._bits[number])
        else:
            self._never_ends(operation)
        return True

    def _begin(self, one: Operation, bit: int) -> None:
        if _changes(one):
            self._changes[bit] = one
            return
        self._reads[bit] = one
        begun: _Orders = {}
        for (value, done), orders in self._orders.items():
            for spent, order in orders:
                self._add(begun, *self._with_reads(value, done, spent, order))
        self._orders = begun

    def _never_ends(self, one: Operation) -> None:
        first = len(self._endless) * self._width
        self._endless.setdefault((one.op, one.expected, one.value), (first, []))[1].append(one)
        self._guards |= 1 << len(self._endless) * self._width - 1
        self._written[one.value] = None
        if one.op == "cas":
            self._compared.add(one.expected)

    def _end(self, bit: int) -> bool:
        """Whether it has a place; if not, the orders stay as they are."""
        ended: _Orders = {}
        tried: _Orders = {}
        waiting = [(*found, *order) for found, orders in self._orders.items() for order in orders]
        left = self._most
        for value, done, spent, order in waiting:  # there come more
            if not left:
                self.complete = False
                break
            if done & bit:
                left -= self._add(ended, value, done ^ bit, spent, order)
            elif self._add(tried, value, done, spent, order):
                waiting.extend(self._longer(value, done, spent, order))
                self._steps += 1
                if self._enough(self._steps):
                    raise Undecided
        self._orders = ended or self._orders
        return bool(ended)

    def _longer(self, value: Value, done: int, spent: int, order: _Order) -> Iterator[_Found]:
        """With one more change, and the reads that then fit."""
        awaited = set(self._compared)
        for bit, one in self._changes.items():
            if not done & bit:
                if _fits(one, value):
                    yield self._with_reads(one.value, done | bit, spent, (one, order))
                if one.op == "cas":
                    awaited.add(one.expected)
        for bit, one in self._reads.items():
            if not done & bit:
                awaited |= self._written.keys() if one.op == "miss" else {one.value}
        for target in [target for target in self._written if target != value and target in awaited]:
            # a compare-and-set that fits spares the write, which always does
            for effect in (("cas", value, target), ("write", None, target)):
                first, alike = self._endless.get(effect, (0, []))
                used = spent >> first & (1 << self._width) - 1
                if used < len(alike):
                    yield self._with_reads(target, done, spent + (1 << first), (alike[used], order))
                    break

    def _with_reads(self, value: Value, done: int, spent: int, order: _Order) -> _Found:
        for bit, one in self._reads.items():
            if not done & bit and _fits(one, value):
                done, order = done | bit, (one, order)
        return value, done, spent, order

    def _add(self, orders: _Orders, value: Value, done: int, spent: int, order: _Order) -> bool:
        """Unless there is one that needs no more; those that need more go."""
        guards, others = self._guards, orders.setdefault((value, done), [])
        if not others:  # the usual case
            others.append((spent, order))
            return True
        if any((spent | guards) - less & guards == guards for less, _ in others):
            return False
        if self._most < math.inf:
            self.complete = False
            return False
        others[:] = [other for other in others if (other[0] | guards) - spent & guards != guards]
        others.append((spent, order))
        return True


def _counts(one: Operation) -> bool:
    return one.outcome == "ok" or (one.outcome == "unknown" and _changes(one))


def _changes(one: Operation) -> bool:
    """Whether it may leave another value than it found."""
    return one.op == "write" or (one.op == "cas" and one.value != one.expected)


def _fits(one: Operation, value: Value) -> bool:
    """Whether it can have taken effect when this was the value."""
    if one.op == "miss":
        return one.value != value
    return one.op == "write" or value == (one.expected if one.op == "cas" else one.value)


def _candidates(operations: Sequence[Operation], read: Operation) -> list[Value]:
    """Return the values that were written in time for the read and not certainly overwritten before it."""
    changes = [operation for operation in operations if _changes(operation) and not read.precedes(operation)]
    overwritten = max((change.invoked_ns for change in changes if change.precedes(read)), default=-math.inf)
    initial: list[Value] = [None] if overwritten == -math.inf else []
    return list(
        dict.fromkeys(initial + [change.value for change in changes if change.ended_ns >= overwritten])
    )


def not_ordered(operations: Sequence[Operation], say: Wording, enough: Enough) -> Verdict | None:
    """Why the operations on one key, in the order of their invocation, have no order; None if they have."""
    for most in WIDER:
        search = Configurations(operations, enough, most)
        try:
            misfit = next(search.misfits(), None)
        except Undecided:
            break
        if misfit is None:
            return None
        if guilty := _Proof(operations, misfit, enough).fewest(certain=search.complete):
            these = "this operation" if len(guilty) == 1 else f"these {len(guilty)} operations"
            why = f"no order explains {these}, and nothing else can have written what they read"
            told = f": {', '.join(map(say.lasted, guilty))}" if len(guilty) <= _TELLABLE else ""
            possible, exhaustive = search.possible_values(misfit)
            explanation = say.first_unexplained(misfit, possible, exhaustive=exhaustive)
            return violated(f"{why}{told}. {explanation}", *guilty)
    return Verdict(
        "in doubt", "in the time given no order was found that explains what was read, nor excluded"
    )


class _Proof:
    """The few operations that have no order, for whatever reason the others can be left out.

    A read is asked of an order only if all that can have written its value is among them. What else wrote it
    came later, or was overwritten by one of them before. So whoever orders the whole has ordered these.
    """

    def __init__(self, operations: Sequence[Operation], misfit: Operation, enough: Enough) -> None:
        self._misfit, self._enough = misfit, enough
        # As it was when that one ended: what was still under way may or may not have happened.
        then = {
            replace(one, outcome="unknown") if one.ended_ns > misfit.ended_ns else one: one
            for one in operations
            if not misfit.precedes(one)
        }
        self._past = {was: one for was, one in then.items() if _counts(was)}
        self._writers: dict[Value, list[Operation]] = {}
        for one in filter(_changes, self._past):
            self._writers.setdefault(one.value, []).append(one)
        # Of these and all before them, when the last one ended.
        self._ends = {
            value: list(accumulate((one.ended_ns for one in alike), max))
            for value, alike in self._writers.items()
        }

    def fewest(self, *, certain: bool) -> Sequence[Operation]:
        """Looked for among the last ones first; nothing, unless it is certain that there is no order."""
        past = list(self._past)
        few = past if certain else []
        size = 1
        while size < len(past):
            size *= 2
            last = [*past[-size:], self._misfit]
            chosen = {id(one) for one in last} | {id(writer) for _, writer in self._missing(last)}
            part = [one for one in past if id(one) in chosen]
            if self._guilty(part):
                few = part
                break
        while len(fewer := fewest(few, self._guilty)) < len(few):
            few = list(fewer)
        return [self._past[one] for one in few]

    def _guilty(self, part: Sequence[Operation]) -> bool:
        unsure = set()
        for read, _ in self._missing(part):
            if not _changes(read):
                return False
            unsure.add(id(read))
        # A write asks less of an order than a compare-and-set.
        asked = [replace(one, op="write", expected=None) if id(one) in unsure else one for one in part]
        try:
            return any(Configurations(asked, lambda steps: steps > _A_PART or self._enough(steps)).misfits())
        except Undecided:
            return False

    def _missing(self, part: Sequence[Operation]) -> Iterator[tuple[Operation, Operation]]:
        """Who found a value, and what can have written it and isn't there."""
        there = {id(one) for one in part}
        over = sorted((one.ended_ns, one.invoked_ns) for one in part if _changes(one))
        newest = [-math.inf, *accumulate((began for _, began in over), max)]
        for read in part:
            overwritten = newest[bisect_left(over, (read.invoked_ns,))]
            for value, writers in self._writers.items():
                if read.op == "write" or not _fits(read, value):
                    continue
                place = bisect_right(writers, read.ended_ns, key=lambda one: one.invoked_ns)
                while place and self._ends[value][place - 1] >= overwritten:
                    place -= 1
                    if writers[place].ended_ns >= overwritten and id(writers[place]) not in there:
                        yield read, writers[place]
