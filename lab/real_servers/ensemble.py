"""This module defines `Server` and `Ensemble`, which all backends share, and the `srvr` status query."""

import random
import signal
import socket
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from app.settings import split_address

Sleep = Callable[[float], None]  # time.sleep, or one that raises after a signal
PrintLine = Callable[[str], None]

# Lines of zoo.cfg, wherever the servers run.
CONFIGURATION = (
    # Short ticks, so that sessions of two seconds are allowed (the least is two ticks) ...
    "tickTime=250",
    # ... and limits that tolerate a busy two-core machine: ten seconds to join, three seconds of lag.
    "initLimit=40",
    "syncLimit=12",
    "maxSessionTimeout=40000",
    "maxClientCnxns=0",
    "autopurge.purgeInterval=0",
    "admin.enableServer=false",
    "4lw.commands.whitelist=srvr",
)

# The JVM is small and starts fast, because three servers share a laptop with a browser. The heap can grow to
# 512 MiB, because a server keeps its last 500 transactions in memory. Sixty transactions of 1 MiB crash a
# server with 160 MiB permanently, because it reads them again at every start.
# An isolated server contacts its peers less and less often, down to once a minute. That is too slow for a
# lesson, so the interval is capped at one second.
# A returning server receives a full snapshot from the leader. The faster method, which sends only the
# missing transactions, has lost some in ZooKeeper 3.8 and 3.9 when servers were killed (ZOOKEEPER-2846,
# -4646, -4785). The servers then return different data and log "Digests are not matching".
JVM_FLAGS = (
    "-Xms64m",
    "-Xmx512m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-Dzookeeper.fastleader.maxNotificationInterval=1000",
    "-Dzookeeper.forceSnapshotSync=true",
)


class EnsembleError(Exception):
    """An ensemble or one of its servers is not in the requested state. The message is one line.

    Args:
        cause: What went wrong, in a few words. It is kept as an attribute.
        details: The rest of the message, such as a remedy.
    """

    def __init__(self, cause: str, details: str = "") -> None:
        super().__init__(f"{cause}: {details}" if details else cause)
        self.cause = cause


class UnavailableError(EnsembleError):
    """A backend cannot run ZooKeeper on this machine. The message gives the reason and a remedy."""


@dataclass(frozen=True)
class SrvrReply:
    """A server's reply to ZooKeeper's four-letter command `srvr`.

    Attributes:
        mode: "leader", "follower" or "standalone". None if the server did not reply or serves no clients.
        epoch: The epoch of the server's last transaction. The newest leader has the greatest epoch.
        said: The mode or the error, as text for messages.
        received: The number of packets that the server has received from clients since it started.
    """

    mode: str | None
    epoch: int
    said: str
    received: int = 0


def query_srvr(hosts: str, timeout_s: float = 1.0) -> SrvrReply:
    """Send `srvr` to the server at ``hosts`` ("host:port") and return its reply.

    A connection error or a timeout is returned as a reply whose mode is None.
    """
    try:
        with socket.create_connection(split_address(hosts), timeout_s) as connection:
            connection.sendall(b"srvr")
            text = _read_to_end(connection, timeout_s)
    except (OSError, ValueError) as exc:  # ValueError: the port is no number
        return SrvrReply(None, 0, str(exc) or type(exc).__name__)
    fields = dict(line.partition(": ")[::2] for line in text.splitlines())
    if "Mode" not in fields:
        return SrvrReply(None, 0, text.strip() or "the server closed the connection")
    epoch = int(fields.get("Zxid", "0x0"), 16) >> 32
    return SrvrReply(fields["Mode"], epoch, fields["Mode"], int(fields.get("Received", "0")))


def _read_to_end(connection: socket.socket, timeout_s: float) -> str:
    deadline = time.monotonic() + timeout_s
    received = b""
    while time.monotonic() < deadline:
        chunk = connection.recv(4096)
        if not chunk:
            return received.decode(errors="replace")
        received += chunk
    raise TimeoutError


class Server(ABC):
    """One ZooKeeper server, into which faults can be injected.

    Every command has a timeout and is idempotent.

    Attributes:
        index: The server's number in the ensemble, from 1.
        hosts: The address for clients, "127.0.0.1:port".
        container: The name of the Docker container, if there is one.
        pid: The process ID, or None while the server is down. For a container, this is an ID on the Docker
            engine's machine.
    """

    def __init__(self, index: int, hosts: str, container: str | None = None) -> None:
        self.index = index
        self.hosts = hosts
        self.container = container
        self.pid: int | None = None

    def row(self) -> dict[str, object]:
        """Return the description of the server that the commands and the control socket report."""
        return {"index": self.index, "pid": self.pid, "container": self.container, "hosts": self.hosts}

    def answer(self) -> SrvrReply:
        """Query the server with `srvr` and return its reply."""
        return query_srvr(self.hosts)

    def mode(self) -> str | None:
        """Return "leader", "follower" or "standalone", or None if the server does not serve clients."""
        return self.answer().mode

    @abstractmethod
    def ended(self) -> bool:
        """Return whether the server is down and will not come up by itself."""

    def kill(self) -> None:
        """Kill the server with SIGKILL. It loses whatever is not on its disk."""
        self.end(signal.SIGKILL)

    def pause(self) -> None:
        """Suspend the server with SIGSTOP.

        Its connections stay open. This is the classic case in which a failure detector suspects a live
        process.
        """
        self.send(signal.SIGSTOP)

    def resume(self) -> None:
        """Let a paused server continue."""
        self.send(signal.SIGCONT)

    def stop(self) -> None:
        """Shut the server down with SIGTERM. A paused server is resumed first, so that it can react."""
        self.resume()
        self.end(signal.SIGTERM)

    @abstractmethod
    def send(self, signum: signal.Signals) -> None:
        """Send a signal to the server's process, if it is running."""

    @abstractmethod
    def end(self, signum: signal.Signals) -> None:
        """Send a signal and wait for the process to exit. Use SIGKILL if it does not exit in time."""

    @abstractmethod
    def restart(self) -> None:
        """Start a server that is down, with its existing data. Do nothing if it is running."""

    @abstractmethod
    def partition(self) -> None:
        """Partition the server from its peers. Its clients still reach it.

        The partition persists across a restart.
        """

    @abstractmethod
    def heal(self) -> None:
        """Undo `partition`."""

    @abstractmethod
    def log_tail(self, lines: int = 20) -> str:
        """Return the last lines of the server's log."""


