"""This is the assignment on locks and fencing tokens. You write three
functions, each a few lines long. Plan for 40 minutes.

A job consists of many tasks, which five workers share. A worker claims a task
by taking the task's lock in ZooKeeper. The worker then computes the result and
stores it. A lock belongs to the worker's ZooKeeper session, and ZooKeeper
deletes the lock when that session expires.

A worker can crash during a task. A worker can also pause for so long that its
session expires, and then continue without knowing that its lock is gone. A
task can therefore run twice, but only one result may count. To tell the claims
of a task apart, each claim gets a number called a fencing token. The token
must be greater than the tokens of all earlier claims of that task.

Your code must keep these guarantees:

1. A task has only one result, and that result comes from the task's latest
   claim.
2. If a worker crashes during a task, another worker can claim the task.

Write the functions `is_free`, `claim` and `store`.

Before you start, read the entries "fencing token" and "session" in
docs/reference/glossary.md. Read the reference solution only after you have
written your own solution.

To grade your solution, run `make homework OPTIONS=tasks` as often as you like.
"""

from typing import Protocol


class Task(Protocol):
    """The state of a task when a worker read it. Another worker may have
    changed the task since then.

    Attributes:
        version: The version of the task's znode. It starts at 0, and each
            ``write_name`` increases it by 1.
        owner: The id of the session that holds the task's lock, or None if the
            task has no lock.
        has_result: Whether a result has been stored for the task.
    """

    version: int
    owner: int | None
    has_result: bool


class Transaction(Protocol):
    """A ZooKeeper transaction on one task. Each method adds one step to the
    transaction.

    After your function has returned, ZooKeeper applies the steps in order and
    atomically. If any step fails, the transaction is refused and none of its
    steps takes effect.
    """

    def write_name(self, version: int | None) -> None:
        """Write the worker's name into the task's znode, which increases the
        znode's version by 1.

        The step fails if the znode's version is not ``version``. With None,
        the version is not checked.
        """

    def check(self, version: int) -> None:
        """Change nothing. The step fails if the version of the task's znode is
        not ``version``.
        """

    def create_lock(self) -> None:
        """Create the task's lock for this worker's session. The step fails if
        a lock already exists.
        """

    def delete_lock(self) -> None:
        """Delete the task's lock, whichever session holds it. The step fails
        if there is no lock.
        """

    def create_result(self) -> None:
        """Store the task's result. The step fails if the task already has a
        result.
        """


def is_free(task: Task, session: int) -> bool:
    """Return whether a worker should try to claim the task.

    A worker can find a lock of its own session on a task that it is not
    working on. That happens when an earlier claim took effect but ZooKeeper's
    reply was lost. No other worker will take such a task.

    Args:
        task: The task, as the worker has just read it.
        session: The id of the worker's session. An id can be negative.
    """
    raise NotImplementedError


def claim(task: Task, transaction: Transaction) -> int:
    """Add the steps that claim a task to the transaction.

    Make a new claim with a new token even if the worker's own session already
    holds the lock. The transaction must be refused if another worker has
    claimed the task since ``task`` was read.

    Args:
        task: A task for which ``is_free`` has returned True.
        transaction: An empty transaction.

    Returns:
        The fencing token of the claim: the version that the task's znode has
        after the transaction.
    """
    raise NotImplementedError


def store(token: int, transaction: Transaction) -> None:
    """Add the steps that store a result and release the lock to the
    transaction.

    Storing a result must not change the version of the task's znode, because
    that version counts the claims.

    Args:
        token: The fencing token of the claim under which the worker computed
            the result.
        transaction: An empty transaction.
    """
    raise NotImplementedError
