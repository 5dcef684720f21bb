"""These tests check that a low or narrow window shows the text that a student must read next."""

import json

import pytest

from tests.browser.pages import block_python
from tests.browser.test_course import steps_of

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
