"""These tests check that every tab shows what is stored, and that nothing is lost without a question."""

import pytest

from tests.browser.pages import block_python, notice, replace_code
from tests.browser.test_course import BLOCK_STORAGE, steps_of

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

TYPED = "P1: W(x)mine"
# A page in the back/forward cache gets no storage events. A change by the page itself sends none either.
RETURN_FROM_CACHE = """(items) => {
  Object.assign(localStorage, items);
  dispatchEvent(new PageTransitionEvent("pageshow", {persisted: true}));
}"""


@pytest.fixture
def page(page):
    page.emulate_media(reduced_motion="reduce")
    return block_python(page)


def stored(page):
    return page.evaluate("({...localStorage})")


def at_first_question(page, site):
    """Open a quiz, step to its first question, and return the buttons of the answers."""
    page.goto(f"{site}/quorum-predict.html")
    pause = steps_of(page)[0]["scene"]["pause"]
    page.locator(".scene-next").evaluate("(next, times) => { while (times--) next.click(); }", pause)
    return page.locator(".answer")


def test_an_open_quiz_shows_the_answer_of_another_tab(page, site):
    other = block_python(page.context.new_page())
    at_first_question(other, site)
    at_first_question(page, site).nth(1).click()
    assert other.locator(".answer.chosen").text_content() == page.locator(".answer.chosen").text_content()


def test_a_tab_that_has_missed_an_answer_does_not_overwrite_it(page, site):
    at_first_question(page, site).nth(1).click()
    answered = stored(page)
    page.evaluate("localStorage.clear()")
    page.goto("about:blank")
    answers = at_first_question(page, site)
    page.evaluate("items => Object.assign(localStorage, items)", answered)
    answers.nth(0).click()
    assert stored(page) == answered


def test_an_example_shows_the_stored_answer_when_its_page_returns_from_the_cache(page, site):
    page.goto(f"{site}/models.html")
    page.locator("#guess button").click()
    score, answered = page.locator("#score").text_content(), stored(page)
    page.evaluate("localStorage.clear()")
    page.reload()
    page.locator("#guess:visible").wait_for()
    page.evaluate(RETURN_FROM_CACHE, answered)
    assert page.locator("#score:visible").text_content() == score


def test_try_again_keeps_the_answer_until_a_new_one_is_checked(page, site):
    page.goto(f"{site}/models.html#late-update")
    page.locator("#guess button").click()
    answered = stored(page)
    page.locator("#again").click()
    page.locator("input[value=causal]").check()
    page.reload()
    page.locator("#guess:visible").wait_for()
    assert stored(page) == answered
    page.locator("#guess button").click()
    assert stored(page)["progress:/site/:answer/models/late-update"] == "causal"


def test_back_returns_to_an_example_that_was_opened_without_an_address(page, site):
    page.goto(f"{site}/models.html")
    title = page.locator("#example-title:not(:empty)").text_content()
    page.locator("#guess button").click()
    page.locator("#next-example").click()
    page.locator("#guess:visible").wait_for()
    page.go_back()
    page.locator("#feedback:visible").wait_for()
    assert page.locator("#example-title").text_content() == title


def test_the_ticks_of_an_unfinished_answer_survive_a_reload(page, site):
    page.goto(f"{site}/models.html")
    page.locator("#choices input").first.check()
    page.reload()
    assert page.locator("#choices input").first.is_checked()


def test_restoring_the_code_of_an_exercise_discards_edits_only_after_a_confirmation(page, site):
    page.goto(f"{site}/break.html?exercise=no_write_back")
    replace_code(page, "mine = 1")
    page.locator("#back").click()
    page.get_by_role("button", name="Cancel").click()
    assert page.locator(".cm-content").text_content() == "mine = 1"


def test_a_letter_that_a_scene_does_not_show_gives_no_answer(page, site):
    at_first_question(page, site).first.press("b")
    assert stored(page) == {}


def test_answers_are_erased_only_after_a_confirmation(page, site):
    at_first_question(page, site).first.click()
    answered = stored(page)
    page.locator("#result-link").click()
    page.locator("#answer-again").click()
    page.get_by_role("button", name="Cancel").click()
    assert stored(page) == answered


def test_a_quiz_says_that_blocked_storage_keeps_no_answer(page, site):
    page.add_init_script(BLOCK_STORAGE)
    at_first_question(page, site).first.click()
    assert "are lost" in notice(page, "progress")


def test_the_course_continues_in_a_part_with_one_watched_scene(page, site):
    page.goto(f"{site}/quorum-watch.html")
    step = steps_of(page)[0]
    page.goto(f"{site}/quorum-watch.html#{step['id']}")
    page.locator(".scene-next").evaluate(
        "(next, times) => { while (--times) next.click(); }", len(step["scene"]["steps"])
    )
    page.goto(f"{site}/index.html")
    assert page.locator("#start", has_text="Continue").get_attribute("href") == "quorum-watch.html"


