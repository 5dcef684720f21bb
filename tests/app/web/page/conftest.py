"""These fixtures put a real browser in front of five worker processes.

The browser is Debian's Chromium, driven by Playwright. It connects through the port that is always
forwarded to the master.
"""

import itertools
from contextlib import suppress

import pytest

from lab.master_proxy import Forwarder
from lab.up import MasterWatcher
from tests.app.worker.conftest import as_file, cluster, cluster_of_five, ensemble, noise
from tests.client import PATIENCE_S

__all__ = ["cluster", "cluster_of_five", "ensemble"]

PATIENCE_MS = 1000 * PATIENCE_S
# Chromium aborts a page load when the machine's addresses change, as they do with each new container.
# tests/chromium.py prevents this only on a machine that has a C compiler.
RETRIED_ERROR = "ERR_NETWORK_CHANGED"
VISITS = 6
ERROR_PAGE_MS = 1_000
# By default Playwright looks in every animation frame, which keeps the browser drawing while a test waits.
POLLING_MS = 50
# With reduced motion, a change of a card's colour is drawn in one frame instead of twenty.
CONTEXT = {"viewport": {"width": 1280, "height": 900}, "reduced_motion": "reduce"}


@pytest.fixture(scope="package")
def forwarder_url(cluster_of_five):
    """The address that is always forwarded to the master, as in ``make lab``."""
    workers = cluster_of_five.workers
    with Forwarder(0) as forwarder:
        hosts = cluster_of_five.hosts
        with MasterWatcher(hosts, lambda pod: forwarder.point_to(workers.port_of(pod))):
            yield f"http://127.0.0.1:{forwarder.port}"


class Tab:
    """A browser tab that records its requests and its JavaScript errors."""

    def __init__(self, page, url):
        self.page = page
        self.url = url
        self.requests = []
        self.errors = []
        self.sent = ""
        page.set_default_timeout(PATIENCE_MS)
        page.on("request", lambda request: self.requests.append(request.url))
        page.on("pageerror", lambda error: self.errors.append(str(error)))

    def open(self):
        """Load the page, and wait until it shows five live pods."""
        self.goes_there()
        try:
            self.until("() => document.querySelectorAll('.card:not(.gone)').length >= 5")
        except Exception as error:
            # Playwright's own message says only that it took too long.
            shown = [self.page.text_content(part) for part in ("#connection", "#leader", "#cards")]
            raise AssertionError(f"five pods were never there; the page says {shown}") from error

    def goes_there(self):
        """Load the page, and retry if a change of the machine's network aborts the load."""
        from playwright.sync_api import Error  # imported late: Playwright may be missing

        errors, aborted = [], []
        self.page.on("requestfailed", lambda request: aborted.append(request.failure or ""))
        for _ in range(VISITS):
            aborted.clear()
            try:
                self.page.goto(self.url)
                script = "() => !document.getElementById('connection').textContent.startsWith('connecting')"
                self.until(script)
            except Error as error:
                if RETRIED_ERROR not in " ".join([error.message, *aborted]):
                    raise
                errors.append(error.message)
                # Chromium now shows its error page, which would interrupt a visit that began at once.
                self.page.wait_for_timeout(ERROR_PAGE_MS)
            else:
                return
        raise AssertionError(f"no page at {self.url} in {VISITS} visits: {errors}")

    def until(self, script, **options):
        """Wait until a JavaScript function returns a true value, and return a handle of that value."""
        return self.page.wait_for_function(script, polling=POLLING_MS, **options)

    def says(self, selector, *words):
        """Wait until the element contains all the words, and return its whole text."""
        script = """([selector, words]) => {
            const text = document.querySelector(selector)?.textContent ?? "";
            return words.every((word) => text.includes(word)) ? text : null;
        }"""
        try:
            return str(self.until(script, arg=[selector, list(words)]).json_value())
        except Exception as error:
            # Playwright's own message says only that it took too long.
            last = self.page.text_content(selector)
            raise AssertionError(f"{selector} never said {words}; it says {last!r}") from error

    def press(self, button):
        """Press a button by keyboard.

        A mouse click can miss: a picture that loads above the button can move it in the middle of the click.
        """
        self.page.press(button, "Enter")

    def send(self, data, name=None, kind="equalize"):
        """Upload as a user does: choose a file, choose a job, and press the button."""
        self.sent = name or f"photo-{next(_numbers)}.tif"
        self.choose(data, self.sent)
        self.page.select_option("#kinds", kind)
        self.page.set_checked("#share", False)  # the test has published its own chunk_size
        self.page.click("#upload button")

    def choose(self, data, name):
        """Select a file in the upload form without sending it."""
        file = {"name": name, "mimeType": "application/octet-stream", "buffer": data}
        self.page.set_input_files("#drop input", files=[file])

    def follows(self, *words):
        """Wait until the page shows the uploaded job, with these words in its state."""
        self.says("#said", f"{self.sent} was stored")  # the job's events can overtake the response
        self.says("#job-name", self.sent)
        self.says("#job-state", *words)

    def has_cells(self, more_than):
        """Wait until more than ``more_than`` tasks of the displayed job are done."""
        script = "(least) => document.querySelectorAll('.cells i:not([class=\"\"])').length > least"
        self.until(script, arg=more_than)


_numbers = itertools.count()


@pytest.fixture
def tab_of(browser, forwarder_url):
    """A function that opens a page in a new browser context and waits for the pods.

    With ``blank=True`` it loads nothing. Other keyword arguments are options of the context.
    """
    contexts = []

    def opened(url=forwarder_url, *, blank=False, **options):
        context = browser.new_context(**CONTEXT | options)
        contexts.append(context)
        tab = Tab(context.new_page(), url)
        if not blank:
            tab.open()
        return tab

    yield opened
    for context in contexts:
        with suppress(Exception):  # its browser may have gone
            context.close()


@pytest.fixture
def tab(cluster, tab_of):
    """A page in front of five healthy workers. A JavaScript error fails the test."""
    del cluster
    tab = tab_of()
    yield tab
    assert not tab.errors


def photo(height=400, width=500):
    """Return a TIFF file with a new random picture."""
    return as_file(noise(height, width))
