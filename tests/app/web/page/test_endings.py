"""These tests check that the page reports a request correctly as done, refused or in doubt.

They also check that an update takes away neither typed text nor the keyboard focus.
"""

import os

import pytest

from tests.app.web.page.conftest import photo

pytestmark = pytest.mark.slow

ABORTED = '{"error": "aborted: not stored, and never will be: a new attempt takes a new id", "aborted": true}'


def test_an_upload_that_was_aborted_is_sent_again_under_another_key(tab):
    keys = []

    def abort_the_first(route):
        keys.append(route.request.headers["idempotency-key"])
        if len(keys) == 1:
            route.fulfill(status=503, content_type="application/json", body=ABORTED)
        else:
            route.continue_()

    tab.page.route("**/upload", abort_the_first)
    tab.send(photo())

    tab.says("#said", "stored on two disks")
    assert len(set(keys)) == 2
    assert keys[0] not in keys[1:]


@pytest.mark.parametrize("status", [502, 524])
def test_an_upload_is_in_doubt_when_a_proxy_has_lost_the_master(tab, status):
    """A proxy responds with such a status also if the master has died after it stored the upload."""
    tab.page.route("**/upload", lambda route: route.fulfill(status=status, body="<h1>No response</h1>"))
    tab.send(photo())

    assert tab.says("#said", f"status {status}").startswith("In doubt")


@pytest.fixture
def chosen_file(tab, tmp_path):
    """Return a text file on the disk that the user has chosen in the upload form."""
    file = tmp_path / "notes.txt"
    file.write_text("the first version")
    os.utime(file, (1e9, 1e9))  # the browser notices an edit by the file's time
    tab.page.set_input_files("#drop input", file)
    return file


def test_an_upload_whose_response_was_lost_is_sent_again_under_its_key(tab, chosen_file):
    lose_the_first_response = """() => {
        const send = fetch;
        window.jobIds = [];
        window.fetch = async (url, options) => {
            const response = await send(url, options);
            if (!url.endsWith("upload") || !response.ok) return response;
            jobIds.push((await response.clone().json()).job_id);
            if (jobIds.length === 1) throw new TypeError("Failed to fetch");
            return response;
        };
    }"""
    tab.page.evaluate(lose_the_first_response)
    tab.press("#upload button")

    tab.says("#said", f"{chosen_file.name} was stored on two disks")
    first, second = tab.page.evaluate("jobIds")
    assert first == second


def test_an_edited_file_is_uploaded_after_it_was_chosen_again(tab, chosen_file):
    tab.press("#upload button")
    tab.says("#said", "stored on two disks")
    chosen_file.write_text("edited")

    tab.press("#upload button")

    tab.says("#said", "cannot read notes.txt", "Choose the file again")
    assert tab.page.input_value("#drop input") == ""
    tab.page.set_input_files("#drop input", chosen_file)
    tab.press("#upload button")
    tab.says("#pictures", "edited")


def test_a_file_that_was_moved_is_reported_as_unreadable(tab, chosen_file):
    chosen_file.rename(chosen_file.with_name("moved.txt"))
    tab.press("#upload button")
    assert "doubt" not in tab.says("#said", "cannot read notes.txt")


def test_a_file_that_was_edited_before_the_first_attempt_is_refused(tab, chosen_file):
    tab.page.locator("#drop input").evaluate("input => input.files[0].size")  # the browser notes its time now
    chosen_file.write_text("edited")
    tab.press("#upload button")
    assert "doubt" not in tab.says("#said.refused", "cannot read notes.txt")


def test_an_upload_is_in_doubt_when_its_file_is_edited_during_the_first_attempt(tab, chosen_file):
    def edit_and_lose_the_response(route):
        chosen_file.write_text("edited")
        route.abort()

    tab.page.route("**/upload", edit_and_lose_the_response)
    tab.press("#upload button")

    assert "In doubt" in tab.says("#said", "cannot read notes.txt")


def test_an_unanswered_upload_stays_in_doubt_when_its_file_becomes_unreadable(tab, chosen_file):
    tab.page.route("**/upload", lambda route: route.abort())
    tab.press("#upload button")
    tab.says("#said", "trying again")

    chosen_file.write_text("edited")

    assert "In doubt" in tab.says("#said", "cannot read notes.txt")


@pytest.mark.parametrize(
    ("button", "path", "where"),
    [
        ("#quorum button[value=write]", "**/quorum/write", "#quorum-said"),
        ("#publish button", "**/config", "#config-said"),
    ],
)
def test_unanswered_request_is_in_doubt_and_not_refused(tab, button, path, where):
    tab.page.route(path, lambda route: route.abort())

    tab.press(button)

    assert "in doubt" in tab.says(where, "no response").lower()


def test_typed_chunk_size_stays_until_it_is_published(tab, cluster):
    tab.page.fill("#chunk", "77")
    tab.page.focus("#publish button")
    cluster.configure(555)
    tab.says("#config-now", "has 555")

    assert tab.page.input_value("#chunk") == "77"
    tab.press("#publish button")

    tab.says("#config-said", "Published chunk_size 77")
    tab.says("#config-now", "has 77")
    cluster.configure(444)
    tab.says("#config-now", "has 444")
    assert tab.page.input_value("#chunk") == "444"


def test_focus_stays_on_an_old_job_while_another_job_runs(tab, cluster):
    tab.send(photo(), "old.tif")
    tab.says("#jobs tr:first-child", "old.tif", "done")
    tab.page.focus("#jobs tr:first-child button")

    cluster.stored(photo(), "new.tif")

    tab.says("#jobs tr:first-child", "new.tif", "done")
    assert tab.page.evaluate("() => document.activeElement.textContent") == "old.tif"
