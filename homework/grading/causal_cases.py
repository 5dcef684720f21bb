"""This module holds the test cases of the assignment ``causal``, and the feedback for each mistake."""

import random
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import cache, partial, reduce
from itertools import chain, combinations, product
from numbers import Integral
from pathlib import Path
from types import ModuleType
from typing import TypeAlias

from app.project.protocols import CAUSAL
from homework.grading import Assignment, Mistake, Severity
from homework.grading.edge_inputs import BOUNDARIES, UNSHARED, separate
from homework.grading.growth import work_grows

_Vector: TypeAlias = tuple[int, ...]

_ZERO: _Vector = (0, 0, 0)
# For each guarantee: the operation that it restricts, the vector that it uses, and what happens without it.
_GUARANTEES = {
    "read your writes": ("read", "write", "The client could miss its own write"),
    "monotonic reads": ("read", "read", "The client could read a value, and then an older one"),
    "monotonic writes": ("write", "write", "A replica could apply the client's writes in the wrong order"),
    "writes follow reads": ("write", "read", "A replica could show a reply before its question"),
}
_MAX_SMALL_ENTRY = 101
# These are cheap even for a function that lists the writes, and still expose `is` in place of `==`.
_ONE_LARGER_ENTRY = (
    ((UNSHARED, 0, 1), (UNSHARED + 1, 0, 1)),
    ((UNSHARED + 1, 0, 1), (UNSHARED, 0, 1)),
    ((1, UNSHARED, 0), (1, separate(UNSHARED), 1)),
)
_NO_RESULT = "{} returned None, but it must return True or False. Does every path end with a return?"


def includes(have: Sequence[int], need: Sequence[int]) -> bool:
    # A submission may call this function as its own covers, with a part of a vector.
    return all(mine >= theirs for mine, theirs in zip(have, need, strict=False))


def union(one: Sequence[int], other: Sequence[int]) -> _Vector:
    return tuple(map(max, one, other, strict=False))


def requirement(
    operation: str, read_vector: _Vector, write_vector: _Vector, guarantees: Collection[str]
) -> _Vector:
    vectors = {"read": read_vector, "write": write_vector}
    rules = [_GUARANTEES[name] for name in guarantees]
    needed = [vectors[used] for restricted, used, _ in rules if restricted == operation]
    return reduce(union, needed, _ZERO)


def _is_due(applied: _Vector, vector: _Vector, origin: int) -> bool:
    """Return whether the write itself is the only write in its vector that the replica lacks."""
    lacking = [max(0, theirs - mine) for mine, theirs in zip(applied, vector, strict=True)]
    return lacking[origin - 1] == sum(lacking) == 1


@cache
def _generated_pairs() -> list[tuple[_Vector, _Vector]]:
    """Return pairs in which each entry is smaller, equal, next or greater. They are the same in every run."""
    choose = random.Random(1)
    pairs = []
    for sizes in ((1, 2, 3), (1, 9, 99, 1000)):
        for steps in product((-1, 0, 1, 2), repeat=3):
            first = tuple(choose.choices(sizes, k=3))
            pairs.append((first, tuple(entry + step for entry, step in zip(first, steps, strict=True))))
    for entry in BOUNDARIES:
        lower, higher = (entry, entry, entry), (separate(entry), entry + 1, separate(entry))
        pairs += [(lower, higher), (higher, lower)]
    return pairs


def _lists_writes(submission: ModuleType, call: Callable[[_Vector, _Vector], object]) -> bool:
    """Return whether a function of two vectors goes through their writes, which the statement allows."""

    def with_entries(entry: int) -> None:
        lower, higher = (entry, entry, entry), (entry, entry + 1, entry)
        call(lower, higher)
        call(higher, lower)

    return work_grows(Path(getattr(submission, "__file__", "")), with_entries)


def _pairs_for(
    submission: ModuleType, call: Callable[[_Vector, _Vector], object]
) -> Iterator[tuple[_Vector, _Vector]]:
    """Yield the generated pairs that a function can finish. It is not called until a pair is needed."""
    if _lists_writes(submission, call):
        yield from (pair for pair in _generated_pairs() if max(chain(*pair)) <= _MAX_SMALL_ENTRY)
        yield from _ONE_LARGER_ENTRY
    else:
        yield from _generated_pairs()


def _is_vector(result: object) -> bool:
    return isinstance(result, tuple | list) and [isinstance(n, Integral) for n in result] == [True] * 3


def _not_a_vector(call: str, expected: _Vector, got: object) -> Mistake:
    message = f"{call.partition('(')[0]} returned {got!r}, but it must return a tuple of three integers."
    return Mistake(message, call=call, expected=repr(expected), got=repr(got))


