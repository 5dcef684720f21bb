"""These tests run a tour and workers against ZooKeeper on the IPv6 loopback (``ZK_HOSTS=[::1]:2181``)."""

import os
import socket
import subprocess
import sys
from contextlib import ExitStack, closing
from functools import partial

import httpx
import pytest

from lab.real_servers.ensemble import free_ports
from lab.tcp_proxy import Proxy, Route
from tests.client import PATIENCE_S
from tests.commands import python
from tests.conftest import ROOT, eventually

pytestmark = [pytest.mark.servers("real"), pytest.mark.slow]


@pytest.fixture
def ipv6_hosts(disposable_ensemble):
    """Yield a hosts string that reaches each server through a proxy port on ``::1``."""
    if not socket.has_dualstack_ipv6():
        pytest.skip("this machine has no IPv6")
    with closing(Proxy()) as proxy:
        routes = [
            Route(int(server.rpartition(":")[2]), wait_s=1) for server in disposable_ensemble.hosts.split(",")
        ]
        for route in routes:
            proxy.serve(socket.create_server(("::1", 0), family=socket.AF_INET6), route)
            proxy.do(route.whole.set)
        yield ",".join(f"[::1]:{route.port}" for route in routes)


def test_a_tour_runs_over_ipv6(ipv6_hosts):
    options = ("--protocol", "full", "--participants", "local")
    process = python("-m", "app.demo", "easy", *options, env={**os.environ, "ZK_HOSTS": ipv6_hosts})

    assert process.returncode == 0, process.stderr
    assert process.stdout.splitlines()[-1].startswith("VERDICT held: ")


def test_workers_listen_on_the_bind_address_or_on_both_families(ipv6_hosts, tmp_path):
    alone, everywhere = free_ports(2)
    own = {alone: {"BIND": "::1"}, everywhere: {"BIND": "::", "POD_IP": "::1"}}
    with ExitStack() as stack:
        for port, settings in own.items():
            name = f"six-{port}"
            environment = {
                **os.environ, **settings, "ZK_HOSTS": ipv6_hosts, "POD_NAME": name, "PORT": str(port),
                "MIN_NODES": "2", "SHARED_DIR": str(tmp_path / "shared"), "BACKUP_DIR": str(tmp_path / name),
            }  # fmt: skip
            worker = subprocess.Popen([sys.executable, "-m", "app"], cwd=ROOT, env=environment)
            stack.callback(worker.wait, PATIENCE_S)
            stack.callback(worker.terminate)
        http = stack.enter_context(httpx.Client(trust_env=False, timeout=30))

        def roles(host, port):
            """Return the workers' roles by URL, as the worker at this address reports them."""
            try:
                cluster = http.get(f"http://{host}:{port}/cluster").json()
            except httpx.TransportError:
                return {}
            return {node["url"]: node["role"] for node in cluster.get("nodes", [])}

        both = {f"http://[::1]:{port}" for port in own}

        def reached(host, port):
            return roles(host, port).keys() == both

        for host, port in (("[::1]", alone), ("[::1]", everywhere), ("127.0.0.1", everywhere)):
            eventually(partial(reached, host, port), what=f"{host}:{port}")
        assert not roles("127.0.0.1", alone), "BIND names one address"
        eventually(lambda: sorted(roles("[::1]", alone).values()) == ["backup", "master"])

        def stored():
            """Return whether either worker accepts an upload, since either may be the master."""
            file, kind = {"image": ("x.txt", b"six")}, {"job": "wordcount"}
            return any(http.post(f"{url}/upload", files=file, data=kind).is_success for url in both)

        eventually(stored)
