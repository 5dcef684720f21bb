"""These tests check the feedback on a student's answers, and the score at the end of the lesson."""

import pytest

from app.lesson.questions import LESSON
from tests.app.classroom.live.test_lesson import done_whole
from tests.app.classroom.live.test_one_lesson import runs

pytestmark = pytest.mark.slow


def answer(tab, step, *, correctly):
    """Choose the right answer or a wrong answer of a step, counted from 0. Return the answer's texts."""
    answers = LESSON[step]["answers"]
    index = next(index for index, texts in enumerate(answers) if (len(texts) == 1) == correctly)
    tab.press(f"#answers button:nth-child({index + 1})")
    return answers[index]


def go(tab, button):
    """Move to another step, and wait until the master has recorded it."""
    with tab.page.expect_response("**/lesson"):
        tab.press(button)


@pytest.fixture
def student(tab):
    """A page at the second step. Moving there discards any votes that an earlier test has left."""
    runs(tab)
    go(tab, "#lesson-next")
    return tab


def test_a_wrong_answer_is_explained_at_once_and_cannot_be_changed(student):
    _, explanation = answer(student, 1, correctly=False)

    student.says("#feedback.wrong", explanation)
    assert student.page.locator("#answers .right").count() == 1
    assert not student.page.locator("#answers button:enabled").count()


def test_the_right_answer_stays_hidden_while_a_class_votes(student, cluster):
    vote = {"ballot": "1.1", "voter": "a" * 16, "answer": 0}
    assert cluster.http.post(f"{cluster.master_url()}/vote", params=vote).status_code == 200
    student.page.wait_for_selector("#votes-show")

    answer(student, 1, correctly=False)

    student.page.wait_for_selector("#answers [aria-checked=true]")
    assert not student.page.locator("#answers .right, #answers .wrong").count()
    assert not student.page.text_content("#feedback")


def test_the_last_step_ends_with_a_score_and_can_start_the_lesson_again(student):
    answer(student, 1, correctly=True)
    go(student, "#lesson-next")
    answer(student, 2, correctly=False)
    for _ in LESSON[3:]:
        go(student, "#lesson-next")
    done_whole(student)
    student.press("#lesson-do")

    student.says("#score", f"1 of {len(LESSON)}")
    outcomes = student.page.eval_on_selector_all("#taken li", "all => all.map((row) => row.className)")
    assert outcomes == ["skipped", "right", "wrong", *["skipped"] * len(LESSON[3:])]
    student.press("#lesson-restart")
    assert student.page.evaluate("sessionStorage['lesson answers']"), "one click erases nothing"
    go(student, "#restart-confirm")
    go(student, "#lesson-next")
    assert not student.page.locator("#answers [aria-checked=true]").count()
