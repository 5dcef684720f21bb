"""These tests check the lesson's nine steps for a single student, and the layout of the page.

The keyboard is enough to do the lesson, and the page remembers the current step.
"""

import itertools

import pytest

from app.lesson.questions import LESSON
from tests.app.classroom.live.test_fault_buttons import all_alive
from tests.chromium import serious_faults
from tests.client import TRIES
from tests.translation import translate

pytestmark = pytest.mark.slow

STEP_MS = 400_000  # a step waits for up to two minutes, several times
CLICKS = 12  # a step has at most four clicks, but asks to repeat them if a write took too long


def did(tab):
    """Wait until the action of a click has ended, and return the lesson's text."""
    script = """() => !document.querySelector("#lesson-do").disabled
        && document.querySelector("#lesson-words").textContent"""
    return tab.until(script, timeout=STEP_MS).json_value()


def phase(tab):
    """Return the phase of the current step: question, result, explanation or unexpected."""
    return tab.page.get_attribute("#lesson", "data-phase")


def come_to(tab, step, clicks):
    """Open the lesson, go to the given step, and perform that many of the step's clicks."""
    tab.press("#lesson-open")
    while not str(tab.page.text_content("#lesson-title")).startswith(f"{step} of 9"):
        tab.press("#lesson-next")
    for _ in range(clicks):
        tab.press("#lesson-do")
        assert did(tab).startswith("Predict: ")
        assert not tab.page.locator(".replica.stored", has_text="no value").count()


def done_whole(tab):
    """Perform every click of the current step, and return the lesson's final text."""
    for _ in range(CLICKS):
        assert did(tab).startswith(("Predict: ", "Unexpected result: "))
        tab.press("#lesson-do")
        text = did(tab)
        if phase(tab) == "result":
            return text
    raise AssertionError(text)


# For each step: a selector, and the words that it must show when the step reports its observation.
SEEN = (
    ("#said", "stored on two disks"),
    ("#job-state", "Done"),
    ("#config-verdict", "converge"),
    ("#quorum-said", "wrote"),
    ("#object", "Correct version: read “new", "Naive version: read “old"),
    ("#notes-said", "read “green"),
    ("#notes-verdict", "VIOLATED"),
    ("#full-verdict", "VIOLATED"),
    ("#full-verdict", "no violation so far"),
)


@pytest.mark.timeout(900)
def test_whole_lesson_can_be_done_with_the_keyboard(tab, cluster, axe):
    tab.page.set_viewport_size({"width": 1366, "height": 768})
    tab.press("#lesson-open")
    for number, (selector, *words) in enumerate(SEEN, 1):
        tab.says("#lesson-title", f"{number} of 9")
        text = done_whole(tab)
        if number == 2:  # the lesson says "The job is done", so every job must be done
            jobs = cluster.http.get(f"{cluster.master_url()}/jobs").json()
            assert {job["state"] for job in jobs} == {"done"}
            assert not tab.page.locator("#lanes .open").count(), "the answer that was heard is on the trail"
        assert text.startswith("Predict: "), text  # the prediction stays beside the observation
        assert "Why: " not in text
        tab.says(selector, *words)
        tab.page.keyboard.press("Enter")
        assert LESSON[number - 1]["why"] in did(tab)
        if number in (2, 4, 5, 6):
            assert tab.page.locator(".harmed, .replica.offline").count(), "nothing heals while a class looks"
        for large, last_in_sight in ((True, ".here"), (False, "#strip")):
            tab.page.evaluate("on => document.documentElement.classList.toggle('large', on)", large)
            end = f"document.querySelector('{last_in_sight}').getBoundingClientRect().bottom"
            assert tab.page.evaluate(end) <= 768, f"step {number}{', A+' * large}"
        if number < len(SEEN):
            tab.page.keyboard.press("Enter")
        script = "() => !document.querySelector('.harmed, .replica.offline, #lesson-do:disabled')"
        tab.until(script)
        cluster.settle()
        all_alive(tab)
    assert not serious_faults(tab.page, axe)


def test_a_translated_lesson_notices_that_its_upload_was_stored(tab):
    translate(tab.page)
    tab.press("#lesson-open")

    tab.press("#lesson-do")

    did(tab)
    assert phase(tab) == "result"


def test_the_lesson_uploads_its_picture_whichever_job_is_selected(tab):
    tab.page.evaluate("document.getElementById('kinds').append(new Option('mine', 'mine', true, true))")
    tab.press("#lesson-open")

    tab.press("#lesson-do")

    did(tab)
    assert phase(tab) == "result"


# This replaces the cluster's jobs, so that the order of the events does not depend on the machine's speed.
# Each job runs until the next upload has begun, and ends before that upload is stored.
OVERLAP_JOBS = """async () => {
    const { Job } = await import("./static/job.js");
    const { send } = Job.prototype;
    const phases = ["map"];
    const job = { name: "dusk.jpg", phases, phase: phases[0], tasks_done: 1, tasks_total: 2, seconds: 1 };
    Job.prototype.send = async function (form) {
        if (this.mine) this.take({ ...job, id: this.mine, state: "done" });
        await send.call(this, form);
        this.take({ ...job, id: this.mine, state: "running" });
    };
}"""


