"""These tests check the port that forwards to the master and the relays between ZooKeeper servers.

Plain TCP servers stand in for the workers and for ZooKeeper.
"""

import gc
import os
import socket
import socketserver
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager

import pytest

from lab import tcp_proxy
from lab.master_proxy import PORTS_TRIED, Forwarder
from lab.real_servers.ensemble import free_ports
from lab.real_servers.peer_proxies import PeerProxies
from lab.tcp_proxy import GREETING
from tests.conftest import descriptors, nobody_listens, until

PATIENCE_S = 60.0  # a long timeout does not slow down a passing test


class Echo(socketserver.BaseRequestHandler):
    """A handler that sends its name and then echoes its input until the client closes."""

    name = b""

    def handle(self):
        self.request.sendall(self.name)
        try:
            while data := self.request.recv(1 << 20):
                self.request.sendall(data)
        except OSError:
            return  # the caller is gone


class EchoServer(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 256


@contextmanager
def echo_worker(name, port=0):
    """Run an echo server that first sends its name, and yield its port."""
    handler = type("Named", (Echo,), {"name": name.encode()})
    with EchoServer(("127.0.0.1", port), handler) as server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
        thread.start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()
            thread.join(5)


@contextmanager
def unresponsive_worker():
    """Yield a port that accepts connections but never answers, like that of a stopped process."""
    with socket.create_server(("127.0.0.1", 0), backlog=64) as listener:
        yield listener.getsockname()[1]


@pytest.fixture
def forwarder():
    with Forwarder(0) as opened:
        yield opened


def connect_to(forwarder):
    return socket.create_connection(("127.0.0.1", forwarder.port), timeout=PATIENCE_S)


def connect_and_read(forwarder, length=1):
    """Connect and return the first bytes received."""
    with connect_to(forwarder) as client:
        return client.recv(length)


def read_until_closed(client):
    """Read from the socket until the peer closes it."""
    pieces = []
    while piece := client.recv(1 << 20):
        pieces.append(piece)
    return b"".join(pieces)


def target_ports(forwarder):
    """Return the target port of each open connection."""
    return [connection.target_port for connection in list(forwarder._proxy.connections.values())]


def wait_for_no_connections(forwarder):
    """Wait until the forwarder has no open connection."""
    until(lambda: not target_ports(forwarder), lambda: target_ports(forwarder))


def test_all_bytes_arrive_in_both_directions_after_a_half_close(forwarder):
    payload = os.urandom(1 << 20) * 20
    with echo_worker("a") as a, connect_to(forwarder) as client:
        forwarder.point_to(a)
        with ThreadPoolExecutor(1) as pool:
            answer = pool.submit(read_until_closed, client)
            client.sendall(payload)
            client.shutdown(socket.SHUT_WR)  # and the echo still comes back
            assert answer.result(PATIENCE_S) == b"a" + payload
    wait_for_no_connections(forwarder)


def test_master_change_resets_old_connections_after_the_grace_period(forwarder):
    with unresponsive_worker() as a, echo_worker("b") as b, connect_to(forwarder) as client:
        forwarder.point_to(a)
        until(lambda: target_ports(forwarder) == [a], lambda: target_ports(forwarder))
        changed = time.monotonic()
        forwarder.point_to(b)
        with pytest.raises(ConnectionResetError):
            client.recv(1)
        assert 0.9 <= time.monotonic() - changed < 20
        assert connect_and_read(forwarder) == b"b"
    wait_for_no_connections(forwarder)


def test_a_connection_stays_while_its_master_leads(forwarder):
    with echo_worker("a") as a, connect_to(forwarder) as client:
        forwarder.point_to(a)
        assert client.recv(1) == b"a"
        forwarder.point_to(None)  # the master is unknown ...
        forwarder.point_to(a)  # ... and it is the same as before
        time.sleep(tcp_proxy.GRACE_S + 0.3)
        client.sendall(b"still here")
        assert client.recv(100) == b"still here"


def test_connection_to_a_dead_master_goes_to_the_next_master(forwarder):
    with nobody_listens() as dead, echo_worker("b") as b:
        forwarder.point_to(dead)
        timer = threading.Timer(0.5, forwarder.point_to, [b])
        timer.start()
        assert connect_and_read(forwarder) == b"b"
        timer.join()


def test_connection_waits_for_a_master_that_listens_late(forwarder):
    (port,) = free_ports(1)
    forwarder.point_to(port)
    with ThreadPoolExecutor(1) as pool, ExitStack() as stack:
        answer = pool.submit(connect_and_read, forwarder)
        time.sleep(0.4)
        stack.enter_context(echo_worker("a", port))
        assert answer.result(PATIENCE_S) == b"a"


def test_connection_is_closed_if_no_master_appears(monkeypatch):
    monkeypatch.setattr("lab.master_proxy.WAIT_FOR_MASTER_S", 1.0)
    with Forwarder(0) as forwarder:
        began = time.monotonic()
        assert connect_and_read(forwarder) == b""
        assert 0.9 <= time.monotonic() - began < 21
        wait_for_no_connections(forwarder)


def test_a_reset_by_one_side_reaches_the_other(forwarder):
    with socket.create_server(("127.0.0.1", 0)) as listener, connect_to(forwarder) as client:
        forwarder.point_to(listener.getsockname()[1])
        master, _ = listener.accept()
        master.sendall(b"a")
        assert client.recv(1) == b"a"
        master.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, tcp_proxy.RESET)
        master.close()
        with pytest.raises(ConnectionResetError):
            client.recv(1)
    wait_for_no_connections(forwarder)


