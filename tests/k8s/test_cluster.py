"""These tests run ``make test-cluster`` against fake tools and check the commands that it issues."""

import re
import signal

import pytest

from proof.on_kubernetes import namespace, steps
from tests.conftest import ROOT, until
from tests.k8s.manifests import K8S, OVERLAYS, built, everything, of_kind
from tests.k8s.test_documented_commands import lines_of, names_what_exists

pytestmark = pytest.mark.slow

CLUSTER = {
    "config current-context": {"output": "kind-class\n"},
    "-l role=master -o name": {"in turn": ["pod/a\n", "pod/b\n"]},
    "timeout --preserve-status": {"status": 130},
    "ls /demos": {"output": "[]\n"},
    "exec -i client": {"output": "17 uploads: each was taken\n"},
    "client -- ls": {"output": "begun\n"},
    "-l app=zk-app -o name": {"output": "pod/a\n" * 5},
    "spec.nodeName": {"output": "n2"},
    "get /epoch": {"errors": "Insufficient permission : /epoch\n", "status": 1},
    "OwnPod": {"errors": "denied request: a worker changes its own pod only\n", "status": 1},
}
OURS = {"docker.io/library/zk-app:latest": "[]"}  # built from the same files, without a label
NONE = {"config current-context": {"status": 1, "errors": "error: current-context is not set\n"}}


@pytest.fixture
def kind(tools, monkeypatch):
    """A machine with a cluster of kind, which is the current context."""
    monkeypatch.setattr(steps, "OUTAGE_S", 0)
    monkeypatch.setattr(steps, "SILENT_S", 0)
    tools.install("kubectl", "kind", "docker")
    tools.cluster(nodes=["n1", "n2"], runtime="containerd", images=dict.fromkeys(("n1", "n2"), OURS))
    tools.answer(CLUSTER)
    return tools


def given(tools):
    """Return the issued commands without the context, the namespace and generated names."""
    found = []
    for command in tools.commands():
        line = re.sub(r" --context kind-\S+ --namespace zk-trial-\S+", "", command)
        line = re.sub(r"zk-trial-[0-9a-f]{6}", "NAME", line)
        found.append(re.sub(r"\S+/k8s\b", "k8s", line))
    return found


def test_runs_the_readme_commands_and_injects_faults_during_uploads(kind):
    status, output, errors = kind.run("cluster", module="proof")
    commands = given(kind)
    assert status == 0, errors
    assert re.fullmatch(r"VERDICT held: 8 steps .*\n", output)
    assert "17 uploads: each was taken" in errors
    for line in lines_of("README.md"):
        typed = line.replace("exec -it", "exec")
        if line.startswith("kubectl") and "port-forward" not in line:  # a pod in the cluster uploads instead
            assert typed in commands
    for line in (command for command in commands if command.startswith("kubectl")):
        names_what_exists(line)
    script = (ROOT / "proof/on_kubernetes/uploader.py").read_text(encoding="utf-8")
    assert [call["given"] for call in kind.asked() if "exec -i client" in call["asked"]] == [script] * 2
    first, second = during_uploads(commands)
    assert second == [
        "kubectl scale deployment/zk-app --replicas=2",
        "kubectl scale deployment/zk-app --replicas=5",
        "kubectl rollout status deployment/zk-app",
    ]
    assert first == [
        "kubectl rollout restart deployment/zk-app",
        "kubectl rollout status deployment/zk-app",
        "kubectl delete pod -l app=zookeeper",
        "kubectl rollout status statefulset/zookeeper",
        "kubectl delete pod -l app=zk-app",
        "kubectl rollout status deployment/zk-app",
    ]


def during_uploads(commands):
    """Return, for each series of uploads, the commands that were issued while it ran."""
    beside = "\n".join(command for command in commands if "exec -i client" not in command)
    return [
        part.splitlines() for part in re.findall(r"(?s)ls /tmp\n(.*?)kubectl exec client -- touch", beside)
    ]


CLEANING = [
    "kubectl delete deployment,statefulset,pod --all --grace-period=5",
    "kubectl apply -f -",
    "kubectl wait --for=jsonpath={.status.phase}=Succeeded pod/sweep --timeout=60s",
    "kubectl delete namespace NAME",
    "kubectl delete pv NAME --ignore-not-found",
    "kubectl delete validatingadmissionpolicybinding NAME --ignore-not-found",
    "kubectl delete validatingadmissionpolicy NAME --ignore-not-found",
    "docker exec n2 crictl rmi zk-app:NAME",
    "docker exec n1 crictl rmi zk-app:NAME",
    "docker rmi zk-app:NAME",
]


def test_failed_step_is_named_and_everything_is_cleaned_up(kind):
    kind.answer({"delete pod -l app=zookeeper": {"status": 1, "errors": "error: forbidden\n"}})
    status, output, errors = kind.run("cluster", module="proof")
    assert status == 1, errors
    assert output == (
        "VERDICT violated: upload through faults: kubectl delete pod -l app=zookeeper: "
        "exit status 1 instead of 0: error: forbidden\n"
    )
    assert given(kind)[-len(CLEANING) :] == CLEANING


