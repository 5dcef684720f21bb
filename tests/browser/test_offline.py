"""These tests check the offline copy in Chromium.

While the server answers, the site must behave as it would without a service worker. Otherwise, the last
complete version must open.
"""

import shutil
from threading import Event

import pytest

from browser.build.offline import write_manifest
from proof.bench.site_loading import IS_PLAYABLE, served
from tests.browser.pages import open_context, open_page, result, wait_until
from tests.browser.web_host import NO_RESPONSE, web_host

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

PAGE = """<!doctype html><h1>page {0}</h1><p id="offline-status"></p>
<script type="module" src="tab/script.js"></script><script type="module" src="tab/offline.js"></script>"""
SCRIPT = """import {{ download }} from "./diagnosis.js";
window.script = "script {0}";
window.loadData = () => download(new URL("data.txt", import.meta.url), (response) => response.text())
  .catch((error) => error.message);"""
# This installs the published version's worker, and returns "activated", or "redundant" if that has failed.
UPDATE = """async () => {
  const registration = await navigator.serviceWorker.ready;
  while (registration.installing) await new Promise((next) => (registration.installing.onstatechange = next));
  await registration.update();
  const worker = registration.installing ?? registration.waiting ?? registration.active;
  while (!["activated", "redundant"].includes(worker.state)) {
    await new Promise((next) => (worker.onstatechange = next));
  }
  return worker.state;
}"""
STORED = """async () => {
  const names = await caches.keys();
  const stored = await Promise.all(names.map(async (name) => (await caches.open(name)).keys()));
  return stored.flat().map(({url}) => new URL(url).pathname);
}"""
SAVE_DATA = "Object.defineProperty(navigator, 'connection', {value: {saveData: true}});"
LOGIN_PAGE = (200, {"Content-Type": "text/html"}, b"<h1>Sign in</h1>")


@pytest.fixture
def profile(browser):
    """A browser profile that allows service workers."""
    with open_context(browser) as context:
        yield context


@pytest.fixture
def publish(built_site, tmp_path):
    """Write a small site with the real service worker. Its pages, script and data all name their version."""

    def publish(version, name="course"):
        folder = tmp_path / name
        (folder / "tab").mkdir(parents=True, exist_ok=True)
        for script in ("diagnosis.js", "offline.js", "sw.js"):
            shutil.copy(built_site / "tab" / script, folder / "tab")
        files = {
            "index.html": PAGE, "chapter.html": PAGE, "größe 1.html": PAGE, "tab/script.js": SCRIPT,
            "tab/data.txt": "data {0}", "tab/timeline.html": "<!doctype html><h1>frame</h1>",
        }  # fmt: skip
        for path, text in files.items():
            (folder / path).write_text(text.format(version), encoding="utf-8")
        write_manifest(folder)

    return publish


@pytest.fixture
def host(publish, tmp_path):
    """A server with version 1 below /course/. Like GitHub Pages, it lets browsers cache for 10 minutes."""
    publish(1)
    with web_host(tmp_path) as host:
        host.headers = {"Cache-Control": "max-age=600"}
        yield host


@pytest.fixture
def page(profile, host):
    """A page that has stored version 1."""
    return open_and_store(profile, f"{host.address}/course/")


def wait_until_stored(page):
    page.locator("#offline-status:not(:empty)").wait_for()


def open_and_store(profile, address):
    page = profile.new_page()
    page.goto(address)
    wait_until_stored(page)
    return page


def page_contents(page):
    return [page.locator("h1").text_content(), page.evaluate("script"), page.evaluate("loadData()")]


def contents_of_version(number):
    return [f"page {number}", f"script {number}", f"data {number}"]


def contents_offline(page, host, path=""):
    host.is_down = True
    page.goto(f"{host.address}/course/{path}")
    return page_contents(page)


def test_a_republished_site_appears_whole_at_the_next_load_and_is_stored_again(page, host, publish):
    publish(2)
    page.goto(f"{host.address}/course/")
    assert page_contents(page) == contents_of_version(2)
    wait_until_stored(page)
    assert contents_offline(page, host, "chapter.html") == contents_of_version(2)


def test_an_update_downloads_only_the_changed_files_and_removes_the_replaced_ones(page, host, publish):
    before = sorted(page.evaluate(STORED))
    publish(2)
    host.requested.clear()
    assert page.evaluate(UPDATE) == "activated"
    assert "course/tab/timeline.html" not in host.requested
    assert sorted(page.evaluate(STORED)) == before


def test_a_republished_site_appears_in_a_frame(page, host, publish):
    host.intercept = lambda path: path == "portal" and (*LOGIN_PAGE[:2], b'<iframe src="course/"></iframe>')
    page.goto(f"{host.address}/portal")
    publish(2)
    page.reload()
    assert page_contents(page.frames[1]) == contents_of_version(2)


