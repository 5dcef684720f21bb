"""These tests use the replay viewer in a real browser: its four views, its controls and its accessibility."""

import xml.etree.ElementTree as ET
from contextlib import closing
from functools import cache

import pytest

from app.checker.history import History
from app.checker.verdict import Verdict
from app.viewer import Chapter, page, replay_data, replay_script, replay_style
from tests.app.checker.making import write
from tests.app.viewer.replay.runs import random_test, recorded
from tests.app.viewer.replay.traces import PODS, FailedTestBuilder, TraceBuilder, crash_of_a_pod, failed_test
from tests.chromium import serious_faults
from tests.translation import changed_by_translation, translate

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

VIEWS = ["quorum", "primary-backup", "eventual", "general"]
LAPTOP, PHONE = {"width": 1366, "height": 768}, {"width": 390, "height": 844}


@pytest.fixture(scope="module")
def shared_tab(browser):
    """Yield the tab of all tests. The viewer stores nothing, so each page starts afresh."""
    with closing(browser.new_context()) as context:
        yield context.new_page()


@pytest.fixture
def open_html(shared_tab, tmp_path):
    """Provide a function that opens a page. The test fails if a page logs an error or makes a request."""
    file, problems = tmp_path / "replay.html", []
    listeners = {
        "pageerror": lambda error: problems.append(str(error)),
        "console": lambda message: problems.append(message.text),
        "request": lambda request: request.url == file.as_uri() or problems.append(request.url),
    }

    def open_html(html, viewport=LAPTOP, reduced_motion="reduce"):
        file.write_text(html, encoding="utf-8")
        shared_tab.set_viewport_size(viewport)
        shared_tab.emulate_media(reduced_motion=reduced_motion, color_scheme="light")
        shared_tab.goto(file.as_uri())
        return shared_tab

    for event, listener in listeners.items():
        shared_tab.on(event, listener)
    yield open_html
    shared_tab.mouse.move(0, 0)
    shared_tab.goto("about:blank")
    for event, listener in listeners.items():
        shared_tab.remove_listener(event, listener)
    assert problems == []


def test_a_replay_without_a_violation_opens_at_the_first_act_after_the_opening(open_html):
    builder = TraceBuilder()
    builder.add("act", title="The hosts start")
    builder.write("green")
    builder.add("chapter", protocol="full")
    for version, title in enumerate(("first", "second"), 2):
        builder.add("act", title=title, scene=title)
        builder.write(title, version)
    assert (
        open_html(page("tour", [], builder.trace())).get_by_label("Act", exact=True).input_value() == "first"
    )


@cache
def demo_page(view):
    return page(view, [], recorded(view)[0])


@pytest.fixture
def open_demo(open_html):
    return lambda view, **options: open_html(demo_page(view), **options)


def step_of(tab):
    return int(tab.get_attribute(".replay", "data-step"))


def go_to(tab, step):
    tab.locator(".replay-slider").fill(str(step))
    tab.wait_for_selector(f'.replay[data-step="{step}"]')


def cards(tab, panel=0):
    """Return the value on each card of a panel, or of each client and znode of its tree, by name."""
    stage = tab.locator(".replay-stage").nth(panel)
    parts = ".replay-name", ".replay-value"
    if stage.locator(".replay-tree").count():
        named = ".replay-name:has(+ .replay-chip), tr:has(.replay-data) .replay-znode-name"
        parts = named, ".replay-chip, .replay-data"
    names, values = (stage.locator(part).all_text_contents() for part in parts)
    return dict(zip(names, values, strict=True))


@pytest.mark.parametrize(
    ("view", "naive", "full"),
    [
        ("quorum", {"client-1": "read → green-1", "replica 2": "blue-1"}, {"client-1": "read → blue-2"}),
        ("primary-backup", {"backup": "order-4"}, {"node-1 disk": "empty", "node-2 disk": "empty"}),
        (
            "eventual",
            {"replica-1": "chunk_size=3001reducers=3003"},
            {"replica-1": "chunk_size=3005reducers=3006"},
        ),
        ("general", {"bob": "read → hello-1", "/greeting": "hello-2"}, {"bob": "read → hello-4"}),
    ],
)
def test_page_opens_at_the_violation_with_the_naive_version_above_the_full(view, naive, full, open_demo):
    tab = open_demo(view)
    assert tab.locator(".replay-stage strong").all_inner_texts() == ["Naive version", "Correct version"]
    assert cards(tab, 0).items() >= naive.items()
    assert cards(tab, 1).items() >= full.items()
    assert tab.locator("circle.replay-number").count() == tab.locator(".replay-proof li").count() > 1


