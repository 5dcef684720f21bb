"""These tests check that the web UI works after the browser has translated it.

Most of them give a panel its data directly, and need no cluster.
"""

import pytest

from tests.app.web.page.conftest import photo
from tests.app.web.page.test_kubernetes_pods import page
from tests.translation import translate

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