def test_step_2_crashes_the_master_although_an_earlier_job_ends_during_its_upload(tab):
    tab.press("#sample-text")  # step 2 needs a complete trail of an upload
    tab.says("#ended", "Done")
    ids = itertools.count()
    tab.page.route("**/upload", lambda route: route.fulfill(json={"job_id": f"job-{next(ids)}"}))
    refusal = {"error": "the crash was requested"}  # a real failover would only make the test slower
    tab.page.route("**/faults", lambda route: route.fulfill(status=400, json=refusal))
    tab.page.evaluate(OVERLAP_JOBS)
    come_to(tab, 1, 0)
    done_whole(tab)
    tab.press("#lesson-next")

    tab.press("#lesson-do")

    assert refusal["error"] in did(tab)


def test_exactly_one_button_is_highlighted(tab):
    filled = """() => [...document.querySelectorAll("button")].filter((one) => one.offsetWidth
        && getComputedStyle(one).color === "rgb(255, 255, 255)").map((one) => one.id)"""
    tab.page.wait_for_selector("#lesson-open")
    assert tab.page.evaluate(filled) == ["lesson-open"]
    tab.press("#lesson-open")
    assert tab.page.evaluate(filled) == ["lesson-do"]


def test_step_with_an_unexpected_outcome_says_so(tab):
    come_to(tab, 4, 0)
    tab.page.route("**/bench/write", lambda route: route.abort())

    tab.press("#lesson-do")

    text = did(tab)
    assert phase(tab) == "unexpected"
    assert "in doubt" in text


def test_leaving_a_step_midway_heals_it_and_a_reload_keeps_the_place(tab):
    come_to(tab, 3, 0)
    tab.press("#lesson-do")
    tab.page.wait_for_selector(".harmed")
    tab.press("#lesson-next")
    tab.until("() => !document.querySelector('.harmed, #lesson-do:disabled')")

    tab.goes_there()

    tab.says("#lesson-title", "4 of 9")


def test_the_questions_are_printed_with_their_style(tab):
    tab.press("#lesson-open")
    with tab.page.context.expect_page() as opened:
        tab.page.click("#lesson a")

    question = opened.value.locator("li").first
    assert question.evaluate("one => getComputedStyle(one).breakInside") == "avoid"


def on_the_strip(tab):
    """Return the titles of the events on the timeline strip."""
    return set(tab.page.eval_on_selector_all(".lane i", "all => all.map((one) => one.title)"))


def test_timeline_survives_a_reload_and_can_be_read_by_keyboard(tab):
    earlier = on_the_strip(tab)  # these events may expire during the test
    tab.press("#sample-text")
    tab.says("#ended", "words.txt: Done in")  # this test's job, not an earlier one
    tab.says("#lanes", "reply 200")
    happened = on_the_strip(tab) - earlier

    tab.goes_there()

    tab.page.wait_for_selector("[title='the job for words.txt finished']")
    tab.says("#lanes", "reply 200")
    assert happened
    assert happened <= on_the_strip(tab)
    tab.page.focus("#strip-lanes")
    announced = set()
    for _ in range(6):
        tab.page.keyboard.press("ArrowLeft")
        announced.add(str(tab.page.text_content("#strip-said")).split("  ")[1])
    assert {"words.txt was uploaded", "the job for words.txt finished"} <= announced


def test_a_panel_fills_the_screen_at_twice_the_size_until_escape(tab):
    tab.page.click("#trail-title", position={"x": 5, "y": 5})  # a click on the term ACK would explain it

    wide = "document.querySelector('#trail').getBoundingClientRect().width"
    assert tab.page.evaluate(wide) >= tab.page.evaluate("innerWidth") - 1
    assert tab.page.locator(".whole").count() == 1
    tab.page.keyboard.press("Escape")
    assert tab.page.locator(".whole").count() == 0


def test_all_areas_are_on_one_screen(tab):
    tab.press("#sample-picture")
    tab.says("#ended", "dusk.jpg: Done in")  # this test's job, not an earlier one
    tab.page.wait_for_selector("#pictures figure:nth-of-type(2)")
    tab.press("#quorum button[value=write]")
    tab.says("#quorum-said", "wrote")

    for _ in ("as it is", "large, for a projector"):
        for width, height in ((1024, 768), (1366, 768), (1920, 1080)):
            tab.page.set_viewport_size({"width": width, "height": height})
            script = "all => all.map((one) => one.getBoundingClientRect().bottom)"
            ends = tab.page.eval_on_selector_all("#bench > section", script)
            assert len(ends) == 6
            assert max(ends) <= height
        tab.press("#projector")


def test_sample_job_is_shared_among_all_pods(tab):
    participants, pods = set(), "all => all.map((share) => share.dataset.pod)"
    for _ in range(TRIES):  # at first every pod but the master has yet to start its job process
        with tab.page.expect_response("**/upload"):  # until then the page shows the previous upload
            tab.press("#sample-picture")
        tab.says("#said", "stored on two disks")
        tab.says("#job-state", "Done in")
        tab.says(".phase:last-child .count", "50 of 50")
        participants |= set(tab.page.eval_on_selector_all(".phase:last-child .share", pods))
        if len(participants) == 5:
            break

    assert len(participants) == 5
    tab.says("#config-said", "chunk_size 20", "dusk.jpg")
