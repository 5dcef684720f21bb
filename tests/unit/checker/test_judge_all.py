"""All guarantees of one history: what a table and a timeline are told, and how long it takes."""

import json
import random
import re
import string

import pytest
from hypothesis import given, strategies as st

from app.checker import guarantees
from app.checker.guarantees import GUARANTEES, Finding, judge_all
from app.checker.history import FaultEvent, History, HistoryError
from app.checker.models import MODELS
from tests.unit.checker.figures import figure
from tests.unit.checker.making import read, write
from tests.unit.checker.model_histories import clients_histories, replicas_histories, replicas_history

ONLY_A_SEARCH_REFUTES_IT = """
    P1: Wy(u2)  Wx(w1)  Rz(v2)
    P2: Wz(v2)  Wx(w2)  Ry(u2)
    P3: Wy(u1)  Rx(w1)  Rz(v1)
    P4: Wz(v1)  Rx(w2)  Ry(u1)
"""


def test_nothing_recorded_says_nothing_of_every_guarantee():
    found = judge_all(History())
    assert tuple(found) == GUARANTEES
    assert {finding.verdict for finding in found.values()} == {"undecided"}
    assert found["linearizable"] == Finding("undecided", 0, "nothing happened")


def test_what_nobody_was_asked_of_is_undecided():
    found = judge_all(figure("P1: W(a)  W(b)"))
    undecided = {guarantee: one.sentence for guarantee, one in found.items() if one.verdict == "undecided"}
    assert undecided == {
        "eventually convergent": "nobody read",
        "monotonic reads": "no process read a key twice",
        "monotonic writes": "the order of a process's writes was not recorded",
        "read your writes": "no process read a key that it had written",
        "writes follow reads": "the order of a write and of what its process had read was not recorded",
    }


def test_held_says_of_how_many_operations():
    found = judge_all(figure("P1: W(a)1  R(a)1  W(b)2  R(b)2  R(b)2"))
    assert {guarantee: one.operations for guarantee, one in found.items()} == {
        "linearizable": 5,
        "sequential": 5,
        "real-time causal": 5,
        "causal": 5,
        "eventually convergent": 1,
        "monotonic reads": 2,
        "monotonic writes": 1,
        "read your writes": 3,
        "writes follow reads": 1,
    }
    assert found["monotonic reads"].sentence == "no process went back to an older value (2 operations)"


def test_a_cell_is_json_and_names_the_guilty():
    history = figure("""
        P1: W(a)  R(-)
    """)
    cell = judge_all(history)["read your writes"].cell()
    assert json.loads(json.dumps(cell)) == {
        "verdict": "violated",
        "operations": 1,
        "witness": 'P1 wrote "a" at 0.000 s, then read null at 6.000 s: it missed a write of its own',
        "indexes": [0, 1],
    }
    assert judge_all(figure("P1: W(a)  R(a)"))["causal"].cell()["witness"] is None


def test_the_indexes_are_those_of_the_guilty_in_the_whole_history():
    history = figure("""
        P0: Wy(other)   Ry(other)
        P1:     W(a)
        P2:                       R(a)   R(-)
    """)
    found = judge_all(history)["monotonic reads"]
    assert [history.operations[index].process for index in found.indexes] == ["P2", "P2"]


def test_of_several_keys_the_guilty_one_is_named_and_the_shortest_witness_is_told():
    history = figure("""
        P1: Wx(a)  Wx(b)           Wy(c)
        P2:               Rx(b) Rx(a)    Ry(c) Ry(-)
    """)
    found = judge_all(history)
    assert found["monotonic reads"].sentence.startswith('"y": P2 read "c" at')
    assert found["sequential"].sentence.startswith('"y": P2 read "c" at')
    assert found["causal"].sentence.startswith('"y": ')
    assert judge_all(history, together=True)["causal"].sentence.startswith("P2 read ")


def test_what_is_not_known_to_have_happened_is_not_counted():
    found = judge_all(
        figure("""
        P1: W(a)!  W(b)?  W(c)?
        P2:                      R(c)  R(-)?
    """)
    )
    assert {found[guarantee].operations for guarantee in ("linearizable", "sequential", "causal")} == {2}


def test_of_what_is_linearizable_key_by_key_no_order_is_looked_for(monkeypatch):
    monkeypatch.setattr(guarantees, "broken", None)
    history = figure("""
        P1: Wx(1)      Ry(1)      Wx(2)
        P2:      Wy(1)      Rx(1)       Rx(2)
    """)
    for together in (False, True):
        found = judge_all(history, together=together)
        assert found["linearizable"].verdict == "held"
        assert found["sequential"] == Finding("held", 6, "a single order explains every read (6 operations)")


