"""These tests check that one page runs the lesson and always gets an event stream, while others watch."""

import socket
from contextlib import ExitStack
from urllib.parse import urlsplit

import pytest

from tests.conftest import until

pytestmark = pytest.mark.slow

ASKS = b"GET /events?page%b HTTP/1.1\r\nHost: localhost\r\n\r\n"


def runs(tab):
    """Open the lesson, and wait until the master has recorded that this page runs it."""
    with tab.page.expect_response("**/lesson") as answer:
        tab.press("#lesson-open")
    assert answer.value.ok


def test_second_page_takes_over_the_lesson_and_keeps_it_after_failover(tab, tab_of, cluster):
    runs(tab)
    other = tab_of()
    other.press("#lesson-open")
    other.says("#lesson-words", "Another page controls the lesson", "Predict: ")
    title = str(tab.page.text_content("#lesson-title"))

    tab.press("#lesson-next")

    tab.until("old => document.querySelector('#lesson-title').textContent !== old", arg=title)
    other.says("#lesson-title", str(tab.page.text_content("#lesson-title")))
    assert other.page.is_disabled("#lesson-next")
    other.press("#lesson-take")
    tab.says("#lesson-words", "Another page controls the lesson")
    cluster.kill(cluster.who("master"))
    for viewer in (tab, other):
        viewer.says("#connection", "is the new master")
    other.page.wait_for_selector("#lesson-next[aria-disabled=false]")
    assert tab.page.is_disabled("#lesson-next")


@pytest.mark.parametrize("others", [b"", b"&look"])
def test_presenter_gets_a_stream_among_300_pages(tab, cluster, others):
    if not others:
        runs(tab)  # among view-only pages, an ordinary page gets a stream without running the lesson
    url = urlsplit(cluster.master_url())
    with ExitStack() as open_pages:

        def has_a_place():
            page = open_pages.enter_context(socket.create_connection((url.hostname, url.port), timeout=20))
            page.sendall(ASKS % others)
            return page.recv(12) == b"HTTP/1.1 200"

        assert 90 < sum(has_a_place() for _ in range(300)) <= 100
        tab.page.goto("about:blank")
        until(has_a_place, lambda: "another has what was this one's")

        tab.goes_there()

        tab.says("#connection", "Connected to the master")
        if not others:
            tab.says("#lesson-words", "Predict: ")  # the lesson resumes by itself
