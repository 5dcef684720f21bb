"""These tests check each panel of the page against five healthy workers."""

import os
import re

import pytest

from tests.app.web.page.conftest import photo

pytestmark = pytest.mark.slow


def test_tiff_upload_gets_before_and_after_previews(tab):
    tab.send(photo())

    tab.follows("Done in")
    tab.page.wait_for_selector("#pictures figure:nth-of-type(2)")
    assert tab.page.locator("#pictures figcaption").all_text_contents() == ["before", "after"]
    widths = tab.page.eval_on_selector_all("#pictures img", "all => all.map((image) => image.naturalWidth)")
    assert widths == [500, 500]


def test_previews_that_failed_to_load_are_requested_again(tab):
    tab.page.route("**/preview/**", lambda route: route.abort())
    with tab.page.expect_event("requestfailed", lambda request: "after" in request.url):
        tab.send(photo())
    tab.page.unroute("**/preview/**")
    tab.press("#show-logs")  # this reconnects the event stream
    tab.page.wait_for_selector("#pictures figure:nth-of-type(2)")
    tab.page.route("**/*_before.png", lambda route: route.abort())  # a new master lacks this file
    with tab.page.expect_response("**/*_after.png"):
        tab.press("#show-logs")
    tab.page.wait_for_timeout(300)
    assert tab.page.locator("#pictures figure").count() == 2


def test_every_task_says_which_pod_has_done_it(tab, cluster):
    cluster.configure(30)
    tab.send(photo(300, 300))
    tab.follows("Done in")
    titles = tab.page.eval_on_selector_all(".phase:first-child i", "all => all.map((cell) => cell.title)")
    assert len(titles) == 10
    assert all(re.fullmatch(r"task \d+: done by worker-[1-5]", title) for title in titles), titles


def test_large_job_is_drawn_with_at_most_400_cells_per_phase(tab, cluster):
    cluster.configure(1)
    tab.send(b"a line\n" * 410, "lines.txt", "wordcount")  # this job has only one phase
    tab.follows("Done in")
    assert 100 <= tab.page.locator(".phase:first-child .cells i").count() <= 400
    assert "410 tasks done" in str(tab.page.get_attribute(".phase:first-child .cells", "aria-label"))


def test_waiting_job_shows_its_place_in_the_queue_advance(tab):
    """A waiting job sends no events, so the page derives its place from the events of other jobs."""
    tab.page.evaluate("""async () => {
        const { Job } = await import("/static/job.js");
        const panel = new Job({ isLive: () => true, work() {} });
        const job = { name: "a.tif", job: "equalize", state: "replicated", phases: [], tasks_total: 0 };
        panel.reset([{ ...job, id: "mine", turn: 14, place: 3 }], [], ["equalize"]);
        window.forgets = () => {
            panel.follow("mine", true);
            panel.reset([{ ...job, id: "b", name: "b.tif", turn: 15, place: 0 }], [], ["equalize"]);
        };
        window.begins = (turn) => panel.take({ ...job, id: `of-${turn}`, state: "running", turn, place: 0 });
    }""")
    tab.says("#job-state", "number 3 in the queue")

    tab.page.evaluate("begins(13)")
    tab.says("#job-state", "number 1 in the queue")
    tab.page.evaluate("begins(14)")

    tab.page.wait_for_selector("#job-state:text-is('Stored on two disks')")

    tab.page.evaluate("forgets()")  # a master lists only the most recent jobs

    tab.says("#job-name", "b.tif")


def test_a_job_that_waits_says_why_and_hides_no_newer_one(tab):
    tab.page.evaluate("""async () => {
        const { Job } = await import("/static/job.js");
        const panel = new Job({ isLive: () => true, work() {} });
        const done = { phase: "histograms", phases: [], tasks_total: 3, tasks_done: 3 };
        const job = { job: "equalize", state: "running", ...done };
        panel.reset([{ ...job, id: "a", name: "a.tif", waits: "too few workers" }], [], ["equalize"]);
        window.comes = () => panel.take({ ...job, id: "b", name: "b.tif", waits: null });
    }""")
    tab.says("#job-state", "Waiting: too few workers")
    tab.says("#jobs", "waiting: too few workers")

    tab.page.evaluate("comes()")

    tab.says("#job-name", "b.tif")