def test_the_znodes_of_the_tree_are_not_translated_but_the_sentence_is(open_demo):
    parts = [".replay-znode-name", ".replay-data", ".replay-sentence"]
    assert changed_by_translation(open_demo("general"), parts) == [".replay-sentence"]


@pytest.mark.parametrize(("view", "card"), [("primary-backup", ".replay-value"), ("general", ".replay-chip")])
def test_a_card_is_translated_because_it_may_hold_words_such_as_no_new_request(view, card, open_demo):
    assert changed_by_translation(open_demo(view), [card]) == [card]


def test_the_result_of_a_request_is_translated_but_its_data_is_not(open_html):
    builder = TraceBuilder()
    builder.invoke("read")
    builder.reply(builder.send("get", 1), data="blue")
    tab = open_html(page("read", [], builder.trace()))
    go_to(tab, 2)
    tab.keyboard.press("d")
    translate(tab)
    assert "→ ko, 'blue'" in tab.inner_text(".replay-details")


def test_failure_without_a_witness_opens_at_the_last_write_and_g_returns_there(open_html):
    tab = open_html(page("test", [], failed_test(["/a", "/b"]).trace()))
    opening = step_of(tab)
    assert "/b now holds" in tab.inner_text(".replay-sentence")
    go_to(tab, 0)
    tab.keyboard.press("g")
    tab.wait_for_selector(f'.replay[data-step="{opening}"]')


def drawn_tree(tab):
    """Return the data, the znode version and whether it is ephemeral, for each znode in the tree."""
    return tab.evaluate("""() => {
        const names = [];
        const tree = {};
        for (const row of document.querySelectorAll(".replay-tree tbody tr:not([hidden])")) {
            const [name, data, version] = row.cells;
            names.splice(name.style.getPropertyValue("--depth"), Infinity, name.textContent);
            const value = data.querySelector(".replay-data")?.textContent ?? "";
            const isEphemeral = data.textContent.includes("ephemeral");
            if (version.textContent) tree[names.join("")] = [value, Number(version.textContent), isEphemeral];
        }
        return tree;
    }""")


def test_the_drawn_tree_is_the_servers_content_in_both_directions(open_html):
    html, _, contents = random_test()[0]
    tab = open_html(html)
    steps = list(contents)
    for step in steps[::4] + steps[::-5]:
        go_to(tab, step)
        assert drawn_tree(tab) == contents[step]


@pytest.mark.parametrize("viewport", [LAPTOP, PHONE], ids=["laptop", "phone"])
@pytest.mark.parametrize(("message", "value"), [("Wrong.", "v999"), ("/q/item-500 is wrong.", "v500")])
def test_the_first_screen_has_the_failure_and_its_znode_among_1000(open_html, viewport, message, value):
    builder = FailedTestBuilder()
    for number in range(1000):
        builder.put(f"/q/item-{number}", f"v{number}")
    tab = open_html(page("test", [], builder.failing(message)), viewport=viewport)
    tab.wait_for_selector(".replay[data-step]")
    is_in_sight = """element => {
        const { x, y, width, height } = element.getBoundingClientRect();
        return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
    }"""
    assert tab.locator(".replay-failure", has_text=message).evaluate(is_in_sight)
    assert tab.locator(".replay-data", has_text=value).evaluate(is_in_sight)
    assert tab.evaluate("document.documentElement.scrollWidth") <= viewport["width"]


def test_the_tree_marks_the_znode_that_has_just_changed_with_its_old_value(open_html):
    builder = FailedTestBuilder()
    for path, data in [("/a", "old"), ("/b", "other"), ("/a", "new")]:
        builder.put(path, data)
    tab = open_html(page("test", [], builder.failing()))
    marked = tab.locator(".replay-current span").all_text_contents()
    assert marked == ["/a", "new", "just changed", "before the last change: old"]


def test_a_failure_and_its_tree_are_accessible_text(open_html, axe):
    hostile = "<img src=x onerror=alert(1)>"
    builder = FailedTestBuilder(client=hostile)
    builder.put(f"/{hostile}", hostile)
    tab = open_html(page("test", [], builder.failing(f"'{hostile}'\n{hostile}")))
    assert tab.locator("img").count() == 0
    assert [serious_faults(tab, axe, scheme) for scheme in ("light", "dark")] == [[], []]


@pytest.mark.parametrize("view", VIEWS)
def test_view_fits_a_phone_and_is_accessible_in_both_colour_schemes(view, open_demo, axe):
    tab = open_demo(view, viewport=PHONE)
    tab.keyboard.press("d")
    assert tab.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
    sizes = tab.eval_on_selector_all(
        ".replay button:not([hidden])", "all => all.map(each => each.offsetHeight)"
    )
    assert min(sizes) >= 44
    assert [serious_faults(tab, axe, scheme) for scheme in ("light", "dark")] == [[], []]


