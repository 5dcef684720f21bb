"""These tests check that a double click or a double tap has the effect of one click on the site."""

import pytest

from tests.browser.pages import block_python, open_context
from tests.browser.test_stored_state import at_first_question

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

STATE = "() => [location.href, {...localStorage}, document.querySelector('main').innerText]"
# The controls of chapter 5, each with the controls that lead to it.
CHECK = "#guess button"
CHAPTER_5 = [
    (CHECK,),
    (CHECK, "#again"),
    (CHECK, "#next-example"),
    ("#examples a:nth-child(2)",),
    (".fold summary",),
]


def centre(page, selector):
    control = page.locator(selector).first
    control.scroll_into_view_if_needed()
    box = control.bounding_box()
    return box["x"] + box["width"] / 2, box["y"] + box["height"] / 2


def tap(page, selector, times):
    """Tap one spot at intervals of 100 ms by the events' own time, whatever the machine's speed."""
    (x, y), session = centre(page, selector), page.context.new_cdp_session(page)
    page.clock_s = getattr(page, "clock_s", page.evaluate("Date.now() / 1000")) + 1
    for index in range(times):
        for kind, points in (("touchStart", [{"x": x, "y": y}]), ("touchEnd", [])):
            event = {"type": kind, "touchPoints": points, "timestamp": page.clock_s + index / 10}
            session.send("Input.dispatchTouchEvent", event)


@pytest.fixture
def phone(browser):
    size = {"width": 360, "height": 640}
    with open_context(
        browser, viewport=size, has_touch=True, reduced_motion="reduce", service_workers="block"
    ) as profile:
        yield block_python(profile.new_page())


def state_after(page, site, controls, press):
    page.goto(f"{site}/licences.txt")
    page.evaluate("localStorage.clear()")
    page.goto(f"{site}/models.html")
    page.locator("#example").wait_for()
    for selector in controls[:-1]:
        page.locator(selector).evaluate("control => control.click()")
    press(controls[-1])
    page.evaluate("new Promise((later) => requestAnimationFrame(() => requestAnimationFrame(later)))")
    return page.evaluate(STATE)


@pytest.mark.parametrize("controls", CHAPTER_5, ids=" ".join)
def test_a_double_click_in_chapter_5_has_the_effect_of_one_click(controls, page, site):
    page.set_viewport_size({"width": 1280, "height": 800})
    page.emulate_media(reduced_motion="reduce")
    once = state_after(page, site, controls, lambda control: page.mouse.click(*centre(page, control)))
    assert (
        state_after(page, site, controls, lambda control: page.mouse.dblclick(*centre(page, control))) == once
    )


def test_a_double_tap_on_next_example_answers_no_unseen_example(phone, site):
    controls = (CHECK, "#next-example")
    once = state_after(phone, site, controls, lambda control: tap(phone, control, 1))
    assert state_after(phone, site, controls, lambda control: tap(phone, control, 2)) == once


def test_a_double_click_on_a_move_plays_one_move(page, site):
    block_python(page).goto(f"{site}/game.html?level=own-write")
    page.emulate_media(reduced_motion="reduce")
    move = "#game .board button:visible"
    page.mouse.click(*centre(page, move))
    page.wait_for_url("**moves=*")
    once = page.url
    page.goto(f"{site}/game.html?level=own-write")
    page.mouse.dblclick(*centre(page, move))
    page.wait_for_url("**moves=*")
    assert page.url == once


@pytest.fixture
def scene(page, site):
    page.emulate_media(reduced_motion="reduce")
    block_python(page).goto(f"{site}/quorum-watch.html")
    page.locator(".step-links a").nth(1).click()
    page.locator(".scene-picture[style]:visible").wait_for()
    return page.locator(".scene:visible")


def test_quick_clicks_on_next_all_count(scene, page):
    page.mouse.click(*centre(page, ".scene-next:visible"), click_count=3)
    assert scene.get_attribute("data-step") == "3"


def test_quick_clicks_on_next_stop_at_the_end_of_a_scene(scene, page):
    address, steps = page.url, scene.locator(".scene-sentences p").count()
    scene.locator(".scene-next").evaluate("(next, times) => { while (times--) next.click(); }", steps - 2)
    page.mouse.dblclick(*centre(page, ".scene-next:visible"))
    assert (page.url, scene.get_attribute("data-step")) == (address, str(steps - 1))


def test_a_double_click_after_an_answer_shows_what_the_question_was_about(page, site):
    page.emulate_media(reduced_motion="reduce")
    at_first_question(block_python(page), site).first.click()
    pause = int(page.locator(".scene").get_attribute("data-step"))
    page.mouse.dblclick(*centre(page, ".scene-next"))
    assert page.locator(".scene").get_attribute("data-step") == str(pause + 1)
