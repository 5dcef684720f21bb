"""These tests run jobs on five workers and check the HTTP API for their progress and results."""

import json
from collections import Counter

import pytest

from tests.app.worker.conftest import as_file, noise
from tests.commands import python
from tests.conftest import ROOT


def test_word_count_job_runs_on_the_same_engine(cluster):
    cluster.configure(50)
    text = "the quick brown fox\njumps over the lazy dog\n" * 400

    job_id = cluster.stored(text.encode(), "text.txt", job=" WordCount\n")

    words = json.loads(cluster.result(job_id))
    assert json.dumps(words).count('"the": 800') == 1, words
    assert Counter(text.split())["the"] == 800


def test_a_download_has_its_upload_s_name_and_can_be_resumed(cluster):
    job_id = cluster.stored(as_file(noise(300, 200)), "Käse.tif")
    whole = cluster.result(job_id)
    path = cluster.ended(job_id)["download"]

    rest = cluster.ask(path, headers={"Range": "bytes=1000-"})
    again = cluster.ask(path, headers={"If-None-Match": rest.headers["ETag"]})

    assert (rest.status_code, rest.content) == (206, whole[1000:])
    assert "filename*=UTF-8''K%C3%A4se." in rest.headers["Content-Disposition"]
    assert (again.status_code, again.content) == (304, b"")


def test_event_stream_reports_the_progress_of_a_job(cluster):
    cluster.configure(
        10
    )  # slow the job down: app/web/server_sent_events.py merges the events of a very short job
    master = cluster.who("master")
    states = []
    with cluster.http.stream("GET", f"{master.url}/events") as events:
        lines = events.iter_lines()
        assert next(lines).startswith(":")  # it is open: from here on nothing is missed
        job_id = cluster.stored(as_file(noise(500, 500)))
        for line in lines:
            if line.startswith("data: ") and job_id in line:
                states.append(json.loads(line[6:])["state"])
                if states[-1] == "done":
                    break

    assert states[0] in ("replicated", "running")
    assert states[-1] == "done"


def test_the_page_comes_from_the_master_and_asks_no_other_host(cluster):
    page = cluster.http.get(cluster.master_url())
    script = cluster.http.get(f"{cluster.master_url()}/static/page.js")

    assert page.status_code == script.status_code == 200
    assert "://" not in page.text + script.text
    assert page.headers["Content-Security-Policy"].startswith("default-src 'self'")


@pytest.mark.slow
def test_job_list_can_be_paged_after_a_master_failover(cluster):
    ids = [cluster.stored(f"text {number}".encode(), "text.txt", job="wordcount") for number in range(60)]
    for job_id in ids:
        cluster.ended(job_id)
    cluster.leave_only_their_records(*ids)
    old = cluster.who("master")
    cluster.kill(old)
    cluster.new_master(other_than=old)

    first_page = cluster.ask("/jobs")
    second_page = cluster.ask(first_page.links["next"]["url"])

    # Other entries may be among them: an aborted attempt, or a job of the previous test that ended late.
    assert len(first_page.json()) < len(ids)
    assert set(ids) <= {job["job_id"] for job in [*first_page.json(), *second_page.json()]}
    assert cluster.ask("/jobs?before=nobody").status_code == 404


@pytest.mark.slow
def test_uploader_script_of_make_test_cluster_succeeds(cluster, tmp_path):
    """The script normally runs in a pod, where no other test covers it."""
    (tmp_path / "enough").touch()
    script = (ROOT / "proof/on_kubernetes/uploader.py").read_text(encoding="utf-8")
    process = python("-", cluster.master_url(), tmp_path, "60", input=script)

    assert (process.returncode, process.stdout.partition(":")[0], process.stderr) == (0, "4 uploads", "")
    assert (tmp_path / "begun").exists()