def _first_lacking(have: Sequence[int], need: Sequence[int]) -> str:
    index = next(index for index in range(3) if have[index] < need[index])
    return f"write {max(have[index], 0) + 1} of replica {index + 1}"


# The vector of a replica, a required vector, and a hint for a wrong result.
_COVERS = (
    ((2, 1, 3), (1, 0, 2), "A replica may have more writes than the operation requires."),
    ((1, 0, 2), (2, 1, 3), "The first argument is what the replica has."),
    ((2, 0, 1), (2, 0, 1), "A vector covers itself."),
    ((0, 0, 0), (0, 0, 0), "A vector covers itself."),
    ((2, 1, 1), (1, 1, 1), "An entry that is equal is enough."),
    ((1, 2, 2), (2, 2, 2), "Every entry must be large enough."),
    ((5, 0, 0), (1, 1, 0), "Compare entry by entry. More writes of one replica do not replace another's."),
    ((1, 4, 0), (1, 1, 1), "Compare all three entries."),
    ((0, 1, 1), (1, 0, 0), "Of two vectors, it is possible that neither covers the other."),
)


def _covers(submission: ModuleType) -> Iterator[str]:
    generated = ((have, need, "") for have, need in _pairs_for(submission, submission.covers))
    for have, need, hint in chain(_COVERS, generated):
        got, expected = submission.covers(have, need), includes(have, need)
        if bool(got) != expected:
            problem = (
                f"A replica with {have} has every write in {need}, but the client would have to wait."
                if expected
                else f"A replica with {have} lacks {_first_lacking(have, need)}, but would serve a client "
                f"that requires {need}."
            )
            message = _NO_RESULT.format("covers") if got is None else f"{problem} {hint}".strip()
            severity: Severity = "failed" if (have, need, hint) in _COVERS else "nearly correct"
            call = f"covers({have}, {need})"
            yield Mistake(message, severity, call=call, expected=repr(expected), got=repr(got))


_MERGE = (
    ((2, 0, 0), (0, 1, 0)),
    ((0, 1, 0), (2, 0, 3)),
    ((2, 1, 1), (2, 1, 1)),
    ((3, 1, 2), (1, 2, 4)),
    ((1, 2, 4), (3, 1, 2)),
    ((0, 0, 0), (0, 0, 0)),
)


def _merge(submission: ModuleType) -> Iterator[str]:
    for one, other in chain(_MERGE, _pairs_for(submission, submission.merge)):
        got, expected, call = submission.merge(one, other), union(one, other), f"merge({one}, {other})"
        if not _is_vector(got):
            yield _not_a_vector(call, expected, got)
        elif tuple(got) != expected:
            message = (
                f"The result includes {_first_lacking(expected, got)}, which is in neither vector. A client "
                "would wait for a write that may never exist."
                if includes(got, expected)
                else f"The result lacks {_first_lacking(got, expected)}, which one of the vectors has. A "
                "client would forget that write. Choose each entry separately."
            )
            severity: Severity = "failed" if (one, other) in _MERGE else "nearly correct"
            yield Mistake(message, severity, call=call, expected=repr(expected), got=repr(got))


# A read vector and a write vector. In the first pair, neither covers the other.
_SESSIONS = (((2, 0, 1), (0, 3, 1)), ((1, 12, 0), (9, 4, 5)), ((0, 0, 0), (1, 0, 0)), ((0, 0, 7), (0, 0, 0)))


def _required(submission: ModuleType) -> Iterator[str]:
    choices = [chosen for size in range(5) for chosen in combinations(_GUARANTEES, size)]
    needless, requires_everything = [], True
    for (read, written), chosen, operation in product(_SESSIONS, choices, ("read", "write")):
        got = submission.required(operation, read, written, chosen)
        expected, everything = requirement(operation, read, written, chosen), union(read, written)
        call = f"required({operation!r}, {read}, {written}, {chosen})"
        mistake = partial(Mistake, call=call, expected=repr(expected), got=repr(got))
        if not _is_vector(got):
            yield _not_a_vector(call, expected, got)
            return
        for name in chosen:
            if not includes(got, requirement(operation, read, written, [name])):
                _, used, consequence = _GUARANTEES[name]
                others = " Several guarantees can be on together." * (len(chosen) > 1)
                yield mistake(
                    f'"{name}" is on, but the {operation} does not require all writes in the client\'s '
                    f"{used} vector. {consequence}.{others}"
                )
        if not includes(everything, got):
            yield mistake(
                f"The {operation} requires {_first_lacking(everything, got)}, which the client has neither "
                "read nor made. That write may never exist."
            )
        elif not includes(expected, got):
            message = (
                f"The {operation} requires {_first_lacking(expected, got)}, although no guarantee that is on "
                "needs it. That is safe, but the client may wait without a reason."
            )
            needless.append(mistake(message, "wasteful"))
        # Where nothing is required, there is no vector to choose.
        requires_everything &= expected == _ZERO or tuple(got) == everything
    if requires_everything:
        read, written = _SESSIONS[0]
        yield Mistake(
            "Whenever a guarantee applies, the operation requires both vectors. That is safe, but your "
            "function must decide which vector each guarantee needs.",
            "skips the decision",
            call=f"required('read', {read}, {written}, ('monotonic reads',))",
            expected=repr(read),
            got=repr(union(read, written)),
        )
    yield from needless[:1]
    yield from _edge_requirements(submission)


