"""These tests check how the master tracks which page controls the lesson."""

from contextlib import closing

import eventlet
import pytest

from app.classroom import lesson_position
from app.web.error_responses import BadRequest
from app.web.what_happened_log import EventLog

PLACE = {"step": 4, "clicks": 1}


def test_a_silent_page_loses_its_lease_and_listeners_are_notified(tmp_path, monkeypatch):
    monkeypatch.setattr(lesson_position, "LEASE_S", 0.05)
    updates = eventlet.queue.Queue()
    current = lesson_position.Lesson(
        EventLog(tmp_path / "page.json", print), lambda: updates.put(current.view["held"])
    )
    current.move({"page": "0123abcd", **PLACE})
    with pytest.raises(BadRequest, match="another page"):
        current.move({"page": "4567cdef", **PLACE})
    assert updates.get(timeout=10)

    assert not updates.get(timeout=10)

    assert current.view == {"page": "0123abcd", "held": False, "asking": True, "unfinished": False, **PLACE}
    current.move({"page": "4567cdef", **PLACE})
    current.close()


@pytest.fixture
def lesson(tmp_path):
    with closing(lesson_position.Lesson(EventLog(tmp_path / "page.json", print), lambda: None)) as lesson:
        yield lesson


@pytest.mark.parametrize(("how", "is_asking"), [("away", True), ("leave", False)])
def test_only_closing_the_lesson_withdraws_its_question(lesson, how, is_asking):
    position = lesson.move({"page": "0123abcd", **PLACE, how: True})
    assert (position["held"], position["asking"]) == (False, is_asking)


def test_a_renewal_does_not_undo_the_move_of_a_page_that_has_left_since(lesson):
    lesson.move({"page": "4567cdef", **PLACE, "away": True})
    with pytest.raises(BadRequest, match="another page"):
        lesson.move({"page": "0123abcd", "step": 0, "clicks": 0, "renew": True})


def test_a_page_that_takes_control_learns_of_an_action_that_has_just_begun(lesson):
    lesson.move({"page": "4567cdef", **PLACE, "unfinished": True})
    assert lesson.move({"page": "0123abcd", **PLACE, "take": True})["unfinished"]
