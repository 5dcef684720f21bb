"""These tests check that the commands which the project prints on Windows are written for PowerShell."""

import os
from types import SimpleNamespace

import pytest

from app import command_hints
from app.demo.console_output import look_command
from app.project import shell
from homework.instructor import containers
from lab import check
from tests.conftest import nobody_listens


@pytest.fixture(autouse=True)
def windows(monkeypatch):
    for module in (shell, command_hints, containers):
        monkeypatch.setattr(module, "os", SimpleNamespace(name="nt", environ=os.environ))
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)


@pytest.mark.parametrize(
    ("path", "word"),
    [
        (r"C:\Núñez\zk-1.py", r"C:\Núñez\zk-1.py"),
        (r"C:\My Course", r'"C:\My Course"'),
        (r"C:\zk(1)", r'"C:\zk(1)"'),
        (r"C:\it's", '"C:\\it\'s"'),
        (r"C:\a$b", r'"C:\a`$b"'),
    ],
)
def test_a_path_is_one_word(path, word):
    assert shell.quoted(path) == word


def test_a_quoted_program_follows_the_call_operator(monkeypatch):
    monkeypatch.setattr("sys.executable", "/My Course/python")

    assert '`& "/My Course/python" -m pip install' in command_hints.packages_remedy("demo")


def test_the_advice_on_an_unreachable_server_removes_the_variable(monkeypatch):
    monkeypatch.setenv("ZK_HOSTS", "127.0.0.1:1")

    assert "`Remove-Item Env:ZK_HOSTS`" in command_hints.zookeeper_remedy()


def test_the_check_of_a_silent_server_removes_the_variable(monkeypatch):
    with nobody_listens() as port:
        monkeypatch.setenv("ZK_HOSTS", f"127.0.0.1:{port}")

        assert "`Remove-Item Env:ZK_HOSTS`" in check.check_zookeeper().remedy


def test_the_command_that_shows_a_znode_sets_the_variable_first():
    assert look_command("/epoch", {"ZK_HOSTS": "a:1"}).startswith('$env:ZK_HOSTS = "a:1"; ')


def test_the_advice_to_build_the_graders_image_leaves_minikubes_engine(monkeypatch):
    def get(image):
        raise containers.ImageNotFound(image)

    monkeypatch.setenv("MINIKUBE_ACTIVE_DOCKERD", "minikube")

    with pytest.raises(containers.UnavailableError, match=r"\| Invoke-Expression; docker build"):
        containers._require_image(SimpleNamespace(images=SimpleNamespace(get=get)))
