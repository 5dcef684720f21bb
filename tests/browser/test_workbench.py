"""These tests check the Break and Write pages in Chromium. test_course.py goes through both in a chapter."""

import json
import re

import pytest

from browser.build.chapters import chapters
from homework.grading.grader import grade
from homework.grading.isolated_run import load_assignment
from lab.exercise_patches import EXERCISES
from tests.browser.pages import (
    accessibility_faults,
    block_python,
    confined,
    layout_faults,
    open_page,
    replace_code,
    submit,
    type_keys,
)
from tests.browser.test_attack import COUNTS_VALUES
from tests.commands import ROOT
from tests.homework import eventual_answers
from tests.user_files import user_modules

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

# The other functions' mistakes must not keep the last one from getting its counterexample. The recursion
# would overflow the browser's own stack, and the grading image has no turtle.
MISTAKES = """from functools import partial
def adopts(held, offered):
    return partial(adopts)(held, offered)
def draw(): import turtle


def newest(answers):
    return max(answers, key=lambda answer: answer.version)

def next_version(answers, write_id):
    raise NotImplementedError

def needs_write_back(answers, w):
    return False
"""
ENDLESS_IN_SIMULATION = """from app.consistency.engine.versions import Version
def next_version(answers, write_id):
    while 3 < len(write_id) < 40: pass
    return Version(max(answer.version.counter for answer in answers) + 1, write_id)
"""
RECORD_BADGES = """() => {
  window.badges = [];
  const record = () => badges.push(document.querySelector("[data-step=simulation] .badge")?.textContent);
  new MutationObserver(record).observe(grading, {childList: true, subtree: true});
}"""


@pytest.fixture
def page(page):
    """A page of a phone's size. A JavaScript error fails the test."""
    errors = []
    page.set_viewport_size({"width": 390, "height": 844})
    page.on("pageerror", lambda error: errors.append(str(error)))
    yield page
    assert errors == []


@pytest.fixture
def page_without_python(page):
    return block_python(page)


def outcome(page):
    """Wait for the message about a finished run, and return its style: "good", "bad" or "warn"."""
    return page.locator("#outcome:is(.good, .bad, .warn):visible").get_attribute("class").split()[-1]


def show_grade(page, site, folder, answer):
    """Grade an answer outside the browser, which is faster, and let the page show the result."""
    file = folder / "quorum.py"
    file.write_text(answer, encoding="utf-8")
    page.goto(f"{site}/homework.html?assignment=quorum")
    show = "async (result) => (await import('./tab/grading.js')).showGrading(grading, result, true, {})"
    page.evaluate(show, grade("quorum", file).model_dump(mode="json"))
    return page


def test_every_exercise_of_a_chapter_has_a_diff_and_a_question(built_site):
    listed = json.loads((built_site / "tab" / "exercises.json").read_bytes())["exercises"]
    complete = {exercise["name"] for exercise in listed if exercise["diff"] and exercise["question"]}
    # A module needs several patches for a question, and a user's module may have only one.
    shipped = [chapter for chapter in chapters() if chapter.id not in user_modules()]
    added = {name for chapter in chapters() if chapter not in shipped for name in chapter.exercises}
    assert {name for chapter in shipped for name in chapter.exercises} == complete - added


def test_the_change_breaks_the_protocol_and_the_original_holds(page, site, axe):
    page.goto(f"{site}/break.html?exercise=no_write_back")
    assert "needs_write_back" in page.locator("#diff del").first.text_content()
    submit(page)
    assert outcome(page) == "bad"
    assert page.locator("#explanation").is_visible()
    page.frame_locator("#timeline").get_by_text("With the change").first.wait_for()
    assert accessibility_faults(page, axe) == []
    assert page.locator("#text-changed").is_hidden()
    page.locator("#back").click()
    assert page.locator("#text-changed").is_visible()
    assert outcome(page) == "bad"
    submit(page)
    assert outcome(page) == "good"
    assert page.locator("#text-changed").is_hidden()
    assert page.locator("#explanation").is_hidden()


def test_the_address_of_an_unchanged_file_runs_it_with_random_faults(page, site):
    page.goto(f"{site}/break.html?exercise=app/consistency/quorum.py")
    page.locator("#own-change").wait_for()
    page.get_by_text("More options").click()
    page.locator("[name=seeds]").fill("1")
    assert page.locator("#text-changed").is_hidden()
    submit(page)
    page.locator(".cm-content").press("#")  # during the run
    assert outcome(page) == "good"
    assert page.locator("#text-changed").is_visible()


