"""This module runs a pod as a Docker container, with options that it reads from the manifests.

Features that Docker lacks are emulated. Services become network aliases, volumes become named volumes, and
the values of the downward API are filled in. There is no kubelet, so the tests restart containers
themselves.
"""

from dataclasses import dataclass
from functools import partial
from typing import Any

import httpx

from lab.real_servers import docker_backend
from tests.conftest import until
from tests.k8s.manifests import Object, containers, mebibytes, pod

NAMESPACE = "default"
# All of tests/k8s/containers runs with a ZooKeeper ACL. The other tests cover running without one.
ZK_AUTH = "app:of-the-containers"
SECRETS = {"zk-auth": {"ZK_AUTH": ZK_AUTH}}


@dataclass(frozen=True)
class Kind:
    """One workload of the manifests.

    Attributes:
        aliases: The names under which its Services reach its pods.
        extra: Further arguments for the Docker SDK that do not come from a manifest.
    """

    workload: Object
    aliases: tuple[str, ...] = ()
    extra: dict[str, Any] | None = None

    @property
    def main(self):
        (container,) = pod(self.workload)["containers"]
        return container

    @property
    def grace_s(self):
        """The time that a pod has to shut down before it is killed. Kubernetes defaults to 30 s."""
        return int(pod(self.workload).get("terminationGracePeriodSeconds", 30))


