"""This module injects the random faults of the ``causal`` workload."""

import random
from collections.abc import Callable
from functools import partial
from itertools import product

import eventlet

from app.consistency.causal import REPLICAS
from app.harness.faults import PARTICIPANT_FAULTS, AllowedFaults, log_uniform
from app.trace.fault_table import Fault
from app.zookeeper import client as zk
from lab.simulated import clock
from lab.simulated.replicated_log import LogEntry
from proof.simulation.fault_injection import Nemesis, TargetedNemesis, start_server_nemesis
from proof.simulation.workloads.causal_clients import WRITE_BEGINS
from proof.simulation.workloads.causal_parameters import CausalRun
from proof.simulation.workloads.causal_replicas import ReplicaPod, ReplicaProcess

_LASTING_S = (0.01, 6.0)
# How long a resumed process runs next to its replacement, in seconds.
_OVERLAP_S = 0.3
# The time from a write's start to the crash, and from the restart to the arrival of a late request.
_UNDER_WAY_S, _LATE_S = (0.0, 0.006), (0.005, 0.3)
# The probability that the reply to a change is lost.
_REPLY_LOST = 0.08
# The first fault number of each nemesis. That of the links begins with 0, and that of the servers with 10000.
_PROCESS_FAULTS, _LOST_REPLIES = 20_000, 40_000


def link_name(sender: int, receiver: int) -> str:
    """Return the name of a link in the history. A replica's link to itself leads to its disk."""
    return f"link of replica-{sender} to " + ("its disk" if sender == receiver else f"replica-{receiver}")


def start_faults(run: CausalRun, pods: dict[int, ReplicaPod]) -> list[Callable[[], object]]:
    """Start the run's nemeses, and return the functions that stop them and heal their faults."""
    # The pauses follow the clients' pace. Otherwise a short run would end before its first fault.
    rest_s = 0.2 * run.think_under_faults_s[1], 4 * run.think_under_faults_s[1]
    stops: list[Callable[[], object]] = [_link_nemesis(run, pods, rest_s).stop]
    if "replicas" in run.nemeses:
        stops.append(_process_nemesis(run, pods, rest_s).stop)
    if "interrupted writes" in run.nemeses:
        stops.append(InterruptedWrites(run, pods, rest_s).stop)
    if "lost replies" in run.nemeses:
        stops.append(_lose_replies(run, pods))
    if "servers" in run.nemeses:
        stops.append(start_server_nemesis(run.stage).stop)
    return stops


def _link_nemesis(run: CausalRun, pods: dict[int, ReplicaPod], rest_s: tuple[float, float]) -> Nemesis:
    choose, links = run.stage.random_for("links' nemesis"), list(product(REPLICAS, repeat=2))

    def inject_fault(fault: Fault, victim: int, delay_s: float) -> Callable[[], object]:
        sender, receiver = links[victim - 1]
        pods[sender].break_link(receiver, fault, delay_s)
        return partial(pods[sender].heal_link, receiver)

    allowed = AllowedFaults(PARTICIPANT_FAULTS, len(links), choose.randint(1, 5), rest_s, _LASTING_S)
    return Nemesis(run.stage, allowed, [link_name(*link) for link in links], inject_fault, choose)


def _process_nemesis(run: CausalRun, pods: dict[int, ReplicaPod], rest_s: tuple[float, float]) -> Nemesis:
    """Start a nemesis that crashes replicas, or pauses them and starts a replacement at once."""

    def inject_fault(fault: Fault, victim: int, _: float) -> Callable[[], object] | None:
        pod = pods[victim]
        if fault == Fault.CRASH:
            pod.crash()
            return pod.restart
        if len(pod.running) != 1:
            return None
        (paused,) = pod.abandon()
        paused.process.hold()
        pod.restart()
        return partial(resume, pod, paused)

    def resume(pod: ReplicaPod, paused: ReplicaProcess) -> None:
        pod.running.append(paused)
        for running in pod.running:
            running.has_rival = True
        paused.process.go_on()
        clock.after(_OVERLAP_S, end_overlap, pod, paused)

    def end_overlap(pod: ReplicaPod, resumed: ReplicaProcess) -> None:
        # Two processes of one replica must be safe, but each may miss the other's writes, so both must end.
        if resumed in pod.running:
            replace_process(run, pod)

    choose = run.stage.random_for("replicas' nemesis")
    slower_s = 2 * rest_s[0], 2 * rest_s[1]
    allowed = AllowedFaults(
        (Fault.CRASH, Fault.PAUSE), len(pods), choose.randint(1, 3), slower_s, (0.005, 1.0)
    )
    names = [pod.name for pod in pods.values()]
    return Nemesis(run.stage, allowed, names, inject_fault, choose, first=_PROCESS_FAULTS)


