"""This module has small models of the quorum and primary-backup protocols, and a model checker for them.

Random seeds can only show that no violation was seen. An exhaustive search shows that a model has none.
The models call the protocols' own decision functions, in every order of events that a few participants
allow. The search is breadth-first, so a counterexample is as short as possible (explicit-state model
checking: Clarke, Emerson & Sistla, 1986).

A lost message, a dead host and a writer that gives up need no step of their own. Each is a step that is
never taken, and the guarantee is checked after every step.

A model has an initial state ``begin`` and the methods ``steps``, ``alike`` and ``breaks``.
"""

from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterator, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Any, NamedTuple, get_args

from app.checker.history import History, Operation
from app.checker.linearizability import check_registers
from app.consistency import primary_backup as pair, quorum
from app.consistency.engine.fencing import Epoch
from app.consistency.engine.transactions import Ack, Decision, Digest, Outcome
from app.consistency.engine.versions import UNWRITTEN, Version, Versioned


class SearchResult(NamedTuple):
    """The result of a search.

    Attributes:
        states: The number of distinct states seen.
        steps: A shortest path to a state that violates the guarantee. It is empty if there is no such state.
            ``str`` describes a step.
        broken: The violating state, or None.
    """

    states: int
    steps: tuple[Request | PrimaryBackupStep, ...] = ()
    broken: Any = None


def search(model: Any) -> SearchResult:
    """Search the states of ``model`` breadth-first, until one violates the guarantee.

    States with the same ``model.alike`` key have the same future, so only one of them is visited.
    """
    seen: set[Hashable] = {model.alike(model.begin)}
    waiting: deque[tuple[Any, tuple[Request | PrimaryBackupStep, ...]]] = deque([(model.begin, ())])
    while waiting:
        state, steps = waiting.popleft()
        for step, successor in model.steps(state):
            if (key := model.alike(successor)) not in seen:
                seen.add(key)
                if model.breaks(successor):
                    return SearchResult(len(seen), (*steps, step), successor)
                waiting.append((successor, (*steps, step)))
    return SearchResult(len(seen))


# --- quorums ----------------------------------------------------------------------------------------------


class OperationState(NamedTuple):
    """The state of one read or write.

    An operation completes as early as it can, because linearizability then constrains it the most.

    Attributes:
        client: The name of the client that makes the call.
        writes: The value to write, or None for a read.
        responses: Each replica's response in the current phase, or None if it has not responded.
        offers: The value that the second phase stores at the replicas. It is None in the first phase.
        began: The step at which the operation began, or 0 if it has not begun.
        ended: The step at which the operation completed, or 0 if it has not completed.
    """

    client: str
    writes: bytes | None = None
    responses: tuple[Versioned | None, ...] = (None,) * 3
    offers: Versioned | None = None
    began: int = 0
    ended: int = 0

    @property
    def value(self) -> str | None:
        """The value that a write writes or that a completed read returned, or None if there is none."""
        returned = self.offers.value if self.offers and self.ended else b""
        return (self.writes or returned).decode() or None


class Request(NamedTuple):
    """A step of the quorum model, in which one request reaches one replica.

    Attributes:
        client: The name of the client that has sent the request.
        replica: The replica's number, from 1.
        is_query: Whether the request belongs to the first phase of its operation.
        completed: The operation, if the replica's response has completed it.
    """

    client: str
    replica: int
    is_query: bool
    completed: OperationState | None

    def __str__(self) -> str:
        ends = f" and completes with the value {self.completed.value}" if self.completed else ""
        return f"{self.client} {'queries' if self.is_query else 'writes to'} replica {self.replica}{ends}"


class RegisterState(NamedTuple):
    """A state of the quorum model.

    Attributes:
        replicas: The value that each replica holds.
        calls: All operations, including those that have not begun.
        step: The number of steps taken so far.
    """

    replicas: tuple[Versioned, ...]
    calls: tuple[OperationState, ...]
    step: int = 0


WRITER_1, WRITER_2, READER = "writer 1", "writer 2", "reader"
CALLS = (
    OperationState(WRITER_1, b"a"),
    OperationState(WRITER_2, b"b"),
    OperationState(READER),
    OperationState(READER),
)
THREE_REPLICAS = RegisterState((UNWRITTEN,) * 3, CALLS)
TWO_OF_THREE = quorum.Quorum(n=3, w=2, r=2)


