"""These tests check `judge_all`: its findings for all guarantees of a history, and its search budget."""

import json
import random
import re
import string
from dataclasses import replace

import pytest
from hypothesis import given, strategies as st

from app.checker import check_all_models
from app.checker.check_all_models import GUARANTEES, Finding, judge_all
from app.checker.consistency_models import MODELS
from app.checker.history import FaultEvent, History, HistoryError
from tests.app.checker.figures import figure
from tests.app.checker.making import read, write
from tests.app.checker.model_histories import clients_histories, replicas_histories, replicas_history

ONLY_A_SEARCH_REFUTES_IT = """
    P1: Wy(u2)  Wx(w1)  Rz(v2)
    P2: Wz(v2)  Wx(w2)  Ry(u2)
    P3: Wy(u1)  Rx(w1)  Rz(v1)
    P4: Wz(v1)  Rx(w2)  Ry(u1)
"""


def test_empty_history_leaves_every_guarantee_undecided():
    found = judge_all(History())
    assert tuple(found) == GUARANTEES
    assert {finding.verdict for finding in found.values()} == {"undecided"}
    assert found["linearizable"] == Finding("undecided", 0, "no operation took effect")


def test_a_guarantee_that_no_operation_tests_holds_without_evidence():
    found = judge_all(figure("P1: W(a)  W(b)"))
    untested = {name: finding.verdict for name, finding in found.items() if not finding.operations}
    assert untested == {
        "monotonic reads": "held",
        "read your writes": "held",
        "writes follow reads": "held",
        "eventually convergent": "undecided",
    }


def test_a_model_that_relates_keys_is_undecided_if_each_key_is_checked_alone():
    found = judge_all(figure("P1: Wx(1)  Ry(-)\nP2: Wy(1)  Rx(-)"), together=False)
    assert (found["sequential"].verdict, found["monotonic reads"].verdict) == ("undecided", "held")


def test_overlapping_operations_on_two_keys_leave_the_models_across_keys_undecided():
    stale = figure("P1: W(a)\nP2:       R(-)").operations
    found = judge_all(History.of([*stale, replace(stale[0], key="other")]))["causal"]
    assert found.verdict == "undecided"
    assert "two overlapping operations" in found.sentence


@pytest.mark.parametrize(("replica", "verdict"), [("1", "violated"), ("2", "held")])
def test_a_reply_without_its_question_is_a_violation_only_at_one_replica(replica, verdict):
    *writers, reply, question = figure("""
        P1: Wx(question)
        P2:               Rx(question)  Wy(reply)
        P3:                                        Ry(reply)  Rx(-)
    """).operations
    reads = [replace(reply, answered_by=("1",)), replace(question, answered_by=(replica,))]
    found = judge_all(History.of([*writers, *reads]), together=True)
    assert found["writes follow reads"].verdict == verdict


def test_finding_counts_the_relevant_operations():
    found = judge_all(figure("P1: W(a)1  R(a)1  W(b)2  R(b)2  R(b)2"))
    assert {guarantee: finding.operations for guarantee, finding in found.items()} == {
        "linearizable": 5,
        "sequential": 5,
        "real-time causal": 5,
        "causal": 5,
        "causal convergence": 5,
        "eventually convergent": 1,
        "monotonic reads": 2,
        "monotonic writes": 1,
        "read your writes": 3,
        "writes follow reads": 1,
    }
    assert (
        found["monotonic reads"].sentence
        == "no process read an older value after a newer one (2 operations tested this)"
    )


def test_table_cell_is_json_and_includes_the_witness():
    history = figure("""
        P1: W(a)  R(-)
    """)
    cell = judge_all(history)["read your writes"].cell()
    assert json.loads(json.dumps(cell)) == {
        "verdict": "violated",
        "operations": 1,
        "witness": 'P1 wrote "a" at 0.000 s, then read null at 6.000 s: '
        "the process did not see its own write",
        "indexes": [0, 1],
    }
    assert judge_all(figure("P1: W(a)  R(a)"))["causal"].cell()["witness"] is None