def _edge_requirements(submission: ModuleType) -> Iterator[str]:
    """Pass large entries, and texts that are equal to the student's literals without being those objects."""
    chosen = tuple(map(separate, _GUARANTEES))
    operations = separate("read"), separate("write")
    lists_writes = _lists_writes(
        submission, lambda *vectors: [submission.required(name, *vectors, chosen) for name in operations]
    )
    for entry, operation in product((99,) if lists_writes else BOUNDARIES, operations):
        read, written = (entry + 1, entry, 0), (entry, entry + 1, 0)
        for guarantees in (chosen, *((name,) for name in chosen)):
            got = submission.required(operation, read, written, guarantees)
            expected = requirement(operation, read, written, guarantees)
            if not (_is_vector(got) and includes(got, expected)):
                yield Mistake(
                    f"The {operation} does not require all writes that the guarantees need. Compare texts "
                    "with ==, and entries as integers.",
                    "nearly correct",
                    call=f"required({operation!r}, {read}, {written}, {guarantees})",
                    expected=repr(expected),
                    got=repr(got),
                )


# The vector of a replica, and the vector and the origin of a write.
_CAN_APPLY = (
    ((0, 0, 0), (1, 0, 0), 1),
    ((1, 0, 0), (1, 1, 0), 2),
    ((1, 2, 0), (1, 2, 1), 3),
    ((2, 0, 3), (1, 1, 0), 2),
    ((0, 0, 0), (1, 1, 0), 2),
    ((1, 0, 0), (2, 0, 1), 1),
    ((4, 0, 0), (1, 1, 1), 3),
    ((0, 0, 2), (1, 1, 0), 2),
    ((1, 0, 0), (3, 0, 0), 1),
    ((1, 1, 0), (0, 0, 2), 3),
)


def _wrong_application(applied: _Vector, vector: _Vector, origin: int) -> str:
    """Explain what a replica would do wrong with this write."""
    number, count = vector[origin - 1], applied[origin - 1]
    write = f"write {number} of replica {origin}"
    if _is_due(applied, vector, origin):
        return (
            f"A replica with {applied} holds back {write}, although that is the next write of its origin, "
            "and no dependency is missing. The replicas might never converge."
        )
    if number <= count:
        return f"A replica with {applied} has already applied {write}, and applies it again."
    if number > count + 1:
        return (
            f"A replica with {applied} applies {write} before write {count + 1} of the same replica. Its "
            "vector would then include a write that it does not have."
        )
    dependencies = [0 if index == origin else entry for index, entry in enumerate(vector, 1)]
    return (
        f"A replica with {applied} applies {write} before {_first_lacking(applied, dependencies)}, on which "
        "it depends. A client could see a reply before its question."
    )


def _can_apply(submission: ModuleType) -> Iterator[str]:
    pairs = _pairs_for(submission, lambda applied, vector: submission.can_apply(applied, vector, 2))
    generated = ((*pair, origin) for pair in pairs for origin in (1, 2, 3) if pair[1][origin - 1])
    for case in chain(_CAN_APPLY, generated):
        got, expected = submission.can_apply(*case), _is_due(*case)
        if bool(got) != expected:
            message = _NO_RESULT.format("can_apply") if got is None else _wrong_application(*case)
            severity: Severity = "failed" if case in _CAN_APPLY else "nearly correct"
            yield Mistake(message, severity, call=f"can_apply{case}", expected=repr(expected), got=repr(got))


FUNCTIONS = (_covers, _merge, _required, _can_apply)
REFERENCE = {"covers": includes, "merge": union, "required": requirement, "can_apply": _is_due}
# A few seeds are enough, because the generated inputs find rare mistakes sooner.
ASSIGNMENT = Assignment(CAUSAL.source, tuple(REFERENCE), CAUSAL.name, CAUSAL.demo, seeds=4)
