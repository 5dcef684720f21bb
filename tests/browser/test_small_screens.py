"""These tests check that a low or narrow window shows the text that a student must read next."""

import json

import pytest

from tests.browser.pages import block_python
from tests.browser.test_course import steps_of
from tests.slow_cases import in_turn

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

COVERED_STEPS = """async () => {
  const scene = document.querySelector("section:not([hidden]) .scene");
  const box = (selector) => scene.querySelector(selector).getBoundingClientRect();
  while (!scene.querySelector(".scene-picture").style.length) await new Promise(requestAnimationFrame);
  const covered = [];
  for (let left = scene.querySelectorAll(".scene-sentences p").length; left--; ) {
    if (box(".current").bottom > box(".scene-controls").top + 1) covered.push(scene.dataset.step);
    if (left) scene.querySelector(".scene-next").click();
  }
  return covered;
}"""

HIDDEN = """(all) => all.filter((element) => {
  const { left, top, width, bottom } = element.getBoundingClientRect();
  return [top + 2, bottom - 2].some((y) => !element.contains(document.elementFromPoint(left + width / 2, y)));
}).map((element) => element.textContent)"""


@pytest.fixture
def page(page):
    page.emulate_media(reduced_motion="reduce")
    return block_python(page)


@pytest.mark.parametrize("chapter", ["eventual", "primary-backup", "quorum", "causal"])
def test_the_buttons_of_watch_cover_no_sentence(chapter, page, site):
    page.set_viewport_size({"width": 375, "height": 553})
    page.goto(f"{site}/{chapter}-watch.html")
    for step in steps_of(page):
        page.evaluate("id => location.hash = id", step["id"])
        page.locator(f"#{step['id']}").wait_for()
        assert page.evaluate(COVERED_STEPS) == [], step["id"]


def test_the_card_of_a_win_is_in_the_window(page, site, built_site):
    level = json.loads((built_site / "tab" / "levels.json").read_bytes())[0]
    page.set_viewport_size({"width": 768, "height": 700})
    page.goto(f"{site}/game.html?level={level['id']}")
    page.get_by_role("button", name="Hint").click()
    while page.locator("#game").get_attribute("data-status") != "won":
        address = page.url
        page.get_by_role("button", name="Hint").click()
        page.keyboard.press("Enter")  # Hint has moved the focus to the next move
        page.wait_for_url(lambda url, before=address: url != before)
    box = page.locator("#solved:visible").bounding_box()
    assert box["y"] + box["height"] <= 701


@pytest.mark.parametrize(
    ("chapter", "size"),
    in_turn(["eventual", "primary-backup", "quorum", "causal"], [(375, 553), (667, 375)]),
    ids=str,
)
def test_a_question_is_in_sight_with_its_picture_and_all_answers(chapter, size, page, site):
    page.set_viewport_size({"width": size[0], "height": size[1]})
    page.goto(f"{site}/{chapter}-predict.html")
    for step in steps_of(page):
        page.evaluate("id => location.hash = id", step["id"])
        page.locator(f"#{step['id']} .scene-picture[style]").wait_for()
        for _ in range(step["scene"]["pause"]):
            page.keyboard.press("ArrowRight")
        assert page.locator(".scene-picture, .answer").evaluate_all(HIDDEN) == [], step["id"]


@pytest.mark.parametrize("chapter", ["primary-backup", "causal"])
def test_the_buttons_cover_no_answer_on_the_smallest_phone(chapter, page, site):
    page.set_viewport_size({"width": 320, "height": 568})
    page.goto(f"{site}/{chapter}-predict.html")
    for step in steps_of(page):
        page.evaluate("id => location.hash = id", step["id"])
        page.locator(f"#{step['id']} .scene-picture[style]").wait_for()
        for _ in range(step["scene"]["pause"]):
            page.keyboard.press("ArrowRight")
        assert page.locator(".answer").evaluate_all(HIDDEN) == [], step["id"]


def test_the_smallest_quorums_fit_on_the_smallest_phone(page, site):
    page.set_viewport_size({"width": 320, "height": 568})
    page.goto(f"{site}/game.html?level=overlap&r=1&w=1")
    page.locator("#game[data-status]").wait_for()
    assert page.evaluate("document.documentElement.scrollWidth") == 320


def test_check_my_answer_comes_after_the_last_choice(page, site):
    page.set_viewport_size({"width": 375, "height": 553})
    page.goto(f"{site}/models.html")
    page.locator("#examples a").nth(6).click()
    page.locator("#example-group", has_text="Example 7").wait_for()
    last, check = (page.locator(one).last.bounding_box() for one in (".choice", "#guess button"))
    assert check["y"] >= last["y"] + last["height"]


def test_each_marked_move_is_in_sight_with_the_controls(page, site, built_site):
    levels = json.loads((built_site / "tab" / "levels.json").read_bytes())
    for level, (width, height) in in_turn(levels, [(375, 553), (667, 375), (820, 650)]):
        page.set_viewport_size({"width": width, "height": height})
        page.goto(f"{site}/game.html?level={level['id']}")
        page.locator("#game[data-status]").wait_for()
        hint = page.get_by_role("button", name="Hint")
        hint.dispatch_event("click")
        while page.locator("#game").get_attribute("data-status") == "playing":
            hint.dispatch_event("click")
            assert page.locator(".hinted, .game-status, .game-controls").evaluate_all(HIDDEN) == [], page.url
            if not page.locator(".hinted").count():
                break  # these sizes of the quorums allow no win
            page.keyboard.press("Enter")
