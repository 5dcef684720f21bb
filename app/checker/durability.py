"""This module checks durability: acknowledged transactions are stored, and aborted transactions are not.

Primary-backup replication provides this guarantee (Alsberg & Day, ICSE 1976; Budhiraja et al., "The
Primary-Backup Approach", 1993).

In the history, a key is the id of a transaction. Each key has one value, but a client may retry its
request, so writes of the same value to the same key are attempts of one transaction. A read returns the
stored value, or null if nothing is stored.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise

from app.checker.history import History, Operation, successful_reads, writes
from app.checker.operation_descriptions import OperationFormatter, pluralize, quoted
from app.checker.verdict import NOTHING_RECORDED, Verdict, violated, worst


def durable(history: History) -> Verdict:
    """Check that every acknowledged transaction is stored once, and that nothing aborted or invented is.

    The verdict is "in doubt" if an acknowledged key was never read afterwards.
    """
    say = OperationFormatter(history.start_ns)
    groups = history.by_key()
    rules = (_lost_writes, _aborted_but_stored, _invented_values, _ids_with_two_values, _unaudited_writes)
    complaints = [complaint for group in groups.values() for rule in rules for complaint in rule(group, say)]
    complaints += _stored_twice(history, say)
    kept = sum(1 for group in groups.values() if writes(group, "ok"))
    size = pluralize(kept, "acknowledged transaction")
    held = Verdict("held", f"every acknowledged transaction is stored, and no aborted one is ({size})")
    return worst([held, *complaints]) if groups else NOTHING_RECORDED


def _lost_writes(operations: Sequence[Operation], say: OperationFormatter) -> Iterator[Verdict]:
    for write in writes(operations, "ok"):
        for read in successful_reads(operations):
            if write.precedes(read) and read.value != write.value:
                found = "nothing" if read.value is None else quoted(read.value)
                response = f"{say.describe_response(write)} that {quoted(write.key)} is stored"
                later = say.timed(f"{read.process} found {found} there", read.invoked_ns)
                yield violated(f"{response}, yet {later}", write, read)


def _aborted_but_stored(operations: Sequence[Operation], say: OperationFormatter) -> Iterator[Verdict]:
    """Find reads of an aborted value. A refusal is final unless a retry may have succeeded since."""
    for refused in writes(operations, "refused"):
        others = [write for write in writes(operations, "ok", "unknown") if write.value == refused.value]
        was_stored = any(write.precedes(refused) for write in others)
        later = [
            attempt
            for attempt in others
            if attempt.outcome == "ok" or attempt.invoked_ns > refused.invoked_ns
        ]
        for read in successful_reads(operations):
            if not refused.precedes(read) or read.value != refused.value:
                continue
            if was_stored or all(map(read.precedes, later)):
                response = f"{say.describe_response(refused)} that {quoted(refused.key)} was not stored"
                had = say.timed(f"{read.process} had it", read.invoked_ns)
                yield violated(f"{response}, yet {had}", refused, read)


def _invented_values(operations: Sequence[Operation], say: OperationFormatter) -> Iterator[Verdict]:
    for read in successful_reads(operations):
        attempts = [write for write in writes(operations) if write.value == read.value]
        if read.value is not None and all(read.precedes(attempt) for attempt in attempts):
            yield violated(
                f"{say.describe_invocation(read)}, which no client had submitted as {quoted(read.key)}", read
            )


def _ids_with_two_values(operations: Sequence[Operation], say: OperationFormatter) -> Iterator[Verdict]:
    """Find an id that was acknowledged with two different values, or read with two different values."""
    key = quoted(operations[0].key)
    for first, second in pairwise(writes(operations, "ok")):
        if first.value != second.value:
            both = f"{quoted(first.value)} and {quoted(second.value)} were both acknowledged as {key}"
            yield violated(
                f"{both}: {say.describe_response(first)} and {say.describe_response(second)}", first, second
            )
    for first, second in pairwise(read for read in successful_reads(operations) if read.value is not None):
        if first.value != second.value:
            yield violated(
                f"{key} has two values: {say.describe_invocation(first)}, {say.describe_invocation(second)}",
                first,
                second,
            )


def _unaudited_writes(operations: Sequence[Operation], say: OperationFormatter) -> Iterator[Verdict]:
    acknowledged = writes(operations, "ok")
    reads = successful_reads(operations)
    if acknowledged and not any(write.precedes(read) for write in acknowledged for read in reads):
        response = f"{say.describe_response(acknowledged[0])} that {quoted(acknowledged[0].key)} is stored"
        yield Verdict("in doubt", f"{response}, but no process read it afterwards")


def _stored_twice(history: History, say: OperationFormatter) -> Iterator[Verdict]:
    first_reads: dict[object, Operation] = {}
    for read in successful_reads(history.operations):
        first = first_reads.setdefault(read.value, read)
        if read.value is not None and first.key != read.key:
            twice = (
                f"{say.describe_invocation(first)} as {quoted(first.key)} "
                f"and {say.describe_invocation(read)} as {quoted(read.key)}"
            )
            yield violated(f"stored twice: {twice}", first, read)
