"""These tests check the deployment of `kubectl apply`: its pods, its memory use and the three demos."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from app.trace.reader import parse_trace
from app.zookeeper import paths
from tests.conftest import until
from tests.inconclusive import InconclusiveRunError

pytestmark = [
    pytest.mark.slow,
    pytest.mark.docker,
    pytest.mark.linux("reaching containers by their own addresses"),
    pytest.mark.timeout(300, func_only=True),
]

DEMOS = ("demo_easy_eventual.py", "demo_medium_primary_backup.py", "demo_hard_quorum.py")
TOURS = ("easy", "medium", "hard")
SHORT = ("--operations", "40")
IN_DOUBT = 4  # the exit status of a run without a verdict
# Memory budgets in MB, for an idle worker and for all eight containers.
IDLE_MB, ALL_MB = 120, 2000


@pytest.fixture(scope="module")
def played(classroom_of_five):
    """Run the tours at the same time in three pods. Yield each (status, output)."""
    classroom_of_five.heal_all()

    def play(number):
        return classroom_of_five.workers[number].run("python3", "-m", "app.demo", TOURS[number], *SHORT)

    with ThreadPoolExecutor(len(TOURS)) as pool:
        yield dict(zip(TOURS, pool.map(play, range(len(TOURS))), strict=True))


@pytest.mark.parametrize("demo", TOURS)
def test_tour_in_a_pod_holds_and_uses_the_live_pods(demo, played, classroom_of_five):
    # If the first run was inconclusive, pytest repeats this test, and the demo then runs by itself.
    command = ("python3", "-m", "app.demo", demo, *SHORT)
    status, output = played.pop(demo, None) or classroom_of_five.workers[0].run(*command)
    if status == IN_DOUBT:
        raise InconclusiveRunError(output)

    assert status == 0, output
    assert output.splitlines()[-1].startswith("VERDICT held: "), output
    named = [worker.name for worker in classroom_of_five.workers if worker.name in output]
    assert len(named) == (2 if "medium" in demo else 5), output


@pytest.mark.parametrize("command", [*(f"python3 {demo}" for demo in DEMOS), f"python3 - < {DEMOS[2]}"])
def test_script_in_a_pod_holds(command, classroom):
    status, output = classroom.workers[0].run("sh", "-c", command)
    if status == IN_DOUBT:
        raise InconclusiveRunError(output)

    assert status == 0, output
    assert output.splitlines()[-1].startswith("VERDICT held: "), output


def test_tour_says_when_there_are_too_few_workers_to_take_part(classroom):
    options = "--n 7 --w 4 --r 4 --faults none --operations 4"
    _, output = classroom.workers[0].run("sh", "-c", f"python3 -m app.demo hard {options}")

    assert "Fewer than 7 workers are running" in output


def test_trace_leaves_a_pod_on_standard_output_with_the_events_of_all_pods(classroom):
    options = ("--protocol", "full", "--faults", "none", "--operations", "8", "--trace", "-")
    command = ["python3", "-m", "app.demo", "hard", *options]
    # Like `kubectl exec` without -t, this keeps standard output and standard error apart.
    _, (output, text) = classroom.workers[0].container.exec_run(command, demux=True)

    assert output, text
    events = parse_trace(output.decode()).events
    assert [event for event in events if event["kind"] == "gap"] == []
    senders = {event["participant"] for event in events if event["kind"] == "request"}
    assert senders >= {worker.name for worker in classroom.workers}


def test_watch_reports_a_deleted_pod_and_its_replacement(classroom):
    watcher, doomed = classroom.workers[0], classroom.workers[3]
    engine = classroom._engine.api
    watch = "echo $$ > /tmp/watching; exec python3 -m app.demo hard --watch 200"
    watching = engine.exec_create(watcher.container.id, ["sh", "-c", watch])["Id"]
    pieces = engine.exec_start(watching, stream=True)
    output, successor = "", None
    for piece in pieces:
        output += piece.decode()
        if successor is None and "Kill some workers" in output:
            classroom.remove(doomed)
            successor = classroom.add()
        if successor is not None and f"{successor.name} now hosts" in output:  # Ctrl-C, once
            watcher.run("sh", "-c", "kill -INT $(cat /tmp/watching) && rm /tmp/watching")
    pieces._response.close()  # else its socket stays open

    assert successor is not None, output
    assert watcher.status_of(watching) == 0, output
    assert f"{doomed.name} is gone" in output, output
    assert f"{successor.name} now hosts" in output, output


def test_master_has_the_label_that_its_service_selects(classroom):
    until(
        lambda: classroom.api.with_role_master() == {classroom.who("master").name},
        lambda: classroom.api.labels,
    )
    assert classroom.api.denied == [], "k8s/rbac.yaml allows all that is asked"


def test_missing_label_permission_is_reported_with_a_remedy(classroom):
    granted, classroom.api.allowed = classroom.api.allowed, set()
    try:
        classroom.remove(classroom.who("master"))
        classroom.add()
        classroom.settle()

        def told():
            nodes = classroom.ask("/cluster").json()["nodes"]
            return " ".join(line for node in nodes for line in node["trouble"])

        until(lambda: "kubectl apply -f k8s/rbac.yaml" in told(), told)
    finally:
        classroom.api.allowed = granted
        classroom.api.denied.clear()
    until(lambda: not told(), told)


def test_idle_cluster_stays_within_its_memory_budget(classroom):
    used = {pod.name: pod.used_mb() for pod in [*classroom.workers, *classroom.servers]}

    assert all(used[worker.name] < IDLE_MB for worker in classroom.workers), used
    assert sum(used.values()) < ALL_MB, used


def test_stopped_pod_hands_over_and_leaves_nothing_behind(classroom):
    for role in ("master", "backup", "worker"):
        pod = classroom.who(role)

        status = classroom.remove(pod)

        assert status in (0, 143), "137 would be a kill after its grace period"
        left = classroom.znodes(paths.NODES, paths.ELECTION, paths.HOSTS, paths.BOARD, paths.JOBS)
        assert not [path for path in left if pod.name in path]
        assert pod.name not in classroom.api.with_role_master()
        classroom.add()
        classroom.settle()


def test_pod_stops_in_time_while_zookeeper_is_unreachable(classroom):
    for server in classroom.servers:
        server.pause()

    status = classroom.remove(classroom.workers[0])

    assert status in (0, 143), "137 would be a kill after its grace period"
    classroom.add()
