"""This module sets up a test namespace and a renamed copy of ``k8s/``, and removes both afterwards."""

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

from app.command_hints import command_hint
from app.exit_statuses import IN_DOUBT
from app.project.folders import TOP
from lab.interrupts import Interrupts
from lab.kubernetes.deploy import PROVISIONER_FOLDER, build, image_ids
from lab.kubernetes.kubectl import (
    INSTALL_URLS,
    ClusterError,
    ClusterTimeout,
    CommandResult,
    context_of,
    has_local_volumes,
    nodes_of,
    pin_to_node,
    run,
)

LIMIT_S = 2400.0  # for all steps together, which take twenty minutes on an otherwise idle machine
# Limits for building the image or a kind cluster, and for clean-up. Network speed is not under test.
PREPARING_S, CLEANING_S = 900.0, 180.0
IMAGE_RETRY_S = 5.0  # between two attempts to remove an image that a container still uses


def say(line: str) -> None:
    """Print a progress line to stderr."""
    print(line, file=sys.stderr, flush=True)


class ClusterNamespace:
    """The test namespace in which the steps run their commands.

    Args:
        context: The kubectl context.
        name: The name of the namespace.
        folder: The directory that contains the copy of ``k8s/``.

    Attributes:
        image: The container image under test.
        nodes: The nodes that a step may disable. Empty unless the test created the cluster itself.
        rest: Sleeps for a number of seconds, and can be interrupted.
    """

    def __init__(
        self, context: str, name: str, image: str, folder: Path, nodes: list[str], interrupts: Interrupts
    ) -> None:
        self.image = image
        self.nodes = nodes
        self.rest = interrupts.sleep
        self._own = ["--context", context, "--namespace", name]  # so no other namespace is ever changed
        self._folder, self._interrupts = folder, interrupts
        self._deadline = time.monotonic() + LIMIT_S

    def run(self, line: str, *, given: str = "", status: int = 0) -> str:
        """Run a command line to completion and return its output.

        Args:
            given: The text for the command's standard input.
            status: The expected exit status.

        Raises:
            ClusterTimeout: The command was a demo that ended in doubt, as it may on a slow machine.
            ClusterError: The command exited with another status.
        """
        say(f"$ {line}")
        result = self._piped(line, given, show=True)
        if result.status != status:
            is_in_doubt = result.status == IN_DOUBT and "VERDICT in doubt" in result.output
            kind = ClusterTimeout if is_in_doubt else ClusterError
            raise kind(f"{line}: exit status {result.status} instead of {status}: {result.last_line}")
        return result.output

    def until(self, line: str, fits: Callable[[str], bool]) -> str:
        """Repeat a command until ``fits`` accepts its stdout and stderr, and return its stdout.

        The exit status is ignored.

        Raises:
            ClusterTimeout: The time limit for all steps has passed.
        """
        say(f"$ {line}")
        while True:
            result = self._piped(line, "", show=False)
            if fits(result.output + result.errors):
                return result.output.strip()
            if time.monotonic() > self._deadline:
                raise ClusterTimeout(f"{line}: timed out waiting for the expected output: {result.last_line}")
            self._interrupts.sleep(0.5)

    def _piped(self, line: str, given: str, *, show: bool) -> CommandResult:
        """Run a pipeline, and return the result of its last command or of the first that fails."""
        first, _, rest = line.partition(" | ")
        words = [re.sub(r"^k8s\b", f"{self._folder}/k8s", word) for word in shlex.split(first)]
        left_s = max(1.0, self._deadline - time.monotonic())
        show_it = show and not rest
        own = self._own if words[0] == "kubectl" else []
        result = run([words[0], *own, *words[1:]], self._interrupts, left_s, show=show_it, given=given)
        return self._piped(rest, result.output, show=show) if rest and result.status == 0 else result


