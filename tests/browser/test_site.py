"""These tests check the built site in Chromium.

A plain static server serves the site below a folder. The browser can reach nothing else.
"""

import json
import re

import pytest

from lab.demos import DEMOS
from proof.bench.site_loading import SITE
from tests.app.classroom.live.test_downloads import saved
from tests.browser.pages import accessibility_faults, confined, open_page, replace_code, result, submit
from tests.commands import ROOT, python
from tests.homework.eventual_answers import RIGHT
from tests.homework.few_runs import shortened_on_the_site
from tests.homework.habits import with_habits

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

VERDICT = "#verdict:not(:empty)"
# Only a terminal says that the tour has run in place of the script, and advises a command.
TERMINAL_LINES = re.compile(r"\Atour: .*\n|^\nOne run can miss .*\n.*\n", re.M)


@pytest.fixture
def tab(page, site):
    """A page that can reach only this site. Any other request or a JavaScript error fails the test."""
    with confined(page, site) as tab:
        yield tab


def text(tab):
    """Wait for the verdict, and return the output of the run."""
    tab.locator(VERDICT).wait_for(state="attached")  # the checker's page folds the output away
    return tab.locator("#text").text_content()


@pytest.mark.parametrize("demo", [*DEMOS, "commit"], scope="class")
class TestALiveDemo:
    """These tests share one run of each demo."""

    @pytest.fixture(scope="class")
    @staticmethod
    def tab(demo, opener, site):
        with open_page(opener) as page, confined(page, site) as tab:
            if demo in DEMOS:  # one module that browser/build/compile.py lacks would double a tour's download
                tab.route("**/rest.pack", lambda route: route.fulfill(status=503))
            tab.goto(f"{site}/index.html?demo={demo}&seed=7&operations=20")
            yield tab

    def test_prints_the_same_in_a_tab_as_in_a_terminal(self, demo, tab):
        terminal = python(
            "-m", "lab", "tour", demo, "--simulated", "--seed", "7", "--operations", "20"
        ).stdout
        assert text(tab) == TERMINAL_LINES.sub("", terminal).replace(
            "add the option --seed 7", "use the seed 7 again"
        )
        assert tab.locator("#verdict").text_content() == terminal.splitlines()[-1]
        assert f"\n{tab.locator('#notes').text_content()}\nVERDICT " in terminal
        assert tab.frame_locator("#timeline").locator("h1").text_content()
        assert tab.evaluate("document.documentElement.scrollWidth") <= 390  # the width of a phone

    def test_labels_both_versions(self, demo, tab, axe):
        assert result(tab).startswith("VERDICT held")
        assert tab.locator("#notes.good, #verdict.good").count() == 2
        if demo == "hard":  # the pages of the other demos have the same elements
            assert accessibility_faults(tab, axe) == []


def test_demo_can_be_stepped_through_by_keyboard(tab, site):
    tab.goto(f"{site}/index.html?demo=hard&seed=7&protocol=notes&operations=4&step=on")
    while not tab.locator(VERDICT).count():
        tab.locator(f"#enter:visible, {VERDICT}").first.wait_for()
        if tab.locator("#question:visible").count():
            tab.keyboard.press("Enter")
            assert not tab.locator("#question .chosen").count(), "one more Enter is no answer"
            tab.keyboard.press("a")
        tab.keyboard.press("Enter")
    assert "Predict: " in text(tab)
    assert "NAIVE" not in text(tab)


def test_a_course_modules_demo_asks_its_question(tab, site):
    tab.goto(f"{site}/demos.html?demo=commit&seed=7&step=on")
    while not tab.locator(f"#question:visible, {VERDICT}").count():
        tab.locator(f"#enter:visible, #question:visible, {VERDICT}").first.wait_for()
        tab.keyboard.press("Enter")
    assert tab.locator("#question").is_visible(), tab.locator("#text").text_content()


def test_each_download_of_the_site_delivers_its_file(tab, site):
    tab.goto(f"{site}/homework.html?assignment=quorum")
    tab.locator(".cm-content").wait_for()
    assert saved(tab, tab.locator("#save")) == ("quorum.py", (ROOT / "homework" / "quorum.py").read_bytes())

    tab.goto(f"{site}/game.html?level=write-back&moves=A+%3C-%3E+1")
    tab.locator("#open-more").click()
    name, scenario = saved(tab, tab.locator("#save"))
    assert (name, b"A <-> 1" in scenario) == ("write-back.txt", True)

    tab.goto(f"{site}/break.html?exercise=no_write_back")
    submit(tab)
    button = tab.frame_locator("#timeline").get_by_text("Save as SVG")
    button.evaluate("button => button.closest('details')?.setAttribute('open', '')")
    name, picture = saved(tab, button)
    assert (name[-4:], b"<svg" in picture) == (".svg", True)


