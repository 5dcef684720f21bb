"""An assignment: a protocol of your own. Nothing is given but the replicas; an evening.

A register has one value, which several clients read and write at once. It stands on three to seven replicas.
The promise:

    1. the register is linearizable. A read returns the value of the last write that completed before the read
       began, or of a write that is concurrent with the read or in doubt. Once a read has returned a value, no
       later read returns an older one;
    2. it can be read and written as long as more than half of the replicas are up, whichever they are.

Any protocol will do that keeps it. The checker knows none: it looks at what users wrote and read. Have yours
graded as often as you like; its cost in round trips is then told beside ours:

    make homework OPTIONS=register

docs/homework.md leads from the notes' version to here.
"""

from typing import Protocol


class Replicas(Protocol):
    """Each holds a text, "" at first, and counts how often it was set: that is its version.

    Both methods ask all at once: one round trip. They return as soon as ``need`` replicas have answered well,
    or when no more answers come; so look how many there are. When an operation has taken too long, they raise
    InDoubt: let it pass, for it is the truth.
    """

    count: int

    def read(self, need: int) -> dict[int, tuple[str, int]]:
        """(text, version) of those that answered, by the replica's number, from 1."""

    def write(self, texts: dict[int, tuple[str, int]], need: int) -> set[int]:
        """Set replicas to (text, version), each only if it still has this version. Returns who did.

        Of the others nothing is known: somebody was first, or they are down, or they will do it later.
        """


class Register:
    """One client's view of the value. A client does one thing at a time.

    What can't return raises one of app.errors: Refused("why") if it hasn't happened and never will, else
    InDoubt("why").
    """

    def __init__(self, replicas: Replicas) -> None:
        self.replicas = replicas

    def write(self, value: str) -> None:
        """Return when the value is written. No two writes have the same value."""
        raise NotImplementedError

    def read(self) -> str | None:
        """Return a value that promise 1 allows. None stands for the state before the first write."""
        raise NotImplementedError
