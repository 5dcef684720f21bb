"""Where the demos of these tests find ZooKeeper, and the default runs that many tests look at."""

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
from app.checker.parsing import read_history
from app.demo.corner import remove
from app.demo.servers import Servers
from app.demo.story import IN_DOUBT
from app.system import REPEATABLE
from app.zookeeper import client as zk, paths
from lab.console import print_to_stderr
from lab.guard import GuardedDirectory
from lab.workers import Workers
from tests.commands import surroundings
from tests.conftest import ROOT, laboratory, listening, until, visit
from tests.demos.playing import SCRIPTS, Played, play, roots


@dataclass(frozen=True)
class DefaultRun:
    """A run without any option that changes what is shown, with what it recorded and left in ZooKeeper."""

    played: Played
    history: History
    left_in_zookeeper: set[str]

    def said_in(self, act):
        """An act on one line, however the screen has wrapped it."""
        return " ".join(" ".join(self.played.acts[act - 1]).split())


@pytest.fixture(scope="session")
def simulate():
    """Plays a demo with options on simulated servers, always with the same seed: see simulating.py."""
    environ = surroundings("POD_NAME", "LOGLEVEL") | REPEATABLE
    command, pipe = [sys.executable, "-m", "tests.demos.simulating"], subprocess.PIPE
    with subprocess.Popen(command, cwd=ROOT, env=environ, stdin=pipe, stdout=pipe, text=True) as parent:

        def play(demo, *options):
            with TemporaryDirectory(prefix="demos-test-") as folder:
                own, began = Path(folder, "own"), time.monotonic()
                own.mkdir()
                print(json.dumps([folder, SCRIPTS[demo], *options]), file=parent.stdin, flush=True)
                status = int(parent.stdout.readline())
                out, err = (Path(folder, name).read_text(encoding="utf-8") for name in ("out", "err"))
                return Played(demo, status, out, err, list(map(str, own.iterdir())), time.monotonic() - began)

        yield play
        parent.stdin.close()


@pytest.fixture(scope="session", params=["simulated", pytest.param("real", marks=pytest.mark.whole)])
def default_run(request, simulate, tmp_path_factory):
    """Runs a demo as `make demo` does, its servers' owner at hand; once, when it is first asked for."""
    folder = tmp_path_factory.mktemp("histories")

    @cache
    def run(demo):
        file, left = folder / f"{demo}.jsonl", set()
        if request.param == "simulated":
            played = simulate(demo, "--history", str(file))
        else:
            ensemble = request.getfixturevalue("ensemble")
            zookeeper = {"ZK_HOSTS": ensemble.hosts, "LAB_CONTROL": ensemble.control or ""}
            before = roots(ensemble.hosts)
            played = play(demo, "--history", str(file), zookeeper=zookeeper)
            # The machine stood still, so an act is shown twice, or nothing could be decided: once more.
            if played.status == IN_DOUBT or (played.status == 0 and "(disturbed: " in played.stdout):
                played = play(demo, "--history", str(file), zookeeper=zookeeper)
            left = {root for root in roots(ensemble.hosts) - before if root.startswith(f"{demo}-")}
        return DefaultRun(played, read_history(file.read_text(encoding="utf-8").splitlines()), left)

    return run


@dataclass(frozen=True)
class SingleServer:
    """A ZooKeeper of one server that no other test uses: stopping it is an outage of everything."""

    zookeeper: dict[str, str]
    hosts: str
    servers: Servers


@pytest.fixture(scope="session")
def laboratory_of_one():
    with laboratory(1) as started:
        yield SingleServer({"ZK_HOSTS": started.hosts}, started.hosts, Servers(started.control))


@pytest.fixture
def single_server(laboratory_of_one):
    """Serving, and with nothing under ``/demos``, before and after the test."""
    yield laboratory_of_one
    laboratory_of_one.servers.mend()
    with visit(laboratory_of_one.hosts) as client:
        for root in roots(laboratory_of_one.hosts):
            remove(client, f"{paths.DEMOS}/{root}", zk.Deadline(20))


@dataclass(frozen=True)
class Pods:
    """Five live workers, as processes, on the shared ensemble; healed before each test that asks."""

    workers: Workers
    hosts: str

    @property
    def zookeeper(self):
        return {"ZK_HOSTS": self.hosts}

    @property
    def names(self):
        return [worker.pod for worker in self.workers.all]

    def sessions(self):
        """The main session of each worker that is there now."""
        with visit(self.hosts) as client:
            asked = {pod: client.exists_async(paths.node(pod)) for pod in self.names}
            found = {pod: zk.wait(result, zk.Deadline(20)) for pod, result in asked.items()}
            return {pod: stat.ephemeralOwner for pod, stat in found.items() if stat is not None}

    def hosting(self):
        """Who hosts a replica of the cluster at work now."""
        with visit(self.hosts) as client:
            slots = zk.wait(client.get_children_async(paths.HOSTS), zk.Deadline(20))
            found = [zk.get(client, f"{paths.HOSTS}/{slot}", zk.Deadline(20)) for slot in slots]
            return {data.decode() for data, _ in filter(None, found)}

    def folders(self):
        """What guests have left on the workers' disks."""
        return [str(path) for one in self.workers.all for path in (one.backup_dir / "guests").glob("*")]

    def without_guests(self):
        """Whether nothing of a guest is left: no link's port, no disk."""
        return not self.folders() and not any(self.guests_ports(pod) for pod in self.names)

    def guests_ports(self, pod):
        """Ports on which its process listens for guests' links, three for each; its own two don't count."""
        return len(listening(self.workers.named(pod).pid)) - 2  # that of the page, and that of the probes

    def heal(self):
        """All of them alive and ready."""

        def ready():
            self.workers.revive()  # also one whose process ends only now, though its session is over
            return not any(worker.unready() for worker in self.workers.all)

        until(ready, lambda: "not all workers are ready")
        until(lambda: len(self.sessions()) == len(self.names), self.sessions)


@pytest.fixture(scope="package")  # five others, of the same names, are in other packages
def five_workers(ensemble):
    with GuardedDirectory() as den, Workers(5, ensemble.hosts, den, print_to_stderr) as workers:
        yield Pods(workers, ensemble.hosts)


@pytest.fixture
def pods(five_workers):
    if not Path("/proc/self/fd").exists():
        pytest.skip("no /proc here to look for sockets")
    five_workers.heal()
    return five_workers