def test_assignment_can_be_graded_solved_and_saved(tab, site, tmp_path):
    tab.goto(f"{site}/homework.html?assignment=eventual")
    grade = tab.locator("#options button:text('Grade')")
    grade.click()
    answer = tmp_path / "eventual.py"
    answer.write_text((ROOT / "homework" / "eventual.py").read_text(encoding="utf-8"), encoding="utf-8")
    assert text(tab) == python("-m", "homework", "eventual", answer).stdout
    right = shortened_on_the_site(RIGHT, "homework/grading/eventual_cases.py")
    replace_code(tab, right)
    grade.click()
    assert text(tab).endswith("SCORE 100 of 100: all steps passed\n")
    with tab.expect_download() as download:
        tab.locator("#save").click()
    assert download.value.suggested_filename == "eventual.py"
    assert download.value.path().read_text(encoding="utf-8").strip() == right.strip()
    tab.reload()
    assert "def newer" in tab.locator(".cm-content").text_content()


def test_an_answer_that_prints_and_writes_files_passes_the_test_cases(tab, site):
    tab.goto(f"{site}/homework.html?assignment=eventual")
    replace_code(tab, with_habits(RIGHT, "newer"))
    tab.locator("#options button:text('Grade')").click()
    tab.locator("[data-function=newer][data-status]").wait_for()
    assert tab.locator("[data-function=newer]").get_attribute("data-status") == "passed"


def test_browser_without_stack_switching_says_so_judges_and_grades_half(tab, site):
    without = "delete WebAssembly.Suspending;\n"
    tab.add_init_script(without)
    worker = without + (SITE / "tab" / "worker.js").read_text(encoding="utf-8")
    tab.context.route(
        "**/tab/worker.js", lambda route: route.fulfill(body=worker, content_type="text/javascript")
    )
    tab.goto(f"{site}/index.html?demo=hard&seed=7")
    assert "Chrome" in tab.locator("#said:not(:empty)").text_content()
    assert "iOS 27" in tab.locator("#said").text_content()
    tab.goto(f"{site}/homework.html?assignment=eventual")
    replace_code(tab, RIGHT)
    tab.locator("#options button:text('Grade')").click()
    assert text(tab).endswith("SCORE 50 of 50: all steps passed\n")
    tab.goto(f"{site}/judge.html")
    tab.locator("#options button:text('Check')").click()
    assert "VERDICT violated: not linearizable: P2 read NIL" in text(tab)


COUNT_COMPILED = """
import dataclasses, importlib, sys

def run(_timeline):
    compiled = []
    sys.addaudithook(lambda event, given: event == "compile" and compiled.append(given[0]))
    importlib.import_module("app.checker.verdict")
    print(len(compiled), end=" ")
    dataclasses.make_dataclass("Unknown", ["to_the_build"])
    print(len(compiled) > 0)
"""
RUN_MODULE = """async (source) => {
  const { Python } = await import("./tab/python.js");
  const order = {files: {"/project/probe.py": source}, act: "probe:run", given: []};
  let output = "";
  return new Promise((resolve) => new Python("worker.js", () => {}).run(order, ({text, failed}) => {
    if (text === undefined) resolve(failed ?? output);
    output += text;
  }));
}"""


def test_the_dataclasses_of_a_demo_are_imported_without_compiling(tab, site):
    tab.goto(f"{site}/models.html")
    assert tab.evaluate(RUN_MODULE, COUNT_COMPILED) == "0 True\n"


def test_the_initial_value_reaches_the_checker(tab, site):
    tab.goto(f"{site}/judge.html")
    tab.fill(
        "textarea", "{:process 0, :type :invoke, :f :read}\n{:process 0, :type :ok, :f :read, :value 4}\n"
    )
    tab.locator("#options button:text('Check')").click()
    assert "VERDICT violated" in text(tab)
    tab.locator("#options summary").click()
    tab.fill("[name=initial-value]", "4")
    tab.select_option("[name=nil-reads]", "check")
    tab.locator("#options button:text('Check')").click()
    assert "VERDICT held" in text(tab)
    timeline = tab.frame_locator("#timeline")
    timeline.locator("#outcome:not(:empty)").wait_for()
    tab.locator("#timeline").scroll_into_view_if_needed()
    timeline.locator("html[data-drawn]").wait_for()  # although the frame was hidden during the second check


REACHES = """
import js
def newer(held, offered):
    found = [name for name in {names} if hasattr(js, name)]
    raise ValueError(f"reached: {{found}}")
"""
# The grader ends a loop that it can trace. It could do so before the test has pressed Stop.
ENDLESS = "import sys; sys.settrace(None)\nwhile True: pass"


def test_student_code_is_isolated_and_can_be_stopped(tab, site):
    names = json.dumps(
        ["fetch", "XMLHttpRequest", "WebSocket", "importScripts", "postMessage", "document", "Worker"]
    )
    tab.goto(f"{site}/homework.html?assignment=eventual")
    replace_code(tab, REACHES.format(names=names))
    tab.locator("#options button:text('Grade')").click()
    assert "reached: []" in text(tab)
    replace_code(tab, ENDLESS)
    tab.locator("#options button:text('Grade')").click()
    tab.locator("#text:has-text(' ... ')").wait_for(state="attached")  # the output is folded away
    tab.locator("#stop").click()
    replace_code(tab, "")
    tab.locator("#options button:text('Grade')").click()
    assert "eventual.py does not define newer" in text(tab)
