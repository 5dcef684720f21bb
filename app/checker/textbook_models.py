"""This module checks a history in the textbook's notation against the textbook's consistency models.

Such a history differs from a recorded one in four ways. Its tabs may give it several readings, and a
model is decided only if they agree. It has no clock, so it can refute eventual consistency only if
it states that the system has come to rest. It is also checked for strict consistency. And it is small, so a
value may be written twice: every choice of the write that each read saw is then tried.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice, product
from typing import Literal, TypeAlias

from app.checker.check_all_models import GUARANTEES, Finding, Guarantee, HistoryChecks
from app.checker.consistency_models import MODELS, STEP_BUDGET, recorded_versions
from app.checker.history import INITIAL_WRITER, History, Operation, Value, writes
from app.checker.imported_history import Times
from app.checker.operation_descriptions import UntimedFormatter, pluralize
from app.checker.order_search import NumberedEvents
from app.checker.typed_histories.screens import TAB_DOUBT
from app.checker.typed_histories.spellings import ASKED

TextbookModel: TypeAlias = Literal["strict", Guarantee]
TEXTBOOK_MODELS: tuple[TextbookModel, ...] = ("strict", *GUARANTEES)
_MAX_CHOICES = 256
_FROM_BEST_TO_WORST = ("held", "undecided", "violated")
_WITH_REAL_TIME: dict[TextbookModel, tuple[TextbookModel, ...]] = {
    "sequential": ("strict", "linearizable"),
    "causal": ("real-time causal",),
}
_NEEDS_TIME = Finding(
    "undecided",
    0,
    "the history shows no real time; give each process a line, and indent the later operations or draw each "
    "operation as |--W(x)a--|",
)


def iter_textbook_findings(
    history: History,
    *,
    has_real_time: bool = True,
    is_at_rest: bool = False,
    other_times: Sequence[Times] = (),
) -> Iterator[tuple[TextbookModel, Finding]]:
    """Return an iterator over the finding for each of ``TEXTBOOK_MODELS``, fastest first.

    Args:
        history: A history from app.checker.textbook_notation.
        has_real_time: Whether the times say which operations of different processes came first. If not, a
            model that depends on real time is undecided, unless a weaker model is violated.
        is_at_rest: Whether the history states that its last reads are final. A recorded order of writes
            states that for its variable.
        other_times: The times in the other readings of the text.
    """
    readings = (history, *(_with_times(history, times) for times in other_times))
    findings = (_with_each_answer(reading, has_real_time, is_at_rest) for reading in readings)
    for (model, finding), *others in zip(*findings, strict=True):
        results = {(one.verdict, one.answers) for one in (finding, *(other for _, other in others))}
        doubt = Finding("undecided", finding.operations, f"{TAB_DOUBT}: use spaces instead")
        yield model, finding if len(results) == 1 else doubt


def _with_times(history: History, times: Times) -> History:
    """Return the history in another reading. The initial values stay before the first column."""
    spans = (times.get((one.process, one.invoked_ns), (0, 0)) for one in history.operations)
    return History.of(
        replace(one, invoked_ns=start, returned_ns=end)
        for one, (start, end) in zip(history.operations, spans, strict=True)
    )


def _with_each_answer(
    history: History, has_real_time: bool, is_at_rest: bool
) -> Iterator[tuple[TextbookModel, Finding]]:
    asked = next((read for read in history.operations if read.value == ASKED), None)
    if asked is None:
        yield from _with_known_time(history, has_real_time, is_at_rest)
        return
    changes = [write for write in writes(history.operations) if write.key == asked.key]
    nil = [] if any(write.process == INITIAL_WRITER for write in changes) else [None]
    values = list(dict.fromkeys([*nil, *(write.value for write in changes)]))
    answered = (
        History(tuple(replace(one, value=value) if one is asked else one for one in history.operations))
        for value in values
    )
    findings = (_with_known_time(answer, has_real_time, is_at_rest) for answer in answered)
    for results in zip(*findings, strict=True):
        yield results[0][0], _answer(asked, values, [finding for _, finding in results])


def _answer(asked: Operation, values: Sequence[Value], findings: Sequence[Finding]) -> Finding:
    """Combine a model's findings for the values of an open read, and say which values the model allows."""
    names = list(map(UntimedFormatter(0).value, values))
    allowed, undecided = (
        " or ".join(name for name, finding in zip(names, findings, strict=True) if finding.verdict == verdict)
        for verdict in ("held", "undecided")
    )
    name, best = min(
        zip(names, findings, strict=True), key=lambda pair: _FROM_BEST_TO_WORST.index(pair[1].verdict)
    )
    read = f"{asked.process}'s open read of {asked.key}"
    if allowed:
        summary = f"{read} may return {allowed}" + (
            f", and is undecided for {undecided}" if undecided else ""
        )
    else:
        summary = f"{read} is undecided for {undecided}" if undecided else f"no value of {read} helps"
    answers = frozenset(zip(names, (finding.verdict for finding in findings), strict=True))
    sentence = f"{summary}. If it returns {name}: {best.sentence}"
    return replace(best, sentence=sentence, rule="", answers=answers)


