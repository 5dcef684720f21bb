"""ZooKeeper servers as containers, through the Docker SDK; and what else of ours is on the engine.

Each ensemble has two private networks: one that its servers vote on, and one that carries the published
ports. Taking a container off the first is a partition that its clients don't notice.
"""

import ipaddress
import json
import os
import random
import signal
import socket
import threading
import time
import uuid
import warnings
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path

import docker
import requests
from docker.context.config import get_current_context_name, get_meta_file
from docker.credentials import StoreError
from docker.errors import APIError, DockerException, ImageNotFound, NotFound
from docker.models.containers import Container
from docker.models.networks import Network
from docker.types import IPAMConfig, IPAMPool, LogConfig
from docker.utils import kwargs_from_env

from lab import ensemble
from lab.console import print_to_stderr
from lab.ensemble import Ensemble, EnsembleError, Say, Server, Sleep, UnavailableError, free_ports

LABEL = "k8s-zk-lab"  # its value: the supervisor's process id
HOST_LABEL = "k8s-zk-lab.host"  # several machines may share an engine
RUN_LABEL = "k8s-zk-lab.run"
PULL_S = 180.0
ANSWER_S = 30  # one that listens is there, but may be busy
DEFAULT_SOCKET = "unix:///var/run/docker.sock"
LAB_NETWORK = int(ipaddress.ip_address("198.18.0.0"))


@contextmanager
def engine_errors(doing: str) -> Iterator[None]:
    try:
        yield
    except (DockerException, requests.RequestException) as exc:
        raise EnsembleError(f"{doing}: {_one_line(exc)}") from exc


def connect(say: Say = print_to_stderr) -> docker.DockerClient:
    """The engine that the ``docker`` command uses; this machine's own where that one can't serve us."""
    meant = os.environ.get("DOCKER_HOST") or _host_of(os.environ.get("DOCKER_CONTEXT"))
    url = next(one for one in (meant, _host_of(None), DEFAULT_SOCKET) if is_here(one, os.environ))
    elsewhere = "" if url == meant else f"the Docker engine at {meant} has its ports elsewhere, and "
    try:
        _knock(url)
        tls = kwargs_from_env().get("tls", False) if url == os.environ.get("DOCKER_HOST") else False
        engine = docker.DockerClient(url, timeout=ANSWER_S, tls=tls)
        engine.ping()
    except PermissionError as exc:
        remedy = "`sudo usermod -aG docker $USER`, then log in again"
        raise UnavailableError(f"this user may not use the Docker engine at {url}: {remedy}") from exc
    # The SDK's own RequestException is an OSError; an address that is none is a ValueError.
    except (OSError, DockerException, ValueError) as exc:
        raise UnavailableError(
            f"{elsewhere}no Docker engine answers at {url}: is Docker started? ({_one_line(exc)})"
        ) from exc
    if elsewhere:
        say(f"{elsewhere}this machine's own is used: {url}")
    return engine


def is_here(url: str, environ: Mapping[str, str]) -> bool:
    """Whether a port that the engine publishes on its loopback is on this machine's.

    Not with minikube's, even if the engine itself is reached there; `minikube docker-env` leaves a mark.
    """
    by_network = url.startswith(("tcp://127.", "tcp://localhost"))
    return url.startswith("unix:") or (by_network and not environ.get("MINIKUBE_ACTIVE_DOCKERD"))


def _host_of(context: str | None) -> str:
    """Where a context of the ``docker`` command leads; None: the current one."""
    name = context or get_current_context_name()
    try:
        found = json.loads(Path(get_meta_file(name)).read_text(encoding="utf-8"))
        return str(found["Endpoints"]["docker"]["Host"])
    except (OSError, ValueError, LookupError, TypeError):  # "default" has no file
        return DEFAULT_SOCKET


def _knock(url: str) -> None:
    """Raises OSError where nothing listens: the SDK would leave its socket to the garbage collector."""
    if url.startswith("unix:"):
        with socket.socket(socket.AF_UNIX) as door:
            door.settimeout(ANSWER_S)
            door.connect(url.removeprefix("unix:").removeprefix("//"))


