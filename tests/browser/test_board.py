"""These tests check the board's pictures by their geometry in Chromium."""

import json
import re
from itertools import compress, permutations, product

import pytest

from browser.build.steps import STEPS_FILE
from lab.scenarios import Game, frame
from tests.browser.pages import accessibility_faults, block_python
from tests.translation import translate

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

MOUNT = """async () => {
  const { Board } = await import("./tab/board.js");
  window.withNumbers = (await import("./tab/board_numbers.js")).withNumbers;
  document.querySelector("main > section:not([hidden])").replaceChildren();
  const root = document.querySelector("main").appendChild(document.createElement("div"));
  window.board = new Board(root, { onMove() {}, history: false });
}"""
# This follows each wire in small steps, and lists what it touches in order, and whether it meets another.
TRACE_WIRES = """(frames) => frames.map((frame) => {
  board.show(frame);
  const origin = document.querySelector(".stage").getBoundingClientRect();
  const things = [...document.querySelectorAll(".node, .message")]
    .map((node) => [node.dataset.name ?? node.dataset.link, node.getBoundingClientRect()]);
  const wires = [...document.querySelectorAll(".wires .active")].map((path) =>
    Array.from({ length: path.getTotalLength() / 4 + 2 }, (_, step) => path.getPointAtLength(4 * step))
      .map(({ x, y }) => ({ x: x + origin.x, y: y + origin.y })));
  const touched = ({ x, y }) => things
    .filter(([, box]) => box.left < x && x < box.right && box.top < y && y < box.bottom + 6)
    .map(([name]) => name);
  const meet = (one, other) => one.some((a) => other.some((b) => Math.hypot(a.x - b.x, a.y - b.y) < 6));
  return wires.map((wire) => [
    ...new Set(wire.flatMap(touched)),
    ...wires.filter((other) => other !== wire && meet(wire, other)).map(() => "another wire"),
  ]);
})"""
CONFLICT = ("causal keys=x", "A writes blue at 1", "B writes red at 3")


@pytest.fixture
def page(page, site):
    """A phone's page with an empty ``board``."""
    page.set_viewport_size({"width": 390, "height": 700})
    block_python(page).goto(f"{site}/causal-watch.html#objectives")
    page.locator("#objectives").wait_for()
    page.evaluate(MOUNT)
    return page


def position(first_line, *moves):
    with Game(first_line) as game:
        for move in moves:
            game.play(move)
        return frame(game)


def show(page, shown, numbers=None, **options):
    script = "([frame, numbers, options]) => board.show(withNumbers(frame, numbers), options)"
    page.evaluate(script, [shown, numbers, options])
    # If the board's size has changed, its wires are replaced in the next frame.
    page.evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")


def middle(locator):
    box = locator.bounding_box()
    return box["x"] + box["width"] / 2


@pytest.mark.parametrize("width", [390, 800])
def test_a_wire_touches_only_its_sender_its_message_and_its_receiver(width, page):
    page.set_viewport_size({"width": width, "height": 700})
    messages = [{"from": one, "to": to, "text": "y=orange (1,1,0)"} for one, to in permutations("123", 2)]
    empty = position("causal")
    subsets = [list(compress(messages, chosen)) for chosen in product((0, 1), repeat=len(messages))][::3]
    traced = page.evaluate(TRACE_WIRES, [empty | {"waiting": waiting} for waiting in subsets])
    for waiting, wires in zip(subsets, traced, strict=True):
        assert sorted(wires) == [[one["from"], f"{one['from']} {one['to']}", one["to"]] for one in waiting]


def test_unchanged_cards_and_messages_stay_still_in_a_translated_page(page):
    unchanged = position(*CONFLICT) | {"delivered": []}
    show(page, unchanged)
    translate(page)
    # A changed card or message changes its scale. A client may still walk, as the translation changes widths.
    count_movements = """(frame) => {
      board.show(withNumbers(frame, null), { animate: true });
      return document.getAnimations().filter(({ effect }) => "scale" in effect.getKeyframes()[0]).length;
    }"""
    assert page.evaluate(count_movements, unchanged) == 0


