"""This module holds the test cases of the assignment ``quorum``, and the feedback for each mistake."""

import random
from collections.abc import Iterator, Sequence
from functools import cache, partial
from itertools import cycle
from types import ModuleType

from app.consistency.engine.versions import UNWRITTEN, Version, Versioned
from app.project.protocols import QUORUM
from homework.grading import Assignment, Mistake, Severity
from homework.grading.edge_inputs import BOUNDARIES, UNSHARED, separate

OLD, NEW = Versioned(Version(2, "k"), b"green"), Versioned(Version(3, "c"), b"blue")
# Two writers have chosen the same counter.
ADAS, BOBS = Versioned(Version(4, "ada's"), b"red"), Versioned(Version(4, "bob's"), b"black")
ADAS_BLACK = Versioned(ADAS.version, BOBS.value)
LATE = Versioned(Version(1 << 61, "k"), b"")  # later than any clock
_LONG_ID = "0123456789abcdef" * 3
# The ids of two writes. They differ in one place, or only in the order of their characters.
_SIMILAR_IDS = (
    ("0a0", "0a1"),
    ("0a1", "1a0"),
    (f"0{_LONG_ID}", f"1{_LONG_ID}"),
    (f"{_LONG_ID}0", f"{_LONG_ID}1"),
    (f"{_LONG_ID}0{_LONG_ID}", f"{_LONG_ID}1{_LONG_ID}"),
)


def _version(version: Version) -> str:
    return f"Version({version.counter}, {version.writer!r})"


def _value(value: Versioned) -> str:
    return f"Versioned({_version(value.version)}, {value.value!r})"


def _values(values: Sequence[Versioned]) -> str:
    return f"[{', '.join(map(_value, values))}]"


@cache
def _generated_answers() -> list[list[Versioned]]:
    """Return answers of one to seven replicas: unwritten, with equal counters, and with large counters.

    The inputs are the same in every run. They find a mistake that depends on the number of answers or on
    the size of a counter in milliseconds, where the simulation needs many seeds.
    """
    choose = random.Random(1)
    inputs = []
    for size in range(1, 8):
        for counter in (0, 8, 98, 254):
            versions = [Version(counter + step, writer) for step in (1, 2) for writer in ("9f", "a0", "a1")]
            values = [Versioned(version, choose.choice((b"", b"red", b"blue"))) for version in versions]
            for _ in range(2):
                inputs.append(choose.choices([UNWRITTEN, *values], k=size))
            old, new = sorted(choose.sample([UNWRITTEN, *values], 2), key=lambda value: value.version)
            inputs.append([new] * (size - 1) + [old])
        # Only one replica has the newest version, in each position.
        inputs += [[OLD] * at + [NEW] + [OLD] * (size - at - 1) for at in range(size)]
    pairs = [(Version(counter, "b"), Version(counter + 1, "a")) for counter in BOUNDARIES]
    pairs += [(Version(UNSHARED, lower), Version(UNSHARED, higher)) for lower, higher in _SIMILAR_IDS]
    pairs.append((Version(4, "ab"), Version(4, "b")))  # the longer id is the smaller one
    for lower, higher in pairs:
        old, new = Versioned(lower, b"green"), Versioned(higher, b"blue")
        inputs += [[old, new, new], [new, new, old]]
    return [[_received(answer) for answer in answers] for answers in inputs]


def _received(answer: Versioned) -> Versioned:
    """Two replicas that hold the same write send equal replies, but not the same object."""
    return Versioned(Version(separate(answer.version.counter), separate(answer.version.writer)), answer.value)


def _greatest(answers: Sequence[Versioned]) -> Versioned:
    return max(answers, key=lambda value: value.version)


def _holders(answers: Sequence[Versioned]) -> int:
    return answers.count(_greatest(answers))


@cache
def _generated_cases() -> list[tuple[list[Versioned], Versioned, int]]:
    """Return each list of generated answers with its newest answer, and how often that answer occurs."""
    return [(answers, _greatest(answers), _holders(answers)) for answers in _generated_answers()]


