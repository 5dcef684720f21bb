"""This is the assignment in which you design a replication protocol of your
own. You write one class with two methods. Plan for about three hours.

A register is a single value that several clients read and write at the same
time. Your register is stored on three to seven replicas. You get only a way to
read and write the replicas, and you decide what to store on them. The clients
share no memory, and their clocks may differ.

Your code must keep these guarantees:

1. The register is linearizable. Every operation appears to take effect at one
   instant between its call and its response, and a read returns the value of
   the last write that took effect before it. Writes that overlap in time may
   count in either order, but all clients must see the same order. Once a read
   has returned a value, no read that begins later may return an older value. A
   write is in doubt if its client never learned the outcome, for example after
   a timeout. Such a write may take effect at any time after its call, or
   never.
2. The register is available. Reads and writes succeed while any majority (more
   than half) of the replicas is up.

Write the methods `write` and `read` of the class `Register`. Any protocol that
keeps both guarantees is correct. The grader does not expect a particular
protocol, because its checker looks only at what the clients wrote and read.
The grader also reports how many round trips your protocol needs, compared with
the reference solution. The number of round trips does not affect your score.

For a naive version to start from, and for hints, see docs/guides/homework.md.
The script demo_hard_quorum.py is a worked example.

To grade your solution, run `make homework OPTIONS=register` as often as you
like.
"""

from typing import Protocol


class Replicas(Protocol):
    """The replicas, as one client sees them. They are numbered from 1 to
    ``count``.

    Each replica holds a text and a version. At first the text is "" and the
    version is 0. The version counts how often that replica has been written.

    Each method sends its requests to the replicas in parallel, which counts as
    one round trip. The method returns when ``need`` replicas have succeeded,
    or when no more replies can be expected. It can therefore return fewer than
    ``need`` results, so check how many you got.

    Both methods raise ``InDoubt`` when the client's read or write has run out
    of time. Do not catch that exception, because it is the correct outcome of
    such an operation.

    Attributes:
        count: The number of replicas, including those that are down.
    """

    count: int

    def read(self, need: int) -> dict[int, tuple[str, int]]:
        """Ask all replicas. Return ``{replica number: (text, version)}`` for
        the replicas that replied.
        """

    def write(self, texts: dict[int, tuple[str, int]], need: int) -> set[int]:
        """Store a new text on each of the given replicas, but only if its
        version is still the expected one.

        Args:
            texts: ``{replica number: (new text, expected version)}``.
            need: The number of successful replies to wait for.

        Returns:
            The numbers of the replicas that have confirmed the write. You know
            nothing about the other replicas: another client may have written
            first, they may be down, or they may store your text later.
        """


class Register:
    """One client of the register. Each client has its own instance and runs
    one operation at a time.

    An operation that cannot complete must raise one of two exceptions, which
    you import from ``app.errors``. Raise ``Refused("reason")`` if the
    operation has had no effect and never will have one. In every other case,
    raise ``InDoubt("reason")``.
    """

    def __init__(self, replicas: Replicas) -> None:
        self.replicas = replicas

    def write(self, value: str) -> None:
        """Write ``value``, and return when the write is complete. No two
        writes have the same value. A value can contain spaces and punctuation.
        """
        raise NotImplementedError

    def read(self) -> str | None:
        """Return a value that guarantee 1 allows. The value before the first
        write is None.
        """
        raise NotImplementedError
