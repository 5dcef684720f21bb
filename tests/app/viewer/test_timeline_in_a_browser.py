"""These tests open a timeline page in a real browser and check its content, navigation and speed.

Without a browser the tests are skipped. With REQUIRE_BROWSER=1, and in CI, they fail instead.
"""

import re
import statistics
from contextlib import closing
from dataclasses import replace

import pytest

from app.checker.history import FaultEvent, History, Operation
from app.checker.linearizability import check_registers
from app.checker.verdict import Verdict
from app.viewer import Chapter, page
from tests.app.checker.making import SECOND, large_history, read, write
from tests.chromium import serious_faults

pytestmark = pytest.mark.slow

NOTES = History.of(
    [
        write("client-1", "v1", 0, 1, key="notes/x"),
        write("client-1", "v2", 2, 3, key="notes/x"),
        write("client-2", "v3", 4, 5, key="notes/x"),
        replace(read("client-1", "v2", 6, 7, key="notes/x"), answered_by=("host-1", "host-2")),
        FaultEvent("crash", "host-1", 4 * SECOND),
        FaultEvent("restart", "host-1", 5 * SECOND),
    ]
)
FULL = History.of([write("ada", "w1", 0, 2, key="full/y"), read("bob", None, 1, 3, key="full/z")])


class TimelinePage:
    """An open page, with the errors, console messages, dialogs and requests that it has caused."""

    def __init__(self, page):
        self.page = page
        self.wrong = []
        self.asked = []
        page.on("pageerror", lambda error: self.wrong.append(str(error)))
        page.on("console", lambda message: self.wrong.append(message.text))
        page.on("dialog", lambda dialog: self.wrong.append(dialog.message))
        page.on("request", lambda request: self.asked.append(request.url))

    def press(self, *keys):
        """Press the keys in the chart, and return the text that the page then announces."""
        self.page.focus("#chart")
        for key in keys:
            self.page.keyboard.press(key)
        return self.said

    @property
    def said(self):
        return self.page.inner_text("#said")

    @property
    def drawing_ms(self):
        """The time of the last drawing since the page was opened, and its duration, in milliseconds."""
        at, took = str(self.page.evaluate("document.documentElement.dataset.drawn")).split()
        return float(at), float(took)


@pytest.fixture(scope="module")
def shared_tab(browser):
    """Yield the tab of all tests. The viewer stores nothing, so each page starts afresh."""
    with closing(browser.new_context()) as context:
        yield context.new_page()


@pytest.fixture
def open_timeline(shared_tab, tmp_path):
    """Provide a function that writes a page of the given chapters and opens it in the browser.

    A test's first page opens in the shared tab, and each further one in a new tab.
    """
    pages = []

    def open_timeline(*chapters):
        file = tmp_path / "timeline.html"
        file.write_text(page("a <title>", chapters), encoding="utf-8")
        timeline = TimelinePage(shared_tab.context.new_page() if pages else shared_tab)
        pages.append(timeline)
        timeline.page.set_viewport_size({"width": 1280, "height": 800})
        timeline.page.emulate_media(color_scheme="light", reduced_motion="no-preference")
        timeline.page.goto(file.as_uri())
        return timeline

    yield open_timeline
    shared_tab.mouse.move(0, 0)
    shared_tab.goto("about:blank")  # so that nothing of this page runs during the next test
    for timeline in pages[1:]:
        timeline.page.close()


def naive_and_correct_chapters():
    notes = Chapter("The notes' listing", NOTES, check_registers(NOTES), participants=("host-1", "host-2"))
    return notes, Chapter("The full protocol", FULL, check_registers(FULL))


