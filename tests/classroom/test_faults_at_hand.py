"""Each fault from its pod's card: its effect, and its healing."""

import re
import time

import pytest

from app.classroom.harm import LEASE_S
from tests.conftest import eventually

pytestmark = pytest.mark.whole


def press(tab, fault, pod, seconds=0):
    """From the pod's card; 0: until it is healed."""
    tab.page.select_option("#fault-time", str(seconds))
    tab.press(f"#cards button[aria-label='{fault} {pod}']")


def is_said(tab, fault, pod):
    """On its card: what is done to it, until it is healed."""
    tab.says(f".card:has([aria-label='heal {pod}'])", "until healed")
    tab.page.wait_for_selector(f"[aria-label='{fault} {pod}'][aria-pressed=true]")


def all_alive(tab):
    tab.page.wait_for_function("() => document.querySelectorAll('.card:not(.gone)').length === 5")


def test_a_pod_that_is_cut_off_loses_its_session_and_heals_by_its_button(tab, cluster):
    victim = cluster.who("worker")

    press(tab, "cut", victim.pod)

    is_said(tab, "cut", victim.pod)
    tab.says(".card.gone", victim.pod, "out of reach")
    assert victim.pid, "the process lives"
    press(tab, "heal", victim.pod)
    all_alive(tab)
    tab.says("#fault-said", f"healed {victim.pod}")


def test_a_slow_pod_has_the_configuration_later(tab, cluster):
    victim = cluster.who("worker")
    press(tab, "slow", victim.pod)
    is_said(tab, "slow", victim.pod)

    tab.page.fill("#chunk", "321")
    tab.press("#publish button")

    tab.says("#config-now", "has 321")  # an earlier one may have come "after", too
    row = f"#copies li:has-text('{victim.pod}')"
    tab.page.wait_for_selector(f"{row} >> text=has it after")
    lag = str(tab.page.text_content(row)).split("after ")[1].split(" ")[0]
    assert int(lag) >= 500, "a quarter of a second each way, there and back"
    press(tab, "heal", victim.pod)


def test_a_pod_that_has_crashed_starts_again_with_its_disk(tab, cluster):
    victim, page = cluster.who("backup"), tab.page

    press(tab, "crash", victim.pod)

    is_said(tab, "crash", victim.pod)
    tab.says(".card.gone", victim.pod)
    eventually(lambda: "has crashed" in str(victim.unready()), what="what is left of it listens")
    # The page says that it is still there by the same path.
    with page.expect_response(lambda one: '"heal"' in str(one.request.post_data)) as answer:
        press(tab, "heal", victim.pod)
    assert not answer.value.json().get("fault"), "its card would go on saying that it has crashed"
    all_alive(tab)
    page.wait_for_function("() => !document.querySelector('.harmed')")
    for number in range(1, 6):
        tab.says(f".card:nth-child({number})", f"worker-{number}", f"replica {number}")


def test_a_master_that_was_cut_off_and_is_too_busy_to_answer_the_next_one_is_asked_again(tab, cluster):
    old = cluster.who("master")
    press(tab, "cut", old.pod)
    is_said(tab, "cut", old.pod)
    with cluster.stopped(old):
        tab.says("#connection", "leads now")
        tab.page.wait_for_timeout(2_500)  # the next one has waited for an answer by now

    is_said(tab, "cut", old.pod)

    press(tab, "heal", old.pod)
    all_alive(tab)


def test_what_a_page_has_harmed_heals_when_the_page_is_gone_and_its_master_too(cluster, tab_of):
    tab = tab_of()
    master, victim = cluster.who("master"), cluster.who("worker")
    press(tab, "cut", victim.pod)
    is_said(tab, "cut", victim.pod)
    tab.page.close()
    began = time.monotonic()
    cluster.kill(master)

    eventually(lambda: cluster.http.get(f"{victim.url}/faults/own").json()["fault"] is None, LEASE_S + 10)

    assert time.monotonic() - began > LEASE_S / 2, "it was not healed for another reason"


def test_a_seed_is_a_surprise_that_ends_after_its_time(tab, cluster):
    tab.page.select_option("#fault-time", "5")
    tab.page.fill("#seed", "7")

    with tab.page.expect_response("**/faults") as first:
        tab.press("#surprise")

    tab.says(".harmed", "for ", " s")
    tab.says("#fault-said", "seed 7: ", "ed worker-", " for 5 s")
    assert tab.page.input_value("#seed") == "8"
    tab.page.wait_for_function("() => !document.querySelector('.harmed')")
    tab.page.fill("#seed", "7")
    cluster.settle()  # a pod that has crashed is asked again only when it listens
    all_alive(tab)
    with tab.page.expect_response("**/faults") as again:
        tab.press("#surprise")
    assert again.value.request.post_data == first.value.request.post_data


def choose(tab, name, number):
    """Return when it is so: a page that is closed before has asked for nothing."""
    with tab.page.expect_response(re.compile("/(min-nodes|bench/load|bench/dial)$")) as answer:
        tab.page.select_option(f"#{name}", str(number))
    assert answer.value.ok


def test_four_workers_are_enough_for_an_upload_under_the_next_master_too(tab, cluster):
    choose(tab, "min_nodes", 4)
    try:
        cluster.kill(cluster.who("master"))
        tab.says("#connection", "leads now")
        tab.press("#sample-text")
        tab.says("#said", "words.txt was stored on two disks")
        tab.page.wait_for_function("() => document.getElementById('min_nodes').value === '4'")
    finally:
        choose(tab, "min_nodes", 5)
