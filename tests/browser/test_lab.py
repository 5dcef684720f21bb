"""These tests check the lab's page in Chromium. They share one running lab, because starting it is slow."""

import json
import re
from types import SimpleNamespace

import pytest

from app.lesson.questions import LESSON
from tests.app.classroom.live.test_downloads import check_the_downloads
from tests.app.classroom.live.test_lesson import SEEN, done_whole
from tests.app.web.page.conftest import Tab
from tests.browser.pages import accessibility_faults, confined, layout_faults, open_page, wait_until
from tests.chromium import serious_faults

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

RECORD_STATUS = """() => {
  window.statuses = [];
  new MutationObserver(() => statuses.push(said.textContent)).observe(said, {childList: true});
}"""
POST = """async ([path, body]) => {
  const headers = {"Content-Type": "application/json"};
  const json = JSON.stringify({...body, page: "0123abcd"});
  const response = await fetch(path, {method: "POST", headers, body: json});
  if (!response.ok) throw new Error(await response.text());
}"""
# The lab replaces Date.now with its own clock, which runs on until the steps in progress have finished.
CLOCK_STANDS_STILL = """() => {
  const realTime = parent.performance.now();
  if (window.lastReading?.time !== Date.now()) window.lastReading = {time: Date.now(), at: realTime};
  return realTime - lastReading.at > 500;
}"""
WRONG_ANSWER = [len(answer) for answer in LESSON[0]["answers"]].index(2)


class FramedTab(Tab):
    """The page of ``make lab`` inside the frame of the laboratory page."""

    def __init__(self, tab):
        self.page = tab.locator("#page[src]").element_handle().content_frame()
        self.page.keyboard = tab.keyboard
        self.says("#connection", "Connected")

    def until(self, script, **options):
        """Poll with the outer page's timer. The frame's timers stop with the lab's clock."""
        poll = f"""async (given) => {{
          for (;; await new Promise((next) => parent.setTimeout(next, 100))) {{
            const result = ({script})(given);
            if (result) return result;
          }}
        }}"""
        return self.page.wait_for_function(poll, **options)

    def fetched(self, path):
        return self.page.evaluate("async (path) => (await fetch(path)).text()", path)


@pytest.fixture(scope="module")
def first_visit(opener, site):
    """A page on which the first question was answered wrongly before Python came, and what it showed."""
    with open_page(opener) as page, confined(page, site) as tab:
        held = []
        tab.route("**/packs.json", lambda route: held.append(route), times=1)
        tab.set_viewport_size({"width": 1366, "height": 900})
        tab.goto(f"{site}/laboratory.html")
        tab.locator("#first-question .answer").nth(WRONG_ANSWER).click()
        tab.evaluate(RECORD_STATUS)
        wait_until(tab, lambda: held)
        held[0].continue_()
        lab = FramedTab(tab)
        lab.page.locator("#lesson-open").wait_for()
        feedback = lab.page.text_content("#feedback")
        panels = lab.page.locator("#bench > section:visible").evaluate_all("all => all.map(({id}) => id)")
        lab.press("#lesson-open")  # closes the lesson
        yield SimpleNamespace(tab=tab, statuses=tab.evaluate("statuses"), feedback=feedback, panels=panels)


@pytest.fixture
def tab(first_visit):
    return first_visit.tab


@pytest.fixture
def lab(tab):
    """The laboratory, which runs at four times the normal speed during the test and is paused afterwards."""
    tab.locator("#paces button", has_text="4").click()
    yield FramedTab(tab)
    tab.locator("#paces button", has_text="Pause").click()


def test_the_first_question_needs_no_python(context, site, axe):
    context.route("**/packs.json", lambda route: None)
    page = context.new_page()
    page.set_viewport_size({"width": 390, "height": 844})
    page.goto(f"{site}/laboratory.html")
    page.locator("#first-question .answer").nth(WRONG_ANSWER).click()
    assert LESSON[0]["why"] in page.locator("#first-question .feedback .bad").text_content()
    assert accessibility_faults(page, axe) + layout_faults(page) == []


def test_the_lesson_opens_with_the_answer_that_was_given_while_python_loaded(first_visit):
    assert LESSON[0]["answers"][WRONG_ANSWER][1] in first_visit.feedback


def test_the_lesson_shows_the_workers_and_one_panel(first_visit):
    assert first_visit.panels == ["pods", LESSON[0]["panel"]]


