"""The ``causal`` workload checks that three lazy replicas keep the session guarantees and converge.

Two to four clients move between the replicas, and read and write up to three keys. In most seeds they switch
on all four guarantees, and in the others a random subset. A run has up to five phases:

    random faults    Links, disks, replicas and ZooKeeper servers fail while the clients move.
    early write      One link is cut, and a write that depends on the blocked write takes another link.
    partition        Every replica is isolated. The clients stay at first, and move while the links heal.
    write in doubt   A replica stores a write, but does not learn that. No later operation wakes it.
    stop             A replica is stopped while it has a write to send and a write to receive.

After each phase, and after each healed link, every write must get as far as the links allow.
"""

import time
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from functools import partial

import eventlet

from app.checker.causal_checks import check_models, promised_models
from app.checker.history import writes
from app.checker.verdict import Verdict
from app.concurrency import run_all
from app.consistency import causal
from app.consistency.causal import REPLICAS, Guarantee, Write
from app.trace.fault_table import Fault
from app.zookeeper import client as zk, paths
from lab.simulated.clock import now_s
from proof.polling import until
from proof.simulation.harness import RunResult, RunSpec, SimulationHarness
from proof.simulation.workloads.causal_audit import LINKS, STORE
from proof.simulation.workloads.causal_clients import MovingClient
from proof.simulation.workloads.causal_faults import (
    link_name,
    replace_process,
    reset_connection,
    start_faults,
)
from proof.simulation.workloads.causal_parameters import CausalRun
from proof.simulation.workloads.causal_replicas import ReplicaPod

# The replicas count as stuck if nothing has changed for this many seconds. That is enough to reconnect, and
# shorter than the period of the timer that would make up for a missed watch.
_STUCK_S = 20.0
_LONGEST_S = 120.0
_POLL_S = 0.05
# Within this many seconds after their last fault, the ZooKeeper servers have a leader that stays.
_SERVERS_RECOVER_S = 6.0
# No instant of a correct run has nearly so many readings of the clock.
_MAX_READINGS = 50_000


def play(spec: RunSpec, guarantees: Collection[Guarantee] | None = None) -> RunResult:
    """Run the workload, and return the checked result.

    Args:
        spec: The run's parameters.
        guarantees: The session guarantees to switch on and to check. By default, the seed decides.
    """
    run = CausalRun(SimulationHarness(spec), guarantees)
    director = run.stage.connect(run.stage.line())
    # create_store sends other requests, which would change the run of every seed.
    zk.ensure(director, tuple(paths.inbox(STORE, index) for index in causal.REPLICAS), zk.Deadline(zk.STEP_S))
    zk.disconnect(director)
    run.stage.ensemble.listeners.append(run.audit.heard)
    with _key_limit(run.max_keys), _busy_loops_reported(run):
        _Phases(run).play()
    return run.stage.run_result(_verdicts(run), run.clients)


def _verdicts(run: CausalRun) -> Iterator[tuple[str, Verdict]]:
    """Yield the name and the verdict of each check. Those that the history alone shows come first."""
    history = run.stage.recorder.history()
    for write in writes(history.operations, "refused"):
        if write.value in run.audit.writes:
            run.report("outcomes", f'the store has "{write.value}", although that write was refused')
    if any(operation.outcome == "ok" for operation in history.operations):
        yield from check_models(history, promised_models(run.guarantees)).items()
    yield from run.found
    yield "convergence", Verdict("held", "all replicas have applied all writes")


@contextmanager
def _key_limit(max_keys: int) -> Iterator[None]:
    usual, causal.MAX_KEYS = causal.MAX_KEYS, max_keys
    try:
        yield
    finally:
        causal.MAX_KEYS = usual


@contextmanager
def _busy_loops_reported(run: CausalRun) -> Iterator[None]:
    """Report and interrupt a loop that polls the clock. It would stop virtual time, and so the whole run."""
    monotonic, last_s, readings = time.monotonic, 0.0, 0

    def counted() -> float:
        nonlocal last_s, readings
        reading_s = monotonic()
        last_s, readings = reading_s, readings + 1 if reading_s == last_s else 0
        if readings > _MAX_READINGS:
            readings = 0
            run.report("availability", "a replica polls the clock in a loop that never waits")
            raise RuntimeError("a busy loop was interrupted")
        return reading_s

    time.monotonic = counted
    try:
        yield
    finally:
        time.monotonic = monotonic