def test_highlighting_the_violation_dims_the_other_operations(open_demo):
    tab = open_demo("quorum")
    dimmed = tab.locator(".replay-operation.replay-dimmed text")
    assert dimmed.all_text_contents() == ["write red-1"]
    tab.get_by_role("button", name="Highlight the violation").click()
    assert dimmed.count() == 0


def test_keyboard_steps_in_both_directions_and_each_step_is_announced(open_demo):
    tab = open_demo("quorum")
    for key, step in [("Home", 0), ("ArrowRight", 1), ("ArrowRight", 2), ("ArrowLeft", 1)]:
        tab.keyboard.press(key)
        assert step_of(tab) == step
    assert "begins to write red-1" in tab.text_content(".replay [role=status]")


def test_keys_work_while_nothing_has_the_focus(open_demo):
    tab = open_demo("quorum")
    tab.evaluate("document.activeElement.blur()")
    for key, step in [("Home", 0), ("ArrowRight", 1)]:
        tab.keyboard.press(key)
        assert step_of(tab) == step


def test_g_returns_to_the_violation(open_demo):
    tab = open_demo("quorum")
    violation = step_of(tab)
    tab.keyboard.press("Home")
    tab.keyboard.press("g")
    assert step_of(tab) == violation > 0


def test_keys_go_only_to_the_tab_in_sight(open_html):
    chapter = Chapter("history", History.of([write("ada", "blue", 0, 1)]), Verdict("held", "all is well"))
    tab = open_html(page("both", [chapter], recorded("quorum")[0]))
    step = step_of(tab)
    tab.get_by_role("button", name="History").click()
    tab.wait_for_selector("html[data-drawn]")
    tab.focus("#history-tab")
    tab.keyboard.press("ArrowLeft")
    assert (tab.inner_text("#said p"), step_of(tab)) == ('ada wrote "blue"', step)


def test_the_cards_of_a_phone_show_the_ends_of_pod_names(open_html):
    tab = open_html(page("pods", [], crash_of_a_pod().trace()), viewport=PHONE)
    endings = tab.eval_on_selector_all(
        ".replay-host .replay-ending",
        "all => all.filter(each => each.scrollWidth <= each.clientWidth).map(each => each.textContent)",
    )
    assert endings == [pod[-6:] for pod in PODS]


def test_playing_moves_the_messages_until_it_is_paused(open_demo):
    tab = open_demo("quorum", reduced_motion="no-preference")
    tab.keyboard.press("Home")
    tab.evaluate("""() => {
        window.places = new Set();
        new MutationObserver(() => places.add(document.querySelector(".replay-pill")?.style.transform))
            .observe(document.querySelector(".replay-air"), { subtree: true, attributes: true });
    }""")
    tab.keyboard.press("Space")
    tab.wait_for_function("() => places.size > 3")
    tab.keyboard.press("Space")
    assert tab.get_by_role("button", name="Play").is_visible()


def test_click_on_an_arrow_shows_its_requests_and_code(open_demo):
    tab = open_demo("quorum")
    tab.locator(".replay-chart").nth(1).locator(".replay-arrow.replay-write .replay-shaft").last.click(
        force=True
    )
    details = tab.inner_text(".replay-details")
    assert "set /objects/histogram_matrix/replica_1" in details
    assert "app/consistency/quorum.py" in details


def test_message_waits_in_front_of_a_partition_and_is_then_marked_as_lost(open_html):
    builder = TraceBuilder()
    builder.fault("cut", "host-1")
    builder.invoke("write", "blue")
    builder.act("no_reply", request=builder.send("set", 1, data="blue"), reason="ConnectionLoss")
    tab = open_html(page("partition", [], builder.trace()))
    go_to(tab, 4)
    pill, barrier = (tab.locator(name).bounding_box() for name in (".replay-pill", ".replay-barrier"))
    assert pill["y"] + pill["height"] / 2 < barrier["y"] + barrier["height"] / 2
    assert tab.get_attribute(".replay-pill", "data-fate") == "lost"
    assert "cut off" in tab.inner_text(".replay-card.replay-unreachable")


def test_diagram_is_saved_as_an_svg_file_that_needs_no_style_sheet(open_demo):
    tab = open_demo("quorum")
    tab.emulate_media(color_scheme="dark")
    with tab.expect_download() as download:
        tab.get_by_role("button", name="Save as SVG").click()
    picture = ET.parse(download.value.path()).getroot()
    texts = [element.text for element in picture.iterfind(".//{*}text")]
    assert {"Naive version: violated", "Correct version: held", "write blue-1"} <= set(texts)
    assert picture.find("{*}rect").get("fill") == "rgb(255, 255, 255)"
    assert not [element for element in picture.iter() if {"class", "style"} & set(element.attrib)]