def test_an_idle_lab_keeps_its_service_worker_alive(tab):
    """Firefox stops a service worker that gets no events, although it still serves a stream."""
    tab.evaluate("""() => {
      const post = ServiceWorker.prototype.postMessage;
      ServiceWorker.prototype.postMessage = function (...given) {
        window.woken = this.scriptURL;
        post.apply(this, given);
      };
    }""")
    assert tab.wait_for_function("() => window.woken", polling=200).json_value().endswith("/seam.js")


def test_the_lab_has_the_typeface_of_the_course(tab):
    font = "body => getComputedStyle(body).fontFamily"
    assert tab.frame_locator("#page").locator("body").evaluate(font) == tab.locator("body").evaluate(font)


def test_the_progress_counts_everything_that_the_lab_downloads(first_visit, built_site):
    sizes = json.loads((built_site / "tab" / "packs.json").read_bytes())["sizes"]
    totals = re.findall(r"\d+ of (\d+) MB", " ".join(first_visit.statuses))
    assert set(totals) == {str(round(sum(sizes.values()) / 1e6))}


def test_the_lab_has_no_serious_fault_for_a_screen_reader(tab, axe):
    assert not serious_faults(tab, axe)
    assert not serious_faults(tab, axe, "dark")


def test_the_lab_goes_back_to_the_moment_of_a_violation(lab, tab):
    lab.page.evaluate(POST, ["bench/dial", {"w": 3, "r": 3}])
    lab.says("#notes-verdict", "no operations")
    for value, replicas in [("red", [1, 2, 3, 4, 5]), ("green", [1, 4, 5]), ("blue", [2, 3, 5])]:
        lab.page.evaluate(POST, ["bench/write", {"value": value, "replicas": replicas}])
    lab.page.evaluate(POST, ["bench/read", {"replicas": [1, 2, 3]}])
    verdict = lab.says("#notes-verdict", "VIOLATED")
    lab.page.evaluate(POST, ["bench/dial", {"w": 3, "r": 3}])  # a new round, which forgets the violation
    lab.says("#notes-verdict", "no operations")

    tab.locator("#rewind:has(#has-violation:visible)").click()
    tab.locator("#go-to-violation").click()
    tab.locator("#paused").wait_for()

    assert "after the naive version's violation" in tab.locator("#pause-reason").text_content()
    assert FramedTab(tab).page.text_content("#notes-verdict") == verdict


def test_laboratory_can_pause_and_rewind_to_the_same_run(lab, tab):
    lab.press("#sample-picture")
    lab.page.select_option("#load", "4")
    lab.says("#job-state", "Done")
    lab.page.select_option("#load", "0")
    now = "Date.now()"
    lab.until("then => Date.now() > then + 3000", arg=lab.page.evaluate(now))
    happened = [lab.fetched(path) for path in ("jobs", "bench/history.jsonl")]
    assert '"done"' in happened[0]
    assert '"client-4"' in happened[1]
    tab.locator("#paces button", has_text="Pause").click()
    lab.until(CLOCK_STANDS_STILL, timeout=60_000)

    tab.locator("#rewind").click()
    tab.locator("#back button:not([type])").click()
    tab.locator("#resume").click()  # it appears because the lab pauses after a rewind
    rewound = FramedTab(tab)

    assert [rewound.fetched(path) for path in ("jobs", "bench/history.jsonl")] == happened


def test_a_lab_with_a_job_asks_before_it_is_left(lab, tab):
    lab.press("#sample-text")
    lab.says("#said", "was stored")
    assert not tab.evaluate("dispatchEvent(new Event('beforeunload', {cancelable: true}))")


def test_each_download_link_delivers_its_file(lab, tab):
    check_the_downloads(lab, tab)


def test_the_laboratory_shows_all_nine_steps(lab, tab):
    lab.press("#lesson-open")
    for number, (selector, *words) in enumerate(SEEN, 1):
        lab.says("#lesson-title", f"{number} of {len(SEEN)}")
        assert done_whole(lab).startswith("Predict: ")
        lab.says(selector, *words)
        if number < len(SEEN):
            assert tab.locator("#onward").is_hidden()
            lab.press("#lesson-next")
    lab.press("#lesson-do")  # shows the last explanation
    tab.locator("#onward a").first.wait_for()