def test_keys_are_judged_together_only_if_asked():
    assert judge_all(figure(ONLY_A_SEARCH_REFUTES_IT))["sequential"].verdict == "held"


def test_what_must_come_before_what_refutes_without_a_single_step_of_a_search():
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


def test_where_nothing_forced_refutes_it_every_order_is_tried_and_each_place_once_until_it_takes_too_long():
    found = judge_all(figure(ONLY_A_SEARCH_REFUTES_IT), together=True, budget=50)
    assert (found["sequential"].verdict, len(found["sequential"].indexes)) == ("violated", 12)
    assert found["causal"].verdict == "held"
    given_up = judge_all(figure(ONLY_A_SEARCH_REFUTES_IT), together=True, budget=5)
    why = "in 5 steps no order was found that explains what was read"
    assert given_up["sequential"] == Finding("undecided", 12, why)
    assert given_up["causal"].verdict == "held"


def test_who_had_nothing_to_do_with_it_is_not_among_the_guilty():
    history = figure(ONLY_A_SEARCH_REFUTES_IT + "    P5: Wx(w3)  Wa(1)  Ra(1)")
    found = judge_all(history, together=True)["sequential"]
    assert {history.operations[index].process for index in found.indexes} == {"P1", "P2", "P3", "P4"}


def test_of_a_story_too_long_to_follow_only_the_length_is_told():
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
    assert finding.sentence == "14 operations: no single order explains what was read"


def test_quiet_is_as_long_as_one_says_and_not_while_the_nemesis_is_at_work():
    history = figure("""
        P1: W(a)
        P2:            R(a)
    """)
    healed = History.of([*history.operations, FaultEvent("heal", "P2", 22_000_000_000)])
    for told, quiet_s, verdict in ((history, 8, "held"), (history, 9, "undecided"), (healed, 2, "undecided")):
        assert judge_all(told, quiet_s=quiet_s)["eventually convergent"].verdict == verdict


def test_who_does_two_things_at_once_needs_two_names_with_two_keys_only_if_they_are_judged_together():
    with pytest.raises(HistoryError, match='client-1 did two things at once, with "a" and "b"'):
        judge_all(History.of([write("client-1", "a", 0, 2), write("client-1", "b", 1, 3)]))
    history = History.of([write("client-1", "a", 0, 2), write("client-1", "b", 1, 3, key="y")])
    assert judge_all(history)["sequential"].verdict == "held"
    with pytest.raises(HistoryError, match="two things at once"):
        judge_all(history, together=True)


def test_a_client_that_gave_up_a_write_may_go_on():
    history = History.of([write("client-1", "a", 0, 2, "unknown"), read("client-1", None, 1, 3)])
    assert judge_all(history)["sequential"].verdict == "held"


def test_what_one_client_did_the_clock_must_tell_apart():
    """Or a history could be linearizable by the clock, and not sequential by what the client did."""
    history = History.of([write("client-1", "a", 0, 1), write("client-1", "b", 1, 2)])
    with pytest.raises(HistoryError, match=r'client-1 began "b" at .* "a" ended: a finer clock'):
        judge_all(history)


@given(st.one_of(clients_histories(), clients_histories(clock=False), replicas_histories()))
def test_the_guilty_are_guilty_by_themselves_and_none_of_them_can_be_left_out(operations):
    history = History.of(operations)
    for guarantee in ("sequential", "causal"):
        finding = judge_all(history)[guarantee]
        if finding.verdict != "violated" or re.search("nobody ever wrote|was refused", finding.sentence):
            continue
        guilty = [history.operations[index] for index in finding.indexes]
        assert _refutes(guilty, operations, guarantee)
        for one in guilty:
            assert not _refutes([other for other in guilty if other is not one], operations, guarantee)


def _refutes(part, operations, guarantee):
    """Whether this part of the operations is a violation; what it read was written by somebody else."""
    values = {one.value for one in part}
    strangers = [
        write(f"stranger-{n}", one.value, 0, 0)
        for n, one in enumerate(operations)
        if one.op == "write" and one.value in values and one not in part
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
    assert {guarantee for guarantee, one in found.items() if one.verdict == "violated"} == broken
    assert all(len(found[guarantee].indexes) <= 4 for guarantee in broken)


def test_trying_first_what_began_first_finds_an_order_almost_without_a_detour():
    history = replicas_history(random.Random(7), 400, 30, lag=60, sticky=True, keys=string.ascii_letters)
    assert judge_all(history, together=True, budget=300)["sequential"].verdict == "held"