class Pod:
    """One pod of a workload. It starts at once and exists until :meth:`delete` is called.

    Args:
        run: The prefix for the names of everything that is created in Docker.
        address: The pod's IP address, which it keeps after a disconnection.
    """

    def __init__(self, engine, run, network, kind, name, address):
        self.name = name
        self.address = address
        # The pods serve plain HTTP, so the client need not load the machine's CA certificates.
        self._http = httpx.Client(timeout=2, trust_env=False, verify=False)
        self._engine = engine.api
        self._kind = kind
        self._network = network
        self._aliases = [name, *kind.aliases, f"{name}.{kind.workload['spec'].get('serviceName', 'pods')}"]
        self._volumes = {
            declared["name"]: self._volume(run, declared) for declared in _volumes(kind.workload)
        }
        labels = docker_backend.labels_of(run)
        for volume in self._volumes.values():
            engine.volumes.create(volume, labels=labels)  # an existing volume is kept
        for init_container in containers(kind.workload)[:-1]:
            engine.containers.run(network_mode="none", remove=True, **self._options(init_container))
        endpoint = engine.api.create_endpoint_config(aliases=self._aliases, ipv4_address=address)
        self.container = engine.containers.create(
            name=f"{run}-{name}",
            hostname=name,
            labels=labels,
            network=network.name,
            networking_config={str(network.name): endpoint},
            **self._options(kind.main),
            **(kind.extra or {}),
        )
        self.container.start()

    def _volume(self, run, volume):
        shared = "persistentVolumeClaim" in volume
        return f"{run}-{volume['name']}" if shared else f"{run}-{self.name}-{volume['name']}"

    def _options(self, container):
        """The SDK's keywords for one container of this pod."""
        security = {**pod(self._kind.workload).get("securityContext", {}), **container["securityContext"]}
        memory = container.get("resources", {}).get("limits", {}).get("memory")
        limits = (
            {"mem_limit": f"{mebibytes(memory)}m", "memswap_limit": f"{mebibytes(memory)}m"} if memory else {}
        )
        assert security["allowPrivilegeEscalation"] is False
        return {
            "image": container["image"],
            "entrypoint": container.get("command"),
            "command": container.get("args"),
            "environment": dict(map(self._variable, container.get("env", []))),
            "user": f"{security['runAsUser']}:{security['runAsGroup']}",
            "read_only": security.get("readOnlyRootFilesystem", False),
            "cap_drop": security["capabilities"]["drop"],
            "cap_add": security["capabilities"].get("add", []),
            "security_opt": ["no-new-privileges"],
            "volumes": {
                self._volumes[mount["name"]]: {"bind": mount["mountPath"], "mode": "rw"}
                for mount in container["volumeMounts"]
            },
            **limits,
        }

    def _variable(self, variable):
        """Return the name and value of a variable, resolving secrets and the downward API."""
        if "value" in variable:
            return variable["name"], variable["value"]
        source = variable["valueFrom"]
        if "secretKeyRef" in source:
            return variable["name"], SECRETS[source["secretKeyRef"]["name"]][source["secretKeyRef"]["key"]]
        fields = {"metadata.name": self.name, "metadata.namespace": NAMESPACE, "status.podIP": self.address}
        fields["spec.nodeName"] = "minikube"
        return variable["name"], fields[source["fieldRef"]["fieldPath"]]

    # -- inspection --

    def run(self, *command):
        """Run a command, like `kubectl exec`, and return its exit status and output."""
        started = self._engine.exec_create(self.container.id, list(command))["Id"]
        output = self._engine.exec_start(started).decode()
        return self.status_of(started), output

    def status_of(self, started):
        """Return the exit status of a finished command. Docker may learn it only after the output ends."""
        inspect = partial(self._engine.exec_inspect, started)
        until(lambda: inspect()["ExitCode"] is not None, inspect)
        return int(inspect()["ExitCode"])

    @property
    def url(self):
        return self._url("http")

    def _url(self, port):
        """Return the URL of a port that is given by number or by name."""
        (number,) = (entry["containerPort"] for entry in self._kind.main["ports"] if port in entry.values())
        return f"http://{self.address}:{number}"

    def probed(self):
        """Return whether the manifest's readiness probe succeeds."""
        probe = self._kind.main["readinessProbe"]
        if "exec" in probe:
            self.container.reload()
            running = self.container.status == "running"
            return running and self.container.exec_run(probe["exec"]["command"]).exit_code == 0
        answer = self.get(probe["httpGet"]["path"], probe["httpGet"]["port"])
        return answer is not None and answer.status_code == 200

    def get(self, path, port="http"):
        """Return the response to a GET request, or None if the pod does not answer."""
        try:
            return self._http.get(self._url(port) + path)
        except httpx.TransportError:
            return None

    @property
    def alive_url(self):
        """The URL of the manifest's liveness probe."""
        probe = self._kind.main["livenessProbe"]["httpGet"]
        return f"{self._url(probe['port'])}{probe['path']}"

    def killed_for_memory(self):
        """Return how many processes of this container the OOM killer has killed."""
        look = "cat /sys/fs/cgroup/memory.events /sys/fs/cgroup/memory/memory.oom_control 2>/dev/null"
        found = {}
        for _ in range(10):  # the output of a very short command is sometimes lost
            output = self.container.exec_run(["sh", "-c", look]).output
            found = dict(line.split() for line in output.decode().splitlines())
            if "oom_kill" in found:
                break
        return int(found["oom_kill"])

    def last_words(self):
        """Return the pod's name and the end of its log."""
        return f"{self.name}: {self.container.logs(tail=15).decode(errors='replace')}"

    def used_mb(self):
        """Return the working set in MB, which excludes reclaimable cache, as the kubelet does."""
        report = self.container.stats(stream=False)
        stats = report["memory_stats"]
        return float(stats["usage"] - stats["stats"].get("inactive_file", 0)) / 1e6

    # -- faults and recovery --

    def kill(self):
        self.container.kill()
        self.container.wait(timeout=20)

    def pause(self):
        self.container.kill(signal="SIGSTOP")  # a busy machine's kernel may fail to freeze a whole container

    def cut(self):
        self._network.disconnect(self.container)

    def heal_all(self):
        """Resume, reconnect and restart the container, as far as necessary."""
        self.container.reload()
        if self.container.status == "running":
            self.container.kill(signal="SIGCONT")
        self._network.reload()
        if not self.container.attrs["NetworkSettings"]["Networks"]:
            self._network.connect(self.container, aliases=self._aliases, ipv4_address=self.address)
        if self.container.status == "exited":
            self.container.start()

    def stop(self):
        """Stop the container gracefully, as before a deletion, and return its exit status."""
        self.container.stop(timeout=self._kind.grace_s)
        return int(self.container.wait(timeout=20)["StatusCode"])

    def restart(self):
        self.stop()
        self.container.start()

    def delete(self):
        """Remove the container for good. A replacement pod has another name and another disk."""
        self._http.close()
        self.container.remove(v=True, force=True)


def _volumes(workload):
    claims = workload["spec"].get("volumeClaimTemplates", [])
    return [*pod(workload).get("volumes", []), *({"name": claim["metadata"]["name"]} for claim in claims)]