class Ensemble:
    """A running group of ZooKeeper servers that elect one leader.

    Args:
        backend: The name of the backend, "docker" or "java".
        place: Where the servers run, as text for messages.
        servers: The servers, already started.
        teardown: Removes the servers and their resources. :meth:`close` calls it once.

    Attributes:
        control: The path of the control socket, if there is one.
    """

    def __init__(
        self, backend: str, place: str, servers: Sequence[Server], teardown: Callable[[], None]
    ) -> None:
        self.backend = backend
        self.place = place
        self.servers = tuple(servers)
        self._teardown = teardown
        self.control: str | None = None
        self._closed = False
        self._command_lock = threading.Lock()

    @property
    def hosts(self) -> str:
        """The connection string that lists all servers."""
        return ",".join(server.hosts for server in self.servers)

    def server(self, index: int) -> Server:
        """Return the server with this number, counted from 1. Raise EnsembleError if there is none."""
        for server in self.servers:
            if server.index == index:
                return server
        raise EnsembleError(f"there is no server {index}: the servers are numbered 1 to {len(self.servers)}")

    def leader(self) -> Server | None:
        """Return the current leader, or None if there is none.

        A partitioned leader reports itself as leader for a while, so the leader with the newest epoch is
        chosen.
        """
        leading = [(answer.epoch, server) for server, answer in self._answers() if answer.mode == "leader"]
        return max(leading, key=lambda pair: pair[0])[1] if leading else None

    def wait_ready(self, deadline_s: float = 60.0, sleep: Sleep = time.sleep) -> None:
        """Wait until every server serves clients and exactly one is the leader (or standalone).

        Args:
            deadline_s: The timeout in seconds.
            sleep: Called while waiting, so that a signal can stop the wait.

        Raises:
            EnsembleError: A server has exited or the timeout has passed, in which case the message quotes
                each server's reply. Also raised if the ensemble is closed.
        """
        deadline = time.monotonic() + deadline_s
        while True:
            answers = self._answers()
            modes = [answer.mode for _, answer in answers]
            if None not in modes and (modes == ["standalone"] or modes.count("leader") == 1):
                return
            self._check_open()
            dead = any(answer.mode is None and server.ended() for server, answer in answers)
            if dead or time.monotonic() > deadline:
                raise EnsembleError("the servers are not ready", _describe_unready(answers))
            sleep(0.1)

    def heal_all(self) -> None:
        """Resume, heal and restart every server, and wait until the ensemble is ready."""
        with self.orders():
            for server in self.servers:
                server.resume()
                server.heal()
                server.restart()
            self.wait_ready()

    @contextmanager
    def orders(self) -> Iterator[None]:
        """Hold the lock that lets one command run at a time.

        Raises:
            EnsembleError: The ensemble is closed. A late command could start a server that is never removed.
        """
        with self._command_lock:
            self._check_open()
            yield

    def close(self) -> None:
        """Remove everything that belongs to the ensemble."""
        if not self._closed:
            self._closed = True  # which also ends a wait_ready in another thread
            with self._command_lock:
                self._teardown()

    def _check_open(self) -> None:
        if self._closed:
            raise EnsembleError(f"the {self.backend} ensemble was closed")

    def _answers(self) -> list[tuple[Server, SrvrReply]]:
        return [(server, server.answer()) for server in self.servers]


def _describe_unready(answers: list[tuple[Server, SrvrReply]]) -> str:
    """Describe each server's reply, and quote the log of the least healthy one without stack frames."""
    replies = "; ".join(
        f"server {server.index} ({server.hosts}): {answer.said}" for server, answer in answers
    )
    silent = [server for server, answer in answers if answer.mode is None]
    worst = min(silent or [server for server, _ in answers], key=lambda server: not server.ended())
    log = [line for line in worst.log_tail().splitlines() if line.strip() and not line.startswith("\tat ")]
    state = "has exited" if worst.ended() else "is running"
    return f"{replies}. Server {worst.index} {state}; end of its log: {' | '.join(log[-4:]) or 'empty'}"


def free_ports(count: int) -> list[int]:
    """Return free loopback ports, and reserve them against other labs for the life of this process.

    The ports lie below the range that operating systems use for outgoing connections, because the port of
    a server that is down must still be free when the server restarts.

    Raises:
        UnavailableError: Fewer than ``count`` free ports were found.
    """
    chosen: list[int] = []
    for port in random.sample(range(20_000, 30_000), 1_000):
        with socket.socket() as probe, socket.socket(type=socket.SOCK_DGRAM) as mark, suppress(OSError):
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind(("127.0.0.1", port))
            mark.bind(("127.0.0.1", port))
            mark.detach()  # this UDP socket stays open, and tells other labs that the port is reserved
            chosen.append(port)
        if len(chosen) == count:
            return chosen
    raise UnavailableError(f"cannot find {count} free ports on 127.0.0.1")
