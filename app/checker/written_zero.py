"""This module handles a read of 0 or false, a value that is written but may also be the initial one."""

import math
from collections import Counter
from collections.abc import Iterator
from operator import eq

from app.checker.history import INITIAL_WRITER, History, HistoryError, successful_reads, writes
from app.checker.imported_history import Recording
from app.checker.initial_value import how_to_declare, is_zero, with_initial_values
from app.checker.linearizability_search import LinearizationSearch, SearchLimitReached, ShouldGiveUp
from app.checker.textbook_models import iter_textbook_findings
from app.checker.verdict import Verdict

# All models are checked twice, for each choice of the writes that the reads saw, without a time limit.
_MAX_COMPARED_OPERATIONS = 20
_MAX_COMPARED_CHOICES = 32


def hints_on_written_zero(
    history: History, verdict: Verdict, recording: Recording, enough: ShouldGiveUp
) -> tuple[str, ...]:
    """Say how to declare 0 or false as the initial value of a recorded history, if that changes a result.

    Args:
        history: The history that was checked, with the writes of its initial values.
        verdict: Whether that history is linearizable.
        recording: The contents of the file.
        enough: Decides when to give up the search for an order.

    Raises:
        HistoryError: The results of a typed history may depend on that initial value.
    """
    if recording.is_textbook:
        _require_one_start(history, recording)
    elif verdict.outcome == "violated":
        return _for_recorded_history(history, enough)
    return ()


def _require_one_start(history: History, recording: Recording) -> None:
    """Refuse a typed history whose results depend on whether it starts at NIL or at 0."""
    declared = {first.key: first.value for first in history.operations if first.process == INITIAL_WRITER}
    reads = successful_reads(history.operations)
    # A variable whose first operation writes 0 has got its start from the author.
    started = {
        key for key, (first, *_) in history.by_key().items() if first.op == "write" and is_zero(first.value)
    }
    zeros = {
        read.key: read.value
        for read in reads
        if is_zero(read.value) and read.key not in {*declared, *started}
    }
    declares_nil = recording.declares_initial_value and not declared
    if not zeros or declares_nil or any(read.value is None for read in reads):
        return

    def verdicts(candidate: History) -> Iterator[str]:
        findings = iter_textbook_findings(
            candidate,
            has_real_time=recording.has_real_time,
            is_at_rest=recording.is_at_rest,
            other_times=recording.other_times,
        )
        return (finding.verdict for _, finding in findings)

    other = with_initial_values(history, declared | zeros, nil_is_initial=True)
    sources = Counter((write.key, write.value) for write in writes(other.operations))
    choices = math.prod(sources[read.key, read.value] or 1 for read in successful_reads(other.operations))
    is_small = len(history.operations) <= _MAX_COMPARED_OPERATIONS and choices <= _MAX_COMPARED_CHOICES
    if is_small and all(map(eq, verdicts(history), verdicts(other), strict=False)):
        return
    line = ", ".join(f"{key} = {value}" for key, value in zeros.items())
    raise HistoryError(
        f"a read of {next(iter(zeros.values()))} may return a written or the initial value: add the line "
        f'"Initially {line}" or "Initially {" = ".join(zeros)} = NIL"'
    )


def _for_recorded_history(history: History, enough: ShouldGiveUp) -> tuple[str, ...]:
    reads = successful_reads(history.operations)
    zero = next((read for read in reads if is_zero(read.value)), None)
    has_start = any(first.process == INITIAL_WRITER for first in history.operations)
    if zero is None or has_start or any(read.value is None for read in reads):
        return ()
    started = with_initial_values(history, dict.fromkeys(history.by_key(), zero.value))
    try:
        if any(any(LinearizationSearch(own, enough).misfits()) for own in started.by_key().values()):
            return ()
    except SearchLimitReached:
        return ()
    return (how_to_declare(zero.key, zero.value, is_textbook=False),)
