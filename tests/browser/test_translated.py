"""These tests check that the course site works after the browser has translated it."""

import re

import pytest

from tests.browser.pages import block_python

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]


def test_every_option_has_a_value(built_site):
    without_value = re.compile(r"<option(?![^>]* value=)")
    pages = built_site.glob("*.html")
    assert [page.name for page in pages if without_value.search(page.read_text(encoding="utf-8"))] == []


def test_the_option_of_a_violation_in_the_lab_has_a_value(page, site):
    block_python(page).goto(f"{site}/laboratory.html")
    add = "async (report) => (await import('./tab/lab_violations.js')).addViolation(report)"
    page.evaluate(add, {"key": "violated 3 notes", "at_s": 4})
    assert page.locator("#violation option").get_attribute("value") == "violated 3 notes"
