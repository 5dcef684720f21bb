"""These tests check that the lesson's step and votes outlive a duplicated, hidden or reloaded tab."""

import json

import pytest

from app.lesson.questions import LESSON
from tests.app.classroom.live.conftest import PAGE
from tests.app.classroom.live.test_feedback import go
from tests.app.classroom.live.test_lesson import come_to, did, done_whole, phase
from tests.app.classroom.live.test_one_lesson import runs
from tests.app.web.page.conftest import Tab

pytestmark = pytest.mark.slow

# Runs the timers of a hidden tab at once, so that the page gives its event stream back unless it needs it.
# A hidden tab also gets no animation frames.
HIDE = """() => {
    const later = setTimeout;
    Object.defineProperty(document, "hidden", { value: true });
    window.setTimeout = (act) => act();
    document.dispatchEvent(new Event("visibilitychange"));
    window.setTimeout = later;
    window.requestAnimationFrame = () => {};
}"""


def vote(cluster, ballot="1.1", voter="a"):
    """Send a vote for the first answer, and return the response's status."""
    fields = {"ballot": ballot, "voter": voter * 16, "answer": 0}
    return cluster.http.post(f"{cluster.master_url()}/vote", params=fields).status_code


@pytest.fixture
def instructor(tab, cluster):
    """A page at the second step, which has one vote."""
    runs(tab)
    go(tab, "#lesson-next")
    assert vote(cluster) == 200
    tab.says("#votes-said", "1 vote")
    return tab


def test_a_duplicated_tab_only_watches(instructor):
    storage = instructor.page.evaluate("({ ...sessionStorage })")
    duplicate = Tab(instructor.page.context.new_page(), instructor.url)
    duplicate.page.add_init_script(f"Object.assign(sessionStorage, {json.dumps(storage)})")
    duplicate.open()
    duplicate.says("#lesson-words", "Another page controls the lesson")

    go(instructor, "#lesson-next")

    duplicate.says("#lesson-title", "3 of 9")


def test_another_browser_that_took_control_keeps_the_step_and_the_votes_after_a_reload(instructor, tab_of):
    other = tab_of()
    other.press("#lesson-open")
    go(other, "#lesson-take")
    other.page.evaluate("localStorage.clear()")

    with other.page.expect_response(lambda response: response.url.endswith("/lesson") and is_claim(response)):
        other.page.reload()

    other.says("#lesson-title", "2 of 9")
    other.says("#votes-said", "1 vote")
    assert other.page.is_enabled("#lesson-next")
    instructor.says("#lesson-words", "Another page controls the lesson")


def is_claim(response):
    return response.request.method == "POST" and "away" not in response.request.post_data


def test_a_new_master_counts_a_vote_while_the_only_tab_is_hidden(instructor, cluster, tab_of):
    instructor.page.evaluate(HIDE)
    cluster.kill(old := cluster.who("master"))
    cluster.new_master(other_than=old)
    phone = tab_of(f"{instructor.url}/vote", blank=True)
    phone.page.goto(phone.url)
    phone.says("#ask", LESSON[1]["ask"])

    phone.press("#answers button")

    phone.says("#said", "A is counted")
    instructor.page.reload()
    instructor.says("#votes-said", "2 votes")


def test_voting_closes_before_the_first_action_and_stays_closed_after_a_reload(instructor, cluster):
    go(instructor, "#lesson-next")
    instructor.page.route("**/faults", lambda route: None)  # the action never ends
    with instructor.page.expect_request("**/faults"):
        instructor.press("#lesson-do")
    assert vote(cluster, "2.1") == 409

    with instructor.page.expect_response(
        lambda response: response.url.endswith("/lesson") and is_claim(response)
    ):
        instructor.page.reload()

    assert vote(cluster, "2.1") == 409


def test_voting_stays_closed_when_the_step_is_repeated(instructor, cluster):
    go(instructor, "#lesson-back")
    for button, following in (("do", "result"), ("do", "explanation"), ("repeat", "result")):
        instructor.press(f"#lesson-{button}")
        did(instructor)
        assert phase(instructor) == following
    position = {"page": PAGE, "step": 0, "clicks": 0, "take": True}  # as while the repetition runs
    assert cluster.http.post(f"{cluster.master_url()}/lesson", json=position).status_code == 200

    assert vote(cluster, "0.1") == 409


def test_a_page_that_takes_control_continues_after_the_last_action(tab, tab_of):
    come_to(tab, 6, 1)
    other = tab_of()
    other.press("#lesson-open")
    other.says("#lesson-do", LESSON[5]["do"][1])

    go(other, "#lesson-take")

    other.page.wait_for_selector("#lesson-take", state="hidden")
    assert other.page.text_content("#lesson-do") == LESSON[5]["do"][1]
    other.press("#lesson-do")
    assert did(other).startswith("Predict: ")


