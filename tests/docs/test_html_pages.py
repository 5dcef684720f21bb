"""These tests check that the HTML from ``make pages`` has working links and tables that can be projected."""

import re

import pytest

from docs.generate.pages import page, sources
from tests.conftest import ROOT

# The smallest font that the back of a classroom can read on a small projector.
LEAST_PX = 14


def undrawn(diagram):
    return "<figure></figure>"


@pytest.mark.parametrize("source", sources(), ids=str)
def test_every_link_points_to_an_existing_file(source):
    html = page(source, undrawn)
    here = ROOT / "pages" / source.parent
    pages = {(ROOT / "pages" / path).with_suffix(".html") for path in sources()}
    for target in re.findall(r'(?:href|src)="(?!\w+:|#)([^"#]+)', html):
        found = (here / target).resolve()
        copied = ROOT / found.relative_to(ROOT / "pages") if found.is_relative_to(ROOT / "pages") else found
        assert found in pages or (copied.exists() and copied.suffix != ".md"), target
    assert "```" not in html


def test_every_anchor_link_has_a_target():
    html = {ROOT / path.with_suffix(".html"): page(path, undrawn) for path in sources()}
    links = [
        ((here.parent / target).resolve() if target else here, name)
        for here, text in html.items()
        for target, name in re.findall(r'href="([^"#:]*)#([^"]+)"', text)
    ]
    assert links
    assert [(there, name) for there, name in links if f' id="{name}"' not in html[there]] == []


@pytest.mark.whole
def test_every_projected_table_fits_the_screen_and_is_legible(browser):
    tab = browser.new_page(viewport={"width": 1280, "height": 720})
    small = []
    for source in sources():
        tab.set_content(page(source, undrawn))
        for table in tab.query_selector_all("table"):
            table.evaluate("table => project(table)")
            fits = "table => table.scrollHeight <= innerHeight && table.scrollWidth <= innerWidth"
            size = float(table.evaluate("table => parseFloat(table.style.fontSize)"))
            if size < LEAST_PX or not table.evaluate(fits):
                small.append((str(source), size))
            table.evaluate("table => project(table)")
    tab.close()
    assert small == []