def _newest(submission: ModuleType) -> Iterator[str]:
    one_is_new = [NEW, OLD, OLD], [OLD, NEW, OLD], [OLD, OLD, NEW]
    for answers in ([OLD, NEW, NEW], [OLD], *one_is_new, [OLD, ADAS, NEW]):
        chosen, expected = submission.newest(list(answers)), _greatest(answers)
        mistake = partial(Mistake, call=f"newest({_values(answers)})", expected=_value(expected))
        if chosen not in answers:
            why = "It must return one of the replies, which has both a version and a value."
            yield mistake(f"newest returned {chosen!r}. {why}", got=repr(chosen))
        elif chosen != expected:
            held = ", ".join(f"{value.value.decode()} (counter {value.version.counter})" for value in answers)
            why = "which a later write has replaced"
            if answers.count(chosen) > 1:
                why += ". It does not matter how many replies have the same value"
            message = f"The replies were {held}. newest chose {chosen.value.decode()}, {why}."
            yield mistake(message, got=_value(chosen))
    if (first := submission.newest([ADAS, BOBS])) != (second := submission.newest([BOBS, ADAS])):
        yield Mistake(
            "Two replies have counter 4, and your choice depends on their order. Two clients could "
            "read different values from the same replicas.",
            "nearly correct",
            call=f"newest({_values([ADAS, BOBS])}), and the same in reverse order",
            expected="the same value both times",
            got=f"{first!r}, then {second!r}",
        )
    for answers, greatest, _ in _generated_cases():
        if (chosen := submission.newest(list(answers))) != greatest:
            yield Mistake(
                "newest did not return the reply with the greatest version.",
                "nearly correct",
                call=f"newest({_values(answers)})",
                expected=_value(greatest),
                got=repr(chosen),
            )
            return


def _next_version(submission: ModuleType) -> Iterator[str]:
    answers = [OLD, ADAS, NEW]
    mine, other = submission.next_version(answers, "x"), submission.next_version(answers, "y")
    call = f"next_version({_values(answers)}, 'x')"
    mistake = partial(Mistake, call=call, expected="a Version with a counter above 4", got=repr(mine))
    if not isinstance(mine, Version):
        yield mistake(f"next_version returned {mine!r}, but it must return a Version.")
        return
    if mine == other:
        yield mistake(
            f"Two concurrent writes both get {_version(mine)}. Replicas could then hold different "
            "values under the same version.",
            "nearly correct",
            call=f"{call}, and the same with 'y'",
            expected="two different versions",
            got=f"{mine!r} both times",
        )
    if mine.counter == ADAS.version.counter:
        yield mistake(
            "A replica holds counter 4, and the new write also gets counter 4. Depending on its id, "
            "the new write may count as the older one."
        )
    elif mine < ADAS.version:
        yield mistake(
            f"A replica holds counter 4, but the new write gets counter {mine.counter}. The new "
            "write counts as older than the value that it should replace."
        )
    elif (mine := submission.next_version([LATE], "x")) < LATE.version:
        yield Mistake(
            "A replica holds a very large counter, and the new write gets a smaller one. If you use "
            "a clock, remember that another client's clock may be ahead of yours.",
            call=f"next_version({_values([LATE])}, 'x')",
            expected=f"a Version with a counter above {LATE.version.counter}",
            got=repr(mine),
        )
    for (answers, newest, _), ids in zip(_generated_cases(), cycle(_SIMILAR_IDS)):
        greatest = newest.version
        mine, other = (submission.next_version(list(answers), write_id) for write_id in ids)
        if isinstance(mine, Version) and mine > greatest and mine != other:
            continue
        call = f"next_version({_values(answers)}, {ids[0]!r})"
        mistake = partial(Mistake, severity="nearly correct", call=call)
        if not isinstance(mine, Version) or mine <= greatest:
            message = "The new version is not greater than every version in the replies."
            yield mistake(message, expected=f"a Version above {_version(greatest)}", got=repr(mine))
        else:
            message = f"Two writes with the ids {ids[0]!r} and {ids[1]!r} get the same version."
            yield mistake(message, expected="a different version for each id", got=f"{mine!r} for both")


def _adopts(submission: ModuleType) -> Iterator[str]:
    def mistake(message: str, held: Versioned, offered: Versioned, severity: Severity = "failed") -> Mistake:
        call = f"adopts({_version(held.version)}, {_version(offered.version)})"
        expected, got = offered.version > held.version, submission.adopts(held.version, offered.version)
        return Mistake(message, severity, call=call, expected=repr(expected), got=repr(got))

    forward, back = submission.adopts(OLD.version, ADAS.version), submission.adopts(ADAS.version, OLD.version)
    if forward and back:
        message = (
            "A replica with counter 4 accepted a delayed message with counter 2. That can undo a "
            "completed write."
        )
        yield mistake(message, ADAS, OLD)
    elif back:
        yield mistake(
            "A replica replaces counter 4 with counter 2, but does not replace 2 with 4. The "
            "comparison is reversed.",
            ADAS,
            OLD,
        )
    elif not forward:
        yield mistake(
            "A replica with counter 2 rejected counter 4. No new value could ever be stored.", OLD, ADAS
        )
    elif (last := submission.adopts(ADAS.version, BOBS.version)) == submission.adopts(
        BOBS.version, ADAS.version
    ):
        kept, held, offered = ("last", BOBS, ADAS) if last else ("first", ADAS, BOBS)
        message = (
            f"Two writes have counter 4, and each replica keeps the write that arrives {kept}. Replicas "
            "that receive the writes in different orders never agree."
        )
        yield mistake(message, held, offered, "nearly correct")
    elif not last:
        message = (
            "Two writes have counter 4, and the replica keeps the write with the smaller id. The "
            "write with the greater id has the greater version."
        )
        yield mistake(message, ADAS, BOBS, "nearly correct")
    for answers in _generated_answers():
        held, offered = answers[0], answers[-1]
        is_newer = offered.version > held.version
        if held != offered and bool(submission.adopts(held.version, offered.version)) != is_newer:
            message = "A replica must adopt a greater version, and must not adopt a smaller one."
            yield mistake(message, held, offered, "nearly correct")


