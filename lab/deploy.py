"""`make deploy` and `make undeploy`: the notes' commands on minikube, one by one, each with a deadline.

The image is built inside of minikube, so nothing is pushed or pulled. Applying twice is applying once; what
runs already is replaced pod by pod: ZooKeeper's servers first, then the workers, which need their quorum.
"""

import argparse
import json
import os
import re
import uuid

from app import place
from lab.console import print_to_stderr
from lab.interrupts import Interrupts
from lab.kubectl import (
    NAMESPACE,
    ClusterError,
    Said,
    context_of,
    has_local_volumes,
    kubectl,
    nodes_of,
    on_node,
    run,
)
from lab.weeks import TOP

MANIFESTS = TOP / "k8s"
IMAGE = "zk-app:latest"
MEMORY_MIB, SMALL_MEMORY_MIB = 4096, 3072
START_S = 900.0  # the first start downloads a machine of half a gigabyte
BUILD_S = 900.0  # the first build downloads Python and the packages
ROLLOUT_S = 420  # the first one pulls ZooKeeper's image
DELETE_S = 120
# minikube's status where it has never been started; and where it runs, and another kubeconfig names it.
NO_PROFILE, NO_CONTEXT = 85, 4

NEXT = """\
Five workers and their ZooKeeper are ready. What now:
  kubectl config use-context {profile}
  kubectl get pods -l app=zk-app -L role
  kubectl exec -it deployment/zk-app -- python3 demo_easy_eventual.py
  kubectl exec -it deployment/zk-app -- python3 demo_medium_primary_backup.py
  kubectl exec -it deployment/zk-app -- python3 demo_hard_quorum.py
For the page's lesson and faults: kubectl set env deployment/zk-app CLASSROOM=1
When you are done: {undeploy}
The master's page, on http://localhost:8080 while this runs: {page}"""

LEFT = """\
Removed, with ZooKeeper's volumes. What is left:
  pictures and results on the node:  minikube ssh -- sudo rm -rf /data/shared
  the machine:                       minikube stop, or minikube delete"""


def deploy(arguments: argparse.Namespace, interrupts: Interrupts) -> int:
    """build the image and run it on minikube: three ZooKeeper servers and five workers"""
    profile = arguments.context
    named = "" if profile == context_of(os.environ) else f"--context {profile}"
    remove = place.command("undeploy", named)
    run(["kubectl", "version", "--client"], interrupts)  # is it there? Said before minikube starts
    status = run(["minikube", "status", "-p", profile], interrupts).status
    if status != 0:
        usual_mib = SMALL_MEMORY_MIB if arguments.small else MEMORY_MIB
        _start(profile, arguments.memory or usual_mib, interrupts, new=status == NO_PROFILE)
    nodes = nodes_of(profile, interrupts)
    first = min(nodes)  # minikube names it like the profile, and the others after it
    words = ["get", "statefulset/zookeeper", "--ignore-not-found", "-o", "jsonpath={.spec.replicas}"]
    servers = _checked(words, run([*kubectl(profile), *words], interrupts)).output
    small = servers == "1" if servers else arguments.small  # two new ones would outvote the one with the data
    if small != arguments.small:
        print_to_stderr(f"ZooKeeper keeps its data and its number of servers, {servers}; {remove} ends both")
    build(profile, IMAGE, nodes[first], interrupts)
    folder = MANIFESTS / "overlays" / "small" if small else MANIFESTS
    # The files of an overlay lie above its folder, which kustomize allows only with this option.
    words = ["kustomize", "--load-restrictor", "LoadRestrictionsNone", str(folder)]
    manifests = _checked(words, run(["kubectl", *words], interrupts)).output
    if len(nodes) > 1:
        local = has_local_volumes(profile, interrupts)
        who = "pods" if local else "workers"
        print_to_stderr(f"of {len(nodes)} nodes {first} takes all {who}, for their volumes are folders of it")
        manifests = on_node(first, manifests, zookeeper=local)
    objects = re.split(r"^---\n", manifests, flags=re.MULTILINE)
    workers = next(one for one in objects if "kind: Deployment\n" in one)
    objects.remove(workers)
    _do(profile, ["apply", "-f", "-"], interrupts, given="---\n".join(objects))
    _rollout(profile, "statefulset/zookeeper", "app=zookeeper", interrupts)
    applied = _do(profile, ["apply", "-f", "-"], interrupts, given=workers).output
    if "deployment.apps/zk-app created" not in applied:  # the same words, another image behind them
        _do(profile, ["rollout", "restart", "deployment/zk-app"], interrupts)
    _rollout(profile, "deployment/zk-app", "app=zk-app", interrupts)
    print(NEXT.format(profile=profile, undeploy=remove, page=place.command("page", named)))
    return 0


