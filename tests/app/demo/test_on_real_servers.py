"""These tests run whole demos on real servers: concurrently, under random faults, and during outages."""

import re
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

import pytest

from app.checker.json_lines import read_history
from app.exit_statuses import IN_DOUBT
from app.zookeeper import paths
from tests.app.demo.playing import (
    DEMOS,
    LAST_ACT,
    ONLY_THE_LOAD,
    RunningDemo,
    all_held,
    demo_root_znodes,
    processes_of,
    run_concurrently,
    run_demo,
)
from tests.commands import python, surroundings
from tests.conftest import leader_of, until, visit

pytestmark = pytest.mark.slow


@pytest.mark.timeout(240)
def test_lab_demo_starts_zookeeper_runs_the_demo_and_cleans_up(tmp_path):
    history = tmp_path / "history.jsonl"
    with tempfile.TemporaryDirectory(prefix="demos-test-") as folder:
        options = ("--acts", LAST_ACT["easy"], "--operations", "40", "--seed", "3", "--history", history)
        process = python("-m", "lab", "tour", "easy", *options, env=surroundings() | {"TMPDIR": folder})
        assert process.returncode == 0, process.stdout + process.stderr
        assert process.stdout.splitlines()[-1].startswith("VERDICT held: "), process.stdout
        assert "three ZooKeeper servers" in process.stderr  # it reports where the servers come from
        assert "seed 3" in process.stdout
        with history.open(encoding="utf-8") as lines:
            server_faults = {fault.op for fault in read_history(lines).faults if "server" in fault.op}
        assert "mend servers" in server_faults, "its servers are the run's to harm"
        assert list(Path(folder).iterdir()) == []
        assert processes_of(folder) == []


def test_two_concurrent_runs_of_each_demo_all_hold(single_server):
    runs = [(demo, "--operations", "40", "--protocol", "full") for demo in DEMOS] * 2
    assert all_held(run_concurrently(runs, single_server.zookeeper))
    assert demo_root_znodes(single_server.hosts) == set()


def test_a_run_changes_nothing_outside_its_own_root(ensemble, place):
    with visit(ensemble.hosts) as client:
        there = set(client.get_children("/"))
    played = run_demo("easy", "--operations", "8", "--faults", "none", zookeeper={"ZK_HOSTS": ensemble.hosts})
    assert played.status == 0, str(played)
    with visit(ensemble.hosts) as client:
        assert set(client.get_children("/")) == there
        assert client.exists(place.chroot + paths.CONFIG) is None
        assert client.exists(place.chroot) is not None


# Each of the eight clients pauses 10 to 80 ms after every operation. The workload therefore lasts over four
# seconds on any machine, and the first server fault comes within three.
OPERATIONS = 800
# With this seed no nemesis rests in the first twelve seconds, so each injects a fault even if it starts late.
SEED = "76"


def test_the_full_protocol_holds_under_random_faults(ensemble):
    """Faults hit participants and servers, and the clients run in two processes."""
    options = (*ONLY_THE_LOAD["hard"], "--operations", str(OPERATIONS), "--clients", "8", "--seed", SEED)
    servers = {"ZK_HOSTS": ensemble.hosts, "LAB_CONTROL": ensemble.control or ""}
    played = run_demo("hard", *options, zookeeper=servers)
    load = " ".join(" ".join(played.acts[-1]).split())  # on one line, however the screen has wrapped it
    ended = re.search(rf"Of {OPERATIONS} operations, (\d+)\D+(\d+)\D+(\d+)", load)
    assert ended, str(played)
    assert sum(map(int, ended.groups())) == OPERATIONS
    if played.status == IN_DOUBT:  # acceptable only if too few operations succeeded on a busy machine
        assert played.verdict.startswith("VERDICT in doubt: only "), str(played)
        assert int(ended[1]) < 0.6 * OPERATIONS
    else:
        assert (played.status, played.verdict[:14]) == (0, "VERDICT held: "), str(played)
    faults = set(played.faults)
    assert faults & {"cut", "slow", "crash"}, load
    assert faults & {"cut link", "slow link"}, load
    assert ensemble.control is None or faults & {"kill server", "pause server", "partition server"}, load


def test_each_load_survives_the_sigkill_of_the_leader(ensemble, servers):
    """The demos wait for Enter after their first act, so that their loads begin together."""
    operations = {"easy": "225", "medium": "75", "hard": "225"}  # some seven seconds for two clients
    given = {"zookeeper": {"ZK_HOSTS": ensemble.hosts}, "talkative": True}
    with ExitStack() as closing:
        playing = []
        for demo in DEMOS:
            load = (*ONLY_THE_LOAD[demo], "--operations", operations[demo], "--clients", "2")
            playing.append(
                closing.enter_context(RunningDemo(demo, *load, "--faults", "none", "--step", **given))
            )
        for run in playing:
            run.wait_for("[Enter]")
        leader = leader_of(servers)  # before the loads, since a busy machine may take seconds to say so
        for run in playing:
            run.leave_alone()
        for run in playing:
            run.wait_for("; faults: ")
        playing[-1].wait_for_the_load()
        servers.kill(leader)
        over = [run.demo for run in playing if "during the workload" in run.stdout]
        assert over == [], "these loads were over before the leader was killed"
        for run in playing:
            run.wait_for("during the workload")  # the remaining servers have carried the rest of the load
        servers.heal_all()
        assert all_held([run.finish() for run in playing])


# The length of the injected outage, which exceeds the participants' session timeout. It waits for nothing.
OUTAGE_S = 5


@pytest.fixture
def start_all_demos(single_server):
    """Yield a function that starts all three demos at once with the same options."""
    with ExitStack() as closing:

        def begin(*options, talkative=False):
            given = {"zookeeper": single_server.zookeeper, "talkative": talkative}
            return [closing.enter_context(RunningDemo(demo, *options, **given)) for demo in DEMOS]

        yield begin


def test_runs_hold_if_all_of_zookeeper_is_away_for_five_seconds(single_server, start_all_demos):
    """Each demo waits at the question of its third act until the server is down, and then begins the act."""
    options = ("--step", "--protocol", "full", "--faults", "none", "--operations", "40")
    playing = start_all_demos(*options, talkative=True)
    for act, times in (("Act 1", 1), ("Act 2", 2)):  # the second asks for a prediction first
        for run in playing:
            run.wait_for(act)
            for _ in range(times):
                run.enter()
    for run in playing:
        run.wait_for("Act 3")
    single_server.servers.stop(1)
    for run in playing:
        run.leave_alone()
    for run in playing:
        until(lambda run=run: "[Enter]\n" in run.stdout.partition("Act 3")[2], lambda run=run: run.stdout)
    time.sleep(OUTAGE_S)
    single_server.servers.restart(1)
    assert all_held([run.finish() for run in playing])


def test_runs_are_in_doubt_if_zookeeper_does_not_come_back(single_server, start_all_demos):
    """The demos run concurrently, because each waits thirty seconds before it gives up."""
    playing = start_all_demos("--operations", "100000")
    for run in playing:
        run.wait_for("Act 3")
    single_server.servers.stop(1)
    for run in playing:
        played = run.finish()
        assert played.verdict.startswith("VERDICT in doubt: ZooKeeper was unreachable "), str(played)
        assert "30 s" in played.verdict
        assert played.status == IN_DOUBT
        assert "Traceback" not in played.stdout + played.stderr, str(played)
        assert played.left == []
