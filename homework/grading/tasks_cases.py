"""This module holds the test cases of the assignment ``tasks``, and the feedback for each mistake."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial
from itertools import product
from types import ModuleType
from typing import Any

from homework.grading import Assignment, Mistake, Severity
from homework.grading.edge_inputs import BOUNDARIES, separate

ADA, BOB = 1001, 1002  # the session ids of two workers
# A real session id has 64 bits, and can be negative. These differ from the first in one bit, or in the sign.
_SESSIONS = (1 << 56, (1 << 56) + 1, 3 << 56, -(1 << 56))


@dataclass(slots=True)
class Task:
    """The state of a task, as a worker reads it.

    Attributes:
        version: The version of the task's znode.
        owner: The session that holds the lock, or None if there is no lock.
    """

    version: int
    owner: int | None = None
    has_result: bool = False


class Transaction:
    """A fake transaction on one task, made by the given session.

    Attributes:
        task: The state of the task after the steps so far.
        refused: A description of the first step that would fail, or "" if there is none.
    """

    def __init__(self, task: Task, session: int) -> None:
        self.task, self._session = task, session  # as the steps have made it
        self.refused = ""

    def _step(self, step: str, is_possible: bool, **change: Any) -> None:
        if not is_possible and not self.refused:
            self.refused = f"{step} on {self.task}"
        self.task = replace(self.task, **change)

    def outcome(self) -> str:
        """Describe the effect of the transaction, for the student."""
        return f"refused at {self.refused}" if self.refused else repr(self.task)

    def write_name(self, version: int | None) -> None:
        """Write the task's znode, which increments its version. ``version`` must match or be None."""
        now = self.task.version
        self._step(f"write_name({version})", version in (None, now), version=now + 1)

    def check(self, version: int) -> None:
        """Require that the task's znode has this version."""
        self._step(f"check({version})", version == self.task.version)

    def create_lock(self) -> None:
        """Create the lock for this session. No lock may exist yet."""
        self._step("create_lock()", self.task.owner is None, owner=self._session)

    def delete_lock(self) -> None:
        """Delete the lock, which must exist."""
        self._step("delete_lock()", self.task.owner is not None, owner=None)

    def create_result(self) -> None:
        """Create the result. No result may exist yet."""
        self._step("create_result()", not self.task.has_result, has_result=True)


def _is_free(submission: ModuleType) -> Iterator[str]:
    for task, wanted, why in (
        (
            Task(0),
            True,
            "No worker has claimed this task yet. If no worker claims it, the job never finishes.",
        ),
        (
            Task(3),
            True,
            (
                "The task has no lock and no result, so its earlier workers are gone. Another worker must "
                "claim it (guarantee 2)."
            ),
        ),
        (
            Task(3, has_result=True),
            False,
            "The task already has a result, so running it again is unnecessary.",
        ),
        (
            Task(3, ADA, has_result=True),
            False,
            "The task already has a result, so the remaining lock does not matter.",
        ),
        (Task(3, BOB), False, "Another worker holds the lock and is still working on the task."),
        # BOB - 1 equals ADA but is a different object, like a session id that comes from ZooKeeper.
        (
            Task(3, BOB - 1),
            True,
            (
                "The lock belongs to this worker's own session, from a claim whose reply was lost. No other "
                "worker will take the task, so this worker must claim it again."
            ),
        ),
    ):
        if bool(returned := submission.is_free(task, ADA)) != wanted:
            severity: Severity = "nearly correct" if task.owner == ADA else "failed"
            if task.has_result:  # a second result cannot be stored, so only work is lost
                severity = "wasteful"
            yield Mistake(
                f"is_free returned {returned!r}. {why}",
                severity,
                call=f"is_free({task}, {ADA})",
                expected=repr(wanted),
                got=repr(returned),
            )
    for version, owner in product((1, *BOUNDARIES), (None, *_SESSIONS)):
        task, session = Task(version, owner), separate(_SESSIONS[0])
        wanted = _reference_is_free(task, session)
        if bool(returned := submission.is_free(task, session)) != wanted:
            yield Mistake(
                f"is_free returned {returned!r}. A task without a result is free unless another session "
                "holds its lock, however often the task has been claimed.",
                "nearly correct",
                call=f"is_free({task}, {session})",
                expected=repr(wanted),
                got=repr(returned),
            )


