"""These tests check that one intention makes one job, and that a refused upload changes nothing."""

import pytest

from app.mapreduce.master.job_list import MAX_LISTED
from tests.pointer import Pointer

pytestmark = pytest.mark.slow


def test_a_file_keeps_its_key_until_its_outcome_is_known(tab):
    keys, statuses = [], iter([503, 503, 502, 400, 400])

    def respond(route):
        keys.append(route.request.headers["idempotency-key"])
        route.fulfill(status=next(statuses), json={"error": f"attempt {len(keys)}"})

    tab.page.route("**/upload", respond)
    tab.page.dblclick("#sample-text")
    tab.says("#said", "trying again")
    tab.press("#upload button")
    tab.says("#said", "In doubt", "attempt 3")
    tab.press("#sample-text")
    tab.says("#said", "attempt 4")

    assert len(set(keys)) == 1


@pytest.mark.parametrize("button", ["#upload button", "#sample-text", "#sample-picture"])
def test_a_slow_double_click_uploads_once_although_the_first_upload_has_ended(button, tab):
    tab.page.route("**/upload", lambda route: route.fulfill(json={"job_id": "0" * 32}))
    tab.page.set_checked("#share", False)
    tab.choose(b"a word", "a.txt")
    tab.page.evaluate("window.submits = 0; addEventListener('submit', () => submits++)")
    pointer = Pointer(tab.page).aim(button).click()
    tab.says("#said", "was stored")
    assert pointer.is_over(button)

    pointer.click(450)
    assert tab.page.evaluate("submits") == 1
    pointer.click(1000)
    assert tab.page.evaluate("submits") == 2


def test_an_unanswered_publication_of_chunk_size_leaves_no_claim_about_it(tab):
    tab.page.route("**/config", lambda route: route.abort())
    said = """async () => {
        await (await import("./static/samples.js")).share(61, "words.txt");
        return document.getElementById("config-said").textContent;
    }"""
    assert not tab.page.evaluate(said)


def test_a_refused_upload_leaves_chunk_size_alone(tab):
    tab.choose(b"", "empty.txt")
    tab.press("#upload button")
    tab.says("#said", "the file is empty")
    assert not [url for url in tab.requests if url.endswith("/config")]


def test_a_stored_upload_is_split_into_50_tasks_and_publishes_that_chunk_size(tab, cluster):
    cluster.configure(777)
    tab.press("#sample-text")
    tab.says("#job-name", "words.txt")
    tab.says(".phase .count", "of 50")
    tab.says("#config-now", "has 61")


@pytest.mark.parametrize("size", ["0", "1000001", "1.5", ""])
def test_an_upload_with_an_invalid_chunk_size_is_refused(cluster, size):
    fields = {"job": "wordcount", "chunk_size": size}
    response = cluster.http.post(f"{cluster.master_url()}/upload", data=fields, files={"image": b"a word"})
    assert response.status_code == 400
    assert "chunk_size" in response.json()["error"]


def test_dropping_two_files_says_that_nothing_was_uploaded(tab):
    data = tab.page.evaluate_handle("new DataTransfer()")
    data.evaluate("data => ['a.txt', 'b.txt'].forEach((name) => data.items.add(new File(['word'], name)))")
    tab.page.dispatch_event("body", "drop", {"dataTransfer": data})
    tab.says("#said.refused", "Nothing was uploaded")


def test_older_jobs_are_listed_page_by_page(tab, cluster):
    for number in range(11):
        cluster.http.post(
            f"{cluster.master_url()}/upload",
            data={"job": "wordcount"},
            files={"image": (f"{number}.txt", b"a")},
        ).raise_for_status()
        tab.says(
            "#jobs tr:first-child", f"{number}.txt", "done"
        )  # the list is in the order of the jobs' ends
    newest = cluster.http.get(f"{cluster.master_url()}/jobs").json()
    filler = [newest[-1] | {"id": f"older-{number}"} for number in range(MAX_LISTED)]
    tab.page.route("**/jobs", lambda route: route.fulfill(json=[*newest, *filler]))
    oldest = newest[-1] | {"id": "oldest", "name": "oldest.txt", "download": "/download/oldest_final.json"}
    tab.page.route(f"**/jobs?before={filler[-1]['id']}", lambda route: route.fulfill(json=[oldest]))

    tab.press("#older-jobs")
    tab.page.wait_for_selector("#jobs button:text-is('0.txt')")
    tab.press("#older-jobs")

    tab.page.wait_for_selector("#jobs tr:last-child a[href$='oldest_final.json']")
    assert tab.page.is_hidden("#older-jobs")