def test_idle_half_closed_connection_is_dropped(forwarder, monkeypatch):
    monkeypatch.setattr(tcp_proxy, "SILENCE_S", 0.3)
    with socket.create_server(("127.0.0.1", 0)) as listener, connect_to(forwarder) as client:
        forwarder.point_to(listener.getsockname()[1])
        master, _ = listener.accept()
        master.close()
        assert client.recv(1) == b""  # the master has hung up; the client doesn't
        wait_for_no_connections(forwarder)


LOOPBACKS = [(socket.AF_INET, "127.0.0.1"), (socket.AF_INET6, "::1")]


@pytest.mark.parametrize(("family", "address"), LOOPBACKS)
def test_port_taken_on_either_loopback_is_skipped(family, address):
    try:
        taken = socket.create_server((address, 0), family=family)
    except OSError as exc:
        pytest.skip(f"no {address} here: {exc}")
    with taken, echo_worker("a") as a:
        wanted = taken.getsockname()[1]
        with Forwarder(wanted) as opened:
            assert wanted < opened.port <= wanted + PORTS_TRIED
            opened.point_to(a)
            with socket.create_connection((address, opened.port), timeout=PATIENCE_S) as client:
                assert client.recv(1) == b"a"


def test_no_free_port_raises_and_leaves_no_thread(monkeypatch):
    monkeypatch.setattr("lab.master_proxy.PORTS_TRIED", 0)
    before = threading.active_count()
    with (
        socket.create_server(("127.0.0.1", 0)) as taken,
        pytest.raises(OSError, match="in use"),
        Forwarder(taken.getsockname()[1]),
    ):
        pass
    until(lambda: threading.active_count() <= before, threading.enumerate)


@pytest.mark.slow
def test_thousands_of_connections_leave_no_thread_and_no_socket(forwarder):
    def short(number):
        with connect_to(forwarder) as client:
            if number % 3 == 0:
                client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, tcp_proxy.RESET)
            if number % 3 != 1:  # else it hangs up without having listened
                assert client.recv(1) == b"a"

    with echo_worker("a") as a:
        forwarder.point_to(a)
        threads, files = threading.active_count(), descriptors()
        with ThreadPoolExecutor(8) as pool:
            assert len(list(pool.map(short, range(2_000)))) == 2_000
        wait_for_no_connections(forwarder)
        until(lambda: threading.active_count() <= threads, threading.enumerate)
        until(lambda: descriptors() <= files, descriptors)


def test_closing_the_forwarder_resets_open_connections():
    threads, files = threading.active_count(), descriptors()
    with unresponsive_worker() as a, ExitStack() as clients:
        with Forwarder(0) as opened:
            opened.point_to(a)
            calls = [clients.enter_context(connect_to(opened)) for _ in range(20)]
            until(lambda: len(target_ports(opened)) == 20, lambda: target_ports(opened))
        for client in calls:
            with pytest.raises(ConnectionResetError):
                client.recv(1)
    until(lambda: threading.active_count() <= threads, threading.enumerate)
    until(lambda: descriptors() <= files, descriptors)


def test_closing_the_forwarder_closes_sockets_being_accepted():
    """A socket that nobody has closed warns when it is collected, and here a warning is an error."""
    for _ in range(100):
        with ExitStack() as clients, Forwarder(0) as opened:
            for _ in range(5):
                clients.enter_context(connect_to(opened))
    gc.collect()


@pytest.fixture
def peer_proxies():
    with closing(PeerProxies()) as opened:
        yield opened


def test_a_cut_route_carries_nothing_and_delivers_after_healing(peer_proxies):
    with echo_worker("b") as b:
        route = peer_proxies.between(1, 2, b)
        with socket.create_connection(("127.0.0.1", route.port), timeout=PATIENCE_S) as client:
            assert client.recv(1) == b"b"
            peer_proxies.cut(2)
            client.sendall(b"late")
            with socket.create_connection(("127.0.0.1", route.port), timeout=PATIENCE_S) as another:
                for end in (client, another):
                    end.settimeout(0.3)
                    with pytest.raises(TimeoutError):
                        end.recv(1)
                peer_proxies.heal(2)
                client.settimeout(PATIENCE_S)
                another.settimeout(PATIENCE_S)
                assert client.recv(4) == b"late"
                assert another.recv(1) == b"", "it never came to be: the caller tries again"


def test_relay_rewrites_the_greeting_to_the_return_route(peer_proxies):
    with echo_worker("") as b:
        there, back = peer_proxies.between(1, 2, b), peer_proxies.between(2, 1, b)
        there.way_back = back
        with socket.create_connection(("127.0.0.1", there.port), timeout=PATIENCE_S) as caller:
            own = b"127.0.0.1:3888"
            caller.sendall(GREETING.pack(-65536, 1, len(own)) + own + b"more")
            caller.shutdown(socket.SHUT_WR)
            heard = read_until_closed(caller)
    address = f"127.0.0.1:{back.port}".encode()
    assert heard == GREETING.pack(-65536, 1, len(address)) + address + b"more"
