"""These helpers operate the site's pages in the tests."""

import mimetypes
import re
import time
from contextlib import contextmanager
from urllib.parse import urlsplit

TIMEOUT_MS = 400_000  # for a heavily loaded machine
_HOLD_PYTHON = """async () => {
  const code = (await fetch("tab/machine.pack")).body.pipeThrough(new DecompressionStream("gzip"));
  const headers = {"content-type": "application/wasm"};
  window.python = await WebAssembly.compileStreaming(new Response(code, {headers}));
}"""
# Storing the site for offline use would cost time, and would hide requests from the tests' routes.
# A page that sets `storesOfflineCopy` must be on a server of its own.
_NO_OFFLINE_COPY = """if (window.ServiceWorkerContainer) {
  const { register } = ServiceWorkerContainer.prototype;
  ServiceWorkerContainer.prototype.register = async function (script, options) {
    if (String(script).endsWith("/sw.js") && !window.storesOfflineCopy) throw new Error("no offline copy");
    return register.call(this, script, options);
  };
}"""
# Without `resultTypes`, axe-core would also describe every element that has passed a rule.
_RUN_AXE = "async () => (await axe.run({iframes: false, resultTypes: ['violations']})).violations"


@contextmanager
def open_context(browser, **options):
    """Open a browser profile with empty storage for the ``with`` block."""
    context = browser.new_context(**options)
    context.set_default_timeout(TIMEOUT_MS)
    try:
        yield context
    finally:
        _remove_routes(context, *context.pages)
        context.close()


def _remove_routes(*owners):
    """Remove the routes of pages or profiles that are about to be closed.

    A route's handler may still be running. Closing its page makes that handler fail, and Playwright would
    raise the error in the next test.
    """
    for owner in owners:
        owner.unroute_all(behavior="ignoreErrors")


class Opener:
    """Keeps the page that ``open_page`` needs, and makes its profile store no offline copy of the site.

    Chromium optimises Python's WebAssembly code again in each new process, which takes several seconds. The
    pages that this page opens run in its process, where the optimised code stays while this page holds it.
    """

    def __init__(self, context, site):
        self._context, self._site = context, site
        self._page, self._crashed = None, []
        context.add_init_script(_NO_OFFLINE_COPY)
        context.on("page", lambda page: page.on("crash", lambda _: self._crashed.append(page)))

    @property
    def has_crashed(self):
        """Whether Chromium's process has crashed since the last call of :meth:`page`."""
        return bool(self._crashed)

    def page(self):
        """Return the page, or a new one after a crash."""
        if self._page is None or self._page in self._crashed:
            self._page = self._context.new_page()
            self._page.goto(f"{self._site}/licences.txt")
            self._page.evaluate(_HOLD_PYTHON)
        self._crashed.clear()
        return self._page


@contextmanager
def open_page(opener):
    """Open a page with empty storage in the opener's process, for the ``with`` block.

    The block may open further pages in the profile and add routes to it, which are removed afterwards. A test
    that changes anything else of the profile, or needs an empty HTTP cache, must use ``open_context``.
    """
    parent = opener.page()
    context = parent.context
    earlier = context.pages
    parent.evaluate("localStorage.clear()")
    with parent.expect_popup() as popup:
        parent.evaluate("open().opener = null")
    try:
        yield popup.value
    finally:
        opened = [page for page in context.pages if page not in earlier]
        _remove_routes(context, *opened)
        for page in opened:
            page.close()


@contextmanager
def confined(page, site):
    """Give a new page a phone's size, and let it reach only this site.

    Any other request or a JavaScript error in the ``with`` block fails the test.
    """
    problems = []
    page.set_viewport_size({"width": 390, "height": 844})
    page.context.route(lambda url: not url.startswith(site), lambda route: route.abort())
    page.on(
        "request",
        lambda request: request.url.startswith((site, "blob:", "data:")) or problems.append(request.url),
    )
    page.on("pageerror", lambda error: problems.append(str(error)))
    yield page
    assert problems == []


def block_python(page):
    """Make the page's download of Python fail. A route would slow down all other requests, too."""
    session = page.context.new_cdp_session(page)
    session.send("Network.enable")
    session.send("Network.setBlockedURLs", {"urls": ["*/packs.json"]})
    return page


def wait_until(page, condition):
    """Let Playwright call the test's handlers, until they have made the condition true."""
    deadline = time.monotonic() + TIMEOUT_MS / 1000
    while not condition():
        assert time.monotonic() < deadline, "the condition did not become true"
        page.wait_for_timeout(50)


def notice(page, topic):
    """Wait for the script's notice on this topic, and return its text."""
    return page.locator(f"#notice-{topic}:not(.delayed)").text_content()


def result(page):
    """Wait for the end of a run, and return its last line."""
    return page.locator("#verdict:not(:empty)").text_content()


def submit(page):
    """Press Play, Run, Grade or Check."""
    page.locator("#options button:not([type])").click()


def replace_code(page, code):
    """Replace the editor's text. ``fill`` can miss a part, as only the lines in sight are elements."""
    page.locator(".cm-content").press("ControlOrMeta+a")
    page.keyboard.press("Delete")
    page.keyboard.insert_text(code)


def type_keys(page, keys):
    """Type key by key. A name in angle brackets is a key, as in ``<Shift+Tab>``.

    ``<list>`` waits for the editor's list of completions, which a person's pause gives time to open.
    """
    for text, name in re.findall(r"([^<]+)|<([\w+]+)>", keys):
        if name == "list":
            page.locator(".cm-tooltip-autocomplete:not(.cm-tooltip-autocomplete-disabled)").wait_for()
            page.wait_for_timeout(100)  # the list ignores all keys for its first 75 ms
        elif name:
            page.keyboard.press(name)
        else:
            page.keyboard.type(text)


def serve_from_disk(context, address, folder):
    """Answer all requests below the address from the folder. No request leaves the browser."""

    def answer(route):
        file = folder / urlsplit(route.request.url.removeprefix(f"{address}/")).path
        route.fulfill(body=file.read_bytes(), content_type=mimetypes.guess_type(file)[0])

    context.route(f"{address}/**", answer)


def accessibility_faults(page, axe):
    """Return everything that axe-core finds in light and in dark mode, whatever its impact."""
    found = []
    if not page.evaluate("'axe' in window"):
        page.evaluate(f"{axe}; undefined")
    for scheme in ("light", "dark"):
        page.emulate_media(reduced_motion="reduce", color_scheme=scheme)
        page.wait_for_function("() => !document.getAnimations().length")
        for fault in page.evaluate(_RUN_AXE):
            found.append((scheme, fault["id"], [node["html"] for node in fault["nodes"]][:3]))
    return found


def layout_faults(page):
    """Return the visible controls that are less than 44 pixels high, and any horizontal overflow."""
    return page.evaluate("""() => {
      const controls = document.querySelectorAll("button, select, summary, .button, nav a");
      const isSmall = (control) => control.checkVisibility() && control.getBoundingClientRect().height < 43.5;
      const overflow = document.documentElement.scrollWidth > innerWidth ? ["the page is too wide"] : [];
      return [...[...controls].filter(isSmall).map((control) => control.outerHTML), ...overflow];
    }""")