def test_an_exception_in_a_green_thread_gives_no_green_result(page, site):
    page.goto(f"{site}/break.html?exercise=app/consistency/quorum.py")
    page.locator("#own-change").wait_for()
    page.get_by_text("More options").click()
    page.locator("[name=seeds]").fill("1")
    code = (ROOT / "app/consistency/quorum.py").read_text(encoding="utf-8")
    replace_code(page, code.replace("return offered > held", "return true"))
    submit(page)
    assert outcome(page) == "warn"
    assert re.search(r"NameError: .* \(quorum.py, line \d+\)", page.locator("#outcome").text_content())


def test_every_scenario_shows_its_violation_with_the_default_settings(page, site, built_site):
    """A course module's exercises are searched, which is slow. test_course_modules.py finds their bugs."""
    listed = json.loads((built_site / "tab" / "exercises.json").read_bytes())["exercises"]
    names = [exercise["name"] for exercise in listed if exercise["name"] in EXERCISES]
    page.goto(f"{site}/break.html")
    for name in names:
        page.locator("#choice").select_option(name)
        submit(page)
        assert outcome(page) == "bad", name
        assert page.locator("#explanation").is_visible(), name
    assert "small_quorums" in names


def test_runs_that_miss_an_exercises_bug_are_not_shown_as_a_success(page, site):
    page.goto(f"{site}/break.html?exercise=no_epoch_check")
    page.get_by_text("More options").click()
    page.locator("[name=seeds]").fill("1")
    page.locator("#search").click()
    assert outcome(page) == "warn"


@pytest.mark.parametrize(
    ("code", "message"),
    [
        ("x = 1\nwhile True: pass", "near line 2"),
        ("x = 1\n\ndef f(:", "Line 3"),
        ("x = 1\nunknown", "Line 2 raised NameError"),
    ],
)
def test_an_endless_loop_or_a_syntax_error_is_reported_with_its_line(code, message, page, site):
    page.goto(f"{site}/break.html?exercise=no_write_back")
    replace_code(page, code)
    submit(page)
    assert outcome(page) == "warn"
    assert message in page.locator("#outcome").text_content()


def test_a_search_counts_its_seeds_and_does_not_call_the_changed_code_correct(page, site):
    page.goto(f"{site}/break.html?exercise=commit_ready_first")  # its search needs its `first_seed`
    submit(page)
    page.locator("#outcome", has_text=re.compile(r"Seed \d+ of 60")).wait_for()
    assert outcome(page) == "bad"
    replay = page.frame_locator("#timeline")
    replay.get_by_text("Act 2: With the change").wait_for(state="attached")
    assert "Correct version" not in replay.locator("body").inner_text()


def test_a_loop_that_is_endless_only_in_the_simulation_fails_that_step(page, site):
    page.goto(f"{site}/homework.html?assignment=quorum")
    replace_code(page, ENDLESS_IN_SIMULATION)
    submit(page)
    page.locator("[data-step=simulation] .badge.bad").wait_for()
    assert "line 3 does not end. (quorum.py, line 3)" in page.locator("#grading").inner_text()


def test_grading_ends_code_that_is_endless_without_a_loop(page, site):
    page.add_init_script(
        "const every = setInterval; window.setInterval = (act) => every(() => window.hurry && act(), 1)"
    )
    page.goto(f"{site}/homework.html?assignment=quorum")
    replace_code(page, "import itertools\nall(itertools.repeat(1))")
    submit(page)
    page.evaluate("window.hurry = true")
    assert outcome(page) == "warn"
    assert "took too long" in page.locator("#outcome").text_content()


def test_an_invalid_field_is_unfolded(page_without_python, site):
    page_without_python.goto(f"{site}/break.html")
    page_without_python.locator("[name=seeds]").evaluate("field => field.value = ''")
    submit(page_without_python)
    assert page_without_python.locator("[name=seeds]").is_visible()


