"""This module runs a submission to ``register`` under every schedule of a small scope.

A schedule has writes that reach only some replicas, or that another client interrupts. From the state that it
leaves, reads ask each majority in each order. The checker judges every history, so no protocol is expected.
A second client acts between two round trips of the first, which needs no threads.
"""

import traceback
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import count, permutations, product
from types import ModuleType
from typing import Any

from app.checker.history import Operation, Outcome
from app.checker.linearizability import check_register
from app.errors import InDoubt, Refused
from homework.grading import Mistake
from homework.grading.register_replicas import NO_RESULT, Replicas, another_process, describe, outcome_of

_FEW_TRIPS = 3  # after its stores begin to fail, a write times out this soon
_MANY_TRIPS = 250  # as many as fit into an operation of the simulation
_MAX_PHASES = 3  # a protocol may store a promise or a draft before it stores the value
_MAX_INTERRUPTED_TRIP = 6
_OUTCOMES: dict[object, Outcome] = {Refused: "refused", InDoubt: "unknown"}

_STALE_READ = (
    "A write reached only some replicas, and the reads after it fit no order of the writes (guarantee 1). "
    "When may a read return a value without writing it back?"
)
_TWO_WRITES = (
    "Two writes overlap, or the first is in doubt, and the reads fit no order of them (guarantee 1). Can "
    "both writes get the same number? Does a write that tries again keep its number?"
)
_REFUSED = (
    "A write raised Refused, which means that the write had no effect. But a read returned its value. A "
    "replica may have stored a text although it has not confirmed it."
)
_UNAVAILABLE = (
    "A majority of the replicas is up and no other operation is running, but a read failed (guarantee 2)."
)


@dataclass(frozen=True, slots=True)
class _Client:
    name: str
    register_class: Any
    replicas: Replicas
    register: Any


