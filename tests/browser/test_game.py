"""These tests play the levels in a browser of a phone's size that has no stack switching.

Set LEVEL_POSITIONS=1000 to check that every position of every level fits, and not only the first ones.
"""

import json
import os
import re
from urllib.parse import parse_qsl, urlsplit

import pytest

from browser.build.levels import listed_levels
from tests.browser.pages import accessibility_faults, layout_faults, notice, open_context
from tests.commands import python

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

POSITIONS = int(os.environ.get("LEVEL_POSITIONS", "6"))
PHONE = {"width": 390, "height": 700}
# Without a service worker, and when it saves data, the site downloads nothing in the background.
OLD_PHONE = """delete WebAssembly.Suspending;
delete Navigator.prototype.serviceWorker;
Object.defineProperty(navigator, "connection", {value: {saveData: true}});"""
# This visits each position of the open level by tapping and undoing, and returns those that need scrolling.
# Of the quorum positions that differ only in the replicas' numbers, it visits one.
VISIT_ALL = """async ([file, limit]) => {
  const { parts, positions, opening } = await (await fetch(`tab/${file}`)).json();
  history.replaceState = () => {};  // the browser limits its rate
  const [undo, , hint] = document.querySelectorAll(".game-controls button");
  const press = (button) => new Promise((done) => {
    button.click();
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = done;
    port2.postMessage(0);
  });
  const shape = (number) => !opening[0].startsWith("quorum") ? number
    : positions[number].slice(2, 5).flat()
      .map((one) => JSON.stringify(parts[one]).replace(/[123]"/g, "")).sort().join();
  const [seen, tooLarge] = [new Set(), []];
  async function visit(number, taps) {
    seen.add(shape(number));
    const { scrollWidth, scrollHeight } = document.documentElement;
    const hasHiddenHistory = document.querySelector(".history[tabindex]");
    if (scrollWidth > innerWidth || scrollHeight > innerHeight || hasHiddenHistory) {
      tooLarge.push([scrollHeight, taps.join()]);
    }
    for (const [tap, target] of positions[number][5]) {
      if (seen.has(shape(target))) continue;
      if (seen.size >= limit) return;
      await press(document.querySelector(`[data-move="${parts[tap]}"]`));
      await visit(target, [...taps, parts[tap]]);
      if (seen.size < limit) await press(undo);
    }
  }
  if (document.documentElement.scrollHeight > innerHeight) tooLarge.push("the opening");
  await press(hint);
  await visit(0, []);
  return tooLarge;
}"""


@pytest.fixture(scope="module")
def phone(browser):
    with open_context(browser, viewport=PHONE, service_workers="block", reduced_motion="reduce") as context:
        context.add_init_script(OLD_PHONE)
        yield context.new_page()


@pytest.fixture
def play(phone, site):
    """Open game.html with a query, on a page without progress. A JavaScript error fails the test."""
    errors = []

    def note(error):
        errors.append(error)

    def open_level(query):
        phone.goto(f"{site}/game.html?{query}")
        phone.locator(".node").first.wait_for()
        return phone

    phone.on("pageerror", note)
    yield open_level
    phone.remove_listener("pageerror", note)
    phone.evaluate("localStorage.clear()")
    phone.emulate_media(reduced_motion="reduce", color_scheme="light")
    assert errors == []


@pytest.fixture(scope="module")
def levels(built_site):
    return json.loads((built_site / "tab" / "levels.json").read_bytes())


def press(page, name):
    page.get_by_role("button", name=name, exact=True).click()


def status(page):
    return page.locator(".game-status").text_content()


def win_by_hints(page):
    """Use only the keyboard. After its idea, Hint puts the focus on the next move."""
    page.get_by_role("button", name="Hint").press("Enter")
    while page.locator("#game[data-status=playing]").count():
        page.get_by_role("button", name="Hint").press("Enter")
        assert page.evaluate("document.activeElement.matches('.hinted')")
        page.keyboard.press("Enter")
        assert page.evaluate(
            "document.activeElement.checkVisibility() && document.activeElement.tagName != 'BODY'"
        )
    page.locator("#solved-title:focus").wait_for()


def fits(page):
    return page.evaluate("document.documentElement.scrollHeight <= innerHeight") and not layout_faults(page)


def test_every_level_is_won_and_then_stopped_by_the_correct_protocol(play, levels):
    for level in levels:
        page = play(f"level={level['id']}" + ("&r=1&w=2" if level["sizes"] else ""))
        win_by_hints(page)
        assert page.locator("#why:visible").text_content() == level["why"]
        assert page.locator("#code-line").inner_text() == level.get("code", {}).get("line", "")
        assert fits(page), level["id"]
        if level["stops"]:
            page.locator("#compare").press("Enter")
            page.wait_for_url("**protocol=correct**")
            assert level["stops"] in page.locator("#protocol:visible").text_content()
            assert fits(page), level["id"]
            assert page.evaluate("document.activeElement.matches('.game-goal')")
    count = sum(level.chapter == "quorum" for level in listed_levels())
    assert (
        play("chapter=quorum").locator("#chapter-bar a.done").text_content() == f"Break ✓ {count} of {count}"
    )


