"""These tests check that each download link of the web UI delivers its file, or says why not."""

import itertools
import json

import pytest

pytestmark = pytest.mark.slow
_numbers = itertools.count()


def saved(page, control):
    """Click a control of the page or of its frame, and return the name and the content of the saved file."""
    with page.expect_download() as download:
        control.click()
    return download.value.suggested_filename, download.value.path().read_bytes()


def check_the_downloads(tab, page):
    """Click each download link of the web UI ``tab``, which is ``page`` or a frame in it."""
    tab.press("#sample-picture")
    tab.says("#ended", "dusk.jpg: Done")
    tab.says("#job-state", "Done")
    name, picture = saved(page, tab.page.locator("#result a"))
    assert (name, picture[:4]) in {("dusk.png", b"\x89PNG"), ("dusk.jpg", b"\xff\xd8\xff\xe0")}
    with page.context.expect_page() as opened:
        tab.page.locator("#jobs a").first.click()
    opened.value.wait_for_function("() => document.images[0]?.naturalWidth === 1500")
    opened.value.close()
    for button in ("write", "read"):
        tab.press(f"#quorum button[value={button}]")
    for version in ("full", "notes"):
        tab.page.wait_for_selector(f"#{version}-verdict a[download]")
        name, history = saved(page, tab.page.locator(f"#{version}-verdict a[download]"))
        assert name == "history.jsonl"
        assert any("hello" in str(json.loads(line)) for line in history.splitlines())


def test_each_download_link_delivers_its_file(tab):
    check_the_downloads(tab, tab.page)


@pytest.fixture
def with_result(tab):
    # The page shows the previous test's job at first, which must not pass for this one.
    tab.send(b"red green red", f"gr\u00f6\u00dfe-{next(_numbers)}.txt", "wordcount")
    tab.follows("Done")
    return tab


def test_a_result_is_named_after_the_upload(with_result):
    name, counts = saved(with_result.page, with_result.page.locator("#result a"))
    assert (name, b"green" in counts) == (with_result.sent.replace(".txt", ".json"), True)


def test_a_download_without_a_master_says_so(with_result):
    with_result.page.route("**/download/*", lambda route: route.abort())
    with_result.press("#result a")
    with_result.says("#said", "Nothing was downloaded", "no response arrived")


def test_a_name_in_the_recent_jobs_brings_its_job_into_sight(with_result):
    page = with_result.page
    page.set_viewport_size({"width": 375, "height": 553})
    page.click("#jobs button")
    assert -1 <= page.locator("#job-name").bounding_box()["y"] < 500


def test_a_page_that_waits_for_the_master_does_not_say_that_there_is_no_job(tab):
    tab.page.route("**/events*", lambda route: None)
    tab.page.reload()
    assert tab.page.is_hidden("#nothing")
