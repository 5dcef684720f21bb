"""This module injects the faults of the ``eventual`` workload."""

from collections.abc import Callable, Sequence
from contextlib import suppress

import eventlet

from app.consistency.naive_protocols import overwrite
from app.harness.faults import PARTICIPANT_FAULTS, AllowedFaults
from app.trace.fault_table import Fault
from app.zookeeper import client as zk, paths
from lab.simulated import znode_tree
from lab.simulated.replicated_log import LogEntry
from proof.simulation.fault_injection import Nemesis, start_server_nemesis
from proof.simulation.workloads.eventual_parameters import EventualRun
from proof.simulation.workloads.eventual_participants import PublisherPod, ReplicaPod

# The probabilities that a loss of ZooKeeper's history is total, and that the zxids keep growing after a loss.
_ALL, _NEW_EPOCH = 0.3, 0.6
# The probability that a publisher loses the reply to a write.
_REPLY_LOST = 0.15
# The choices for the pause between two faults, and the range of a fault's duration, in seconds.
_REST_S = ((0.02, 0.3), (0.1, 1.0), (0.5, 4.0))
_LASTING_S = (0.003, 12.0)

_INVALID = (
    b"__import__('os').system('true')", b"", b"{", b"[1, 2]", b"null", b"{}", b'{"chunk_size": 0}',
    b'{"chunk_size": "2048"}', b'{"chunk_size": 1000001}', b'{"chunk_size": 2.5}', b"\xff\xfe",
)  # fmt: skip


def lose_replies(run_state: EventualRun, publishers: Sequence[PublisherPod]) -> None:
    """Sometimes break a publisher's connection just after its write, so it must retry at another server."""
    choose = run_state.stage.random_for("replies")

    def heard(entry: LogEntry) -> None:
        if any(change.path == paths.CONFIG for change in entry.changes):
            for publisher in publishers:
                if publisher.pod.session == entry.session and choose.random() < _REPLY_LOST:
                    eventlet.spawn(publisher.pod.line.reset_connections)

    run_state.stage.ensemble.listeners.append(heard)


def write_invalid_configs(run_state: EventualRun) -> None:
    """Overwrite the configuration with invalid data, one to four times."""
    choose = run_state.stage.random_for("rogue")
    for _ in range(choose.randint(1, 4)):
        eventlet.sleep(choose.uniform(0.05, 8.0))
        data = choose.choice(_INVALID)
        run_state.asked.invalid_writes |= {b"", data}  # a missing znode is first created empty
        run_state.stage.record_fault("invalid", data.decode(errors="replace"))
        client = run_state.stage.connect(run_state.stage.line())
        with suppress(*zk.NO_REPLY):
            overwrite(client, data)
        zk.disconnect(client)


def lose_history(run_state: EventualRun) -> None:
    """Roll ZooKeeper back to an earlier snapshot, or to an empty tree.

    If the zxids continue to grow, clients reconnect at once and find older znodes. If the zxids are rolled
    back too, the servers reject the clients, which have seen later zxids.
    """
    choose, ensemble = run_state.stage.random_for("loss"), run_state.stage.ensemble
    eventlet.sleep(choose.uniform(0.1, 5.0))
    nodes, zxid = ensemble.snapshot()
    if choose.random() < _ALL:
        nodes, zxid = znode_tree.empty(), 0
    eventlet.sleep(choose.uniform(0.1, 8.0))
    if run_state.late:
        run_state.published.wait()
    kept = zxid
    if nodes != znode_tree.empty() and choose.random() < _NEW_EPOCH:
        zxid = ensemble.zxid + 1000
    run_state.stage.record_fault("lose", "the store")
    run_state.log.lost(nodes, kept)
    ensemble.lose_history(nodes, zxid)


def start_nemeses(run_state: EventualRun, victims: Sequence[ReplicaPod | PublisherPod]) -> list[Nemesis]:
    """Start and return the nemeses of the pods and, in most runs, of the ZooKeeper servers."""
    choose = run_state.stage.random_for("nemesis")

    def inject_fault(fault: Fault, victim: int, delay_s: float) -> Callable[[], object]:
        pod = victims[victim - 1].pod
        if fault == Fault.CRASH:
            pod.crash()
            return pod.restart
        return pod.line.inject_fault(fault, delay_s, choose)

    count = len(victims)
    powers = AllowedFaults(
        PARTICIPANT_FAULTS, count, choose.randint(1, count), choose.choice(_REST_S), _LASTING_S
    )
    nemeses = [
        Nemesis(run_state.stage, powers, [victim.name for victim in victims], inject_fault, choose=choose)
    ]
    if choose.random() < 0.7:
        nemeses.append(start_server_nemesis(run_state.stage))
    return nemeses
