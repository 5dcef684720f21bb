"""These tests check that the course site works after the browser has translated it."""

import ast
import re

import pytest

from tests.browser.pages import block_python, submit
from tests.homework.grading.test_answers import rows_of_mistakes
from tests.translation import changed_by_translation, translate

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


def test_the_default_quorum_tour_is_called_the_correct_version(page, site):
    page.goto(f"{site}/demos.html")
    translate(page)
    page.select_option("[name=demo]", "hard")
    page.uncheck("[name=step]")
    page.locator("[name=operations]").evaluate("field => field.value = 4")

    submit(page)

    assert "Correct version" in page.locator("#verdict.callout").get_attribute("data-label")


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


@pytest.mark.parametrize(
    ("address", "code", "prose"),
    [
        (
            "homework.html?assignment=quorum",
            ["#chapter-script pre", "#chapter-script a[href^=code]", "#choice", "#file", ".cm-gutters"],
            "#task-text",
        ),
        (
            "break.html?exercise=no_write_back",
            [".diff-line > :last-child", ".diff-place > span", "#file > span"],
            "#task-text",
        ),
        (
            "game.html?level=stale-replica",
            ["#code-line", "#code-caption a", ".operation", ".node .value"],
            ".game-goal",
        ),
        ("index.html", [".script-link a"], ".chapter-list h3"),
        ("models.html#two-variables", [".drawing"], "#ask"),
        ("code/app/errors.py.html", ["article h1", "article pre"], ".bottom-of-page"),
        ("docs/tutorial.html", ["article pre"], "article p"),
    ],
)
def test_code_is_not_translated_but_prose_is(address, code, prose, page, site):
    block_python(page).goto(f"{site}/{address}")
    assert changed_by_translation(page, [*code, prose]) == [prose]


def test_the_editors_search_panel_is_translated(page, site):
    block_python(page).goto(f"{site}/homework.html?assignment=quorum")
    page.locator(".cm-content", has_text="def ").press("ControlOrMeta+f")
    assert changed_by_translation(page, [".cm-search"]) == [".cm-search"]


def test_the_editors_completions_are_not_translated(page, site):
    block_python(page).goto(f"{site}/homework.html?assignment=quorum")
    translate(page)
    page.locator(".cm-content", has_text="def ").fill("")
    page.keyboard.type("isinstanc")
    page.locator(".cm-completionLabel").first.wait_for()
    assert "isinstance" in page.locator(".cm-completionLabel").all_text_contents()


def test_an_explaining_order_is_not_translated_but_its_label_is(page, site):
    block_python(page).goto(f"{site}/judge.html")
    show_results = """async (findings) => {
        const { modelResults } = await import("./tab/model_results.js");
        document.body.append(modelResults(findings));
    }"""
    finding = {"verdict": "held", "sentence": "all is well", "witness": [], "orders": ["order: Bob:W(x)red"]}
    page.evaluate(show_results, {"sequential": finding})
    translate(page)
    assert page.text_content(".explaining-order").startswith("redrO: Bob:W(x)red")


def test_a_failed_test_case_is_not_translated_but_its_labels_are(page, site):
    block_python(page).goto(f"{site}/homework.html?assignment=quorum")
    show_case = """async (failure) => {
        const { failedCase } = await import("./tab/grading.js");
        document.getElementById("grading").append(...failedCase(failure));
    }"""
    page.evaluate(show_case, {"message": "Wrong.", "input": "newest([])", "expected": "None", "got": "False"})
    assert changed_by_translation(page, ["#grading dd", "#grading dt"]) == ["#grading dt"]


def is_python(text):
    """Return whether a text is a Python call or value. "returns" and "returns [1]" parse, but are neither."""
    try:
        expression = ast.parse(text, mode="eval").body
    except SyntaxError:
        return False
    return not isinstance(expression, ast.Name | ast.Subscript)


def test_a_failed_test_case_is_translated_wherever_it_is_a_sentence(page, site):
    quick_assignments = ["eventual", "pair", "register", "tasks"]
    rows = [row for name in quick_assignments for rows in rows_of_mistakes(name).values() for row in rows]
    texts = sorted({text for row in rows for text in (row.input, row.expected, row.got) if text})
    block_python(page).goto(f"{site}/homework.html?assignment=quorum")
    show_cases = """async (texts) => {
        const { failedCase } = await import("./tab/grading.js");
        const cases = texts.flatMap((got) => failedCase({ message: "", got }));
        document.getElementById("grading").append(...cases);
    }"""
    page.evaluate(show_cases, texts)
    before = page.locator("#grading dd").all_text_contents()

    translate(page)

    after = page.locator("#grading dd").all_text_contents()
    translated = [text for text, old, new in zip(texts, before, after, strict=True) if old != new]
    assert translated == [text for text in texts if not is_python(text)] != []
