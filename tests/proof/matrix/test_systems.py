"""These tests run each system of the consistency matrix without the matrix's fault schedule.

Each system must keep its guarantees, and an interrupted write must really be left half done.
"""

import time
from functools import partial

import eventlet
import pytest

from app.checker.check_all_models import judge_all
from app.checker.history import Recorder
from app.concurrency import run_all
from app.trace.fault_table import Fault
from proof.matrix.mechanisms import MECHANISMS
from proof.matrix.runner import WorkloadClients, inject_fault
from proof.matrix.schedule import CLIENTS, WRITER
from proof.matrix.systems import SYSTEMS, SystemEnvironment

pytestmark = pytest.mark.servers("any")

LASTING_S, TIMES = 1.5, 6


def played(name, place, folder, befalls):
    """Run a system's clients while ``befalls`` injects faults, and return the checkers' results."""
    system = SYSTEMS[name](SystemEnvironment(place.hosts, place.hosts, place.chroot, folder, 1))
    recorder = Recorder()
    clients = WorkloadClients(system, recorder, 1, (0.01, 0.05), WRITER)
    try:
        system.open()
        system.begin("storm")
        eventlet.sleep(1.0)  # until the slowest server knows the key
        until_s = time.monotonic() + TIMES * LASTING_S
        inject_faults = partial(befalls, system, clients, recorder)
        run_all(inject_faults, *(partial(clients.play, client, until_s) for client in CLIENTS))
    finally:
        system.close()
    return judge_all(recorder.history())


def maim(system, clients, recorder):
    """Repeatedly cut the writer off from all replicas but the first, in the middle of a write."""
    for _ in range(TIMES):
        clients.interrupt_write((1,), LASTING_S, recorder)


@pytest.mark.parametrize(("mechanism", "verdict"), [("no-write-back", "violated"), ("quorum", "held")])
def test_partial_writes_are_linearizable_only_with_write_back(mechanism, verdict, place, tmp_path):
    results = played(mechanism, place, tmp_path, maim)
    assert {results[name].verdict for name in ("linearizable", "monotonic reads")} == {verdict}
    assert bool(results["linearizable"].indexes) == (verdict == "violated"), "a violation has a witness"


def cut_and_crash(system, clients, recorder):
    """Crash or cut off each replica in turn."""
    for replica in range(1, TIMES):
        inject_fault((Fault.CUT, Fault.CRASH)[replica % 2], system.victims((replica,)), LASTING_S, recorder)


@pytest.mark.slow
@pytest.mark.parametrize("mechanism", MECHANISMS, ids=lambda mechanism: mechanism.name)
def test_mechanism_keeps_its_guarantees_under_faults(mechanism, ensemble, place, tmp_path):
    if ensemble.kind == "ZK_HOSTS":
        pytest.skip("this schedule needs sessions of 3 s, which the servers of ZK_HOSTS may not grant")
    results = played(mechanism.name, place, tmp_path, cut_and_crash)
    assert {name for name in mechanism.promised if results[name].verdict == "violated"} == set()
    assert results["monotonic reads"].operations > 10
