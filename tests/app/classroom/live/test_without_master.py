"""These tests check what the pages show and allow while the cluster has no master."""

import re

import pytest

from tests.app.classroom.live.conftest import PAGE
from tests.app.classroom.live.test_fault_buttons import all_alive, is_said, press
from tests.conftest import until

pytestmark = pytest.mark.slow


# The page's stream reports a running job, and then ends for good.
LOSE_THE_CONNECTION = """async () => {
    const { prototype } = (await import("./static/stream.js")).Stream;
    const stream = await new Promise((found) => {
        prototype.open = function () { found(this); };
        document.getElementById("show-logs").click();
    });
    const job = { name: "a.tif", job: "equalize", state: "running", phase: "map", phases: ["map"] };
    stream.on.job({ ...job, id: "0".repeat(32), tasks_done: 1, tasks_total: 9 });
    const card = document.querySelector(".card.master");
    card.classList.add("harmed");
    stream.fail("");
    const look = card.className;
    await new Promise(requestAnimationFrame);
    const text = (selector) => document.querySelector(selector).textContent;
    return { job: text("#job-state"), row: text("#jobs td:nth-child(3)"), card: look };
}"""


def crash_all(cluster):
    """Crash all workers, and return them. The master comes last, so that no other worker takes over."""
    workers = sorted(cluster.workers.all, key=lambda one: one is cluster.who("master"))
    for worker in workers:
        order = {"pod": worker.pod, "fault": "crash", "page": PAGE}
        assert cluster.http.post(f"{worker.url}/faults/own", json=order).status_code == 200
    for worker in workers:
        until(lambda worker=worker: "has crashed" in str(worker.unready()), worker.unready)
    return workers


def test_a_card_heals_its_pod_while_all_pods_have_crashed(tab, cluster):
    first, *_ = crash_all(cluster)

    press(tab, "heal", first.pod)

    tab.says("#fault-said", f"Healed {first.pod}")


def test_pages_that_are_loaded_while_all_pods_have_crashed_wait_and_can_heal_them(tab, tab_of, cluster):
    *_, old_master = crash_all(cluster)
    phone = tab_of(f"{tab.url}/vote", blank=True)
    phone.page.goto(phone.url)
    phone.says("#said", "connecting")
    tab.page.reload()
    tab.says("#connection", "No connection to the master")

    tab.page.click("#heal-all")

    tab.says("#fault-said", f"Healed {old_master.pod}")
    tab.says("#connection", "Connected to the master")
    all_alive(tab)
    phone.says("#said", "Wait for the next question")


def test_without_a_connection_the_page_shows_no_running_job_and_keeps_the_marks_of_faults(tab):
    shown = tab.page.evaluate(LOSE_THE_CONNECTION)
    assert shown == {"job": "State unknown without a master", "row": "unknown", "card": "card silent harmed"}
    assert tab.page.locator("#object .last-known").is_visible()


def test_a_page_that_has_never_reached_a_master_claims_no_state(tab_of):
    tab = tab_of(blank=True)
    tab.page.route("**/events*", lambda route: route.abort())
    tab.goes_there()
    tab.says("#connection", "No connection to the master")
    assert not tab.page.locator(".last-known:visible").count()
    assert not tab.page.text_content("#object-name")


def test_a_cut_off_master_claims_no_convergence_and_its_failover_is_timed_from_the_cut(tab, cluster):
    old = cluster.who("master")
    size = tab.page.text_content(".card.master dl > div:nth-child(2) dd")
    press(tab, "cut", old.pod)
    is_said(tab, "cut", old.pod)
    tab.says("#config-verdict", "cannot reach ZooKeeper")

    (seconds,) = re.findall(r"after (\S+) s", tab.says("#connection", "is the new master"))

    assert float(seconds) > 1.5, "the session has to expire first"
    tab.page.reload()
    tab.says(".card.gone dl > div:nth-child(2) dd", size)
