"""This is the assignment on eventual consistency. You write two functions,
about ten lines in total. Plan for 20 minutes.

ZooKeeper stores a configuration, such as colour=blue and shape=round, in one
znode (a small data item). Each replica keeps a copy of the configuration. When
the znode changes, the replica reads it again, and is thus offered a new copy.
Offers can arrive late, out of order or more than once. Several clients can
publish changes to the configuration at the same time.

Your code must keep these guarantees:

1. A replica never goes back to an older value.
2. After the writes stop, every replica eventually holds the last value that
   was written.
3. No update is lost. If two clients change different keys at the same time,
   the znode ends with both changes.

Write the functions `newer` and `publish`. The grader runs test cases, then a
simulation with faults, and then the demo. All three steps run without real
servers. Each function earns its points separately, and the grader explains
each failure.

Before you start, read docs/protocols/eventual.md. The script
demo_easy_eventual.py is a worked example.

To grade your solution, run `make homework OPTIONS=eventual` as often as you
like.
"""

from typing import Any, Protocol


class Copy(Protocol):
    """A value of the configuration, together with its version.

    Attributes:
        mzxid: The version of this copy, under ZooKeeper's name for it. A later
            write has a greater version. It is -1 if the copy has no value yet.
        value: The configuration, or None if the copy has no value yet.
    """

    mzxid: int
    value: dict[str, Any] | None


def newer(held: Copy, offered: Copy) -> Copy:
    """Return the copy that a replica keeps: ``held`` or ``offered``.

    Args:
        held: The copy that the replica has now.
        offered: A copy that the replica has just received. If both copies come
            from the same write, return ``held``, so that the replica does not
            report a change.
    """
    raise NotImplementedError


class Znode(Protocol):
    """The znode that stores the configuration.

    Other clients can write to it between any two of your calls. Both methods
    raise an exception if ZooKeeper does not respond. Do not catch that
    exception, because the caller of your function handles it.
    """

    def read(self) -> tuple[dict[str, Any], int]:
        """Return the current configuration and the znode's version."""

    def write(
        self,
        configuration: dict[str, Any],
        version: int | None,
    ) -> bool:
        """Replace the whole configuration if the znode still has ``version``.

        Each successful write increases the version. If ``version`` is None,
        the version is not checked.

        Returns:
            True if the configuration was written. False if the znode has
            another version, in which case nothing was written.
        """


def publish(znode: Znode, change: dict[str, Any]) -> dict[str, Any]:
    """Apply a change to the configuration in the znode.

    Do not return until the change has been written.

    Args:
        znode: The znode that stores the configuration.
        change: The keys to set, with their new values. Every other key must
            keep its value. A value can also be 0, "" or False.

    Returns:
        The whole configuration that your successful write stored.
    """
    raise NotImplementedError
