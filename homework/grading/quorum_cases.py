"""This module holds the test cases of the assignment ``quorum``, and the feedback for each mistake."""

import random
from collections.abc import Iterator, Sequence
from functools import cache, partial
from types import ModuleType

from app.consistency.engine.versions import UNWRITTEN, Version, Versioned
from homework.grading import Assignment, Mistake, Severity

OLD, NEW = Versioned(Version(2, "k"), b"green"), Versioned(Version(3, "c"), b"blue")
# Two writers have chosen the same counter.
ADAS, BOBS = Versioned(Version(4, "ada's"), b"red"), Versioned(Version(4, "bob's"), b"black")
ADAS_BLACK = Versioned(ADAS.version, BOBS.value)
LATE = Versioned(Version(1 << 61, "k"), b"")  # later than any clock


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
    return inputs


def _greatest(answers: Sequence[Versioned]) -> Versioned:
    return max(answers, key=lambda value: value.version)


def _newest(submission: ModuleType) -> Iterator[str]:
    one_is_new = [NEW, OLD, OLD], [OLD, NEW, OLD], [OLD, OLD, NEW]
    for answers in ([OLD, NEW, NEW], [OLD], *one_is_new, [OLD, ADAS, NEW]):
        chosen, expected = submission.newest(list(answers)), _greatest(answers)
        mistake = partial(Mistake, call=f"newest({_values(answers)})", expected=_value(expected))
        if chosen not in answers:
            why = "an answer is a value with its version, and that is none"
            yield mistake(f"newest returned {chosen!r}: {why}", got=repr(chosen))
        elif chosen != expected:
            held = ", ".join(f"{value.value.decode()} ({value.version.counter})" for value in answers)
            why = ": only versions count" if answers.count(chosen) > 1 else ", which was overwritten"
            message = f"the answers are {held}; the read returned {chosen.value.decode()}{why}"
            yield mistake(message, got=_value(chosen))
    if (first := submission.newest([ADAS, BOBS])) != (second := submission.newest([BOBS, ADAS])):
        yield Mistake(
            "two values have counter 4, and the choice depends on their order: two readers would disagree",
            "nearly correct",
            call=f"newest({_values([ADAS, BOBS])}), and the same in reverse order",
            expected="the same value both times",
            got=f"{first!r}, then {second!r}",
        )
    for answers in _generated_answers():
        if (chosen := submission.newest(list(answers))) != _greatest(answers):
            yield Mistake(
                "newest did not return the answer with the greatest version",
                "nearly correct",
                call=f"newest({_values(answers)})",
                expected=_value(_greatest(answers)),
                got=repr(chosen),
            )
            return


def _next_version(submission: ModuleType) -> Iterator[str]:
    answers = [OLD, ADAS, NEW]
    mine, other = submission.next_version(answers, "x"), submission.next_version(answers, "y")
    call = f"next_version({_values(answers)}, 'x')"
    mistake = partial(Mistake, call=call, expected="a Version with a counter above 4", got=repr(mine))
    if not isinstance(mine, Version):
        yield mistake(f"next_version returned {mine!r}, which is no Version")
        return
    if mine == other:
        yield mistake(
            f"two clients write at once, and both choose {mine}: one version, two values",
            "nearly correct",
            call=f"{call}, and the same with 'y'",
            expected="two different versions",
            got=f"{mine!r} both times",
        )
    if mine.counter == ADAS.version.counter:
        yield mistake(
            "a replica holds counter 4, and the new write has 4, too: which one wins is up to its id"
        )
    elif mine < ADAS.version:
        yield mistake(
            f"a replica holds counter 4, the new write {mine.counter}: it is older than what it replaces"
        )
    elif (mine := submission.next_version([LATE], "x")) < LATE.version:
        yield Mistake(
            f"a replica holds {LATE.version}, and the new write has {mine}: a clock may be slow",
            call=f"next_version({_values([LATE])}, 'x')",
            expected=f"a Version with a counter above {LATE.version.counter}",
            got=repr(mine),
        )
    for answers in _generated_answers():
        greatest = _greatest(answers).version
        mine, other = (submission.next_version(list(answers), write_id) for write_id in ("0a0", "0a1"))
        mistake = partial(Mistake, severity="nearly correct", call=f"next_version({_values(answers)}, '0a0')")
        if not isinstance(mine, Version) or mine <= greatest:
            message = "the new version is not greater than every version in the answers"
            yield mistake(message, expected=f"a Version above {_version(greatest)}", got=repr(mine))
        elif mine == other:
            message = "two writes with the ids '0a0' and '0a1' get the same version"
            yield mistake(message, expected="a different version for each id", got=f"{mine!r} for both")


