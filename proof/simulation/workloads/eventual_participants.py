"""This module has the participants of the ``eventual`` workload: the replicas and the publishers."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import eventlet
from eventlet import event

from app.concurrency import Notify
from app.consistency.eventual import ConfigReplica, Copy, publish, publish_initial
from app.demo.actor import Role
from app.errors import AppError, Malformed, Refused
from app.harness.operation_recording import OPERATION_ERRORS, recorded_write
from app.trace import hooks
from app.zookeeper import client as zk
from lab.simulated import clock
from proof.simulation.workloads.eventual_checker import ReplicaObservations
from proof.simulation.workloads.eventual_parameters import EventualRun
from proof.simulation.workloads.eventual_pod import SimulatedPod

# How long a publisher retries its final writes, in seconds.
_RETRY_S = 60.0


class ObservedReplica(ConfigReplica):
    """A configuration replica that calls ``emptied`` when it loses its value and has nothing to serve."""

    _copy = Copy()
    emptied: Notify = lambda: None

    @property
    def copy(self) -> Copy:
        """The replica's current value and its zxid."""
        return self._copy

    @copy.setter
    def copy(self, copy: Copy) -> None:
        if self._copy.value is not None and copy.value is None:
            self.emptied()
        self._copy = copy


class ReplicaPod:
    """A pod with a replica of the configuration. It records every value that the replica applies."""

    def __init__(self, run_state: EventualRun, name: str) -> None:
        self._run_state, self.name = run_state, name
        hooks.add_participant(name, "config")
        self.pod = SimulatedPod(run_state.stage, self._roles, name)
        self._shown: dict[str, Any] = {}

    @property
    def replica(self) -> ObservedReplica | None:
        """The current incarnation's replica, or None while the pod is down."""
        return next((role for role in self.pod.roles if isinstance(role, ObservedReplica)), None)

    def _roles(self, client: Any) -> Sequence[ObservedReplica]:
        publish_initial(client, zk.Deadline(zk.CONNECT_DEADLINE_S))  # as the worker does
        self._shown = {}
        replica = ObservedReplica(
            client, self.name,
            on_apply=lambda copy: self._applied(replica, copy), refresh_s=self._run_state.refresh_s,
        )  # fmt: skip
        replica.emptied = lambda: self._run_state.emptied.append(self.name)
        return [replica]

    def _applied(self, replica: ConfigReplica, copy: Copy) -> None:
        shown, self._shown = self._shown, dict(copy.value or {})
        self._observe(replica, copy, {k: v for k, v in self._shown.items() if shown.get(k) != v})

    def _observe(self, replica: ConfigReplica, copy: Copy, values: dict[str, Any]) -> None:
        # Use a new name after a restart, which forgets earlier reads, and after a reported reset.
        life = f"{self.name}.{self.pod.lives}.{replica.resets}"
        hooks.add_alias(life, self.name)
        seen = self._run_state.seen.setdefault(
            life, ReplicaObservations(replica.resets, self._run_state.log.era)
        )
        seen.copies.append(copy)
        for key, value in values.items():
            self._run_state.stage.recorder.observe(life, key, value, (copy.mzxid, ""))

    def look(self, keys: Sequence[str]) -> None:
        """Record the replica's current value for each of ``keys``, or None where it has no value."""
        if replica := self.replica:
            held = replica.copy.value or {}
            self._observe(replica, replica.copy, {key: held.get(key) for key in keys})


class PublisherPod:
    """A pod that publishes changes. After a crash it continues with its remaining operations.

    Attributes:
        name: The publisher's name in the history.
        done: The event that is sent after its last operation.
        pod: The pod, in which this object is the only role.
    """

    def __init__(self, run_state: EventualRun, name: str, keys: list[str]) -> None:
        self._run_state, self.name, self._keys = run_state, name, keys
        self._choose = run_state.stage.random_for(name)
        self._left = run_state.operations // len(run_state.keys)
        self.done: Any = event.Event()
        self.pod = SimulatedPod(run_state.stage, self._roles, name)

    def _roles(self, client: Any) -> list[Role]:
        self._client = client
        return [self]

    def start(self) -> None:
        """Start publishing with the current incarnation's client."""
        self._thread = eventlet.spawn(self._act, self._client)

    def stop(self) -> None:
        """Stop publishing at once, even in the middle of a write."""
        self._thread.kill()

    def retry_until_acknowledged(self) -> None:
        """Publish its keys and chunk_size once more, retrying until acknowledged or out of time."""
        deadline = zk.Deadline(_RETRY_S)
        keys = sorted({*self._keys, "chunk_size"})
        while keys and not deadline.passed:
            eventlet.sleep(0.1)
            if self.pod.is_running:
                with suppress(*OPERATION_ERRORS):
                    self._publish(self.pod.client, keys[0])
                    del keys[0]

    def _act(self, client: Any) -> None:
        while self._left > 0:
            self._left -= 1
            with suppress(*OPERATION_ERRORS):
                self._publish(client, self._choose.choice(self._keys))
            eventlet.sleep(self._choose.uniform(*self._run_state.think_s))
        if not self.done.ready():
            self.done.send()

    def _publish(self, client: Any, key: str) -> None:
        value = next(self._run_state.values)
        changes = self._run_state.asked.changes
        changes[key, value] = "unknown"
        began_s, before = clock.now_s(), len(self._run_state.log.stored)

        def published() -> tuple[int, str]:
            made = publish(client, {key: value}, timeout_s=self._run_state.timeout_s)
            changes[key, value] = made.mzxid
            return made.mzxid, ""

        try:
            recorded_write(self._run_state.stage.recorder, self.name, key, value, published)
        except (Refused, Malformed) as error:
            changes[key, value] = "refused"
            if evidence := self._could_have(client, error, began_s, len(self._run_state.log.stored) - before):
                self._run_state.stage.record_needless_refusal(error, began_s, evidence)
            if isinstance(error, Malformed) and key != "chunk_size":
                self._publish(client, "chunk_size")  # this repairs the invalid value
            raise

    def _could_have(self, client: Any, refusal: AppError, began_s: float, others: int) -> str | None:
        """Return the evidence that a refused write could have succeeded, or None if there is none.

        ``others`` is the number of concurrent writes, to each of which this write may have lost a race.
        """
        run_state = self._run_state
        if isinstance(refusal, Malformed):
            return None if run_state.asked.invalid_writes else "ZooKeeper held no invalid configuration"
        if not run_state.stage.has_passed(run_state.timeout_s, began_s):
            return f"only part of its timeout of {run_state.timeout_s:g} s had passed"
        # Each attempt is a read and a write. One more attempt is lost if the server lagged.
        in_time = 2 * (others + 2) * run_state.stage.exchange_s < run_state.timeout_s
        return (
            "ZooKeeper answered every request in time"
            if in_time and run_state.stage.has_been_healthy(client, began_s)
            else None
        )