def undeploy(arguments: argparse.Namespace, interrupts: Interrupts) -> int:
    """remove from minikube what deploy has put there"""
    profile = arguments.context
    status = run(["minikube", "status", "-p", profile], interrupts).status
    if status == NO_CONTEXT:
        remedy = f"minikube -p {profile} update-context, and this again"
        raise ClusterError(f"minikube ({profile}) runs, but kubectl's configuration lacks it: {remedy}")
    if status != 0:
        print_to_stderr(f"minikube ({profile}) isn't running, so nothing is removed")
        return 0
    patience = ["--ignore-not-found", f"--timeout={DELETE_S}s"]
    words = ["get", "pvc", "-l", "app=zookeeper", "-o", "jsonpath={.items[*].metadata.name}"]
    claims = _checked(words, run([*kubectl(profile), *words], interrupts)).output.split()
    _do(profile, ["delete", "-k", str(MANIFESTS), *patience], interrupts)
    # A StatefulSet leaves its volumes behind, in case that was a mistake.
    _do(profile, ["delete", "pvc", "-l", "app=zookeeper", *patience], interrupts)
    if claims:  # a minikube that was restarted since leaves their folders, where the next volumes would begin
        folders = [f"/tmp/hostpath-provisioner/{NAMESPACE}/{claim}" for claim in claims]
        run(["minikube", "-p", profile, "ssh", "--", "sudo", "rm", "-rf", *folders], interrupts, show=True)
    print(LEFT)
    return 0


def _start(profile: str, memory_mib: int, interrupts: Interrupts, *, new: bool) -> None:
    print_to_stderr(f"starting minikube ({profile}) with {memory_mib} MiB; the first time takes minutes")
    start = ["minikube", "start", "-p", profile, f"--memory={memory_mib}", "--cpus=2"]
    # With Docker's engine the notes' `eval $(minikube docker-env)` works, too. An old machine keeps its own.
    said = run([*start, *(["--container-runtime=docker"] if new else [])], interrupts, START_S, show=True)
    if said.status != 0:
        if re.search(r"Exiting due to RSRC_\w*MEM", said.errors + said.output):
            raise ClusterError(
                f"minikube can't have {memory_mib} MiB of memory: give Docker or this machine more, or run "
                f"a single ZooKeeper server in less: {place.command('deploy', '--small')}"
            )
        raise ClusterError(f"minikube doesn't start ({said.last_line}): minikube logs, or minikube delete")


def build(profile: str, image: str, runtime: str, interrupts: Interrupts) -> None:
    """On minikube's first node. Raises ClusterError if it fails: minikube itself ends with 0 then, too.

    So each build has a label of its own, which makes it another image, and the name has to lead there. (A
    second name would do on Docker; containerd removes an image with all its names.)
    """
    print_to_stderr(f"building {image} on minikube ({profile}), which runs {runtime}")
    before = _named(profile, image, interrupts)
    # For Docker's own build, or for BuildKit's, which containerd has.
    spelled = "--build-opt=opt={}:{}" if runtime.startswith("containerd") else "--build-opt={}={}"
    options = [spelled.format("label", f"build={uuid.uuid4().hex}")]
    if mirror := os.environ.get("PIP_INDEX_URL"):
        options.append(spelled.format("build-arg", f"PIP_INDEX_URL={mirror}"))
    words = ["minikube", "-p", profile, "image", "build", "-t", image, *options, str(TOP)]
    said = run(words, interrupts, BUILD_S, show=True)
    if said.status != 0 or not _named(profile, image, interrupts) - before:
        raise ClusterError(f"the image can't be built ({said.last_line}): what went wrong stands above")


def _named(profile: str, image: str, interrupts: Interrupts) -> set[str]:
    """The images that a name leads to: more than one where the nodes differ."""
    said = run(["minikube", "-p", profile, "image", "ls", "--format=json"], interrupts)
    try:
        images = json.loads(said.output)
        return {one["id"] for one in images if f"docker.io/library/{image}" in (one["repoTags"] or ())}
    except (ValueError, LookupError, TypeError) as error:
        raise ClusterError(f"minikube image ls: {said.last_line}") from error


def _rollout(profile: str, what: str, label: str, interrupts: Interrupts) -> None:
    print_to_stderr(f"waiting for {what} (at most {ROLLOUT_S} s)")
    words = [*kubectl(profile), "rollout", "status", what, f"--timeout={ROLLOUT_S}s"]
    said = run(words, interrupts, ROLLOUT_S + 30.0, show=True)
    if said.status == 0:
        return
    reasons = '{.items[*].status.conditions[?(@.reason=="Unschedulable")].message}'
    why = run([*kubectl(profile), "get", "pods", "-l", label, "-o", f"jsonpath={reasons}"], interrupts)
    if "Insufficient memory" in why.output:
        more, less = place.command("deploy", "--memory 6144"), place.command("deploy", "--small")
        raise ClusterError(
            f"minikube has not enough memory for all pods: minikube delete, then {more}; "
            f"or {place.command('undeploy')}, then {less} for a single ZooKeeper server"
        )
    raise ClusterError(
        f"{what} isn't ready ({said.last_line}): look with kubectl get pods, "
        f"kubectl describe pods -l {label}, kubectl logs -l {label} --all-containers"
    )


def _do(profile: str, words: list[str], interrupts: Interrupts, given: str = "") -> Said:
    said = run([*kubectl(profile), *words], interrupts, DELETE_S + 30.0, show=True, given=given)
    return _checked(words, said)


def _checked(words: list[str], said: Said) -> Said:
    if said.status != 0:
        if name := re.search(r'([\w.]+ "\S+") is invalid: ', said.errors):  # our own are valid
            raise ClusterError(f"another {name[1]} is there; if it may go: {place.command('undeploy')} first")
        raise ClusterError(f"kubectl {words[0]}: {said.last_line}")
    return said
