"""This module checks the models on a long history, with memory that is linear in its length.

The exact algorithms store a set of operations for each operation, so their memory is quadratic. Two facts
decide most long histories without them:

- A sequential order is a proof of all weaker models. If the order of each key's writes is given, finding one
  is a topological sort (see app.checker.order_search). This module guesses the writes' order from the clock.
- A part of a history that violates a model is a proof that the history violates it. If the sort finds a
  cycle, the operations around that cycle are such a part, or else the guess was bad.

Invariant: "held" and "violated" both rest on a proof. A history for which neither is found is undecided.
"""

import math
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from graphlib import CycleError, TopologicalSorter
from heapq import heappop, heappush, nlargest
from itertools import count, pairwise
from operator import attrgetter

from app.checker.consistency_models import ModelName, Versions, find_model_violation
from app.checker.history import History, Operation, Value, possibly_effective, successful_reads, writes
from app.checker.model_algorithms.write_orders import BY_TIME
from app.checker.operation_descriptions import OperationFormatter
from app.checker.verdict import Verdict

LONG = 2_000  # operations. The exact algorithms are quick on fewer.
MAX_EXACT = 10_000  # operations. The exact algorithms need about 50 MB for so many.
_NEIGHBOURS = 50
_SUSPECT_EDGES = 2


class _NoOrder(Exception):
    """The guess leads to no sequential order. The arguments are the operations that are in the way."""


class LongHistory:
    """The checks of the models other than linearizability on one long history.

    Args:
        operations: The operations, in the order of their invocation. Every value that was read must have
            been written.
        versions: The order of the writes as the system recorded it.
    """

    def __init__(self, operations: Sequence[Operation], versions: Versions) -> None:
        self._operations, self._versions = operations, versions
        seen = {(read.key, read.value) for read in successful_reads(operations)}
        # An unknown write that is never read can always come last.
        effective = [
            operation
            for operation in possibly_effective(operations)
            if operation.outcome == "ok" or (operation.key, operation.value) in seen
        ]
        self._sources = {(write.key, write.value): write for write in writes(effective)}
        self._suspects: Sequence[Operation] = ()
        try:
            _require_sequential_order(effective, versions)
        except _NoOrder as obstacle:
            self._suspects = obstacle.args

    def find_violation(self, name: ModelName, say: OperationFormatter, budget: int) -> Verdict | None:
        """Return what :func:`find_model_violation` returns, or "in doubt" if the history is too long."""
        early = self._reads_before_their_writes()[:1] if name == "real-time causal" else []
        if not (suspects := early or self._suspects):
            return None
        in_part = find_model_violation(name, self._around(suspects), self._versions, say, budget)
        if in_part and in_part.outcome == "violated":
            return in_part
        if len(self._operations) <= MAX_EXACT:
            return find_model_violation(name, self._operations, self._versions, say, budget)
        return Verdict(
            "in doubt",
            f"the history is too long to decide this model: record at most {MAX_EXACT:,} operations",
        )

    def _reads_before_their_writes(self) -> list[Operation]:
        reads = (read for read in successful_reads(self._operations) if read.value is not None)
        return [read for read in reads if read.precedes(self._sources[read.key, read.value])]

    def _around(self, suspects: Sequence[Operation]) -> list[Operation]:
        """Return the suspects and their writes, with their neighbours in time, key and process."""
        chosen = set[int]()
        for suspect in {*suspects, *(self._sources.get((one.key, one.value), one) for one in suspects)}:
            for group_of in (type, attrgetter("key"), attrgetter("process")):
                own = group_of(suspect)
                group = [operation for operation in self._operations if group_of(operation) == own]
                at = next(at for at, operation in enumerate(group) if operation is suspect)
                chosen.update(map(id, group[max(at - _NEIGHBOURS, 0) : at + _NEIGHBOURS]))
        return [operation for operation in self._operations if id(operation) in chosen]