def test_after_an_interrupted_update_the_previous_version_opens_offline(page, host, publish, profile):
    def lose_connection(path):
        if path == "course/tab/script.js" and "course/chapter.html" in host.requested:
            host.is_down = True  # the update has stored the new pages and data, but not the script
            return NO_RESPONSE
        return None

    publish(2)
    host.requested.clear()
    host.intercept = lose_connection
    page.reload()
    wait_until(page, lambda: host.is_down)
    page.close()
    page = profile.new_page()
    assert (
        contents_offline(page, host) == contents_offline(page, host, "chapter.html") == contents_of_version(1)
    )

    host.intercept, host.is_down = lambda path: None, False
    page.reload()
    wait_until_stored(page)
    assert contents_offline(page, host) == contents_of_version(2)


@pytest.mark.parametrize(
    "response",
    [(404, {}, b""), (503, {}, b""), (200, {}, b"data 1")],
    ids=["not yet uploaded", "server error", "not yet replaced"],
)
def test_a_version_with_a_wrong_file_does_not_replace_the_offline_copy(response, page, host, publish):
    publish(2)
    host.intercept = lambda path: path == "course/tab/data.txt" and response
    assert page.evaluate(UPDATE) == "redundant"
    assert contents_offline(page, host) == contents_of_version(1)


def test_a_login_that_expires_during_an_update_does_not_replace_the_offline_copy(page, host, publish):
    publish(2)
    host.requested.clear()
    host.intercept = lambda path: (
        "course/chapter.html" in host.requested and "sw.js" not in path and LOGIN_PAGE
    )
    assert page.evaluate(UPDATE) == "redundant"
    assert contents_offline(page, host, "chapter.html") == contents_of_version(1)


def test_storing_continues_after_a_failed_download(profile, host):
    path = "course/tab/data.txt"
    host.intercept = lambda wanted: wanted == path and host.requested.count(path) == 1 and (503, {}, b"")
    assert contents_offline(open_and_store(profile, f"{host.address}/course/"), host) == contents_of_version(
        1
    )


def test_a_deleted_offline_copy_is_stored_again(page, host):
    page.evaluate("async () => Promise.all((await caches.keys()).map((name) => caches.delete(name)))")
    page.reload()
    wait_until_stored(page)
    assert contents_offline(page, host, "chapter.html") == contents_of_version(1)


def test_an_open_page_is_asked_to_reload_and_gets_no_file_of_another_version(page, publish):
    assert page_contents(page) == contents_of_version(1)
    publish(2)
    assert "Reload the page" in page.evaluate("loadData()")
    page.reload()
    assert page_contents(page) == contents_of_version(2)


def test_without_a_service_worker_a_reload_ends_the_request_to_reload(context, host, publish):
    page = context.new_page()
    page.goto(f"{host.address}/course/")
    assert page_contents(page) == contents_of_version(1)
    publish(2)
    assert "Reload the page" in page.evaluate("loadData()")
    page.reload()
    assert page.evaluate("loadData()").startswith("data ")


def test_a_host_that_edits_files_works_online_and_offline(profile, host):
    additions = {"js": b"\n// minified", "html": b"<!-- analytics -->"}
    host.edit = lambda path, content: content + additions.get(path.rpartition(".")[2], b"")
    page = open_and_store(profile, f"{host.address}/course/")
    page.reload()
    assert page_contents(page) == contents_offline(page, host, "chapter.html") == contents_of_version(1)


def test_every_spelling_of_an_address_opens_offline(profile, host):
    host.removes_html = True
    page = open_and_store(profile, f"{host.address}/course/")
    for path in (
        "",
        "index.html",
        "index",
        "chapter",
        "chapter.html?step=2",
        "größe 1",
        "gr%c3%b6%c3%9fe%201",
    ):
        assert contents_offline(page, host, path) == contents_of_version(1), path


def test_a_redirect_to_another_host_is_followed(page, host, tmp_path):
    with web_host(tmp_path) as other:
        other.intercept = lambda path: LOGIN_PAGE
        host.intercept = lambda path: (302, {"Location": f"{other.address}/login"}, b"")
        page.reload()
        assert page.url == f"{other.address}/login"


def test_what_the_server_sends_instead_of_a_page_is_shown_and_not_stored(page, host):
    for status in (200, 401, 403, 404, 410, 500):
        host.intercept = lambda path, status=status: (status, *LOGIN_PAGE[1:])
        assert page.reload().status == status
        assert page.locator("h1").text_content() == "Sign in"
    assert contents_offline(page, host) == contents_of_version(1)


