"""The ``eventual`` workload checks that five replicas of a configuration converge and lose no update.

Two to four publishers write their own keys and shared keys. Sessions expire, and replicas and publishers
crash and restart. In some seeds a misbehaving client writes invalid values. In some seeds
ZooKeeper loses its recent history, or all of its data.

Besides watching the znode, each replica refreshes its value periodically. Depending on the seed, it does
so every second as in the demo, every 30 seconds as in the worker, or practically never.
"""

import json
from collections import Counter
from collections.abc import Iterator

import eventlet

from app.checker.history import History
from app.checker.verdict import Verdict, violated
from app.consistency.eventual import INITIAL, Copy, publish
from app.harness.operation_recording import recorded_write
from app.zookeeper import client as zk, paths
from proof.audit import check_histories
from proof.polling import until
from proof.simulation.harness import RunResult, RunSpec, SimulationHarness
from proof.simulation.workloads import eventual_checker
from proof.simulation.workloads.eventual_faults import (
    lose_history,
    lose_replies,
    start_nemeses,
    write_invalid_configs,
)
from proof.simulation.workloads.eventual_parameters import (
    HISTORY_LOSS_FAULT,
    INVALID_WRITES_FAULT,
    EventualRun,
)
from proof.simulation.workloads.eventual_participants import PublisherPod, ReplicaPod

COPIES = 5
# Seconds for every pod to have a session again after healing, which is longer than a worker waits for a
# suspended session. Then seconds for the replicas to converge, which is shorter than the worker's refresh
# interval.
_RETURN_S, _SETTLE_S = 120.0, 15.0
# How long faults continue after the last write, in seconds. No new write can then hide their damage.
_WITHOUT_NEWS_S = (0.0, 5.0, 20.0)
# Every message in flight arrives within this many seconds.
_ARRIVES_S = 2.0
_POLL_S = 0.1


def play(spec: RunSpec) -> RunResult:
    """Run the workload with the parameters in ``spec``, and return the checked result."""
    stage = SimulationHarness(spec)
    run_state = EventualRun(stage)
    _begin(run_state)
    copies = [ReplicaPod(run_state, f"copy-{number}") for number in range(1, COPIES + 1)]
    publishers = [PublisherPod(run_state, f"publisher-{i}", keys) for i, keys in enumerate(run_state.keys, 1)]
    participants: list[ReplicaPod | PublisherPod] = [*copies, *publishers]
    for participant in participants:
        participant.pod.start()
    lose_replies(run_state, publishers)
    nemeses = start_nemeses(run_state, participants)
    stage.injected_numbers += [INVALID_WRITES_FAULT] * run_state.invalid_writes + [
        HISTORY_LOSS_FAULT
    ] * run_state.loss
    extras = [
        eventlet.spawn(act, run_state)
        for act in [write_invalid_configs] * run_state.invalid_writes + [lose_history] * run_state.loss
    ]
    for publisher in publishers:
        publisher.done.wait()
    run_state.published.send()
    for extra in extras:
        extra.wait()
    eventlet.sleep(stage.random_for("end").choice(_WITHOUT_NEWS_S))
    for nemesis in nemeses:
        nemesis.stop()
    problems = _settle(run_state, copies, publishers)
    stage.recorder.refusals = Counter(NoAnswerInTime=stage.recorder.refusals.total())  # the only reason
    return stage.run_result(_verdicts(run_state, stage.recorder.history(), problems), len(publishers))


def _begin(run_state: EventualRun) -> None:
    run_state.stage.ensemble.listeners.append(run_state.log.heard)
    director = run_state.stage.connect(run_state.stage.line())
    zk.ensure(director, paths.ROOTS, zk.Deadline(60))

    def first() -> tuple[int, str]:
        return publish(director, INITIAL, timeout_s=60).mzxid, ""

    recorded_write(run_state.stage.recorder, "setup", "chunk_size", INITIAL["chunk_size"], first)
    zk.disconnect(director)


def _settle(run_state: EventualRun, copies: list[ReplicaPod], publishers: list[PublisherPod]) -> list[str]:
    """Wait for the replicas to converge, record their values, and return the remaining problems as text."""
    pods = [copy.pod for copy in copies] + [publisher.pod for publisher in publishers]
    eventlet.sleep(_ARRIVES_S)  # by now every pod has noticed a lost connection
    until(lambda: all(pod.is_running for pod in pods), _RETURN_S, _POLL_S)
    if run_state.disturbed:
        for thread in [eventlet.spawn(publisher.retry_until_acknowledged) for publisher in publishers]:
            thread.wait()
    eventlet.sleep(_ARRIVES_S)
    until(lambda: not any(_stale_replicas(run_state, copies)), _SETTLE_S, _POLL_S)
    for copy in copies:
        copy.look(sorted({key for key, _ in run_state.asked.changes}))
    return list(_stale_replicas(run_state, copies))


def _stale_replicas(run_state: EventualRun, copies: list[ReplicaPod]) -> Iterator[str]:
    """Describe each replica that differs from ZooKeeper's value, or whose announcement is wrong."""
    nodes = run_state.stage.ensemble.nodes
    stored = nodes.get(paths.CONFIG)
    if stored is None:
        yield "ZooKeeper has no configuration"
        return
    for copy in copies:
        held = copy.replica.copy if copy.replica else Copy()
        if (held.mzxid, held.value) != (stored.mzxid, eventual_checker.parse_if_valid(stored.data)):
            yield f"{copy.name} has zxid {held.mzxid}, but ZooKeeper has zxid {stored.mzxid}"
        announcement = nodes.get(paths.node(copy.name))
        if announcement is None or announcement.owner != copy.pod.session:
            yield f"{copy.name} has no membership znode that belongs to its current session"
        elif json.loads(announcement.data) != {"config_version": held.mzxid}:
            yield f"{copy.name} announces {announcement.data.decode()}, but has zxid {held.mzxid}"


def _verdicts(run_state: EventualRun, history: History, problems: list[str]) -> Iterator[tuple[str, Verdict]]:
    """Yield the name and the verdict of each check."""
    yield from (
        ("ZooKeeper's transaction log", verdict)
        for verdict in eventual_checker.check_updates(run_state.log, run_state.asked)
    )
    yield from (
        ("values served by replicas", verdict)
        for verdict in eventual_checker.check_replicas(run_state.log, run_state.seen)
    )
    yield from (
        ("values served by replicas", violated(f"{name} lost its value and had nothing to serve"))
        for name in run_state.emptied
    )
    # The last two checks of proof/audit.py: no replica goes back to an older value, and all replicas
    # converge without losing a change.
    kept = eventual_checker.with_lost_writes_unknown(history, run_state.log)
    yield from list(check_histories(History(), History(), kept))[-2:]
    yield from (("final state", violated(sentence)) for sentence in problems)