class _Run:
    """Fresh replicas, the clients Ada and Bob, and the history of their operations.

    Attributes:
        steps: What has happened, in words.
    """

    def __init__(self, submission: ModuleType, replica_count: int) -> None:
        self.steps = [f"{replica_count} replicas"]
        self._held = Replicas(replica_count).held
        self._history: list[Operation] = []
        self._ticks = count()
        self.ada, self.bob = (
            self._client(name, another_process(submission).Register) for name in ("Ada", "Bob")
        )

    def _client(self, name: str, register_class: Any) -> _Client:
        replicas = Replicas(len(self._held), self._held)
        return _Client(name, register_class, replicas, register_class(replicas.interface()))

    def write(self, client: _Client, value: str, how: str) -> object:
        """Write under the conditions that the client's replicas have, which ``how`` describes."""
        self.steps.append(step := f"{client.name}'s write({value!r}) {how}")
        invoked = next(self._ticks)
        ended = outcome_of(client.register.write, value)
        outcome = _OUTCOMES[ended] if ended in NO_RESULT else "ok"
        self._history.append(Operation(client.name, "write", "", value, invoked, next(self._ticks), outcome))
        ending = describe(ended) if ended in NO_RESULT else "returns"
        if self.steps[-1] == step:
            self.steps[-1] += f" {ending}"
        else:
            self.steps.append(f"{client.name}'s write {ending}")
        return ended

    def whole_write(self, client: _Client, value: str, up: Sequence[int]) -> None:
        """Write while these replicas are up."""
        client.replicas.only(*up)
        self.write(client, value, f"via {_listed(up)}")

    def read(self, up: Sequence[int], beside: _Client) -> object:
        """Read with a new client, which remembers nothing. It uses the module of ``beside``."""
        name = f"reader {len(self._history)}"
        client = self._client(name, beside.register_class)
        client.replicas.only(*up, max_trips=_MANY_TRIPS // 4)
        self.steps.append(f"read() via {_listed(up)}")
        invoked = next(self._ticks)
        found = outcome_of(client.register.read)
        self.steps[-1] += f" {describe(found)}"
        if found not in NO_RESULT:
            value = found if found is None or type(found) is str else f"{found}"
            self._history.append(Operation(name, "read", "", value, invoked, next(self._ticks), "ok"))
        return found

    def read_in_every_order(self) -> Iterator[Mistake]:
        """Go back to the present state for each order of replies, and yield the mistakes of three reads."""
        held, operations, steps = dict(self._held), len(self._history), len(self.steps)
        for first in _orders(held):
            self._held |= held
            del self._history[operations:], self.steps[steps:]
            others = (*(index for index in held if index not in first), *reversed(first))
            majority = len(held) // 2 + 1
            for up, beside in ((first, self.bob), (others[:majority], self.ada), (first, self.bob)):
                found = self.read(up, beside)
                if found in NO_RESULT:
                    yield self.mistake(_UNAVAILABLE, "the last read returns a value", describe(found))
                elif check_register(self._history).outcome == "violated":
                    yield self.mistake(
                        self._cause(), "a linearizable history", f"the last read {describe(found)}"
                    )

    def _cause(self) -> str:
        writes = [each for each in self._history if each.op == "write"]
        read = {each.value for each in self._history if each.op == "read"}
        if any(write.outcome == "refused" and write.value in read for write in writes):
            return _REFUSED
        return _TWO_WRITES if any(write.value == "red" for write in writes) else _STALE_READ

    def mistake(self, message: str, expected: str, got: str) -> Mistake:
        """Describe a mistake in the steps so far."""
        return Mistake(message, "nearly correct", call="; ".join(self.steps), expected=expected, got=got)


def _listed(replicas: Iterable[int]) -> str:
    return ", ".join(map(str, replicas)) or "no replica"


def _orders(held: dict[int, tuple[str, int]]) -> list[tuple[int, ...]]:
    """Return each order of a majority, and all replicas. Replicas in the same state are interchangeable."""
    states = list(held.values())
    distinct: dict[tuple[int, ...], tuple[int, ...]] = {}
    for order in (*permutations(held, len(held) // 2 + 1), tuple(held)):
        distinct.setdefault(tuple(states.index(held[index]) for index in order), order)
    return list(distinct.values())


def _partial_write(
    run: _Run, storing: Sequence[int], phase: int, *, max_trips: int = 0, **faults: Any
) -> bool:
    """Let Ada write "blue". Return whether the write has reached the store that only ``storing`` get."""
    replicas = run.ada.replicas
    up = (*storing, *(index for index in replicas.held if index not in storing))
    max_trips = max_trips or 2 * (phase + 1) + _FEW_TRIPS
    replicas.only(*up, storing=storing, whole_stores=phase, max_trips=max_trips, **faults)
    how = f"whose stores{f' after the first {phase}' * bool(phase)} reach only {_listed(storing)}"
    if "confirming" in faults:
        how += " and are not confirmed"
    if "later" in faults:
        how += f", while only {_listed(faults['later'])} stay up after the first read"
    run.write(run.ada, "blue", f"{how},")
    return replicas.stores > phase


def _incomplete_write(
    run: _Run, phase: int, *, storing: Sequence[int], is_first: bool, successor: str = ""
) -> bool:
    """Leave a write on a minority. Then Ada or Bob may write to the other replicas."""
    everyone = tuple(run.ada.replicas.held)
    if not is_first:
        run.whole_write(run.bob, "green", everyone)
    if not _partial_write(run, storing, phase):
        return False
    if successor:
        others = [index for index in everyone if index not in storing]
        run.whole_write(getattr(run, successor), "red", others)
    return True


def _interrupted_write(
    run: _Run, moment: int, *, storing: Sequence[int], up: Sequence[int], acts: str
) -> bool:
    """Let Bob act before one of Ada's round trips. Until then, her stores reach only ``storing``."""
    replicas, was_reached = run.ada.replicas, []

    def interrupt() -> None:
        if replicas.trips != moment + 2:
            return
        was_reached.append(True)
        run.steps[-1] += f", pauses before its round trip {replicas.trips}"
        for act in acts.split():
            if act == "read":
                run.read((1, 2), run.bob)
            elif act == "write":
                run.whole_write(run.bob, "red", up)
            else:
                run.bob.replicas.only(*up, storing=up[:1], max_trips=2 + _FEW_TRIPS)
                run.write(run.bob, "red", f"via {_listed(up)}, whose stores reach only {up[0]},")
        replicas.only(1, 2, 3)

    replicas.only(1, 2, 3, storing=storing)
    replicas.before_trip = interrupt
    run.write(run.ada, "blue", f"via 1, 2, whose stores reach {_listed(storing)}")
    replicas.only()
    return bool(was_reached)


_Schedule = Callable[[_Run, int], bool]  # takes a phase or a moment, and returns whether the write had one


def _schedules() -> Iterator[tuple[int, int, _Schedule]]:
    """Yield the number of replicas, the most phases or moments to try, and the schedule."""
    for storing, is_first in product(((1,), (1, 2), (5, 4)), (False, True)):
        yield 5, _MAX_PHASES, partial(_incomplete_write, storing=storing, is_first=is_first)
    for index, successor in product((1, 3), ("bob", "ada")):
        yield 3, _MAX_PHASES, partial(_incomplete_write, storing=(index,), is_first=True, successor=successor)
    for up, acts in product(((2, 3), (2, 1)), ("write", "partial-write")):
        yield 3, _MAX_INTERRUPTED_TRIP, partial(_interrupted_write, storing=(1, 2, 3), up=up, acts=acts)
    for acts in ("read", "write", "read write read"):
        yield 3, _MAX_INTERRUPTED_TRIP, partial(_interrupted_write, storing=(1,), up=(2, 3), acts=acts)
    # A write that gives up by itself must not claim that it had no effect.
    for faults in ({}, {"confirming": ()}, {"later": (1,)}):
        yield 3, _MAX_PHASES, partial(_given_up, faults=faults)


def _given_up(run: _Run, phase: int, *, faults: dict[str, Any]) -> bool:
    return _partial_write(run, (1,), phase, max_trips=_MANY_TRIPS, **faults)


def first_mistake(submission: ModuleType) -> Mistake | None:
    """Return the mistake in the first schedule that shows one."""
    for replica_count, variants, schedule in _schedules():
        for variant in range(variants):
            run = _Run(submission, replica_count)
            try:
                if not schedule(run, variant):
                    break
                if mistake := next(run.read_in_every_order(), None):
                    return mistake
            except Exception as error:  # noqa: BLE001 (a crash must not cost more than a wrong result)
                # A write may retry by calling itself, and the grader allows fewer nested calls than Python.
                if isinstance(error, RecursionError) and run.ada.replicas.trips > _MANY_TRIPS // 8:
                    return None
                got = traceback.format_exception_only(error)[0]
                message = f"An operation raised {type(error).__name__}. Only Refused and InDoubt are allowed."
                return run.mistake(message, "a result, Refused or InDoubt", got)
    return None
