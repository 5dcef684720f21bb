"""These tests check that the page's register history survives its master and is checked as it grows."""

import pytest

from app.classroom.round_history import MAX_OPERATIONS, Round, RoundHistory
from app.consistency.engine.versions import Version, Versioned
from app.errors import InDoubt
from app.web.error_responses import BadRequest
from app.web.write_fence import WriteFence


def opened(file):
    """Return the history that a new master reads from the file."""
    fence = WriteFence(file.parent, lambda: True)
    fence.hold()
    return RoundHistory(file, fence)


def held(value):
    return Versioned(Version(1, ""), value.encode())


def write(ledger, value):
    ledger.record("page", "write", "full", value, lambda: held(value))


def read(ledger, value):
    ledger.record("page", "read", "full", None, lambda: held(value))


def test_the_next_master_checks_the_former_masters_history(tmp_path):
    former = opened(tmp_path / "round")
    write(former, "a-1")
    write(former, "b-2")

    following = opened(tmp_path / "round")

    assert following.judge()["full"].sentence == "no violation so far: 2 operations, 0 faults"
    assert following.last_number == 2
    read(following, "a-1")
    assert following.judge()["full"].outcome == "violated"
    assert opened(tmp_path / "round").judge()["full"].outcome == "violated"


def test_a_write_interrupted_by_the_masters_crash_may_be_read(tmp_path):
    dying = opened(tmp_path / "round")

    def die():
        (tmp_path / "copy").write_bytes((tmp_path / "round").read_bytes())  # as the disk is at this moment
        return held("a-1")

    dying.record("page", "write", "full", "a-1", die)
    following = opened(tmp_path / "copy")

    read(following, "a-1")

    assert following.judge()["full"].outcome == "held"


def test_a_write_in_doubt_is_recorded_as_unknown_and_raises(tmp_path):
    ledger = opened(tmp_path / "round")

    def in_doubt():
        raise InDoubt("nobody knows")

    with pytest.raises(InDoubt):
        ledger.record("page", "write", "full", "a-1", in_doubt)

    assert [operation.outcome for operation in ledger.history("full").operations] == ["unknown"]


def test_a_torn_line_loses_only_that_line(tmp_path):
    write(opened(tmp_path / "round"), "a-1")
    with (tmp_path / "round").open("a", encoding="utf-8") as file:
        file.write('{"process": "pa')

    assert len(opened(tmp_path / "round").history("full").operations) == 1


def test_a_long_history_stays_bounded_in_memory_and_on_disk(tmp_path):
    ledger = opened(tmp_path / "round")
    for number in range(6 * MAX_OPERATIONS):
        write(ledger, f"a-{number}")
        if number % 500 == 0:
            ledger.judge()

    assert ledger.judge()["full"].sentence.startswith(f"no violation so far: {6 * MAX_OPERATIONS} op")
    assert len(ledger.history("full").operations) <= 2 * MAX_OPERATIONS
    assert len((tmp_path / "round").read_text(encoding="utf-8").splitlines()) < 13_000


def test_the_latest_round_is_found_by_file_and_new_quorums_start_the_next(tmp_path):
    assert Round.latest(tmp_path) == Round(1, 3, 3)
    following = Round(9).next({"w": 2, "r": 2})
    for round_ in (Round(9), following):
        (tmp_path / round_.file).touch()
    (tmp_path / "round-99-w7-r7.jsonl").touch()

    assert Round.latest(tmp_path) == following == Round(10, 2, 2)
    for quorums in ({}, {"w": 0, "r": 3}, {"w": 3, "r": 6}, {"w": True, "r": 3}, {"w": "3", "r": 3}):
        with pytest.raises(BadRequest):
            following.next(quorums)


def test_a_former_master_changes_nothing_in_its_successors_history(tmp_path, monkeypatch):
    former = opened(tmp_path / "round")
    write(former, "a-1")
    write(opened(tmp_path / "round"), "b-2")
    saved = (tmp_path / "round").read_text()
    monkeypatch.setattr("app.classroom.round_history._MAX_LINES", 0)

    write(former, "c-2")
    former.judge()

    assert (tmp_path / "round").read_text() == saved


def test_a_round_clears_away_only_earlier_rounds():
    earlier = [Round(1).file, Round(1).object_of("notes")]
    others = [Round(2).file, Round(3).file, Round(3).object_of("full"), "classroom_mine", "round-1.txt"]

    assert list(filter(Round(2).follows, earlier + others)) == earlier
