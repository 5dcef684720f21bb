"""These tests compare the lesson's statements with ZooKeeper, also when a step does not go as planned."""

import json

import pytest

from app.consistency.engine.versions import decode
from app.zookeeper import client as zk, paths
from tests.app.classroom.live.conftest import PAGE
from tests.app.classroom.live.test_fault_buttons import press
from tests.app.classroom.live.test_lesson import come_to, did
from tests.conftest import visit

pytestmark = pytest.mark.slow


@pytest.fixture
def ask(tab, cluster):
    """A function that runs one operation with both protocols and returns the outcome of each.

    The fixture starts a new round. ``ask.held(protocol)`` returns the values that the five replicas hold.
    """
    del tab  # a page is open
    url = cluster.master_url()

    def asked(path, **body):
        answer = cluster.http.post(f"{url}/bench/{path}", json={"page": PAGE, **body}, timeout=30)
        assert answer.status_code == 200, answer.text
        return answer.json()

    round_number = asked("dial", w=3, r=3)["round"]

    def held(protocol):
        wanted = [paths.replica(f"classroom_{round_number}_{protocol}", index) for index in range(1, 6)]
        with visit(cluster.hosts) as client:
            found = [data for data, _ in zk.get_all(client, wanted, zk.Deadline(20))]
        values = [decode(data).value if protocol == "full" else data for data in found]
        return [value.decode().partition("-")[0] for value in values]

    asked.held = held
    return asked


def test_write_to_two_of_five_is_in_doubt_and_a_read_completes_it(ask):
    ask("write", value="old")

    outcomes = ask("write", value="new", replicas=[1, 2], watched=True)

    assert (outcomes["full"]["ending"], outcomes["notes"]["ending"]) == ("in doubt", "refused")
    assert outcomes["notes"]["meanwhile"] == "new-2", (
        "somebody has read what is said never to have been written"
    )
    assert ask.held("full") == ["new", "new", "old", "old", "old"]
    assert ask.held("notes") == ["old"] * 5
    read = ask("read", replicas=[1, 2, 3])
    assert (read["full"]["text"], read["notes"]["text"]) == ("new-2", "old-1")
    assert ask.held("full") == ["new", "new", "new", "old", "old"]


def test_only_the_full_protocol_repairs_replicas_on_a_read(ask):
    ask("write", value="old")
    ask("write", value="new", replicas=[2, 4, 5])
    assert ask.held("full") == ask.held("notes") == ["old", "new", "old", "new", "new"]

    ask("read", replicas=[1, 2, 3])

    assert ask.held("full") == ["new"] * 5
    assert ask.held("notes") == ["old", "new", "old", "new", "new"]


@pytest.mark.parametrize(("step", "clicks"), [(3, 1), (4, 2)])
def test_pod_healed_by_hand_is_not_reported_as_unreachable(tab, step, clicks):
    come_to(tab, step, clicks)
    pod = str(tab.page.text_content(".harmed h3"))
    press(tab, "heal", pod)
    tab.page.wait_for_selector(f".card:not(.gone, .harmed):has([aria-label='heal {pod}'])")

    tab.press("#lesson-do")

    assert did(tab).startswith("Unexpected result: somebody healed a pod")


def test_step_stops_waiting_for_a_pod_healed_before_its_session_expires(tab):
    def keep_the_session(route):
        """Slow the link instead of cutting it, so that the session lasts however long the test takes."""
        route.continue_(post_data=route.request.post_data.replace('"cut"', '"slow"'))

    come_to(tab, 3, 0)
    tab.page.route("**/faults", keep_the_session)
    tab.press("#lesson-do")
    tab.says("#fault-said", "Cut off")
    pod = tab.page.text_content(".harmed h3")
    # The step looks for the fault every 100 ms. Timers fire in order, so it has looked when this one fires.
    tab.page.evaluate("new Promise((resolve) => setTimeout(resolve, 100))")

    press(tab, "heal", pod)

    tab.says("#lesson-words", "Unexpected result: somebody healed a pod")


def test_step_reports_an_unexpected_result_after_another_clients_write(tab):
    come_to(tab, 6, 1)
    tab.press("#quorum button[value=write]")
    tab.press("#lesson-do")
    assert did(tab).startswith("Unexpected result: somebody else wrote")


def test_step_reports_no_failover_if_the_master_does_not_crash(tab):
    come_to(tab, 2, 0)
    tab.page.route("**/faults", lambda route: route.fulfill(json={"fault": None}))

    tab.press("#lesson-do")

    assert did(tab).startswith("Unexpected result: the job finished before")


def test_next_silently_restarts_a_pod_that_the_step_crashed(tab, cluster):
    come_to(tab, 2, 0)
    with tab.page.expect_response("**/faults"):
        tab.press("#lesson-do")

    tab.press("#lesson-next")

    tab.says("#connection", "is the new master")
    tab.until("() => !document.querySelector('.harmed, .silent, #lesson-do:disabled')")
    cluster.settle()
    assert not tab.page.text_content("#quorum-said")


def test_first_snapshot_from_a_new_master_is_consistent(tab, cluster):
    cluster.kill(old := cluster.who("master"))
    tab.page.close()
    new = cluster.new_master(other_than=old)

    with cluster.http.stream("GET", f"{new.url}/events?page") as events:
        snapshot = json.loads(next(line for line in events.iter_lines() if line.startswith("data: "))[6:])

    assert snapshot["pods"]["epoch"]["primary"] == snapshot["pod"] == new.pod
    assert sum(host is not None for host in snapshot["classroom"]["bench"]["hosts"]) >= 3
