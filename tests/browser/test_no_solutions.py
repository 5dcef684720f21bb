"""These tests check that no page on the way to Write shows the solution of an assignment."""

import ast
import html
import json
import re

import pytest

from homework.grading.isolated_run import ASSIGNMENTS, load_assignment, starter_file
from tests.browser.pages import block_python
from tests.commands import ROOT

pytestmark = pytest.mark.slow


def without_whitespace(text):
    return re.sub(r"\s", "", text)


def solution_lines(name):
    """Return the telling lines of a reference solution: the long ones that no other code has."""
    assignment = load_assignment(name)
    file = next(one for top in (ROOT, starter_file(name).parent) if (one := top / assignment.ours).is_file())
    source = file.read_text(encoding="utf-8")
    asked = [one for one in ast.parse(source).body if getattr(one, "name", "") in assignment.names]
    statements = (ast.Return, ast.Assign, ast.If, ast.For, ast.While)
    numbers = {node.lineno for one in asked for node in ast.walk(one) if isinstance(node, statements)}
    lines = {without_whitespace(source.splitlines()[number - 1]) for number in numbers}
    files = {file, *(ROOT / "app").rglob("*.py")}
    code = without_whitespace("".join(one.read_text(encoding="utf-8") for one in files))
    given = without_whitespace(starter_file(name).read_text(encoding="utf-8"))
    return {line for line in lines if len(line) > 15 and code.count(line) == 1 and line not in given}


@pytest.fixture(scope="module")
def solution_lines_in():
    """A function that returns the lines of any solution that occur in a text."""
    solutions = {name: solution_lines(name) for name in ASSIGNMENTS}
    assert all(solutions.values())
    return lambda text: [
        line
        for text in [without_whitespace(text)]
        for lines in solutions.values()
        for line in lines
        if line in text
    ]


def texts_in(data):
    if isinstance(data, dict | list):
        return "\n".join(map(texts_in, data.values() if isinstance(data, dict) else data))
    return str(data)


def test_the_chapters_their_data_and_the_docs_of_the_tasks_show_no_solution(built_site, solution_lines_in):
    tasks = texts_in(json.loads((built_site / "tab" / "tasks.json").read_bytes()))
    linked = {built_site / page for page in re.findall(r'href="(docs/[^"#]+)', tasks)}
    data = {*(built_site / "tab").rglob("*.json")} - {
        built_site / "tab" / "exercises.json"
    }  # see the next test
    found = {}
    for file in {*built_site.glob("*.html"), *linked, *data}:
        text = file.read_text(encoding="utf-8")
        text = texts_in(json.loads(text)) if file in data else html.unescape(re.sub(r"<[^>]*>", "", text))
        if lines := solution_lines_in(text):
            found[file.name] = lines
    assert linked
    assert found == {}


def test_the_editor_and_the_diffs_of_break_show_no_solution(page, site, solution_lines_in):
    block_python(page)
    page.set_viewport_size({"width": 1000, "height": 30_000})  # the editor draws only the lines in sight
    page.goto(f"{site}/break.html?exercise=commit_guesses")
    page.add_style_tag(content="html { opacity: 0; }")  # saves painting that window; `inner_text` is the same
    page.locator(".cm-foldPlaceholder").first.wait_for()
    for value in page.locator("#choice option").evaluate_all("options => options.map(({value}) => value)"):
        page.select_option("#choice", value)
        page.locator(".cm-gap").wait_for(state="detached")
        assert solution_lines_in(page.locator("main").inner_text()) == [], value
    page.select_option("#choice", "commit_guesses")
    page.locator("#back").click()  # restores the original code, and moves the cursor into `successor`
    assert solution_lines_in(page.locator("main").inner_text()) == []
    page.locator("#diff summary").click()
    assert solution_lines_in(page.locator("main").inner_text())  # the student has asked for it
