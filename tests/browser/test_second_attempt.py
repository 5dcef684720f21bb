"""These tests edit and run code several times in a laptop's window, as a student does."""

import pytest

from tests.browser.pages import open_page, replace_code, result, submit, type_keys
from tests.homework import eventual_answers

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

WINDOW = {"width": 1366, "height": 650}
BOTH_WRONG = """def newer(held, offered):
    return offered

def publish(znode, change):
    znode.write(found := znode.read()[0] | change, None)
    return found
"""


@pytest.fixture(scope="module")
def write_page(opener, site):
    """Write, with the assignment ``eventual``. All tests share the page."""
    with open_page(opener) as page:
        page.set_viewport_size(WINDOW)
        page.goto(f"{site}/homework.html?assignment=eventual")
        page.wait_for_function("() => document.getElementById('options').onsubmit")
        yield page


def box(page, selector):
    """Return an element's place in the window, after the browser has had two frames to scroll."""
    page.evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")
    return page.locator(selector).bounding_box()


def is_in_window(page, selector):
    """Playwright's ``is_visible`` is true outside the window, too."""
    place = box(page, selector)
    return 0 <= place["y"] <= WINDOW["height"] - place["height"]


def click(page, selector):
    """Click with the mouse. Playwright's own click would scroll the page."""
    place = box(page, selector)
    page.mouse.click(place["x"] + place["width"] / 2, place["y"] + place["height"] / 2)


def grade(page):
    """Run the test cases, and stop the slower steps."""
    click(page, "#options button:not([type])")
    page.locator("#score").wait_for()
    page.locator("#stop").dispatch_event("click")


@pytest.fixture
def graded(write_page):
    """The page with the score of a wrong answer."""
    write_page.locator("#attack-close").dispatch_event("click")
    replace_code(write_page, BOTH_WRONG)
    write_page.locator(".workbench").evaluate("workbench => workbench.scrollIntoView()")
    grade(write_page)
    return write_page


def test_the_line_about_changed_text_and_the_next_score_are_in_the_window(graded):
    for _ in range(2):
        click(graded, "#editor")
        type_keys(graded, "#")
        assert is_in_window(graded, "#score-changed")
        grade(graded)
        assert is_in_window(graded, "#score")


def test_a_new_score_is_in_the_window_after_scrolling_down_to_a_failed_case(graded):
    graded.evaluate("scrollBy(0, document.getElementById('score').getBoundingClientRect().bottom + 20)")
    grade(graded)
    assert is_in_window(graded, "#score")


def test_the_score_stays_in_the_window_when_grading_ends(page, site):
    page.set_viewport_size(WINDOW)
    page.goto(f"{site}/homework.html?assignment=eventual")
    page.wait_for_function("() => document.getElementById('options').onsubmit")
    click(page, "#options button:not([type])")
    result(page)
    assert is_in_window(page, "#score")


def test_the_editor_of_break_stays_still_at_the_first_key_after_a_run(page, site):
    page.set_viewport_size(WINDOW)
    page.goto(f"{site}/break.html?exercise=no_write_back")
    submit(page)
    page.locator("#outcome.bad").wait_for()
    page.locator(".cm-content").evaluate("editor => editor.focus({preventScroll: true})")
    page.evaluate("scrollBy(0, document.getElementById('editor').getBoundingClientRect().top - 20)")
    before = box(page, "#editor")
    type_keys(page, "#")
    assert is_in_window(page, "#text-changed")
    assert box(page, "#editor") == before


def play_counterexample(page, function):
    page.locator(f"[data-function={function}] .counterexample").click()
    return page.locator("#attack:not([data-state=waiting])").get_attribute("data-state")


def test_a_new_grade_removes_the_old_failed_case(graded):
    replace_code(graded, eventual_answers.RIGHT)
    assert play_counterexample(graded, "publish") == "not found"
    assert "failed when you last graded" in graded.locator("#attack-note").text_content()
    grade(graded)
    assert graded.locator("#attack").is_hidden()


def test_a_game_stays_open_at_a_new_grade(graded):
    assert play_counterexample(graded, "publish") == "ready"
    grade(graded)
    assert graded.locator("#attack-game").is_visible()
    assert is_in_window(graded, "#score")


def play_to_the_end(page):
    """Make the counterexample's moves, and return the line that says how the run has ended."""
    while (label := page.locator("#next-move").text_content()) != "Next move":
        page.locator("#next-move").click()
        page.wait_for_function(
            "(label) => document.getElementById('next-move').textContent !== label", arg=label
        )
    return page.locator("#attack .game-status")


def test_an_old_counterexample_says_whose_code_it_shows(graded):
    play_counterexample(graded, "publish")
    status = play_to_the_end(graded)
    assert status.text_content().startswith("Your code breaks")
    replace_code(graded, eventual_answers.RIGHT)
    assert status.text_content().startswith("Your earlier code breaks")
    replace_code(graded, BOTH_WRONG)
    assert status.text_content().startswith("Your code breaks")
    replace_code(graded, eventual_answers.RIGHT)
    grade(graded)
    assert status.text_content().startswith("Your earlier code breaks")
    graded.locator("#attack-reload").click()
    graded.locator("#attack[data-state=ready]").wait_for()
    assert "breaks" not in status.text_content()