def _with_known_time(
    history: History, has_real_time: bool, is_at_rest: bool
) -> Iterator[tuple[TextbookModel, Finding]]:
    for model, finding in _with_best_choice(history, is_at_rest):
        if has_real_time:
            yield model, finding
        elif model == "eventually convergent":
            yield model, finding if _reads_unwritten_value(history) else _NEEDS_TIME
        elif model not in ("strict", "linearizable", "real-time causal"):
            yield model, finding
            for stronger in _WITH_REAL_TIME.get(model, ()):
                yield stronger, finding if finding.verdict == "violated" else _NEEDS_TIME


def _reads_unwritten_value(history: History) -> bool:
    written = {(write.key, write.value) for write in writes(history.operations)}
    return any(one.value is not None and (one.key, one.value) not in written for one in history.operations)


def _with_best_choice(history: History, is_at_rest: bool) -> Iterator[tuple[TextbookModel, Finding]]:
    choices = list(islice(_with_unique_values(history), _MAX_CHOICES + 1))
    for results in zip(*(_findings(*choice, is_at_rest) for choice in choices), strict=True):
        findings = [finding for _, finding in results]
        best = min(findings, key=lambda finding: _FROM_BEST_TO_WORST.index(finding.verdict))
        if best.verdict != "held" and len(choices) > _MAX_CHOICES:
            sentence = "too many writes have the same value, so give each write a value of its own"
            best = Finding("undecided", best.operations, sentence)
        elif best.verdict == "violated" and len(choices) > 1:
            assumed = (
                (finding, _assumed_sources(history, chosen, finding))
                for finding, (chosen, _) in zip(findings, choices, strict=True)
            )
            best, remark = min(assumed, key=lambda pair: bool(pair[1]))
            best = replace(best, sentence=best.sentence + remark, rule=best.rule and best.rule + remark)
        yield results[0][0], best


def _assumed_sources(history: History, chosen: History, violation: Finding) -> str:
    """Return a remark that names the write chosen for each read in a witness, where there was a choice."""
    say = UntimedFormatter(0)
    renamed = {(one.key, one.value): at for at, one in enumerate(chosen.operations) if one.op == "write"}
    assumptions = []
    for index in violation.indexes:
        read = history.operations[index]
        alike = [
            write
            for write in writes(history.operations)
            if (write.key, write.value) == (read.key, read.value)
        ]
        if read.op == "read" and len(alike) > 1:
            source = history.operations[renamed[read.key, chosen.operations[index].value]]
            own = [write for write in alike if write.process == source.process]
            which = f" (number {own.index(source) + 1} of its {len(own)} such writes)" if len(own) > 1 else ""
            name = (
                "the initial value"
                if source.process == INITIAL_WRITER
                else f"{source.process}'s write{which}"
            )
            assumptions.append(f"{read.process}'s read of {say.value_of(read)} saw {name}")
    if not assumptions:
        return ""
    return f"; this assumes that {', and '.join(assumptions)}, but every other choice violates the model too"


