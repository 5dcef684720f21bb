"""This module gives a client process its own links to the replicas, and breaks them during writes.

A host that is cut off is cut off from all clients. A write then waits for that host or does without it,
and no reader sees a partial write. But a client that is cut off leaves its write at one or two replicas,
where all other clients can see it. To produce this case, each client process has its own link to each
replica.
"""

import random
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import eventlet

from app.checker.history import Recorder
from app.consistency.engine.versions import Version, Versioned
from app.consistency.quorum import Quorum
from app.demo.nemesis import FAULTS_PER_PLAN, MIN_FAULT_S, InjectionPoints, NemesisKind, NemesisSchedule
from app.harness.faults import QUORUM_WRITE_POINTS, AllowedFaults, InjectionPoint, generate_faults
from app.trace import hooks
from app.trace.fault_table import Fault
from app.zookeeper.environment import current_environment

_FAULT_PAUSE_S = (0.3, 1.5)
# Longer than an operation's timeout, so that some writes are left incomplete.
_MAX_FAULT_S = 3.0


class ClientLinks:
    """The links from one client process to the replicas.

    Args:
        upstream: The connection string through which each replica is reached.
        name: The name of the clients, under which faults are recorded.
        recorder: Records the faults.
        clients: The names of the individual clients, for a trace.

    Attributes:
        hosts: The connection string of each link, for the clients to use.
    """

    def __init__(
        self, upstream: Sequence[str], name: str, recorder: Recorder, clients: Sequence[str] = ()
    ) -> None:
        self._links = [current_environment().link(hosts) for hosts in upstream]
        self._name = name
        self._recorder = recorder
        self._clients = clients
        self.hosts = [link.hosts for link in self._links]

    @contextmanager
    def with_faults(
        self, quorum: Quorum, choose: random.Random, moments: InjectionPoints, turns: NemesisSchedule
    ) -> Iterator[None]:
        """Repeatedly cut or slow a majority of the links while the block runs. Then heal them.

        Faults strike during a write if possible, and always spare at least one link.

        Args:
            quorum: Gives the number of replicas.
            choose: Draws the faults.
            moments: Reports the progress of the writes.
            turns: Determines when faults of links are allowed.
        """
        most = quorum.n - 1
        faults, lasting_s, least = (Fault.CUT, Fault.SLOW), (MIN_FAULT_S, _MAX_FAULT_S), quorum.n // 2 + 1
        powers = AllowedFaults(
            faults, quorum.n, most, _FAULT_PAUSE_S, lasting_s, QUORUM_WRITE_POINTS, min(least, most)
        )
        thread = eventlet.spawn(self._inject_faults, powers, choose, moments, turns)
        try:
            yield
        finally:
            thread.kill()
            self._heal()

    def _inject_faults(
        self, powers: AllowedFaults, choose: random.Random, moments: InjectionPoints, turns: NemesisSchedule
    ) -> None:
        for order in generate_faults(powers, choose, FAULTS_PER_PLAN):
            eventlet.sleep(order.after_s)
            turns.wait(NemesisKind.LINKS)
            victims = [self._links[number - 1] for number in order.victims]
            if order.fault is Fault.SLOW or order.moment is InjectionPoint.FIRST_ACK:
                self._record("slow link", order.victims)
                for link in victims:  # one replica acknowledges while the other stores are in flight
                    link.slow(order.delay_s)
            moments.wait(order.moment)
            if order.fault is Fault.CUT:
                self._record("cut link", order.victims)
                for link in victims:
                    link.cut()
            turns.sleep(NemesisKind.LINKS, order.for_s)
            self._heal()

    def _heal(self) -> None:
        for link in self._links:
            link.heal()
        self._record("heal link", range(1, len(self._links) + 1))

    def _record(self, fault: str, replicas: Sequence[int]) -> None:
        self._recorder.fault(fault, self._name)
        if hooks.tracer is not None:
            hooks.tracer.describe_link_fault(self._clients, replicas)


class WriteProgress:
    """Reports the injection points that a client's write passes, so that faults can strike there.

    Args:
        moments: Receives the reports.
        answers: The number of responses that a write needs to choose its version.
        victim: The number of the client's own link, if it has one.
    """

    def __init__(self, moments: InjectionPoints, answers: int, victim: int | None = None) -> None:
        self._moments = moments
        self._victim = victim
        self._answers = answers
        self._to_come, self._acknowledged = 0, False

    def begins(self) -> None:
        """Reset the progress. Call this before each write."""
        self._to_come, self._acknowledged = self._answers, False

    def on_answer(self, replica: int, held: Versioned) -> None:
        """Count a replica's response, and report ``VERSION_KNOWN`` at the last one needed."""
        self._to_come -= 1
        if self._to_come == 0:
            self._moments.now(InjectionPoint.VERSION_KNOWN, self._victim)

    def on_ack(self, version: Version, replica: int) -> None:
        """Report ``FIRST_ACK`` if this is the write's first acknowledgement."""
        if not self._acknowledged:
            self._acknowledged = True
            self._moments.now(InjectionPoint.FIRST_ACK, self._victim)
