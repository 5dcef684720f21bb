"""These tests check the announcement of `python -m lab up`, its URL for the master, and its cleanup."""

import json
import os
import re
import signal
import socket
import sys
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from unittest.mock import Mock

import httpx
import pytest

from lab import up, workers
from lab.cleanup_guard import GuardedDirectory
from lab.interrupts import Interrupts
from lab.real_servers.ensemble import free_ports
from lab.workers import Workers, WorkersError
from tests.conftest import laboratory, nobody_listens, until
from tests.lab.supervisor import NEW_MASTER_S, RUN_S, RunningLab, alive, get_with_retries, supervisor
from tests.prerequisites import require_zookeeper

SMALL = ("--workers", "3", "--port", "0")
ONE_SERVER = ("--servers", "1")
# These save the start of a worker or two, where the number of workers is not the point.
TWO, ONE = ((*SMALL, "--workers", count) for count in "21")
CLASS_URL = "https://class.example.org"


@pytest.fixture(scope="module")
def cluster():
    """Start one `lab up` that the tests share. It restarts workers that are killed."""
    require_zookeeper()
    with supervisor() as opened:
        running = RunningLab(
            opened.start("up", *SMALL, *ONE_SERVER, "--restart", "--json", CLASS_URL=CLASS_URL)
        )
        yield running
        assert running.end() == 0


@pytest.fixture(scope="module")
def external_zookeeper():
    """Yield the address of a ZooKeeper server that outlives each `lab up` that uses it."""
    with laboratory(1) as started:
        yield started.hosts


def test_json_announcement_is_complete_and_correct(cluster):
    found = cluster.announced
    assert set(found) == {"zk_hosts", "control", "url", "servers", "workers", "shared_dir"}
    assert [set(server) for server in found["servers"]] == [{"index", "pid", "container", "hosts"}]
    assert all(set(worker) == {"pod", "pid", "url", "backup_dir", "log"} for worker in found["workers"])
    assert found["zk_hosts"] == found["servers"][0]["hosts"]
    assert Path(found["control"]).is_socket()
    assert Path(found["shared_dir"]).is_dir()
    assert [worker["pod"] for worker in found["workers"]] == ["worker-1", "worker-2", "worker-3"]
    for worker in found["workers"]:
        assert Path(worker["log"]).is_file()
        assert Path(worker["backup_dir"]).is_dir()


def test_the_web_ui_has_a_qr_code_for_the_users_class_url(cluster):
    cluster.wait_whole()
    assert httpx.get(f"{cluster.url}/vote/code.svg", timeout=RUN_S, trust_env=False).status_code == 200


@pytest.mark.linux("/proc")
def test_worker_gets_its_settings_but_not_the_control_socket(cluster):
    cluster.wait_whole()
    worker = cluster.announced["workers"][1]
    environ = Path(f"/proc/{cluster.pid_of('worker-2')}/environ").read_text(encoding="utf-8").split("\0")
    assert cluster.who(worker["url"])["pod"] == "worker-2"
    expected = {
        "ZK_HOSTS": cluster.announced["zk_hosts"],
        "POD_NAME": "worker-2",
        "BIND": "127.0.0.1",
        "PORT": worker["url"].rpartition(":")[2],
        "SHARED_DIR": cluster.announced["shared_dir"],
        "BACKUP_DIR": worker["backup_dir"],
        "MIN_NODES": "3",
    }
    assert {f"{name}={value}" for name, value in expected.items()} <= {*environ}
    assert not any(variable.startswith("LAB_CONTROL=") for variable in environ)


@pytest.mark.slow
def test_url_follows_the_master_after_a_failover(cluster):
    cluster.wait_whole()
    master = cluster.master()
    assert all(cluster.who()["pod"] == master for _ in range(20))
    os.kill(cluster.pid_of(master), signal.SIGKILL)
    found = cluster.master()
    assert found != master
    cluster.until_said(f"{found} is now the master (pid {cluster.pid_of(found)})")


@pytest.mark.slow
def test_killed_worker_restarts_with_the_same_name_and_port(cluster):
    cluster.wait_whole()
    before = cluster.pid_of("worker-3")
    os.kill(before, signal.SIGKILL)
    cluster.until_said(f"worker-3 (pid {before}) was killed by SIGKILL")
    cluster.until_said("worker-3 was restarted")
    assert cluster.who(cluster.announced["workers"][2]["url"])["pod"] == "worker-3"
    assert cluster.pid_of("worker-3") != before


@pytest.mark.slow
def test_second_lab_exits_with_status_3_and_leaves_the_first_alone(lab, cluster):
    cluster.wait_whole()
    master = cluster.master()
    status, output, errors = lab.run("up", *SMALL, ZK_HOSTS=cluster.announced["zk_hosts"])
    assert (status, output) == (3, "")
    lines = errors.splitlines()[1:]
    assert len(lines) == 1
    assert re.search("worker-1, worker-2, worker-3.*unset ZK_HOSTS", lines[0])
    assert cluster.master() == master