@contextmanager
def temporary_namespace(image: str | None, interrupts: Interrupts) -> Iterator[ClusterNamespace]:
    """Create a test namespace, and remove everything that the test created when the block ends.

    The cluster of the current kubectl context is used. If that cluster is unreachable, kind creates one.

    Args:
        image: An image that the nodes can pull, or None to build one.

    Raises:
        ClusterError: The setup failed, or something could not be removed.
    """
    name = f"zk-trial-{uuid.uuid4().hex[:6]}"
    left: list[str] = []
    with ExitStack() as closing:

        def later(line: str, given: str = "") -> None:
            closing.callback(_run_clean_up, line, given, left)

        folder = Path(closing.enter_context(tempfile.TemporaryDirectory()))
        context = _connect_cluster(name, folder, interrupts, later)
        if context == context_of(os.environ):
            later(f"minikube -p {context} ssh -- sudo rm -rf {PROVISIONER_FOLDER}/{name}")
            if not image:
                closing.callback(_remove_minikube_image, context, f"zk-app:{name}", left)
        image = image or _build_image(context, f"zk-app:{name}", interrupts, later)
        nodes = sorted(nodes_of(context, interrupts))
        node, ours = nodes[0], nodes if context == f"kind-{name}" else []
        zookeeper = has_local_volumes(context, interrupts)
        _copy(folder / "k8s", name, image, None if ours else node, zookeeper=zookeeper)
        say(f"-- testing on {context} in the namespace {name}, which is deleted at the end")
        kubectl = f"kubectl --context {context} --namespace {name}"
        # These clean-up commands run in reverse order.
        for rule in ("validatingadmissionpolicy", "validatingadmissionpolicybinding"):
            later(f"{kubectl} delete {rule} {name} --ignore-not-found")
        later(f"{kubectl} delete pv {name} --ignore-not-found")
        later(f"{kubectl} delete namespace {name}")
        later(f"{kubectl} wait --for=jsonpath={{.status.phase}}=Succeeded pod/sweep --timeout=60s")
        later(f"{kubectl} apply -f -", _clean_up_pod(name, image, node))
        later(f"{kubectl} delete deployment,statefulset,pod --all --grace-period=5")
        _run_command(f"{kubectl} create namespace {name}", interrupts)
        yield ClusterNamespace(context, name, image, folder, ours, interrupts)
    if left:
        raise ClusterError(f"test resources remain in the cluster, because this command failed: {left[0]}")


def _connect_cluster(name: str, folder: Path, interrupts: Interrupts, later: Callable[[str], None]) -> str:
    """Return the context of a reachable cluster, creating one with kind if necessary."""
    if shutil.which("kubectl") is None:
        raise ClusterError(f"kubectl is not installed: {INSTALL_URLS['kubectl']}")
    current = run(["kubectl", "config", "current-context"], interrupts).output.strip()
    if current and run(["kubectl", "--context", current, "get", "--raw", "/readyz"], interrupts).status == 0:
        return current
    if shutil.which("kind") is None:
        raise ClusterError(
            f"kubectl reaches no cluster ({current or 'no context'}), "
            "and kind is not installed: see kind.sigs.k8s.io"
        )
    later(f"kind delete cluster --name {name}")
    # /shared is stored below /data. Pods start only on the worker nodes.
    node = {"role": "worker", "extraMounts": [{"hostPath": f"{folder}/data", "containerPath": "/data"}]}
    plan = {
        "kind": "Cluster",
        "apiVersion": "kind.x-k8s.io/v1alpha4",
        "nodes": [{"role": "control-plane"}, *[node] * 3],
    }
    (folder / "kind.yaml").write_text(json.dumps(plan), encoding="utf-8")
    _run_command(f"kind create cluster --name {name} --wait 180s --config {folder}/kind.yaml", interrupts)
    return f"kind-{name}"


def _build_image(context: str, image: str, interrupts: Interrupts, later: Callable[[str], None]) -> str:
    """Build the image where the cluster's nodes can find it, and return its name."""
    if context == context_of(os.environ):
        nodes = nodes_of(context, interrupts)
        build(context, image, nodes[min(nodes)], interrupts)
        return image
    kind = context.removeprefix("kind-")
    if kind == context != "docker-desktop":
        example = command_hint("test-cluster", "--image registry.example.org/zk-app:1")
        raise ClusterError(
            f"{context} cannot use a local image. Push the image to a registry, and pass its name: {example}"
        )
    later(f"docker rmi {image}")
    # The label makes the image unique, because containerd removes an image together with all of its names.
    _run_command(f"docker build --label build={image} -t {image} {shlex.quote(str(TOP))}", interrupts)
    if kind != context:
        for node in run(["kind", "get", "nodes", "--name", kind], interrupts).output.split():
            later(f"docker exec {node} crictl rmi {image}")
        _run_command(f"kind load docker-image {image} --name {kind}", interrupts)
    return image


def _run_command(line: str, interrupts: Interrupts) -> None:
    say(f"$ {line}")
    result = run(shlex.split(line), interrupts, PREPARING_S, show=True)
    if result.status != 0:
        raise ClusterError(f"{line}: {result.reason}")


def _run_clean_up(line: str, given: str, left: list[str]) -> None:
    """Run a clean-up command.

    If it fails or a second Ctrl-C interrupts it, report that and add it to ``left``, so that the remaining
    clean-up still runs.
    """
    say(f"$ {line}")
    try:
        result = run(shlex.split(line), Interrupts(), CLEANING_S, show=True, given=given)
        reason = result.reason if result.status else ""
    except ClusterError as error:
        reason = str(error)
    if reason:
        left.append(f"{line}: {reason}")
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
    """Copy ``k8s/`` with the test's resource names.

    The pods are pinned to ``node``, which is None if all nodes share the same ``/data``.
    """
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
        text = pin_to_node(node, text, zookeeper=zookeeper) if node else text
        for old, new in names.items():
            text = re.sub(old, new, text)
        path.write_text(text, encoding="utf-8")


def _clean_up_pod(name: str, image: str, node: str) -> str:
    """Return the manifest of a pod that removes the test's directory, which outlives every object."""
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
