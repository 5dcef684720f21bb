"""What is advised can be typed where it is read."""

import ast
import re
from types import SimpleNamespace

import pytest

from app import place
from tests.commands import ROOT

# What works in a clone alone.
OF_A_CLONE = re.compile(r"\bmake [a-z-]+( [A-Z]+=|`|\"|$)|python3? -m |\.py --|\.venv/| -r req", re.M)
# They ask where they stand; or speak to an older Python, or of a pod.
ASKING = {"app/place.py", "app/__init__.py", "app/demo/story.py"}
# What they write or measure is a clone's.
OF_CLONES = {
    "homework/instructor/github.py",
    "homework/instructor/gradescope.py",
    "homework/instructor/handout_texts.py",
    "proof/bench/tab.py",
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
def test_advice_fits_the_place(clone, system, typed, with_an_option, tmp_path, monkeypatch):
    monkeypatch.setattr(place, "_TOP", tmp_path)
    monkeypatch.setattr(place, "os", SimpleNamespace(name=system, environ={}))
    if clone:
        (tmp_path / "Makefile").touch()

    assert place.command("demo", "--step") == with_an_option
    assert place.zookeeper_remedy().startswith(f"`{typed.format('demo')}` starts")
    assert place.workers_remedy().startswith(f"`{typed.format('lab')}` starts five")
    place.os.environ["ZK_HOSTS"] = "gone:2181"
    assert place.zookeeper_remedy().startswith(f"`unset ZK_HOSTS`, and `{typed.format('demo')}` starts")


def test_the_installed_command_is_named_as_it_was_typed(tmp_path, monkeypatch):
    monkeypatch.setenv("LAB_INSTALLED", "1")  # from this clone, as by `pip install -e .`
    monkeypatch.setattr("sys.executable", str(tmp_path / "bin" / "python"))
    script = tmp_path / "bin" / place.INSTALLED
    script.parent.mkdir()
    script.touch(0o755)
    assert place.command("demo") == f"{script} demo"
    monkeypatch.chdir(tmp_path)
    assert place.command("demo") == "bin/k8s-zk-template demo"
    monkeypatch.setenv("PATH", str(script.parent))
    assert place.command("demo") == "k8s-zk-template demo"


def test_in_a_pod_it_is_kubectl(monkeypatch):
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.0.0.1")
    assert place.zookeeper_remedy().startswith("`kubectl get pods -l app=zookeeper`")
    assert place.workers_remedy().startswith("`kubectl get pods -l app=zk-app`")


def texts(path):
    """What a module may print: its strings, and none of its docstrings."""
    nodes = list(ast.walk(ast.parse(path.read_text(encoding="utf-8"))))
    docs = {id(node.value) for node in nodes if isinstance(node, ast.Expr)}
    return [
        node.value
        for node in nodes
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in docs
    ]


def test_no_module_advises_by_itself_what_works_in_a_clone_alone():
    """`place.command` knows; "python -m module" alone is what --help calls a command of its own."""
    found = {
        (str(path.relative_to(ROOT)), text)
        for top in ("app", "lab", "proof", "homework")
        for path in (ROOT / top).rglob("*.py")
        for text in texts(path)
        if OF_A_CLONE.search(text) and not re.fullmatch(r"python -m [\w.]+", text)
    }
    assert {path for path, _ in found} == ASKING | OF_CLONES, found
