"""These tests check that the web UI works after the browser has translated it.

Most of them give a panel its data directly, and need no cluster.
"""

import pytest

from tests.app.web.page.conftest import photo
from tests.app.web.page.test_kubernetes_pods import NAMES, five, page, show
from tests.translation import BROWSERS, translate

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


@pytest.mark.parametrize("translator", BROWSERS)
def test_an_update_keeps_the_translation_of_an_unchanged_text(page, translator):
    show(page, five(NAMES))
    translate(page, translator)
    # The text is read before the translator can act again.
    update = """(epoch) => {
        panel.show({pods: [...panel.live.values()], away: [], epoch});
        return ["#leader", ".role"].map((selector) => document.querySelector(selector).textContent);
    }"""

    shown = page.evaluate(update, {"number": 1, "primary": NAMES[0], "backup": NAMES[1]})

    assert shown == ["hcopE 1: …bbbbb si eht retsam", "rekrow"]


def test_the_feedback_on_an_answer_is_removed_at_the_next_question(page):
    """The feedback is set with ``put``, between two calls of ``say`` with the same empty text."""
    show_feedback = """async () => {
        const answers = new (await import("/static/answers.js")).Answers();
        return [null, 0, null].map((chosen) => {
            answers.showFeedback({answers: [["yes", ""]]}, chosen);
            return document.getElementById("feedback").textContent;
        });
    }"""
    assert page.evaluate(show_feedback) == ["", "✓ A is right.", ""]