def history_of_length(count=2_000):
    """Return a history of `count` operations, with network faults on five hosts."""
    operations = [
        replace(
            operation,
            invoked_ns=operation.invoked_ns // 100,
            returned_ns=(operation.returned_ns or 0) // 100,
            version=(7, "w"),
        )
        for operation in large_history(count, count // 40)
    ]
    faults = [
        FaultEvent(op, f"host-{host}", (second * 5 + host) * SECOND + late)
        for host in range(5)
        for second in range(4)
        for op, late in (("cut", 0), ("heal", SECOND))
    ]
    return History.of([*operations, *faults])


def test_verdict_is_shown_and_the_witness_is_numbered(open_timeline):
    timeline = open_timeline(*naive_and_correct_chapters())
    assert timeline.page.title() == "a <title>"
    assert "violated" in timeline.page.inner_text("#outcome")
    assert 'client-1 read "v2"' in timeline.page.inner_text("#sentence")
    assert timeline.page.locator("#witness li").all_inner_texts() == [
        '1 client-1 wrote "v2"', '2 client-2 wrote "v3"', '3 client-1 read "v2"',
    ]  # fmt: skip
    timeline.page.click("#witness li:last-child button")
    assert timeline.said.startswith('Operation 3 of the violation: client-1 read "v2"')
    assert "Replies came from host-1, host-2. No time within" in timeline.said
    assert timeline.wrong == []


def test_arrow_keys_step_through_the_operations_and_each_is_announced(open_timeline):
    timeline = open_timeline(*naive_and_correct_chapters())
    assert timeline.page.get_attribute("#said", "aria-live") == "polite"
    assert timeline.press("ArrowRight").startswith('client-1 wrote "v1"')
    assert timeline.press("ArrowRight", "ArrowRight").startswith(
        'Operation 2 of the violation: client-2 wrote "v3"'
    )
    assert "during this operation: host-1 crash" in timeline.said
    assert "taken effect at 4.500 s, as number 3 of 3" in timeline.said
    assert "client-1" in timeline.press("ArrowUp")
    assert timeline.press("End").startswith("Operation 3 of the violation")
    assert timeline.press("Home", "Shift+ArrowRight").startswith(
        'Operation 1 of the violation: client-1 wrote "v2"'
    )
    timeline.press("+", "+", "-", "0", "g", "Escape")
    assert timeline.wrong == []


def test_chapter_and_key_can_be_selected(open_timeline):
    timeline = open_timeline(*naive_and_correct_chapters())
    timeline.page.get_by_role("button", name="The full protocol: held").click()
    assert "held" in timeline.page.inner_text("#outcome")
    assert timeline.said.startswith("2 operations in 2 lanes")
    names = timeline.page.locator("#key option").all_inner_texts()
    assert names == ["all keys", "full/y", "full/z"]
    timeline.page.select_option("#key", label="full/y")
    assert timeline.said.startswith("1 operation in 1 lane")
    timeline.page.click("#list summary")
    timeline.page.wait_for_selector("#list tbody tr")  # made when the list is opened, not before
    assert timeline.page.locator("#list tbody tr").count() == 1
    assert timeline.wrong == []


def test_hovering_shows_a_tooltip_and_clicking_selects_the_operation(open_timeline):
    timeline = open_timeline(*naive_and_correct_chapters())
    box = timeline.page.locator("#canvas").bounding_box()
    assert box
    first_bar = {"x": 200.0, "y": 80.0}
    timeline.page.mouse.move(box["x"] + first_bar["x"], box["y"] + first_bar["y"])
    assert 'client-1 wrote "v1"' in timeline.page.inner_text("#tip")
    timeline.page.mouse.down()
    timeline.page.mouse.up()
    assert timeline.said.startswith('client-1 wrote "v1"')
    timeline.page.mouse.move(0, 0)
    assert not timeline.page.is_visible("#tip")


def tooltip_at(timeline, x):
    box = timeline.page.locator("#canvas").bounding_box()
    timeline.page.mouse.move(box["x"] + x, box["y"] + 80)
    return timeline.page.inner_text("#tip") if timeline.page.is_visible("#tip") else ""


def test_the_wheel_zooms_around_the_pointer_and_0_shows_everything_again(open_timeline):
    timeline = open_timeline(*naive_and_correct_chapters())
    assert '"v2"' in tooltip_at(timeline, 520)
    timeline.page.keyboard.down("Control")
    timeline.page.mouse.wheel(0, -500)
    timeline.page.keyboard.up("Control")
    timeline.page.wait_for_function("() => sheet.__zoom.k > 1")
    assert ['wrote "v2"' in tooltip_at(timeline, x) for x in (200, 800)] == [True, True]
    timeline.press("0")
    assert 'wrote "v1"' in tooltip_at(timeline, 200)


def test_dragging_moves_the_chart_and_selects_nothing(open_timeline):
    timeline = open_timeline(*naive_and_correct_chapters())
    timeline.press("+", "+", "Home", "Escape")
    assert 'wrote "v1"' in tooltip_at(timeline, 250)
    tooltip_at(timeline, 1150)
    timeline.page.mouse.down()
    tooltip_at(timeline, 400)
    timeline.page.mouse.up()
    assert 'wrote "v2"' in tooltip_at(timeline, 250)
    assert timeline.said.startswith("4 operations")


def test_history_fits_a_phone_and_is_accessible_in_both_colour_schemes(open_timeline, axe):
    timeline = open_timeline(*naive_and_correct_chapters())
    timeline.page.set_viewport_size({"width": 390, "height": 844})
    timeline.page.click("#list summary")
    timeline.page.wait_for_selector("#list tbody tr")
    assert timeline.page.evaluate("document.documentElement.scrollWidth") <= 390
    assert [serious_faults(timeline.page, axe, scheme) for scheme in ("light", "dark")] == [[], []]


def test_hostile_texts_are_shown_and_do_nothing(open_timeline):
    bad = "</script><img src=x onerror=alert(1)>\u2028<script>alert(2)</script>"
    history = History.of(
        [
            Operation(bad, "write", bad, bad, 0, SECOND, "ok", (1, bad)),
            FaultEvent("cut", bad, 0),
            FaultEvent(bad, "x", 5),
        ]
    )
    timeline = open_timeline(
        Chapter(bad, history, Verdict("held", bad), bad, (bad,)), *naive_and_correct_chapters()
    )
    assert "<img src=x onerror=alert(1)>" in timeline.press("ArrowRight")
    timeline.page.click("#list summary")
    assert timeline.page.locator("img").count() == 0
    assert timeline.wrong == []
    assert len(timeline.asked) == 1  # the page itself


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_the_picture_is_drawn_in_both_schemes(scheme, open_timeline):
    timeline = open_timeline(*naive_and_correct_chapters())
    timeline.page.emulate_media(color_scheme=scheme)
    colours = timeline.page.evaluate(
        """() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(() => {
            const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
            const seen = new Set();
            for (let at = 0; at < data.length; at += 4) seen.add(data.slice(at, at + 3).join());
            resolve([seen.size, data[0]]);
        })))"""
    )
    assert colours[0] > 30
    assert (colours[1] > 200) == (scheme == "light")


def test_timeline_prints_on_one_page(open_timeline):
    for chapters in (
        naive_and_correct_chapters(),
        (Chapter("load", history_of_length(), check_registers(history_of_length())),),
    ):
        timeline = open_timeline(*chapters)
        printed = timeline.page.pdf(prefer_css_page_size=True)
        assert len(re.findall(rb"/Type\s*/Page\b", printed)) == 1
        assert timeline.wrong == []


def test_frame_time_grows_at_most_linearly_with_the_operations(open_timeline):
    few, many = (
        open_timeline(Chapter("load", history, check_registers(history)))
        for history in (history_of_length(200), history_of_length(2_000))
    )
    # Alternate between the pages, so that other load on the machine slows both equally.
    frames = [(frame_ms(many, step), frame_ms(few, step)) for step in range(16)]
    slow, fast = (statistics.median(durations) for durations in zip(*frames, strict=True))
    # Allow linear growth. The lower bound is there because browsers coarsen their clocks on purpose.
    assert slow < 12 * max(fast, 0.5), (slow, fast)
    assert "2000 of 2000" in many.press("End")
    assert many.wrong == []


def frame_ms(timeline, step):
    """Return the milliseconds that one frame takes to draw. The steps zoom in, pan, and then zoom out."""
    timeline.page.evaluate(
        """(step) => new Promise((resolve) => {
            const box = chart.getBoundingClientRect();
            const zoom = step < 4 || step >= 12;
            canvas.dispatchEvent(new WheelEvent("wheel", {
                bubbles: true, view: window,
                ctrlKey: zoom, deltaY: zoom ? (step < 4 ? -60 : 60) : 0, deltaX: zoom ? 0 : 25,
                clientX: box.left + 500, clientY: box.top + 90, cancelable: true,
            }));
            requestAnimationFrame(() => requestAnimationFrame(resolve));
        })""",
        step,
    )
    return timeline.drawing_ms[1]