@pytest.mark.slow
def test_clients_of_a_stopped_master_are_cut_off_and_find_the_next_one(cluster):
    cluster.wait_whole()
    stopped = cluster.master()
    port, pid = int(cluster.url.rpartition(":")[2]), cluster.pid_of(stopped)
    with ExitStack() as stack:
        client = stack.enter_context(socket.create_connection(("127.0.0.1", port), timeout=NEW_MASTER_S))
        os.kill(pid, signal.SIGSTOP)
        stack.callback(os.kill, pid, signal.SIGKILL)  # it comes back as a new one
        client.sendall(b"GET /readyz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
        # The connection is reset if it reached the stopped master. Otherwise the next master answers.
        with suppress(ConnectionResetError):
            response = b"".join(iter(lambda: client.recv(1 << 16), b""))
            assert json.loads(response.partition(b"\r\n\r\n")[2])["pod"] != stopped
        assert cluster.master() != stopped


@pytest.mark.slow
@pytest.mark.parametrize("signum", [signal.SIGINT, signal.SIGTERM])
def test_signal_stops_everything_and_leaves_nothing_behind(lab, signum):
    running = RunningLab(lab.start("up", *TWO, "--json"))
    assert all(alive(pid) for pid in running.pids)
    assert running.end(signum) == 0
    assert not any(alive(pid) for pid in running.pids)
    assert lab.leftovers() == []
    assert not any("Traceback" in line for line in running.said)


@pytest.mark.slow
def test_interrupt_during_worker_startup_leaves_nothing_behind(lab, external_zookeeper):
    process = lab.start("up", *SMALL, ZK_HOSTS=external_zookeeper)
    until(lambda: bool(list(lab.directory.glob("*/worker-3.log"))), lab.leftovers)
    for _ in range(3):  # an impatient user
        process.send_signal(signal.SIGINT)
    output, errors = process.communicate(timeout=RUN_S)
    assert process.returncode == 130
    assert output == ""
    assert "Traceback" not in errors
    assert lab.leftovers() == []


@pytest.mark.slow
def test_workers_die_with_a_killed_lab_and_a_new_lab_starts(lab, external_zookeeper):
    running = RunningLab(lab.start("up", *TWO, "--json", ZK_HOSTS=external_zookeeper))
    assert (running.announced["servers"], running.announced["control"]) == ([], None)
    running.end(signal.SIGKILL)
    until(lambda: not any(alive(pid) for pid in running.pids), lambda: running.pids)
    until(lambda: lab.leftovers() == [], lab.leftovers)
    again = RunningLab(lab.start("up", *ONE, "--json", ZK_HOSTS=external_zookeeper))
    assert get_with_retries(f"{again.url}/readyz").status_code == 200
    assert again.end() == 0


@pytest.mark.slow
def test_one_of_two_simultaneous_labs_exits(lab, external_zookeeper):
    both = [lab.start("up", *TWO, ZK_HOSTS=external_zookeeper) for _ in range(2)]
    until(
        lambda: any(process.poll() == 3 and "unset ZK_HOSTS" in process.stderr.read() for process in both),
        lab.leftovers,
    )


@pytest.mark.slow
def test_dead_worker_stays_down_without_restart(lab, external_zookeeper):
    running = RunningLab(lab.start("up", *TWO, "--json", ZK_HOSTS=external_zookeeper))
    os.kill(running.pids[0], signal.SIGKILL)
    running.until_said(f"worker-1 (pid {running.pids[0]}) was killed by SIGKILL")
    time.sleep(workers.RESTART_AFTER_S + 0.5)
    assert running.end() == 0
    assert sum(line.startswith("lab: worker-1 (pid") for line in running.said) == 1
    assert not any("was restarted" in line for line in running.said)


@pytest.mark.slow
def test_taken_port_is_skipped_and_reported(lab, external_zookeeper):
    with socket.create_server(("127.0.0.1", free_ports(1)[0])) as taken:
        wanted = taken.getsockname()[1]
        running = RunningLab(
            lab.start("up", "--workers", "1", "--port", str(wanted), "--json", ZK_HOSTS=external_zookeeper)
        )
        port = int(running.url.rpartition(":")[2])
        assert port > wanted
        assert f"port {wanted}" in running.until_said(f"port {port}")
        assert running.master() == "worker-1"  # alone, and without a backup
        assert running.end() == 0


@pytest.mark.slow
def test_plain_output_shows_the_url_and_how_to_kill_the_master(lab, external_zookeeper):
    (port,) = free_ports(1)
    process = lab.start("up", *SMALL, "--port", str(port), ZK_HOSTS=external_zookeeper)
    lines = []
    for line in process.stdout:
        lines.append(line)
        if "Ctrl-C" in line:
            break
    text = "".join(lines)
    url = f"http://127.0.0.1:{port}"
    (pid,) = re.findall(r"pid (\d+) .* master$", text, re.M)
    process.send_signal(signal.SIGINT)
    assert process.wait(RUN_S) == 0
    assert f"curl -F image=@picture.png {url}/upload" in text
    assert f"kill -9 {pid}" in text
    assert len(lines) <= 10
    assert max(len(line) for line in lines) <= 81


FAILS = r"worker-\d \(pid \d+\) .*status 2.*SESSION_TIMEOUT_S.*never"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "restarts", "why"),
    [(SMALL, 0, FAILS), ((*ONE, "--restart"), 5, ".*after 5 restarts in 60 s")],
)
def test_worker_startup_failure_is_reported_with_status_3(lab, external_zookeeper, options, restarts, why):
    status, output, errors = lab.run("up", *options, ZK_HOSTS=external_zookeeper, SESSION_TIMEOUT_S="never")
    assert (status, output) == (3, "")
    assert re.match(f"lab: .*{why}", errors.splitlines()[-1])
    assert errors.count("was restarted") == restarts
    assert errors.count("\n") == 2 + 2 * restarts  # the first line names the ZooKeeper
    assert lab.leftovers() == []


