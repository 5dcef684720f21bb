"""These tests check that the project's folder survives the ways in which people copy it."""

import shutil

import pytest

from lab.project_files import project_files
from tests.commands import ROOT, ended
from tests.k8s.conftest import tools
from tests.prerequisites import require_program

__all__ = ["tools"]


@pytest.mark.parametrize("rules", ["vendor\nbuild\n", "vendor/\nbuild/\n"])
def test_a_surrounding_repository_that_ignores_common_names_loses_no_file(tmp_path, rules):
    require_program("git")
    names = set(project_files())
    copy = tmp_path / "week10"
    for name in names:
        (copy / name).parent.mkdir(parents=True, exist_ok=True)
        (copy / name).touch()
    shutil.copy(ROOT / ".gitignore", copy)
    (tmp_path / ".gitignore").write_text(rules)
    ended("git", "init", cwd=tmp_path, check=True)

    listed = ended("git", "ls-files", "-z", "--others", "--exclude-per-directory=.gitignore", cwd=copy)

    assert names - set(listed.stdout.split("\0")) == set()


def test_the_fake_minikube_builds_a_copy_without_dot_files(tools, tmp_path):
    """`cp -r project/* copy` leaves out .dockerignore, and the tests of `make deploy` must still pass."""
    tools.install("minikube")
    (copy := tmp_path / "copy").mkdir()
    shutil.copy(ROOT / "Dockerfile", copy)

    ended(tools.bin / "minikube", "image", "build", "-t", "zk-app:latest", copy, check=True)

    assert list(tools.cluster()["images"]["minikube"]) == ["docker.io/library/zk-app:latest"]