def test_the_chosen_exercise_and_its_prediction_survive_a_reload(page_without_python, site):
    page = page_without_python
    page.goto(f"{site}/break.html")
    page.select_option("[name=exercise]", "ack_first")
    page.locator("#prediction .answer").first.click()
    page.reload()
    page.locator("#prediction .answer.wrong").wait_for()
    assert page.locator("[name=exercise]").input_value() == "ack_first"


@pytest.fixture
def edited_exercise(page_without_python, site):
    page = page_without_python
    page.goto(f"{site}/break.html?exercise=ack_first")
    page.locator(".cm-content", has_text="def ").press("#")
    return page


@pytest.mark.parametrize(
    ("button", "exercise", "state"),
    [
        ("Cancel", "ack_first", "(with your edits)"),
        ("Discard my edits", "no_write_back", "(with the change)"),
    ],
)
def test_another_exercise_replaces_edits_only_after_a_confirmation(button, exercise, state, edited_exercise):
    page = edited_exercise
    page.select_option("[name=exercise]", "no_write_back")
    assert page.get_by_role("dialog").is_visible()
    page.get_by_role("button", name=button).click()
    assert page.input_value("[name=exercise]") == exercise
    assert page.text_content("#file").endswith(state)


def test_leaving_an_edited_exercise_asks_first(edited_exercise):
    asked = []
    edited_exercise.on("dialog", lambda dialog: (asked.append(dialog.type), dialog.accept()))
    edited_exercise.reload()
    assert asked == ["beforeunload"]


@pytest.mark.parametrize("name", ["break.html", "homework.html", "judge.html"])
def test_a_copy_of_a_page_works_without_the_line_about_changed_text(name, page, site, built_site):
    html, count = re.subn(r"<p [^>]*text-changed.*?</p>", "", (built_site / name).read_text(encoding="utf-8"))
    assert count
    page.route("**/mine.html", lambda route: route.fulfill(body=html, content_type="text/html"))
    block_python(page).goto(f"{site}/mine.html")
    submit(page)
    assert page.locator("#output, #full-output").is_visible()


@pytest.mark.parametrize("address", ["break.html?exercise=ack_first", "homework.html?assignment=pair"])
def test_a_page_opens_at_its_task_and_is_accessible(address, page_without_python, site, axe):
    page = page_without_python
    page.goto(f"{site}/{address}")
    page.locator("#task-text a").first.wait_for(state="attached")
    assert accessibility_faults(page, axe) == []
    assert layout_faults(page) == []
    assert page.evaluate("scrollY") == 0
    assert "make homework" not in page.locator("main").text_content()


@pytest.mark.parametrize("width", [390, 1366])
def test_the_editor_of_write_is_on_the_first_screen(width, page_without_python, site):
    page = page_without_python
    page.set_viewport_size({"width": width, "height": 700})
    page.goto(f"{site}/homework.html?assignment=quorum")
    page.locator("#task-text a").first.wait_for(state="attached")
    page.locator("#notices").evaluate("notices => notices.remove()")
    assert page.locator(".cm-editor").bounding_box()["y"] < 500
    assert page.locator("#task-text").is_visible() == (width == 1366)


@pytest.mark.parametrize(
    ("assignment", "demo"), [("eventual", "easy"), ("pair", "medium"), ("quorum", "hard")]
)
def test_a_chapter_ends_with_its_script(assignment, demo, page_without_python, site):
    page = page_without_python
    page.goto(f"{site}/homework.html?assignment={assignment}")
    assert page.locator("#chapter-script pre:visible").first.text_content() == f"make demo {demo}"
    page.locator("#chapter-script a").first.click()
    page.locator("h1", has_text=f"demo_{demo}_").wait_for()


def test_the_grade_shows_a_functions_points_in_all_steps(page_without_python, site, tmp_path):
    nearly = "def newest(answers): return max(answers, key=lambda answer: answer.version.counter)"
    page = show_grade(page_without_python, site, tmp_path, nearly)
    assert page.locator("[data-function=newest]").get_attribute("data-status") == "nearly correct"
    assert "12.5 of 25" in page.locator("[data-function=newest]").inner_text()


def test_a_step_in_which_the_reference_ran_has_no_green_badge(page_without_python, site, tmp_path):
    only_one = "def newest(answers): return max(answers, key=lambda answer: answer.version)"
    page = show_grade(page_without_python, site, tmp_path, only_one)
    assert page.locator("[data-step=simulation] .badge").text_content() == "did not run all of your code"
    assert page.locator("[data-step] .badge.good").count() == 0


