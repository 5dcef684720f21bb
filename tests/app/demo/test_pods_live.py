"""These tests check that `app.demo easy --live KEY=VALUE` publishes to the live workers only."""

import signal

import pytest

from app.zookeeper import client as zk, paths
from lab.master_proxy import Forwarder
from tests.app.demo.playing import RunningDemo, assert_one_line, run_demo
from tests.app.demo.test_interruption import catches_ctrl_c
from tests.app.demo.test_options import KEYS, single_json_object
from tests.conftest import until, visit

pytestmark = [pytest.mark.slow, pytest.mark.linux("/proc")]

USAGE, IN_DOUBT = 2, 4


def live_config(hosts):
    """Return the live configuration and its version, or None if there is none."""
    with visit(hosts) as client:
        found = zk.get(client, paths.CONFIG, zk.Deadline(20))
        return (found[0], found[1].version) if found else None


def test_every_live_worker_confirms_the_published_value(pods):
    played = run_demo("easy", "--live", "chunk_size=2048", "--no-color", zookeeper=pods.zookeeper)
    assert played.verdict.startswith("VERDICT held: all 5 running workers have applied chunk_size=2048"), str(
        played
    )
    assert played.status == 0
    assert (played.stderr, played.left) == ("", [])
    for name in pods.names:
        assert sum(line.split()[:1] == [name] and line.endswith(" ms") for line in played.lines) == 1
    found = live_config(pods.hosts)
    assert b'"chunk_size":2048' in found[0]


def test_json_is_one_object_with_each_workers_lag(pods):
    played = run_demo("easy", "--json", "--live", "chunk_size=1024", zookeeper=pods.zookeeper)
    report = single_json_object(played.stdout)
    assert played.status == 0, str(played)
    assert set(report) == {*KEYS, "lags_ms"}
    assert report["verdict"] == "held"
    assert report["participants"] == pods.names
    assert set(report["lags_ms"]) == set(pods.names)
    assert all(0 < lag_ms < 10_000 for lag_ms in report["lags_ms"].values())


@pytest.mark.parametrize("setting", ["chunk_size=0", "chunk_size=many", "chunk_size=1.5", "chunk_size="])
def test_an_invalid_value_is_refused_in_one_line_and_nothing_is_written(setting, pods):
    before = live_config(pods.hosts)
    played = run_demo("easy", "--live", setting, zookeeper=pods.zookeeper)
    assert played.status == USAGE, str(played)
    assert played.stdout == ""
    assert_one_line(played.stderr, "tour easy: --live: ", "chunk_size")
    assert live_config(pods.hosts) == before


def test_without_a_live_worker_nothing_is_written(single_server):
    before = live_config(single_server.hosts)
    played = run_demo("easy", "--live", "chunk_size=2048", zookeeper=single_server.zookeeper)
    assert played.status == USAGE, str(played)
    assert_one_line(played.stderr, "no worker", "nothing was written")
    assert live_config(single_server.hosts) == before


def test_a_paused_worker_is_named_and_the_verdict_is_in_doubt(pods):
    worker = pods.workers.named("worker-5")
    with Forwarder(0) as forwarder:
        servers = {"ZK_HOSTS": f"127.0.0.1:{forwarder.port}"}
        with RunningDemo("easy", "--live", "chunk_size=4096", zookeeper=servers) as playing:
            # Block ZooKeeper until the demo has started: a paused worker's session expires within seconds.
            until(lambda: catches_ctrl_c(playing.process.pid), lambda: "it has not started")
            worker.send(signal.SIGSTOP)
            try:
                forwarder.point_to(int(pods.hosts.rpartition(":")[2]))
                played = playing.finish(60)
            finally:
                worker.send(signal.SIGCONT)
    assert played.status == IN_DOUBT, str(played)
    assert played.verdict.startswith("VERDICT in doubt: worker-5 did not confirm"), str(played)
    assert "worker-5  not yet" in played.stdout
