"""When the page's parts look, and at what. No server: a watch is called as kazoo calls it."""

import logging
import time
from contextlib import ExitStack
from types import SimpleNamespace

import eventlet
import pytest

from app.consistency.engine.fencing import NO_EPOCH
from app.web import feeds, task_grid
from app.web.chronicle import Chronicle
from app.web.logs import Tail
from app.web.stream import Stream
from app.web.trail import Trail
from app.zookeeper import client as zk
from app.zookeeper.reconcile import PacedWatcher
from tests.conftest import eventually


class _Client:
    """As much of kazoo's as a watcher needs."""

    connected = True

    def add_listener(self, listener): ...

    def remove_listener(self, listener): ...


class Looking(PacedWatcher):
    """Knows what it has looked at. ``trouble`` ends a look, by its number."""

    def __init__(self, trouble):
        super().__init__(_Client(), "a test's watcher", print, 0.0)
        self.looks = []
        self._trouble = trouble

    def _look(self, paths):
        self.looks.append(paths)
        if len(self.looks) in self._trouble:
            raise self._trouble[len(self.looks)]

    def after(self, *changed):
        """The looks, once these have changed at the same moment, and something was looked at since."""
        before = len(self.looks)
        for path in changed:
            self.changed(SimpleNamespace(path=path))
        eventually(lambda: len(self.looks) > before)
        return self.looks


@pytest.fixture
def looking():
    with ExitStack() as closing:

        def started(trouble=None):
            made = Looking(trouble or {})
            made.start()
            closing.callback(made.stop)
            eventually(lambda: made.looks)
            return made

        yield started


def test_what_has_changed_is_looked_at_and_at_first_all_of_it(looking):
    assert looking().after("/a", "/b") == [set(), {"/a", "/b"}]


def test_when_a_lost_connection_has_taken_the_watches_all_of_it_is_looked_at(looking):
    assert looking().after("/a", None) == [set(), set()]


def test_after_a_look_that_nobody_answered_all_of_it_is_looked_at(looking):
    one = looking({2: zk.NO_REPLY[0]()})

    one.after("/a")

    assert one.after("/b")[:3] == [set(), {"/a"}, set()]


def test_looks_at_the_locks_leave_the_job_most_of_the_time(monkeypatch):
    looks = []

    def look(*_):
        began = time.monotonic()
        eventlet.sleep(0.02)
        looks.append((began, time.monotonic()))
        raise zk.NO_REPLY[0]

    monkeypatch.setattr(zk, "get_all", look)
    monkeypatch.setattr(task_grid, "_QUIET_S", 0.001)
    grid = task_grid.TaskGrid(SimpleNamespace(there=bool, tell=print), None)
    told = SimpleNamespace(id="a-job", finished={"map": []}, total=500, result=None)

    eventually(lambda: grid.take(told) or len(looks) > 1)
    grid._jobs["a-job"].running = False  # no look follows the test

    (began, ended), (again, _), *_ = looks
    assert again - ended > 5 * (ended - began)


def test_an_upload_that_was_stored_before_is_told_as_known(tmp_path):
    trail = Trail(Stream(), lambda: NO_EPOCH, None, Chronicle(tmp_path / "page.json", print))

    trail.take("primary has it on disk", "a-job")
    trail.take("known as committed", "a-job")

    assert list(trail.view()["ms"]) == ["copied", "known"]


def test_a_level_that_is_no_word_does_not_reach_the_page():
    assert feeds._line(b'{"n": 1, "at": 1, "level": ["anything", "at any length"]}')["level"] == "INFO"


def test_a_line_whose_words_do_not_fit_is_no_error_of_whoever_wrote_it(capsys):
    tail = Tail()
    arguments = ("one too many",)

    tail.emit(logging.LogRecord("a job", logging.INFO, "job.py", 1, "no place for it", arguments, None))

    assert tail.since(0) == []
    assert "not all arguments converted" in capsys.readouterr().err
