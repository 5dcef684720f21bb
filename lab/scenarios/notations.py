"""This module has the notations in which a checker writes a game's verdicts. A game counts no seconds."""

from app.checker.history import History, Operation, successful_reads
from app.checker.operation_descriptions import Notation
from lab.scenarios.world import SECOND_NS


class InMoves(Notation):
    """Gives each time of a game's history as the number of its move."""

    def __init__(self, history: History) -> None:
        # A checker dates a read by its start, but the player saw its result only at its end.
        self._ends = {read.invoked_ns: read.ended_ns for read in successful_reads(history.operations)}

    def moment(self, moment_ns: float, start_ns: int) -> str:
        return _moves(moment_ns, self._ends.get(int(moment_ns), moment_ns))

    def interval(self, operation: Operation, start_ns: int) -> str:
        if operation.outcome == "unknown":
            return f" in move {operation.invoked_ns // SECOND_NS} or later"
        return _moves(operation.invoked_ns, operation.ended_ns)


class OnTheBoard(Notation):
    """Gives no times, and spells null as the board's history does."""

    null = "NIL"

    def moment(self, moment_ns: float, start_ns: int) -> str:
        return ""

    def interval(self, operation: Operation, start_ns: int) -> str:
        return ""


def _moves(began_ns: float, ended_ns: float) -> str:
    first, last = int(began_ns // SECOND_NS), int(ended_ns // SECOND_NS)
    if first != last:
        return f" from move {first} to move {last}"
    return f" in move {last}" if last else " before move 1"
