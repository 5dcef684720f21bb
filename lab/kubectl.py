"""The tools of a cluster: run with a deadline, ended after a signal, and read to the end.

What a tool says goes to standard error while it says it, and is kept: a failure's reason is in there.
"""

import json
import shutil
import signal
import subprocess
import sys
import threading
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from tempfile import TemporaryFile
from typing import IO, Any

from lab.interrupts import KILL, Interrupts, end

WHERE = {
    "minikube": "https://minikube.sigs.k8s.io/docs/start (kind, Docker Desktop: docs/kubernetes.md)",
    "kubectl": "https://kubernetes.io/docs/tasks/tools",
}
TICK_S = 0.05
END_S = 5.0  # for a tool to end after SIGTERM
NAMESPACE = "default"  # the one that storage.yaml and rbac.yaml name
ASK_S = 30.0  # for a question to the cluster


class ClusterError(Exception):
    """The cluster, or a tool for it, is not as needed. One line that says what to do."""


class TooSlow(ClusterError):
    """A tool, or what was waited for, has taken its time: nobody knows how it would have ended."""


@dataclass(frozen=True)
class Said:
    """How a tool ended, and all that it said."""

    status: int
    output: str
    errors: str

    @property
    def last_line(self) -> str:
        lines = (self.errors + self.output).strip().splitlines()
        return lines[-1].strip() if lines else f"status {self.status}"

    @property
    def reason(self) -> str:
        """The line that explains a failure.

        minikube and kubectl print progress on standard output and the reason on standard error. minikube
        follows its reason with suggestions and links.
        """
        lines = [line.strip() for line in self.errors.splitlines() if line.strip()]
        fatal = [line for line in lines if "Exiting due to" in line]
        return (fatal or lines or [self.last_line])[-1]


def context_of(environ: Mapping[str, str]) -> str:
    """minikube names a cluster's context like its profile."""
    return environ.get("MINIKUBE_PROFILE") or "minikube"


def kubectl(context: str) -> list[str]:
    """The beginning of every kubectl command: the cluster is always named, so no other is ever changed."""
    return ["kubectl", "--context", context, "--namespace", NAMESPACE]


def nodes_of(context: str, interrupts: Interrupts) -> dict[str, str]:
    """Those that take pods, each with its runtime: ``docker://28.4.0``. Raises ClusterError if none does."""
    said = run(["kubectl", "--context", context, "get", "nodes", "-o", "json"], interrupts)
    try:
        nodes = {
            str(node["metadata"]["labels"]["kubernetes.io/hostname"]): str(
                node["status"]["nodeInfo"]["containerRuntimeVersion"]
            )
            for node in json.loads(said.output)["items"]
            # minikube says that it is done before its node is ready.
            if {taint["key"] for taint in node["spec"].get("taints", ())} <= {"node.kubernetes.io/not-ready"}
        }
    except (ValueError, LookupError, TypeError):
        nodes = {}
    if not nodes:
        raise ClusterError(f"no node of {context} takes pods: kubectl --context {context} get nodes")
    return nodes


def has_local_volumes(context: str, interrupts: Interrupts) -> bool:
    """Whether new volumes are folders of the first node, as minikube's own storage class makes them."""
    default = r'?(@.metadata.annotations.storageclass\.kubernetes\.io/is-default-class=="true")'
    words = ["get", "storageclass", "-o", f"jsonpath={{.items[{default}].provisioner}}"]
    return "k8s.io/minikube-hostpath" in run([*kubectl(context), *words], interrupts).output


def on_node(node: str, manifests: str, *, zookeeper: bool) -> str:
    """The same, with all workers on one node, for ``/shared`` is a folder of it; and ZooKeeper, if asked."""
    # The one stands in every pod's specification, the other in the workers'.
    place = f"\n      {'enableServiceLinks' if zookeeper else 'serviceAccountName'}: "
    return manifests.replace(place, f'\n      nodeSelector: {{kubernetes.io/hostname: "{node}"}}{place}')


def run(
    command: Sequence[str],
    interrupts: Interrupts,
    deadline_s: float = ASK_S,
    *,
    show: bool = False,  # what it says is for the user, too
    given: str = "",
) -> Said:
    """Run a tool to its end. Raises ClusterError if it isn't there, TooSlow if it takes too long."""
    if shutil.which(command[0]) is None:
        raise ClusterError(f"{command[0]} isn't installed: {WHERE.get(command[0], 'install it')}")
    with TemporaryFile("w+") as stdin:  # not a pipe, which would have to be filled while the tool reads it
        stdin.write(given)
        stdin.seek(0)
        pipe = subprocess.PIPE
        process: Any = subprocess.Popen(
            command, stdin=stdin, stdout=pipe, stderr=pipe, text=True, errors="replace"
        )
    output, errors = OutputReader(process.stdout, show), OutputReader(process.stderr, show)
    try:
        if not interrupts.until(lambda: process.poll() is not None, deadline_s, TICK_S):
            raise TooSlow(f"no end within {round(deadline_s, 1):g} s: {' '.join(command)}")
    finally:
        end(process, signal.SIGTERM, KILL, within_s=END_S)
    return Said(process.returncode, output.heard(), errors.heard())


class OutputReader:
    """Reads to the end what a tool says, in a thread of its own, so that it never waits for us."""

    def __init__(self, stream: IO[str], show: bool = False, keep: int | None = None) -> None:
        self.lines: list[str] = []  # all, or the first of them
        self._keep = keep
        self._thread = threading.Thread(target=self._listen, args=(stream, show), daemon=True)
        self._thread.start()

    def heard(self) -> str:
        """All of it, once the tool has ended. (A child of its own may hold the pipe for longer.)"""
        self._thread.join(END_S)
        return "".join(self.lines)

    def _listen(self, stream: IO[str], show: bool) -> None:
        with stream:
            for line in stream:
                if self._keep is None or len(self.lines) < self._keep:
                    self.lines.append(line)
                if show:
                    sys.stderr.write(line)
                    sys.stderr.flush()