def test_the_editor_opens_at_the_first_function(page_without_python, site):
    page = page_without_python
    page.goto(f"{site}/homework.html?assignment=pair")
    page.wait_for_function("() => document.querySelector('.cm-scroller')?.scrollTop", timeout=60_000)
    line = page.locator(".cm-line", has_text="def is_valid_ack").bounding_box()
    assert 0 <= line["y"] - page.locator(".cm-editor").bounding_box()["y"] < 60


def test_the_editor_follows_the_dark_theme(page_without_python, site):
    page = page_without_python
    page.emulate_media(color_scheme="dark")
    page.goto(f"{site}/homework.html")
    colour = page.locator(".cm-editor").evaluate("editor => getComputedStyle(editor).backgroundColor")
    assert max(map(int, colour.removeprefix("rgb(").removesuffix(")").split(","))) < 64


def test_an_error_of_the_whole_file_is_shown_once_and_as_text(page_without_python, site, tmp_path):
    page = show_grade(page_without_python, site, tmp_path, "raise ValueError('<b>bold</b>')")
    assert page.locator("#grading").inner_text().count("<b>bold</b>") == 1


@pytest.fixture(scope="module")
def graded(opener, site):
    """A phone's page on which the test cases have run. The slow simulation was stopped in its second run."""
    with open_page(opener) as page, confined(page, site):
        page.goto(f"{site}/homework.html?assignment=quorum")
        replace_code(page, MISTAKES)
        page.evaluate(RECORD_BADGES)
        submit(page)
        page.wait_for_function("() => badges.some((text) => text?.startsWith('run 2 '))", polling=50)
        page.locator("#stop").dispatch_event("click")
        yield page


def settled(page):
    """Wait until the board has loaded the code or given up, and return the sentence about that."""
    page.locator("#attack:not([data-state=waiting])").wait_for()
    return page.locator("#attack-note").text_content()


def play(page, button):
    """Press a button of the game, and wait for the next position."""
    page.evaluate("() => document.querySelector('#attack .nodes').classList.add('old')")
    page.locator("#attack-game").get_by_role("button", name=button).first.click()
    page.locator("#attack .nodes.old").wait_for(state="detached")
    return page.locator("#attack-game").get_attribute("data-status")


def test_the_score_of_a_stopped_grading_does_not_look_final(graded):
    assert re.fullmatch(r"Stopped.* points so far", graded.locator("#score").text_content())


def test_a_failed_function_shows_its_case(graded):
    statuses = graded.locator(".functions li").evaluate_all("rows => rows.map((row) => row.dataset.status)")
    assert statuses == ["passed", "unwritten", "failed", "failed"]
    call, expected, got = graded.locator("[data-function=needs_write_back] dd").all_text_contents()
    assert (call.partition("(")[0], expected, got) == ("needs_write_back", "True", "False")


def test_the_simulation_counts_its_runs(graded):
    total = load_assignment("quorum").seeds
    assert {f"run 1 of {total} …", f"run 2 of {total} …"} <= set(graded.evaluate("badges"))


def test_the_page_reports_endless_recursion_and_new_syntax_as_a_terminal_would(graded):
    assert "adopts, line 3 raised RecursionError" in graded.locator("[data-function=adopts]").inner_text()
    (warning,) = graded.locator("#grading .callout.warn").all_text_contents()
    assert warning.startswith("quorum.py, line 4 ")


def test_the_score_says_while_the_code_differs_from_the_graded_code(graded):
    replace_code(graded, MISTAKES)
    score = graded.locator("#grading").inner_text()
    type_keys(graded, "#")
    line, _, rest = graded.locator("#grading").inner_text().partition("\n")
    assert line.startswith("The text has changed")
    assert rest.strip() == score
    type_keys(graded, "<Backspace>")
    assert graded.locator("#grading").inner_text() == score