def _claim(submission: ModuleType) -> Iterator[str]:
    # Each case has the task as ada reads it, and the task after bob has claimed it first.
    cases: list[tuple[Task, Task, Severity]] = [
        (Task(4), Task(5, has_result=True), "failed"),
        (Task(7, ADA), Task(8, BOB), "nearly correct"),
    ]
    cases += [(Task(version), Task(version + 1), "nearly correct") for version in (0, *BOUNDARIES)]
    cases += [(Task(version, ADA), Task(version + 1, BOB), "nearly correct") for version in (1, *BOUNDARIES)]
    for task, raced, severity in cases:
        claim, late = Transaction(task, ADA), Transaction(raced, ADA)
        token = submission.claim(replace(task), claim)
        submission.claim(replace(task), late)
        scenario = (
            f"A worker claims {'a task that it has already locked' if task.owner else 'an unlocked task'}"
        )
        call = f"claim({task}, transaction)"
        mistake = partial(Mistake, call=call, expected=repr(Task(task.version + 1, ADA)), got=claim.outcome())
        if claim.refused:
            yield mistake(f"{scenario}, but the transaction fails at {claim.refused}.", severity)
        elif claim.task.owner != ADA:
            yield mistake(
                f"{scenario}, but does not hold the lock afterwards. Other workers will think that the "
                "task is free.",
                severity,
            )
        elif claim.task.version == task.version:
            yield mistake(
                f"{scenario}, but the task's version does not change. Two claims could get the same token.",
                severity,
            )
        elif not late.refused:
            yield mistake(
                f"{scenario}, but another worker has claimed the task in the meantime, so its state "
                f"is now {raced}. The transaction must be refused, but it succeeds.",
                severity,
                expected="a refused transaction",
                got=late.outcome(),
            )
        elif token != claim.task.version:
            yield mistake(
                f"{scenario}, which changes the task's version to {claim.task.version}. The token "
                f"must be that version, but claim returned {token!r}.",
                severity,
                expected=repr(claim.task.version),
                got=repr(token),
            )


def _store(submission: ModuleType) -> Iterator[str]:
    yield from _store_with(submission, 5, "failed")
    for token in (2, *BOUNDARIES):
        yield from _store_with(submission, token, "nearly correct")


def _store_with(submission: ModuleType, token: int, severity: Severity) -> Iterator[str]:
    """Store a result with the latest token, and with the token before it."""
    own, fenced = Transaction(Task(token, ADA), ADA), Transaction(Task(token, BOB), ADA)
    submission.store(token, own)
    submission.store(token - 1, fenced)
    call = f"store({token}, transaction) on {Task(token, ADA)}"
    mistake = partial(Mistake, call=call, expected=repr(Task(token, has_result=True)), got=own.outcome())
    if own.refused:
        yield mistake(
            f"The worker's claim (token {token}) is the latest one, but its transaction fails at "
            f"{own.refused}. The result is lost.",
            severity,
        )
    elif not own.task.has_result:
        yield mistake("store does not create the result.", severity)
    elif not fenced.refused:
        yield Mistake(
            f"A worker with token {token - 1} paused, and another worker claimed the task with token "
            f"{token}. The first worker's late result was accepted (guarantee 1).",
            severity,
            call=f"store({token - 1}, transaction) on {Task(token, BOB)}",
            expected="a refused transaction",
            got=fenced.outcome(),
        )
    elif own.task.version != token:
        yield mistake(
            "store increases the task's version, so the task seems to have been claimed again.",
            "nearly correct",
        )
    elif own.task.owner is not None:
        yield mistake(
            "store does not release the lock. If the task has to run again, no other worker can claim it.",
            "nearly correct",
        )


def _reference_is_free(task: Task, session: int) -> bool:
    return not task.has_result and task.owner in (None, session)


def _reference_claim(task: Task, transaction: Transaction) -> int:
    transaction.write_name(task.version)
    if task.owner is not None:
        transaction.delete_lock()
    transaction.create_lock()
    return task.version + 1


def _reference_store(token: int, transaction: Transaction) -> None:
    transaction.check(token)
    transaction.create_result()
    transaction.delete_lock()


FUNCTIONS = (_is_free, _claim, _store)
REFERENCE = {"is_free": _reference_is_free, "claim": _reference_claim, "store": _reference_store}
ASSIGNMENT = Assignment("app/mapreduce/claims.py", ["Claims"], "worker", "tasks", seeds=20, first=3)
