"""This module has the clients of the ``causal`` workload, and checks each response that they get.

The simulation knows which writes a session has read and made, and when each replica got them. It can
therefore tell for every operation whether the replica had to serve it, and at what time.
"""

import json
import math
from collections.abc import Callable
from contextlib import suppress
from typing import Any, cast

import eventlet

from app.consistency import causal
from app.consistency.causal import REPLICAS, Behind, Replica, Vector, Write
from app.errors import InDoubt, Refused
from app.harness.causal_client import RecordedClient
from app.zookeeper import client as zk
from lab.simulated.clock import now_s
from proof.simulation.workloads.causal_audit import Required
from proof.simulation.workloads.causal_parameters import RULES, CausalRun
from proof.simulation.workloads.causal_replicas import ReplicaPod, ReplicaProcess

# The injection point at the start of a write.
WRITE_BEGINS = "before a replica stores a write"
_TICK_S = 1e-6
# The exchanges with the disk that a write may have to wait for, besides one for each client: the replica
# may be loading its state, and applying a message from each peer.
_OTHER_EXCHANGES = 6
# The probability that a value is padded to the size limit, or to one byte more.
_LARGE = 0.04


class _CheckedCall:
    """One operation at one replica. It stands in for the replica, and checks the replica's response.

    Args:
        run: The run's parameters and findings.
        client: The client's name.
        target: The process that gets the request.
        required: The writes that the replica must have, according to the definitions of the guarantees.
    """

    def __init__(self, run: CausalRun, client: str, target: ReplicaProcess, required: Required) -> None:
        self._run, self._target, self._required = run, target, required
        self._client = client
        self._began_s, self._was_stopped = now_s(), target.is_stopped
        self._was_connected: bool = target.disk.connected

    def __getattr__(self, name: str) -> Any:
        return getattr(self._target.replica, name)

    def read(self, key: str, need: Vector, wait_s: float) -> Write | None:
        """Pass a read on to the replica."""
        return self._call(lambda: self._target.replica.read(key, need, wait_s), key, None)

    def write(self, key: str, value: str, need: Vector, wait_s: float) -> Write | None:
        """Pass a write on to the replica."""
        return self._call(lambda: self._target.replica.write(key, value, need, wait_s), key, value)

    def _call(self, serve: Callable[[], Write | None], key: str, value: str | None) -> Write | None:
        def serve_and_check() -> Write | None:
            try:
                result = serve()
            except (Refused, InDoubt) as error:
                self._check_failure(error, key, value)
                raise
            except Exception as error:
                self._report(
                    "outcomes", value, f"with {error!r}, which is neither Refused nor InDoubt", "ended"
                )
                raise InDoubt(repr(error)) from error
            self._check_success(result, key, value)
            return result

        return self._target.call(serve_and_check, self._run.wait_s + 3 * zk.STEP_S)

    def _report(self, check: str, value: str | None, problem: str, verb: str = "served") -> None:
        # An operation that overlaps a stop may end in any way. Rivals can make each other's writes fail.
        is_interrupted = self._target.is_stopped != self._was_stopped
        if not is_interrupted and not (self._target.has_rival and check == "availability"):
            operation = "read" if value is None else "write"
            sentence = f"replica {self._target.index} {verb} {self._client}'s {operation} {problem}"
            self._run.report(check, sentence)

    def _waited_s(self) -> float:
        """Return how long the replica needed to get the required writes, or infinity if it lacks some."""
        ready_s = math.inf
        for shown_s, state in reversed(self._target.shown if self._target.state else []):
            if ready_s < self._began_s or any(self._run.audit.missing(state, self._required)):
                break
            ready_s = shown_s
        return ready_s - self._began_s

    def _check_success(self, result: Write | None, key: str, value: str | None) -> None:
        state, audit, waited_s = self._target.state, self._run.audit, max(0.0, self._waited_s())
        if state is None:
            self._report("durability", value, "although it had not loaded its state, or had been stopped")
            return
        for guarantee, lacking in audit.missing(state, self._required):
            self._report(guarantee, value, f'although it lacked the write of "{lacking}"')
        if value is None and result != state.values.get(key):
            self._report("stored state", value, "with another value than the one that it holds")
        if value is not None and (value not in audit.values_in(state) or result != audit.writes[value]):
            self._report("durability", value, f'of "{value}" without having stored it', "acknowledged")
        if value is not None and _is_too_large(key, value):
            self._report("bounded storage", value, "although it exceeds the size limit")
        if waited_s > self._run.wait_s + _TICK_S:
            self._report("availability", value, f"after waiting longer than {self._run.wait_s:g} s")
        late_s = now_s() - self._began_s - waited_s
        if late_s > _TICK_S and (value is None or (late_s > self._storing_s() and self._has_healthy_disk())):
            self._report("availability", value, f"{late_s:.3f} s after it had the required writes")

    def _check_failure(self, error: Exception, key: str, value: str | None) -> None:
        state, waited_s, took_s = self._target.state, self._waited_s(), now_s() - self._began_s
        wait_s, is_behind = self._run.wait_s, isinstance(error, Behind)
        if value is not None and _is_too_large(key, value):
            return
        had_connection = self._was_connected or self._target.disk.connected_s >= self._began_s
        if isinstance(error, InDoubt) and not had_connection:
            self._report("outcomes", value, "in doubt, although it could not send it to its disk", "left")
        if state is None or waited_s == math.inf:
            if abs(took_s - wait_s) > _TICK_S:
                self._report("availability", value, f"after {took_s:.3f} s, not {wait_s:g} s", "refused")
            if is_behind != (state is not None) or not isinstance(error, Refused):
                self._report("outcomes", value, f"for a wrong reason: {error!r}", "refused")
        elif waited_s < wait_s - _TICK_S or waited_s < 0:
            is_full = key not in state.values and len(state.values) >= self._run.max_keys
            has_timed_out = took_s > zk.STEP_S - _TICK_S and self._storing_s() > zk.STEP_S
            if value is None or is_behind or (self._has_healthy_disk() and not is_full and not has_timed_out):
                self._report("availability", value, f"although it had the required writes: {error}", "failed")

    def _storing_s(self) -> float:
        """Return the longest time that a healthy disk needs for a write and the changes ahead of it."""
        return (self._run.clients + _OTHER_EXCHANGES) * self._run.stage.exchange_s

    def _has_healthy_disk(self) -> bool:
        return self._run.stage.has_been_healthy(self._target.disk, self._began_s)


