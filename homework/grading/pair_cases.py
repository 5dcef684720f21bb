"""This module holds the test cases of the assignment ``pair``, and the feedback for each mistake."""

from collections.abc import Iterable, Iterator
from dataclasses import astuple
from functools import partial
from itertools import product
from types import ModuleType

from app.consistency.engine.fencing import Epoch
from app.consistency.engine.transactions import Ack, Digest
from app.project.protocols import PRIMARY_BACKUP
from homework.grading import Assignment, Mistake, Severity
from homework.grading.edge_inputs import BOUNDARIES, UNSHARED, separate


class _StatedEpoch(Epoch):
    """An epoch that feedback shows with only the fields that the statement describes."""

    def __repr__(self) -> str:
        return f"Epoch(number={self.number}, primary={self.primary!r}, backup={self.backup!r})"

    def __eq__(self, other: object) -> bool:
        # A dataclass would equal only an instance of its own class.
        return astuple(self) == astuple(other) if isinstance(other, Epoch) else NotImplemented

    __hash__ = Epoch.__hash__


BEFORE, NOW = _StatedEpoch(3, "ada", "a", "bob", "b"), _StatedEpoch(4, "bob", "b", "dave", "d")
LONG_AGO = _StatedEpoch(1, "ada", "a", "carol", "c")
ORDER, OTHER = Digest.of(b"order"), Digest.of(b"other")  # equally long
VALID = Ack.by("bob", BEFORE, ORDER)
# The name of each backup begins with the name of its primary, and the numbers are large.
_LATE = _StatedEpoch(BOUNDARIES[-1], "worker-1", "a", "worker-10", "b")
_LATER = _StatedEpoch(_LATE.number + 1, "worker-10", "b", "worker-100", "c")
_ALONE = _StatedEpoch(_LATE.number + 1, "worker-10", "b")


def _edge_acks(*epochs: Epoch) -> Iterator[tuple[Ack, Digest]]:
    """Yield a valid ACK for each epoch with a backup, and ACKs that differ slightly from a valid one."""
    for digest in (Digest.of(b""), Digest.of(bytes(UNSHARED))):
        hashes = digest.sha256, f"0{digest.sha256[1:]}", f"{digest.sha256[:-1]}0"
        authors, numbers = ("worker-1", "worker-10", "worker-100"), {epoch.number for epoch in epochs}
        for author, number, sha256 in product(authors, sorted({*numbers, _LATER.number}), hashes):
            ack = Ack(
                author=separate(author),
                epoch=separate(number),
                size=separate(digest.size),
                sha256=separate(sha256),
            )
            yield ack, digest


def _why(ack: Ack, epochs: Iterable[Epoch], digest: Digest) -> str:
    """Explain why an ACK is valid or invalid."""
    epoch = next((epoch for epoch in epochs if epoch.number == ack.epoch), None)
    if epoch is None:
        return "The ACK is from another epoch, so it is invalid."
    if ack.author != epoch.backup:
        return f"{ack.author} is not the backup of the ACK's epoch, so the ACK is invalid."
    if ack.sha256 != digest.sha256:
        return "The ACK has a different hash, so it is invalid."
    return "The ACK is valid, because its author, its epoch and its digest are equal to the expected ones."


