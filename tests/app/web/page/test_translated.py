"""These tests check that the web UI works after the browser has translated it.

Most of them give a panel its data directly, and need no cluster.
"""

import pytest

from tests.app.web.page.conftest import photo
from tests.app.web.page.test_kubernetes_pods import NAMES, NEW, WEB, five, page, show
from tests.translation import BROWSERS, changed_by_translation, translate

__all__ = ["page"]

pytestmark = pytest.mark.slow


def test_an_upload_is_stored(tab):
    translate(tab.page)
    tab.choose(photo(), "translated.tif")

    with tab.page.expect_response("**/upload") as upload:
        tab.press("#upload button")

    assert upload.value.ok


def test_every_option_has_a_value_before_the_master_has_answered(page):
    assert page.locator("option:not([value])").all_text_contents() == []


def test_every_option_has_a_value_after_the_master_has_answered(tab):
    assert tab.page.locator("option:not([value])").all_text_contents() == []


@pytest.mark.parametrize("translator", BROWSERS)
def test_an_update_keeps_the_translation_of_an_unchanged_text(page, translator):
    show(page, five(NAMES))
    translate(page, translator)
    # The text is read before the translator can act again.
    update = """(epoch) => {
        panel.show({pods: [...panel.live.values()], away: [], epoch});
        return ["#leader", ".role"].map((selector) => document.querySelector(selector).textContent);
    }"""

    shown = page.evaluate(update, {"number": 1, "primary": NAMES[0], "backup": NAMES[1]})

    assert shown == ["hcopE 1: …bbbbb si eht retsam", "rekrow"]


def test_the_feedback_on_an_answer_is_removed_at_the_next_question(page):
    """The feedback is set with ``put``, between two calls of ``say`` with the same empty text."""
    show_feedback = """async () => {
        const answers = new (await import("/static/answers.js")).Answers();
        return [null, 0, null].map((chosen) => {
            answers.showFeedback({answers: [["yes", ""]]}, chosen);
            return document.getElementById("feedback").textContent;
        });
    }"""
    assert page.evaluate(show_feedback) == ["", "✓ A is right.", ""]


def test_the_button_of_an_active_fault_is_pressed(page):
    show(page, five(NAMES))
    page.evaluate("async () => { window.faults = new (await import('/static/faults.js')).Faults(panel); }")
    page.evaluate("faults.show({})")
    translate(page)

    page.evaluate("(harms) => faults.show(harms)", {NAMES[0]: {"fault": "cut", "left_s": 60}})

    assert page.locator(".cut[aria-pressed=true]").count() == 1


def test_a_picture_stays_if_it_cannot_be_loaded_again(page):
    page.route("**/preview/*", lambda route: route.abort())
    picture = WEB / "static" / "icon.svg"
    page.route("**/preview/*", lambda route: route.fulfill(path=picture), times=1)
    page.evaluate("async () => { window.jobs = new (await import('/static/job.js')).Job(panel); }")
    translate(page)

    for job in ("first", "second"):  # the second address is not in the browser's cache
        page.evaluate("(id) => jobs.look({id, name: 'a.png', state: 'running'})", job)

    assert page.locator("#pictures img").count() == 1


def test_the_task_of_a_replaced_pod_loses_the_pods_number(page):
    show(page, five(NAMES))
    show_task = """async (pod) => {
        const phase = new (await import("/static/task_grid.js")).Phase("map", 1);
        phase.take({did: {[pod]: "0"}, held: {}});
        phase.paint(() => true, false);
        document.getElementById("phases").append(phase.element);
    }"""
    page.evaluate(show_task, NAMES[0])
    translate(page)

    show(page, five([NEW, *NAMES[1:]]))

    assert page.locator("#phases :is(.badge, i)").all_text_contents() == ["–", "–"]


def test_the_strip_describes_the_mark_under_the_pointer(page):
    show_mark = """async () => new (await import("/static/strip.js")).Strip()
        .take({key: "a", kind: "cut", words: "level", at: Date.now(), to: null})"""
    page.evaluate(show_mark)
    translate(page)

    page.locator("#strip-lanes .cut font font").dispatch_event("pointerover")

    assert page.text_content("#strip-said").endswith("level")


def test_a_heading_that_was_translated_before_the_page_started_has_its_definition(page):
    page.route("**/events*", lambda route: route.abort())
    translate(page)
    page.evaluate("async () => { await import('/static/page.js'); }")
    assert page.locator("#pods-title dfn[data-means]").count() == 1


def test_names_and_data_are_not_translated_but_prose_is(page):
    page.route("**/result.txt", lambda route: route.fulfill(body="some words"))
    page.route("**/preview/*", lambda route: route.abort())
    page.route("**/vote/code.svg", lambda route: route.abort())
    show(page, five(NAMES))
    fill_panels = """async (hosts) => {
        const jobs = new (await import("/static/job.js")).Job(panel);
        const job = {id: "a", name: "notes.txt", job: "wordcount", state: "done", seconds: 1, phases: []};
        jobs.take({...job, download: "/result.txt"});
        const replicas = [{counter: 1, size: 5, text: "hello"}, null];
        (await import("/static/quorum.js")).showObject({id: "greeting", hosts, replicas});
        (await import("/static/consistency.js")).showTrail({job: "abcd", primary: hosts[0], ms: {}});
        new (await import("/static/logs.js")).Logs().pane(hosts[0]);
        new (await import("/static/answers.js")).Answers().take({url: "http://localhost"});
        const { explained, put } = await import("/static/dom.js");
        put("overlap", ...explained("chunk_size"));
    }"""
    page.evaluate(fill_panels, NAMES)
    names = ["#kinds", "#job-name", "#jobs td:nth-child(-n+2)", ".card h3", ".pane h3", "#overlap dfn"]
    data = ["#pictures pre", ".replica:first-child .value", "#votes-address", "#join-address"]
    znodes = [".what > span"]
    prose = ["#job-state", "#jobs td:nth-child(3)", ".replica:last-child .value", "#leader"]

    assert changed_by_translation(page, [*names, *data, *znodes, *prose]) == prose
