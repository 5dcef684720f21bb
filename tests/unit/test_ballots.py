"""Votes on the lesson's questions, and the questions themselves."""

import os
from dataclasses import replace

import pytest

from app.classroom.ballot import Ballot
from app.demo.questions import SCENES
from app.web.answers import BadRequest
from tests.commands import ROOT, python

ADA, BOB = "a" * 16, "b" * 16


def test_everybody_has_one_vote_a_round_and_a_second_round_stands_beside_the_first():
    ballot = Ballot(0).with_vote(ADA, 0).with_vote(BOB, 1).with_vote(ADA, 1)
    assert ballot.counts == [0, 2, 0, 0]

    again = replace(ballot, shown=True).again()

    assert (again.counts, again.first, again.id) == ([0, 0, 0, 0], [0, 2, 0, 0], "0.2")


@pytest.mark.parametrize(("voter", "answer"), [(ADA, 4), (ADA, -1), ("<b>", 0), ("", 0)])
def test_a_vote_that_nobody_can_have_is_refused(voter, answer):
    with pytest.raises(BadRequest):
        Ballot(0).with_vote(voter, answer)


@pytest.mark.parametrize("scene", SCENES.values(), ids=list(SCENES))
def test_each_question_has_one_right_answer_that_its_length_does_not_give_away(scene):
    assert 3 <= len(scene["answers"]) <= 4
    right = [answer for answer, *unless in scene["answers"] if not unless]
    assert len(right) == 1
    assert len(right[0]) < 1.2 * max(
        len(answer) for answer, unless in filter(lambda one: one[1:], scene["answers"])
    )


def test_another_week_has_its_questions_in_a_file_of_its_own_and_a_wrong_one_is_told_in_a_line(tmp_path):
    scene = '[lease]\nask = "Who has it?"\nanswers = [["Ada"], ["Bob", "True if it ran out."]]\n'
    (tmp_path / "questions.toml").write_text(f'{scene}why = "It lasts."\n', encoding="utf-8")
    printed = python("-m", "app.demo.questions", cwd=tmp_path, env={**os.environ, "PYTHONPATH": str(ROOT)})
    assert "Who has it?" in printed.stdout
    (tmp_path / "questions.toml").write_text(scene, encoding="utf-8")
    refused = python("-m", "app.demo.questions", cwd=tmp_path, env={**os.environ, "PYTHONPATH": str(ROOT)})
    assert refused.returncode == 1
    assert refused.stderr.endswith("questions.toml: [lease] has no why\n")
