"""These tests check which events end which faults, and that a verdict does not count those events."""

import random
from functools import reduce

import pytest

from app.checker.demo_checks import injected_faults
from app.checker.history import FaultEvent, History
from app.trace.fault_table import ENDINGS, FAULTS, HEALED_BY, active_after, label_of
from app.viewer.replay.run_state import RunState
from app.viewer.spans import spans


@pytest.mark.parametrize("fault", HEALED_BY)
def test_a_fault_and_its_end_count_as_one_fault(fault):
    begins, ends = FaultEvent(fault, "node-1", 1), FaultEvent(HEALED_BY[fault], "node-1", 2)
    assert injected_faults(History.of([begins, ends])) == [begins]


@pytest.mark.parametrize("name", ["heal link", "heal server", "mend servers", "back"])
def test_the_other_endings_are_not_counted(name):
    assert injected_faults(History.of([FaultEvent(name, None, 1)])) == []


@pytest.mark.parametrize("name", ["backup lost", "health check fails"])
def test_a_fault_whose_name_begins_like_an_ending_is_counted(name):
    fault = FaultEvent(name, "node-1", 1)
    assert injected_faults(History.of([fault])) == [fault]


def after(*names):
    return reduce(active_after, names, frozenset())


@pytest.mark.parametrize(
    ("names", "label"),
    [
        (["crash", "heal"], "crashed"),
        (["crash", "cut", "heal"], "crashed"),
        (["cut", "crash", "restart"], ""),
        (["cut", "pause", "resume"], "cut off"),
        (["slow", "gone", "back"], "slow"),
        (["gone", "restart"], "gone"),
        (["lost", "restart"], ""),
        (["full", "crash", "restart"], "disk full"),
        (["expire"], ""),
    ],
)
def test_an_ending_leaves_the_faults_that_it_does_not_repair(names, label):
    assert label_of(after(*names)) == label


@pytest.mark.parametrize("name", FAULTS)
def test_every_fault_is_ended_only_by_known_endings(name):
    assert set(FAULTS[name].ended_by) <= set(ENDINGS)


def test_the_history_and_the_replay_agree_on_the_faults_that_are_active():
    names, choose = [name for name in (*FAULTS, *ENDINGS) if " " not in name], random.Random(1)
    for _ in range(300):
        events = [FaultEvent(choose.choice(names), choose.choice("ab"), at) for at in range(8)]
        state = RunState()
        for event in events:
            fields = {"fault": event.op, "target": event.value, "ends": event.op in ENDINGS}
            state.apply({"kind": "fault", "participant": event.value} | fields)
        for target in "ab":
            lasting = {span.kind for span in spans(events) if span.target == target and span.to_ns is None}
            assert state.faults.get(target, "") == label_of(frozenset(lasting)), events