class _Phases:
    """The participants of one run, and the phases that they go through."""

    def __init__(self, run: CausalRun) -> None:
        self._run, self._stage = run, run.stage
        self._pods = {index: ReplicaPod(run, index) for index in REPLICAS}
        self._clients = [MovingClient(run, self._pods, f"client-{n + 1}") for n in range(run.clients)]
        self._choose = run.stage.random_for("phases")

    def play(self) -> None:
        """Run the phases until one of them finds a violation."""
        self._settle()
        self._random_faults()
        # Each later phase has one fault number, so that shrinking can leave it out.
        later = (
            (self._early_write, 0.8),
            (self._partition, 0.5),
            (self._write_in_doubt, 0.4),
            (self._stop, 0.2),
        )
        for number, (phase, probability) in enumerate(later, 50_000):
            self._choose = self._stage.random_for(f"phase {number}")
            is_over = self._run.found or not self._run.operations_left
            if self._choose.random() < probability and self._stage.spec.happens(number) and not is_over:
                self._stage.injected_numbers.append(number)
                phase()
        self._settle(quiet_s=0.1 + self._stage.exchange_s)

    def _all_act(self, operations: int, think_s: tuple[float, float], *, moving: bool = True) -> None:
        each = -(-operations // len(self._clients))
        run_all(*(partial(client.act, each, think_s, moving=moving) for client in self._clients))

    def _random_faults(self) -> None:
        stops = start_faults(self._run, self._pods)
        self._all_act(self._run.operations, self._run.think_under_faults_s)
        for stop in stops:
            stop()
        if self._stage.has_server_faults:
            eventlet.sleep(_SERVERS_RECOVER_S)
            self._stage.has_server_faults = False
        self._settle()

    def _early_write(self) -> None:
        """Let a write reach a replica that lacks an earlier write, on which it may or may not depend."""
        first, second, third = self._choose.sample(REPLICAS, len(REPLICAS))
        writer, follower = (self._choose.choice(self._clients) for _ in range(2))
        key, *other_keys = self._choose.sample(self._run.keys, len(self._run.keys))
        self._cut(first, third)
        writer.perform("write", first, key)
        self._settle()
        if self._choose.random() < 0.7:
            for read_key in (key, *other_keys[:1]):
                follower.perform("read", second, read_key)
        follower.perform("write", second)
        self._settle()
        self._choose.choice(self._clients).perform(self._choose.choice(("read", "write")), third)
        self._settle()
        if self._choose.random() < 0.3:  # the replica then finds the same write in its inbox again
            for running in self._pods[third].running:
                reset_connection(self._run, running, third)
            self._settle(quiet_s=self._stage.exchange_s)
        self._heal(first, third)
        self._settle()

    def _partition(self) -> None:
        """Isolate every replica. Each has all earlier writes, so none may refuse a client that stays."""
        disks = [running.disk for pod in self._pods.values() for running in pod.running]
        until(lambda: all(self._stage.has_been_healthy(disk, now_s()) for disk in disks), _STUCK_S, _POLL_S)
        for link in LINKS:
            self._cut(*link)
        before = self._received()
        self._all_act(8, self._run.think_s, moving=False)
        if self._received() != before:
            self._run.report("messages", "a replica has received a write although all links were cut")
        for link in self._choose.sample(LINKS, len(LINKS)):
            self._choose.choice(self._clients).act(self._choose.randint(0, 5), self._run.think_s)
            self._heal(*link)
            self._settle()

    def _write_in_doubt(self) -> None:
        pod = self._pods[self._choose.choice(REPLICAS)]
        if self._choose.random() < 0.25:  # without a connection, the write must be refused instead
            self._stage.record_fault(Fault.CUT, link_name(pod.index, pod.index))
            pod.break_link(pod.index, Fault.CRASH)
        else:
            self._delay_disk_replies(pod)
        crash = eventlet.spawn_after(self._choose.choice((0.1, _STUCK_S)), replace_process, self._run, pod)
        self._choose.choice(self._clients).perform("write", pod.index)
        crash.cancel()
        self._heal(pod.index, pod.index)
        self._settle()

    def _stop(self) -> None:
        index, peer = self._choose.choice(LINKS)
        pod, client = self._pods[index], self._choose.choice(self._clients)
        self._cut(index, peer)
        client.perform("write", index)
        # One write is then on its way to the disk at the stop, and the others wait for their turn.
        self._delay_disk_replies(pod)
        writers = [eventlet.spawn(writer.perform, "write", index) for writer in self._clients]
        eventlet.sleep(self._stage.exchange_s)
        self._stage.record_fault("stop", pod.name)
        for running in pod.running:
            running.replica.stop()
            running.is_stopped = True
        before, stored = self._received(), self._run.audit.states[index][-1]
        self._heal(index, index)
        self._heal(index, peer)
        for writer in writers:
            writer.wait()
        self._choose.choice(self._clients).perform("write", peer)
        client.perform(self._choose.choice(("read", "write")), index)
        eventlet.sleep(0.2)
        if self._received()[index, peer] != before[index, peer]:
            self._run.report("messages", f"replica {index} has sent a write after it was stopped")
        if self._run.audit.states[index][-1] != stored:
            self._run.report("stored state", f"replica {index} has stored a write after it was stopped")
        replace_process(self._run, pod)
        self._settle()

    def _delay_disk_replies(self, pod: ReplicaPod) -> None:
        self._stage.record_fault(Fault.CUT, link_name(pod.index, pod.index))
        for running in pod.running:
            running.disk.line.cut(requests=False)

    def _cut(self, sender: int, receiver: int) -> None:
        self._stage.record_fault(Fault.CUT, link_name(sender, receiver))
        self._pods[sender].break_link(receiver, Fault.PARTITION)

    def _heal(self, sender: int, receiver: int) -> None:
        self._stage.recorder.fault("heal", link_name(sender, receiver))
        self._pods[sender].heal_link(receiver)

    def _received(self) -> dict[tuple[int, int], int]:
        """Return for each link how many of the sender's writes the receiver has stored."""
        return {(sender, to): self._run.audit.states[to][-1].applied[sender - 1] for sender, to in LINKS}

    def _settle(self, quiet_s: float = 0.0) -> None:
        """Wait until all is done and nothing has changed for ``quiet_s``, or report what is left."""
        began_s = changed_s = now_s()
        changes = self._run.audit.changes
        while not self._run.found:
            if changes != self._run.audit.changes:
                changes, changed_s = self._run.audit.changes, now_s()
            problem = next(self._unfinished(), None)
            if problem is None and now_s() - changed_s >= quiet_s:
                return
            if now_s() - changed_s > _STUCK_S or now_s() - began_s > _LONGEST_S:
                self._run.report("convergence", problem or "the replicas still send or store something")
            eventlet.sleep(_POLL_S)

    def _unfinished(self) -> Iterator[str]:
        """Describe each step that the replicas have yet to make, and that no cut link prevents."""
        audit, received = self._run.audit, self._received()
        early: dict[int, list[Write]] = {index: [] for index in REPLICAS}
        for sender, receiver in LINKS:
            update = audit.inboxes.get((sender, receiver))
            has_more = received[sender, receiver] < audit.states[sender][-1].applied[sender - 1]
            if isinstance(update, Write) and audit.is_early(receiver, update):
                early[receiver].append(update)
            elif update is not None:
                yield f"replica {receiver} has not taken the message of replica {sender} from its inbox"
            elif has_more and receiver not in self._pods[sender].link_faults:
                yield f"replica {sender} has not sent its next write to replica {receiver}"
        for index, pod in self._pods.items():
            if [running.state for running in pod.running] != audit.states[index][-1:]:
                yield f"replica {index} does not serve the state that it has stored"
            elif sorted(pod.running[0].shown_held_back, key=lambda write: write.origin) != early[index]:
                yield f"replica {index} does not show the writes that it holds back"
