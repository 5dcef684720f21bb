"""One register as its history shows it: which value was whose, and which value is known to be older.

Written values are unique, so each read tells which write it read from. The value before any write is null,
written by nobody before everything.

Of two values one is *older* if it was there before the other: an operation on it, its write or a read that
returned it, had ended before the other's write began. That is all that a clock outside can prove.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Self

from app.checker.history import History, HistoryError, Operation, Value, answered_reads, effective, writes
from app.checker.verdict import Verdict, violated
from app.checker.wording import Wording, quoted


@dataclass(frozen=True, slots=True)
class RegisterHistory:
    """The operations on one key, in the order of their invocation."""

    sources: Mapping[Value, Operation]  # the write of each value, the initial one's too
    reads: Sequence[Operation]  # that returned something
    shown: Mapping[Value, Operation]  # of all operations on a value, which ended first

    @classmethod
    def of(cls, operations: Sequence[Operation]) -> Self:
        """HistoryError if a value was written twice."""
        sources = sources_of(operations)
        reads = answered_reads(operations)
        shown = dict(sources)
        for read in reads:
            if read.value not in shown or read.ended_ns < shown[read.value].ended_ns:
                shown[read.value] = read
        return cls(sources, reads, shown)

    def older(self, one: Value, other: Value) -> bool:
        """Whether the clock proves that the one value was there before the other."""
        return self.shown[one].precedes(self.sources[other])

    def evidence(self) -> Iterator[Operation]:
        """Of each write that took effect for certain: its acknowledgement, or else the first to read it."""
        for value, write in self.sources.items():
            seen = write if write.outcome == "ok" else self.shown[value]
            if value is not None and seen.outcome == "ok":
                yield seen

    def stale(self, read: Operation, seen: Operation) -> "StaleRead":
        """A read of a value that is older than the one that was seen, with the plainest evidence."""
        newer = self.sources[seen.value]
        written = self.sources[read.value]
        return StaleRead(written if written.precedes(newer) else self.shown[read.value], newer, seen, read)

    def impossible_reads(self, say: Wording) -> Iterator[Verdict]:
        """The reads that break every promise for which the clock counts."""
        for read in self.reads:
            if impossible := impossible_read(read, self.sources.get(read.value), say):
                yield impossible


def all_new(operations: Sequence[Operation]) -> bool:
    """Whether no value was written twice, nor compared: then each read tells which write it read from."""
    written = [write.value for write in writes(operations, "ok", "unknown")]
    return len({None, *written}) > len(written) and not any(map(compares, operations))


def compares(one: Operation) -> bool:
    return one.op in ("cas", "miss")


def sources_of(operations: Sequence[Operation]) -> dict[Value, Operation]:
    """The write of each value, that of the initial value too. HistoryError if a value was written twice.

    A refused write didn't happen: its value may be written again, and then that write counts.
    """
    if any(map(compares, operations)):
        raise HistoryError("values are compared: nobody can say for certain which write was read")
    dawn = operations[0].invoked_ns - 1
    sources: dict[Value, Operation] = {write.value: write for write in writes(operations, "refused")}
    sources[None] = Operation("nobody", "write", operations[0].key, None, dawn, dawn, "ok")
    for write in writes(operations, "ok", "unknown"):
        if write.value in sources and sources[write.value].outcome != "refused":
            what = f"the write of {quoted(write.value)} to {quoted(write.key)} by {write.process}"
            raise HistoryError(f"{what} brings no new value: the values written must be unique, and not null")
        sources[write.value] = write
    return sources


def one_at_a_time(operations: Iterable[Operation]) -> None:
    """HistoryError if a process did two things at once: then nobody can tell which came first.

    Nothing comes after an unknown write: its process went on while it was under way.
    """
    latest: dict[str, Operation] = {}
    for operation in effective(operations):
        before = latest.get(operation.process)
        if before is not None and operation.invoked_ns <= before.ended_ns:
            if operation.invoked_ns == before.ended_ns:
                same = f"{quoted(operation.value)} at the nanosecond at which {quoted(before.value)} ended"
                raise HistoryError(f"{operation.process} began {same}: a finer clock must tell them apart")
            twice = f"{quoted(before.value)} and {quoted(operation.value)}"
            what = f"{operation.process} did two things at once, with {twice}"
            raise HistoryError(f"{what}: what does two things at once needs two names")
        if operation.outcome == "ok":
            latest[operation.process] = operation


def is_initial(operation: Operation) -> bool:
    return operation.op == "write" and operation.value is None


def unwritten_read(read: Operation, source: Operation | None, say: Wording) -> Verdict | None:
    """What no order of the operations could explain: a read of what nobody wrote."""
    if source is None:
        remedy = "" if read.value else " (where nothing is written yet, a read returns None)"
        return violated(f"{say.began(read)}, which nobody ever wrote{remedy}", read)
    if source.outcome == "refused":
        refusal = f"{say.was_told(source)} that the write of it was refused"
        return violated(f"{say.began(read)}, yet {refusal}", source, read)
    return None


def unwritten_reads(operations: Iterable[Operation], say: Wording) -> Iterator[Verdict]:
    """The reads, of whatever keys, that break every promise at all."""
    history = History.of(operations)
    sources = {key: sources_of(group) for key, group in history.by_key().items()}
    for read in answered_reads(history.operations):
        if unwritten := unwritten_read(read, sources[read.key].get(read.value), say):
            yield unwritten


def impossible_read(read: Operation, source: Operation | None, say: Wording) -> Verdict | None:
    """The same, or a read of what was written only later: impossible wherever the clock counts."""
    if source is not None and source.outcome != "refused" and read.precedes(source):
        return violated(f"{say.had_ended(read)} before {say.began(source)}", read, source)
    return unwritten_read(read, source, say)


@dataclass(frozen=True, slots=True)
class StaleRead:
    """A read of an older value after a newer one was there, and why the one is older than the other."""

    older: Operation  # ended
    newer: Operation  # before this began,
    seen: Operation  # and this, of the newer value too, ended
    read: Operation  # before the older value was read

    @property
    def witness(self) -> tuple[Operation, ...]:
        """Before the initial value there was nothing, so that it's older needs no evidence."""
        operations = {self.seen, self.read}
        if not is_initial(self.older):
            operations |= {self.older, self.newer}
        return tuple(sorted(operations, key=lambda operation: operation.invoked_ns))

    def effort(self) -> tuple[bool, int, int]:
        """What it takes to follow: easiest with a completed write as evidence, few operations, early ones."""
        return self.seen.op == "read", len(self.witness), self.read.invoked_ns

    def verdict(self, say: Wording) -> Verdict:
        value = quoted(self.read.value)
        if is_initial(self.older):
            why = f"{value} is the value before any write"
        else:
            why = f"{value} was older: {say.had_ended(self.older)}, before {say.began(self.newer)}"
        return violated(f"{say.began(self.read)} although {say.had_ended(self.seen)} ({why})", *self.witness)


def recent(operations: Sequence[Operation], most: int) -> list[Operation]:
    """The last ``most`` operations on one register, in order, and those that they can't be judged without.

    A part of a linearizable history is linearizable if it has the write of every value that is read in it.
    So this part begins with a completed write. What had ended before that began is left out, but for the
    writes of values that are still read: whoever reads another of those values later is rightly convicted.
    """
    turns = writes(operations[:-most], "ok")
    if not turns:
        return list(operations)
    kept = [operation for operation in operations if not operation.precedes(turns[-1])]
    read = {one.value for one in answered_reads(kept)}
    sources = [one for one in writes(operations) if one.precedes(turns[-1]) and one.value in read]
    return [*sources, *kept]