def test_zooming_and_dragging_move_the_diagram(open_demo):
    tab = open_demo("quorum")
    labels = tab.locator(".replay-chart").first.locator(".replay-operation rect title")
    for _ in range(4):
        tab.keyboard.press("+")
    assert labels.all_text_contents() == ["read → green-1"]
    box = tab.locator(".replay-plot").first.bounding_box()
    tab.mouse.move(box["x"] + 100, box["y"] + 10)
    tab.mouse.down()
    tab.mouse.move(box["x"] + 700, box["y"] + 10, steps=3)
    tab.mouse.up()
    assert "write blue-1" in labels.all_text_contents()


def test_scrubbing_a_long_scene_unpacks_its_parts_in_both_directions(open_html):
    builder = TraceBuilder()
    for number in range(1, 400):
        builder.write(f"v-{number}", number)
    tab = open_html(page("long", [], builder.trace()))
    for number in (399, 2, 200):
        go_to(tab, 4 * number)  # a write has four steps
        assert cards(tab)["replica 1"] == f"v-{number}"


def test_a_message_of_a_long_scene_has_its_own_details(open_html):
    builder = TraceBuilder()
    for number in range(1, 400):
        builder.write(f"v-{number}", number)
    tab = open_html(page("long", [], builder.trace()))
    go_to(tab, 4 * 300 - 2)
    tab.keyboard.press("d")
    assert "replica_1 'v-300'" in tab.inner_text(".replay-details")


def test_text_from_a_trace_never_becomes_markup(open_html):
    hostile = "<img src=x onerror=alert(1)>"
    builder = TraceBuilder(client=hostile)
    builder.add("act", title=hostile)
    builder.add(
        "verdict", outcome="violated", sentence=hostile, witness=[builder.write(hostile)], scope="run"
    )
    tab = open_html(page(hostile, [], builder.trace()))
    go_to(tab, 2)
    tab.keyboard.press("d")
    assert hostile in tab.inner_text(".replay-details")
    assert tab.locator("img").count() == 0


def test_history_is_drawn_when_its_tab_is_chosen(open_html):
    chapter = Chapter("history", History.of([write("ada", "blue", 0, 1)]), Verdict("held", "all is well"))
    tab = open_html(page("both", [chapter], recorded("quorum")[0]))
    tab.get_by_role("button", name="History").click()
    tab.wait_for_selector("html[data-drawn]")
    assert (tab.is_visible("#canvas"), tab.is_visible(".replay")) == (True, False)
    tab.get_by_role("button", name="Replay").click()
    assert (tab.is_visible("#canvas"), tab.is_visible(".replay-diagram")) == (False, True)


def test_a_long_history_behind_a_replay_is_compressed_and_can_be_drawn(open_html):
    history = History.of([write("ada", f"v-{number}", number, number + 0.5) for number in range(1001)])
    html = page("both", [Chapter("history", history, Verdict("held", "all is well"))], recorded("quorum")[0])
    assert "all is well" not in html
    tab = open_html(html)
    tab.get_by_role("button", name="History").click()
    tab.wait_for_selector("html[data-drawn]")
    assert "all is well" in tab.inner_text("#sentence").lower()


@pytest.fixture
def embed(open_html):
    """Provide a function that mounts the naive quorum act in a page of its own, with the given options."""

    def embed(options, **context):
        tab = open_html("<!doctype html><meta charset=utf-8><div id=here></div>", **context)
        tab.add_style_tag(content=replay_style())
        tab.add_script_tag(content=replay_script())
        tab.evaluate(
            """([data, options]) => {
                const onEnd = () => (window.hasEnded = true);
                window.replay = mountReplay(here, data, { ...options, onEnd });
            }""",
            [replay_data(recorded("quorum")[0], ["red, green, blue"]), options],
        )
        return tab

    return embed


def test_embedded_viewer_stops_before_the_result_and_hides_the_verdict(embed):
    options = {"autoplay": True, "speed": 1000, "start": 38, "stopAt": "last-operation", "verdict": False}
    tab = embed(options, reduced_motion="no-preference")
    tab.wait_for_function("() => window.hasEnded")
    assert cards(tab)["client-1"] == "read"
    assert "violated" not in tab.text_content(".replay")
    assert "→ green" not in tab.text_content(".replay")


def test_embedded_viewer_does_not_play_by_itself_with_reduced_motion(embed):
    assert embed({"autoplay": True, "compact": True}).evaluate("replay.playing") is False


def test_destroyed_viewer_leaves_its_element_empty(embed):
    tab = embed({"compact": True})
    tab.evaluate("replay.play(); replay.destroy()")
    assert tab.evaluate("[here.childElementCount, here.className]") == [0, ""]
