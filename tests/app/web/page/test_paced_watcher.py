"""These tests check when the page's watchers read from ZooKeeper, and which paths they read.

No server runs: the tests call the watch callback as kazoo would. An empty set of paths means "read
everything". The last tests cover the ACK trail and log lines.
"""

import logging
import time
from contextlib import ExitStack
from types import SimpleNamespace

import eventlet
import pytest

from app.consistency.engine.fencing import NO_EPOCH
from app.web import cluster_logs, task_progress
from app.web.own_log_stream import LogTail
from app.web.server_sent_events import EventStream
from app.web.upload_ack_steps import UploadTrace
from app.web.what_happened_log import EventLog
from app.zookeeper import client as zk
from app.zookeeper.reconcile import PacedWatcher
from tests.conftest import eventually


class _Client:
    """The part of kazoo's client that a watcher needs."""

    connected = True

    def add_listener(self, listener): ...

    def remove_listener(self, listener): ...


class RecordingWatcher(PacedWatcher):
    """A watcher that records the paths of each read.

    ``trouble`` maps the number of a read, counted from 1, to the exception that the read raises.
    """

    def __init__(self, trouble):
        super().__init__(_Client(), "a test's watcher", print, 0.0)
        self.looks = []
        self._trouble = trouble

    def _refresh(self, paths):
        self.looks.append(paths)
        if len(self.looks) in self._trouble:
            raise self._trouble[len(self.looks)]

    def after(self, *changed):
        """Report these paths as changed at once, wait for the next read, and return all reads so far."""
        before = len(self.looks)
        for path in changed:
            self.changed(SimpleNamespace(path=path))
        eventually(lambda: len(self.looks) > before)
        return self.looks


@pytest.fixture
def start_watcher():
    """A function that starts a ``RecordingWatcher`` and waits for its first read."""
    with ExitStack() as closing:

        def started(trouble=None):
            watcher = RecordingWatcher(trouble or {})
            watcher.start()
            closing.callback(watcher.stop)
            eventually(lambda: watcher.looks)
            return watcher

        yield started


def test_watcher_reads_everything_first_and_then_only_changed_paths(start_watcher):
    assert start_watcher().after("/a", "/b") == [set(), {"/a", "/b"}]


def test_watcher_reads_everything_after_a_lost_connection(start_watcher):
    assert start_watcher().after("/a", None) == [set(), set()]


def test_watcher_reads_everything_after_an_unanswered_read(start_watcher):
    watcher = start_watcher({2: zk.NO_REPLY[0]()})

    watcher.after("/a")

    assert watcher.after("/b")[:3] == [set(), {"/a"}, set()]


def test_task_grid_pauses_much_longer_than_it_reads_locks(monkeypatch):
    looks = []

    def look(*_):
        began = time.monotonic()
        eventlet.sleep(0.02)
        looks.append((began, time.monotonic()))
        raise zk.NO_REPLY[0]

    monkeypatch.setattr(zk, "get_all", look)
    monkeypatch.setattr(task_progress, "_QUIET_S", 0.001)
    grid = task_progress.TaskGrid(SimpleNamespace(there=bool, publish=print), None)
    progress = SimpleNamespace(id="a-job", finished={"map": []}, total=500, result=None)

    eventually(lambda: grid.take(progress) or len(looks) > 1)
    grid._jobs["a-job"].running = False  # stop the polling before the test ends

    (began, ended), (again, _), *_ = looks
    assert again - ended > 5 * (ended - began)


def test_trail_shows_a_repeated_upload_as_known(tmp_path):
    trail = UploadTrace(EventStream(), lambda: NO_EPOCH, None, EventLog(tmp_path / "page.json", print))

    trail.take("primary has it on disk", "a-job")
    trail.take("known as committed", "a-job")

    assert list(trail.view()["ms"]) == ["copied", "known"]


def test_log_level_that_is_not_a_string_becomes_info():
    assert (
        cluster_logs._parse_line(b'{"n": 1, "at": 1, "level": ["anything", "at any length"]}')["level"]
        == "INFO"
    )


def test_log_format_error_does_not_raise_in_the_caller(capsys):
    tail = LogTail()
    arguments = ("one too many",)

    tail.emit(logging.LogRecord("a job", logging.INFO, "job.py", 1, "no place for it", arguments, None))

    assert tail.since(0) == []
    assert "not all arguments converted" in capsys.readouterr().err
