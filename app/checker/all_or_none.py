"""All or none: a transaction took effect at each of its participants or at none, as its user was told.

What two-phase commit is for (Gray, "Notes on Data Base Operating Systems", 1978). A key is a transaction, and
its write is the user's request. Each participant is a process whose reads tell what it has of it: the value,
or null. The last one counts, so let all read at the end; who can't tell yet gets no answer.
"""

from collections.abc import Iterator, Sequence

from app.checker.history import History, Operation, writes
from app.checker.verdict import NOTHING, Verdict, violated, worst
from app.checker.wording import Wording, counted, quoted


def judge_all_or_none(history: History) -> Verdict:
    """Transactions: each is whole or not there at all, and both answers to its user are true."""
    groups, say = history.by_key(), Wording(history.start_ns)
    requests = writes(history.operations)
    size = f"{counted(len(requests), 'transaction')}, {len(writes(requests, 'ok'))} committed"
    held = Verdict("held", f"each transaction is at all of its participants or at none ({size})")
    found = [complaint for group in groups.values() for complaint in _complaints(group, say)]
    return worst([held, *found]) if groups else NOTHING


def _complaints(operations: Sequence[Operation], say: Wording) -> Iterator[Verdict]:
    """What is wrong with one transaction."""
    key = quoted(operations[0].key)
    ends = list({read.process: read for read in operations if read.op == "read"}.values())
    having = [end for end in ends if end.outcome == "ok" and end.value is not None]
    lacking = [end for end in ends if end.outcome == "ok" and end.value is None]
    if having and lacking:
        halves = f"{having[0].process} has {key}, and {lacking[0].process} has nothing of it"
        yield violated(f"{halves}: all or none was promised", having[0], lacking[0])
    for write in writes(operations, "ok", "refused"):
        told, untrue = ("committed", lacking) if write.outcome == "ok" else ("aborted", having)
        for end in filter(write.precedes, untrue):
            has = "has it" if end.value is not None else "has nothing of it"
            yield violated(f"{say.was_told(write)} that {key} is {told}, yet {end.process} {has}", write, end)
    if waiting := next((end for end in ends if end.outcome != "ok"), None):
        yield Verdict("in doubt", f"{waiting.process} can't tell yet what became of {key}")
    elif not ends:
        yield Verdict("in doubt", f"nobody looked what became of {key}")
