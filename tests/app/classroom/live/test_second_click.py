"""These tests check that a deliberate click in the lesson counts, and that a double click counts once."""

import pytest

from app.lesson.questions import LESSON
from tests.app.classroom.live.test_feedback import go
from tests.app.classroom.live.test_lesson import come_to, did, phase
from tests.app.classroom.live.test_lesson_owner import explain, vote
from tests.app.classroom.live.test_one_lesson import runs
from tests.pointer import Pointer

pytestmark = pytest.mark.slow


def double_click(tab, control, then):
    """Click a control, wait for the element ``then``, and send the second click to the same spot."""
    tab.pointer = getattr(tab, "pointer", None) or Pointer(tab.page)
    tab.pointer.aim(control)
    for after_ms in (1000, 150):
        tab.pointer.click(after_ms)
        tab.page.wait_for_selector(then)


def test_a_double_click_on_each_control_of_the_lesson_acts_once(tab, cluster):
    double_click(tab, "#lesson-open", "#lesson")
    double_click(tab, "#lesson-next", "#lesson-title:has-text('2 of 9')")
    double_click(tab, "#lesson-next", "#lesson-title:has-text('3 of 9')")
    double_click(tab, "#lesson-back", "#lesson-title:has-text('2 of 9')")
    with tab.page.expect_response(lambda response: '"step":0' in str(response.request.post_data)):
        tab.press("#lesson-back")
    assert vote(cluster, "0.1") == 200
    double_click(tab, "#votes-show", "#votes-again")
    double_click(tab, "#votes-again", "#votes-said:has-text('0 votes in round 2')")
    assert vote(cluster, "0.2") == 200
    double_click(tab, "#answers button:nth-child(2)", "#answers button:nth-child(2)[aria-checked=true]")
    double_click(tab, "#lesson-do", "#lesson[data-phase=result]")
    double_click(tab, "#lesson-do", "#lesson[data-phase=explanation]")
    assert tab.page.text_content("#answers .bar") == "1 → 1"
    double_click(tab, "#others", "#lesson:has(#answers[hidden])")
    assert sum(url.endswith("/upload") for url in tab.requests) == 1


@pytest.fixture
def with_address(tab):
    """A lesson that shows a voting address."""
    tab.page.set_viewport_size({"width": 1366, "height": 768})
    tab.page.route("**/vote/code.svg", lambda route: route.abort())
    add_address = """async () => {
        const { prototype } = (await import("./static/answers.js")).Answers;
        const { take } = prototype;
        const url = "http://192.168.100.200:8081";
        prototype.take = function (ballot) { take.call(this, { ...ballot, url }); };
    }"""
    tab.page.evaluate(add_address)
    tab.press("#lesson-open")
    tab.says("#votes-address", "http://192.168.100.200:8081/vote")
    return tab


def test_a_double_click_leaves_the_enlarged_address_open(with_address):
    double_click(with_address, "#votes-enlarge", "#join")


def test_a_slow_second_click_on_close_enlarges_no_panel(with_address):
    with_address.press("#votes-enlarge")
    pointer = Pointer(with_address.page).aim("#join-code").click()
    assert pointer.is_over("#bench > section")
    pointer.click(450)
    assert not with_address.page.locator(".whole, dialog[open]").count()


def test_the_voting_address_keeps_its_host_and_port_on_one_line(with_address):
    heights = "all => all.map((part) => part.offsetHeight)"
    scheme, host, path = with_address.page.eval_on_selector_all("#votes-address span", heights)
    assert scheme == host == path


@pytest.mark.parametrize("size", [(1024, 768), (375, 553), (667, 375)], ids=str)
def test_a_resting_mouse_leads_through_all_steps_and_back_and_runs_no_experiment(size, with_address):
    tab = with_address
    tab.page.set_viewport_size({"width": size[0], "height": size[1]})
    pointer = Pointer(tab.page)
    for button, steps in (("#lesson-next", [*range(2, 10), 9]), ("#lesson-back", [*range(8, 0, -1), 1])):
        pointer.aim(button)
        for step in steps:
            pointer.click(350)
            assert tab.page.text_content("#lesson-title").startswith(f"{step} of 9")
            assert pointer.is_over(button)
    assert not [url for url in tab.requests if url.endswith("/lesson/ballot")], (
        "each experiment closes the vote"
    )


def test_a_dropped_click_does_not_extend_the_time_of_a_double_click(tab):
    runs(tab)
    Pointer(tab.page).aim("#lesson-next").click().click(200).click(200)
    assert tab.page.text_content("#lesson-title").startswith("3 of 9")


def test_next_keeps_the_focus_up_to_the_last_step(tab):
    runs(tab)
    tab.page.focus("#lesson-next")
    for _ in range(9):
        tab.page.keyboard.press("Enter")
    assert tab.page.text_content("#lesson-title").startswith("9 of 9")
    assert tab.page.evaluate("document.activeElement.id") == "lesson-next"


def test_no_other_button_takes_the_place_of_show_the_votes_or_of_why(tab, cluster):
    runs(tab)
    assert vote(cluster, "0.1") == 200
    pointer = Pointer(tab.page).aim("#votes-show").click()
    tab.page.wait_for_selector("#votes-again")
    assert not pointer.is_over("button")
    pointer.aim("#lesson-do").click()
    tab.page.wait_for_selector("#lesson[data-phase=result]")
    pointer.click().click()
    assert tab.page.get_attribute("#lesson", "data-phase") == "explanation"


def test_a_second_click_on_take_control_or_repeat_hits_and_selects_nothing(tab, cluster):
    runs(tab)
    explain(tab, cluster, 3)
    pointer = Pointer(tab.page)
    for button in ("#lesson-take", "#lesson-repeat"):
        pointer.aim(button).click()
        tab.page.wait_for_selector(button, state="hidden")
        assert not pointer.is_over("button, a")
        pointer.click(350)
        assert not tab.page.evaluate("getSelection().toString()")
    did(tab)


@pytest.mark.parametrize("size", [(1366, 768), (375, 553)], ids=str)
def test_a_resting_mouse_leads_through_step_6_although_the_votes_disappear(size, tab, cluster):
    tab.page.set_viewport_size({"width": size[0], "height": size[1]})
    runs(tab)
    for _ in range(5):
        go(tab, "#lesson-next")
    assert vote(cluster, "5.1") == 200
    tab.says("#votes-said", "1 vote")
    pointer = Pointer(tab.page).aim("#lesson-do", across=0.05)
    for label in [*LESSON[5]["do"], "Why?"]:
        assert tab.page.text_content("#lesson-do") == label
        pointer.click(350)
        did(tab)
    assert phase(tab) == "explanation"


def test_the_busy_button_says_what_it_waits_for_and_is_free_once_the_step_is_left(tab):
    come_to(tab, 9, 0)
    tab.page.clock.set_fixed_time(tab.page.evaluate("Date.now() / 1000"))  # the step's pause never ends
    tab.page.evaluate(
        "() => { const later = setTimeout; setTimeout = (act, ms) => ms > 5000 || later(act, ms); }"
    )
    tab.press("#lesson-do")
    tab.says("#fault-said", "Cut off")
    assert tab.page.text_content("#lesson-do") == "Waiting for the fault to end …"
    tab.press("#lesson-back")
    did(tab)
    assert tab.page.text_content("#lesson-do") == LESSON[7]["do"][0]
