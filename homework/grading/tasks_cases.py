"""This module holds the test cases of the assignment ``tasks``, and the feedback for each mistake."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial
from types import ModuleType
from typing import Any

from homework.grading import Assignment, Mistake, Severity

ADA, BOB = 1001, 1002  # their sessions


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
        (Task(0), True, "nobody has ever claimed the task, and if nobody does, the job never ends"),
        (Task(3), True, "it was claimed three times, and ada leaves it to the dead (promise 2)"),
        (Task(3, has_result=True), False, "it has its result, and ada computes what nobody needs"),
        (Task(3, ADA, has_result=True), False, "it has its result, whoever's lock is left"),
        (Task(3, BOB), False, "bob holds the lock and is at work, and ada tries to claim his task"),
        # BOB - 1 equals ADA but is a different object, like a session id that comes from ZooKeeper.
        (Task(3, BOB - 1), True, "it is her lock, of a claim whose answer was lost: she waits for herself"),
    ):
        if bool(returned := submission.is_free(task, ADA)) != wanted:
            severity: Severity = "nearly correct" if task.owner == ADA else "failed"
            if task.has_result:  # a second result cannot be stored, so only work is lost
                severity = "wasteful"
            yield Mistake(
                f"ada asks is_free({task}, {ADA}), and hears {returned!r}: {why}",
                severity,
                call=f"is_free({task}, {ADA})",
                expected=repr(wanted),
                got=repr(returned),
            )


def _claim(submission: ModuleType) -> Iterator[str]:
    # Each pair is the task as ada reads it, and the task after bob has claimed it first.
    for task, raced in ((Task(4), Task(5, has_result=True)), (Task(7, ADA), Task(8, BOB))):
        claim, late = Transaction(task, ADA), Transaction(raced, ADA)
        token = submission.claim(replace(task), claim)
        submission.claim(replace(task), late)
        scenario = f"ada, session {ADA}, claims {task}"
        severity: Severity = "nearly correct" if task.owner == ADA else "failed"
        call = f"claim({task}, transaction)"
        mistake = partial(Mistake, call=call, expected=repr(Task(task.version + 1, ADA)), got=claim.outcome())
        if claim.refused:
            yield mistake(f"{scenario}, and that fails at {claim.refused}: nobody ever gets it", severity)
        elif claim.task.owner != ADA:
            yield mistake(
                f"{scenario}, and then there is no lock: to bob it looks free while she is at work", severity
            )
        elif claim.task.version == task.version:
            yield mistake(f"{scenario}, and its version stays as it was: two claims, one token", severity)
        elif not late.refused:
            yield mistake(
                f"{scenario}, but bob was first, and made it {raced}: her claim takes effect all the same",
                severity,
                expected="a refused transaction",
                got=late.outcome(),
            )
        elif token != claim.task.version:
            yield mistake(
                f"{scenario}, which makes it version {claim.task.version}, and her token is {token}",
                severity,
                expected=repr(claim.task.version),
                got=repr(token),
            )


def _store(submission: ModuleType) -> Iterator[str]:
    own, fenced = Transaction(Task(5, ADA), ADA), Transaction(Task(5, BOB), ADA)
    submission.store(5, own)
    submission.store(4, fenced)
    call = f"store(5, transaction) on {Task(5, ADA)}"
    mistake = partial(Mistake, call=call, expected=repr(Task(5, has_result=True)), got=own.outcome())
    if own.refused:
        yield mistake(
            f"ada's claim, token 5, is the last one, and her result fails at {own.refused}: it is lost"
        )
    elif not own.task.has_result:
        yield mistake("ada's work is done, and there is no result")
    elif not fenced.refused:
        yield Mistake(
            "ada, token 4, slept; bob has claimed the task, token 5; ada's late result counts (promise 1)",
            call=f"store(4, transaction) on {Task(5, BOB)}",
            expected="a refused transaction",
            got=fenced.outcome(),
        )
    elif own.task.version != 5:
        yield mistake(
            "ada stores her result, and the version grows: it looks as if the task was claimed once more",
            "nearly correct",
        )
    elif own.task.owner is not None:
        yield mistake(
            "ada's result is there, and so is her lock: if the task must be done again, only she can do it",
            "nearly correct",
        )


FUNCTIONS = (_is_free, _claim, _store)
ASSIGNMENT = Assignment("app/mapreduce/claims.py", "Claims", "worker", "tasks", seeds=20, first=3)
