"""These tests check that a deliberate click on the site counts, and that a double click counts once."""

import pytest

from tests.browser.pages import block_python, open_context
from tests.browser.test_course import steps_of
from tests.browser.test_small_screens import HIDDEN
from tests.browser.test_stored_state import at_first_question
from tests.pointer import Pointer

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


def click(page, selector, times=1, *, touch=False):
    """Click one spot at intervals of 150 ms."""
    page.pointer = getattr(page, "pointer", None) or Pointer(page, touch=touch)
    page.pointer.aim(selector).click()
    for _ in range(times - 1):
        page.pointer.click(150)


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
    once = state_after(page, site, controls, lambda control: click(page, control))
    assert state_after(page, site, controls, lambda control: click(page, control, 2)) == once


def test_a_double_tap_on_next_example_answers_no_unseen_example(phone, site):
    controls = (CHECK, "#next-example")
    once = state_after(phone, site, controls, lambda control: click(phone, control, touch=True))
    assert state_after(phone, site, controls, lambda control: click(phone, control, 2)) == once


def test_a_double_click_on_a_move_plays_one_move(page, site):
    block_python(page).goto(f"{site}/game.html?level=own-write")
    page.emulate_media(reduced_motion="reduce")
    move = "#game .board button:visible"
    click(page, move)
    page.wait_for_url("**moves=*")
    once = page.url
    page.goto(f"{site}/game.html?level=own-write")
    click(page, move, 2)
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
    click(page, ".scene-next:visible", 3)
    assert scene.get_attribute("data-step") == "3"


def test_quick_clicks_on_next_stop_at_the_end_of_a_scene(scene, page):
    address, steps = page.url, scene.locator(".scene-sentences p").count()
    scene.locator(".scene-next").evaluate("(next, times) => { while (times--) next.click(); }", steps - 2)
    click(page, ".scene-next:visible", 2)
    assert (page.url, scene.get_attribute("data-step")) == (address, str(steps - 1))


def test_a_double_click_after_an_answer_shows_what_the_question_was_about(page, site):
    page.emulate_media(reduced_motion="reduce")
    at_first_question(block_python(page), site).first.click()
    pause = int(page.locator(".scene").get_attribute("data-step"))
    click(page, ".scene-next", 2)
    assert page.locator(".scene").get_attribute("data-step") == str(pause + 1)


@pytest.mark.parametrize(("time_ms", "is_dropped"), [(150, True), (350, False)])
def test_a_double_click_may_begin_on_the_previous_page(time_ms, is_dropped, page, site):
    block_python(page).goto(f"{site}/judge.html")
    script = """(value) => {
      const press = Object.defineProperty(new PointerEvent("pointerdown"), "timeStamp", {value});
      document.body.dispatchEvent(press);
      return !document.body.dispatchEvent(new MouseEvent("click", {detail: 2, cancelable: true}));
    }"""
    assert page.evaluate(script, time_ms) == is_dropped


def test_a_quick_second_click_on_hint_marks_the_move(page, site):
    block_python(page).goto(f"{site}/game.html?level=write-back&moves=A+%3C-%3E+1")
    page.locator("#game[data-status]").wait_for()
    Pointer(page).aim(".game-controls button:text('Hint')").click().click(350)
    assert page.locator(".hinted").count() == 1


@pytest.mark.parametrize("size", [(1300, 800), (375, 553)], ids=str)
@pytest.mark.parametrize("chapter", ["eventual", "primary-backup", "quorum", "causal"])
def test_next_stays_under_the_pointer_through_all_questions(chapter, size, page, site):
    page.set_viewport_size({"width": size[0], "height": size[1]})
    page.emulate_media(reduced_motion="reduce")
    block_python(page).goto(f"{site}/{chapter}-predict.html")
    pointer = Pointer(page).aim(".scene-next")
    for step in steps_of(page):
        scene, pause = page.locator(f"#{step['id']} .scene"), step["scene"]["pause"]
        scene.wait_for()
        for _ in range(pause + 1):  # once too often
            pointer.click(350)
        assert (scene.get_attribute("data-step"), scene.locator(".chosen").count()) == (str(pause), 0)
        scene.locator(".answer").first.press("Enter")
        for _ in step["scene"]["steps"][pause:]:
            assert pointer.is_over(".scene-next")
            pointer.click(350)
    page.locator("#result").wait_for()


def test_a_message_that_appears_is_in_its_place_at_once(page, site):
    block_python(page).goto(f"{site}/game.html?level=lost-update")
    page.locator("#game[data-status]").wait_for()
    places = page.evaluate("""async () => {
      document.querySelector(".stage button").click();
      while (!document.querySelector("button.message")) await Promise.resolve();
      const message = document.querySelector("button.message");
      return [0, 100, 400, 5000].map((time) => {
        for (const animation of message.getAnimations()) animation.currentTime = time;
        return JSON.stringify(message.getBoundingClientRect());
      });
    }""")
    assert len(set(places)) == 1


def test_the_first_win_on_a_phone_shows_the_clients_and_puts_no_button_under_the_finger(phone, site):
    phone.set_viewport_size({"width": 375, "height": 553})
    phone.goto(f"{site}/index.html")
    finger = Pointer(phone, touch=True)
    for move in ("A <-> zk", "B reads colour at 2"):
        finger.aim(f'[data-move="{move}"]').click()
    phone.locator(".game[data-status=won]").wait_for()
    assert not finger.is_over("button, a")
    assert phone.locator(".client, #start").evaluate_all(HIDDEN) == []


def test_a_dialog_does_not_confirm_where_it_was_opened(page, site):
    block_python(page).goto(f"{site}/judge.html")
    page.locator("textarea").fill("P1: W(x)mine")
    pointer = Pointer(page).aim("#start-over").click()
    box = page.locator("dialog .primary").bounding_box()
    page.keyboard.press("Escape")
    style = f"position: fixed; z-index: 1; left: {box['x']}px; top: {box['y']}px"
    page.locator("#start-over").evaluate("(button, style) => button.style = style", style)
    pointer.aim("#start-over").click()
    assert page.locator("dialog").is_visible()
    assert not pointer.is_over("dialog .primary")