def ensure_image(engine: docker.DockerClient, image: str, say: Say, sleep: Sleep) -> None:
    """Have the image, if need be by pulling it: in a thread, for the SDK's pull has no deadline."""
    try:
        engine.images.get(image)
        return
    except ImageNotFound:
        say(f"pulling {image} (at most {PULL_S:g} s)")
    failure: list[str] = []

    def pull() -> None:
        try:
            _pull(engine, image)
        except (DockerException, requests.RequestException) as exc:
            failure.append(_one_line(exc))

    thread = threading.Thread(target=pull, daemon=True)
    thread.start()
    deadline = time.monotonic() + PULL_S
    while thread.is_alive() and time.monotonic() < deadline:
        sleep(0.1)
    if thread.is_alive() or failure:
        slow = f"it takes too long: `docker pull {image}` has all the time that it needs"
        raise UnavailableError(f"{image} can't be pulled: {''.join(failure) or slow}")


def _pull(engine: docker.DockerClient, image: str) -> None:
    """With the user's login, if it can be read: in WSL2 the program that knows it is often out of reach."""
    with warnings.catch_warnings(action="ignore"):  # which the SDK says, too
        try:
            engine.images.pull(image)
        except DockerException as exc:
            if not isinstance(exc.__cause__, StoreError):
                raise
            engine.images.pull(image, auth_config={})


def labels_of(run: str) -> dict[str, str]:
    return {LABEL: str(os.getpid()), HOST_LABEL: socket.gethostname(), RUN_LABEL: run}


def network(engine: docker.DockerClient, run: str, name: str) -> Network:
    """A bridge in 198.18.0.0/15, which RFC 2544 keeps for laboratories: Docker's own pools are few.

    The peers' one is internal, so Docker never publishes ports through it and may take it away.
    """
    for _ in range(20):
        subnet = ipaddress.ip_network((LAB_NETWORK + 16 * random.randrange(2**13), 28))
        try:
            return engine.networks.create(
                f"{run}-{name}",
                driver="bridge",
                internal=name == "peers",
                ipam=IPAMConfig(pool_configs=[IPAMPool(subnet=str(subnet))]),
                labels=labels_of(run),
            )
        except APIError as exc:
            if "overlap" not in str(exc):
                raise
    raise UnavailableError(f"no room for another network in {ipaddress.ip_address(LAB_NETWORK)}/15")


def remove(engine: docker.DockerClient, label: str) -> None:
    """Remove what carries the label: also what a half-failed start has left unreported."""
    with engine_errors("removing containers"):
        for container in engine.containers.list(all=True, filters={"label": label}, ignore_removed=True):
            with suppress(NotFound):
                container.remove(v=True, force=True)
        for network in engine.networks.list(filters={"label": label}):
            with suppress(NotFound):
                network.remove()
        for volume in engine.volumes.list(filters={"label": label}):
            with suppress(NotFound):
                volume.remove()


def sweep(engine: docker.DockerClient) -> None:
    """Remove what supervisors that were killed on this machine have left behind."""
    mine: dict[str, str | list[str] | bool] = {"label": f"{HOST_LABEL}={socket.gethostname()}"}
    containers = engine.containers.list(all=True, filters=mine, ignore_removed=True)
    found = [container.labels for container in containers]
    found += [network.attrs["Labels"] for network in engine.networks.list(filters=mine)]
    for run in {labels[RUN_LABEL] for labels in found if not _alive(int(labels[LABEL]))}:
        with suppress(EnsembleError):  # another supervisor may be sweeping, too
            remove(engine, f"{RUN_LABEL}={run}")


