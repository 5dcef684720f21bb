"""This module lists the steps of the cluster test in order, and runs them.

Each command is printed as it is run. A step's docstring is printed as its heading.
"""

import json
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from app.exit_statuses import INTERRUPTED
from lab.course_modules import DEMOS
from lab.interrupts import Interrupts
from lab.kubernetes.kubectl import ClusterError, ClusterTimeout, run
from proof.on_kubernetes.namespace import ClusterNamespace, say, temporary_namespace

OVERLAY = "kubectl kustomize --load-restrictor LoadRestrictionsNone k8s/{} | kubectl {} -f -"
READY = "kubectl rollout status deployment/zk-app"
URL = "http://master-service"
IDLE = "--image-pull-policy=IfNotPresent --command -- sleep 1h"
MASTER = "kubectl get pods -l role=master -o name"
MASTERS_NODE = "kubectl get pods -l role=master -o jsonpath={.items[*].spec.nodeName}"
# In seconds: an upload's timeout (longer than all pods need to restart), how long workers stay down, and how
# long a node stays paused (longer than Kubernetes needs to mark it NotReady).
UPLOAD_TIMEOUT_S, OUTAGE_S, SILENT_S = 150, 600, 120
LECTURE_CALLS = (
    "from demo_medium_primary_backup import master_synchronous_write; master_synchronous_write('order'); "
    "from demo_hard_quorum import quorum_read, quorum_write; quorum_write('red', 'x'); "
    "assert quorum_read('x') == b'red'"
)
FASTER = "; try again with more CPUs for the cluster, or when the machine is idle"


def apply_in_any_order(namespace: ClusterNamespace) -> None:
    """Apply the manifests one by one, in reverse order."""
    for file in ("app", "rbac", "zookeeper", "storage"):
        namespace.run(f"kubectl apply -f k8s/{file}.yaml")
    namespace.run(READY)
    namespace.run("kubectl get pods -l app=zk-app")


def play_the_demos(namespace: ClusterNamespace) -> None:
    """Run the scripts, their functions and the tours in a pod, and check that no run leaves its root."""
    in_a_pod = "kubectl exec deployment/zk-app --"
    for script in DEMOS.values():
        namespace.run(f"{in_a_pod} python3 {script}")
    namespace.run(f"{in_a_pod} python3 demo_easy_eventual.py --live chunk_size=2048")
    namespace.run(f'{in_a_pod} python3 -c "{LECTURE_CALLS}"')
    with ThreadPoolExecutor(2) as pool:
        easy = pool.submit(namespace.run, f"{in_a_pod} python3 -m app.demo easy")
        namespace.run(f"{in_a_pod} python3 -m app.demo medium")
        easy.result()
    namespace.run(f"{in_a_pod} python3 -m app.demo hard")
    namespace.run(
        f"{in_a_pod} timeout --preserve-status -s INT 8 python3 -m app.demo hard", status=INTERRUPTED
    )
    namespace.until("kubectl exec zookeeper-0 -- zkCli.sh ls /demos", lambda output: "[]" in output)


def lose_the_master(namespace: ClusterNamespace) -> None:
    """Delete and then kill the master's pod, and check that the master label moves each time."""
    for at_once in ("", " --force --grace-period=0"):
        old = namespace.until(MASTER, lambda now: now.count("pod/") == 1)
        namespace.run(f"kubectl delete pod -l role=master{at_once}")
        namespace.until(MASTER, lambda now: "pod/" in now and old not in now)  # noqa: B023 (called at once)
    namespace.run(READY)


@contextmanager
def uploading(namespace: ClusterNamespace, timeout_s: int, node: str = "") -> Iterator[None]:
    """Keep uploading from a client pod during the ``with`` block, and check every result.

    Args:
        timeout_s: The time within which each upload must be acknowledged.
        node: The node for the client pod, or "" for any node.
    """
    script = Path(__file__).with_name("uploader.py").read_text(encoding="utf-8")
    place = json.dumps({"spec": {"nodeName": node}})
    namespace.run("kubectl delete pod client --ignore-not-found --now")
    namespace.run(f"kubectl run client --image={namespace.image} --overrides='{place}' {IDLE}")
    namespace.run("kubectl wait --for=condition=Ready pod/client --timeout=60s")
    line = f"kubectl exec -i client -- python3 - {URL} /tmp {timeout_s}"
    with ThreadPoolExecutor(1) as pool:
        uploads = pool.submit(namespace.run, line, given=script)
        try:
            namespace.until(
                "kubectl exec client -- ls /tmp", lambda output: "begun" in output or uploads.done()
            )
            if uploads.done():
                uploads.result()  # raises the uploader's failure, so that no fault is injected in vain
            yield
        finally:
            namespace.run("kubectl exec client -- touch /tmp/enough")
        uploads.result()


