"""This module runs the replicas of the ``causal`` workload, each in a simulated process."""

import random
from collections.abc import Callable
from functools import partial
from typing import Any

from eventlet.event import Event

from app.consistency.causal import REPLICAS, Replica, State, Write
from app.errors import InDoubt
from app.harness.causal_client import replica_name
from app.trace import hooks
from app.trace.fault_table import Fault
from app.zookeeper.reconcile import active_errors_of
from lab.simulated import clock
from lab.simulated.kazoo_client import Client
from proof.simulation.workloads.causal_audit import STORE
from proof.simulation.workloads.causal_parameters import CausalRun


class ReplicaProcess:
    """One incarnation of a replica, from its start to its crash.

    Attributes:
        sessions: The ZooKeeper client for each peer. The replica's own number gives that for its disk.
        shown: Each state that the replica has reported to ``on_change``, with the time.
        shown_held_back: The writes that the replica held back at its last report.
        is_stopped: Whether the replica was stopped in an orderly way.
        has_rival: Whether another incarnation of the replica has run at the same time.
    """

    def __init__(self, run: CausalRun, index: int) -> None:
        self._run, self.index = run, index
        self.process = clock.SimulatedProcess()
        self.shown: list[tuple[float, State]] = []
        self.shown_held_back: list[Write] = []
        self.is_stopped = self.has_rival = False
        self._callers: list[Any] = []
        stage = run.stage
        with clock.acting(self.process):
            self.sessions: dict[int, Any] = {
                other: Client(stage.ensemble, stage.line(self.process), timeout=stage.session_s)
                for other in REPLICAS
            }
            for session in self.sessions.values():
                hooks.name_client(session, owner=replica_name(index))
                active_errors_of(session).on_change = partial(self._on_error, session)
                session.start_async()
            self.disk = self.sessions[index]
            links = {peer: link for peer, link in self.sessions.items() if peer != index}
            self.replica = Replica(
                STORE, index, self.disk, links, log_length=run.log_length, on_change=self._on_change
            )
            self.replica.start()

    @property
    def state(self) -> State | None:
        """The state from which the replica may serve, or None if it is not loaded or has been stopped."""
        return self.shown[-1][1] if self.shown and not self.is_stopped else None

    def _on_change(self) -> None:
        state, stored = self.replica.state, self._run.audit.states[self.index]
        if state not in reversed(stored):
            self._run.report("durability", f"replica {self.index} shows {state.applied} before storing it")
        elif self.shown and sum(state.applied) < sum(self.shown[-1][1].applied):
            self._run.report("durability", f"replica {self.index} went back to {state.applied}")
        self.shown.append((clock.now_s(), state))
        self.shown_held_back = list(self.replica.held_back)

    def _on_error(self, session: Any) -> None:
        """Report an error that a background loop has not foreseen. The loop itself would only retry."""
        for error in active_errors_of(session).summary:
            self._run.report("outcomes", f"an unexpected error occurred in {error}")

    def call(self, serve: Callable[[], Write | None], limit_s: float) -> Write | None:
        """Run ``serve`` in this process, as a remote call would, and return its result or raise its error.

        Raises:
            InDoubt: The process crashed or was paused, or did not respond within ``limit_s`` seconds.
        """
        reply: Any = Event()

        def respond() -> None:
            outcome: tuple[Write | None, Exception | None]
            try:
                outcome = serve(), None
            except Exception as error:  # noqa: BLE001 (the caller raises it)
                outcome = None, error
            with clock.acting(None):  # otherwise the caller would become a part of this process
                if not reply.ready():
                    reply.send(outcome)

        self._callers.append(reply)
        self.process.run(respond)
        outcome = reply.wait(limit_s)
        self._callers.remove(reply)
        if outcome is None:
            self._run.report("availability", f"replica {self.index} has not responded for {limit_s:g} s")
            raise InDoubt("the replica did not respond")
        result: Write | None = outcome[0]
        if outcome[1] is not None:
            raise outcome[1]
        return result

    def drop_callers(self) -> None:
        """Let the clients that wait for this process give up."""
        for reply in self._callers:
            if not reply.ready():
                reply.send((None, InDoubt("the replica has crashed or is paused")))


class ReplicaPod:
    """The place of one replica. The faults of its links outlast the processes that run there.

    Attributes:
        running: The processes that serve clients. There are two if a paused process has been replaced and
            has then resumed.
        link_faults: The fault and the delay of each faulty link, by the keys of ``ReplicaProcess.sessions``.
    """

    def __init__(self, run: CausalRun, index: int) -> None:
        self._run, self.index, self.name = run, index, replica_name(index)
        self._choose: random.Random = run.stage.random_for(self.name)
        self.running: list[ReplicaProcess] = []
        self.link_faults: dict[int, tuple[Fault, float]] = {}
        hooks.add_participant(self.name)
        self.restart()

    def restart(self) -> None:
        """Start a new process, unless one is running."""
        if not self.running:
            self.running.append(ReplicaProcess(self._run, self.index))
            for other, (fault, delay_s) in self.link_faults.items():
                self.break_link(other, fault, delay_s)

    def abandon(self) -> list[ReplicaProcess]:
        """Take the running processes out of service, and return them."""
        abandoned, self.running = self.running, []
        for old in abandoned:
            old.drop_callers()
        return abandoned

    def crash(self) -> None:
        """Kill the running processes, and break their connections."""
        for old in self.abandon():
            old.process.crash()

    def break_link(self, other: int, fault: Fault, delay_s: float = 0.0) -> None:
        """Inject a fault into the link to the replica ``other``, or to the disk if that is this replica."""
        self.link_faults[other] = fault, delay_s
        for running in self.running:
            line = running.sessions[other].line
            if fault == Fault.PARTITION:
                line.cut()
            else:
                line.inject_fault(fault, delay_s, self._choose)

    def heal_link(self, other: int) -> None:
        """End the fault that :meth:`break_link` has injected."""
        self.link_faults.pop(other, None)
        for running in self.running:
            running.sessions[other].line.heal()
