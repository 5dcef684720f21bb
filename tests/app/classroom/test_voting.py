"""These tests check the lesson's questions and the votes on them."""

import os
from dataclasses import replace

import pytest

from app.classroom.voting import Ballot
from app.lesson.questions import read_questions
from app.web.error_responses import BadRequest
from tests.commands import ROOT, python

ADA, BOB = "a" * 16, "b" * 16
FILES = ("app/lesson/steps_and_questions.toml", "docs/examples/commit/questions.toml")
QUESTIONS = {name: question for file in FILES for name, question in read_questions(ROOT / file).items()}


def test_each_voter_has_one_vote_and_round_two_keeps_the_first_counts():
    ballot = Ballot(0).with_vote(ADA, 0).with_vote(BOB, 1).with_vote(ADA, 1)
    assert ballot.counts == [0, 2, 0, 0]

    again = replace(ballot, shown=True).again()

    assert (again.counts, again.first, again.id) == ([0, 0, 0, 0], [0, 2, 0, 0], "0.2")


@pytest.mark.parametrize(("voter", "answer"), [(ADA, 4), (ADA, -1), ("<b>", 0), ("", 0)])
def test_an_invalid_voter_or_answer_is_refused(voter, answer):
    with pytest.raises(BadRequest):
        Ballot(0).with_vote(voter, answer)


@pytest.mark.parametrize("scene", QUESTIONS.values(), ids=list(QUESTIONS))
def test_each_question_has_one_right_answer_that_is_not_much_longer(scene):
    assert 3 <= len(scene["answers"]) <= 4
    right = [answer for answer, *unless in scene["answers"] if not unless]
    assert len(right) == 1
    assert len(right[0]) < 1.2 * max(
        len(answer) for answer, unless in filter(lambda choice: choice[1:], scene["answers"])
    )


def test_a_custom_question_file_is_loaded_and_validated(tmp_path):
    scene = '[lease]\nask = "Who has it?"\nanswers = [["Ada"], ["Bob", "True if it ran out."]]\n'
    (tmp_path / "questions.toml").write_text(f'{scene}why = "It lasts."\n', encoding="utf-8")
    printed = python("-m", "app.lesson.questions", cwd=tmp_path, env={**os.environ, "PYTHONPATH": str(ROOT)})
    assert "Who has it?" in printed.stdout
    (tmp_path / "questions.toml").write_text(scene, encoding="utf-8")
    refused = python("-m", "app.lesson.questions", cwd=tmp_path, env={**os.environ, "PYTHONPATH": str(ROOT)})
    assert refused.returncode == 2
    assert refused.stderr.endswith("questions.toml: [lease] has no why\n")
