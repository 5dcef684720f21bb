"""These tests check that a vote belongs to one round, and that rounds survive a new master or release."""

from types import SimpleNamespace

import eventlet
import pytest
from eventlet.event import Event
from flask import Flask

from app.classroom.lesson_position import Lesson
from app.classroom.routes import Classroom
from app.classroom.voting import Ballot, Voting
from app.lesson.questions import LESSON
from app.web.error_responses import BadRequest

VOTER = "a" * 16


def event_log_with(**kept):
    """Return a fake event log that has these stored entries."""
    return SimpleNamespace(kept=kept, save=lambda **_: None, settle=lambda: True)


@pytest.fixture
def position():
    return {"page": "0123abcd", "held": True, "asking": True, "step": 0, "clicks": 0}


@pytest.fixture
def voting(position):
    return Voting(event_log_with(), lambda: position, lambda: None)


def test_a_vote_for_an_earlier_visit_to_the_same_step_is_refused(voting, position):
    token = voting.asked["token"]
    for position["step"] in (1, 0):
        voting.lesson_moved()
    with pytest.raises(BadRequest):
        voting.vote("0.1", VOTER, "2", token)
    assert voting.view["chosen"] == 0


def test_a_return_to_the_step_that_was_left_finds_its_closed_round(voting, position):
    voting.vote("0.1", VOTER, "1")
    voting.advance("show")
    for position["step"] in (1, 2, 1, 0):
        voting.lesson_moved()
    assert (voting.view["chosen"], voting.asked["open"]) == (1, False)


def test_a_connected_phone_shows_that_a_class_votes(voting):
    assert not voting.view["has_phones"]
    voting.follow(lambda: False)
    assert voting.view["has_phones"]


def test_a_delayed_request_does_not_replace_a_later_choice(voting):
    voting.vote("0.1", VOTER, "1", sequence="8")
    assert voting.vote("0.1", VOTER, "2", sequence="7")["answer"] == 1


@pytest.mark.parametrize("sequence", ["-1", "1.5", "x", "9" * 17])
def test_an_invalid_sequence_is_refused(voting, sequence):
    with pytest.raises(BadRequest):
        voting.vote("0.1", VOTER, "1", sequence=sequence)


def test_counts_that_were_never_shown_do_not_appear_in_the_next_round():
    assert not Ballot().with_vote(VOTER, 1).again().first


def test_phones_learn_the_right_answer_only_with_the_explanation(voting, position):
    position["clicks"] = len(LESSON[0]["do"])
    assert voting.asked["right"] is None
    position["clicks"] += 1
    assert len(LESSON[0]["answers"][voting.asked["right"]]) == 1


def test_voting_stays_closed_when_a_step_is_repeated(voting, position):
    for position["clicks"] in (1, 0):
        voting.lesson_moved()
    assert not voting.asked["open"]
    voting.advance("again")
    assert voting.asked["open"]


def test_a_delayed_request_does_not_close_the_next_question(voting):
    with pytest.raises(BadRequest, match="another step"):
        voting.advance("show", step=1)
    assert voting.asked["open"]


def test_a_lesson_stored_by_release_18_6_goes_on_with_its_votes():
    position = {"page": "0123abcd", "held": True, "step": 1, "clicks": 0}
    ballot = {"step": 1, "round": 1, "votes": {VOTER: 3}, "shown": False, "first": [], "token": "t"}
    event_log = event_log_with(lesson=position, ballot=ballot | {"sequences": {VOTER: 7}})
    lesson = Lesson(event_log, lambda: None)
    lesson.close()
    voting = Voting(event_log, lambda: lesson.view, lambda: None)
    voting.vote("1.1", "b" * 16, "3", "t")
    assert voting.view["chosen"] == 2


def test_a_ballot_stored_by_release_12_0_keeps_its_votes(position):
    stored = {"step": 0, "round": 2, "votes": {VOTER: 3}, "shown": False, "first": [1, 0, 0, 0]}
    voting = Voting(event_log_with(ballot=stored), lambda: position, lambda: None)
    voting.vote("0.2", "b" * 16, "3")
    voting.advance("show")
    assert voting.view.items() >= {"round": 2, "chosen": 2}.items()
    assert (voting.view["counts"], voting.view["first"]) == ([0, 0, 0, 2], [1, 0, 0, 0])


@pytest.mark.parametrize("damage", [{"step": len(LESSON)}, {"step": -1}, {"step": "1"}, {"clicks": 99}])
def test_a_stored_position_that_this_lesson_lacks_restarts_the_lesson(position, damage):
    event_log = event_log_with(lesson=position | damage, ballot={"step": len(LESSON), "shown": True})
    lesson = Lesson(event_log, lambda: None)
    lesson.close()
    assert (lesson.view["step"], lesson.view["clicks"]) == (0, 0)
    assert Voting(event_log, lambda: lesson.view, lambda: None).view["counts"] is None


def test_only_one_demo_runs_at_a_time(position):
    finished = Event()
    room = Classroom.__new__(Classroom)  # the constructor opens sockets
    room._demo_is_running, room._require_term = False, lambda: None
    room._lesson = SimpleNamespace(view=position, play=lambda: finished.wait(30))

    def play():
        with Flask(__name__).test_request_context(method="POST", json={"page": position["page"]}):
            return room.run_lesson_demo().json

    first = eventlet.spawn(play)
    eventlet.sleep(0)
    with pytest.raises(BadRequest, match="already running"):
        play()
    finished.send("output")
    assert first.wait() == play() == {"text": "output"}
