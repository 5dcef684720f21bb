"""An assignment: eventual consistency. Two functions, some ten lines; twenty minutes.

One znode holds the configuration, and every pod keeps a copy of it, which a watch brings. The promise:

    1. a copy never goes back to an older value;
    2. when the writing ends, every copy holds the last value;
    3. no update is lost: if two publish at once, the znode has both changes in the end.

Write `newer` and `publish`, and have them graded as often as you like:

    make homework OPTIONS=eventual

The grader runs test cases, then a simulation with faults, then the demo. It needs no servers and takes about
a minute. It stops after the first step that fails, and explains the failure.

Read docs/protocols/eventual.md before. Its links lead to our answer, app/consistency/eventual.py:
follow them afterwards.
"""

from typing import Any, Protocol


class Copy(Protocol):
    """A value of the configuration, as a pod holds it or is offered it.

    Attributes:
        mzxid: the number that ZooKeeper gave to the write of ``value``. It grows with each write, and is -1
            before the first.
    """

    mzxid: int
    value: dict[str, Any] | None


def newer(held: Copy, offered: Copy) -> Copy:
    """Which of the two a pod's copy holds from now on.

    The same write may be offered twice: that is no news, and the copy stays.
    """
    raise NotImplementedError


class Znode(Protocol):
    """The znode that holds the configuration. Others read and write it at the same time.

    Both methods raise an error if ZooKeeper doesn't answer: don't catch it, the caller does.
    """

    def read(self) -> tuple[dict[str, Any], int]:
        """(the configuration, the znode's version)."""

    def write(self, configuration: dict[str, Any], version: int | None) -> bool:
        """Replace the configuration if the znode still has ``version``; with None, in any case.

        False: somebody else was first, and nothing was written.
        """


def publish(znode: Znode, change: dict[str, Any]) -> dict[str, Any]:
    """Make ``change`` (some keys with their new values) part of the configuration; return what was written.

    Every other key stays as it is. Return only when the change is there.
    """
    raise NotImplementedError
