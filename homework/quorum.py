"""An assignment: a register on five replicas. Four decisions, a line or two each; an hour, mostly thinking.

Each replica holds a value with its version, and two of the five may be down. To write, a client asks three
what they hold, chooses a version, and has three store the value. To read, it asks three, and chooses one
answer, which it may have to store again before it returns it. Several clients do this at once. The guarantee:

    The register is linearizable. A read returns the value of the last write that completed before the read
    began, or of a write that is concurrent with the read or in doubt. Once a read has returned a value, no
    later read returns an older one.

Write the four functions below, and have them graded as often as you like:

    make homework OPTIONS=quorum

Read docs/protocols/quorum.md before. Its links lead to our answer, app/consistency/quorum.py:
follow them afterwards.
"""

from collections.abc import Sequence

from app.consistency.engine.versions import Version, Versioned


def newest(answers: Sequence[Versioned]) -> Versioned:
    """Which of these answers a read returns. Each has a ``version`` and a ``value``."""
    raise NotImplementedError


def next_version(answers: Sequence[Versioned], write_id: str) -> Version:
    """The version of a new write, ``Version(counter, writer)``, after three replicas have answered.

    ``write_id`` is new for each write. Versions can be compared: first the counters, then the writers (ids).
    """
    raise NotImplementedError


def adopts(held: Version, offered: Version) -> bool:
    """Whether a replica replaces the value that it holds by one that is offered. Messages may be late."""
    raise NotImplementedError


def needs_write_back(answers: Sequence[Versioned], w: int) -> bool:
    """Whether a read must store what it has chosen at ``w`` replicas before it may return it.

    True unless the answers show that ``w`` replicas hold this very write.
    """
    raise NotImplementedError