def _adopts(submission: ModuleType) -> Iterator[str]:
    def mistake(message: str, held: Versioned, offered: Versioned, severity: Severity = "failed") -> Mistake:
        call = f"adopts({_version(held.version)}, {_version(offered.version)})"
        expected, got = offered.version > held.version, submission.adopts(held.version, offered.version)
        return Mistake(message, severity, call=call, expected=repr(expected), got=repr(got))

    forward, back = submission.adopts(OLD.version, ADAS.version), submission.adopts(ADAS.version, OLD.version)
    if forward and back:
        message = (
            "a late message offered counter 2 to a replica with 4. It took it: a completed write is undone"
        )
        yield mistake(message, ADAS, OLD)
    elif back:
        yield mistake(
            "a replica took counter 2 for 4, and refused 4 for 2: that is the wrong way round", ADAS, OLD
        )
    elif not forward:
        yield mistake("a replica with counter 2 was offered 4, and kept 2: nothing is ever stored", OLD, ADAS)
    elif (last := submission.adopts(ADAS.version, BOBS.version)) == submission.adopts(
        BOBS.version, ADAS.version
    ):
        kept, held, offered = ("last", BOBS, ADAS) if last else ("first", ADAS, BOBS)
        message = f"of two values with counter 4, each replica keeps what reached it {kept}: they never agree"
        yield mistake(message, held, offered, "nearly correct")
    elif not last:
        message = (
            "of two values with counter 4, a replica keeps the lesser id's; the greater version is newer"
        )
        yield mistake(message, ADAS, BOBS, "nearly correct")
    for answers in _generated_answers():
        held, offered = answers[0], answers[-1]
        is_newer = offered.version > held.version
        if held != offered and bool(submission.adopts(held.version, offered.version)) != is_newer:
            message = "a replica must adopt a greater version, and must not adopt a smaller one"
            yield mistake(message, held, offered, "nearly correct")


_ONE_OF_FOUR = "one replica of four has blue, and it was returned: the next read asks others, and gets green"
_TWO_OF_THREE = "two replicas have blue, and the read returns it: the other three may all have green"
_ALWAYS = "all have blue, and the read stores it again: that is safe, but every read costs a write"
_W_IS_FOUR = "with w=4 the read returned what three replicas have: that they agree doesn't make them four"
_SAME_VALUE = "ada and bob both wrote black with counter 4: bob's is at one replica, and counted as at three"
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
    for answers in _generated_answers():
        holders = answers.count(_greatest(answers))
        for w in (holders + 1, holders + 2):
            if not (got := submission.needs_write_back(list(answers), w)):
                yield Mistake(
                    f"the read skips the write-back, but w is {w} and the newest version is in only "
                    f"{holders} of the answers",
                    "nearly correct",
                    call=f"needs_write_back({_values(answers)}, {w})",
                    expected="True",
                    got=repr(got),
                )
                return


FUNCTIONS = (_newest, _next_version, _adopts, _needs_write_back)
ASSIGNMENT = Assignment(
    "app/consistency/quorum.py",
    "newest, next_version, adopts, needs_write_back",
    "quorum",
    "hard",
    seeds=12,  # few, because the generated inputs find rare mistakes sooner
    first=13,
)