def test_witness_indexes_refer_to_the_whole_history():
    history = figure("""
        P0: Wy(other)   Ry(other)
        P1:     W(a)
        P2:                       R(a)   R(-)
    """)
    found = judge_all(history)["monotonic reads"]
    assert [history.operations[index].process for index in found.indexes] == ["P2", "P2"]


def test_finding_names_the_key_with_the_shortest_witness():
    history = figure("""
        P1: Wx(a)  Wx(b)           Wy(c)
        P2:               Rx(b) Rx(a)    Ry(c) Ry(-)
    """)
    found = judge_all(history, together=False)
    assert found["monotonic reads"].sentence.startswith('"y": P2 read "c" at')
    assert found["sequential"].sentence.startswith('"y": P2 read "c" at')
    assert found["causal"].sentence.startswith('"y": ')
    assert judge_all(history, together=True)["causal"].sentence.startswith("P2 read ")


def test_operations_not_known_to_have_happened_are_not_counted():
    found = judge_all(
        figure("""
        P1: W(a)!  W(b)?  W(c)?
        P2:                      R(c)  R(-)?
    """)
    )
    assert {found[guarantee].operations for guarantee in ("linearizable", "sequential", "causal")} == {2}


def test_linearizable_keys_need_no_search_for_a_sequential_order(monkeypatch):
    monkeypatch.setattr(check_all_models, "find_model_violation", None)
    history = figure("""
        P1: Wx(1)      Ry(1)      Wx(2)
        P2:      Wy(1)      Rx(1)       Rx(2)
    """)
    for together in (False, True):
        found = judge_all(history, together=together)
        assert found["linearizable"].verdict == "held"
        assert (found["sequential"].verdict, found["sequential"].operations) == ("held", 6)


def test_keys_are_judged_together_by_default():
    assert judge_all(figure(ONLY_A_SEARCH_REFUTES_IT))["sequential"].verdict == "violated"


def test_forced_order_shows_a_violation_without_a_search():
    both_read_nothing = """
        P1: Wx(1)  Ry(-)
        P2: Wy(1)  Rx(-)
    """
    each_replaces_two_writes_of_which_the_other_reads_one = """
        P1: Wx(1)  Wy(1)  Wa(1)
        P2:  Wx(2)  Wy(2)  Wb(2)
        P3:                        Ra(1)  Rb(2)  Wx(3)  Ry(1)
        P4:                        Ra(1)  Rb(2)  Wy(4)  Rx(1)
    """
    for drawing in (both_read_nothing, each_replaces_two_writes_of_which_the_other_reads_one):
        found = judge_all(figure(drawing), together=True, budget=0)
        assert found["sequential"].verdict == "violated"


def test_a_single_key_needs_no_search():
    found = judge_all(figure("P1: W(a)  W(b)\nP2:                R(a)"), budget=0)
    assert (found["linearizable"].verdict, found["sequential"].verdict) == ("violated", "held")


def test_search_finds_a_violation_or_is_undecided_when_out_of_budget():
    found = judge_all(figure(ONLY_A_SEARCH_REFUTES_IT), together=True, budget=50)
    assert (found["sequential"].verdict, len(found["sequential"].indexes)) == ("violated", 12)
    assert found["causal"].verdict == "held"
    given_up = judge_all(figure(ONLY_A_SEARCH_REFUTES_IT), together=True, budget=5)
    why = "the search reached its limit of 5 steps without a result"
    assert given_up["sequential"] == Finding("undecided", 12, why)
    assert given_up["causal"].verdict == "held"


def test_witness_omits_unrelated_processes():
    history = figure(ONLY_A_SEARCH_REFUTES_IT + "    P5: Wx(w3)  Wa(1)  Ra(1)")
    found = judge_all(history, together=True)["sequential"]
    assert {history.operations[index].process for index in found.indexes} == {"P1", "P2", "P3", "P4"}


