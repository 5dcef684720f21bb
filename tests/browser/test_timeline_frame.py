"""These tests check that the timeline's frame accepts messages only from the site, and only as data."""

from contextlib import closing

import pytest

from app.viewer import page as timeline_page
from proof.bench.site_loading import served
from proof.chromium import find_chromium
from tests.browser.pages import open_context, replace_code, result, submit

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

WAITING = "Loading the run …"
# Listeners run in the order of their registration, so this one sees a message after the frame's own.
NOTE_MESSAGES = "addEventListener('message', () => (window.wasSent = true)); undefined"


@pytest.fixture
def other_site(tmp_path):
    """Another origin on loopback: its address, and a list with an entry for each file that it has sent."""
    (tmp_path / "index.html").write_text("<!doctype html><body>", encoding="utf-8")
    with served(tmp_path) as address_and_downloads:
        yield address_and_downloads


def test_a_window_that_another_site_opened_ignores_its_message(context, site, other_site):
    opener = context.new_page()
    opener.goto(other_site[0])
    with opener.expect_popup() as popup:
        opener.evaluate("url => { window.timeline = open(url); }", f"{site}/tab/timeline.html")
    timeline = popup.value
    timeline.get_by_text(WAITING).wait_for()
    timeline.evaluate(NOTE_MESSAGES)
    message = timeline_page("Foreign", []) + "<script>window.hasRun = true</script>"
    opener.evaluate("message => timeline.postMessage(message, '*')", message)
    timeline.wait_for_function("() => window.wasSent")
    assert timeline.locator("h1").text_content() == WAITING
    assert timeline.evaluate("window.hasRun") is None


def test_a_frame_within_another_site_ignores_its_message(context, site, other_site):
    parent = context.new_page()
    parent.goto(other_site[0])
    parent.set_content(f'<iframe sandbox="allow-scripts" src="{site}/tab/timeline.html"></iframe>')
    timeline = parent.frames[1]
    timeline.get_by_text(WAITING).wait_for()
    timeline.evaluate(NOTE_MESSAGES)
    parent.evaluate("message => frames[0].postMessage(message, '*')", timeline_page("Foreign", []))
    timeline.wait_for_function("() => window.wasSent")
    assert timeline.locator("h1").text_content() == WAITING


def test_markup_from_a_submission_makes_no_request(page, site, other_site):
    address, downloads = other_site
    markup = (
        f'<img src="{address}/"><link rel="stylesheet" href="{address}/"><script>fetch("{address}/")</script>'
        f'<meta http-equiv="refresh" content="0; url={address}/">'
    )
    page.goto(f"{site}/homework.html")
    replace_code(page, f"open('/timeline.html', 'w').write({markup!r})")
    submit(page)
    result(page)
    timeline = page.frame_locator("#timeline")
    timeline.get_by_text("This run did not produce a timeline.").wait_for()
    assert timeline.locator("img, link, [http-equiv=refresh]").count() == 0
    assert downloads == []


# As in WebKit, a service worker controls the page, but no header sandboxes the frame.
HEADER_WITHOUT_EFFECT = """if (window === top) {
  Object.defineProperty(navigator.serviceWorker, "controller", {value: {}});
} else if (window.origin !== "null") {
  addEventListener("message", () => (top.hasLeaked = true));
}"""


def test_a_frame_that_no_header_sandboxes_is_sandboxed_before_it_gets_the_replay(page, site):
    page.add_init_script(HEADER_WITHOUT_EFFECT)
    page.goto(f"{site}/demos.html?demo=hard&seed=7&operations=4")
    result(page)
    assert page.frame_locator("#timeline").locator(".replay").evaluate("() => window.origin") == "null"
    assert page.evaluate("window.hasLeaked") is None


JEPSEN = (
    '{"process":0,"type":"invoke","f":"write","value":1}\n{"process":0,"type":"ok","f":"write","value":1}'
)


def test_every_run_shows_its_replay_where_the_frame_has_a_process_of_its_own(browser, site):
    """Chrome isolates a sandboxed frame in this way, but the tests' shared browser does not."""
    isolating = browser.browser_type.launch(executable_path=find_chromium(), args=["--site-per-process"])
    with closing(isolating), open_context(isolating, service_workers="block") as context:
        page = context.new_page()
        page.goto(f"{site}/judge.html")
        page.locator("textarea").fill(JEPSEN)
        entries = page.evaluate("history.length")
        for _ in range(4):
            submit(page)
            result(page)
            page.frame_locator("#timeline").locator("canvas").first.wait_for(timeout=60_000)
        assert page.evaluate("history.length") == entries, "Back must leave the page"
