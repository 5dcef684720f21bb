"""These tests check that the lesson's main button has one box, so that a resting pointer never loses it."""

import pytest

from app.lesson.questions import LESSON

pytestmark = pytest.mark.slow

# The page shows each state without running its action, so the walk needs no failover and no time.
BOXES = """async () => {
    const { prototype } = (await import("./static/lesson.js")).Lesson;
    const { Stream } = await import("./static/stream.js");
    const byId = (id) => document.getElementById(id);
    let lesson, stream;
    prototype.tell = async function () { lesson = this; };
    Stream.prototype.open = function () { stream = this; this.source?.close(); };
    byId("show-logs").click();
    byId("lesson-open").click();

    const button = byId("lesson-do");
    const boxes = {};
    const note = (state) => {
        const { x, y, width, height } = button.getBoundingClientRect();
        const fits = button.scrollHeight <= button.clientHeight && button.scrollWidth <= button.clientWidth;
        const box = [x, y, width, height].map(Math.round).join(" ") + (fits ? "" : " overflows");
        (boxes[box] ??= []).push(`step ${lesson.at + 1}, ${state}: ${button.textContent}`);
    };
    const waits = ["five healthy pods", "failover and job", "sessions to expire", "the fault to end"];
    const free = { page: "", held: false };
    const show = (state, changes) => {
        const usual = { trouble: "", unfinished: false, awaited: "", place: free };
        button.disabled = Boolean(Object.assign(lesson, usual, changes).awaited);
        lesson.show();
        note(state);
    };
    const url = "http://192.168.100.200:8081";
    for (const ballot of [null, { url, chosen: 9 }, { url, chosen: 9, counts: [1, 2, 3, 3] }]) {
        lesson.answers.ballot = ballot;
        for (const [at, step] of lesson.steps.entries()) {
            show("unanswered", { at, done: 0 });
            lesson.answers.taken[at] = { number: 0 };
            for (let done = 0; done <= step.do.length + 1; done++) {
                show(`${done} clicks`, { done });
                show("watching", { place: { page: "another", held: true } });
            }
            for (const wait of waits) show("busy", { done: 0, awaited: `Waiting for ${wait} …` });
            show("interrupted", { unfinished: true });
            show("failed", { trouble: "the write was refused" });
        }
        lesson.answers.forget();
    }
    show("connected", { at: 1, done: 0 });
    stream.on.lost("the master has stopped responding");
    note("no master");
    stream.on.resumed();
    byId("connection").textContent = "Failover: worker-2 is the new master (after 12.3 s)";
    note("after a failover");
    return boxes;
}"""
RESTYLE = """(large) => {
    const root = document.documentElement;
    root.style.fontFamily = "'DejaVu Sans', Verdana"; // the widest of the usual system fonts
    if (large && innerWidth < 1000) root.style.fontSize = "20px"; // a phone has no A+, but has a setting
    else root.classList.toggle("large", large);
}"""


@pytest.mark.parametrize("large", [False, True], ids=["usual letters", "large letters"])
@pytest.mark.parametrize("size", [(375, 553), (1366, 768), (1920, 1080)], ids=str)
def test_the_main_button_has_one_box_in_every_state_of_every_step(size, large, tab):
    tab.page.set_viewport_size({"width": size[0], "height": size[1]})
    tab.page.wait_for_selector("#lesson-open")
    tab.page.evaluate(RESTYLE, large)

    boxes = tab.page.evaluate(BOXES)

    first, *others = boxes
    assert {box: boxes[box][:3] for box in others} == {}, first
    assert "overflows" not in first
    labels = {state.partition(": ")[2] for state in boxes[first]}
    assert labels >= {"Why?", *(label for step in LESSON for label in step["do"])}
