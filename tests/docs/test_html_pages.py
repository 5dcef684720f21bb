"""These tests build the HTML docs once, and read them in a browser, from local files and from a server."""

import functools
import html
import re
import shutil
import sys
import threading
from contextlib import closing
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from importlib.util import find_spec
from urllib.parse import unquote, urlsplit

import pytest

from docs.generate import pages
from tests.chromium import missing, serious_faults
from tests.commands import ended, python
from tests.conftest import nobody_listens
from tests.docs.pages import PAGES, anchors, blocks, links

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

BUILD = "import sys, pathlib; from docs.generate import pages; pages.build(pathlib.Path(sys.argv[1]))"
WITH_DIAGRAMS = "docs/protocols/quorum.html"
# The smallest font that the back of a classroom can read on a small projector.
LEAST_PX = 14


def html_of(page):
    return page.removesuffix(".md") + ".html"


@pytest.fixture(scope="module")
def build(browser, tmp_path_factory):
    """Return the folder of the built pages, and the warnings of the build."""
    if find_spec("sphinx") is None or shutil.which("npm") is None:
        missing("the HTML docs need npm and the packages of requirements-docs.txt")
    ended("make", f"VENV={sys.prefix}", pages.MERMAID, check=True)
    folder = tmp_path_factory.mktemp("pages")
    process = python("-c", BUILD, folder, timeout=500)
    assert process.returncode == 0, process.stderr
    return folder, process.stderr


@pytest.fixture(scope="module")
def folder(build):
    return build[0]