def test_a_worker_that_is_never_ready_is_named(monkeypatch):
    monkeypatch.setattr(up, "READY_S", 0.1)
    worker = Mock(unready=lambda: "worker-1 answers 503", log_tail=lambda: "empty")
    workers = Mock(all=[worker], poll=list)
    with pytest.raises(WorkersError, match=r"0\.1 s: worker-1 answers 503.*empty"):
        up.LocalCluster(None, None, None, Mock(), workers, None, []).wait_ready(Interrupts())


@pytest.mark.slow
def test_unreachable_zookeeper_is_reported_with_status_3(lab):
    with nobody_listens() as nobody:  # it gives up by itself, long before RUN_S
        status, _, errors = lab.run("up", *SMALL, ZK_HOSTS=f"127.0.0.1:{nobody}")
    assert status == 3
    assert f"127.0.0.1:{nobody}" in errors.splitlines()[-1]
    assert lab.leftovers() == []


DEAF = (
    "import signal, time; signal.signal(signal.SIGTERM, signal.SIG_IGN); print(1, flush=True); time.sleep(60)"
)


@pytest.mark.slow
def test_worker_that_ignores_sigterm_is_killed(monkeypatch):
    monkeypatch.setattr(workers, "EXIT_TIMEOUT_S", 0.3)
    messages = []
    with GuardedDirectory() as directory:
        group = Workers(2, "nowhere:1", directory, messages.append, command=(sys.executable, "-c", DEAF))
        with group:
            pids = [worker.pid for worker in group.all]
            until(lambda: all(w.log.read_text() for w in group.all), lambda: messages)
        assert not any(alive(pid) for pid in pids if pid is not None)
    assert messages == []


@pytest.mark.parametrize(("count", "needed"), [(1, "1"), (2, "3"), (3, "3"), (5, "5"), (9, "5")])
def test_min_nodes_is_chosen_from_the_number_of_workers(monkeypatch, count, needed):
    """A single worker has no backup, so it accepts no uploads."""
    monkeypatch.delenv("MIN_NODES", raising=False)
    with GuardedDirectory() as directory:
        (first, *_) = Workers(count, "nowhere:1", directory, print).all
        assert first._environment["MIN_NODES"] == needed


@pytest.mark.slow
@pytest.mark.linux("/proc")
def test_a_larger_lab_needs_only_three_workers_for_an_upload():
    require_zookeeper()
    with supervisor() as opened:
        running = RunningLab(opened.start("up", *SMALL, *ONE_SERVER, "--workers", "4", "--json"))
        environ = Path(f"/proc/{running.announced['workers'][0]['pid']}/environ").read_bytes()
        running.end()
    assert b"MIN_NODES=3" in environ.split(b"\0")


@pytest.mark.slow
@pytest.mark.linux("/proc")
def test_a_shared_lab_keeps_the_users_class_url(lab, external_zookeeper):
    """That address may be a tunnel to the port for the class."""
    process = lab.start("up", *ONE, "--share", "--json", ZK_HOSTS=external_zookeeper, CLASS_URL=CLASS_URL)
    running = RunningLab(process)
    environ = Path(f"/proc/{running.pids[0]}/environ").read_text(encoding="utf-8").split("\0")
    running.end()
    assert f"CLASS_URL={CLASS_URL}" in environ


def test_missing_worker_command_is_an_error():
    with GuardedDirectory() as directory:
        group = Workers(2, "nowhere:1", directory, print, command=("/nowhere/python",))
        with pytest.raises(workers.WorkersError, match="/nowhere/python: No such file"), group:
            pass
