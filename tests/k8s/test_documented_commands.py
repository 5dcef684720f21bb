"""These tests check that every documented cluster command is valid and names things that exist."""

import os
import re
import shlex
import shutil
from itertools import pairwise

import pytest

from tests.commands import ended
from tests.conftest import ROOT
from tests.docs.pages import PAGES as ALL_PAGES, blocks
from tests.docs.test_commands import CLUSTER
from tests.k8s.conftest import RUNNING
from tests.k8s.fake_tool import CONTAINERD_ENGINE, FLAGS, understood
from tests.k8s.manifests import K8S, built, containers, key, labels_of_pods, of_kind, workloads

GUIDES = ("docs/guides/kubernetes.md", "docs/guides/other-clusters.md")
PAGES = ("README.md", *GUIDES)
# As the course's notes print them, with any pod in the place of <pod>.
NOTES = """\
eval $(minikube docker-env)
docker build -t zk-app:latest .
kubectl apply -f k8s/storage.yaml
kubectl apply -f k8s/zookeeper.yaml
kubectl apply -f k8s/rbac.yaml
kubectl apply -f k8s/app.yaml
kubectl rollout status deployment/zk-app
kubectl get pods -l app=zk-app
kubectl exec -it deployment/zk-app -- python3 demo_easy_eventual.py
kubectl exec -it deployment/zk-app -- python3 demo_medium_primary_backup.py
kubectl exec -it deployment/zk-app -- python3 demo_hard_quorum.py
kubectl port-forward svc/master-service 8080:80""".splitlines()
KINDS = {"deployment": "Deployment", "statefulset": "StatefulSet", "svc": "Service"}
OBJECTS = built()
IMAGE = "docker.io/library/zk-app:latest"


def lines_of(page):
    """Return the lines of a page's code blocks, without comments."""
    text = (ROOT / page).read_text(encoding="utf-8")
    blocks = re.findall(r"```(?:sh|powershell)\n(.*?)```", text, flags=re.S)
    return [line.split("  #")[0].strip() for block in blocks for line in block.splitlines() if line.strip()]


def pasted(page):
    """Return the lines that a reader pastes into a shell. For the README, only those of "On minikube"."""
    text = (ROOT / page).read_text(encoding="utf-8")
    part = re.search(r"^## On minikube\n(.*?)^## ", text, flags=re.M | re.S)
    blocks = re.findall(r"```sh\n(.*?)```", part[1] if part else text, flags=re.S)
    return "".join(blocks).splitlines()


COMMANDS = sorted(set(CLUSTER).union(*map(lines_of, GUIDES)))  # includes Windows commands


def test_readme_has_the_course_commands_in_order():
    assert [line for line in pasted("README.md") if line in NOTES] == NOTES


@pytest.mark.parametrize("page", PAGES)
def test_pasted_commands_mean_the_same_in_bash_and_zsh(page):
    """Interactive zsh has no # comments and rejects unmatched globs. Both shells read <name> as a file."""
    lines = [re.sub(r" < \w+\.py$", "", line) for line in pasted(page)]  # this redirection is intended
    assert not [line for line in lines if re.search(r"[#<>*?\[]", line)]


def test_readme_commands_run_from_minikube_start_to_cleanup(tools):
    tools.install("minikube", "kubectl", "docker")
    tools.cluster(runtime=None, running=False)
    lines = [line for line in pasted("README.md") if "port-forward" not in line]  # it goes on until Ctrl-C
    typed(tools, lines)

    assert tools.cluster() | {"images": {}} == RUNNING | {"runtime": None, "running": False}


# The cluster code blocks of all pages, without the commands that run until Ctrl-C.
BLOCKS = {
    f"{block.page} {number}": lines
    for page in ALL_PAGES
    for number, block in enumerate(blocks(page), 1)
    if block.kind == "sh" and set(block.lines) & set(CLUSTER) and "collect" not in block.text
    if (lines := [line for line in block.lines if not re.search("port-forward|make page|--watch", line)])
}


@pytest.mark.slow
@pytest.mark.parametrize("shell", ["bash", "zsh"])
@pytest.mark.parametrize("name", BLOCKS)
def test_code_block_runs_when_pasted_whole(name, shell, tools):
    if shutil.which(shell) is None:
        pytest.skip(f"no {shell} on this machine")
    tools.install("minikube", "kubectl", "docker", "kind")
    tools.cluster(images={"minikube": {IMAGE: "of a build before"}})
    typed(tools, BLOCKS[name], shell)


def typed(tools, lines, shell="bash"):
    """Run the lines in a shell with the fake tools, and assert that they succeed."""
    result = run_lines(tools, lines, shell, "-e")
    assert result.returncode == 0, result.stderr


def run_lines(tools, lines, *shell):
    """Run the lines with this shell command and the fake tools, and return the ended process."""
    environ = {"PATH": f"{tools.bin}:{os.environ['PATH']}"}
    (clone := tools.folder / "clone").mkdir()  # a redirection must not overwrite a developer's own file
    written = re.findall(r">\s*(\S+)", " ".join(lines))
    for entry in ROOT.iterdir():
        if entry.name not in written:
            (clone / entry.name).symlink_to(entry)
    return ended(*shell, input="\n".join(lines), env=environ, cwd=clone)


@pytest.fixture
def course_on_containerd(tools):
    """The result of the course's commands up to the rollout, after a plain `minikube start`."""
    tools.install("minikube", "kubectl", "docker")
    tools.cluster(runtime=None, running=False)
    deployment = NOTES[: NOTES.index("kubectl get pods -l app=zk-app")]
    return run_lines(tools, ["minikube start", *deployment], "bash")


