"""These tests check in Chromium that a page works or names the real cause, however it is served or linked."""

import pytest

from tests.browser.pages import (
    block_python,
    notice,
    open_context,
    result,
    serve_from_disk,
    submit,
    wait_until,
)
from tests.browser.web_host import web_host

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

PAGES = ["index", "break", "homework", "judge", "laboratory"]
PLAIN_HTTP = "http://course.test"  # answered inside the browser, and not a secure context
POLICY = (  # as in docs/teaching/course-site.md
    "default-src 'self'; script-src 'self' 'unsafe-inline' 'wasm-unsafe-eval'; worker-src 'self' blob:; "
    "style-src 'self' 'unsafe-inline'; img-src 'self' data:"
)


@pytest.mark.parametrize("owner", ["context", "page"])
def test_a_route_that_outlives_its_profile_does_not_fail_the_next_test(owner, browser, site):
    started = []

    def never_finish(route):
        started.append(route)
        page.wait_for_event("download")

    with open_context(browser) as context:
        page = context.new_page()
        page.goto(f"{site}/licences.txt")
        {"context": context, "page": page}[owner].route("**/slow", never_finish)
        with page.expect_request("**/slow"):
            page.evaluate("void fetch('slow')")
        wait_until(page, lambda: started)
    with open_context(browser) as context:
        assert context.new_page().goto(f"{site}/licences.txt").ok


def test_python_runs_over_plain_http_from_a_server_that_does_not_know_mjs(context, built_site):
    context.set_offline(True)  # no request leaves the browser, even after the routes are removed
    serve_from_disk(context, PLAIN_HTTP, built_site)
    context.route("**/*.mjs", lambda route: route.fulfill(body="", content_type="application/octet-stream"))
    page = context.new_page()
    page.goto(f"{PLAIN_HTTP}/judge.html")
    submit(page)
    assert result(page).startswith("VERDICT violated")
    assert page.locator("#notices").text_content() == ""


def test_the_laboratory_asks_for_https_over_plain_http(context, built_site):
    context.set_offline(True)  # no request leaves the browser, even after the routes are removed
    serve_from_disk(context, PLAIN_HTTP, built_site)
    page = context.new_page()
    page.goto(f"{PLAIN_HTTP}/laboratory.html")
    assert "HTTPS or localhost" in notice(page, "startup")


def test_the_laboratory_names_blocked_site_data(page, site):
    page.add_init_script(
        "navigator.locks.request = async () => { throw new DOMException('', 'SecurityError'); };"
    )
    page.goto(f"{site}/laboratory.html")
    assert "site data" in notice(page, "startup")


@pytest.mark.parametrize("name", PAGES)
def test_a_page_names_the_wrong_type_of_its_scripts(name, page, site, built_site):
    def as_plain_text(route):
        route.fulfill(path=built_site / route.request.url.removeprefix(f"{site}/"), content_type="text/plain")

    page.route("**/*.js", as_plain_text)
    page.goto(f"{site}/{name}.html")
    assert "as text/plain" in notice(page, "startup")


@pytest.mark.parametrize("name", PAGES)
def test_a_page_that_is_opened_as_a_file_asks_for_a_server(name, page, built_site):
    page.goto((built_site / f"{name}.html").as_uri())
    assert "opened as a file" in notice(page, "startup")


def test_a_page_without_javascript_says_so(browser, site):
    with open_context(browser, java_script_enabled=False) as context:
        page = context.new_page()
        page.goto(f"{site}/homework.html")
        assert "Switch JavaScript on" in page.locator("#notices").text_content()


@pytest.mark.parametrize("name", [*PAGES, "demos", "game", "models", "quorum-watch", "quorum-predict"])
def test_a_page_accepts_no_input_before_its_script_has_run(name, page, site):
    page.route("**/tab/*.js", lambda route: route.abort())
    page.goto(f"{site}/{name}.html")
    assert page.locator(":is(button, input, textarea):enabled:visible").all() == []


def test_grade_is_disabled_until_the_assignment_has_arrived(page, site):
    held = []
    page.route("**/tasks.json", lambda route: held.append(route))
    page.goto(f"{site}/homework.html?assignment=eventual")
    wait_until(page, lambda: held)
    grade = page.get_by_role("button", name="Grade")
    assert grade.is_disabled()
    held[0].continue_()
    grade.click()
    assert page.locator("#stop").is_enabled()


@pytest.mark.parametrize("file", ["drafts.js", "assignments.json", "pyodide.js", "first.pack"])
def test_a_page_names_a_file_that_the_server_lacks(file, page, site):
    page.route(f"**/{file}", lambda route: route.fulfill(status=404))
    page.goto(f"{site}/homework.html")
    assert file in page.get_by_text("the server answered 404").text_content()


def test_a_page_names_an_extension_that_the_server_refuses(page, site):
    page.route("**/*.pack", lambda route: route.fulfill(status=404))
    page.goto(f"{site}/judge.html")
    assert "extension .pack" in page.get_by_text("the server answered 404").text_content()


