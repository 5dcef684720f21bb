"""These tests check the nemesis's plans and turns.

They depend only on the seed. Every allowed fault occurs in some run, and no other fault does.
"""

import random
from collections import Counter
from itertools import islice

import eventlet
import pytest

from app.demo.nemesis import CLIENT_PROCESSES, NemesisKind, NemesisPeriod, NemesisSchedule
from app.harness import faults
from app.harness.faults import AllowedFaults, InjectionPoint, NemesisPlan, generate_faults, injection_point_of
from app.trace.fault_table import HEALED_BY, Fault

INJECTABLE = (*faults.PARTICIPANT_FAULTS, *faults.SERVER_FAULTS, *faults.DISK_FAULTS)
POWERS = AllowedFaults(
    faults=INJECTABLE,
    victims=5,
    at_most=2,
    rest_s=(0.1, 0.5),
    lasting_s=(0.002, 3.0),
    moments=tuple(InjectionPoint),
)
SEEDS = range(50)


def drawn(seed, powers=POWERS, count=60):
    """Return the first orders that the nemesis gives with this seed."""
    return list(islice(generate_faults(powers, random.Random(seed)), count))


def test_orders_are_determined_by_the_seed():
    assert drawn(7) == drawn(7)
    assert len({tuple(drawn(seed)) for seed in SEEDS}) == len(SEEDS)


def test_every_fault_and_every_moment_occurs_over_the_seeds():
    given = [order for seed in SEEDS for order in drawn(seed)]
    assert {order.fault for order in given} == set(INJECTABLE)
    assert {order.moment for order in given} == set(InjectionPoint)
    assert {victim for order in given for victim in order.victims} == {1, 2, 3, 4, 5}


def test_plans_use_varying_non_empty_subsets_of_the_faults():
    plans = [NemesisPlan.drawn(POWERS, random.Random(seed)) for seed in SEEDS]
    assert all(plan.faults and plan.moments for plan in plans)
    assert len({plan.faults for plan in plans}) > len(SEEDS) / 2
    assert any(set(plan.faults) != set(INJECTABLE) for plan in plans)


def test_fault_durations_spread_from_milliseconds_to_seconds():
    lasting = [order.for_s for seed in SEEDS for order in drawn(seed)]
    assert all(0.002 <= seconds <= 3.0 for seconds in lasting)
    for below, above in ((0.002, 0.02), (0.02, 0.2), (0.2, 3.0)):
        assert sum(below <= seconds <= above for seconds in lasting) > len(lasting) / 5


@pytest.mark.parametrize("seed", SEEDS)
def test_an_order_has_distinct_victims_within_the_limit(seed):
    for order in drawn(seed):
        assert 1 <= len(order.victims) == len(set(order.victims)) <= 2
        assert set(order.victims) <= {1, 2, 3, 4, 5}


@pytest.mark.parametrize("seed", SEEDS)
def test_every_victim_is_chosen_once_before_any_is_chosen_again(seed):
    """This makes replicas miss different writes, so a stale replica is never the only one to get the next."""
    choose = random.Random(seed)
    alone = AllowedFaults(INJECTABLE, 5, 1, (0, 1), (1, 2))
    turns = [order.victims[0] for order in islice(NemesisPlan.drawn(alone, choose).orders(choose), 20)]
    assert all(sorted(turns[start : start + 5]) == [1, 2, 3, 4, 5] for start in range(0, 20, 5))


def test_orders_need_victims_but_no_moments():
    blind = AllowedFaults((Fault.CUT,), 3, 1, (0, 1), (1, 2))
    assert {order.moment for order in drawn(1, blind)} == {None}
    assert drawn(1, AllowedFaults((Fault.CUT,), 0, 1, (0, 1), (1, 2))) == []
    assert drawn(1, AllowedFaults((Fault.CUT,), 3, 0, (0, 1), (1, 2))) == []


def test_a_derived_generator_is_seeded_with_an_integer(monkeypatch):
    """A float seed is hashed, and the hash has fewer bits in a browser, so the run would differ there."""
    choose, seeds = random.Random(7), []
    with monkeypatch.context() as patched:
        patched.setattr(random, "Random", seeds.append)
        faults.derive_random(choose)
    assert type(seeds[0]) is int
    assert random.Random(seeds[0]).random() == 0.48435692281856413  # as ever on Linux


def test_each_fault_that_a_nemesis_can_inject_has_a_healing():
    assert set(INJECTABLE) <= HEALED_BY.keys()


@pytest.mark.parametrize(
    ("step", "moment"),
    [
        ("published", InjectionPoint.PUBLISHED),
        ("backup has it on disk", InjectionPoint.COPIED),
        ("ACK created", InjectionPoint.ACKNOWLEDGED),
        ("settled as committed", InjectionPoint.TAKE_OVER),
        ("primary has it on disk", None),
    ],
)
def test_a_step_of_a_transaction_begins_its_moment(step, moment):
    assert injection_point_of(step) is moment


MANY = [NemesisPeriod.drawn(seed, number) for seed in range(20) for number in range(1, 21)]


def test_each_nemesis_has_turns_alone_and_turns_with_the_others():
    met = Counter(turn.active_nemeses for turn in MANY)
    assert set(met) == {frozenset(NemesisKind), *(frozenset([who]) for who in NemesisKind)}
    assert min(met.values()) > len(MANY) / 10


def test_each_turn_has_one_writer_and_all_processes_get_to_write():
    writers = Counter()
    for turn in MANY:
        (writer,) = (number for number in range(CLIENT_PROCESSES) if turn.writes(number) > 0)
        assert turn.readers == [number for number in range(CLIENT_PROCESSES) if number != writer]
        writers[writer] += 1
    assert min(writers[number] for number in range(CLIENT_PROCESSES)) > len(MANY) / CLIENT_PROCESSES / 2


def test_in_the_first_turn_all_nemeses_are_active_and_all_processes_write():
    """The first turn may be the only one."""
    first = NemesisPeriod.drawn(7, 0)
    assert first.active_nemeses == set(NemesisKind)
    assert [first.writes(number) for number in range(CLIENT_PROCESSES)] == [0.5] * CLIENT_PROCESSES
    assert not first.readers


def test_a_nemesis_waits_for_its_turn_and_does_not_sleep_past_its_end(monkeypatch):
    alone = {0: NemesisKind.LINKS, 1: NemesisKind.SERVERS}
    monkeypatch.setattr("app.demo.nemesis._PERIOD_S", 10.0)
    monkeypatch.setattr(
        NemesisPeriod, "drawn", lambda seed, number: NemesisPeriod(frozenset([alone[number % 2]]))
    )
    now = [0.0]
    monkeypatch.setattr("app.demo.nemesis.time.monotonic", lambda: now[0])
    monkeypatch.setattr(eventlet, "sleep", lambda seconds: now.append(now.pop() + seconds))
    NemesisSchedule(1, 0.0).wait(NemesisKind.LINKS)
    assert now == [0.0]
    NemesisSchedule(1, 0.0).sleep(NemesisKind.LINKS, 3.0)
    assert now == [3.0]
    NemesisSchedule(1, 0.0).sleep(NemesisKind.LINKS, 30.0)
    assert now == [pytest.approx(10.0, abs=0.01)]
    NemesisSchedule(1, 0.0).wait(NemesisKind.LINKS)
    assert now == [pytest.approx(20.0, abs=0.01)]