_ONE_OF_FOUR = (
    "Only one of four replies has the new value blue, and the read skips the write-back. A later read "
    "can ask other replicas and return the older value green."
)
_TWO_OF_THREE = (
    "Only two replies have the new value blue, and the read skips the write-back. A later read can "
    "ask the other three replicas and return the older value green."
)
_ALWAYS = (
    "At least w replicas already hold the newest write, but the read writes it back. That is safe, "
    "but it costs an unnecessary write."
)
_SKIPS = (
    "The read always writes its value back. That is safe, but your function must decide from the replies "
    "whether the write-back is needed."
)
_W_IS_FOUR = (
    "All three replies agree, and the read skips the write-back. But w is 4, so three replicas are "
    "not enough."
)
_SAME_VALUE = (
    "Two different writes have the value black and counter 4. Only one reply has the newer write, but "
    "the read skips the write-back. Compare whole versions, not values or counters."
)
# The answers, w, the expected result, the severity of another result, and the message.
_WRITE_BACK: Sequence[tuple[list[Versioned], int, bool, Severity, str]] = (
    *(([OLD] * at + [NEW] + [OLD] * (3 - at), 3, True, "failed", _ONE_OF_FOUR) for at in range(4)),
    ([NEW, NEW, OLD], 3, True, "failed", _TWO_OF_THREE),
    ([NEW] * 3, 3, False, "wasteful", _ALWAYS),
    ([NEW] * 4, 3, False, "wasteful", _ALWAYS),
    ([NEW] * 3, 4, True, "nearly correct", _W_IS_FOUR),
    ([BOBS, ADAS_BLACK, ADAS_BLACK], 3, True, "nearly correct", _SAME_VALUE),
)


def _needs_write_back(submission: ModuleType) -> Iterator[str]:
    for answers, w, expected, severity, message in _WRITE_BACK:
        if bool(got := submission.needs_write_back(list(answers), w)) != expected:
            call = f"needs_write_back({_values(answers)}, {w})"
            yield Mistake(message, severity, call=call, expected=repr(expected), got=repr(got))
    # With w = 1, skipping the write-back needs no decision.
    enough = [(answers, w) for answers, _, holders in _generated_cases() for w in range(2, holders + 1)]
    unnecessary = [(answers, w) for answers, w in enough if submission.needs_write_back(list(answers), w)]
    if unnecessary == enough:
        call = f"needs_write_back({_values([NEW] * 3)}, 3)"
        if got := submission.needs_write_back([NEW] * 3, 3):
            yield Mistake(_SKIPS, "skips the decision", call=call, expected="False", got=repr(got))
    for answers, _, holders in _generated_cases():
        for w in (holders + 1, holders + 2):
            if not (got := submission.needs_write_back(list(answers), w)):
                yield Mistake(
                    f"The read skips the write-back, but w is {w} and the newest version is in only "
                    f"{holders} of the replies.",
                    "nearly correct",
                    call=f"needs_write_back({_values(answers)}, {w})",
                    expected="True",
                    got=repr(got),
                )
                return
    for answers, w in unnecessary[:1]:
        call = f"needs_write_back({_values(answers)}, {w})"
        got = submission.needs_write_back(list(answers), w)
        yield Mistake(_ALWAYS, "wasteful", call=call, expected="False", got=repr(got))


def _reference_next_version(answers: Sequence[Versioned], write_id: str) -> Version:
    # A scenario runs a private copy of the protocol, whose class Version is not the one of this module.
    greatest = _greatest(answers).version
    return type(greatest)(greatest.counter + 1, write_id)


def _reference_adopts(held: Version, offered: Version) -> bool:
    return offered > held


def _reference_write_back(answers: Sequence[Versioned], w: int) -> bool:
    return _holders(answers) < w


FUNCTIONS = (_newest, _next_version, _adopts, _needs_write_back)
REFERENCE = {
    "newest": _greatest,
    "next_version": _reference_next_version,
    "adopts": _reference_adopts,
    "needs_write_back": _reference_write_back,
}
# A few seeds are enough, because the generated inputs find rare mistakes sooner.
ASSIGNMENT = Assignment(QUORUM.source, tuple(REFERENCE), QUORUM.name, QUORUM.demo, seeds=12, first=13)
