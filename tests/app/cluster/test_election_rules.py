"""These tests check the election rules on every possible queue of up to three candidates."""

from dataclasses import replace
from itertools import count, permutations, product

import pytest

from app.cluster.election import (
    ElectionSnapshot,
    Step,
    backup_position,
    holder,
    machine_hash,
    machine_of,
    next_step,
    sorted_seats,
)
from app.consistency.engine.fencing import NO_EPOCH, Epoch

SEATS = ("a~1~0000000001", "b~2~0000000002", "c~3~0000000003")
GONE = "gone~0~0000000000"


def all_seat_queues():
    """Yield every queue of up to three seats.

    The primary and the backup are each any seat, a departed one or none. The second seat is ready or not.
    """
    in_office = (None, GONE, *SEATS)
    for length in range(4):
        for seats in {tuple(sorted(chosen)) for chosen in permutations(SEATS, length)}:
            for primary, backup, ready in product(in_office, in_office, (None, 6, 7)):
                yield ElectionSnapshot(seats, Epoch(7, "p", primary, "q", backup, 3), ready)


EVERY_LINE = list(all_seat_queues())
EVERY_CASE = [(mine, line) for line in EVERY_LINE for mine in (None, GONE, *SEATS)]


def test_the_cases_cover_every_step_except_let_pass():
    assert len(EVERY_CASE) == 8 * 5 * 5 * 3 * 5
    assert {next_step(mine, line) for mine, line in EVERY_CASE} == set(Step) - {Step.YIELD_SEAT}


def test_a_worker_takes_a_seat_exactly_if_it_has_none():
    for mine, line in EVERY_CASE:
        assert (next_step(mine, line) is Step.CREATE_SEAT) == (mine not in line.seats)


# The precondition of each step. No epoch has two leaders, whatever part of the queue each worker sees.
ONLY_IF = {
    Step.LEAD: lambda mine, line: mine == line.seats[0] == line.epoch.primary_seat,
    Step.DROP_BACKUP: lambda mine, line: mine == line.seats[0] == line.epoch.primary_seat,
    Step.RECORD_BACKUP: lambda mine, line: (
        mine == line.seats[0] == line.epoch.primary_seat
        and len(line.seats) > 1
        and line.next_ready_for == line.epoch.number
        and line.epoch.backup_seat is None
    ),
    Step.JOIN: lambda mine, line: (
        mine == line.seats[1] and line.epoch.backup_seat is None and line.epoch.primary_seat == line.seats[0]
    ),
    Step.BACK_UP: lambda mine, line: mine == line.epoch.backup_seat,
}


@pytest.mark.parametrize("step", ONLY_IF, ids=lambda step: step.name)
def test_a_step_is_taken_only_when_its_precondition_holds(step):
    taken = [(mine, line) for mine, line in EVERY_CASE if next_step(mine, line) is step]
    assert all(ONLY_IF[step](mine, line) for mine, line in taken)


def test_the_first_in_line_raises_the_epoch_exactly_if_it_names_another():
    for mine, line in EVERY_CASE:
        expected = bool(line.seats) and mine == line.seats[0] and line.epoch.primary_seat != mine
        assert (next_step(mine, line) is Step.BEGIN_EPOCH) == expected


def test_a_backup_that_is_not_second_in_line_is_dropped_first():
    for mine, line in EVERY_CASE:
        if line.seats and mine == line.seats[0] == line.epoch.primary_seat and line.epoch.backup_seat:
            following = line.seats[1] if len(line.seats) > 1 else None
            dropped = next_step(mine, line) is Step.DROP_BACKUP
            assert dropped == (line.epoch.backup_seat != following)


