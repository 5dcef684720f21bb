"""ZooKeeper servers as Java processes of this machine, loopback only, each in a directory of its own.

What a partition means here: all traffic between two servers runs through relays (lab/relays.py), and those
of one server stop carrying. Limits: the relays belong to the supervisor, so they add two hops on the
loopback to every vote (a fraction of a millisecond), and "the network" is gone when the supervisor is.
"""

import signal
import subprocess
from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import dataclass

from lab import ensemble
from lab.ensemble import Ensemble, EnsembleError, Say, Server, Sleep, free_ports
from lab.guard import GuardedDirectory
from lab.interrupts import end
from lab.java_install import Install, find_or_install
from lab.relays import Relays

MAIN_CLASS = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
END_S = 10.0  # for a process to end after a signal
# A client port may be taken between our choice and the server's (the others are bound later still).
STARTS = 3

# Which of the two ZooKeeper reads depends on its release: log4j up to 3.7 and Debian's 3.8, else logback.
LOG4J = """log4j.rootLogger=WARN, CONSOLE
log4j.appender.CONSOLE=org.apache.log4j.ConsoleAppender
log4j.appender.CONSOLE.layout=org.apache.log4j.PatternLayout
log4j.appender.CONSOLE.layout.ConversionPattern=%d{ISO8601} %p %c{1}: %m%n
"""
LOGBACK = """<configuration>
  <appender name="CONSOLE" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d{ISO8601} %p %c{1}: %m%n</pattern></encoder>
  </appender>
  <root level="WARN"><appender-ref ref="CONSOLE"/></root>
</configuration>
"""


@dataclass(frozen=True)
class Ports:
    """Where one server listens."""

    client: int
    quorum: int
    election: int


class JavaServer(Server):
    """A process. It has a session of its own, so Ctrl-C at the terminal ends the supervisor and not it."""

    def __init__(
        self, index: int, port: int, install: Install, den: GuardedDirectory, relays: Relays
    ) -> None:
        super().__init__(index, f"127.0.0.1:{port}")
        self.directory = den.path / f"server-{index}"
        self._den = den
        self._relays = relays
        class_path = f"{self.directory}:{install.class_path}"
        self._command = [install.java, *ensemble.JVM_FLAGS, "-cp", class_path, MAIN_CLASS, "zoo.cfg"]
        self._process: subprocess.Popen[bytes] | None = None

    def ended(self) -> bool:
        return self._process is None or self._process.poll() is not None

    def send(self, signum: signal.Signals) -> None:
        if self._process is not None:
            self._process.send_signal(signum)  # which does nothing to one that has ended

    def end(self, signum: signal.Signals) -> None:
        if self._process is not None:
            end(self._process, signum, signal.SIGKILL, within_s=END_S)
            self._den.forget(self._process.pid)
            self._process = self.pid = None

    def restart(self) -> None:
        if self._process is not None:
            if not self.ended():
                return
            self._den.forget(self._process.pid)
        self._process = self._den.start(self._command, self.directory / "server.log", self.directory)
        self.pid = self._process.pid

    def partition(self) -> None:
        self._relays.cut(self.index)

    def heal(self) -> None:
        self._relays.heal(self.index)

    def log_tail(self, lines: int = 20) -> str:
        try:
            text = (self.directory / "server.log").read_text(errors="replace")
        except OSError as exc:
            return str(exc)
        return "\n".join(text.splitlines()[-lines:])


def start(count: int, say: Say, sleep: Sleep) -> Ensemble:
    """Start `count` processes and wait until they form an ensemble; on failure, leave nothing behind."""
    install = find_or_install(say, sleep)
    for attempt in range(1, STARTS + 1):
        try:
            return _start_once(count, install, sleep)
        except EnsembleError as exc:
            if attempt == STARTS or "BindException" not in str(exc):
                raise
    raise AssertionError


def _start_once(count: int, install: Install, sleep: Sleep) -> Ensemble:
    with ExitStack() as undo:
        den = undo.enter_context(GuardedDirectory())
        relays = Relays()
        undo.callback(relays.close)
        numbers = free_ports(3 * count)
        ports = {index: Ports(*numbers[3 * index - 3 : 3 * index]) for index in range(1, count + 1)}
        servers = [JavaServer(index, ports[index].client, install, den, relays) for index in ports]
        views = _views(ports, relays)
        for server in servers:
            _furnish(server, ports[server.index], views[server.index])
            undo.callback(server.kill)
            server.restart()
        started = Ensemble("java", "Java processes", servers, undo.pop_all().close)
        undo.callback(started.close)
        started.wait_ready(sleep=sleep)
        undo.pop_all()
    return started


def _views(ports: Mapping[int, Ports], relays: Relays) -> dict[int, list[str]]:
    """For each server the addresses of all: its own as it is, the others' where its relays to them listen."""
    pairs = [(caller, callee) for caller in ports for callee in ports if caller != callee]
    quorum = {pair: relays.between(*pair, ports[pair[1]].quorum) for pair in pairs}
    election = {pair: relays.between(*pair, ports[pair[1]].election) for pair in pairs}
    for (caller, callee), relay in election.items():
        relay.way_back = election[callee, caller]

    def line(me: int, other: int) -> str:
        if me == other:
            return f"server.{me}=127.0.0.1:{ports[me].quorum}:{ports[me].election}"
        return f"server.{other}=127.0.0.1:{quorum[me, other].port}:{election[me, other].port}"

    return {me: [line(me, other) for other in ports] for me in ports}


def _furnish(server: JavaServer, ports: Ports, view: list[str]) -> None:
    """Its directory: configuration, number, how to log, and room for data."""
    own = ["dataDir=data", f"clientPort={ports.client}", "clientPortAddress=127.0.0.1"]
    lines = [*own, *ensemble.CONFIGURATION, *(view if len(view) > 1 else [])]
    (server.directory / "data").mkdir(parents=True)
    (server.directory / "data" / "myid").write_text(f"{server.index}\n")
    (server.directory / "log4j.properties").write_text(LOG4J)
    (server.directory / "logback.xml").write_text(LOGBACK)
    (server.directory / "zoo.cfg").write_text("\n".join([*lines, ""]))
