"""Operations in sentences that a class can follow on a projector.

Times are seconds from the start of the history. An operation that comes first is told with the moment of its
end, one that comes after it with the moment of its beginning: so the two times prove the order.
"""

import json
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from app.checker.history import Operation, Value

# What holds of a linearizable register. Not "the newest completed write": a read may also return one that was
# never answered.
ONE_COPY = "the answers are those of a single copy"
_LONGEST = 40
_MAX_LISTED_VALUES = 10
_TELLABLE = 12  # operations: no one follows a longer story


def quoted(value: object) -> str:
    """A key, a value or whatever else JSON can write, shortened in the middle if it's long."""
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) <= _LONGEST else f"{text[: _LONGEST // 2]}…{text[-_LONGEST // 4 :]}"


def counted(number: int, noun: str) -> str:
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"


def one_copy(operations: int, more: str = "") -> str:
    """The verdict on a register that is linearizable."""
    return f"{ONE_COPY} ({counted(operations, 'operation')}, linearizable{more})"


def by_number(name: str) -> list[tuple[int, str]]:
    """To sort names: client-2 before client-10."""
    return [(int(part) if part.isdecimal() else -1, part) for part in re.split(r"(\d{1,18})", name)]


@dataclass(frozen=True, slots=True)
class Wording:
    """Tells of operations, counting the time from `start_ns`."""

    start_ns: int

    def at(self, moment_ns: float) -> str:
        return f"at {(moment_ns - self.start_ns) / 1e9:.3f} s"

    def began(self, operation: Operation) -> str:
        """The operation as something that began."""
        did = "read" if operation.op == "read" else "began to write"
        return f"{operation.process} {did} {quoted(operation.value)} {self.at(operation.invoked_ns)}"

    def had_ended(self, operation: Operation) -> str:
        """The operation as something that had ended before something else began."""
        moment = self.at(operation.ended_ns)
        if operation.op == "read":
            return f"{operation.process} had already read {quoted(operation.value)} {moment}"
        return f"{operation.process}'s write of {quoted(operation.value)} had been completed {moment}"

    def was_told(self, operation: Operation) -> str:
        """The moment at which its caller heard the answer."""
        return f"{operation.process} was told {self.at(operation.ended_ns)}"

    def lasted(self, operation: Operation) -> str:
        """The operation with both of its ends, which say what comes before what."""
        what, began = quoted(operation.value), (operation.invoked_ns - self.start_ns) / 1e9
        if operation.op == "cas":
            what += f" over {quoted(operation.expected)}"
        if operation.outcome == "unknown":
            return f"{operation.process} may have written {what} after {began:.3f} s"
        did = {"read": "read", "miss": "found another value than"}.get(operation.op, "wrote")
        ended = (operation.ended_ns - self.start_ns) / 1e9
        return f"{operation.process} {did} {what} from {began:.3f} to {ended:.3f} s"

    def first_unexplained(self, operation: Operation, possible: Sequence[Value], *, exhaustive: bool) -> str:
        """Name the first operation that no order explains, and the values that were possible instead.

        Args:
            operation: A read or a compare-and-set.
            possible: The values that the register could have held while the operation was in progress.
            exhaustive: Whether it is certain that no other value was possible.
        """
        values = [quoted(value) for value in possible[:_MAX_LISTED_VALUES]]
        if len(possible) > len(values):
            values.append(counted(len(possible) - len(values), "other value"))
        listed = f"{', '.join(values[:-1])} or {values[-1]}" if len(values) > 1 else values[0]
        register = f"could only hold {listed}"
        if not exhaustive:
            register = f"could hold {listed} (the search for other values was cut short)"
        return (
            f"The first operation that no order can explain: {self.lasted(operation)}. "
            f"At that point the register {register}"
        )

    def told(self, operations: Iterable[Operation]) -> str:
        """Operations as the textbooks draw them, process by process; first comes who did the last of them."""
        operations = list(operations)
        if len(operations) > _TELLABLE:
            return counted(len(operations), "operation")
        many = len({operation.key for operation in operations}) > 1
        lanes: dict[str, list[str]] = {}
        for operation in operations:
            lane = lanes.pop(operation.process, [])  # and put last
            did = "read" if operation.op == "read" else "wrote"
            what = f"{quoted(operation.key)} = {quoted(operation.value)}" if many else quoted(operation.value)
            lanes[operation.process] = [*lane, f"{did} {what} {self.at(operation.invoked_ns)}"]
        stories = [f"{process} {', then '.join(deeds)}" for process, deeds in reversed(lanes.items())]
        first, *others = stories
        return f"{first}, although {', and '.join(others)}" if others else first
