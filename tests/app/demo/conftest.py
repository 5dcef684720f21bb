"""These fixtures provide servers and workers for the demos, and the default runs that many tests share."""

import json
import subprocess
import sys
import time
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from app.checker.history import History
from app.checker.json_lines import read_history
from app.exit_statuses import IN_DOUBT
from app.harness.run_root import remove_tree
from app.harness.server_control import ServerControl
from app.os_support import REPRODUCIBLE_ENVIRONMENT
from app.zookeeper import client as zk, paths
from lab.console import print_to_stderr
from lab.workers import Workers
from tests.app.demo.playing import DEMOS, FinishedDemo, demo_root_znodes, run_demo
from tests.app.worker.forked_workers import WORKER, ForkingDirectory
from tests.commands import surroundings
from tests.conftest import ROOT, laboratory, listening, until, visit


@dataclass(frozen=True)
class DefaultRun:
    """A demo run with default options, its history, and the roots that it left in ZooKeeper."""

    played: FinishedDemo
    history: History
    left_in_zookeeper: set[str]

    def said_in(self, act):
        """Return the text of an act (counted from 1) as one line, regardless of wrapping."""
        return " ".join(" ".join(self.played.acts[act - 1]).split())


@pytest.fixture(scope="session")
def simulate():
    """Yield a function that runs a demo, or any script, on simulated servers. See simulating.py."""
    environ = surroundings("POD_NAME", "LOGLEVEL") | REPRODUCIBLE_ENVIRONMENT
    command, pipe = [sys.executable, "-m", "tests.app.demo.simulating"], subprocess.PIPE
    with subprocess.Popen(command, cwd=ROOT, env=environ, stdin=pipe, stdout=pipe, text=True) as parent:

        def play(demo, *options):
            program = ["app/demo/__main__.py", demo] if demo in DEMOS else [demo]
            with TemporaryDirectory(prefix="demos-test-") as folder:
                own, began = Path(folder, "own"), time.monotonic()
                own.mkdir()
                print(json.dumps([folder, *program, *options]), file=parent.stdin, flush=True)
                status = int(parent.stdout.readline())
                out, err = (Path(folder, name).read_text(encoding="utf-8") for name in ("out", "err"))
                return FinishedDemo(
                    demo, status, out, err, list(map(str, own.iterdir())), time.monotonic() - began
                )

        yield play
        parent.stdin.close()


@pytest.fixture(scope="session", params=["simulated", pytest.param("real", marks=pytest.mark.slow)])
def default_run(request, simulate, tmp_path_factory):
    """Return a function that runs a tour as `make tour` does, with server faults, and caches the run."""
    folder = tmp_path_factory.mktemp("histories")

    @cache
    def run(demo):
        file, left = folder / f"{demo}.jsonl", set()
        if request.param == "simulated":
            played = simulate(demo, "--history", str(file))
        else:
            ensemble = request.getfixturevalue("ensemble")
            zookeeper = {"ZK_HOSTS": ensemble.hosts, "LAB_CONTROL": ensemble.control or ""}
            before = demo_root_znodes(ensemble.hosts)
            played = run_demo(demo, "--history", str(file), zookeeper=zookeeper)
            # A stall of the machine repeated an act or prevented a verdict, so run the demo once more.
            if played.status == IN_DOUBT or (played.status == 0 and "(disturbed: " in played.stdout):
                played = run_demo(demo, "--history", str(file), zookeeper=zookeeper)
            left = {root for root in demo_root_znodes(ensemble.hosts) - before if root.startswith(f"{demo}-")}
        return DefaultRun(played, read_history(file.read_text(encoding="utf-8").splitlines()), left)

    return run


@dataclass(frozen=True)
class SingleServer:
    """A one-server ZooKeeper that no other test uses. Stopping the server causes a total outage."""

    zookeeper: dict[str, str]
    hosts: str
    servers: ServerControl


@pytest.fixture(scope="package")
def laboratory_of_one():
    with laboratory(1) as started:
        yield SingleServer({"ZK_HOSTS": started.hosts}, started.hosts, ServerControl(started.control))


@pytest.fixture
def single_server(laboratory_of_one):
    """Yield the single server. After the test it is restored and ``/demos`` is emptied."""
    yield laboratory_of_one
    laboratory_of_one.servers.heal_all()
    with visit(laboratory_of_one.hosts) as client:
        for root in demo_root_znodes(laboratory_of_one.hosts):
            remove_tree(client, f"{paths.DEMOS}/{root}", zk.Deadline(20))


@dataclass(frozen=True)
class Pods:
    """Five live worker processes and their server. The ``pods`` fixture heals them before a test."""

    workers: Workers
    hosts: str

    @property
    def zookeeper(self):
        return {"ZK_HOSTS": self.hosts}

    @property
    def names(self):
        return [worker.pod for worker in self.workers.all]

    def sessions(self):
        """Return the id of the main session of each registered worker."""
        with visit(self.hosts) as client:
            asked = {pod: client.exists_async(paths.node(pod)) for pod in self.names}
            found = {pod: zk.wait(result, zk.Deadline(20)) for pod, result in asked.items()}
            return {pod: stat.ephemeralOwner for pod, stat in found.items() if stat is not None}

    def hosting(self):
        """Return the names of the workers that currently host a replica of the live cluster."""
        with visit(self.hosts) as client:
            slots = zk.wait(client.get_children_async(paths.HOSTS), zk.Deadline(20))
            found = [zk.get(client, f"{paths.HOSTS}/{slot}", zk.Deadline(20)) for slot in slots]
            return {data.decode() for data, _ in filter(None, found)}

    def folders(self):
        """Return the folders that guests have left on the workers' disks."""
        return [str(path) for worker in self.workers.all for path in (worker.backup_dir / "guests").glob("*")]

    def without_guests(self):
        """Return whether no guest has left a listening port or a folder."""
        return not self.folders() and not any(self.guests_ports(pod) for pod in self.names)

    def guests_ports(self, pod):
        """Return the number of ports on which a worker listens for guests' links (one per guest)."""
        return len(listening(self.workers.named(pod).pid)) - 2  # minus the web UI and the probes

    def heal(self):
        """Restart dead workers, and wait until all workers are ready and registered."""

        def ready():
            self.workers.revive()  # in the loop, because a process may exit after its session has ended
            return not any(worker.unready() for worker in self.workers.all)

        until(ready, lambda: "not all workers are ready")
        until(lambda: len(self.sessions()) == len(self.names), self.sessions)


@pytest.fixture(scope="package")
def five_workers():
    """Yield the workers of the files test_pods*.py. One server is enough, because no test harms it."""
    with (
        laboratory(1) as server,
        ForkingDirectory() as directory,
        Workers(5, server.hosts, directory, print_to_stderr, command=WORKER) as workers,
    ):
        yield Pods(workers, server.hosts)


@pytest.fixture
def pods(five_workers):
    five_workers.heal()
    return five_workers