def test_the_course_commands_start_no_worker_on_containerd(course_on_containerd):
    assert re.search("(?s)experimental.*404 page not found.*timed out", course_on_containerd.stderr)


@pytest.mark.parametrize("file", ["docs/guides/kubernetes.md", "homework/instructor/handout_texts.py"])
def test_the_remedy_for_the_failed_build_starts_the_workers(file, course_on_containerd, tools):
    text = (ROOT / file).read_text(encoding="utf-8")
    symptom, target = re.search(r'`docker build` fails with "(.+?)", run\s`make (\w+)`', text).groups()
    assert symptom in course_on_containerd.stderr
    status, _, errors = tools.run(target, DOCKER_HOST=CONTAINERD_ENGINE)  # in the same terminal
    assert status == 0, errors
    assert IMAGE in tools.cluster()["images"]["minikube"]


@pytest.mark.parametrize("runtime", ["docker", "containerd"])
def test_the_upgrade_replaces_the_image_on_the_node(runtime, tools):
    text = (ROOT / "docs/guides/kubernetes.md").read_text(encoding="utf-8")
    section = text.partition("### Upgrade without make")[2].partition("\n### ")[0]
    tools.install("minikube", "kubectl", "docker")
    tools.cluster(runtime=runtime, images={"minikube": {IMAGE: "old"}})
    typed(tools, re.findall(r"```sh\n(.*?)```", section, flags=re.S))
    assert tools.cluster()["images"]["minikube"][IMAGE] != "old"


def test_upgrade_applies_the_manifests_before_restarting_workers():
    """Release 10.0 has no separate probe port, so it never becomes ready with a newer app.yaml."""
    lines = lines_of("docs/guides/kubernetes.md")
    assert lines[lines.index("kubectl rollout restart deployment/zk-app") - 1] == "kubectl apply -k k8s"


def test_documented_commands_use_known_subcommands_and_flags():
    for command in COMMANDS:  # what is refused is named in the error
        plain = re.sub(r"\$\(.*?\)", "WORD", re.sub(r"^eval \$\((.*)\)$", r"\1", command))
        for part in plain.split(" | "):
            if part.split()[0] in FLAGS:
                understood(shlex.split(part))


@pytest.mark.slow
@pytest.mark.parametrize("command", [name for name in FLAGS if name.startswith(("kubectl", "docker"))])
def test_real_tool_has_every_flag_of_its_fake(command):
    tool, *words = command.split()
    if shutil.which(tool) is None:
        pytest.skip(f"no {tool} on this machine to ask")
    ask = [tool, "options"] if command == "kubectl" else [tool, *words, "--help"]
    help_text = ended(*ask, check=True).stdout
    known = set(re.findall(r"(?<=[\s,])--?[a-zA-Z][a-z-]*", help_text))
    assert {flag.rstrip("=") for flag in FLAGS[command].split()} <= known


@pytest.mark.parametrize("line", COMMANDS)
def test_every_kubectl_command_names_what_exists(line):
    for command in line.split(" | "):
        if command.startswith("kubectl"):
            names_what_exists(command)


def names_what_exists(command):
    """Assert that the files, labels, objects and ports in a kubectl command exist."""
    words = shlex.split(re.sub(r"<(\w+)>", r"\1", command))
    for option, value in pairwise(words):
        if option == "-f" and value != "-":
            assert (ROOT / value).exists()
        if option == "-k" or (words[1] == "kustomize" and value.startswith("k8s")):
            assert (ROOT / value / "kustomization.yaml").is_file()
        if option == "-l":
            assert value in LABELS
    for word in words:
        check_name(word)


def check_name(word):
    kind, slash, name = word.partition("/")
    if slash and kind in KINDS:
        assert (KINDS[kind], name) in [key(manifest) for manifest in OBJECTS]
    if re.fullmatch(r"zookeeper-\d", word):
        assert int(word[-1]) < 3
    if re.fullmatch(r"\w+\.py", word):
        assert (ROOT / word).is_file()
    if (fits := re.fullmatch(r"(\d+):(\d+)", word)) is not None:
        assert int(fits[2]) in SERVICE_PORTS


# The labels of the pod templates, and the label that the master sets on itself.
LABELS = {
    f"{name}={value}" for manifest in workloads(OBJECTS) for name, value in labels_of_pods(manifest).items()
}
LABELS.add("role=master")
SERVICE_PORTS = {
    port["port"] for manifest in of_kind(OBJECTS, "Service") for port in manifest["spec"]["ports"]
}


@pytest.mark.parametrize("command", [line for line in COMMANDS if " zk-app:" in line])
def test_documented_image_name_matches_the_deployment(command):
    image = next(word for word in shlex.split(command) if ":" in word)
    assert image in {
        container["image"] for app in of_kind(OBJECTS, "Deployment") for container in containers(app)
    }


@pytest.mark.parametrize("path", sorted(K8S.rglob("[!.]*.yaml")), ids=lambda path: path.name)
def test_every_file_that_a_manifest_names_exists(path):
    text = path.read_text(encoding="utf-8")
    for name in re.findall(r"\b(?:app|k8s|overlays|hardening)/[\w/-]+(?:\.(?:py|yaml))?", text):
        assert (ROOT / name).exists() or (K8S / name).exists(), name