def upload_through_faults(namespace: ClusterNamespace) -> None:
    """Keep uploading during a rolling restart, the loss of all servers, and the loss of all workers."""
    with uploading(namespace, UPLOAD_TIMEOUT_S):
        namespace.run("kubectl rollout restart deployment/zk-app")
        namespace.run(READY)
        namespace.run("kubectl delete pod -l app=zookeeper")
        namespace.run("kubectl rollout status statefulset/zookeeper")
        namespace.run("kubectl delete pod -l app=zk-app")
        namespace.run(READY)


def lose_three_workers(namespace: ClusterNamespace) -> None:
    """Remove three of five workers for ten minutes, and check that acknowledged jobs finish afterwards."""
    with uploading(namespace, OUTAGE_S + UPLOAD_TIMEOUT_S):
        namespace.run("kubectl scale deployment/zk-app --replicas=2")
        namespace.rest(OUTAGE_S)
        namespace.run("kubectl scale deployment/zk-app --replicas=5")
        namespace.run(READY)


def lose_the_masters_node(namespace: ClusterNamespace) -> None:
    """Pause the master's node, and check that the cluster accepts uploads again within a minute."""
    if not namespace.nodes:
        say("SKIPPED: a node is paused only in a kind cluster that this test has created")
        return
    namespace.until("kubectl get pods -l app=zk-app -o name", lambda output: output.count("pod/") == 5)
    node = namespace.until(MASTERS_NODE, lambda output: output.strip() in namespace.nodes)
    with uploading(namespace, 60, next(other for other in namespace.nodes if other != node)):
        namespace.run(f"docker pause {node}")
        try:
            namespace.rest(SILENT_S)
        finally:  # also after Ctrl-C, or the clean-up would wait for the paused node's pods
            run(["docker", "unpause", node], Interrupts(), show=True)
        namespace.run(READY)


def remove(namespace: ClusterNamespace) -> None:
    """Remove the deployment with the documented commands."""
    namespace.run("kubectl delete -k k8s")
    namespace.run("kubectl delete pvc -l app=zookeeper")


def harden(namespace: ClusterNamespace) -> None:
    """Apply k8s/hardening, and check that znodes need a password and a worker can label only its own pod."""
    namespace.run("kubectl create secret generic zk-auth --from-literal=ZK_AUTH=app:of-this-trial")
    namespace.run(OVERLAY.format("hardening", "apply"))
    namespace.run(READY)
    namespace.until(
        "kubectl exec zookeeper-0 -- zkCli.sh get /epoch", lambda output: "nsufficient permission" in output
    )
    another = (
        "import os; from app.cluster.master_label import OwnPod; "
        "from app.worker_settings import WorkerSettings; "
        "at = WorkerSettings.from_environment(os.environ).kubernetes; "
        "OwnPod('client', at).set_label('role', 'master')"
    )
    namespace.until(
        f'kubectl exec deployment/zk-app -- python3 -c "{another}"',
        lambda output: "a worker changes its own pod only" in output,
    )
    namespace.run("kubectl exec deployment/zk-app -- python3 demo_medium_primary_backup.py")
    namespace.run("kubectl exec deployment/zk-app -- python3 -m app.demo medium")
    namespace.run(OVERLAY.format("hardening", "delete"))
    namespace.run("kubectl delete pvc -l app=zookeeper")


def shrink_and_spread(namespace: ClusterNamespace) -> None:
    """Run the overlay small. Only validate the overlay multi-node, which needs your own storage class."""
    namespace.run(OVERLAY.format("overlays/small", "apply"))
    namespace.run(READY)
    namespace.run("kubectl exec deployment/zk-app -- python3 -m app.demo easy")
    namespace.run(OVERLAY.format("overlays/small", "delete"))
    namespace.run("kubectl delete pvc -l app=zookeeper")
    namespace.run(OVERLAY.format("overlays/multi-node", "apply --dry-run=server"))


STEPS: tuple[Callable[[ClusterNamespace], None], ...] = (
    apply_in_any_order, play_the_demos, lose_the_master, upload_through_faults, lose_three_workers,
    lose_the_masters_node, remove, harden, shrink_and_spread,
)  # fmt: skip


def run_all(image: str | None) -> str:
    """Run all steps, print the verdict and return it.

    Returns:
        ``held`` if all steps passed, ``violated`` if a step or the clean-up failed, or ``in doubt`` if
            time ran out or no step could start (for example, without a cluster).
    """
    began, at = time.monotonic(), ""
    with Interrupts() as interrupts:
        try:
            with temporary_namespace(image, interrupts) as namespace:
                for step in STEPS:
                    at = step.__name__.replace("_", " ")
                    say(f"== {step.__doc__}")
                    step(namespace)
                at = "clean up"
        except ClusterError as error:
            slow = isinstance(error, ClusterTimeout)
            verdict = "violated" if at and not slow else "in doubt"
            print(f"VERDICT {verdict}: {at or 'the test could not start'}: {error}{FASTER if slow else ''}")
            return verdict
    skipped = 0 if namespace.nodes else 1
    took = f"{len(STEPS) - skipped} steps in {time.monotonic() - began:.0f} s"
    print(f"VERDICT held: {took}; all test resources were removed")
    return "held"