def _alive(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except OSError as exc:
        return isinstance(exc, PermissionError)  # another user's, but alive
    return True


def _one_line(error: Exception) -> str:
    """The engine's own words, if there are any."""
    words = error.explanation if isinstance(error, APIError) and error.explanation else error
    return " ".join(str(words).split())


# -- servers --

IMAGE = "zookeeper:3.9"


class DockerServer(Server):
    """A container. Its pid is the engine's: on a Mac or on Windows it belongs to Docker's own machine."""

    def __init__(self, index: int, port: int, container: Container, peers: Network, address: str) -> None:
        super().__init__(index, f"127.0.0.1:{port}", container.name)
        self._container = container
        self._peers = peers
        self._address = address

    def ended(self) -> bool:
        with self._order("state"):
            return self._status() not in ("created", "running", "restarting")

    def send(self, signum: signal.Signals) -> None:
        """To the server, the container's only process.

        Not Docker's own pause: on a busy machine the kernel may take too long to freeze a container, and runc
        (1.1 to 1.5, cgroup v2) then leaves it frozen while Docker holds it for running, and won't thaw it.
        """
        with self._order(signum.name):
            if self._status() == "running":
                self._container.kill(signal=signum.name)

    def end(self, signum: signal.Signals) -> None:
        if signum == signal.SIGKILL:
            self.send(signum)
        with self._order("end"):
            self._container.stop(timeout=10)  # SIGTERM first

    def restart(self) -> None:
        with self._order("restart"):
            if self._status() != "running":
                self._container.start()

    def partition(self) -> None:
        with self._order("partition"):
            if self._with_peers():
                self._peers.disconnect(self._container, force=True)

    def heal(self) -> None:
        with self._order("heal"):
            if not self._with_peers():
                self._peers.connect(self._container, ipv4_address=self._address)

    def log_tail(self, lines: int = 20) -> str:
        with self._order("log"):
            return self._container.logs(tail=lines).decode(errors="replace")

    @contextmanager
    def _order(self, verb: str) -> Iterator[None]:
        with engine_errors(f"{verb} of server {self.index}"):
            yield
            self._status()
            self.pid = self._container.attrs["State"]["Pid"] or None

    def _status(self) -> str:
        self._container.reload()
        return self._container.status

    def _with_peers(self) -> bool:
        self._container.reload()
        return self._peers.name in self._container.attrs["NetworkSettings"]["Networks"]


def look() -> str:
    """What there is. Starts and pulls nothing; raises UnavailableError, with what would help."""
    image = os.environ.get("LAB_IMAGE", IMAGE)
    notes: list[str] = []
    with engine_errors("Docker refuses"), closing(connect(notes.append)) as engine:
        there = engine.images.list(image)
    return "; ".join([f"a Docker engine, {'with' if there else 'which has yet to pull'} {image}", *notes])


def start(count: int, say: Say, sleep: Sleep) -> Ensemble:
    """Start `count` containers and wait until they form an ensemble; on failure, leave nothing behind."""
    image = os.environ.get("LAB_IMAGE", IMAGE)  # for a mirror, or another version
    run = f"{LABEL}-{uuid.uuid4().hex[:8]}"
    with engine_errors("Docker refuses"), ExitStack() as undo:
        engine = undo.enter_context(closing(connect()))
        sweep(engine)
        ensure_image(engine, image, say, sleep)
        undo.callback(remove, engine, f"{RUN_LABEL}={run}")
        networks = [network(engine, run, name) for name in ("peers", "clients")]
        servers = [_server(engine, image, run, index, count, networks) for index in range(1, count + 1)]
        started = Ensemble("docker", f"Docker containers ({image})", servers, undo.pop_all().close)
        undo.callback(started.close)
        started.wait_ready(sleep=sleep)
        undo.pop_all()
    return started


def _server(
    engine: docker.DockerClient, image: str, run: str, index: int, count: int, networks: list[Network]
) -> DockerServer:
    """Create and start one server, on another port if that one was taken meanwhile."""
    peers, clients = networks
    peers.reload()
    subnet = ipaddress.ip_network(peers.attrs["IPAM"]["Config"][0]["Subnet"])
    # Fixed addresses, not names: Java remembers what a name meant, also after the network has changed.
    addresses = {number: str(subnet[number + 1]) for number in range(1, count + 1)}
    for attempt in range(1, 4):
        (port,) = free_ports(1)
        container = engine.containers.create(
            image,
            name=f"{run}-{index}-{attempt}",
            labels=labels_of(run),
            network=clients.name,
            ports={"2181/tcp": ("127.0.0.1", port)},
            environment=_environment(index, addresses),
            log_config=LogConfig(type="json-file", config={"max-size": "5m"}),
        )
        server = DockerServer(index, port, container, peers, addresses[index])
        try:
            server.heal()
            server.restart()
            return server
        except EnsembleError as exc:
            if "port is already allocated" not in str(exc) and "address already in use" not in str(exc):
                raise
    raise UnavailableError(f"no free port for server {index}")


def _environment(index: int, addresses: dict[int, str]) -> dict[str, str]:
    """The official image's variables. It writes ZOO_CFG_EXTRA after its own defaults, and the last counts."""
    settings = {
        "ZOO_MY_ID": str(index),
        # A server that restarts while it is cut off has no address of its own to listen on: any will do.
        "ZOO_CFG_EXTRA": " ".join([*ensemble.CONFIGURATION, "quorumListenOnAllIPs=true"]),
        "SERVER_JVMFLAGS": " ".join(ensemble.JVM_FLAGS),
    }
    if len(addresses) > 1:
        settings["ZOO_SERVERS"] = " ".join(
            f"server.{i}={host}:2888:3888;2181" for i, host in addresses.items()
        )
    return settings