def _is_too_large(key: str, value: str) -> bool:
    return len(json.dumps([key, value])) > causal.MAX_WRITE_BYTES


class MovingClient:
    """A client that reads and writes at replicas of its choice, and records its operations in the history.

    Attributes:
        home: The number of the replica that the client uses now.
    """

    def __init__(self, run: CausalRun, pods: dict[int, ReplicaPod], name: str) -> None:
        self._run, self._pods, self._name = run, pods, name
        self._choose = run.stage.random_for(name)
        # The protocol's own names for the two versions are tested too.
        switches = {0: causal.NAIVE, len(RULES): causal.ALL_GUARANTEES}.get(
            len(run.guarantees), run.guarantees
        )
        self._recorded = RecordedClient(run.stage.recorder, name, switches, wait_s=run.wait_s)
        self._past: dict[str, frozenset[str]] = {"read": frozenset(), "write": frozenset()}
        self._written = 0
        self.home = self._choose.choice(REPLICAS)

    def act(self, operations: int, think_s: tuple[float, float], *, moving: bool = True) -> None:
        """Perform random operations, each after a pause within the range ``think_s``."""
        for _ in range(operations):
            if self._run.found or not self._run.operations_left:
                return
            eventlet.sleep(self._choose.uniform(*think_s))
            if moving and self._choose.random() < self._run.moves:
                self.home = self._choose.choice(REPLICAS)
            self.perform("read" if self._choose.random() < self._run.reads else "write", self.home)

    def perform(self, operation: str, index: int, key: str = "") -> None:
        """Read or write at the replica ``index``, unless it has crashed. The default is a random key."""
        run, key = self._run, key or self._choose.choice(self._run.keys)
        if operation == "write":
            run.last_written = index
            run.stage.moments.now(WRITE_BEGINS)
        if run.found or not run.operations_left or not self._pods[index].running:
            return
        run.operations_left -= 1
        required: Required = {
            name: self._past[earlier]
            for name, (restricted, earlier) in RULES.items()
            if name in run.guarantees and restricted == operation
        }
        target = self._choose.choice(self._pods[index].running)
        replica = cast("Replica", _CheckedCall(run, self._name, target, required))
        with suppress(Refused, InDoubt):
            if operation == "read":
                value = self._recorded.read(replica, key)
            else:
                value = self._new_value(key)
                run.audit.requested[value] = key, required
                self._recorded.write(replica, key, value)
            if isinstance(value, str):
                self._past[operation] |= {value}

    def _new_value(self, key: str) -> str:
        self._written += 1
        value, drawn = f"{self._name}-{self._written}", self._choose.random()
        if drawn > _LARGE or self._run.stage.spec.plain_values:
            return value
        room = causal.MAX_WRITE_BYTES - len(json.dumps([key, value]))
        return value + "." * (room + (drawn < _LARGE / 2))