@pytest.mark.parametrize("length", [1, 2, 3])
def test_any_start_converges_to_a_primary_and_a_backup(length):
    """Apply the rules repeatedly until no worker has anything left to change."""
    for start in EVERY_LINE:
        if len(start.seats) != length:
            continue
        seats, epoch, ready = start.seats, start.epoch, None
        for _ in range(10):
            line = ElectionSnapshot(seats, epoch, ready)
            steps = [next_step(mine, line) for mine in seats]
            if steps[0] is Step.BEGIN_EPOCH:
                epoch = epoch.led_by("p", seats[0])
            elif steps[0] is Step.DROP_BACKUP:
                epoch = epoch.backed_up_by(None, None)
            elif steps[0] is Step.RECORD_BACKUP:
                epoch = epoch.backed_up_by("q", seats[1])
            elif Step.JOIN in steps:
                ready = epoch.number
        assert steps == [Step.LEAD, Step.BACK_UP, Step.STAND_BY][:length]


class ElectionModel:
    """A model in which workers join one at a time and follow the rules until nothing changes.

    A worker that doesn't name its machine runs release 11.0 or earlier, and ignores the others' machines.
    """

    def __init__(self):
        self.seats, self.epoch, self.said, self.swaps = (), NO_EPOCH, {}, 0
        self._numbers = count(1)

    def sit_down(self, machine):
        self.seats += (f"w~0{machine_hash(machine)}~{next(self._numbers):010}",)

    def step(self, mine):
        """Take this seat's next step, and return whether anything changed."""
        seats = self.seats
        place = backup_position(seats) if machine_of(mine) and len(seats) > 1 else 1
        line = ElectionSnapshot(seats, self.epoch, self.said.get((*seats, None)[place]))
        if machine_of(mine):
            step = next_step(mine, line)
        else:
            bare = {seat: f"w~0~{seat[-10:]}" for seat in seats}
            held = {role: bare.get(getattr(self.epoch, role)) for role in ("primary_seat", "backup_seat")}
            old = ElectionSnapshot(tuple(bare.values()), replace(self.epoch, **held), line.next_ready_for)
            step = next_step(bare[mine], old)
        before = self.seats, self.epoch, dict(self.said)
        if step is Step.BEGIN_EPOCH:
            self.epoch = self.epoch.led_by("w", mine)
        elif step in (Step.DROP_BACKUP, Step.RECORD_BACKUP):
            seat = seats[1] if step is Step.RECORD_BACKUP else None
            self.epoch = self.epoch.backed_up_by(seat and "w", seat)
        elif step is Step.JOIN:
            assert seats.index(mine) == 1 or "" not in map(machine_of, seats[: place + 1]), (
                "copied for nothing"
            )
            self.said[mine] = self.epoch.number
        elif step is Step.YIELD_SEAT:
            if mine == self.epoch.backup_seat:
                self.swaps += 1
                assert line.next_ready_for == self.epoch.number, "no copy goes before there is another"
            again = f"{mine[:-10]}{next(self._numbers):010}"
            self.seats = (*(seat for seat in seats if seat != mine), again)
        return (self.seats, self.epoch, self.said) != before

    def settle(self, order):
        for _ in range(60):
            if not any(self.step(mine) for mine in order(self.seats) if mine in self.seats):
                return
        pytest.fail("they change places for ever")


@pytest.mark.parametrize("order", [tuple, reversed])
def test_primary_and_backup_are_on_different_machines_if_possible(order):
    for machines in product(("m1", "m2", ""), repeat=5):
        model = ElectionModel()
        for machine in machines:
            model.sit_down(machine)
            model.settle(order)
            first, *others = model.seats
            assert (model.epoch.primary_seat, model.epoch.backup_seat) == (first, (*others, None)[0])
        assert model.swaps <= 1
        if "" not in machines and len(set(machines)) == 2:
            assert machine_of(model.epoch.primary_seat) != machine_of(model.epoch.backup_seat)


def test_seats_sort_by_sequence_number_and_name_their_holder():
    assert sorted_seats(["b~ff~0000000002", "z~00~0000000001", "a~aa~0000000010"]) == (
        "z~00~0000000001",
        "b~ff~0000000002",
        "a~aa~0000000010",
    )
    assert holder("with.dots_and-more~1f2e3d~0000000007") == "with.dots_and-more"