def test_the_positions_fit_a_phone(play, levels):
    visited = set()
    for level in levels:
        for variant, file in level["graphs"].items():
            if file not in visited:
                visited.add(file)
                page = play(f"level={level['id']}&protocol={variant}")
                assert page.evaluate(VISIT_ALL, [file, POSITIONS]) == [], (level["id"], variant)


def test_a_level_needs_at_most_300_kb(play, phone, levels, built_site):
    _, level, variant = max(
        ((built_site / "tab" / file).stat().st_size, level["id"], variant)
        for level in levels
        for variant, file in level["graphs"].items()
    )
    phone.context.new_cdp_session(phone).send("Network.clearBrowserCache")
    page = play(f"level={level}&protocol={variant}")
    page.evaluate("document.fonts.ready")
    sizes = page.evaluate("performance.getEntries().map((entry) => entry.decodedBodySize ?? 0)")
    assert 50_000 < sum(sizes) <= 300_000


def test_a_tap_is_answered_before_the_next_frame_while_messages_still_move(play):
    page = play("level=write-back")
    page.emulate_media(reduced_motion="no-preference")
    is_moving = page.evaluate("""async () => {
      const moving = [];
      for (const move of ["A <-> 1", "B reads", "B <-> 1"]) {
        document.querySelector(`[data-move="${move}"]`).click();
        await Promise.resolve();
        await new Promise(requestAnimationFrame);
        moving.push(document.getAnimations().length > 0);
      }
      return moving;
    }""")
    assert is_moving == [True] * 3
    assert status(page).endswith("“I have blue (2, A)”.")


def test_nothing_moves_with_reduced_motion(play):
    page = play("level=write-back")
    page.locator('[data-move="A <-> 1"]').click()
    assert page.evaluate("document.getAnimations().length") == 0


@pytest.mark.parametrize(
    "query", ["write-back&moves=A <-> 1,A <-> 2", "stale-replica&moves=A <-> zk,B reads colour at 1"]
)
def test_only_hint_says_that_no_win_is_left(query, play):
    page = play(f"level={query}")
    assert " win" not in status(page)
    press(page, "Hint")
    assert "No win is left" in status(page)


def test_the_first_hint_is_an_idea_and_the_second_marks_a_move(play):
    page = play("level=write-back&moves=A <-> 1")
    press(page, "Hint")
    assert page.locator(".hinted").count() == 0
    press(page, "Hint: next move")
    assert page.locator(".hinted").get_attribute("data-move") == "B reads"


@pytest.mark.parametrize(
    ("merged", "level", "move"),
    [
        ("conditional-write", "lost-update", "A sets colour=blue"),
        ("epoch-check", "old-primary", "isolate P; expire P,rejoin P"),
        ("careful-reader", "write-back", "B reads"),
        ("dependencies", "answer-first", "1 -> 2"),
    ],
)
def test_the_address_of_a_merged_level_opens_the_same_game(merged, level, move, play):
    page = play(f"level={merged}&moves={move}")
    page.wait_for_url("**protocol=correct**")
    assert dict(parse_qsl(urlsplit(page.url).query)) == {"level": level, "protocol": "correct", "moves": move}


def test_a_win_links_to_the_quoted_line_in_its_script(play):
    page = play("level=write-back")
    win_by_hints(page)
    quoted = page.locator("#code-line").text_content()
    page.locator("#code a", has_text="demo_hard_quorum.py").click()
    line = page.locator(":target")
    assert line.text_content().strip() == quoted
    page.wait_for_function(
        "() => document.querySelector(':target').getBoundingClientRect().top < innerHeight"
    )


def test_a_win_keeps_the_delayed_message_in_sight(play):
    page = play("level=own-write&moves=A writes blue at 1,A reads at 2")
    page.locator("#solved").wait_for()
    assert page.locator('.message[data-link="1 2"]').is_visible()


def test_choosing_r_and_w_shows_whether_the_quorums_overlap(play):
    page = play("level=overlap")
    assert page.locator("#quorums .shared").all_text_contents() == ["2"]
    page.select_option("#w", "1")
    page.wait_for_url("**r=2&w=1")
    assert page.locator("#quorums .shared").count() == 0


def test_the_first_message_is_marked_until_a_level_is_won(play):
    assert play("level=stale-replica").locator(".message.hinted").count() == 1
    win_by_hints(play("level=own-write"))
    assert play("level=stale-replica").locator(".hinted").count() == 0


