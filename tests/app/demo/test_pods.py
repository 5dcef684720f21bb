"""These tests run the demos with live workers as participants (`--participants pods` and `auto`).

Many tests share one concurrent run of the three demos on the same five workers.
"""

import signal
import time
from dataclasses import dataclass

import pytest

from app.checker.history import History
from app.checker.json_lines import read_history
from tests.app.demo.playing import (
    DEMOS,
    ONLY_THE_LOAD,
    SCREEN_LINES,
    FinishedDemo,
    RunningDemo,
    assert_one_line,
    demo_root_znodes,
    run_concurrently,
    run_demo,
)
from tests.app.demo.test_options import single_json_object
from tests.app.worker.forked_workers import WORKER
from tests.conftest import until

pytestmark = [pytest.mark.slow, pytest.mark.linux("/proc"), pytest.mark.timeout(240)]

WORKER_COUNTS = {"easy": 5, "medium": 2, "hard": 5}
USAGE, IN_DOUBT, INTERRUPTED = 2, 4, 130
SLOW_S = 200.0
PODS = ("--participants", "pods")


@dataclass(frozen=True)
class ConcurrentRuns:
    """The results of running all three demos concurrently on the same workers."""

    played: dict[str, FinishedDemo]
    histories: dict[str, History]
    sessions: tuple[dict[str, int], dict[str, int]]  # the workers', before and after
    left_in_zookeeper: set[str]


@pytest.fixture(scope="module")
def concurrent_runs(five_workers, tmp_path_factory):
    five_workers.heal()
    files = {demo: tmp_path_factory.mktemp(demo) / "history.jsonl" for demo in DEMOS}
    before = five_workers.sessions()
    runs = [(demo, *PODS, "--operations", "80", "--history", str(files[demo])) for demo in DEMOS]
    played = dict(zip(DEMOS, run_concurrently(runs, five_workers.zookeeper, SLOW_S), strict=True))
    histories = {}
    for demo, file in files.items():
        with file.open(encoding="utf-8") as lines:
            histories[demo] = read_history(lines)
    after = five_workers.sessions()
    left = {root for root in demo_root_znodes(five_workers.hosts) if root.startswith(DEMOS)}
    return ConcurrentRuns(played, histories, (before, after), left)


@pytest.mark.parametrize("demo", DEMOS)
def test_with_pods_the_verdicts_are_as_usual_and_acts_fit_on_a_screen(demo, concurrent_runs):
    played = concurrent_runs.played[demo]
    assert played.held()
    assert played.lines[-2].startswith("NAIVE violated, as expected: "), str(played)
    for act in played.acts:
        assert len(act) <= SCREEN_LINES, "\n".join(act)
        assert max(map(len, act)) <= 80, "\n".join(line for line in act if len(line) > 80)


@pytest.mark.parametrize("demo", DEMOS)
def test_the_workers_are_named_on_the_screen_and_in_the_history(demo, concurrent_runs):
    names = [f"worker-{number}" for number in range(1, WORKER_COUNTS[demo] + 1)]
    assert all(name in concurrent_runs.played[demo].stdout for name in names), str(
        concurrent_runs.played[demo]
    )
    history = concurrent_runs.histories[demo]
    processes = {operation.process for operation in history.operations}
    if demo == "easy":
        assert processes >= set(names)
    if demo == "medium":
        assert processes >= {"disk of worker-1", "disk of worker-2"}
    hurt = {str(fault.value) for fault in history.faults if fault.op in ("cut", "crash")}
    assert hurt
    assert hurt <= {*names, "notes-backup"}
    ops = {fault.op for fault in history.faults if fault.value in names}
    assert ops & {"cut", "crash"}
    assert ops & {"heal", "restart"}
    assert not ops & {"gone", "back"}


def test_the_history_records_each_update_when_a_pod_applies_it(concurrent_runs):
    """The workload's updates were observed in order as they arrived, before the run's final read."""
    reads = [op for op in concurrent_runs.histories["easy"].operations if op.op == "read"]
    names = [f"worker-{number}" for number in range(1, 6)]
    seen = [[op.version for op in reads if op.process == name and op.version] for name in names]
    assert all(versions == sorted(versions) for versions in seen)
    assert max(len(set(versions)) for versions in seen) > 20  # a replica may be cut off throughout


def test_three_runs_at_once_disturb_no_worker_and_leave_nothing(concurrent_runs, five_workers):
    before, after = concurrent_runs.sessions
    assert len(before) == 5
    assert after == before
    assert concurrent_runs.left_in_zookeeper == set()
    until(five_workers.without_guests, five_workers.folders)