class QuietHandler(SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def served(folder):
    """Yield the address of the pages on a server, below a path, as on GitHub Pages."""
    handler = functools.partial(QuietHandler, directory=folder.parent)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/{folder.name}"
        server.shutdown()


@pytest.fixture(scope="module")
def shared_tab(browser):
    """Yield the tab of all tests, which caches the theme's files. It can reach no other host.

    A route would turn the cache off, so a proxy that refuses connections takes the other requests.
    """
    with nobody_listens() as port:
        proxy = {"server": f"http://127.0.0.1:{port}", "bypass": "127.0.0.1"}
        with closing(browser.new_context(proxy=proxy)) as context:
            yield context.new_page()


@pytest.fixture
def tab(shared_tab, folder, served):
    """Yield a browser tab. A script error or a request for anything but the pages fails the test."""
    problems = []

    def note_request(request):
        if not request.url.startswith((served, folder.as_uri(), "data:", "blob:")):
            problems.append(request.url)

    def note_error(error):
        problems.append(error.message)

    shared_tab.set_viewport_size({"width": 1366, "height": 768})
    shared_tab.emulate_media(color_scheme="light", reduced_motion="no-preference")
    shared_tab.on("request", note_request)
    shared_tab.on("pageerror", note_error)
    yield shared_tab
    # A search stores its words, to highlight them on the next page.
    shared_tab.evaluate("localStorage.clear()")
    shared_tab.remove_listener("request", note_request)
    shared_tab.remove_listener("pageerror", note_error)
    shared_tab.goto("about:blank")  # so that nothing of this page runs during the next test
    assert problems == []


def test_the_build_has_no_warnings(build):
    assert build[1] == ""


def test_every_page_has_the_anchors_that_it_has_on_github(folder):
    for page in PAGES:
        text = (folder / html_of(page)).read_text(encoding="utf-8")
        assert anchors(page) <= set(re.findall(r' id="([^"]+)"', text)), page


def test_every_page_that_is_listed_as_published_is_built(folder):
    assert [page for page in pages.sources() if not (folder / page.with_suffix(".html")).is_file()] == []


def test_every_link_leads_to_a_file_and_only_links_name_other_hosts(folder):
    for page in folder.rglob("*.html"):
        found = re.findall(r'<(\w+)\b[^>]*? (?:href|src)="([^"]+)"', page.read_text(encoding="utf-8"))
        for tag, target in set(found):
            address = urlsplit(html.unescape(target))
            if address.netloc:
                assert tag == "a", (page, target)
            elif address.path and not address.scheme:
                assert (page.parent / unquote(address.path)).is_file(), (page, target)


def test_every_diagram_becomes_an_image(folder):
    for page in PAGES:
        diagrams = [block for block in blocks(page) if block.kind == "mermaid"]
        text = (folder / html_of(page)).read_text(encoding="utf-8")
        assert text.count('<img class="only-light"') == len(diagrams), page


def test_a_diagram_with_a_syntax_error_stops_the_build(build, tmp_path):
    wrong_page = (
        "from docs.generate import pages; from docs.generate.html_docs import sidebar; "
        "pages.sources = lambda: [pathlib.Path('docs/index.md')]; "
        "sidebar.toctrees = lambda index: '\\n```mermaid\\nno diagram\\n```\\n'; "
    )
    process = python("-c", wrong_page + BUILD, tmp_path, timeout=500)
    assert "DocsError: docs/index.md: " in process.stderr


def test_the_licences_of_the_theme_are_shipped(folder):
    text = (folder / "_static/licences.txt").read_text(encoding="utf-8")
    assert re.search(r"^furo\n\nCopyright", text, flags=re.M)


def test_the_sidebar_leads_to_every_page_of_the_index(tab, served):
    tab.goto(f"{served}/README.html")
    targets = tab.locator(".sidebar-tree a").evaluate_all("links => links.map(link => link.href)")
    listed = {f"{served}/{html_of(page)}" for _, page in links("docs/index.md") if page in PAGES}
    assert {target.partition("#")[0] for target in targets} == listed


@pytest.mark.parametrize("source", ["files", "server"])
def test_search_finds_a_page(source, tab, folder, served):
    base = served if source == "server" else folder.as_uri()
    tab.goto(f"{base}/{pages.FIRST_PAGE}")
    tab.get_by_role("textbox", name="Search").fill("Gradescope")
    tab.keyboard.press("Enter")
    tab.locator('#search-results a[href*="grading.html"]').first.click()
    tab.wait_for_url(f"{base}/docs/teaching/grading.html*")


def test_search_ranks_the_page_about_a_subject_first(tab, folder):
    tab.goto(f"{folder.as_uri()}/search.html?q=quorum")
    assert "protocols/quorum.html" in tab.locator("#search-results a").first.get_attribute("href")


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_a_diagram_is_drawn_in_the_readers_colour_scheme(scheme, tab, folder):
    tab.emulate_media(color_scheme=scheme)
    tab.goto(f"{folder.as_uri()}/{WITH_DIAGRAMS}")
    (image,) = tab.locator(".diagram").first.locator("img:visible").all()
    assert image.get_attribute("src").endswith(f"-{scheme}.svg")
    assert image.evaluate("image => image.naturalWidth") > 300


def test_the_copy_button_copies_a_command(tab, served):
    tab.context.grant_permissions(["clipboard-read"])
    tab.goto(f"{served}/{pages.FIRST_PAGE}")
    tab.locator("button.copybtn").first.click()
    assert tab.evaluate("navigator.clipboard.readText()") == blocks("docs/index.md")[0].text


def test_a_table_fills_the_screen_until_escape_is_pressed(tab, served):
    tab.goto(f"{served}/README.html")
    tab.get_by_role("button", name="Full screen").first.click()
    dialog = tab.get_by_role("dialog")
    assert dialog.evaluate("box => box.scrollHeight <= innerHeight && box.scrollWidth <= innerWidth")
    assert (
        dialog.locator("td").first.evaluate("cell => parseFloat(getComputedStyle(cell).fontSize)") > LEAST_PX
    )
    tab.keyboard.press("Escape")
    dialog.wait_for(state="detached")


def test_no_page_is_wider_than_a_phone(tab, served):
    tab.set_viewport_size({"width": 390, "height": 800})
    for page in PAGES:
        tab.goto(f"{served}/{html_of(page)}")
        assert tab.evaluate("document.documentElement.scrollWidth") <= 390, page


@pytest.mark.parametrize(("scheme", "width"), [("light", 1366), ("dark", 390)])
@pytest.mark.parametrize(
    "page", ["README.html", WITH_DIAGRAMS, "code/app/errors.py.html", "search.html?q=quorum"]
)
def test_a_page_is_accessible(page, scheme, width, tab, served, axe):
    tab.set_viewport_size({"width": width, "height": 800})
    tab.goto(f"{served}/{page}")
    assert serious_faults(tab, axe, scheme) == []
