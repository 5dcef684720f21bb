"""This module runs ZooKeeper servers as Docker containers, and manages their networks and clean-up.

Each ensemble has two private networks. The servers talk to each other on the first, and the second carries
the published client ports. Disconnecting a container from the first network partitions it from its peers,
while its clients stay connected.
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
import urllib3
from docker.context.config import get_current_context_name, get_meta_file
from docker.credentials import StoreError
from docker.errors import APIError, DockerException, ImageNotFound, NotFound
from docker.models.containers import Container
from docker.models.networks import Network
from docker.types import IPAMConfig, IPAMPool, LogConfig
from docker.utils import kwargs_from_env

from lab.console import print_to_stderr
from lab.real_servers import ensemble
from lab.real_servers.ensemble import (
    Ensemble,
    EnsembleError,
    PrintLine,
    Server,
    Sleep,
    UnavailableError,
    free_ports,
)

LABEL = "k8s-zk-lab"  # its value: the supervisor's process id
HOST_LABEL = "k8s-zk-lab.host"  # several machines may share an engine
RUN_LABEL = "k8s-zk-lab.run"
PULL_S = 180.0
RESPONSE_TIMEOUT_S = 30  # an engine that listens may still be busy
DEFAULT_SOCKET = "unix:///var/run/docker.sock"
LAB_NETWORK = int(ipaddress.ip_address("198.18.0.0"))


@contextmanager
def engine_errors(doing: str) -> Iterator[None]:
    """Convert errors of the Docker SDK into an EnsembleError whose message begins with ``doing``."""
    try:
        yield
    except (DockerException, requests.RequestException) as exc:
        raise EnsembleError(doing, _one_line(exc)) from exc


def connect(say: PrintLine = print_to_stderr) -> docker.DockerClient:
    """Return a client for the engine that the ``docker`` command uses.

    If that engine publishes its ports on another machine, this machine's own engine is used instead.

    Args:
        say: Tells the user when another engine is used.

    Raises:
        UnavailableError: No engine responds, or this user may not use it.
    """
    configured_url = os.environ.get("DOCKER_HOST") or _host_of(os.environ.get("DOCKER_CONTEXT"))
    url = next(
        candidate
        for candidate in (configured_url, _host_of(None), DEFAULT_SOCKET)
        if is_local_engine(candidate, os.environ)
    )
    elsewhere = (
        ""
        if url == configured_url
        else f"the Docker engine at {configured_url} publishes its ports on another machine, and "
    )
    try:
        _probe_socket(url)
        tls = kwargs_from_env().get("tls", False) if url == os.environ.get("DOCKER_HOST") else False
        engine = docker.DockerClient(url, timeout=RESPONSE_TIMEOUT_S, tls=tls)
        engine.ping()
    except PermissionError as exc:
        remedy = "run `sudo usermod -aG docker $USER`, then log in again"
        raise UnavailableError(
            f"you do not have permission to use the Docker engine at {url}", remedy
        ) from exc
    # The SDK's RequestException is an OSError. An invalid address raises ValueError.
    except (OSError, DockerException, ValueError) as exc:
        raise UnavailableError(
            f"{elsewhere}no Docker engine responds at {url}", f"start Docker ({_one_line(exc)})"
        ) from exc
    if elsewhere:
        say(f"{elsewhere}the local engine is used instead: {url}")
    return engine


def is_local_engine(url: str, environ: Mapping[str, str]) -> bool:
    """Return whether the engine at ``url`` publishes loopback ports on this machine.

    minikube's engine does not, even if it is reached through a loopback address. It is recognized by a
    variable that `minikube docker-env` sets.
    """
    by_network = url.startswith(("tcp://127.", "tcp://localhost"))
    return url.startswith("unix:") or (by_network and not environ.get("MINIKUBE_ACTIVE_DOCKERD"))


def _host_of(context: str | None) -> str:
    """Return the engine URL of a Docker context. None means the current context."""
    name = context or get_current_context_name()
    try:
        found = json.loads(Path(get_meta_file(name)).read_text(encoding="utf-8"))
        return str(found["Endpoints"]["docker"]["Host"])
    except OSError, ValueError, LookupError, TypeError:  # "default" has no file
        return DEFAULT_SOCKET


def _probe_socket(url: str) -> None:
    """Raise OSError if nothing listens on a Unix socket. The SDK would leak its socket in that case."""
    if url.startswith("unix:"):
        with socket.socket(socket.AF_UNIX) as probe:
            probe.settimeout(RESPONSE_TIMEOUT_S)
            probe.connect(url.removeprefix("unix:").removeprefix("//"))


def ensure_image(engine: docker.DockerClient, image: str, say: PrintLine, sleep: Sleep) -> None:
    """Pull the image unless it is present. The pull runs in a thread, because the SDK has no timeout.

    Args:
        engine: The Docker client.
        image: The image's name and tag.
        say: Prints a line for the user.
        sleep: Called while waiting, so that a signal can stop the wait.

    Raises:
        UnavailableError: The pull failed, or took longer than PULL_S.
    """
    try:
        engine.images.get(image)
        return
    except ImageNotFound:
        say(f"pulling {image} (at most {PULL_S:g} s)")
    failure: list[str] = []

    def pull() -> None:
        try:
            _pull(engine, image)
        except (DockerException, requests.RequestException, urllib3.exceptions.HTTPError) as exc:
            reason = _one_line(exc)
            # The SDK discards the error that ended a download, and then fails to find the image.
            if "No such image" in reason or isinstance(exc, urllib3.exceptions.HTTPError):
                reason = f"the download did not finish; `docker pull {image}` shows why"
            failure.append(reason)

    thread = threading.Thread(target=pull, daemon=True)
    thread.start()
    deadline = time.monotonic() + PULL_S
    while thread.is_alive() and time.monotonic() < deadline:
        sleep(0.1)
    if thread.is_alive() or failure:
        slow = f"the download timed out; run `docker pull {image}`, then try again"
        raise UnavailableError(f"cannot pull {image}", "".join(failure) or slow)


def _pull(engine: docker.DockerClient, image: str) -> None:
    """Pull with the user's login, or anonymously if the credential helper fails, as it often does in WSL2."""
    with warnings.catch_warnings(action="ignore"):  # the SDK also warns about that failure
        try:
            engine.images.pull(image)
        except DockerException as exc:
            if not isinstance(exc.__cause__, StoreError):
                raise
            engine.images.pull(image, auth_config={})