def test_word_count_shows_the_beginning_of_its_result(tab):
    tab.send(b"to be or not to be\n" * 100, "play.txt", "wordcount")

    tab.says("#pictures pre", '"be": 200')
    with tab.page.context.expect_page():  # a new tab, so a running lesson is not left
        tab.page.click("#jobs a")


def test_a_file_that_was_edited_since_it_was_chosen_is_sent(tab, tmp_path):
    (essay := tmp_path / "essay.txt").write_text("old")
    tab.page.set_input_files("#drop input", essay)
    essay.write_text("new")
    os.utime(essay, (1, 1))

    tab.page.click("#upload button")

    tab.says("#pictures pre", '"new": 1')


def test_refused_upload_shows_the_reason(tab):
    tab.send(b"no picture at all", "fake.png")

    tab.says("#said", "Not stored: fake.png", "TIFF, PNG, JPEG or HEIC")


@pytest.mark.parametrize(
    ("name", "chosen", "suits"),
    [
        ("words.txt", "equalize", "wordcount"),
        ("photo.jpg", "wordcount", "equalize"),
        ("IMG_0001.HEIC", "wordcount", "equalize"),
        ("thesis.tex", "wordcount", "wordcount"),
        ("words.txt", "letters", "letters"),
    ],
)
def test_choosing_a_file_selects_a_suitable_job_but_keeps_a_custom_job(tab, name, chosen, suits):
    tab.page.evaluate("kind => kinds.add(new Option(kind))", chosen)
    tab.page.select_option("#kinds", chosen)

    tab.choose(b"a", name)

    tab.says("#said", f"{name} is ready to upload")
    assert tab.page.input_value("#kinds") == suits


def test_a_file_can_be_dropped_on_the_page(tab):
    data = tab.page.evaluate_handle("new DataTransfer()")
    data.evaluate("data => { data.items.add(new File(['one two two'], 'dropped.txt')); }")
    tab.page.dispatch_event("body", "drop", {"dataTransfer": data})

    tab.says("#job-name", "dropped.txt (wordcount")
    tab.says("#jobs", "dropped.txt")


def test_another_clients_upload_is_shown_but_does_not_replace_ones_own(tab, cluster):
    cluster.stored(photo(), "by-curl.tif")
    tab.says("#job-name", "by-curl.tif")
    tab.says("#jobs tr:first-child", "by-curl.tif", "done")
    tab.send(photo())
    tab.follows("Done in")
    cluster.stored(photo(), "another.tif")
    tab.says("#jobs tr:first-child", "another.tif", "done")
    tab.follows("Done in")


def test_fault_injection_is_unavailable_outside_classroom_mode(tab, cluster):
    assert not tab.page.locator(".faults, #faults:visible").count()
    for path in ("/faults", "/faults/own", "/min-nodes"):
        order = {"pod": cluster.who("worker").pod, "fault": "cut", "page": "0123abcd"}
        assert cluster.http.post(f"{cluster.master_url()}{path}", json=order).status_code == 404


def test_a_published_configuration_is_seen_to_converge(tab):
    tab.says("#config-now", "has 1024")  # a lag is shown only if the old value was seen first

    tab.page.fill("#chunk", "333")
    tab.press("#publish button")

    tab.says("#config-said", "Published chunk_size 333")
    tab.says("#config-now", "has 333")
    for row in range(1, 6):
        lag = re.search(r"updated in (\d+) ms", tab.says(f"#copies li:nth-child({row})", "updated in"))
        assert lag
        assert 0 <= int(lag[1]) < 30_000


def test_the_ack_trail_has_its_steps_and_times(tab, cluster):
    tab.send(photo())

    lanes = tab.says("#lanes", "creates /jobs/", "sends the ACK", "clock +", "commits")
    assert cluster.who("master").pod in lanes
    assert cluster.who("backup").pod in lanes
    times = [float(ms) for ms in re.findall(r"(?<![+\d.])(\d+(?:\.\d)?) ms", lanes)]
    assert times == sorted(times), lanes