@pytest.fixture
def typed_history(page, site):
    """The checker's text field, into which a history has been typed."""
    page.goto(f"{site}/judge.html")
    page.wait_for_function("() => document.getElementById('options').onsubmit")
    page.locator("textarea").fill(TYPED)
    return page.locator("textarea")


def history_text(page):
    page.wait_for_function("() => document.getElementById('options').onsubmit")
    return page.input_value("textarea")


def choose_file(page, content):
    page.locator("[name=file]").set_input_files(
        {"name": "h.txt", "mimeType": "text/plain", "buffer": content}
    )


def test_a_typed_history_survives_a_reload(typed_history, page):
    page.reload()
    assert history_text(page) == TYPED


def test_editing_a_linked_history_keeps_the_typed_one(typed_history, page, site):
    page.goto("about:blank")
    page.goto(f"{site}/judge.html#history=P1%3A+W(x)b")
    assert history_text(page) == "P1: W(x)b"
    typed_history.fill("P1: W(x)c")
    page.goto(f"{site}/judge.html")
    assert history_text(page) == TYPED


def test_a_refused_file_keeps_the_typed_history(typed_history, page):
    choose_file(page, "P1: W(x)a\r\nP2: W(x)é".encode("cp1252"))
    assert notice(page, "file").startswith("Line 2 of ")
    assert typed_history.input_value() == TYPED


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_a_file_with_a_byte_order_mark_keeps_its_letters(encoding, typed_history, page):
    choose_file(page, "\ufeffP1: W(x)Я".encode(encoding))
    page.get_by_role("button", name="Replace my history").click()
    assert typed_history.input_value() == "P1: W(x)Я"


@pytest.mark.parametrize(("button", "text"), [("Cancel", TYPED), ("Replace my history", "P1: W(x)file")])
def test_a_file_replaces_a_typed_history_only_after_a_confirmation(button, text, typed_history, page):
    choose_file(page, b"P1: W(x)file")
    page.get_by_role("button", name=button).click()
    assert typed_history.input_value() == text


def test_watch_continues_at_the_first_scene_that_is_not_watched(page, site):
    page.goto(f"{site}/quorum-watch.html")
    first, second, *_ = steps_of(page)
    for _ in first["scene"]["steps"][1:]:
        page.keyboard.press("ArrowRight")
    page.goto(f"{site}/index.html")
    page.locator("#start", has_text="Continue").click()
    page.wait_for_url("**/quorum-watch.html#*")
    assert page.url.endswith(f"#{second['id']}")


def test_a_scene_keeps_its_step_over_a_reload(page, site):
    page.goto(f"{site}/quorum-watch.html")
    for _ in range(2):
        page.keyboard.press("ArrowRight")
    page.reload()
    assert page.locator(".scene").get_attribute("data-step") == "2"


def test_a_quiz_with_one_wrong_answer_is_begun(page, site):
    answers = at_first_question(page, site)
    answers.nth([len(answer) for answer in steps_of(page)[0]["question"]["answers"]].index(2)).click()
    assert page.locator(".parts [aria-current]").text_content() == "Predict begun"


def test_resetting_the_progress_resets_the_first_level(page, site):
    page.goto(f"{site}/index.html")
    for move in ("A <-> zk", "B reads colour at 2"):
        page.locator(f'[data-move="{move}"]').click()
    page.locator("#reset").click()
    page.locator("dialog .primary").click()
    assert page.locator(".game").get_attribute("data-status") == "playing"


@pytest.fixture
def with_options(page, site):
    """The checker's page, reloaded after both options were set."""
    page.goto(f"{site}/judge.html")
    page.get_by_text("more options").click()
    page.locator("[name=initial-value]").fill("0")
    page.locator("[name=nil-reads]").select_option("ignore")
    page.reload()
    return page


def options_of(page):
    return [page.locator(f"[name={name}]:visible").input_value() for name in ("initial-value", "nil-reads")]


def test_the_options_of_a_history_survive_a_reload(with_options):
    assert options_of(with_options) == ["0", "ignore"]


def test_starting_over_clears_the_options_of_a_history(with_options):
    with_options.locator("#start-over").click()
    assert options_of(with_options) == ["", ""]


def test_a_long_history_survives_a_reload(page, site):
    page.goto(f"{site}/judge.html")
    long = f"{TYPED}{' ' * 100_000}R(x)mine"
    page.locator("textarea").fill(long)
    page.reload()
    assert page.locator("textarea").input_value() == long


def test_a_level_that_loads_removes_the_error_about_an_earlier_one(page, site):
    page.goto(f"{site}/game.html?level=overlap")
    page.locator("#game[data-status]").wait_for()
    page.route("**/*.json", lambda route: route.fulfill(status=503))
    page.locator("#w").select_option("1")
    assert "503" in notice(page, "startup")
    page.unroute("**/*.json")
    page.locator("#w").select_option("3")
    page.wait_for_url("**w=3*")
    assert not page.locator("#notice-startup").count()
