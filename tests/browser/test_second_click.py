"""These tests check that a deliberate click on the site counts, and that a double click counts once."""

import json

import pytest

from tests.browser.pages import block_python, open_context
from tests.browser.test_course import steps_of
from tests.browser.test_small_screens import HIDDEN
from tests.browser.test_stored_state import at_first_question
from tests.pointer import Pointer
from tests.slow_cases import in_turn

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

STATE = "() => [location.href, {...localStorage}, document.querySelector('main').innerText]"
CHAPTERS = ["eventual", "primary-backup", "quorum", "causal"]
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


@pytest.mark.parametrize(("chapter", "size"), in_turn(CHAPTERS, [(1300, 800), (375, 553)]), ids=str)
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


def resized(page, size):
    page.set_viewport_size({"width": size[0], "height": size[1]})
    page.emulate_media(reduced_motion="reduce")
    return block_python(page)


@pytest.mark.parametrize(
    ("step", "size"), [(1, (1280, 800)), (3, (375, 553))], ids=["all answered", "some answered"]
)
def test_a_resting_mouse_leads_through_all_examples(step, size, page, site, built_site):
    ids = [example["id"] for example in json.loads((built_site / "tab" / "models.json").read_bytes())]
    answers = {f"progress:/site/:answer/models/{name}": "causal" for name in ids[::step]}
    resized(page, size).goto(f"{site}/licences.txt")
    page.evaluate("items => Object.assign(localStorage, items)", answers)
    page.goto(f"{site}/models.html#{ids[0]}")
    pointer = Pointer(page).aim("#next-example")
    for number in range(2, len(ids) + 1):
        assert pointer.is_over("#next-example")
        pointer.click(350)
        page.locator("#example-group", has_text=f"Example {number} of").wait_for()
    pointer.click(350)  # "Write your own history" has taken the place
    assert page.evaluate("[location.hash, {...localStorage}]") == [f"#{ids[-1]}", answers]


# Each example is measured before and after its answer.
BOXES_OF_THE_WAY_ON = """async (large) => {
  const { style } = document.documentElement;
  style.setProperty("--font-text", "'DejaVu Sans', Verdana"); // a wide font, as if Inter had not loaded
  if (large) style.fontSize = "24px";
  const boxes = [];
  const note = () => {
    const links = [...document.querySelectorAll(".bottom-bar a")];
    const shown = links.filter((link) => link.checkVisibility({ visibilityProperty: true }));
    boxes.push(JSON.stringify(shown.map((link) => link.getBoundingClientRect())));
  };
  for (const { hash } of [...document.querySelectorAll("#examples a")]) {
    const changed = new Promise((done) => addEventListener("hashchange", done, { once: true }));
    if (location.hash !== hash) await ((location.hash = hash), changed);
    note();
    document.getElementById("guess").requestSubmit();
    note();
  }
  return boxes;
}"""


@pytest.mark.parametrize("large", [False, True], ids=["usual letters", "large letters"])
@pytest.mark.parametrize("size", [(375, 553), (1366, 768), (1920, 1080)], ids=str)
def test_the_way_on_has_one_box_in_every_example_answered_or_not(size, large, page, site):
    resized(page, size).goto(f"{site}/models.html")
    page.locator("#example").wait_for()
    boxes = page.evaluate(BOXES_OF_THE_WAY_ON, large)
    assert len(boxes) == 2 * page.locator("#examples :is(.right, .wrong)").count() > 0
    assert set(boxes) == {boxes[0]}
    assert len(json.loads(boxes[0])) == 1


@pytest.mark.parametrize(("chapter", "size"), in_turn(CHAPTERS, [(375, 553), (1280, 800)]), ids=str)
def test_a_resting_mouse_leads_through_every_scene_of_watch(chapter, size, page, site):
    resized(page, size).goto(f"{site}/{chapter}-watch.html")
    pointer = Pointer(page).aim(".scene-next")
    for step in steps_of(page):
        scene = page.locator(f"#{step['id']} .scene:has(.scene-picture[style])")
        for number in range(len(step["scene"]["steps"])):
            assert (scene.get_attribute("data-step"), pointer.is_over(".scene-next")) == (str(number), True)
            pointer.click(350)
    page.wait_for_url(f"**/{chapter}-predict.html*")


@pytest.mark.parametrize(
    ("level", "size"),
    in_turn(
        ["stale-replica", "old-primary", "overlap&r=1&w=2", "answer-first"],
        [(375, 553), (1280, 800), (768, 1024)],
    ),
    ids=str,
)
def test_a_resting_mouse_undoes_a_won_level(level, size, page, site):
    resized(page, size).goto(f"{site}/game.html?level={level}")
    page.locator("#game[data-status]").wait_for()
    addresses, hint = [], page.get_by_role("button", name="Hint")
    hint.dispatch_event("click")
    while page.locator("#game").get_attribute("data-status") != "won":
        addresses.append(page.url)
        hint.dispatch_event("click")
        page.keyboard.press("Enter")  # Hint has moved the focus to the next move
        page.wait_for_url(lambda url: url != addresses[-1])
    page.locator("#solved").wait_for()
    page.evaluate("scrollTo(0, innerWidth < 900 ? scrollY : 0)")  # a marked move may have scrolled the page
    pointer = Pointer(page).aim("[data-repeats]")
    for address in reversed(addresses):
        assert pointer.is_over("[data-repeats]")
        pointer.click(350)
        page.wait_for_url(lambda url, address=address: url == address)


@pytest.mark.parametrize("size", [(1280, 800), (375, 553)], ids=str)
@pytest.mark.parametrize(
    ("game", "delivered", "neighbour"),
    [
        ("own-write&moves=A+writes+blue+at+1", "1 -> 2", "1 -> 3"),
        ("answer-first", "1 -> 2", "1 -> 3"),
        ("overlap&r=1&w=2&moves=A+%3C-%3E+1,A+%3C-%3E+2,B+reads", "A <-> 3", "B <-> 1"),
    ],
)
def test_a_message_stays_in_place_when_another_is_delivered(game, delivered, neighbour, size, page, site):
    resized(page, size).goto(f"{site}/game.html?level={game}")
    pointer = Pointer(page).aim(f'[data-move="{neighbour}"]')
    page.locator(f'[data-move="{delivered}"]').dispatch_event("click")
    page.locator(f'[data-move="{delivered}"]').wait_for(state="detached")
    assert pointer.is_over(f'[data-move="{neighbour}"]')


@pytest.mark.parametrize(("after_ms", "moves"), [(450, 3), (550, 4)])
@pytest.mark.parametrize("touch", [False, True], ids=["mouse", "finger"])
def test_a_move_that_takes_the_place_of_another_is_not_played_at_once(touch, after_ms, moves, phone, site):
    phone.goto(f"{site}/game.html?level=old-primary&moves=isolate+P%3B+expire+P,B+writes+blue")
    pointer = Pointer(phone, touch=touch).aim('[data-move="rejoin P"]').click()
    phone.wait_for_url("**rejoin*")
    assert pointer.is_over('[data-move="P reads blue"]')
    pointer.click(after_ms)
    phone.evaluate("new Promise((later) => requestAnimationFrame(() => requestAnimationFrame(later)))")
    assert len(phone.url.split(",")) == moves
