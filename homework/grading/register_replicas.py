"""This module has the fake replicas for the test cases of the assignment ``register``."""

from collections.abc import Callable, Collection
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any

from app.errors import InDoubt, Refused
from homework.grading.submission import load_submission
from lab.call_limits import EndlessLoop

NO_RESULT = (InDoubt, Refused)
_USUAL_ROUND_TRIPS = 30
_MAX_LATE_ROUND_TRIPS = 500  # an operation that goes on for so long after its timeout never ends
_ALL = range(8)


class Replicas:
    """One client's access to fake in-memory replicas. An operation with too many round trips times out.

    Args:
        count: The number of replicas.
        held: Another client's ``held``, to share its replicas.

    Attributes:
        held: The text and the version of each replica, by index.
        trips: The number of round trips since the last call of :meth:`only`.
        stores: How many of them were writes.
        before_trip: Called before each round trip, so that other clients can act at that moment.
    """

    def __init__(self, count: int = 5, held: dict[int, tuple[str, int]] | None = None) -> None:
        self.count, self.held = count, held or dict.fromkeys(range(1, count + 1), ("", 0))
        self.only(*self.held)

    def only(
        self,
        *up: int,
        storing: Collection[int] = _ALL,
        confirming: Collection[int] = _ALL,
        whole_stores: int = 0,
        later: tuple[int, ...] = (),
        max_trips: int = _USUAL_ROUND_TRIPS,
    ) -> None:
        """Choose which replicas are available from now on, and reset the counters and ``before_trip``.

        Args:
            up: The replicas that respond, in the order of their responses.
            storing: The replicas that accept writes.
            confirming: The replicas whose confirmation of a write arrives.
            whole_stores: The number of writes before ``storing`` and ``confirming`` apply.
            later: If given, the replicas that respond after the next read.
            max_trips: The number of round trips after which the operation times out.
        """
        self._up, self._later, self._max_trips = up, later or up, max_trips
        self._storing, self._confirming, self._whole_stores = storing, confirming, whole_stores
        self.trips = self.stores = 0
        self.before_trip: Callable[[], object] = lambda: None

    def interface(self) -> Any:
        """Return the object that the assignment describes, which has none of the other attributes."""
        return SimpleNamespace(count=self.count, read=self.read, write=self.write)

    def read(self, need: int) -> dict[int, tuple[str, int]]:
        """Return the text and the version of the first ``need`` available replicas."""
        self._trip()
        found = {index: self.held[index] for index in self._up[:need]}
        self._up = self._later
        return found

    def write(self, texts: dict[int, tuple[str, int]], need: int) -> set[int]:
        """Store each text whose replica is available and has the given version. Return those that confirm."""
        del need  # all are equally fast
        self._trip()
        self.stores += 1
        is_whole = self.stores <= self._whole_stores
        done = {
            index
            for index, (_, version) in texts.items()
            if index in self._up and (is_whole or index in self._storing) and self.held[index][1] == version
        }
        self.held |= {index: (texts[index][0], texts[index][1] + 1) for index in done}
        return {index for index in done if is_whole or index in self._confirming}

    def _trip(self) -> None:
        self.trips += 1
        if self.trips > self._max_trips + _MAX_LATE_ROUND_TRIPS:
            raise EndlessLoop(f"{_MAX_LATE_ROUND_TRIPS} round trips that raised InDoubt")
        if self.trips > self._max_trips:
            raise InDoubt("the operation timed out")
        self.before_trip()


def another_process(submission: ModuleType) -> ModuleType:
    """Load the submission again, for a client that shares no memory with the others."""
    return load_submission(Path(str(submission.__file__)))


def outcome_of(operation: Any, *given: str) -> Any:
    """Call an operation, and return its result or the class of its error (Refused or InDoubt)."""
    try:
        return operation(*given)
    except Refused:
        return Refused
    except InDoubt:
        return InDoubt
    except Exception as error:
        error.add_note("An operation must return or raise Refused or InDoubt, even if no replica responds.")
        raise


def describe(outcome: object) -> str:
    """Describe a result of :func:`outcome_of`."""
    return f"raises {outcome.__name__}" if isinstance(outcome, type) else f"returns {outcome!r}"
