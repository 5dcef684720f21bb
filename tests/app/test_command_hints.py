"""These tests check that a suggested command works in the environment where it is printed."""

import ast
import re
import shlex
from types import SimpleNamespace

import pytest

from app import command_hints
from tests.commands import ROOT

# Commands that work only in a clone.
OF_A_CLONE = re.compile(r"\bmake [a-z-]+( [A-Z]+=|`|\"|$)|python3? -m |\.py --|\.venv/| -r req", re.M)
# These files check their environment, or their message is about a pod.
ASKING = {
    "app/command_hints.py",
    "app/demo/__main__.py",
    "app/demo/console_output.py",
    "proof/on_kubernetes/steps.py",
}
# What these files write or measure belongs to a clone.
OF_CLONES = {
    "homework/instructor/github.py",
    "homework/instructor/gradescope.py",
    "homework/instructor/handout_texts.py",
    "proof/bench/site_loading.py",
}


@pytest.mark.parametrize(
    ("clone", "system", "typed", "with_an_option"),
    [
        (True, "posix", "make {}", 'make demo OPTIONS="--step"'),
        (True, "nt", "python -m lab {}", "python -m lab demo --step"),
        (False, "posix", "k8s-zk-template {}", "k8s-zk-template demo --step"),
    ],
    ids=["clone", "Windows", "installed"],
)
def test_suggested_commands_match_the_installation(
    clone, system, typed, with_an_option, tmp_path, monkeypatch
):
    monkeypatch.setattr(command_hints, "TOP", tmp_path)
    monkeypatch.setattr(command_hints, "os", SimpleNamespace(name=system, environ={}))
    if clone:
        (tmp_path / "Makefile").touch()

    assert command_hints.command_hint("demo", "--step") == with_an_option
    assert f"`{typed.format('demo')}`" in command_hints.zookeeper_remedy()
    assert f"`{typed.format('lab')}`" in command_hints.workers_remedy()
    command_hints.os.environ["ZK_HOSTS"] = "gone:2181"
    assert re.findall("`(.+?)`", command_hints.zookeeper_remedy()) == ["unset ZK_HOSTS", typed.format("demo")]


def test_the_installed_command_is_named_as_it_was_typed(tmp_path, monkeypatch):
    monkeypatch.setenv("LAB_INSTALLED", "1")  # from this clone, as by `pip install -e .`
    monkeypatch.setattr("sys.executable", str(tmp_path / "bin" / "python"))
    script = tmp_path / "bin" / command_hints.COMMAND_NAME
    script.parent.mkdir()
    script.touch(0o755)
    assert command_hints.command_hint("demo") == f"{script} demo"
    monkeypatch.chdir(tmp_path)
    assert command_hints.command_hint("demo") == "bin/k8s-zk-template demo"
    monkeypatch.setenv("PATH", str(script.parent))
    assert command_hints.command_hint("demo") == "k8s-zk-template demo"


@pytest.fixture
def installed_in(tmp_path, monkeypatch):
    """A folder with a space, which has Python and the installed command, and is not on PATH."""
    folder = tmp_path / "My Course"
    folder.mkdir()
    (folder / command_hints.COMMAND_NAME).touch(0o755)
    monkeypatch.setenv("LAB_INSTALLED", "1")
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr("sys.executable", str(folder / "python"))
    return folder


def test_a_program_gets_paths_without_quotes(installed_in):
    assert command_hints.python_command() == str(installed_in / "python")
    assert command_hints.installed_command() == str(installed_in / command_hints.COMMAND_NAME)


def test_a_path_is_one_word_of_a_suggested_command(installed_in):
    commands = command_hints.command_hint("demo"), command_hints.packages_remedy("demo").split("`")[1]

    programs = [shlex.split(command)[0] for command in commands]
    assert programs == [str(installed_in / command_hints.COMMAND_NAME), str(installed_in / "python")]


def test_in_a_pod_the_suggested_commands_use_kubectl(monkeypatch):
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.0.0.1")
    assert "`kubectl get pods -l app=zookeeper`" in command_hints.zookeeper_remedy()
    assert "`kubectl get pods -l app=zk-app`" in command_hints.workers_remedy()


def texts(path):
    """Return the strings that a module may print, which excludes its docstrings."""
    nodes = list(ast.walk(ast.parse(path.read_text(encoding="utf-8"))))
    docs = {id(node.value) for node in nodes if isinstance(node, ast.Expr)}
    return [
        node.value
        for node in nodes
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in docs
    ]


@pytest.mark.slow
def test_no_module_hard_codes_a_command_that_needs_a_clone():
    """Modules use `place.command`. A bare "python -m module" is allowed as a program's name in --help."""
    found = {
        (str(path.relative_to(ROOT)), text)
        for top in ("app", "lab", "proof", "homework")
        for path in (ROOT / top).rglob("*.py")
        for text in texts(path)
        if OF_A_CLONE.search(text) and not re.fullmatch(r"python -m [\w.]+", text)
    }
    assert {path for path, _ in found} == ASKING | OF_CLONES, found
