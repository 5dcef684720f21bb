"""These tests check that the site grades a course module as the terminal does."""

import pytest

from tests.browser.pages import replace_code, result, submit
from tests.homework.few_runs import shortened_on_the_site
from tests.homework.instructor.test_module_folders import WRONG

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]


@pytest.mark.parametrize(
    ("answer", "ending"),
    [
        (shortened_on_the_site(WRONG, "docs/examples/commit/commit_cases.py"), "SCORE 75 of 100"),
        ("import two_phase_commit", "must not import two_phase_commit.py"),
    ],
    ids=["wrong only in the simulation", "forbidden import"],
)
def test_a_solution_of_commit_gets_its_result(page, site, answer, ending):
    page.goto(f"{site}/homework.html?assignment=commit")
    replace_code(page, answer)
    submit(page)
    result(page)
    assert ending in " ".join(page.locator("#text").text_content().split())