@dataclass(frozen=True)
class QuorumModel:
    """A model of one register that follows the rules of app/consistency/quorum.py.

    Each rule is a field, so that a mutated rule can replace it.

    Attributes:
        begin: The initial state.
        size: The quorum sizes N, W and R.
        newest: Selects the response that a read returns.
        next_version: Chooses the version of a write.
        adopts: Says whether a replica accepts an offered version.
        needs_write_back: Says whether a read must store its value before it returns.
    """

    begin: RegisterState = THREE_REPLICAS
    size: quorum.Quorum = TWO_OF_THREE
    newest: Callable[..., Versioned] = quorum.newest
    next_version: Callable[..., Version] = quorum.next_version
    adopts: Callable[..., bool] = quorum.adopts
    needs_write_back: Callable[..., bool] = quorum.needs_write_back

    def steps(self, now: RegisterState) -> Iterator[tuple[Request, RegisterState]]:
        """Yield each step that is possible in the state ``now``, with the resulting state.

        In a step, one request reaches one replica. The replica adopts the offered value if it is newer,
        and responds with the value that it then holds.
        """
        step = now.step + 1
        for number, call in enumerate(now.calls):
            if any(earlier.client == call.client and not earlier.ended for earlier in now.calls[:number]):
                continue  # a client makes one call at a time
            for at, held in enumerate(now.replicas):
                if call.responses[at] is None:
                    takes = call.offers and self.adopts(held.version, call.offers.version)
                    holds = call.offers if takes else held
                    answered = call._replace(
                        responses=_put(call.responses, at, holds), began=call.began or step
                    )
                    after = self._answered(answered, step)
                    completed = after if after.ended == step else None
                    request = Request(call.client, at + 1, not call.offers, completed)
                    replicas, calls = _put(now.replicas, at, holds), _put(now.calls, number, after)
                    yield request, RegisterState(replicas, calls, step)

    def _answered(self, call: OperationState, step: int) -> OperationState:
        """Return the operation's state after its client has processed one more response."""
        answers = {at: held for at, held in enumerate(call.responses) if held}
        if not call.offers:
            if len(answers) < (max(self.size.r, self.size.w) if call.writes else self.size.r):
                return call
            if call.writes:
                offers = Versioned(self.next_version(answers.values(), call.client), call.writes)
            else:
                offers = self.newest(answers.values())
                if not self.needs_write_back(answers, self.size):
                    return call._replace(offers=offers, responses=(offers,) * 3, ended=step)
            holders = quorum.holders(answers, offers.version)
            responses = tuple(held if at in holders else None for at, held in enumerate(call.responses))
            return call._replace(offers=offers, responses=responses)
        is_stored = len(quorum.holders(answers, call.offers.version)) >= self.size.w
        return call._replace(ended=step) if is_stored and not call.ended else call

    def alike(self, now: RegisterState) -> Hashable:
        """Return a key that is equal for equivalent states.

        Replicas are interchangeable, so the key ignores their order. Step numbers matter only for which
        operations completed before which others began. Of a completed operation's requests, only those
        that a replica would still adopt matter.
        """
        replicas = Counter(
            (held, *(self._goes_on(call, call.responses[at], held) for call in now.calls))
            for at, held in enumerate(now.replicas)
        )
        calls = [(call.offers, *(0 < other.ended < call.began for other in now.calls)) for call in now.calls]
        return frozenset(replicas.items()), tuple(calls), tuple(call.ended > 0 for call in now.calls)

    def _goes_on(
        self, call: OperationState, responses: Versioned | None, held: Versioned
    ) -> Versioned | None:
        """Return what still matters of a call at one replica, whose response is ``responses``."""
        if not call.offers or not call.ended:
            return responses
        return None if responses or not self.adopts(held.version, call.offers.version) else call.offers

    def breaks(self, now: RegisterState) -> bool:
        """Return whether an operation has just completed and the history is not linearizable."""
        has_ended = any(call.ended == now.step for call in now.calls)
        return has_ended and check_registers(history(now)).outcome == "violated"


def history(now: RegisterState) -> History:
    """Return the clients' history up to the state ``now``, for the checker. Each step takes one second."""
    return History.of(
        Operation(
            call.client, "write" if call.writes else "read", "x", call.value,
            call.began * 10**9, call.ended * 10**9 or None, "ok" if call.ended else "unknown",
        )
        for call in now.calls if call.began
    )  # fmt: skip


def _put(values: tuple[Any, ...], at: int, value: Any) -> tuple[Any, ...]:
    return (*values[:at], value, *values[at + 1 :])


# --- a primary and its backup -----------------------------------------------------------------------------

PAYLOAD = b"payload"
DIGEST = Digest.of(PAYLOAD)
FIRST, SECOND = Epoch(2, "a", "seat-a", "b", "seat-b"), Epoch(3, "b", "seat-b")
OLD_ACK, ACK = Ack.by("c", Epoch(1), DIGEST), Ack.by("b", FIRST, DIGEST)
OUTCOMES = {decision: Outcome.of(decision, FIRST, DIGEST) for decision in get_args(Decision)}


class PrimaryBackupStep(Enum):
    """A step of the primary-backup model. Its value is its description."""

    PUBLISH = "a publishes the payload"
    OLD_ACK = "an earlier backup's ACK arrives"
    COMMIT = "a commits"
    TIME_OUT = "a times out and aborts"
    TAKE_OVER = "b takes over"
    FETCH = "b copies the acknowledged payload"
    SETTLE_COMMITTED = "b decides the open transaction: committed"
    SETTLE_ABORTED = "b decides the open transaction: aborted"
    READ = "b reads the transaction"
    COPY = "b copies the payload"
    ACKNOWLEDGE = "b acknowledges"
    DROP = "b drops its copy"

    def __str__(self) -> str:
        return self.value


