"""These tests check how a matrix row ends its faults and goes quiet, when unanswered writes may appear."""

from itertools import chain, repeat
from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest

from app.checker.check_all_models import judge_all
from app.checker.history import History, Recorder
from app.errors import InDoubt, Unreachable
from app.harness.operation_recording import recorded_read, recorded_write
from app.trace.fault_table import Fault
from app.viewer.spans import spans
from proof.matrix import runner, table
from proof.matrix.runner import MatrixRow, inject_fault
from proof.matrix.schedule import CLIENTS
from proof.matrix.systems import SystemEnvironment
from tests.app.checker.making import read, write

QUIET_S = 0.3


@pytest.mark.parametrize("fault", [Fault.KILL, Fault.PAUSE, Fault.CUT, Fault.CRASH, Fault.FULL])
def test_a_fault_is_recorded_until_healing_succeeds(fault):
    away, recorder = Mock(heal=Mock(side_effect=[Unreachable("no server"), None])), Recorder()
    inject_fault(fault, {"node-1": [away]}, 0.001, recorder)
    assert [getattr(call, fault)(), call.heal(), call.heal()] == away.mock_calls
    assert [drawn.to_ns is None for drawn in spans(recorder.history().faults)] == [False]


def test_ctrl_c_restores_the_servers():
    follower = SimpleNamespace(index=1, mode="follower")
    servers = Mock(status=lambda: [follower], kill=Mock(side_effect=KeyboardInterrupt))
    with pytest.raises(KeyboardInterrupt):
        runner._inject_server_faults(servers, None, 1, -1000.0, Recorder())
    assert servers.mock_calls[-1] == call.heal_all()


def test_a_write_that_appears_late_restarts_the_quiet_period():
    seen_late = chain(repeat(("v1", None), 2), repeat(("v2", None)))
    register = Mock(write=Mock(side_effect=InDoubt("nobody answered")), read=Mock(side_effect=seen_late))
    recorder = Recorder()
    recorded_write(recorder, "ada", "storm", "v1", lambda: None)
    with pytest.raises(InDoubt):
        recorded_write(recorder, "ada", "storm", "v2", register.write)
    for client in CLIENTS:
        recorded_read(recorder, client, "storm", lambda: ("v1", None))
    MatrixRow(1, register, recorder)._quiet_period("storm", QUIET_S, 5.0)
    found = judge_all(recorder.history(), quiet_s=QUIET_S)["eventually convergent"]
    assert (found.verdict, found.operations) == ("held", len(CLIENTS)), found.sentence


def row_whose_last_read_returns(value, mechanism):
    """Return a checked row in which ada reads her last write, v2, and bob then reads ``value``."""
    operations = [
        write("ada", "v1", 0, 1, key="calm"),
        write("ada", "v2", 2, 3, key="calm"),
        read("ada", "v2", 10, 11, key="calm"),
        read("bob", value, 12, 13, key="calm"),
    ]
    return runner._check_history(mechanism, "calm", History.of(operations), History.of([]))


@pytest.mark.parametrize("mechanism", ["datawatch", "follower", "notes-causal", "causal"])
@pytest.mark.parametrize(
    ("value", "outcome"), [("v2", "held"), ("v1", "in doubt"), (None, "in doubt"), ("unwritten", "violated")]
)
def test_a_replica_that_only_lags_leaves_the_verdict_in_doubt(mechanism, value, outcome):
    assert table.verdict([row_whose_last_read_returns(value, mechanism)]).outcome == outcome


def test_lag_does_not_excuse_a_linearizable_mechanism():
    assert table.verdict([row_whose_last_read_returns("v1", "quorum")]).outcome == "violated"


def test_a_mechanism_that_never_catches_up_violates_convergence():
    row = row_whose_last_read_returns("v1", "notes-quorum")
    assert row.findings["eventually convergent"].verdict == "violated"


@pytest.mark.servers("any")
@pytest.mark.parametrize(("is_full", "cause"), [(True, "maxClientCnxns"), (False, "less busy")])
def test_the_connection_limit_is_named_only_if_it_is_reached(is_full, cause, place, tmp_path, monkeypatch):
    def fail_to_connect():
        if is_full:
            monkeypatch.setattr(runner.zk, "connect", Mock(side_effect=Unreachable("no answer")))
        raise Unreachable("no answer")

    monkeypatch.setitem(runner.SYSTEMS, "quorum", lambda environment: Mock(open=fail_to_connect))
    environment = SystemEnvironment(place.hosts, place.hosts, "", tmp_path, 1)
    with pytest.raises(Unreachable, match=cause), runner._set_up_rows(place.hosts, ["quorum"], environment):
        pass