def test_no_wire_crosses_a_partition(page):
    (wires,) = page.evaluate(TRACE_WIRES, [position(*CONFLICT) | {"partition": "3"}])
    assert sorted(wires) == [["1", "1 2", "2"], ["1", "1 3"], ["3", "3 1"], ["3", "3 2"]]


def test_a_partition_separates_a_replica_with_its_client_and_its_messages(page):
    show(page, position(*CONFLICT) | {"partition": "3"})
    line = middle(page.locator(".partition"))
    beyond = [one for one in page.locator(".node, .message").all() if middle(one) > line]
    names = {one.get_attribute("data-name") or one.get_attribute("data-link") for one in beyond}
    assert names == {"B", "3", "3 1", "3 2"}


def test_a_partition_from_zookeeper_is_drawn_across_the_link(page):
    show(page, position("eventual follower=2", "isolate 2"))
    assert middle(page.locator(".partition")) == pytest.approx(middle(page.locator("[data-name='2']")), abs=2)


def test_a_client_stands_at_the_replica_of_its_latest_operation(page):
    for replica in "123":
        show(page, position(*CONFLICT, f"A reads at {replica}"))
        expected = middle(page.locator(f"[data-name='{replica}']"))
        assert middle(page.locator("[data-name=A]")) == pytest.approx(expected, abs=2)


def test_a_message_from_a_process_that_is_not_drawn_can_be_tapped(page):
    show(page, position(*CONFLICT))
    show(page, position(*CONFLICT, "expire 1"), animate=True)
    assert page.locator("button[data-move='zk -> 1']").is_visible()


def test_only_the_chosen_numbers_are_shown(page):
    show(page, position(*CONFLICT), ["3 vector", "A write vector"])
    assert page.locator(".node-note").all_text_contents() == ["write vector (1,0,0)", "vector (0,0,1)"]
    assert set(page.locator(".message-text").all_text_contents()) == {"blue", "red"}


def test_a_scene_shows_each_vector_that_its_sentence_names(page, built_site):
    parts = json.loads((built_site / STEPS_FILE).read_bytes())["causal"].values()
    for step in (step for part in parts for one in part for step in one["scene"]["steps"]):
        for vector in re.findall(r"\(\d,\d,\d\)", step["sentence"]):
            show(page, step["frame"], step["numbers"])
            assert vector in page.locator(".stage").text_content(), step["sentence"]


def test_a_message_is_filled_only_while_a_tap_delivers_it(page):
    colours = []
    for locked in (False, True):
        show(page, position(*CONFLICT), locked=locked)
        colours.append(page.locator(".message").first.evaluate("m => getComputedStyle(m).backgroundColor"))
    assert colours[0] != colours[1] == "rgb(255, 255, 255)"


def test_only_the_latest_marked_move_says_tap(page):
    show(page, position(*CONFLICT))
    page.evaluate("board.mark('1 -> 2'), board.mark('3 -> 1')")
    marked = page.locator(".hinted").evaluate("m => [m.dataset.move, getComputedStyle(m, '::after').content]")
    assert marked == ["3 -> 1", '"Tap"']


@pytest.mark.parametrize(
    "moves",
    [
        (*CONFLICT, "A reads at 2"),
        ("quorum initial=green", "A writes orange via 1 2", "crash 1", "B reads", "B <-> 2"),
        ("pair members=PBC follower=P", "P writes blue", "P -> zk", "isolate P"),
    ],
    ids=["causal", "quorum", "pair"],
)
def test_axe_finds_nothing(moves, page, axe):
    for locked in (False, True):
        show(page, position(*moves), locked=locked)
        assert accessibility_faults(page, axe) == []
