"""These tests use the first screen on a phone: its level, its links and the progress that it shows."""

import json
import re

import pytest

from browser.build.levels import listed_levels
from proof.bench.site_loading import IS_PLAYABLE, served
from tests.browser.pages import accessibility_faults, block_python, confined, layout_faults

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

PHONE = {"width": 390, "height": 700}


@pytest.fixture
def home(page, site):
    with confined(block_python(page), site):
        page.set_viewport_size(PHONE)
        page.emulate_media(reduced_motion="reduce")
        page.goto(f"{site}/index.html")
        page.wait_for_function(IS_PLAYABLE)
        yield page


def tab_to(page, selector, key):
    for _ in range(10):
        if page.locator(f"{selector}:focus").count():
            return
        page.keyboard.press(key)
    pytest.fail(f"{key} does not reach {selector}")


def test_the_level_is_playable_within_300_kb(page, built_site):
    # Background work begins after a pause, which a busy machine could reach before the level appears.
    page.add_init_script("Object.defineProperty(navigator, 'connection', {value: {saveData: true}})")
    with served(built_site) as (address, sizes):
        page.goto(f"{address}/index.html")
        page.wait_for_function(IS_PLAYABLE)
        page.evaluate("document.fonts.ready")
        assert 50_000 < sum(sizes) <= 300_000


def test_the_marked_message_is_the_only_bright_button(home):
    assert home.locator(".message.hinted").count() == 1
    assert home.locator("[data-move], .primary:visible").count() == 1


def test_the_keyboard_alone_wins_and_goes_on_to_the_course(home):
    for selector, key in ((".hinted", "Tab"), ('[data-move="B reads colour at 2"]', "Shift+Tab")):
        tab_to(home, selector, key)
        home.keyboard.press("Enter")
    home.locator("#start.primary:focus").wait_for()
    home.keyboard.press("Enter")
    home.wait_for_url("**/eventual-watch.html*")


@pytest.mark.parametrize(
    "moves",
    [[], ["A <-> zk"], ["A <-> zk", "zk -> 1", "B reads colour at 1"], ["A <-> zk", "B reads colour at 2"]],
)
def test_the_level_fits_and_axe_finds_nothing(moves, home, axe):
    for move in moves:
        home.locator(f'[data-move="{move}"]').click()
    bottom = home.locator("#start").evaluate("start => start.getBoundingClientRect().bottom + scrollY")
    assert bottom <= PHONE["height"]
    assert accessibility_faults(home, axe) + layout_faults(home) == []


def test_the_header_has_one_path_and_the_tools_are_below(home):
    assert home.locator(".site-header nav a").all_text_contents() == ["Course", "Docs"]
    assert home.locator(".tiles h3").all_text_contents() == ["Tours", "Lab", "Checker", "Exercises"]


@pytest.mark.parametrize(
    ("won", "shown"),
    [
        (["overlap", "write-back", "careful-reader"], "✓ 3 of 3"),
        (["overlap", "write-back"], "✓ 2 of 2"),
        (["careful-reader"], "1 of 3"),
    ],
)
def test_the_wins_that_14_0_has_stored_still_count(won, shown, home):
    # A level that an instructor has added is stored as won too.
    added = {level.id for level in listed_levels() if level.chapter == "quorum"} - {"overlap", "write-back"}
    shown = re.sub(r"\d+", lambda number: str(int(number[0]) + len(added)), shown)
    parts = {f"level-{level}": {"done": True} for level in (*won, *added)}
    parts["break"] = {"done": len(won) == 3, "score": len(won), "total": 3}
    stored = {f"progress:/site/:part/quorum/{name}": json.dumps(value) for name, value in parts.items()}
    home.evaluate("items => Object.assign(localStorage, items)", stored)
    home.reload()
    assert home.locator("#parts-quorum a", has_text="Break").text_content() == f"Break {shown}"
