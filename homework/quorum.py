"""This is the assignment on quorum replication. You write four functions, each
one or two lines long. Plan for an hour, because most of the work is thinking.

A register is a single value that clients can read and write. This register is
stored on N replicas, and a minority of them may be down. Each replica holds a
value and the version of that value. Several clients use the register at the
same time, and their messages can be delayed.

To write, a client first asks R replicas what they hold. The client then
chooses a new version, and stores the value with that version on W replicas. To
read, a client asks R replicas and chooses one of their replies. Sometimes the
client must store the chosen value on W replicas before it returns the value.
That extra step is called a write-back. For example, N is 3, and R and W are 2.
The grader also uses five replicas, where R and W are 3.

Your code must keep this guarantee: the register is linearizable. Every
operation appears to take effect at one instant between its call and its
response, and a read returns the value of the last write that took effect
before it. Writes that overlap in time may count in either order, but all
clients must see the same order. Once a read has returned a value, no read that
begins later may return an older value. A write is in doubt if its client never
learned the outcome, for example after a timeout. Such a write may take effect
at any time after its call, or never.

Write the functions `newest`, `next_version`, `adopts` and `needs_write_back`.
They must work for any number of replies. They use two types:

- `Version(counter, writer)` has an integer `counter` and a string `writer`.
  You can compare versions with `<` and `==`. The counters are compared first,
  and the writers break a tie. A counter can be 0, or very large.
- `Versioned(version, value)` is the reply of one replica. It has a `Version`
  and a value of type `bytes`.

Before you start, read docs/protocols/quorum.md. The script demo_hard_quorum.py
is a worked example.

To grade your solution, run `make homework OPTIONS=quorum` as often as you
like.
"""

from collections.abc import Sequence

from app.consistency.engine.versions import Version, Versioned


def newest(answers: Sequence[Versioned]) -> Versioned:
    """Return the reply whose value a read returns.

    Args:
        answers: The replies of the replicas, in any order. There is at least
            one reply.
    """
    raise NotImplementedError


def next_version(answers: Sequence[Versioned], write_id: str) -> Version:
    """Return the version for a new write.

    The new write must count as newer than every write in ``answers``. Two
    different writes must never get the same version, even if their clients
    received the same replies.

    Args:
        answers: The replies of the replicas that the client has asked. There
            is at least one reply.
        write_id: A string that is different for every write.
    """
    raise NotImplementedError


def adopts(held: Version, offered: Version) -> bool:
    """Return whether a replica replaces its value with a client's value.

    Args:
        held: The version of the value that the replica holds now.
        offered: The version of the value in the client's message. The message
            may have been delayed.
    """
    raise NotImplementedError


def needs_write_back(answers: Sequence[Versioned], w: int) -> bool:
    """Return whether a read must first store its value on ``w`` replicas.

    The read can skip the write-back only if the replies show that at least
    ``w`` replicas already hold the chosen write. Two different writes can have
    equal values. An unnecessary write-back is safe, but it loses some points.

    Args:
        answers: The replies that the read has received, one for each replica
            that responded.
        w: The size of a write quorum: the number of replicas that must store a
            write. It can be greater than the number of replies.
    """
    raise NotImplementedError