@pytest.fixture
def stalled_page(page, host):
    """A page that was opened online, and whose server now accepts requests without answering them."""
    finished = Event()
    host.intercept = lambda path: finished.wait(600) and NO_RESPONSE
    host.requested.clear()
    yield page
    finished.set()


def loaded_data(page):
    """Download the data. Unlike ``evaluate``, this gives up after the page's timeout."""
    page.evaluate("void loadData().then((text) => (window.data = text))")
    return page.wait_for_function("window.data", polling=50).json_value()


def test_an_open_page_waits_only_once_for_a_network_that_never_answers(stalled_page, host):
    assert loaded_data(stalled_page) == "data 1"
    host.requested.clear()
    assert page_contents(stalled_page) == contents_of_version(1)
    assert not {"course/tab/data.txt", "course/tab/version.js"} & set(host.requested)


def test_a_network_that_never_answers_counts_as_offline_also_for_a_restarted_worker(stalled_page, profile):
    stalled_page.reload()
    assert page_contents(stalled_page) == contents_of_version(1)
    devtools = profile.new_cdp_session(stalled_page)
    devtools.send("ServiceWorker.enable")
    devtools.send("ServiceWorker.stopAllWorkers")  # as a browser does with an idle worker
    assert loaded_data(stalled_page) == "data 1"


def test_a_source_listing_is_stored_when_it_is_opened(profile, host, tmp_path):
    (tmp_path / "course" / "code").mkdir()
    for name in ("quorum.html", "unopened.html"):
        (tmp_path / "course" / "code" / name).write_text("<h1>listing</h1>", encoding="utf-8")
    write_manifest(tmp_path / "course")
    page = open_and_store(profile, f"{host.address}/course/")
    assert "course/code/quorum.html" not in host.requested
    page.goto(f"{host.address}/course/code/quorum.html")
    wait_until(page, lambda: "/course/code/quorum.html" in page.evaluate(STORED))
    host.is_down = True
    page.reload()
    assert page.locator("h1").text_content() == "listing"
    page.goto(f"{host.address}/course/code/unopened.html")
    assert "A code listing needs a connection" in page.locator("main").text_content()


def test_a_browser_that_saves_data_stores_only_the_chapters(profile, host, tmp_path):
    (tmp_path / "course" / "tab" / "machine.pack").write_bytes(b"Python")
    write_manifest(tmp_path / "course")
    profile.add_init_script(SAVE_DATA)
    host.edit = lambda path, content: SAVE_DATA.encode() + content if path == "course/sw.js" else content
    page = open_and_store(profile, f"{host.address}/course/")
    assert "course/tab/machine.pack" not in host.requested
    assert contents_offline(page, host, "chapter.html") == contents_of_version(1)


def test_a_second_site_below_the_first_has_its_own_version_and_copy(page, host, publish):
    publish(2, "course/spring")
    page.goto(f"{host.address}/course/spring/")
    assert page_contents(page) == contents_of_version(2)
    wait_until_stored(page)
    assert contents_offline(page, host, "spring/") == contents_of_version(2)
    assert contents_offline(page, host) == contents_of_version(1)


@pytest.mark.parametrize("removes_html", [False, True])
def test_the_service_worker_sandboxes_the_timeline(removes_html, page, host):
    """A frame that is not sandboxed refuses the timeline, and so stays empty."""
    host.removes_html = removes_html
    page.set_content('<iframe src="tab/timeline.html"></iframe>')
    assert page.frame_locator("iframe").locator("h1").evaluate("() => window.origin") == "null"


@pytest.fixture
def page_allowed_to_store(opener):
    """A page that may store a site, in the process that has already optimised Python."""
    with open_page(opener) as page:
        page.add_init_script("window.storesOfflineCopy = true")
        yield page


def test_the_whole_site_works_offline_after_a_visit_to_the_first_screen(page_allowed_to_store, built_site):
    page = page_allowed_to_store
    with served(built_site.parent) as (address, _):
        site = f"{address}/{built_site.name}"
        page.goto(f"{site}/")
        wait_until_stored(page)
    page.reload()
    page.wait_for_function(IS_PLAYABLE, polling=50)
    page.goto(f"{site}/primary-backup-watch.html")
    page.locator(".step-links [aria-current]").wait_for()
    page.goto(f"{site}/docs/reference/glossary.html")
    assert page.locator(".site-header").is_visible()
    page.goto(f"{site}/index.html?demo=hard&seed=7&operations=4")
    assert result(page).startswith("VERDICT held")
    timeline = page.frame_locator("#timeline").locator(".replay")
    assert timeline.evaluate("() => window.origin") == "null"  # still sandboxed
    page.goto(f"{site}/laboratory.html")
    page.frame_locator("#page").locator("#connection", has_text="Connected").wait_for()
