"""In this scenario a quorum replica loses its data while a write is in progress."""

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import eventlet

from app.checker.demo_checks import judge_registers
from app.consistency.engine.replicas import ReplicaHost, Replicas
from app.consistency.engine.versions import Versioned
from app.consistency.quorum import Quorum, Register
from app.harness.operation_recording import OPERATION_ERRORS
from app.harness.register_client import RegisterClient
from app.zookeeper import client as zk, paths
from lab.simulated.network import SimulatedLink
from proof.simulation.fault_schedules import check, require
from proof.simulation.harness import SimulationHarness

_KEY = "x"
_QUORUM = Quorum(5, 3, 3)
_REPLICAS = range(1, _QUORUM.n + 1)
# No session expires during the scenario. Every message in flight arrives within _SETTLE_S.
_SESSION_S, _TIMEOUT_S, _SETTLE_S = 40.0, 15.0, 2.0


def _client(
    stage: SimulationHarness, name: str, on_answer: Callable[[int, Versioned], None]
) -> tuple[RegisterClient, dict[int, SimulatedLink]]:
    """Return a client of the register, and its link to each replica."""
    links = {index: stage.line() for index in _REPLICAS}
    replicas = Replicas(_KEY, [stage.connect(link, _SESSION_S) for link in links.values()])
    register = Register(replicas, _QUORUM, timeout_s=_TIMEOUT_S, on_answer=on_answer)
    register.create()
    return RegisterClient(name, _KEY, register, stage.recorder, lambda: "new"), links


def data_loss_during_write(stage: SimulationHarness, root: Path) -> None:
    """A replica acknowledges a write and loses it, and a read passes by before the write completes.

    If that read refilled the replica with the old value, the write would complete with only two copies, and a
    later read of the other three replicas would miss it.
    """
    admin = stage.connect(stage.line(), _SESSION_S)
    zk.ensure(admin, paths.ROOTS, zk.Deadline(_TIMEOUT_S))
    for index in _REPLICAS:
        ReplicaHost(admin, index, f"host-{index}").start()
    eventlet.sleep(_SETTLE_S)
    victim, *others = stage.choose.sample(_REPLICAS, _QUORUM.n)
    answers: list[int] = []

    def partition_after_query(index: int, held: Versioned) -> None:
        answers.append(index)
        if len(answers) == _QUORUM.w:
            for other in others:
                stage.record_fault("cut", f"writer to replica {other}")
                writer_links[other].cut()

    writer, writer_links = _client(stage, "writer", partition_after_query)
    reader, reader_links = _client(stage, "reader", lambda index, held: None)
    writing = eventlet.spawn(writer.write)
    eventlet.sleep(_SETTLE_S)
    require(stage.ensemble.nodes[paths.replica(_KEY, victim)].version, "the write reached no replica")
    stage.record_fault("lose", f"replica {victim}")
    admin.delete(paths.replica(_KEY, victim))
    reader.read()
    eventlet.sleep(_SETTLE_S)
    for index in others[:2]:
        writer_links[index].heal()
        reader_links[index].cut()
    writing.wait()
    with suppress(*OPERATION_ERRORS):  # the correct protocol refuses: only two replicas can answer
        reader.read()
    verdict = judge_registers(stage.recorder.history())
    check(verdict.outcome != "violated", "linearizable", verdict.sentence)