def test_a_cut_off_primary_gets_no_answer_and_is_then_refused(play):
    write = "B writes blue,B -> zk,zk -> C,C -> zk,zk -> B,B -> zk,zk -> B"
    page = play(f"level=epoch-check&moves=isolate P; expire P,{write}")
    press(page, "Old primary P: Look for blue")
    page.locator('[data-move="P -> zk"]').click()
    assert "only its own ZooKeeper server" in status(page)
    press(page, "Old primary P: Reconnect")
    page.locator('[data-move="zk -> P"]').click()
    for words in ("ZooKeeper refuses P", "without an answer", "has kept its guarantee"):
        assert words in status(page)
    assert fits(page)


def test_only_the_wrong_operation_has_a_cross(play):
    page = play("level=own-write&moves=A writes blue at 1,A reads at 2")
    assert page.locator(".operation:has(.conflict)").all_text_contents() == ["R(x)green✗"]
    assert "a read of x returned green" in page.locator(".history-key").text_content()


def test_the_correct_protocol_names_the_move_that_it_stops(play):
    page = play("level=overlap&r=1&w=1&moves=A <-> 1,B reads,B <-> 2")
    page.locator("#compare").click()
    page.wait_for_url("**protocol=correct**")
    assert "Your move 2 (B: Read)" in status(page)
    assert "Choose" not in page.locator(".game-goal").text_content()


def test_the_end_on_the_correct_protocol_is_no_warning(play):
    page = play("level=own-write&protocol=correct&moves=A writes blue at 1,A reads at 1")
    assert "has kept its guarantee" in page.locator(".game-status.good").text_content()


def test_the_address_restores_the_game(play):
    page = play("level=old-primary")
    for move in ("isolate P; expire P", "B writes blue", "B -> zk"):
        page.locator(f'[data-move="{move}"]').click()
    before = page.locator(".stage").text_content()
    assert play(page.url.partition("?")[2]).locator(".stage").text_content() == before


def test_a_link_to_a_win_is_not_the_students_progress(play):
    page = play("level=own-write&moves=A writes blue at 1,A reads at 2")
    page.locator("#solved").wait_for()
    assert page.evaluate("localStorage.length") == 0


@pytest.mark.parametrize(
    "query",
    [
        "level=<img id=mine>",
        "chapter=%ff",
        "level=overlap&r=9",
        "level=refused&protocol=constructor",
        "level=refused&moves=P writes blue,<img id=mine>",
    ],
)
def test_a_malformed_address_is_refused_in_one_sentence(query, play):
    page = play(query)
    sentence = notice(page, "link")
    assert (sentence.startswith("This link "), sentence.count(".")) == (True, 1)
    assert page.locator("#mine").count() == 0
    assert page.get_by_role("button", name="Undo").get_attribute("aria-disabled") == "true"


@pytest.mark.parametrize("level", listed_levels(), ids=lambda level: level.id)
def test_a_saved_win_has_the_pages_result_in_make_play(level, play, tmp_path):
    """The page says "You broke it" of a violation, and "You did it" of what the protocol permits."""
    page = play(f"level={level.id}" + ("&r=1&w=2" if level.sizes else ""))
    win_by_hints(page)
    outcome = "violated" if "You broke it" in page.locator("#solved-title").text_content() else "held"
    press(page, "More")
    with page.expect_download() as download:
        press(page, "Save this game as a scenario file")
    download.value.save_as(tmp_path / "win.txt")
    printed = python("-m", "lab", "play", tmp_path / "win.txt").stdout
    assert f"VERDICT {outcome}" in printed, "give a level `correct` and `stops` if its goal is a violation"
    for client, values in level.reads.items():
        assert re.findall(rf"{client} has read (?:\w=)?(\w+)", printed) == values


@pytest.mark.parametrize(
    ("width", "query"),
    [
        (390, "level=overlap&moves=A <-> 1,A <-> 2,B reads,B <-> 2"),
        (1366, "level=own-write&moves=A writes blue at 1,A reads at 2"),
    ],
)
def test_axe_finds_nothing(width, query, play, phone, axe):
    phone.set_viewport_size({"width": width, "height": 768})
    try:
        assert accessibility_faults(play(query), axe) == []
    finally:
        phone.set_viewport_size(PHONE)


def test_the_replay_of_three_members_and_their_disks_cuts_no_word_on_a_phone(phone, tmp_path):
    replay = tmp_path / "replay.html"
    python("-m", "lab", "play", "docs/exercises/no_epoch_check.txt", "--timeline", replay)
    phone.goto(replay.as_uri())
    phone.locator(".replay-disk").first.wait_for()
    words = phone.locator(".replay-crowded .replay-value .replay-line span")
    assert words.evaluate_all("all => all.map((one) => one.scrollWidth > one.clientWidth)") == [False] * 6
