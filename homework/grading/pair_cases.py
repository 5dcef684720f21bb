"""This module holds the test cases of the assignment ``pair``, and the feedback for each mistake."""

from collections.abc import Iterator
from functools import partial
from types import ModuleType

from app.consistency.engine.fencing import Epoch
from app.consistency.engine.transactions import Ack, Digest
from homework.grading import Assignment, Mistake, Severity

BEFORE, NOW = Epoch(3, "ada", "a", "bob", "b"), Epoch(4, "bob", "b", "dave", "d")
LONG_AGO = Epoch(1, "ada", "a", "carol", "c")
ORDER, OTHER = Digest.of(b"order"), Digest.of(b"other")  # equally long
VALID = Ack.by("bob", BEFORE, ORDER)


def _ack(submission: ModuleType) -> Iterator[str]:
    wrong = {
        "the ACK is for another payload of the same length: nobody has this one": ("sha256", OTHER.sha256),
        "the ACK is carol's, and bob is the backup: his disk has nothing": ("author", "carol"),
        "the ACK is ada's, who is the primary: that is one disk, not two": ("author", "ada"),
        "the ACK is bob's, of epoch 2, and now it is 3: he may have lost his disk since": ("epoch", 2),
        "the ACK is of epoch 4, in which bob is no backup, and was asked for 3": ("epoch", 4),
    }
    acks = {why: VALID.model_copy(update=dict([part])) for why, part in wrong.items()}
    accepted = [why for why, ack in acks.items() if submission.is_valid_ack(ack, BEFORE, ORDER)]
    tested = acks[accepted[0]] if accepted else VALID
    call = f"is_valid_ack({tested!r}, {BEFORE!r}, {ORDER!r})"
    mistake = partial(Mistake, call=call, expected=repr(not accepted), got=repr(bool(accepted)))
    accepts_valid = submission.is_valid_ack(
        VALID, BEFORE, Digest.of(b"order")
    )  # equal, and not the same object
    if len(accepted) == len(wrong):
        yield mistake("any ACK will do, it seems: one of another payload, another backup, another epoch")
    elif accepted:
        yield mistake(
            f"accepted: {accepted[0]}", "nearly correct" if accepts_valid and len(accepted) <= 2 else "failed"
        )
    elif not accepts_valid:
        yield mistake(
            "bob backs up epoch 3, and his ACK for this very payload was refused: nothing is ever stored"
        )


def _takeover(submission: ModuleType) -> Iterator[str]:
    for ack, wanted, why in (
        (None, "aborted", "there is no ACK, so the payload is on one disk at most"),
        (Ack.by("carol", LONG_AGO, ORDER), "aborted", "the ACK is of two epochs ago: it isn't valid"),
        (Ack.by("bob", BEFORE, OTHER), "aborted", "the ACK is for another payload: it isn't valid"),
        (Ack.by("dave", NOW, ORDER), "committed", "there is a valid ACK of the new epoch"),
        (VALID, "committed", "there is a valid ACK of the epoch in which the user asked, the last one"),
    ):
        returned = submission.takeover_decision(ack, (BEFORE, NOW), ORDER)
        call = f"takeover_decision({ack!r}, {(BEFORE, NOW)!r}, {ORDER!r})"
        mistake = partial(Mistake, call=call, expected=repr(wanted), got=repr(returned))
        if returned not in ("committed", "aborted"):
            yield mistake(
                f"takeover_decision returned {returned!r}, which is neither 'committed' nor 'aborted'"
            )
        elif returned != wanted:
            yield mistake(
                f"{why}; and the decision is {returned!r}",
                "failed" if ack is None or ack.epoch == NOW.number else "nearly correct",
            )


def _backup(submission: ModuleType) -> Iterator[str]:
    for decision, payload, wanted, why in (
        ("aborted", b"order", "drop", "it was aborted, and would turn up later"),
        ("aborted", None, "drop", "it was aborted, and the backup may have copied it before"),
        (None, None, "leave", "only a decision says that a copy isn't needed"),
        (None, b"order", "acknowledge", "a user waits for the ACK"),
        ("committed", b"order", "copy", "a new backup needs a copy, and nobody waits for an ACK"),
        ("committed", None, "leave", "the backup's own copy may be the last"),
    ):
        if (returned := submission.backup_step(decision, payload)) != wanted:
            if payload is None and returned in ("acknowledge", "copy"):
                why = "there is no payload to copy"
            severity: Severity = "nearly correct" if payload is None else "failed"
            if (wanted, returned) == ("copy", "acknowledge"):
                severity = "wasteful"
            call = f"backup_step({decision!r}, {payload!r})"
            yield Mistake(
                f"{call} returned {returned!r}: {why}",
                severity,
                call=call,
                expected=repr(wanted),
                got=repr(returned),
            )


FUNCTIONS = (_ack, _takeover, _backup)
ASSIGNMENT = Assignment(
    "app/consistency/primary_backup.py",
    "is_valid_ack, takeover_decision, backup_step",
    "pair",
    "medium",
    seeds=20,
)