def _require_sequential_order(operations: Sequence[Operation], versions: Versions) -> None:
    """Look for one order of all operations that explains every read.

    Raises:
        _NoOrder: The guessed order of the writes leads to none.
    """
    keys = History(tuple(operations)).by_key()
    orders = {key: _order_of_values(own, versions) for key, own in keys.items()}
    written = {(one.key, one.value): at for at, one in enumerate(operations) if one.op == "write"}
    successor = {(key, old): written[key, new] for key in keys for old, new in pairwise(orders[key])}
    graph, latest = TopologicalSorter[int](), dict[str, int]()
    for at, operation in enumerate(operations):
        place = operation.key, operation.value
        if operation.process in latest:
            graph.add(at, latest[operation.process])
        if operation.outcome == "ok":
            latest[operation.process] = at
        if operation.op == "read" and place in written:
            graph.add(at, written[place])
        if place in successor:
            graph.add(successor[place], at)
    try:
        graph.prepare()
    except CycleError as error:
        edges = _most_backward(error.args[1], float)
        raise _NoOrder(*(operations[at] for edge in edges for at in edge)) from None


def _order_of_values(operations: Sequence[Operation], versions: Versions) -> list[Value]:
    """Order one key's values as its processes and its versions demand, and otherwise by the clock.

    Raises:
        _NoOrder: The demands contain a cycle.
    """
    sources: dict[Hashable, Operation] = {write.value: write for write in writes(operations)}
    moments = _moments(operations)
    graph = TopologicalSorter[Hashable]({value: [None] for value in sources})
    reasons: dict[tuple[Hashable, Hashable], tuple[Operation, Operation]] = {}
    latest: dict[str, Operation] = {}
    for operation in operations:
        before = latest.get(operation.process, operation)
        if before.value != operation.value:
            graph.add(operation.value, before.value)
            reasons.setdefault((before.value, operation.value), (before, operation))
        if operation.outcome == "ok":
            latest[operation.process] = operation
    # Each version is a node too, which follows its values and precedes those of the next version.
    ranks = {one.value: versions[place] for one in operations if (place := (one.key, one.value)) in versions}
    lower = {higher: rank for rank, higher in pairwise(sorted(set(ranks.values())))}
    for value, rank in ranks.items():
        graph.add(rank, value)
        graph.add(value, lower.get(rank))
    try:
        graph.prepare()
    except CycleError as error:
        values = [node for node in error.args[1][1:] if node in moments]
        edges = _most_backward([values[-1], *values], moments.__getitem__)
        ends = (reasons.get(edge) or filter(None, map(sources.get, edge)) for edge in edges)
        raise _NoOrder(*(operation for pair in ends for operation in pair)) from None
    order = [sources[node] for node in _earliest_first(graph, moments) if node in sources]
    if versions is BY_TIME:
        _require_real_time(order)
    return [None, *(write.value for write in order)]


def _moments(operations: Sequence[Operation]) -> dict[Hashable, float]:
    """Return when each value was probably written. These moments linearize a linearizable register."""
    first_ends: dict[Hashable, float] = {None: -math.inf}
    for operation in operations:
        first_ends[operation.value] = min(operation.ended_ns, first_ends.get(operation.value, math.inf))
    last_starts: dict[Hashable, int] = {operation.value: operation.invoked_ns for operation in operations}
    return {value: min(end, last_starts.get(value, end)) for value, end in first_ends.items()}


def _earliest_first(
    graph: TopologicalSorter[Hashable], moments: Mapping[Hashable, float]
) -> Iterable[Hashable]:
    ready: list[tuple[float, int, Hashable]] = []
    arrivals = count()
    while graph.is_active():
        for node in graph.get_ready():
            heappush(ready, (moments.get(node, -math.inf), next(arrivals), node))
        *_, node = heappop(ready)
        graph.done(node)
        yield node


def _require_real_time(order: Sequence[Operation]) -> None:
    last_begun = None
    for write in order:
        if last_begun and write.precedes(last_begun):
            raise _NoOrder(last_begun, write)
        last_begun = max(last_begun or write, write, key=attrgetter("invoked_ns"))


def _most_backward[Node](cycle: Sequence[Node], moment: Callable[[Node], float]) -> list[tuple[Node, Node]]:
    """Return the edges of a cycle that lead furthest back in time. They are the likeliest faults."""
    return nlargest(_SUSPECT_EDGES, pairwise(cycle), key=lambda edge: moment(edge[0]) - moment(edge[1]))
