"""This module audits everything that the replicas of the ``causal`` workload store and send.

A history shows a mistake only if a client happens to read the affected key, so the history is not enough.

The audit reads ZooKeeper's transaction log. It calls none of the protocol's decision functions, and it
represents a set of writes as a set, so that it does not share a mistake with the protocol's vectors.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import permutations
from typing import TypeAlias

from app.consistency.causal import REPLICAS, Message, State, Write
from app.errors import Malformed
from app.zookeeper import paths
from lab.simulated.replicated_log import LogEntry

STORE = "simulated"
# The sender and the receiver of each link.
LINKS = tuple(permutations(REPLICAS, 2))
# A fault makes a replica store its unchanged state once or twice. This many times in a row is a loop.
_MAX_REPEATS = 50

# The values of the writes that an operation requires, by the session guarantee that requires them. Each
# value is written only once, so it identifies its write.
Required: TypeAlias = Mapping[str, frozenset[str]]
# Reports a violation, given the name of the check and a sentence.
Report: TypeAlias = Callable[[str, str], None]


def _rank(write: Write) -> tuple[int, int]:
    """Return a write's place in the order that "last writer wins" uses."""
    return write.timestamp, write.origin


class StoreAudit:
    """The reference model of the store, which follows the transaction log and reports violations.

    Args:
        report: Receives each violation.
        log_length: How many of its own writes each replica must keep.
        max_keys: The number of keys from which a replica must refuse new keys.

    Attributes:
        requested: For the value of each write that a client has begun, its key and the writes it requires.
        writes: Each write that its origin has stored, by value.
        states: For each replica, all states that it has stored, oldest first.
        inboxes: For each link with a message in the receiver's inbox, the message's content.
        changes: The number of times that a state or an inbox has changed.
    """

    def __init__(self, report: Report, log_length: int, max_keys: int) -> None:
        self._report, self._log_length, self._max_keys = report, log_length, max_keys
        self.requested: dict[str, tuple[str, Required]] = {}
        self.writes: dict[str, Write] = {}
        self.states = {index: [State(applied=(0, 0, 0))] for index in REPLICAS}
        self.inboxes: dict[tuple[int, int], Write | State] = {}
        self.changes = 0
        self._accepted: dict[int, list[Write]] = {index: [] for index in REPLICAS}
        self._repeats = dict.fromkeys(REPLICAS, 0)
        self._replica_at = {paths.store_replica(STORE, index): index for index in REPLICAS}
        self._link_at = {paths.inbox_slot(STORE, to, sender): (sender, to) for sender, to in LINKS}

    def values_in(self, state: State) -> set[str]:
        """Return the values of all writes that a state claims to have applied."""
        return {write.value for write in self._applied(state)}

    def missing(self, state: State, required: Required) -> Iterator[tuple[str, str]]:
        """Yield the guarantee and the value of each required write that ``state`` lacks."""
        applied = self.values_in(state)
        for guarantee, values in required.items():
            yield from ((guarantee, value) for value in sorted(values - applied))

    def is_early(self, receiver: int, write: Write) -> bool:
        """Return whether a write is the next one of its origin, but the receiver lacks a dependency."""
        state = self.states[receiver][-1]
        unapplied = self._accepted[write.origin][state.applied[write.origin - 1] :]
        return unapplied[:1] == [write] and any(self.missing(state, self.requested[write.value][1]))

    def heard(self, entry: LogEntry) -> None:
        """Check one transaction. Add this method to the ensemble's listeners after the store is created."""
        for change in entry.changes:
            if change.kind == "children":
                continue
            self.changes += 1
            try:
                if change.path in self._replica_at and change.node is not None:
                    self._stored(self._replica_at[change.path], State.from_bytes(change.node.data))
                elif change.path not in self._link_at:
                    self._report("bounded storage", f"the znode {change.path} was {change.kind}")
                elif change.node is None:
                    del self.inboxes[self._link_at[change.path]]
                else:
                    self._sent(self._link_at[change.path], Message.from_bytes(change.node.data).update)
            except Malformed as error:
                self._report("stored state", f"{change.path} cannot be read: {error}")

    def _applied(self, state: State) -> list[Write]:
        counts = zip(REPLICAS, state.applied, strict=True)
        return [write for origin, count in counts for write in self._accepted[origin][:count]]

    def _stored(self, index: int, state: State) -> None:
        before = self.states[index][-1]
        if state == before:
            self._repeats[index] += 1
            if self._repeats[index] == _MAX_REPEATS:
                self._report("convergence", f"replica {index} stores the same state again and again")
            return
        self._repeats[index] = 0
        self.states[index].append(state)
        for write in (*state.log, *state.values.values()):
            if write.value not in self.writes:
                self._accept(index, write, before)
        for check, problem in self._problems(index, before, state):
            self._report(check, f"replica {index} {problem}")

    def _accept(self, index: int, write: Write, before: State) -> None:
        """Check and register a write that appears for the first time, in the state of replica ``index``."""
        own, name = self._accepted[index], f'replica {index} stored "{write.value}"'
        key, _ = self.requested.get(write.value, (None, {}))
        if (write.key, write.origin) != (key, index):
            self._report("stored state", f"{name}, but no client sent that write to this replica")
            return
        if (number := write.vector[index - 1]) != len(own) + 1:
            self._report("write numbers", f"{name} as its write number {number}, after {len(own)} writes")
        for earlier in self._applied(before):
            if write.timestamp <= earlier.timestamp:
                self._report("order of writes", f'{name} with a timestamp not above "{earlier.value}"')
        if key not in before.values and len(before.values) >= self._max_keys:
            self._report("bounded storage", f"{name} under a new key, although its store was full")
        own.append(write)
        self.writes[write.value] = write

    def _problems(self, index: int, before: State, state: State) -> Iterator[tuple[str, str]]:
        """Yield the name of the check and the end of a sentence for each fault in a newly stored state."""
        applied, old = self._applied(state), self.values_in(before)
        for value in sorted(old - self.values_in(state)):
            yield "durability", f'lost the write of "{value}"'
        if len(applied) != sum(state.applied) or state.applied[index - 1] != len(self._accepted[index]):
            yield "write numbers", f"stored the vector {state.applied}, which miscounts the writes"
        for write in applied:
            if write.value not in old:
                for guarantee, value in self.missing(state, self.requested[write.value][1]):
                    yield guarantee, f'applied "{write.value}" before its dependency "{value}"'
        newest = {write.key: write for write in sorted(applied, key=_rank)}
        if newest != state.values:
            held, expected = _listed(state.values.values()), _listed(newest.values())
            yield "order of writes", f"holds {held}, but the newest writes that it has applied are {expected}"
        own = self._accepted[index]
        if list(state.log) != own[max(0, len(own) - self._log_length) :]:
            yield "bounded storage", f"logs {_listed(state.log)}, not its last {self._log_length} writes"

    def _sent(self, link: tuple[int, int], update: Write | State) -> None:
        sender, receiver = link
        self.inboxes[link] = update
        sent, own = f"replica {sender} sent replica {receiver}", self._accepted[sender]
        if isinstance(update, Write):
            if update not in own:
                self._report("messages", f'{sent} "{update.value}", which is not one of its stored writes')
        elif not any(
            (update.applied, update.values) == (old.applied, old.values) for old in self.states[sender]
        ):
            self._report("messages", f"{sent} a state that it has never stored")
        elif update.log:
            self._report("bounded storage", f"{sent} its log, which the receiver does not need")
        elif update.applied[sender - 1] <= self._log_length:
            self._report("messages", f"{sent} its whole state, although its log had all its writes")


def _listed(writes: Iterable[Write]) -> str:
    return ", ".join(sorted(f'"{write.value}"' for write in writes)) or "nothing"