def test_a_counterexample_can_be_stepped_through_undone_and_repaired(graded, axe):
    page = graded
    replace_code(page, MISTAKES)
    page.locator("[data-function=needs_write_back] .counterexample").click()
    assert "the course's newest, next_version and adopts" in settled(page)
    total = int(re.search(r"1 of (\d+)", page.locator("#next-move").text_content())[1])
    assert [play(page, "Next move") for _ in range(total)] == ["playing"] * (total - 1) + ["won"]
    assert accessibility_faults(page, axe) + layout_faults(page) == []
    assert [play(page, "Undo"), play(page, "Next move")] == ["playing", "won"]
    replace_code(page, MISTAKES.replace("return False", "return True"))
    page.locator("#attack-reload").click()
    settled(page)
    assert page.locator("#attack-game").get_attribute("data-status") == "playing"


def test_without_a_short_run_the_case_is_shown_and_a_long_search_is_offered(graded):
    replace_code(graded, COUNTS_VALUES)
    graded.locator("[data-function=needs_write_back] .counterexample").click()
    assert settled(graded).startswith("No short run was found")
    assert graded.locator("#attack-case dd:visible").first.text_content().startswith("needs_write_back(")
    assert graded.locator("#outcome").is_hidden()
    graded.locator("#search-longer").click()
    graded.get_by_role("button", name="Stop the search").dispatch_event("click")
    assert graded.locator("#outcome").is_hidden()


def test_the_board_says_what_is_wrong_with_code_that_does_not_run(graded):
    replace_code(graded, "def newest(answers):\n    raise NotImplementedError\n")
    graded.locator("#attack-open").click()
    assert settled(graded) == "There is nothing to attack yet: write newest first."
    replace_code(graded, "def needs_write_back(answers, w):\n    raise ValueError('<b>')\n")
    graded.locator("#attack-reload").click()
    settled(graded)
    graded.locator("#attack-levels").get_by_role("button", name="New, then old").click()
    settled(graded)
    assert graded.locator(".game-faults").is_hidden()
    play(graded, "Read")
    while graded.locator("#attack-game").get_attribute("data-status") == "playing":
        play(graded, "what do you have")
    assert "ValueError at quorum.py line 2: <b>" in graded.locator("#attack .game-status").text_content()


def test_attack_waits_for_a_student_who_thinks_and_still_stops_an_endless_loop(page, site):
    """During the pause, the student's ``publish`` is suspended in a request."""
    page.goto(f"{site}/homework.html?assignment=eventual")
    replace_code(page, eventual_answers.RIGHT)
    page.locator("#attack-open").click()
    settled(page)
    play(page, "Set colour")
    page.wait_for_timeout(10_000)
    play(page, "Set shape")
    while page.locator("#attack-game").get_attribute("data-status") == "playing":
        play(page, "to ZooKeeper")
    assert "Your code has kept the guarantee" in page.locator("#attack .game-status").text_content()
    replace_code(page, f"{eventual_answers.RIGHT}\ndef publish(*_, **__):\n    while True: pass\n")
    assert "Your earlier code has kept" in page.locator("#attack .game-status").text_content()
    page.locator("#attack-reload").click()
    settled(page)
    assert "steps, at eventual.py line" in page.locator("#attack .game-status").text_content()


WATCH_A_SILENT_WORKER = """async () => {
  const { AttackWorker } = await import("./tab/attack_worker.js");
  const python = {
    async run(_, hear) {
      queueMicrotask(() => hear({ reply: "{}" }));
      return { tell() {}, stop() {} };
    },
  };
  Object.defineProperty(document, "hidden", { value: true, writable: true });
  window.outcome = "waiting";
  new AttackWorker(python).call("position", []).catch(() => (window.outcome = "stopped"));
}"""


def test_the_pages_own_limit_on_a_move_pauses_while_the_tab_is_hidden(context, site):
    page = context.new_page()
    page.clock.install()
    page.goto(f"{site}/licences.txt")
    page.evaluate(WATCH_A_SILENT_WORKER)
    page.clock.run_for(70_000)
    assert page.evaluate("outcome") == "waiting"
    page.evaluate("document.hidden = false")
    page.clock.run_for(70_000)
    assert page.evaluate("outcome") == "stopped"


@pytest.mark.parametrize(
    "code", ["lazy import json", "pairs = [*pair for pair in ()]", "both = {**d for d in ()}"]
)
def test_syntax_of_a_newer_python_gets_a_hint(code, page, site):
    page.goto(f"{site}/homework.html")
    replace_code(page, code)
    submit(page)
    assert "Line 1 needs Python 3.15" in page.locator("#grading:visible").text_content()