def test_long_witness_is_described_only_by_its_length():
    finding = judge_all(
        figure("""
            P1: Wy(u2)  Wx(w1)  Rz(v2)
            P2: Wz(v2)  Wx(w2)  Ry(u2)
            P3: Wy(u1)  Wa(1)
            P4:                 Ra(1)   Rx(w1)  Rz(v1)
            P5: Wz(v1)  Rx(w2)  Ry(u1)
        """),
        together=True,
    )["sequential"]
    assert len(finding.indexes) == 14
    assert finding.sentence == "14 operations: no single order of the operations explains these reads"


def test_quiet_period_is_configurable_and_starts_after_the_last_fault():
    history = figure("""
        P1: W(a)
        P2:            R(a)
    """)
    healed = History.of([*history.operations, FaultEvent("heal", "P2", 22_000_000_000)])
    for candidate, quiet_s, verdict in (
        (history, 8, "held"),
        (history, 9, "undecided"),
        (healed, 2, "undecided"),
    ):
        assert judge_all(candidate, quiet_s=quiet_s)["eventually convergent"].verdict == verdict


def test_process_may_overlap_operations_only_on_keys_checked_apart():
    with pytest.raises(HistoryError, match='client-1 has two overlapping operations, on "a" and "b"'):
        judge_all(History.of([write("client-1", "a", 0, 2), write("client-1", "b", 1, 3)]))
    history = History.of([write("client-1", "a", 0, 2), write("client-1", "b", 1, 3, key="y")])
    assert judge_all(history)["sequential"].verdict == "held"
    with pytest.raises(HistoryError, match="two overlapping operations"):
        judge_all(history, together=True)


def test_client_may_continue_after_an_unknown_write():
    history = History.of([write("client-1", "a", 0, 2, "unknown"), read("client-1", None, 1, 3)])
    assert judge_all(history)["sequential"].verdict == "held"


def test_operations_of_one_client_must_have_distinct_times():
    """Otherwise a history could be linearizable by its times, but not sequential by the client's order."""
    history = History.of([write("client-1", "a", 0, 1), write("client-1", "b", 1, 2)])
    with pytest.raises(
        HistoryError, match=r'client-1 began "b" at .* "a" ended: record the times with a finer clock'
    ):
        judge_all(history)


@given(st.one_of(clients_histories(), clients_histories(clock=False), replicas_histories()))
def test_witness_is_a_violation_by_itself_and_is_minimal(operations):
    history = History.of(operations)
    for guarantee in ("sequential", "causal"):
        finding = judge_all(history)[guarantee]
        if finding.verdict != "violated" or re.search("no process wrote|was refused", finding.sentence):
            continue
        witness = [history.operations[index] for index in finding.indexes]
        assert _refutes(witness, operations, guarantee)
        for operation in witness:
            assert not _refutes([other for other in witness if other is not operation], operations, guarantee)


def _refutes(part, operations, guarantee):
    """Return whether `part` is a violation when other processes supply the writes that it lacks."""
    values = {operation.value for operation in part}
    strangers = [
        write(f"stranger-{n}", operation.value, 0, 0)
        for n, operation in enumerate(operations)
        if operation.op == "write" and operation.value in values and operation not in part
    ]
    found = judge_all(History.of([*part, *strangers]))
    return found[guarantee].verdict == "violated"


@pytest.mark.parametrize(
    ("lag", "sticky", "broken"),
    [
        (0, True, set()),
        (30, True, {"linearizable"}),
        (30, False, {*MODELS} - {"monotonic writes", "writes follow reads"}),
    ],
)
def test_many_operations_of_eight_clients_are_decided(lag, sticky, broken):
    found = judge_all(replicas_history(random.Random(7), 600, 8, lag=lag, sticky=sticky))
    assert {guarantee for guarantee, finding in found.items() if finding.verdict == "violated"} == broken
    assert all(len(found[guarantee].indexes) <= 4 for guarantee in broken)


def test_search_in_invocation_order_needs_little_backtracking():
    history = replicas_history(random.Random(7), 400, 30, lag=60, sticky=True, keys=string.ascii_letters)
    assert judge_all(history, together=True, budget=300)["sequential"].verdict == "held"