def _ack(submission: ModuleType) -> Iterator[str]:
    wrong = {
        "an ACK for a different value of the same length": ("sha256", OTHER.sha256),
        "an ACK from Carol, although the backup of this epoch is Bob": ("author", "carol"),
        "an ACK from Ada, who is the primary. That ACK shows only one disk, not two": ("author", "ada"),
        "Bob's ACK from epoch 2 as valid for epoch 3. Bob may have lost his disk between the epochs": (
            "epoch",
            2,
        ),
        "an ACK from epoch 4 as valid for epoch 3": ("epoch", 4),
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
        yield mistake(
            "is_valid_ack accepted every invalid ACK, including those for another value, from another "
            "author and from another epoch."
        )
    elif accepted:
        yield mistake(
            f"is_valid_ack accepted {accepted[0]}.",
            "nearly correct" if accepts_valid and len(accepted) <= 2 else "failed",
        )
    elif not accepts_valid:
        yield mistake(
            "is_valid_ack rejected a valid ACK from the backup of this epoch for this value. No "
            "value could ever be committed."
        )
    for epoch in (_LATE, _ALONE):
        for ack, digest in _edge_acks(epoch):
            got, expected = submission.is_valid_ack(ack, epoch, digest), _reference_ack(ack, epoch, digest)
            if bool(got) != expected:
                call = f"is_valid_ack({ack!r}, {epoch!r}, {digest!r})"
                why = _why(ack, [epoch], digest)
                yield Mistake(why, "nearly correct", call=call, expected=repr(expected), got=repr(got))


def _takeover(submission: ModuleType) -> Iterator[str]:
    for ack, wanted, why in (
        (None, "aborted", "There is no ACK, so the value may be on only one disk."),
        (
            Ack.by("carol", LONG_AGO, ORDER),
            "aborted",
            "The ACK is from an earlier epoch that is not in epochs, so the ACK is invalid.",
        ),
        (
            Ack.by("bob", BEFORE, OTHER),
            "aborted",
            "The ACK is for a different value, so the ACK is invalid.",
        ),
        (Ack.by("dave", NOW, ORDER), "committed", "There is a valid ACK from the new epoch."),
        (VALID, "committed", "There is a valid ACK from the epoch that has just ended."),
    ):
        returned = submission.takeover_decision(ack, (BEFORE, NOW), ORDER)
        call = f"takeover_decision({ack!r}, {(BEFORE, NOW)!r}, {ORDER!r})"
        mistake = partial(Mistake, call=call, expected=repr(wanted), got=repr(returned))
        if returned not in ("committed", "aborted"):
            yield mistake(
                f"takeover_decision returned {returned!r}, but it must return 'committed' or 'aborted'."
            )
        elif returned != wanted:
            yield mistake(
                f"{why} The decision must be {wanted!r}, not {returned!r}.",
                "failed" if ack is None or ack.epoch == NOW.number else "nearly correct",
            )
    yield from _edge_takeovers(submission)


def _edge_takeovers(submission: ModuleType) -> Iterator[str]:
    for epochs in ((_LATE, _LATER), (_LATE, _ALONE)):
        for ack, digest in _edge_acks(*epochs):
            got = submission.takeover_decision(ack, epochs, digest)
            if got != (wanted := _reference_takeover(ack, epochs, digest)):
                yield Mistake(
                    f"{_why(ack, epochs, digest)} The decision must be {wanted!r}, not {got!r}.",
                    "nearly correct",
                    call=f"takeover_decision({ack!r}, {epochs!r}, {digest!r})",
                    expected=repr(wanted),
                    got=repr(got),
                )


def _backup(submission: ModuleType) -> Iterator[str]:
    for decision, payload, wanted, why in (
        (
            "aborted",
            b"order",
            "drop",
            "The value was aborted, so a copy on the backup's disk could make it appear later.",
        ),
        ("aborted", None, "drop", "The value was aborted, and the backup may have saved a copy earlier."),
        (None, None, "leave", "There is no decision yet, so the backup's copy may still be needed."),
        (None, b"order", "acknowledge", "The request is undecided, so the primary is waiting for an ACK."),
        (
            "committed",
            b"order",
            "copy",
            "A new backup needs a copy of a committed value, but nobody is waiting for an ACK.",
        ),
        (
            "committed",
            None,
            "leave",
            "The value was committed, and the backup's copy may be the only one left.",
        ),
    ):
        if (returned := submission.backup_step(decision, payload)) != wanted:
            if payload is None and returned in ("acknowledge", "copy"):
                why = "ZooKeeper does not have the value, so there is nothing to save."
            severity: Severity = "nearly correct" if payload is None else "failed"
            if (wanted, returned) == ("copy", "acknowledge"):
                severity = "wasteful"
            call = f"backup_step({decision!r}, {payload!r})"
            yield Mistake(
                f"{call} returned {returned!r}. {why}",
                severity,
                call=call,
                expected=repr(wanted),
                got=repr(returned),
            )
    yield from _edge_steps(submission)


def _edge_steps(submission: ModuleType) -> Iterator[str]:
    for decision, payload in product((None, separate("committed"), separate("aborted")), (b"order", b"")):
        got, wanted = submission.backup_step(decision, payload), _reference_backup(decision, payload)
        if got != wanted and (wanted, got) != ("copy", "acknowledge"):  # that is only wasteful
            call = f"backup_step({decision!r}, {payload!r})"
            why = "Compare texts with ==, not with `is`." if payload else "An empty value is a value too."
            message = f"{call} returned {got!r}. {why}"
            yield Mistake(message, "nearly correct", call=call, expected=repr(wanted), got=repr(got))


def _reference_ack(ack: Ack, epoch: Epoch, digest: Digest) -> bool:
    is_for_payload = (ack.size, ack.sha256) == (digest.size, digest.sha256)
    return is_for_payload and (ack.author, ack.epoch) == (epoch.backup, epoch.number)


def _reference_takeover(ack: Ack | None, epochs: Iterable[Epoch], digest: Digest) -> str:
    return "committed" if ack and any(_reference_ack(ack, epoch, digest) for epoch in epochs) else "aborted"


def _reference_backup(decision: str | None, payload: bytes | None) -> str:
    if decision == "aborted":
        return "drop"
    return "leave" if payload is None else "copy" if decision else "acknowledge"


FUNCTIONS = (_ack, _takeover, _backup)
REFERENCE = {
    "is_valid_ack": _reference_ack,
    "takeover_decision": _reference_takeover,
    "backup_step": _reference_backup,
}
ASSIGNMENT = Assignment(
    PRIMARY_BACKUP.source, tuple(REFERENCE), PRIMARY_BACKUP.name, PRIMARY_BACKUP.demo, seeds=20
)