def test_a_reload_in_the_middle_of_a_step_continues_that_step(tab, cluster):
    come_to(tab, 4, 1)
    with tab.page.expect_response(lambda response: '"clicks":2' in str(response.request.post_data)):
        tab.press("#lesson-do")

    tab.page.reload()

    tab.says("#lesson-do", LESSON[3]["do"][2])
    tab.press("#lesson-do")
    did(tab)
    assert phase(tab) == "result"
    tab.press("#lesson-next")
    cluster.settle()


def begin_endless_action(tab, route):
    """Press the step's next button, and leave its request to ``route`` unanswered."""
    tab.page.route(route, lambda route: None, times=1)
    with tab.page.expect_request(route):
        tab.press("#lesson-do")


@pytest.mark.parametrize(("step", "clicks", "route"), [(2, 0, "**/upload"), (6, 1, "**/bench/write")])
def test_a_reload_during_a_write_says_that_the_step_starts_again(tab, step, clicks, route):
    come_to(tab, step, clicks)
    begin_endless_action(tab, route)

    tab.page.reload()

    tab.says("#lesson-words", "This step starts again")
    assert tab.page.text_content("#lesson-do") == LESSON[step - 1]["do"][0]


def test_a_reload_during_a_read_keeps_the_finished_actions(tab):
    come_to(tab, 8, 2)
    begin_endless_action(tab, "**/bench/read")

    tab.page.reload()

    tab.says("#lesson-title", "8 of 9")
    assert tab.page.text_content("#lesson-do") == LESSON[7]["do"][2]
    tab.press("#lesson-do")
    did(tab)
    assert phase(tab) == "result"


def test_taking_control_during_a_write_says_that_the_step_starts_again(tab, tab_of):
    come_to(tab, 6, 1)
    other = tab_of()
    other.press("#lesson-open")
    begin_endless_action(tab, "**/bench/write")

    other.press("#lesson-take")

    other.says("#lesson-words", "This step starts again")
    other.press("#lesson-do")
    assert did(other).startswith("Predict: ")
    assert other.page.text_content("#lesson-do") == LESSON[5]["do"][1]


def explain(tab, cluster, step):
    """Move the lesson to the explanation of a step, counted from 0, and let the tab watch it."""
    position = {"page": PAGE, "step": step, "clicks": len(LESSON[step]["do"]) + 1, "take": True}
    assert cluster.http.post(f"{cluster.master_url()}/lesson", json=position).status_code == 200
    tab.page.set_viewport_size({"width": 1366, "height": 768})
    tab.says("#lesson-words", "Another page controls the lesson", LESSON[step]["why"])


def test_the_lesson_can_start_again_although_no_answer_was_chosen(instructor, cluster):
    explain(instructor, cluster, len(LESSON) - 1)
    go(instructor, "#lesson-take")

    instructor.page.click("#lesson-restart")

    instructor.says("#lesson-title", "1 of 9")


def test_the_explained_votes_leave_the_panel_of_step_2_on_the_screen(instructor, cluster):
    explain(instructor, cluster, 1)
    instructor.page.wait_for_selector("#answers")

    assert instructor.page.evaluate("document.querySelector('#strip').getBoundingClientRect().bottom") <= 768


def test_the_master_crashes_as_planned_in_a_hidden_tab(tab, cluster):
    come_to(tab, 2, 0)
    tab.page.evaluate(HIDE)

    done_whole(tab)

    tab.says("#connection", "is the new master")
    tab.press("#lesson-next")
    cluster.settle()


def test_the_phones_get_a_missed_step_as_soon_as_the_page_has_a_master_again(tab_of, cluster):
    tab = tab_of(blank=True)
    tab.page.add_init_script("window.setInterval = () => {}")  # no periodic renewal
    tab.open()
    runs(tab)
    tab.page.route("**/lesson", lambda route: route.abort(), times=1)
    with tab.page.expect_event("requestfailed"):
        tab.press("#lesson-next")

    go(tab, "#show-logs")  # this reconnects the event stream

    assert vote(cluster, "1.1") == 200


def test_a_phone_shows_its_vote_when_the_lesson_returns_to_that_step(instructor, tab_of):
    phone = tab_of(f"{instructor.url}/vote", blank=True)
    phone.page.goto(phone.url)
    for step, letter, button in ((1, "B", "#lesson-next"), (2, "C", "#lesson-back")):
        phone.says("#ask", LESSON[step]["ask"])
        phone.press(f"#answers button:has(b:text-is('{letter}'))")
        phone.says("#said", f"Your vote for {letter} is counted")
        go(instructor, button)
    phone.says("#ask", LESSON[1]["ask"])
    assert "Your vote for B is counted" in phone.page.text_content("#said")
