"""This module checks eventual consistency from the values and times of a history's last reads."""

import math
from collections.abc import Iterator, Sequence
from itertools import pairwise

from app.checker.consistency_models import recorded_versions
from app.checker.history import FaultEvent, Operation, Value
from app.checker.operation_descriptions import OperationFormatter
from app.checker.stale_reads import RegisterHistory, unwritten_read
from app.checker.verdict import Verdict, violated


def convergence(
    register: RegisterHistory,
    faults: Sequence[FaultEvent],
    quiet_s: float,
    say: OperationFormatter,
    *,
    is_at_rest: bool = True,
) -> tuple[int, list[Verdict]]:
    """Check that all processes read the same final value after the changes have stopped.

    Eventual consistency promises agreement, and nothing about recency (Viotti & Vukolić, ACM Computing
    Surveys 2016, section 3.2). Any write may therefore win, unless the system recorded a newer one. The
    initial value cannot win against a write. The definition does not say how long the replicas may take, so
    that time is a parameter. If a process's last read came too early, the result is inconclusive.

    Args:
        register: The operations on one key.
        faults: The history's fault events, which also count as changes.
        quiet_s: How many seconds after the last change a read must begin to count as a final read.
        say: Formats operations for the verdicts' sentences.
        is_at_rest: Whether the history says that the replicas had the time to agree. If not, final reads
            that disagree refute nothing, because later reads may still agree.

    Returns:
        The number of processes that read the key, and the "violated" and "in doubt" verdicts.
    """
    changes: list[float] = [fault.at_ns for fault in faults]
    # An unknown write never completes, but it cannot change the register again after it has been read.
    changes += [seen.ended_ns for seen in register.evidence()]
    quiet = max(changes, default=-math.inf) + quiet_s * 1e9
    last_reads = {read.process: read for read in register.reads}.values()
    late = [read for read in last_reads if read.invoked_ns >= quiet]
    early = [read for read in last_reads if read.invoked_ns < quiet]
    unwritten = (unwritten_read(read, register.sources.get(read.value), say) for read in register.reads)
    if invented := [*filter(None, unwritten)]:
        return len(last_reads), invented
    return len(last_reads), [
        verdict if is_at_rest or verdict.outcome != "violated" else _not_yet(verdict)
        for verdict in _verdicts(register, late, early, say)
    ]


def _not_yet(violation: Verdict) -> Verdict:
    remedy = 'add later reads, or add the line "The last reads are final"'
    sentence = f"{violation.sentence}. The replicas may still agree later: {remedy}"
    return Verdict("in doubt", sentence, violation.witness)


def lost_write(register: RegisterHistory, say: OperationFormatter) -> str:
    """Return a remark if the readers of a register that converged agree on a value that a write followed."""
    if not register.reads:
        return ""
    final = register.reads[-1]

    def typed(operation: Operation) -> Value:
        return say.aliases.get((operation.key, operation.value), operation.value)

    # A value that was written several times has several names, and the readers may have seen any of them.
    winners = [write for write in register.sources.values() if typed(write) == typed(final)]
    for seen in register.evidence():
        if (
            all(write.precedes(register.sources[seen.value]) for write in winners)
            if len(winners) > 1
            else register.older(final.value, seen.value)
        ):
            later = register.sources[seen.value]
            what = f"{later.process}'s later write of {say.value_of(later)}"
            return f"; {what} is a lost write, which this model allows"
    return ""


def _verdicts(
    register: RegisterHistory, late: Sequence[Operation], early: Sequence[Operation], say: OperationFormatter
) -> Iterator[Verdict]:
    for read, other in pairwise(sorted(late, key=lambda last_read: last_read.invoked_ns)):
        if read.value != other.value:
            yield violated(
                f"after the writes had stopped, {say.describe_invocation(read)}, "
                f"but {say.describe_invocation(other)}, and neither read again",
                read,
                other,
            )
    versions = recorded_versions([*register.sources.values(), *register.reads])
    newest = max(register.evidence(), key=lambda seen: versions.get((seen.key, seen.value), ()), default=None)
    for read in late:
        final = f"after the writes had stopped, {say.describe_invocation(read)} and did not read again"
        version = versions.get((read.key, read.value))
        if newest and read.value is None:
            yield violated(f"{final}, although {say.describe_completion(newest)}", newest, read)
        elif newest and version and version < versions[newest.key, newest.value]:
            yield violated(f"{final}, although the system ordered {say.value_of(newest)} last", newest, read)
    for read in early:
        soon = "its last read, which comes too early to show convergence"
        remedy = say.how_to_show_convergence(read)
        yield Verdict("in doubt", f"{say.describe_invocation(read)}, {soon}; {remedy}", (read,))
