"""These tests check the times of the events on the page's strip, also across a change of master."""

from functools import partial
from pathlib import Path
from shutil import rmtree
from unittest.mock import MagicMock

import pytest

from app.checker.json_lines import read_history
from app.classroom import quorum_panel
from app.viewer.spans import spans as timeline
from app.web import what_happened_log as module
from app.web.what_happened_log import EventLog, now_ms


@pytest.fixture
def event_log(tmp_path):
    return EventLog(tmp_path / "page.json", lambda key: None)


def event_intervals(event_log, kind):
    """Return the pod, start and end of each event of this kind."""
    return [(event["pod"], event["at"], event["to"]) for event in event_log.view if event["kind"] == kind]


def test_a_leaders_term_ends_at_its_crash_not_at_the_next_election(event_log):
    now = now_ms()
    event_log.record_new_master("worker-1", 1, now - 60_000)
    event_log.record_new_master("worker-2", 2, now - 2_000)  # the crash is heard of later
    event_log.replace_ongoing("fault", {"worker-1": ("crash", "worker-1 has crashed", now - 9_000)})

    assert event_intervals(event_log, "leader") == [
        ("worker-1", now - 60_000, now - 9_000),
        ("worker-2", now - 2_000, None),
    ]


def test_only_a_fault_that_lasts_until_the_next_leader_ends_a_term(event_log, monkeypatch):
    began = now_ms()

    def at(seconds):
        monkeypatch.setattr(module, "now_ms", lambda: began + 1000 * seconds)
        return began + 1000 * seconds

    event_log.record_new_master("worker-1", 1, at(0))
    event_log.replace_ongoing("fault", {"worker-1": ("cut", "cut off", at(5))})
    at(10)
    event_log.replace_ongoing("fault", {})  # it has survived that
    event_log.replace_ongoing("fault", {"worker-1": ("crash", "crashed", at(95))})
    event_log.record_new_master("worker-2", 2, at(101))
    event_log.replace_ongoing("fault", {"worker-2": ("crash", "crashed", at(110))})

    assert event_intervals(event_log, "leader") == [
        ("worker-1", began, began + 95_000),
        ("worker-2", began + 101_000, None),
    ]

    event_log.record_new_master("worker-3", 3, at(300))  # nobody could lead for longer than the strip shows

    assert event_intervals(event_log, "leader") == [("worker-3", began + 300_000, None)]


def test_a_fault_ends_when_it_is_no_longer_reported(event_log):
    now = now_ms()
    event_log.replace_ongoing("gone", {"worker-1": ("gone", "gone", now - 9_000)})
    event_log.replace_ongoing("fault", {"worker-1": ("cut", "cut off", now - 9_500)})

    event_log.replace_ongoing("gone", {}, {"worker-1": now - 4_000})

    assert event_intervals(event_log, "gone") == [("worker-1", now - 9_000, now - 4_000)]
    assert event_intervals(event_log, "cut") == [("worker-1", now - 9_500, None)]


@pytest.fixture
def new_quorum_panel(event_log, tmp_path, monkeypatch):
    """Return a function that creates the quorum panel of a new master."""
    monkeypatch.setattr(
        quorum_panel, "ReplicaView", lambda *_: MagicMock(hosts={1: "worker-1", 3: "worker-3"})
    )
    return partial(quorum_panel.QuorumPanel, MagicMock(), None, tmp_path, MagicMock(), MagicMock(), event_log)


def test_a_fault_is_recorded_once_across_masters_and_ends_on_recovery(new_quorum_panel):
    crash, cut = {"worker-1": {"fault": "crash"}}, {"worker-3": {"fault": "cut"}}
    new_quorum_panel().apply_fault(crash | cut)
    new_quorum_panel().apply_fault(crash)
    new_quorum_panel().apply_fault({}, silent={"worker-1"})
    new_quorum_panel().apply_fault(crash)

    (panel := new_quorum_panel()).apply_fault({})

    faults = read_history(panel.history().splitlines()).faults
    assert " ".join(fault.op + fault.value[6:] for fault in faults) == "crash-1 cut-3 heal-3 restart-1"
    assert all(fault.to_ns for fault in timeline(faults))


def test_a_round_without_writes_is_passed_to_the_next_master(new_quorum_panel, tmp_path, monkeypatch):
    monkeypatch.setattr(quorum_panel, "_LATE_S", 10**6)  # no ZooKeeper here to delete old rounds from
    new_quorum_panel().turn({"w": 2, "r": 2})

    assert quorum_panel.Round.latest(tmp_path) == quorum_panel.Round(2, 2, 2), (
        "older rounds' replicas would be its own"
    )


def test_a_path_cut_by_a_former_master_is_healed_under_the_next(event_log, new_quorum_panel):
    new_quorum_panel()._partition([3])
    assert [(pod, to) for pod, _, to in event_intervals(event_log, "path cut")] == [("worker-3", None)]

    new_quorum_panel().apply_fault({})

    ((_, began, ended),) = event_intervals(event_log, "path cut")
    assert began <= ended


def test_the_next_master_shows_only_the_last_two_minutes(event_log, tmp_path, monkeypatch):
    now = now_ms()
    event_log.note("old", "upload", "long ago", now - 121_000)
    event_log.note("new", "upload", "just now", now - 100_000)
    event_log.kept["trail"] = {"job": "a"}
    event_log._save()

    following = EventLog(tmp_path / "page.json", lambda key: None)

    assert [event["words"] for event in following.view] == ["just now"]
    assert following.kept["trail"] == {"job": "a"}
    monkeypatch.setattr(module, "now_ms", lambda: now + 30_000)
    assert following.view == []


def test_a_torn_file_gives_an_empty_event_log(tmp_path):
    (tmp_path / "page.json").write_text('{"events": {', encoding="utf-8")
    assert EventLog(tmp_path / "page.json", lambda key: None).view == []


class Terms:
    """Opens the event log for one master after another."""

    def __init__(self, folder):
        self.file, self.epoch = folder / "page.json", 0

    def begin(self):
        self.epoch = epoch = self.epoch + 1
        return EventLog(self.file, print, lambda: self.epoch == epoch)

    def save(self, event_log, step):
        event_log.kept["step"] = step
        event_log.save(at_once=True)


def test_a_former_master_saves_nothing(tmp_path):
    terms = Terms(tmp_path)
    former = terms.begin()
    terms.save(terms.begin(), 4)

    former.kept["step"] = 1

    assert not former.settle()
    assert terms.begin().kept["step"] == 4


def test_a_master_that_is_paused_just_before_its_rename_saves_nothing(tmp_path, monkeypatch):
    terms = Terms(tmp_path)
    former, rename = terms.begin(), Path.replace

    def pause_and_rename(part, file):
        monkeypatch.setattr(Path, "replace", rename)
        terms.save(terms.begin(), 4)
        rename(part, file)

    monkeypatch.setattr(module.tpool, "execute", lambda call, *given, **named: call(*given, **named))
    monkeypatch.setattr(Path, "replace", pause_and_rename)
    terms.save(former, 1)

    assert terms.begin().kept["step"] == 4


def test_a_former_master_that_opens_the_log_late_does_not_stop_its_successor(tmp_path):
    answers = [True]  # the successor is then cut off from ZooKeeper
    successor = EventLog(tmp_path / "page.json", print, lambda: bool(answers and answers.pop()))

    late = EventLog(tmp_path / "page.json", print, lambda: False)

    assert (late.settle(), successor.settle()) == (False, True)


def test_the_master_saves_again_after_the_volume_was_emptied(event_log, tmp_path):
    rmtree(tmp_path)

    assert event_log.settle()
