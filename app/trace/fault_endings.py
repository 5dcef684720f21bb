"""This module tells the events that end a fault from the events that inject one, in histories and traces."""

from app.trace.fault_table import ENDINGS, first_word


def ends_fault(name: str) -> bool:
    """Return whether a fault event ends a fault.

    Args:
        name: The event's name, such as "crash" or "heal server". Only its first word counts.
    """
    return first_word(name) in ENDINGS