def test_ctrl_c_in_the_middle_leaves_no_guest(pods):
    sessions = pods.sessions()
    with RunningDemo("medium", *PODS, "--protocol", "full", zookeeper=pods.zookeeper) as playing:
        playing.wait_for("Act 3")
        assert pods.guests_ports("worker-1") > 0
        assert len(pods.folders()) == 2
        playing.send(signal.SIGINT)
        played = playing.finish(SLOW_S)
    assert played.status == INTERRUPTED, str(played)
    assert "Traceback" not in played.stdout + played.stderr
    assert not [root for root in demo_root_znodes(pods.hosts) if root.startswith("medium-")]
    until(pods.without_guests, pods.folders)
    assert pods.sessions() == sessions


def test_guests_of_a_demo_that_was_killed_end_by_themselves(pods):
    options = (*PODS, *ONLY_THE_LOAD["easy"], "--operations", "5000")
    with RunningDemo("easy", *options, zookeeper=pods.zookeeper) as playing:
        playing.wait_for_the_load()
        assert not pods.without_guests()
        playing.kill()
    until(pods.without_guests, pods.folders)


@pytest.mark.parametrize(
    ("demo", "moment", "pod", "status", "verdict"),
    [
        ("hard", "Act 3", "worker-4", 0, "held: "),  # the four that are left are enough
        ("easy", "Act 2", "worker-2", 0, "held: "),  # its copy is left out, and the others converge
        ("medium", "Act 3", "worker-1", IN_DOUBT, "in doubt: worker-1 did not come back"),
    ],
)
def test_a_killed_worker_is_named_and_the_verdict_depends_on_the_rest(
    pods, demo, moment, pod, status, verdict
):
    """The worker's process gets a real SIGKILL."""
    options = (*PODS, "--protocol", "full", "--operations", "40")
    with RunningDemo(demo, *options, zookeeper=pods.zookeeper) as playing:
        playing.wait_for(moment, SLOW_S)
        kill(pods, pod)
        played = playing.finish(SLOW_S)
    assert played.verdict.startswith(f"VERDICT {verdict}"), str(played)
    assert played.status == status
    if demo != "medium":
        assert f"({pod} is gone" in played.stdout
        assert "Traceback" not in played.stdout + played.stderr
    assert demo != "hard" or f"cannot run without {pod}" in played.stdout


def test_a_restarted_pod_resumes_from_its_disk(pods):
    """As under a StatefulSet: the same name, the same disk, another process."""
    options = (*PODS, *ONLY_THE_LOAD["medium"], "--operations", "80")  # four seconds or more
    with RunningDemo("medium", *options, zookeeper=pods.zookeeper) as playing:
        playing.wait_for_the_load()
        kill(pods, "worker-2")
        time.sleep(1)
        restart(pods, "worker-2")
        played = playing.finish(SLOW_S)
    assert "(worker-2 is gone" in played.stdout, str(played)
    assert "(worker-2 is back)" in played.stdout, str(played)
    assert played.verdict.startswith("VERDICT held: "), str(played)
    assert played.status == 0


def test_too_few_workers_are_reported_in_one_line(pods):
    quorum = ("--n", "7", "--w", "4", "--r", "4")
    played = run_demo("hard", *PODS, *quorum, zookeeper=pods.zookeeper)
    assert played.status == USAGE, str(played)
    assert played.stdout == ""
    expected = ("7 workers", "only 5", "make lab", "--participants local")
    assert_one_line(played.stderr, "tour hard", *expected)
    auto = run_demo(
        "hard", *quorum, "--operations", "12", "--faults", "none", zookeeper=pod_environment(pods.zookeeper)
    )
    assert auto.status == 0, str(auto)
    assert "worker-1" not in auto.stdout


def test_pods_are_refused_if_no_worker_ever_registered(single_server):
    played = run_demo("easy", *PODS, zookeeper=single_server.zookeeper)
    assert played.status == USAGE, str(played)
    assert_one_line(played.stderr, "tour easy", "none is running", "--participants local")
    assert demo_root_znodes(single_server.hosts) == set()


def test_inside_a_pod_the_workers_take_part_by_default(pods):
    options = ("--json", *ONLY_THE_LOAD["easy"], "--operations", "8", "--faults", "none")
    inside = run_demo("easy", *options, zookeeper=pod_environment(pods.zookeeper))
    assert single_json_object(inside.stdout)["participants"] == pods.names
    local = run_demo("easy", "--participants", "local", *options, zookeeper=pod_environment(pods.zookeeper))
    assert single_json_object(local.stdout)["participants"][0] == "replica-1"
    outside = run_demo("easy", *options, zookeeper=pods.zookeeper)
    assert single_json_object(outside.stdout)["participants"][0] == "replica-1"
    assert inside.status == local.status == outside.status == 0


def pod_environment(zookeeper):
    return {**zookeeper, "POD_NAME": "worker-1"}


def kill(pods, pod):
    worker = pods.workers.named(pod)
    worker.send(signal.SIGKILL)
    assert worker.gone(time.monotonic() + 60)


def restart(pods, pod):
    worker = pods.workers.named(pod)
    assert worker.ended()
    worker.start(WORKER)
