"""This module runs ZooKeeper servers as local Java processes, on the loopback interface only.

Each server has its own directory. All traffic between two servers passes through relays
(lab/real_servers/peer_proxies.py), and a partition blocks the relays of one server. The relays run in the
supervisor, which has two consequences. They add two loopback hops to every vote, a fraction of a millisecond.
And the network between the servers disappears when the supervisor exits.
"""

import signal
from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import dataclass

from app.project.subprocesses import Child, stop
from lab.cleanup_guard import GuardedDirectory
from lab.real_servers import ensemble
from lab.real_servers.ensemble import Ensemble, EnsembleError, PrintLine, Server, Sleep, free_ports
from lab.real_servers.java_install import Installation, find_or_install
from lab.real_servers.peer_proxies import PeerProxies

MAIN_CLASS = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
EXIT_TIMEOUT_S = 10.0  # for a process to end after a signal
# Attempts to start. A port may be taken after it is chosen and before the server binds it.
START_ATTEMPTS = 3

# ZooKeeper up to 3.7 and Debian's 3.8 read the log4j configuration. Later releases read logback's.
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
    """The ports on which one server listens.

    Attributes:
        client: The port for clients.
        quorum: The port on which followers connect to this server when it is the leader.
        election: The port for leader election.
    """

    client: int
    quorum: int
    election: int


class JavaServer(Server):
    """A ZooKeeper server in a Java process.

    The process has its own session, so Ctrl-C at the terminal reaches only the supervisor.

    Attributes:
        directory: The folder with the server's configuration, data and log.
    """

    def __init__(
        self, index: int, port: int, install: Installation, workdir: GuardedDirectory, relays: PeerProxies
    ) -> None:
        super().__init__(index, f"127.0.0.1:{port}")
        self.directory = workdir.path / f"server-{index}"
        self._workdir = workdir
        self._relays = relays
        class_path = f"{self.directory}:{install.class_path}"
        self._command = [install.java, *ensemble.JVM_FLAGS, "-cp", class_path, MAIN_CLASS, "zoo.cfg"]
        self._process: Child | None = None

    def ended(self) -> bool:
        return self._process is None or self._process.poll() is not None

    def send(self, signum: signal.Signals) -> None:
        if self._process is not None:
            self._process.send_signal(signum)  # does nothing if the process has exited

    def end(self, signum: signal.Signals) -> None:
        if self._process is not None:
            stop(self._process, EXIT_TIMEOUT_S, [signum])
            self._workdir.forget(self._process.pid)
            self._process = self.pid = None

    def restart(self) -> None:
        if self._process is not None:
            if not self.ended():
                return
            self._workdir.forget(self._process.pid)
        self._process = self._workdir.start(self._command, self.directory / "server.log", self.directory)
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


def start(count: int, say: PrintLine, sleep: Sleep) -> Ensemble:
    """Start ``count`` processes and return them once they form an ensemble. On failure, remove them.

    Args:
        count: The number of servers.
        say: Prints a line for the user.
        sleep: Called while waiting, so that a signal can stop the wait.
    """
    install = find_or_install(say, sleep)
    for attempt in range(1, START_ATTEMPTS + 1):
        try:
            return _start_once(count, install, sleep)
        except EnsembleError as exc:
            if attempt == START_ATTEMPTS or "BindException" not in str(exc):
                raise
    raise AssertionError


def _start_once(count: int, install: Installation, sleep: Sleep) -> Ensemble:
    with ExitStack() as undo:
        workdir = undo.enter_context(GuardedDirectory())
        relays = PeerProxies()
        undo.callback(relays.close)
        numbers = free_ports(3 * count)
        ports = {index: Ports(*numbers[3 * index - 3 : 3 * index]) for index in range(1, count + 1)}
        servers = [JavaServer(index, ports[index].client, install, workdir, relays) for index in ports]
        views = _server_lines(ports, relays)
        for server in servers:
            _write_server_files(server, ports[server.index], views[server.index])
            undo.callback(server.kill)
            server.restart()
        started = Ensemble("java", "Java processes", servers, undo.pop_all().close)
        undo.callback(started.close)
        started.wait_ready(sleep=sleep)
        undo.pop_all()
    return started


def _server_lines(ports: Mapping[int, Ports], relays: PeerProxies) -> dict[int, list[str]]:
    """Return each server's ``server.N`` lines: its own real address, and relay addresses for its peers."""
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


def _write_server_files(server: JavaServer, ports: Ports, view: list[str]) -> None:
    """Create the server's directory, with its configuration, ID, logging settings and data folder."""
    own = ["dataDir=data", f"clientPort={ports.client}", "clientPortAddress=127.0.0.1"]
    lines = [*own, *ensemble.CONFIGURATION, *(view if len(view) > 1 else [])]
    (server.directory / "data").mkdir(parents=True)
    (server.directory / "data" / "myid").write_text(f"{server.index}\n")
    (server.directory / "log4j.properties").write_text(LOG4J)
    (server.directory / "logback.xml").write_text(LOGBACK)
    (server.directory / "zoo.cfg").write_text("\n".join([*lines, ""]))