@pytest.mark.parametrize(("status", "verdict"), [(1, "violated"), (4, "in doubt")])
def test_a_demo_that_does_not_hold_passes_on_its_verdict(status, verdict, kind):
    kind.answer({"demo_easy_eventual.py": {"status": status, "output": f"VERDICT {verdict}: why\n"}})
    _, output, errors = kind.run("cluster", module="proof")
    assert output.startswith(f"VERDICT {verdict}: play the demos: "), errors


def test_temporary_image_is_removed_and_the_users_image_is_kept(kind):
    kind.install("minikube")
    kind.answer({"config current-context": {"output": "minikube\n"}})
    status, _, errors = kind.run("cluster", module="proof")
    assert status == 0, errors
    images = kind.cluster()["images"]
    assert images.pop("this machine", {}) == {}
    assert images == {"n1": OURS, "n2": OURS}


def waiting(its):
    its.until("kubectl get pods", lambda output: False)


def running(its):
    its.run("kubectl get pvc")


@pytest.mark.parametrize("step", [waiting, running])
def test_timeout_is_in_doubt_and_suggests_a_remedy(kind, step, monkeypatch, capsys):
    kind.answer({"get pvc": {"seconds": 60}})
    monkeypatch.setenv("PATH", str(kind.bin))
    monkeypatch.setattr(namespace, "LIMIT_S", 0.0)
    monkeypatch.setattr(steps, "STEPS", (step,))
    assert steps.run_all(image="registry.example.org/zk-app:1") == "in doubt"
    output = capsys.readouterr().out
    assert output.startswith(f"VERDICT in doubt: {step.__name__}: ")
    assert output.endswith(f"{steps.FASTER}\n")


def test_ctrl_c_cleans_up_too(kind):
    kind.answer({"rollout status": {"seconds": 60}})
    trying = kind.start("cluster", module="proof")
    until(lambda: any("apply -f" in line for line in kind.commands()), kind.commands)
    trying.send_signal(signal.SIGINT)
    _, errors = trying.communicate(timeout=60)
    assert trying.returncode == 130
    assert "Traceback" not in errors
    assert given(kind)[-len(CLEANING) :] == CLEANING


def test_failed_cleanup_is_reported_as_a_failure(kind):
    kind.answer({"delete pv zk-trial": {"status": 1, "errors": "error: forbidden\n"}})
    status, output, errors = kind.run("cluster", module="proof")
    assert status == 1
    assert "LEFT BEHIND: kubectl" in errors
    assert re.match(r"VERDICT violated: clean up: .*: kubectl", output)
    assert given(kind)[-len(CLEANING) :] == CLEANING


@pytest.mark.parametrize("installed", [(), ("kubectl",)])
def test_missing_cluster_is_in_doubt_with_status_4(tools, installed):
    tools.install(*installed)
    tools.answer(NONE)
    status, output, errors = tools.run("cluster", module="proof")
    assert (status, errors) == (4, "")
    assert re.match(r"VERDICT in doubt: .*: kubectl ", output)
    assert output.count("\n") == 1


def test_kind_cluster_is_created_loses_a_node_and_is_deleted(kind):
    kind.answer(NONE)
    status, _, errors = kind.run("cluster", module="proof")
    commands = given(kind)
    assert status == 0, errors
    assert re.fullmatch(r"kind create cluster --name NAME --wait 180s --config \S+/kind.yaml", commands[1])
    assert during_uploads(commands)[-1][:2] == ["docker pause n2", "docker unpause n2"], "the master's node"
    assert '"nodeName": "n1"' in [command for command in commands if "run client" in command][-1]
    assert not [
        call for call in kind.asked() if "nodeSelector" in call["given"] and "sweep" not in call["given"]
    ]
    assert commands[-1] == "kind delete cluster --name NAME"


def test_remote_cluster_needs_an_image_from_a_registry(kind):
    kind.answer({"config current-context": {"output": "far-away\n"}})
    _, output, _ = kind.run("cluster", module="proof")
    assert re.search(r"far-away .*--image ", output)
    status, _, errors = kind.run("cluster", "--image", "registry.example.org/zk-app:1", module="proof")
    assert status == 0, errors
    assert not [line for line in kind.commands() if line.startswith("docker")]


def test_copied_manifests_differ_only_in_names_and_node_selector(tmp_path):
    namespace._copy(tmp_path / "k8s", "trial", "zk-app:trial", "n2", zookeeper=True)
    words = {
        "shared-data-pv": "trial",
        "zk-app-own-label": "trial",
        "zk-app:latest": "zk-app:trial",
        "/data/shared": "/data/trial",
        "default": "trial",
    }

    def renamed(value):
        if isinstance(value, dict):
            return {name: renamed(below) for name, below in value.items() if name != "nodeSelector"}
        return [renamed(item) for item in value] if isinstance(value, list) else words.get(value, value)

    for folder in (".", *OVERLAYS):
        copied = built(tmp_path / "k8s" / folder)
        assert renamed(copied) == renamed(built(K8S / folder))
    chosen = list(everything(built(tmp_path / "k8s"), lambda name: name == "nodeSelector"))
    assert chosen == [{"kubernetes.io/hostname": "n2"}] * 2
    (volume,) = of_kind(built(tmp_path / "k8s"), "PersistentVolume")
    assert volume["spec"]["claimRef"] == {"namespace": "trial", "name": "shared-data-pvc"}
