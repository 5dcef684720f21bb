"""These tests check that an interrupted run cleans up, and that a later run cleans up after a killed one."""

import signal
import time
from contextlib import closing
from pathlib import Path

import pytest

from app.demo.client_processes import ClientProcess, RegisterWorkload
from app.errors import InDoubt
from app.harness import run_root as run_of_a_demo
from app.zookeeper import client as zk, paths
from tests.app.demo.playing import ONLY_THE_LOAD, RunningDemo, demo_root_znodes
from tests.conftest import until, visit

pytestmark = pytest.mark.slow

INTERRUPTED = 130
# This workload is too long to finish during a test.
ENDLESS = ("--operations", "100000")


@pytest.mark.parametrize(
    ("demo", "number", "where"),
    [
        ("easy", signal.SIGINT, "Act 3"),
        ("medium", signal.SIGTERM, "; faults: "),  # into its load
        ("hard", signal.SIGINT, "; faults: "),
    ],
)
def test_a_signal_ends_a_run_and_leaves_nothing(demo, number, where, single_server):
    acts = ("--protocol", "full") if where.startswith("Act") else ONLY_THE_LOAD[demo]
    with RunningDemo(demo, *acts, *ENDLESS, zookeeper=single_server.zookeeper) as playing:
        playing.wait_for(where)
        time.sleep(1.0)
        (root,) = demo_root_znodes(single_server.hosts)
        assert root.startswith(f"{demo}-")
        playing.send(number)
        assert_interrupted(playing.finish())
    assert demo_root_znodes(single_server.hosts) == set()


def test_ctrl_c_while_waiting_for_enter_leaves_nothing(single_server):
    with RunningDemo("easy", "--step", zookeeper=single_server.zookeeper, talkative=True) as playing:
        playing.wait_for("[Enter]")
        (root,) = demo_root_znodes(single_server.hosts)
        assert root.startswith("easy-")
        playing.send(signal.SIGINT)
        assert_interrupted(playing.finish())
    assert demo_root_znodes(single_server.hosts) == set()


def test_a_second_ctrl_c_also_leaves_nothing(single_server):
    with RunningDemo("hard", *ONLY_THE_LOAD["hard"], *ENDLESS, zookeeper=single_server.zookeeper) as playing:
        playing.wait_for_the_load()
        playing.send(signal.SIGINT)
        time.sleep(0.2)  # two simultaneous signals would be merged
        playing.send(signal.SIGINT)
        played = playing.finish()
    assert_interrupted(played)
    assert demo_root_znodes(single_server.hosts) == set()


@pytest.mark.linux("/proc")
def test_ctrl_c_before_zookeeper_has_answered_ends_at_once():
    with RunningDemo("easy", zookeeper={"ZK_HOSTS": "127.0.0.1:1"}) as playing:
        until(lambda: catches_ctrl_c(playing.process.pid), lambda: "no handler of its own")
        playing.send(signal.SIGINT)
        assert_interrupted(playing.finish())


def test_a_killed_runs_root_is_swept_once_it_is_ownerless_and_old(single_server, monkeypatch):
    mine = f"{paths.DEMOS}/later"
    monkeypatch.setattr(run_of_a_demo, "ORPHANED_AFTER_S", 0.0)
    with RunningDemo("hard", *ONLY_THE_LOAD["hard"], *ENDLESS, zookeeper=single_server.zookeeper) as playing:
        playing.wait_for_the_load()
        (root,) = (f"{paths.DEMOS}/{name}" for name in demo_root_znodes(single_server.hosts))
        with visit(single_server.hosts) as client:
            zk.ensure(client, (mine,), zk.Deadline(20))
            assert run_of_a_demo.remove_orphaned_roots(client, mine) == []  # it has an owner
        playing.kill()
        playing.process.wait()
        until(lambda: not leftover_processes(playing), lambda: leftover_processes(playing))

    with visit(single_server.hosts) as client:
        until(lambda: zk.get(client, root + paths.OWNER, zk.Deadline(20)) is None, lambda: "its owner")
        monkeypatch.setattr(run_of_a_demo, "ORPHANED_AFTER_S", 3600.0)
        assert (
            run_of_a_demo.remove_orphaned_roots(client, mine) == []
        )  # it may yet come back with a new session
        monkeypatch.setattr(run_of_a_demo, "ORPHANED_AFTER_S", 0.0)
        zk.wait(client.set_async(mine, b"a heartbeat"), zk.Deadline(20))
        assert run_of_a_demo.remove_orphaned_roots(client, mine) == [root]
        run_of_a_demo.remove_tree(client, mine, zk.Deadline(20))
    assert demo_root_znodes(single_server.hosts) == set()


def assert_interrupted(played):
    assert played.status == INTERRUPTED, str(played)
    assert "VERDICT" not in played.stdout
    assert "Traceback" not in played.stdout + played.stderr, str(played)
    assert played.left == []


def leftover_processes(playing):
    return [line for line in playing.left() if not line.startswith(playing.mark)]


def catches_ctrl_c(pid):
    """Return whether the process has installed its signal handlers, judging by SIGTERM in /proc."""
    status = Path(f"/proc/{pid}/status")
    for line in status.read_text().splitlines():
        if line.startswith("SigCgt:"):
            return bool(int(line.split()[1], 16) & 1 << (signal.SIGTERM - 1))
    return False


def test_clients_report_an_unreachable_server_in_one_line(capfd):
    load = RegisterWorkload(
        links=["127.0.0.1:1"], chroot="/x", object_id="o", key="k", protocol="full", quorum=(1, 1, 1),
        operations=1, clients=1, seed=1, session_timeout_s=2,
    )  # fmt: skip
    with closing(ClientProcess(load)) as clients, pytest.raises(InDoubt):
        clients.history(zk.Deadline(100))
    stderr = capfd.readouterr().err
    assert stderr.startswith("a client process failed: ZooKeeper at 127.0.0.1:1 ")
    assert stderr.count("\n") == 1
