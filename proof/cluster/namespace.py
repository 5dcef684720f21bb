"""A corner of a cluster: a namespace, and a copy of ``k8s/`` with other names. Nothing of it stays."""

import json
import os
import re
import shlex
import shutil
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from app.place import command
from lab.deploy import PROVISIONER_FOLDER, build, image_ids
from lab.interrupts import Interrupts
from lab.kubectl import (
    WHERE,
    ClusterError,
    Said,
    TooSlow,
    context_of,
    has_local_volumes,
    nodes_of,
    on_node,
    run,
)

TOP = Path(__file__).resolve().parents[2]
LIMIT_S = 2400.0  # for all steps together: they take twenty minutes where nothing else runs
# For the image, a cluster of kind, and the cleaning: the network's speed is not what is tried.
PREPARING_S, CLEANING_S = 900.0, 180.0
IMAGE_RETRY_S = 5.0  # between two attempts to remove an image that a container still uses


def say(line: str) -> None:
    print(line, file=sys.stderr, flush=True)


class Corner:
    """Where the steps run their commands: the namespace of this name; ``folder`` has the copy of ``k8s/``."""

    def __init__(
        self, context: str, name: str, image: str, folder: Path, nodes: list[str], interrupts: Interrupts
    ) -> None:
        self.image = image
        self.nodes = nodes  # those that may fail, for the cluster is ours
        self.rest = interrupts.sleep
        self._own = ["--context", context, "--namespace", name]  # so no other namespace is ever changed
        self._folder, self._interrupts = folder, interrupts
        self._deadline = time.monotonic() + LIMIT_S

    def run(self, line: str, *, given: str = "", status: int = 0) -> str:
        """One command line, to its end; its output. Raises ClusterError if it ends with another status."""
        say(f"$ {line}")
        said = self._piped(line, given, show=True)
        if said.status != status:
            raise ClusterError(f"{line}: status {said.status}, not {status}: {said.last_line}")
        return said.output

    def until(self, line: str, fits: Callable[[str], bool]) -> str:
        """Ask until what it says fits, whatever its status; that answer."""
        say(f"$ {line}")
        while True:
            said = self._piped(line, "", show=False)
            if fits(said.output + said.errors):
                return said.output.strip()
            if time.monotonic() > self._deadline:
                raise TooSlow(f"{line}: not what was waited for: {said.last_line}")
            self._interrupts.sleep(0.5)

    def _piped(self, line: str, given: str, *, show: bool) -> Said:
        """The last command of a line; what one before it says is its input."""
        first, _, rest = line.partition(" | ")
        words = [re.sub(r"^k8s\b", f"{self._folder}/k8s", word) for word in shlex.split(first)]
        left_s = max(1.0, self._deadline - time.monotonic())
        show_it = show and not rest
        own = self._own if words[0] == "kubectl" else []
        said = run([words[0], *own, *words[1:]], self._interrupts, left_s, show=show_it, given=given)
        return self._piped(rest, said.output, show=show) if rest and said.status == 0 else said


@contextmanager
def corner(image: str | None, interrupts: Interrupts) -> Iterator[Corner]:
    """On the cluster of the current context, or on one that kind makes. Raises ClusterError."""
    name = f"zk-trial-{uuid.uuid4().hex[:6]}"
    left: list[str] = []
    with ExitStack() as closing:

        def later(line: str, given: str = "") -> None:
            closing.callback(_undo, line, given, left)

        folder = Path(closing.enter_context(tempfile.TemporaryDirectory()))
        context = _reached(name, folder, interrupts, later)
        if context == context_of(os.environ):
            later(f"minikube -p {context} ssh -- sudo rm -rf {PROVISIONER_FOLDER}/{name}")
            if not image:
                closing.callback(_remove_minikube_image, context, f"zk-app:{name}", left)
        image = image or _built(context, f"zk-app:{name}", interrupts, later)
        nodes = sorted(nodes_of(context, interrupts))
        node, ours = nodes[0], nodes if context == f"kind-{name}" else []
        zookeeper = has_local_volumes(context, interrupts)
        _copy(folder / "k8s", name, image, None if ours else node, zookeeper=zookeeper)
        say(f"-- on {context}, in a namespace that is deleted at the end: {name}")
        kubectl = f"kubectl --context {context} --namespace {name}"
        # In the opposite order.
        for rule in ("validatingadmissionpolicy", "validatingadmissionpolicybinding"):
            later(f"{kubectl} delete {rule} {name} --ignore-not-found")
        later(f"{kubectl} delete pv {name} --ignore-not-found")
        later(f"{kubectl} delete namespace {name}")
        later(f"{kubectl} wait --for=jsonpath={{.status.phase}}=Succeeded pod/sweep --timeout=60s")
        later(f"{kubectl} apply -f -", _sweep(name, image, node))
        later(f"{kubectl} delete deployment,statefulset,pod --all --grace-period=5")
        _do(f"{kubectl} create namespace {name}", interrupts)
        yield Corner(context, name, image, folder, ours, interrupts)
    if left:
        raise ClusterError(f"it is left behind, for this failed: {left[0]}")