def replace_process(run: CausalRun, pod: ReplicaPod) -> None:
    """Crash a replica, and restart it at once."""
    run.stage.record_fault(Fault.CRASH, pod.name)
    pod.crash()
    run.stage.recorder.fault("restart", pod.name)
    pod.restart()


def reset_connection(run: CausalRun, victim: ReplicaProcess, other: int) -> None:
    """Break a process's connection to the replica ``other`` or to its own disk, and let it reconnect."""
    run.stage.record_fault(Fault.CRASH, link_name(victim.index, other))
    run.stage.recorder.fault("restart", link_name(victim.index, other))
    victim.sessions[other].line.reset_connections()


class InterruptedWrites(TargetedNemesis):
    """A nemesis that strikes a replica while it stores a write.

    Random faults rarely produce these three schedules:

    - The replica crashes and restarts at once, and may load its state from a server that lacks the write.
    - The replica crashes, and its request reaches ZooKeeper only after the restart.
    - One of the replica's sessions expires.
    """

    first, when = 30_000, (WRITE_BEGINS,)

    def __init__(self, run: CausalRun, pods: dict[int, ReplicaPod], rest_s: tuple[float, float]) -> None:
        self._run, self._pods = run, pods
        super().__init__(run.stage, rest_s, "interrupted writes")

    def stop(self) -> None:
        """Stop the nemesis. Its faults end by themselves."""
        self._thread.kill()

    def strike(self, choose: random.Random, moment: str) -> None:
        """Run one of the schedules against the replica that has just received a write."""
        pod, schedule = self._pods[self._run.last_written], choose.choice(("crash", "late", "expire"))
        if len(pod.running) != 1:
            return
        (victim,) = pod.running
        if schedule == "late":
            victim.disk.line.slow(log_uniform(_LATE_S, choose))
            clock.after(_UNDER_WAY_S[1], self._restore, pod, victim)
        eventlet.sleep(choose.uniform(*_UNDER_WAY_S))
        if pod.running != [victim]:
            return
        if schedule == "expire":
            self._stage.record_fault("expire", pod.name)
            self._stage.ensemble.end_session(zk.session_id(victim.sessions[choose.choice(REPLICAS)]))
            return
        if schedule == "late":  # the connections stay open, so the request is not dropped
            pod.abandon()
            victim.process.kill()
        replace_process(self._run, pod)

    @staticmethod
    def _restore(pod: ReplicaPod, victim: ReplicaProcess) -> None:
        if pod.index not in pod.link_faults:
            victim.disk.line.heal()


def _lose_replies(run: CausalRun, pods: dict[int, ReplicaPod]) -> Callable[[], object]:
    """Sometimes break a connection just after ZooKeeper has made its change. Return the way to stop."""
    stage, choose = run.stage, run.stage.random_for("replies")

    def heard(entry: LogEntry) -> None:
        if not entry.changes or choose.random() > _REPLY_LOST or not stage.spec.happens(_LOST_REPLIES):
            return
        for pod in pods.values():
            for other, session in pod.running[0].sessions.items() if pod.running else ():
                if zk.session_id(session) == entry.session and other not in pod.link_faults:
                    if _LOST_REPLIES not in stage.injected_numbers:
                        stage.injected_numbers.append(_LOST_REPLIES)
                    with clock.acting(None):
                        eventlet.spawn(reset_connection, run, pod.running[0], other)

    stage.ensemble.listeners.append(heard)
    return partial(stage.ensemble.listeners.remove, heard)
