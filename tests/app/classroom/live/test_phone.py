"""These tests check that a phone says "counted" only for a vote that the master has in the current round."""

import pytest

from app.lesson.questions import LESSON
from tests.app.classroom.live.test_one_lesson import runs

pytestmark = pytest.mark.slow


@pytest.fixture
def phone(tab, tab_of):
    """A phone at the second question, which has no votes yet."""
    runs(tab)
    with tab.page.expect_response("**/lesson"):
        tab.press("#lesson-next")
    phone = tab_of(f"{tab.url}/vote", blank=True, viewport={"width": 390, "height": 844})
    phone.page.goto(phone.url)
    phone.says("#said", "Choose one")
    yield phone
    assert not phone.errors


def test_a_vote_still_counts_when_the_lesson_leaves_the_step_and_returns(tab, phone):
    question = phone.page.text_content("#ask")
    phone.press("#answers button:nth-child(3)")
    phone.says("#said", "C is counted")
    for button in ("#lesson-next", "#lesson-back"):
        with tab.page.expect_response("**/lesson"):
            tab.press(button)
    phone.says("#ask", question)
    phone.says("#said", "C is counted")


def test_a_vote_that_never_arrived_is_not_counted_after_a_reload(phone):
    phone.page.route("**/vote?*", lambda route: route.abort())
    phone.press("#answers button")
    phone.says("#said", "Sending")
    phone.page.reload()
    phone.says("#said", "Choose one")


def test_the_explanation_shows_the_counts_and_tells_the_phone_the_right_answer(tab, phone):
    with tab.page.expect_response("**/lesson"):
        tab.press("#lesson-back")
    phone.says("#ask", LESSON[0]["ask"])
    phone.press("#answers button:nth-child(2)")
    phone.says("#said", "B is counted")
    tab.press("#lesson-do")
    tab.says("#lesson-do", "Why?")
    tab.press("#lesson-do")
    tab.says("#answers .right .bar", "1")
    assert tab.page.is_visible("#answers .right .bar")
    phone.says("#said", "The right answer is B", "You chose B")


def test_a_phone_without_storage_can_vote(phone):
    for name in ("localStorage", "sessionStorage"):
        phone.page.add_init_script(f"Object.defineProperty(window, '{name}', {{get() {{ throw Error() }}}})")
    phone.page.reload()
    phone.press("#answers button")
    phone.says("#said", "A is counted")
