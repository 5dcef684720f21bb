"""These tests check that the course site works after the browser has translated it."""

import re

import pytest

from tests.browser.pages import block_python, submit
from tests.translation import translate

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


def test_the_checker_shows_its_results(page, site):
    page.goto(f"{site}/judge.html")
    translate(page)
    # The output is on the page, and so is translated, before the run ends.
    print_at_once = """async () => {
        const { prototype } = (await import("./tab/run.js")).Run;
        const { hear } = prototype;
        prototype.hear = function (news) {
            hear.call(this, news);
            this.flush();
        };
    }"""
    page.evaluate(print_at_once)

    submit(page)

    page.locator("#verdict:not(:empty)").wait_for(state="attached")
    assert page.locator("[data-model=linearizable][data-verdict=violated]").count() == 1


def test_the_address_of_a_tour_names_the_current_act(page, site):
    page.goto(f"{site}/demos.html")
    translate(page)

    submit(page)

    page.locator("#enter:visible").wait_for()
    acts = page.locator("#text .act").count()
    while page.locator("#text .act").count() < acts + 2:
        page.locator("#enter").click()
        page.locator("#enter:visible").wait_for()
    assert page.evaluate("location.hash") == f"#act-{acts + 2}"


@pytest.mark.parametrize(
    ("module", "call", "selector"),
    [
        ("course", "showPart('models', 'write')", "#next-part"),
        ("notices", "showNotice('file', 'The file is empty.')", "#notice-file"),
        ("run", "loading(0)", "#said"),
    ],
)
def test_an_update_keeps_the_translation_of_an_unchanged_text(module, call, selector, page, site):
    block_python(page).goto(f"{site}/judge.html")
    page.locator("#loaded").wait_for(state="detached")
    translate(page)
    update_twice = f"""async () => {{
        const module = await import("./tab/{module}.js");
        const shown = () => document.querySelector("{selector}").textContent;
        await module.{call};  // the translator acts during the await
        const translated = shown();
        module.{call};
        return [translated, shown()];
    }}"""
    translated, shown = page.evaluate(update_twice)
    assert shown == translated
