"""What the lesson says, held against ZooKeeper: also where a step takes another course than planned."""

import json

import pytest

from app.consistency.engine.versions import decode
from app.zookeeper import client as zk, paths
from tests.classroom.conftest import PAGE
from tests.classroom.test_faults_at_hand import press
from tests.classroom.test_lesson import come_to, did
from tests.conftest import visit

pytestmark = pytest.mark.whole


@pytest.fixture
def ask(tab, cluster):
    """Has both protocols do the same, in a new round; what became of each. ``held``: what replicas hold."""
    del tab  # a page is open
    url = cluster.master_url()

    def asked(path, **body):
        answer = cluster.http.post(f"{url}/bench/{path}", json={"page": PAGE, **body}, timeout=30)
        assert answer.status_code == 200, answer.text
        return answer.json()

    begun = asked("dial", w=3, r=3)["round"]

    def held(protocol):
        wanted = [paths.replica(f"classroom_{begun}_{protocol}", index) for index in range(1, 6)]
        with visit(cluster.hosts) as client:
            found = [data for data, _ in zk.get_all(client, wanted, zk.Deadline(20))]
        values = [decode(data).value if protocol == "full" else data for data in found]
        return [value.decode().partition("-")[0] for value in values]

    asked.held = held
    return asked


def test_a_write_that_reaches_two_of_five_is_in_doubt_and_a_read_completes_it(ask):
    ask("write", value="old")

    told = ask("write", value="new", replicas=[1, 2], watched=True)

    assert (told["full"]["ending"], told["notes"]["ending"]) == ("in doubt", "refused")
    assert told["notes"]["meanwhile"] == "new-2", "somebody has read what is said never to have been written"
    assert ask.held("full") == ["new", "new", "old", "old", "old"]
    assert ask.held("notes") == ["old"] * 5
    read = ask("read", replicas=[1, 2, 3])
    assert (read["full"]["text"], read["notes"]["text"]) == ("new-2", "old-1")
    assert ask.held("full") == ["new", "new", "new", "old", "old"]


def test_a_read_mends_what_it_meets_by_the_full_protocol_and_nothing_by_the_short_one(ask):
    ask("write", value="old")
    ask("write", value="new", replicas=[2, 4, 5])
    assert ask.held("full") == ask.held("notes") == ["old", "new", "old", "new", "new"]

    ask("read", replicas=[1, 2, 3])

    assert ask.held("full") == ["new"] * 5
    assert ask.held("notes") == ["old", "new", "old", "new", "new"]


@pytest.mark.parametrize(("step", "clicks"), [(3, 1), (4, 2)])
def test_what_somebody_has_healed_is_not_said_to_be_out_of_reach(tab, step, clicks):
    come_to(tab, step, clicks)
    pod = str(tab.page.text_content(".harmed h3"))
    press(tab, "heal", pod)
    tab.page.wait_for_selector(f".card:not(.gone, .harmed):has([aria-label='heal {pod}'])")

    tab.press("#lesson-do")

    assert did(tab).startswith("Not seen: somebody has healed a pod")


def test_a_pod_that_is_healed_before_its_session_has_ended_is_not_waited_for(tab):
    come_to(tab, 3, 0)
    tab.press("#lesson-do")
    press(tab, "heal", tab.page.text_content(".harmed h3"))
    tab.says("#lesson-words", "Not seen: somebody has healed a pod")


def test_no_version_is_told_where_somebody_else_has_written(tab):
    come_to(tab, 6, 1)
    tab.press("#quorum button[value=write]")
    tab.press("#lesson-do")
    assert did(tab).startswith("Not seen: somebody else has written")


def test_a_master_that_does_not_die_is_not_said_to_be_succeeded(tab):
    come_to(tab, 2, 0)
    tab.page.route("**/faults", lambda route: route.fulfill(json={"fault": None}))

    tab.press("#lesson-do")

    assert did(tab).startswith("Not seen: the job was quicker than the crash")


def test_a_pod_that_a_step_has_crashed_is_whole_after_next_and_nobody_is_told_of_it(tab, cluster):
    come_to(tab, 2, 0)
    with tab.page.expect_response("**/faults"):
        tab.press("#lesson-do")

    tab.press("#lesson-next")

    tab.says("#connection", "leads now")
    tab.page.wait_for_function("() => !document.querySelector('.harmed, .silent, #lesson-do:disabled')")
    cluster.settle()
    assert not tab.page.text_content("#quorum-said")


def test_the_first_that_a_page_hears_of_a_new_master_is_all_of_one_time(tab, cluster):
    cluster.kill(old := cluster.who("master"))
    tab.page.close()
    new = cluster.new_master(other_than=old)

    with cluster.http.stream("GET", f"{new.url}/events?page") as events:
        told = json.loads(next(line for line in events.iter_lines() if line.startswith("data: "))[6:])

    assert told["pods"]["epoch"]["primary"] == told["pod"] == new.pod
    assert sum(host is not None for host in told["classroom"]["bench"]["hosts"]) >= 3