def test_a_replicas_number_does_not_look_like_a_version_in_the_script(tab):
    assert tab.page.text_content("#replicas li:nth-child(2) .host").split()[0] == "2"


def test_quorum_write_and_read_highlight_the_replicas_that_took_part(tab):
    tab.page.fill("#value", "a new value")
    tab.press("#quorum button[value=write]")

    tab.says("#quorum-said", "wrote version", "stored on")
    tab.says("#object-name", "page_register")
    tab.page.locator(".replica.stored").nth(2).wait_for()

    tab.press("#quorum button[value=read]")

    message = tab.says("#quorum-said", "read version", "a new value", "replies from")
    assert re.search(r"replicas \d, \d, \d\b", message), message
    assert tab.page.locator(".replica.answered").count() == 3
    written = tab.page.locator("#replicas li", has_text="a new value").filter(has_text="worker-")
    written.nth(2).wait_for()  # W replicas have it; a busy replica may be behind

    tab.page.fill("#value", "and at once")
    tab.page.eval_on_selector_all("#quorum button", "both => both.forEach((button) => button.click())")

    tab.says("#quorum-said", "read version", "and at once")


def test_replicas_of_a_jobs_matrix_stay_visible_after_the_job(tab, cluster):
    cluster.configure(6)  # slow the job down: the page misses a matrix that exists only briefly

    tab.send(photo(720, 1500))

    tab.says("#object-name", "the reduced value of job", "deleted")
    tab.says("#replicas li:nth-child(3)", "bytes")


def test_logs_of_all_pods_are_shown_and_can_be_paused(tab):
    tab.press("#show-logs")
    tab.until("() => document.querySelectorAll('.pane').length === 5")

    tab.send(photo())

    tab.says("#panes", "backup has it on disk", "ACK received")
    tab.press("#pause")
    before = tab.page.locator("#panes p").count()
    tab.send(photo())
    tab.says("#held", "Paused", "waiting")
    assert tab.page.locator("#panes p").count() == before
    tab.press("#pause")
    tab.until(f"() => document.querySelectorAll('#panes p').length > {before}")


def test_page_reloads_when_another_cluster_answers_at_its_address(tab, cluster):
    with cluster.http.stream("GET", f"{cluster.master_url()}/events?page") as events:
        data_line = next(line for line in events.iter_lines() if line.startswith("data: "))
    new = "event: snapshot\n" + re.sub(r'("backup":"[\w-]+","at":)', r"\g<1>1", data_line) + "\n\n"
    tab.page.route(
        "**/events*", lambda route: route.fulfill(content_type="text/event-stream", body=new), times=1
    )

    with tab.page.expect_navigation():
        tab.press("#show-logs")  # this reconnects the event stream


def test_repeated_log_line_is_not_counted_as_waiting(tab):
    tab.page.evaluate("""async () => {
        const logs = new (await import("/static/logs.js")).Logs(() => {});
        for (const n of [1, 1, 2]) {
            logs.take({ pod: "worker-1", lines: [{ n, at: 1, level: "INFO", line: "again" }] });
            logs.pause(true);
        }
    }""")
    assert tab.page.text_content("#held") == "Paused: 1 new line waiting"


def test_event_stream_resumes_from_the_last_event_id(tab, cluster):
    url = f"{cluster.master_url()}/events?page"
    with cluster.http.stream("GET", url) as events:
        first = next(line for line in events.iter_lines() if line.startswith("id: "))[4:]
    cluster.configure(777)

    with cluster.http.stream("GET", url, headers={"Last-Event-ID": first}) as events:
        kinds = []
        for line in events.iter_lines():
            kinds += [line[7:]] if line.startswith("event: ") else []
            if line.startswith("data: ") and '"chunk_size":777' in line:
                break

    assert kinds[0] == "resumed"
    assert "snapshot" not in kinds
    with cluster.http.stream("GET", f"{url}&after=abc.17") as events:  # an id from another master
        assert next(line for line in events.iter_lines() if line.startswith("event: ")) == "event: snapshot"