@pytest.fixture
def host(built_site):
    with web_host(built_site) as host:
        yield host


def test_a_page_names_a_security_policy_that_forbids_python(page, host):
    host.headers = {"Content-Security-Policy": "default-src 'self'"}
    page.goto(f"{host.address}/judge.html")
    message = page.locator("#said", has_text="Content-Security-Policy").text_content()
    assert "'wasm-unsafe-eval'" in message
    assert "worker-src blob:" in message


@pytest.mark.parametrize(
    ("headers", "cause"),
    [
        ({"X-Frame-Options": "DENY"}, "X-Frame-Options"),
        ({"Content-Security-Policy": "frame-ancestors 'none'"}, "frame-ancestors"),
        ({"Content-Security-Policy": POLICY.replace("'unsafe-inline' ", "")}, "inline scripts"),
        ({"Content-Security-Policy": f"{POLICY}, style-src 'self'"}, "inline styles"),
        ({"Content-Security-Policy": POLICY, "X-Frame-Options": "SAMEORIGIN"}, None),
        ({"Content-Security-Policy": "frame-ancestors 'self'", "X-Frame-Options": "DENY"}, None),
    ],
)
def test_a_header_that_forbids_the_replay_is_named(headers, cause, page, host):
    host.intercept = lambda path: path == "tab/packs.json" and (503, {}, b"")
    host.headers = headers
    page.goto(f"{host.address}/homework.html")
    # The page hides the replay when it opens the assignment.
    page.wait_for_function("() => document.getElementById('options').onsubmit")
    page.evaluate("""async () => (await import("./tab/run.js")).Run.prototype.draw("")""")
    if cause:
        assert cause in notice(page, "replay")
    else:
        page.frame_locator("#timeline").get_by_text("This run did not produce a timeline.").wait_for()
        diagnose = (
            """async () => (await import("./tab/server_policy.js")).diagnoseReplayPolicy(timeline.src)"""
        )
        assert page.evaluate(diagnose) is None


def test_the_lab_starts_on_a_host_that_removes_html_and_has_the_documented_policy(page, host):
    host.removes_html, host.headers = True, {"Content-Security-Policy": POLICY}
    page.goto(f"{host.address}/laboratory.html")
    page.frame_locator("#page").locator("#connection", has_text="Connected").wait_for()
    assert page.url == f"{host.address}/laboratory"
    page.frame_locator("#page").locator("#introduction").wait_for()  # a first visit opens the lesson


def test_a_page_that_went_offline_says_so_and_recovers(context, site):
    held = []
    context.route("**/packs.json", lambda route: held.append(route), times=1)
    page = context.new_page()
    page.goto(f"{site}/judge.html")
    wait_until(page, lambda: held)
    context.set_offline(True)
    held[0].abort()
    page.locator("#said", has_text="this device is offline").wait_for()
    context.set_offline(False)
    submit(page)
    assert result(page).startswith("VERDICT violated")


def test_the_causal_tour_needs_no_late_download(page, site):
    """test_site.py runs the other tours without that download."""
    page.route("**/rest.pack", lambda route: route.fulfill(status=503))
    page.goto(f"{site}/index.html?demo=causal&seed=7&operations=20")
    page.locator("#verdict", has_text="VERDICT held").wait_for()


def test_a_failed_late_download_ends_the_run_and_is_tried_again(page, site):
    page.route("**/rest.pack", lambda route: route.fulfill(status=503))
    page.goto(f"{site}/homework.html")
    submit(page)
    assert "rest.pack could not be downloaded: the server answered 503" in result(page)
    page.unroute("**/rest.pack")
    submit(page)
    assert result(page).startswith("SCORE 0 ")


@pytest.mark.parametrize(
    ("name", "field"),
    [("index", "demo"), ("index", "protocol"), ("break", "exercise"), ("homework", "assignment")],
)
def test_an_outdated_link_opens_the_first_choice_and_says_so(name, field, page, site):
    block_python(page)
    errors = []
    page.on("pageerror", lambda error: errors.append(error))
    page.goto(f"{site}/{name}.html?{field}=<b>removed</b>")
    assert '"<b>removed</b>"' in notice(page, f"link-{field}")
    assert page.locator(f"[name={field}]").evaluate("field => field.selectedIndex") == 0
    assert errors == []


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_history_file_is_read_in_its_encoding(encoding, page, site):
    block_python(page)
    history = '{:process 0, :type :invoke, :f :write, :value "é"}\n'
    page.goto(f"{site}/judge.html")
    file = {"name": "history.edn", "mimeType": "text/plain", "buffer": history.encode(encoding)}
    page.set_input_files("[name=file]", file)
    page.wait_for_function("() => document.querySelector('textarea').value.split('\\n').length < 4")
    assert page.input_value("textarea") == history
