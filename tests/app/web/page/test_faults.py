"""These tests check what the page shows when pods fail, which a class watches on the projector."""

import time

import pytest

from app.consistency.eventual import publish
from app.web.server_sent_events import _HEARTBEAT_S
from lab.master_proxy import Forwarder
from tests.app.web.page.conftest import photo
from tests.conftest import visit

pytestmark = pytest.mark.slow


def test_page_follows_a_job_to_its_end_across_a_master_crash(tab, cluster, tab_of):
    cluster.configure(6)
    old = cluster.who("master")
    with cluster.holding(cluster.plain()):
        tab.send(photo(600, 600))
        tab.follows("Running: histograms")
        tab.has_cells(20)

        cluster.kill(old)

    tab.says("#connection", "No connection to the master", old.pod)
    tab.says("#connection", "is the new master")
    new = cluster.who("master")
    tab.says("#leader", f"{new.pod} is the master")
    tab.says(".card.master", new.pod)
    tab.follows("Done in")
    tab.says(".card.gone", old.pod, "unreachable")
    tab.says("#trail-said", "earlier master")
    tab.says("#lanes", old.pod)
    late = tab_of(blank=True)
    late.goes_there()
    for page in (tab, late):
        page.says(".phase:nth-child(1) .count", "100 of 100")
        page.says(".phase:nth-child(2) .count", "100 of 100")


# A master that is killed right after its election has not yet saved its bar for the next master.
_HAS_LED_FOR_SECONDS = """(pod) => {
    const bars = [...document.querySelectorAll('.leader')].filter((bar) => bar.title.startsWith(pod));
    const epoch = (bar) => Number(bar.title.split(' ').at(-1));
    bars.sort((one, other) => epoch(one) - epoch(other));  // the page moves an updated bar to the end
    return parseFloat(bars.at(-1)?.style.width) > 4;  // per cent of two minutes
}"""


def test_page_shows_a_new_master_within_one_heartbeat_interval(tab, cluster):
    for _ in range(2):
        old = cluster.who("master")
        tab.until(_HAS_LED_FOR_SECONDS, arg=old.pod)
        cluster.kill(old)
        new = cluster.new_master(other_than=old)
        began = time.monotonic()

        tab.says("#connection", f"{new.pod} is the new master")

        # The limit allows for a busy machine, but fails a page that waits for the stream's heartbeat.
        assert time.monotonic() - began < _HEARTBEAT_S
        cluster.heal()
        bars = "all => all.map((one) => [one.title, one.offsetLeft, one.offsetLeft + one.offsetWidth])"
        leader_bars = tab.page.eval_on_selector_all(".leader", bars)
        ended = max(to for title, _, to in leader_bars if title.startswith(old.pod))
        starts = [since for title, since, _ in leader_bars if title.startswith(new.pod)]
        assert all(abs(ended - since) > 5 for since in starts), f"no gap without a master: {leader_bars}"


def test_page_served_by_a_worker_says_so_and_finds_the_master(cluster, tab_of):
    worker, master = cluster.who("worker"), cluster.who("master")
    with Forwarder(0) as forwarder:
        forwarder.point_to(worker.port)
        tab = tab_of(url=f"http://127.0.0.1:{forwarder.port}", blank=True)
        tab.goes_there()
        tab.says("#connection", f"{worker.pod} is not the master: the master is {master.pod}")

        forwarder.point_to(master.port)

        tab.says("#connection", f"Connected to the master, {master.pod}")


@pytest.mark.parametrize(
    ("lost", "times", "said"),
    [("page.js", 2, "Connected to"), ("stream.js", 2, "Connected to"), ("stream.js", None, "Reload it.")],
)
def test_page_reloads_or_says_so_when_a_script_fails_to_load(cluster, tab_of, lost, times, said):
    del cluster
    tab = tab_of(blank=True)
    tab.page.route(f"**/static/{lost}", lambda route: route.abort("connectionreset"), times=times)

    tab.goes_there()

    tab.says("#connection", said)


def test_a_worker_that_dies_goes_grey_and_its_tasks_move(tab, cluster):
    cluster.configure(8)
    victim = cluster.who("worker")
    with cluster.holding([victim]):
        tab.send(photo(400, 600))
        tab.page.wait_for_selector(f".cells i.held[title*='claimed by {victim.pod}']")
        with cluster.stopped(victim):  # until its session expires
            tab.follows("Done in")
            tab.says(".card.gone", victim.pod, "unreachable")
            owners = tab.page.eval_on_selector_all(".cells i", "all => all.map((cell) => cell.title)")
            assert all("done by" in owner for owner in owners)
    tab.until("() => document.querySelectorAll('.card:not(.gone)').length === 5")


def test_replica_that_missed_a_write_is_shown_stale_and_written_back(tab, cluster):
    tab.page.fill("#value", "before")
    tab.press("#quorum button[value=write]")
    tab.says("#quorum-said", "wrote version")
    for victim in cluster.plain()[:2]:
        cluster.kill(victim)
    tab.until("() => document.querySelectorAll('.replica.offline').length === 2")
    tab.page.fill("#value", "after")
    tab.press("#quorum button[value=write]")
    tab.says("#quorum-said", "wrote version")
    cluster.heal()
    tab.until("() => document.querySelectorAll('.replica.offline').length === 0")
    tab.until("() => document.querySelectorAll('.replica.behind').length === 2")

    for _ in range(30):  # two of five are stale: a read of three asks one of them nine times out of ten
        tab.press("#quorum button[value=read]")
        message = tab.says("#quorum-said", "read version", "after")
        if "stale" in message and "written back to" in message:
            break

    assert "stale" in message
    tab.page.wait_for_selector(".replica.back")


def test_read_with_too_few_replicas_is_refused_with_a_message(tab, cluster):
    for victim in cluster.plain():
        cluster.kill(victim)
    tab.until("() => document.querySelectorAll('.replica.offline').length === 3")

    tab.press("#quorum button[value=read]")

    assert "replies from" not in tab.says("#quorum-said", "read refused", "3 are unavailable")
    assert tab.page.locator(".replica.answered").count() == 0


def test_upload_waits_for_five_workers_despite_a_classroom_setting(tab, cluster):
    with visit(cluster.hosts) as client:
        publish(client, {"min_nodes": 4})
    victim = cluster.who("worker")
    cluster.kill(victim)
    tab.says(".card.gone", victim.pod)

    tab.send(photo())

    tab.says("#said", "4 workers are alive, and an upload needs 5")
    cluster.workers.revive()
    tab.follows("Done in")