def _reached(name: str, folder: Path, interrupts: Interrupts, later: Callable[[str], None]) -> str:
    """The context of a cluster that answers."""
    if shutil.which("kubectl") is None:
        raise ClusterError(f"kubectl isn't installed: {WHERE['kubectl']}")
    current = run(["kubectl", "config", "current-context"], interrupts).output.strip()
    if current and run(["kubectl", "--context", current, "get", "--raw", "/readyz"], interrupts).status == 0:
        return current
    if shutil.which("kind") is None:
        raise ClusterError(
            f"kubectl reaches none ({current or 'no context'}), and kind isn't installed: kind.sigs.k8s.io"
        )
    later(f"kind delete cluster --name {name}")
    # /shared is below /data. Pods start on the workers alone.
    node = {"role": "worker", "extraMounts": [{"hostPath": f"{folder}/data", "containerPath": "/data"}]}
    plan = {
        "kind": "Cluster",
        "apiVersion": "kind.x-k8s.io/v1alpha4",
        "nodes": [{"role": "control-plane"}, *[node] * 3],
    }
    (folder / "kind.yaml").write_text(json.dumps(plan), encoding="utf-8")
    _do(f"kind create cluster --name {name} --wait 180s --config {folder}/kind.yaml", interrupts)
    return f"kind-{name}"


def _built(context: str, image: str, interrupts: Interrupts, later: Callable[[str], None]) -> str:
    """The image, where the cluster's nodes find it."""
    if context == context_of(os.environ):
        nodes = nodes_of(context, interrupts)
        build(context, image, nodes[min(nodes)], interrupts)
        return image
    kind = context.removeprefix("kind-")
    if kind == context != "docker-desktop":
        example = command("test-cluster", "--image registry.example.org/zk-app:1")
        raise ClusterError(f"{context} pulls its images: push this one, and name it: {example}")
    later(f"docker rmi {image}")
    # The label makes it an image of its own: containerd removes one with all its names.
    _do(f"docker build --label build={image} -t {image} {TOP}", interrupts)
    if kind != context:
        for node in run(["kind", "get", "nodes", "--name", kind], interrupts).output.split():
            later(f"docker exec {node} crictl rmi {image}")
        _do(f"kind load docker-image {image} --name {kind}", interrupts)
    return image


def _do(line: str, interrupts: Interrupts) -> None:
    say(f"$ {line}")
    said = run(shlex.split(line), interrupts, PREPARING_S, show=True)
    if said.status != 0:
        raise ClusterError(f"{line}: {said.reason}")


def _undo(line: str, given: str, left: list[str]) -> None:
    """Clean up. What fails, or is ended by another Ctrl-C, is said, and all else is removed all the same."""
    say(f"$ {line}")
    try:
        said = run(shlex.split(line), Interrupts(), CLEANING_S, show=True, given=given)
        why = said.reason if said.status else ""
    except ClusterError as error:
        why = str(error)
    if why:
        left.append(f"{line}: {why}")
        say(f"LEFT BEHIND: {left[-1]}")


def _remove_minikube_image(profile: str, image: str, left: list[str]) -> None:
    """Remove an image from minikube, or add it to ``left``.

    An exited container holds its image until the kubelet removes the container. Until then
    ``minikube image rm`` keeps the image and still exits with status 0, so only the list of images is proof.
    """
    line = f"minikube -p {profile} image rm {image}"
    interrupts = Interrupts()

    def try_to_remove() -> bool:
        run(shlex.split(line), interrupts, CLEANING_S)
        return not image_ids(profile, image, interrupts)

    say(f"$ {line}")
    try:
        if interrupts.until(try_to_remove, CLEANING_S, IMAGE_RETRY_S):
            return
        reason = f"the image is still there after {CLEANING_S:g} s"
    except ClusterError as error:
        reason = str(error)
    left.append(f"{line}: {reason}")
    say(f"LEFT BEHIND: {left[-1]}")


def _copy(folder: Path, name: str, image: str, node: str | None, *, zookeeper: bool) -> None:
    """``k8s/``, with other names; on one node, unless all of them have the same ``/data``."""
    names = {
        "namespace: default": f"namespace: {name}",
        r"shared-data-pv\b": name,
        "/data/shared": f"/data/{name}",
        "zk-app-own-label": name,
        "image: zk-app:latest": f"image: {image}",
    }
    shutil.copytree(TOP / "k8s", folder)
    for path in folder.rglob("*.yaml"):
        text = path.read_text(encoding="utf-8")
        text = on_node(node, text, zookeeper=zookeeper) if node else text
        for old, new in names.items():
            text = re.sub(old, new, text)
        path.write_text(text, encoding="utf-8")


def _sweep(name: str, image: str, node: str) -> str:
    """A pod that removes the node's folder, which outlives every object."""
    container = {
        "name": "sweep", "image": image, "imagePullPolicy": "IfNotPresent",
        "securityContext": {"runAsUser": 0}, "command": ["rm", "-rf", f"/data/{name}"],
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
    }  # fmt: skip
    spec = {
        "nodeSelector": {"kubernetes.io/hostname": node}, "restartPolicy": "Never", "containers": [container],
        "volumes": [{"name": "data", "hostPath": {"path": "/data", "type": "DirectoryOrCreate"}}],
    }  # fmt: skip
    return json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "sweep"}, "spec": spec})