def _with_unique_values(history: History) -> Iterator[tuple[History, UntimedFormatter]]:
    """Yield the history for each choice of the writes that its reads saw, with repeated values renamed."""
    names: dict[tuple[str, Value], list[Value]] = {}
    aliases: dict[tuple[str, Value], Value] = {}
    options: list[list[Value]] = []
    for operation in history.operations:
        # A read gets the list of all names of its value, including those of later writes.
        same = names.setdefault((operation.key, operation.value), [])
        if operation.op == "write":
            same.append(f"{operation.value}#{len(same)}" if same else operation.value)
            if len(same) > 1:
                aliases[operation.key, same[-1]] = operation.value
        options.append(same[-1:] if operation.op == "write" else same)
    say = UntimedFormatter(history.start_ns, aliases)
    pairs = list(zip(history.operations, options, strict=True))
    # The first choice is the most natural one: each read saw the latest write that began in time.
    sources = {(one.key, same[0]): one for one, same in pairs if one.op == "write"}
    likeliest_first = (
        sorted(
            same,
            key=lambda name: (one.precedes(sources[one.key, name]), -sources[one.key, name].invoked_ns),
        )
        or [one.value]
        for one, same in pairs
    )
    for values in product(*likeliest_first):
        renamed = (
            replace(operation, value=value) for (operation, _), value in zip(pairs, values, strict=True)
        )
        yield History(tuple(renamed)), say


def _findings(
    history: History, say: UntimedFormatter, is_at_rest: bool
) -> Iterator[tuple[TextbookModel, Finding]]:
    at_rest = {operation.key for operation in history.operations if is_at_rest or operation.version}
    checks = HistoryChecks(history, together=True, budget=STEP_BUDGET, say=say)
    for model, finding in checks.findings(0, at_rest):
        if model == "linearizable":
            yield "strict", _strict_finding(history, finding, say)
        yield model, finding


def _strict_finding(history: History, linearizable: Finding, say: UntimedFormatter) -> Finding:
    """Decide whether every read returned the most recent write.

    Strict consistency needs the instant of each operation, but the history gives only an interval. The model
    is violated if no choice of instants satisfies it, which is the definition of "not linearizable". It
    holds if every choice that agrees with the stated order satisfies it. Otherwise it is undecided.
    """
    if linearizable.verdict != "held":
        return linearizable
    if overlap := _deciding_overlap(history):
        first, second = (
            f"{operation.process}'s {operation.op} of {say.value_of(operation)}" for operation in overlap
        )
        sentence = (
            f"{first} and {second} overlap, so the history does not show which came first; "
            "move one of them to the right of the other"
        )
        indexes = tuple(sorted(map(history.operations.index, overlap)))
        return Finding("undecided", linearizable.operations, sentence, indexes)
    size = pluralize(linearizable.operations, "operation")
    return replace(linearizable, sentence=f"every read returned the most recent write ({size})")


def _deciding_overlap(history: History) -> tuple[Operation, Operation] | None:
    """Return two unordered operations whose order decides which write is the most recent for a read."""
    events = NumberedEvents.of(history.operations)
    known = MODELS["linearizable"].constraints(events, recorded_versions(history.operations))
    # That a write comes before its reads is what has to be shown, so only the clock may say so.
    past = events.closure(
        (
            pair
            for pair in known
            if events[pair[1]].op == "write" or events[pair[0]].precedes(events[pair[1]])
        ),
        0,
    )
    assert past is not None  # the history is linearizable

    def are_ordered(one: int, other: int) -> bool:
        return bool(past[one] >> other & 1 or past[other] >> one & 1)

    for read, source in enumerate(events.source):
        for write in (source, *events.places.values()) if read != source else ():
            if (
                events[write].key != events[read].key
                or events[write].value is None
                or past[write] >> read & 1
            ):
                continue
            if not are_ordered(write, read):
                return events[write], events[read]
            if write != source and not are_ordered(write, source):
                return events[write], events[source]
    return None
