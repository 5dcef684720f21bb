"""These tests inject faults into a ZooKeeper server and check the ensemble's reaction, on both backends."""

import random
import socket
from contextlib import contextmanager

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

from app.harness.server_control import ServerControl, ServerControlError
from lab.cleanup_guard import GuardedDirectory
from lab.real_servers.backends import control_socket
from lab.real_servers.ensemble import EnsembleError, free_ports
from tests.conftest import until

pytestmark = pytest.mark.slow

NONSENSE = (b"what?", b"[]", b'{"do": "explode", "server": 1}', b'{"do": "kill", "server": "x"}')


def modes(ensemble):
    return [server.mode() for server in ensemble.servers]


def leader_of(ensemble):
    """Return the leader. Retry, because a busy server may not answer within a second."""
    return until(ensemble.leader, lambda: modes(ensemble))


def a_follower(ensemble):
    return until(
        lambda: next((server for server in ensemble.servers if server.mode() == "follower"), None),
        lambda: modes(ensemble),
    )


def wait_for_mode(server, *wanted):
    until(lambda: server.mode() in wanted, server.answer)


def wait_for_modes(ensemble, *wanted):
    until(lambda: sorted(map(str, modes(ensemble))) == list(wanted), lambda: modes(ensemble))


@contextmanager
def client_of(hosts):
    client = KazooClient(hosts=hosts, timeout=4.0)
    client.start(timeout=60)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def test_free_ports_never_returns_a_port_twice(monkeypatch):
    monkeypatch.setattr(random, "sample", lambda ports, count: ports[:count])

    assert not set(free_ports(5)) & set(free_ports(5))


def test_killed_leader_is_replaced_and_rejoins_as_a_follower(ensemble):
    killed = leader_of(ensemble)
    killed.kill()
    killed.kill()
    assert killed.mode() is None
    assert killed.pid is None
    until(lambda: ensemble.leader() not in (None, killed), lambda: modes(ensemble))
    killed.restart()
    killed.restart()
    wait_for_mode(killed, "follower")


def test_a_paused_server_is_silent_until_it_is_resumed(ensemble):
    paused = a_follower(ensemble)
    paused.pause()
    paused.pause()
    until(lambda: paused.mode() is None, paused.answer)
    paused.resume()
    paused.resume()
    wait_for_mode(paused, "follower")


def test_paused_server_can_be_killed_or_stopped(ensemble):
    first, second, _ = ensemble.servers
    first.pause()
    first.kill()
    assert first.mode() is None
    first.restart()
    second.pause()
    second.stop()
    assert second.pid is None


def test_partitioned_follower_stops_serving_but_stays_reachable(ensemble):
    cut = a_follower(ensemble)
    host, _, port = cut.hosts.rpartition(":")
    with socket.create_connection((host, int(port)), 5):
        cut.partition()
        cut.partition()
        until(lambda: "not currently serving" in cut.answer().said, cut.answer)  # it does answer
        wait_for_modes(ensemble, "None", "follower", "leader")
        cut.heal()
        wait_for_mode(cut, "follower")


def test_partitioned_follower_serves_stale_reads_at_first(ensemble):
    cut = a_follower(ensemble)
    with client_of(cut.hosts) as behind, client_of(leader_of(ensemble).hosts) as ahead:
        ahead.ensure_path("/stale")

        def answered():
            wait_for_mode(cut, "follower")
            ahead.set("/stale", b"old")
            behind.retry(behind.sync, "/stale")
            cut.partition()
            ahead.set("/stale", b"new")
            try:
                assert behind.get_async("/stale").get(timeout=3)[0] == b"old"
            except KazooException, behind.handler.timeout_exception:
                return False  # on a slow machine the follower notices the partition first
            finally:
                cut.heal()
            return True

        until(answered, cut.answer)


def test_partitioned_leader_steps_down_and_is_replaced(ensemble):
    cut = leader_of(ensemble)
    others = [server for server in ensemble.servers if server is not cut]
    cut.partition()
    until(lambda: any(server.mode() == "leader" for server in others), lambda: modes(ensemble))
    wait_for_mode(cut, None)
    with client_of(",".join(server.hosts for server in others)) as client:
        client.ensure_path("/written/without/the/old/leader")
    cut.heal()
    wait_for_mode(cut, "follower")
    with client_of(cut.hosts) as client:
        client.sync("/")
        assert client.exists("/written/without/the/old/leader")


def test_restart_does_not_heal_a_partition(ensemble):
    cut = a_follower(ensemble)
    cut.partition()
    cut.kill()
    cut.restart()
    until(lambda: "not currently serving" in cut.answer().said, cut.answer)
    cut.heal()
    wait_for_mode(cut, "follower")


def test_servers_that_are_stopped_or_killed_keep_their_data(ensemble):
    path = "/kept"
    with client_of(ensemble.hosts) as client:
        client.ensure_path(path)
        client.set(path, b"still here")
    first, second, third = ensemble.servers
    first.stop()
    first.stop()
    second.stop()
    third.kill()
    assert modes(ensemble) == [None, None, None]
    ensemble.heal_all()
    with client_of(ensemble.hosts) as client:
        assert client.get(path)[0] == b"still here"


def test_mend_heals_all_faults_at_once(ensemble):
    first, second, third = ensemble.servers
    first.partition()
    second.kill()
    third.pause()
    ensemble.heal_all()
    wait_for_modes(ensemble, "follower", "follower", "leader")


def test_readiness_timeout_reports_the_state_of_each_server(ensemble):
    ensemble.servers[1].kill()
    with pytest.raises(EnsembleError, match=r"server 1 \(.+; server 2 .+refused.+Server 2 has exited"):
        ensemble.wait_ready(deadline_s=5)


@pytest.fixture
def socket_path():
    """Yield a path for a Unix socket. On macOS, a path in ``tmp_path`` would be too long."""
    with GuardedDirectory() as directory:
        yield directory.path / "c.sock"


def test_faults_can_be_injected_through_the_control_socket(ensemble, socket_path):
    with control_socket(ensemble, socket_path):
        servers = ServerControl.from_environment({"LAB_CONTROL": str(socket_path)})
        assert [status.hosts for status in servers.status()] == ensemble.hosts.split(",")
        leader = leader_of(ensemble).index
        until(lambda: servers.leader() == leader, servers.status)
        for order, undo in ((servers.pause, servers.resume), (servers.partition, servers.heal)):
            order(leader)
            undo(leader)
        servers.stop(leader)
        servers.restart(leader)
        servers.kill(leader)
        assert servers.status()[leader - 1].mode is None
        servers.heal_all()
        until(lambda: all(status.mode and status.pid for status in servers.status()), servers.status)
        assert servers.log(leader).strip(), "it has lost and found its peers"
        with pytest.raises(ServerControlError, match=r"server 9\b.* 1 to 3"):
            servers.kill(9)
    with pytest.raises(ServerControlError, match="does not respond"):
        servers.status()


def test_malformed_control_request_gets_a_one_line_error(ensemble, socket_path):
    with control_socket(ensemble, socket_path), socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(60)
        connection.connect(str(socket_path))
        with connection.makefile("rwb") as lines:
            for nonsense in NONSENSE:
                lines.write(nonsense + b"\n")
                lines.flush()
                assert b'"ok": false' in lines.readline()