class PrimaryBackupState(NamedTuple):
    """A state of the primary-backup model, in which ``a`` is the primary until its backup ``b`` takes over.

    Attributes:
        epoch: The current epoch.
        published: Whether ``a`` has the payload on its disk and has published it.
        copied: Whether ``b`` has the payload on its disk.
        does: The action that ``b`` has begun. It is based on what ``b`` saw then, which may be stale.
        ack: The transaction's ACK, if there is one.
        outcome: The transaction's outcome, once it is decided.
    """

    epoch: Epoch = FIRST
    published: bool = False
    copied: bool = False
    does: str = ""
    ack: Ack | None = None
    outcome: Outcome | None = None


@dataclass(frozen=True)
class PrimaryBackupModel:
    """A model of one transaction that follows the rules of app/consistency/primary_backup.py.

    Each rule is a field, so that a mutated rule can replace it.

    Attributes:
        is_valid_ack: Says whether an ACK allows the primary to commit.
        takeover_decision: Decides a transaction that a new primary finds undecided.
        backup_step: Chooses the backup's next action.
    """

    is_valid_ack: Callable[..., bool] = pair.is_valid_ack
    takeover_decision: Callable[..., Decision] = pair.takeover_decision
    backup_step: Callable[..., str] = pair.backup_step
    begin = PrimaryBackupState()

    def steps(self, now: PrimaryBackupState) -> Iterator[tuple[PrimaryBackupStep, PrimaryBackupState]]:
        """Yield each step that is possible in the state ``now``, with the resulting state."""
        a_leads, undecided, does = now.epoch == FIRST, now.published and not now.outcome, now.does
        is_valid = now.ack is not None and self.is_valid_ack(now.ack, FIRST, DIGEST)
        settled = self.takeover_decision(now.ack, (FIRST, SECOND), DIGEST)
        may_settle = not a_leads and undecided and not does and (now.copied or not now.ack)
        kind = PrimaryBackupStep
        settle = kind.SETTLE_COMMITTED if settled == "committed" else kind.SETTLE_ABORTED
        for step, may_come, changes in (
            (kind.PUBLISH, a_leads and not now.published, {"published": True}),
            (kind.OLD_ACK, a_leads and undecided and not now.ack, {"ack": OLD_ACK}),
            (kind.COMMIT, a_leads and undecided and is_valid, {"outcome": OUTCOMES["committed"]}),
            (kind.TIME_OUT, a_leads and undecided, {"outcome": OUTCOMES["aborted"]}),
            (kind.TAKE_OVER, a_leads, {"epoch": SECOND}),
            (kind.FETCH, not a_leads and undecided and now.ack, {"copied": True}),
            (settle, may_settle, {"outcome": OUTCOMES[settled]}),
            (kind.READ, now.published and not does,
             {"does": self.backup_step(now.outcome, PAYLOAD, False)}),
            (kind.COPY, "copy" in does, {"copied": True, "does": does[len("copy and "):]}),
            (kind.ACKNOWLEDGE, does == "acknowledge", {"ack": ACK if a_leads else now.ack, "does": ""}),
            (kind.DROP, does == "drop", {"copied": False, "does": ""}),
        ):  # fmt: skip
            if may_come:
                yield step, now._replace(**changes)

    def alike(self, now: PrimaryBackupState) -> Hashable:
        """Return the state as its own key, because this model has no symmetry to exploit."""
        return now

    def breaks(self, now: PrimaryBackupState) -> bool:
        """Return whether the transaction is committed although ``b`` has no copy of the payload."""
        return now.outcome == OUTCOMES["committed"] and not now.copied


# --- the real rules, and models with one mutated rule each --------------------------------------------------

CORRECT_MODELS: Mapping[str, QuorumModel | PrimaryBackupModel] = {
    "the real quorum rules": QuorumModel(),
    "the real primary-backup rules": PrimaryBackupModel(),
}
MUTATED_MODELS: Mapping[str, QuorumModel | PrimaryBackupModel] = {
    "newest: picks the oldest response": QuorumModel(
        newest=lambda answers: min(answers, key=lambda held: held.version)
    ),
    "next_version: keeps the counter": QuorumModel(next_version=lambda _, write_id: Version(1, write_id)),
    "next_version: reuses the write id": QuorumModel(
        next_version=lambda held, _: quorum.next_version(held, "")
    ),
    "adopts: accepts older versions": QuorumModel(adopts=lambda held, offered: True),
    "needs_write_back: never": QuorumModel(needs_write_back=lambda answers, size: False),
    "Quorum: R + W = N": QuorumModel(size=quorum.Quorum(n=3, w=2, r=1, weak=True)),
    "is_valid_ack: accepts any ACK": PrimaryBackupModel(is_valid_ack=lambda ack, epoch, digest: True),
    "takeover_decision: always commits": PrimaryBackupModel(
        takeover_decision=lambda ack, epochs, digest: "committed"
    ),
    "backup_step: acknowledges first": PrimaryBackupModel(
        backup_step=lambda outcome, payload, blanked: "acknowledge"
    ),
}