def labels_of(run: str) -> dict[str, str]:
    """Return the labels that mark a Docker object as belonging to this process, machine and run."""
    return {LABEL: str(os.getpid()), HOST_LABEL: socket.gethostname(), RUN_LABEL: run}


def network(engine: docker.DockerClient, run: str, name: str) -> Network:
    """Create a bridge network in 198.18.0.0/15, and return it.

    RFC 2544 reserves that range for test networks. Docker's own address pools are few. The "peers" network
    is internal, so Docker never publishes ports through it, and a container can be disconnected from it.

    Args:
        engine: The Docker client.
        run: The name of this run, which prefixes the network's name.
        name: The network's purpose, such as "peers" or "clients".

    Raises:
        UnavailableError: No free subnet was found.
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
    raise UnavailableError(
        f"no free subnet in {ipaddress.ip_address(LAB_NETWORK)}/15", "remove unused Docker networks"
    )


def remove(engine: docker.DockerClient, label: str) -> None:
    """Remove all containers, networks and volumes with this label, including those of a failed start."""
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


def remove_orphans(engine: docker.DockerClient) -> None:
    """Remove the Docker objects that killed supervisors on this machine have left behind."""
    host_filter: dict[str, str | list[str] | bool] = {"label": f"{HOST_LABEL}={socket.gethostname()}"}
    containers = engine.containers.list(all=True, filters=host_filter, ignore_removed=True)
    found = [container.labels for container in containers]
    found += [network.attrs["Labels"] for network in engine.networks.list(filters=host_filter)]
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
    """Return the error as one line, preferring the engine's own explanation."""
    message = error.explanation if isinstance(error, APIError) and error.explanation else error
    return " ".join(str(message).split())


# -- servers --

IMAGE = "zookeeper:3.9"


class DockerServer(Server):
    """A ZooKeeper server in a container.

    Its pid is a process ID on the engine's machine. On macOS and Windows, that is Docker's virtual machine.
    """

    def __init__(self, index: int, port: int, container: Container, peers: Network, address: str) -> None:
        super().__init__(index, f"127.0.0.1:{port}", container.name)
        self._container = container
        self._peers = peers
        self._address = address

    def ended(self) -> bool:
        with self._order("state"):
            return self._status() not in ("created", "running", "restarting")

    def send(self, signum: signal.Signals) -> None:
        """Send a signal to the server, which is the container's only process.

        Pausing uses a signal instead of `docker pause`. On a busy machine the kernel may take too long to
        freeze a container. runc (1.1 to 1.5, cgroup v2) then leaves it frozen, while Docker considers it
        running and will not unfreeze it.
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
        """Wrap a Docker call: convert its errors, and refresh ``pid`` afterwards."""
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


def describe_backend() -> str:
    """Describe the Docker engine and whether it has the image, without starting or pulling anything.

    Raises:
        EnsembleError: The engine cannot be used. An UnavailableError names the remedy.
    """
    image = os.environ.get("LAB_IMAGE", IMAGE)
    notes: list[str] = []
    with engine_errors("Docker reported an error"), closing(connect(notes.append)) as engine:
        has_image = engine.images.list(image)
    return "; ".join(
        [f"a Docker engine, {'with' if has_image else 'which still has to download'} {image}", *notes]
    )


def start(count: int, say: PrintLine, sleep: Sleep) -> Ensemble:
    """Start ``count`` containers and return them once they form an ensemble. On failure, remove them.

    Args:
        count: The number of servers.
        say: Prints a line for the user.
        sleep: Called while waiting, so that a signal can stop the wait.
    """
    image = os.environ.get("LAB_IMAGE", IMAGE)  # for a mirror, or another version
    run = f"{LABEL}-{uuid.uuid4().hex[:8]}"
    with engine_errors("Docker reported an error"), ExitStack() as undo:
        engine = undo.enter_context(closing(connect()))
        remove_orphans(engine)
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
    """Create and start one server. Retry with another port if the chosen port was taken meanwhile."""
    peers, clients = networks
    peers.reload()
    subnet = ipaddress.ip_network(peers.attrs["IPAM"]["Config"][0]["Subnet"])
    # Use fixed addresses, because Java caches name lookups even after the network has changed.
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
    """Return the official image's variables. ZOO_CFG_EXTRA is written last, so it overrides defaults."""
    settings = {
        "ZOO_MY_ID": str(index),
        # A server that restarts while partitioned lacks its peer address, so it listens on all addresses.
        "ZOO_CFG_EXTRA": " ".join([*ensemble.CONFIGURATION, "quorumListenOnAllIPs=true"]),
        "SERVER_JVMFLAGS": " ".join(ensemble.JVM_FLAGS),
    }
    if len(addresses) > 1:
        settings["ZOO_SERVERS"] = " ".join(
            f"server.{i}={host}:2888:3888;2181" for i, host in addresses.items()
        )
    return settings
