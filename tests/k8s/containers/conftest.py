"""These fixtures run three ZooKeeper containers and five workers, as the manifests describe them.

All faults are healed before each test.
"""

import contextlib
import ipaddress
import uuid
from contextlib import ExitStack

import docker
import pytest

from app.zookeeper import paths
from lab.real_servers import docker_backend
from tests.client import Client
from tests.conftest import ROOT, until, znodes_below
from tests.k8s.containers.api import MOUNTED_AT, Api
from tests.k8s.containers.pods import ZK_AUTH, Kind, Pod
from tests.k8s.manifests import K8S, find, read
from tests.lab.conftest import need

# The first build fetches Python's packages.
BUILD_S = 600


class Classroom(Client):
    """The Docker equivalent of what ``kubectl apply -f k8s/`` creates."""

    def __init__(self, engine, run, network, folder):
        super().__init__()
        self._engine = engine
        self._run = run
        self._network = network
        network.reload()
        pool = network.attrs["IPAM"]["Config"][0]
        gateway = str(ipaddress.ip_network(pool["Subnet"])[1])
        self._free = [str(address) for address in ipaddress.ip_network(pool["Subnet"]).hosts()]
        self._free.remove(pool.get("Gateway", gateway))
        self.api = Api(pool.get("Gateway", gateway), folder)
        stateful = find(read(K8S / "zookeeper.yaml"), "StatefulSet")
        deployment = find(read(K8S / "app.yaml"), "Deployment")
        self._server = Kind(stateful, ("zookeeper",))
        self._worker = Kind(
            deployment,
            extra={"mounts": [docker.types.Mount(MOUNTED_AT, str(folder), type="bind", read_only=True)]},
        )
        self.environment = {**self.api.environment, "TASK_TIMEOUT_S": "600"}  # the machine may be busy
        self._worker.main.setdefault("env", []).extend(
            {"name": name, "value": value} for name, value in self.environment.items()
        )
        count = range(stateful["spec"]["replicas"])
        self.servers = [self._pod(self._server, f"zookeeper-{number}") for number in count]
        self.workers = []
        for _ in range(deployment["spec"]["replicas"]):
            self.add()

    def _pod(self, kind, name):
        return Pod(self._engine, self._run, self._network, kind, name, self._free.pop(0))

    def add(self):
        """Start and return a new worker pod with a unique name."""
        worker = self._pod(self._worker, f"zk-app-{uuid.uuid4().hex[:5]}")
        self.workers.append(worker)
        return worker

    def remove(self, worker):
        """Stop and delete a pod, like `kubectl delete pod`, and return its exit status."""
        status = worker.stop()
        self.workers.remove(worker)
        worker.delete()
        self.api.labels.pop(worker.name, None)  # a deleted pod has no labels
        self._free.append(worker.address)
        return status

    # -- inspection --

    @property
    def hosts(self):
        return ",".join(f"{server.address}:2181" for server in self.servers)

    def roles(self):
        """Return the role that each ready pod reports, by pod name."""
        responses = {worker.name: worker.get("/readyz") for worker in self.workers}
        return {
            name: response.json()["role"]
            for name, response in responses.items()
            if response and response.status_code == 200
        }

    def who(self, role):
        """Wait until a worker has this role, and return that worker."""

        def look():
            roles = self.roles()
            return next((worker for worker in self.workers if roles.get(worker.name) == role), None)

        return until(look, self.roles)

    def master_url(self):
        return self.who("master").url

    def leader(self):
        """Wait until ZooKeeper has a leader, and return its pod."""

        def look():
            return next((server for server in self.servers if b"Mode: leader" in self._srvr(server)), None)

        return until(look, lambda: [self._srvr(server) for server in self.servers])

    def _srvr(self, server):
        server.container.reload()
        if server.container.status != "running":
            return b""
        ask = "exec 3<>/dev/tcp/127.0.0.1/2181; printf srvr >&3; cat <&3"
        return server.container.exec_run(["timeout", "2", "bash", "-c", ask]).output

    def znodes(self, *roots):
        """Return the paths of all znodes below the roots."""
        return znodes_below(self.hosts, *roots)

    # -- recovery --

    def settle(self):
        """Wait until all pods are ready, with one master, one backup and five hosted slots."""
        for pod in [*self.servers, *self.workers]:
            until(pod.probed, pod.last_words)
        wanted = sorted(["master", "backup", *["worker"] * (len(self.workers) - 2)])
        until(lambda: sorted(self.roles().values()) == wanted, self.roles)
        until(lambda: len(self.znodes(paths.HOSTS)) == 5, lambda: self.znodes(paths.HOSTS))

    def heal_all(self):
        for pod in [*self.servers, *self.workers]:
            pod.heal_all()
        self.settle()

    def close(self):
        self.http.close()
        self.api.close()
        for pod in [*self.workers, *self.servers]:
            with contextlib.suppress(docker.errors.NotFound):
                pod.delete()


@pytest.fixture(scope="package")  # ZK_AUTH must not reach the clients of other tests
def classroom_of_five(tmp_path_factory):
    """Build the image and start the cluster that the tests of this package share."""
    need("docker")
    run = f"{docker_backend.LABEL}-{uuid.uuid4().hex[:8]}"
    folder = tmp_path_factory.mktemp("containers") / "serviceaccount"
    folder.mkdir()
    with ExitStack() as closing:
        closing.enter_context(pytest.MonkeyPatch.context()).setenv(
            "ZK_AUTH", ZK_AUTH
        )  # for the tests' clients
        engine = docker_backend.connect()
        closing.callback(engine.close)
        engine.api.timeout = BUILD_S
        docker_backend.remove_orphans(engine)
        engine.images.build(path=str(ROOT), tag="zk-app:latest", rm=True)
        network = docker_backend.network(engine, run, "classroom")
        closing.callback(docker_backend.remove, engine, f"{docker_backend.RUN_LABEL}={run}")
        classroom = Classroom(engine, run, network, folder)
        closing.callback(classroom.close)
        classroom.settle()
        yield classroom


@pytest.fixture
def classroom(classroom_of_five):
    """Return the shared cluster after healing the faults of the previous test."""
    classroom_of_five.heal_all()
    return classroom_of_five
