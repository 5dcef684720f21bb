"""This test checks that a crash of Chromium's process does not fail the tests after it."""

import os
import signal

import pytest

from tests.browser.pages import Opener, open_context, open_page

pytestmark = pytest.mark.slow


def renderers(browser):
    processes = browser.new_browser_cdp_session().send("SystemInfo.getProcessInfo")["processInfo"]
    return {process["id"] for process in processes if process["type"] == "renderer"}


def test_a_page_opens_after_the_shared_process_has_crashed(browser, site):
    others = renderers(browser)
    with open_context(browser) as context:
        opener = Opener(context, site)
        with open_page(opener) as page, page.expect_event("crash"):
            for process in renderers(browser) - others:
                os.kill(process, signal.SIGKILL)
        assert opener.has_crashed

        with open_page(opener) as page:
            assert (page.evaluate("1 + 1"), opener.has_crashed) == (2, False)
