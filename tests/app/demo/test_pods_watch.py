"""These tests cover `app.demo hard --watch`, a workload on the live workers' own replicas."""

import signal

import pytest

from app.checker.demo_checks import _replicas_down
from app.checker.json_lines import read_history
from app.checker.linearizability import check_registers
from tests.app.demo.playing import RunningDemo, assert_one_line, demo_root_znodes, run_demo
from tests.app.demo.test_options import chapters_of, single_json_object
from tests.conftest import until

pytestmark = [pytest.mark.slow, pytest.mark.linux("/proc")]

USAGE = 2
WATCH = ("hard", "--watch")


def test_watch_names_dead_workers_and_the_new_replica_hosts(pods, tmp_path):
    file = tmp_path / "history.jsonl"
    killed, stopped = pods.workers.all[0], pods.workers.all[3]
    until(lambda: pods.hosting() == set(pods.names), pods.hosting)
    with RunningDemo(*WATCH, "--history", str(file), zookeeper=pods.zookeeper) as playing:
        playing.wait_for("Kill some workers")
        killed.send(signal.SIGKILL)
        stopped.send(signal.SIGTERM)
        for worker in (killed, stopped):
            playing.wait_for(f"{worker.pod} is gone")
        pods.heal()
        for worker in (killed, stopped):
            playing.wait_for(f"{worker.pod} now hosts")
        playing.send(signal.SIGINT)
        played = playing.finish()

    assert played.status == 0, str(played)
    assert played.verdict.startswith("VERDICT held: "), str(played)
    assert max(_replicas_down(read_history(file.read_text(encoding="utf-8").splitlines()))) == 2
    assert "Stopping." in played.stdout
    assert (played.stderr, played.left) == ("", [])


def test_a_timed_watch_checks_its_history_and_leaves_nothing(pods, tmp_path):
    before, file, page = demo_root_znodes(pods.hosts), tmp_path / "history.jsonl", tmp_path / "timeline.html"

    options = ("--json", "--history", str(file), "--timeline", str(page))
    played = run_demo(*WATCH, "5", *options, zookeeper=pods.zookeeper)

    report = single_json_object(played.stdout)
    assert (report["verdict"], report["protocol"]) == ("held", "full"), str(played)
    assert sorted(report["participants"]) == sorted(pods.names)
    with file.open(encoding="utf-8") as lines:
        history = read_history(lines)
    assert len(history.operations) == report["operations"] > 0
    assert check_registers(history).outcome == "held"
    (drawn,) = chapters_of(page)
    assert (drawn["verdict"]["outcome"], len(drawn["operations"])) == ("held", len(history.operations))
    assert (played.stderr, played.left, demo_root_znodes(pods.hosts) - before) == ("", [], set())


def test_watch_is_refused_without_live_workers(single_server):
    played = run_demo(*WATCH, zookeeper=single_server.zookeeper)
    assert played.status == USAGE, str(played)
    assert_one_line(played.stderr, "0 of the 5 replicas", "make lab")
    assert demo_root_znodes(single_server.hosts) == set()
