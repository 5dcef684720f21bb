"""These tests delete the upper layers from a copy of the project, and use what remains."""

import configparser
import shlex
import shutil
import site
import venv
from contextlib import closing
from fnmatch import fnmatch
from pathlib import Path

import pytest

from app.project.folders import PACKAGES, TOP
from lab.cleanup_guard import GuardedDirectory
from lab.console import print_to_stderr
from lab.course_modules import DEMOS
from lab.workers import Workers
from tests.app.worker.conftest import Cluster
from tests.commands import ended, surroundings
from tests.conftest import laboratory

pytestmark = pytest.mark.slow

# `judge` belongs to the teaching kit, but the checker behind it also serves the tests of the scripts.
HISTORY_READERS = {
    f"app/checker/{name}" for name in ("typed_histories", "textbook_*", "edn_reader", "jepsen", "log_lines")
}
TOURS = {"app/demo", "app/lesson"}
# The pytest plugin needs these, but a worker does not.
TEST_TOOLS = {"app/checker", "app/harness", "app/viewer"}


def paths_in_contract(contract, key):
    contracts = configparser.ConfigParser()
    contracts.read(TOP / ".importlinter", encoding="utf-8")
    return {
        module.replace(".", "/") for module in contracts[f"importlinter:contract:{contract}"][key].split()
    }


def teaching_kit():
    return paths_in_contract("teaching-kit", "protected_modules") | HISTORY_READERS


def copy_without(removed, copy):
    """Copy the code and the tests, except the folders and modules that match these patterns."""

    def ignored(folder, names):
        paths = {name: Path(folder, name).relative_to(TOP).with_suffix("").as_posix() for name in names}
        return [name for name in names if any(fnmatch(paths[name], pattern) for pattern in removed)]

    for folder in {*PACKAGES, "tests"} - removed:
        shutil.copytree(TOP / folder, copy / folder, ignore=ignored)
    for file in (*TOP.glob("*.py"), TOP / "pyproject.toml"):
        shutil.copy(file, copy)
    create_environment(copy)
    return copy


def create_environment(copy):
    """Give the copy a Python that has the installed packages, but cannot import from the original project.

    The project's own environment has the original on its path, which would supply every removed package.
    """
    venv.create(copy / ".venv", symlinks=True)
    (packages,) = copy.glob(".venv/lib/python*/site-packages")
    # Python does not read the .pth files of the folders that a .pth file names.
    folders = (copy, *site.getsitepackages())
    (packages / "copy.pth").write_text("".join(f"{folder}\n" for folder in folders), encoding="utf-8")


def python_of(copy):
    return str(copy / ".venv" / "bin" / "python")


def run_in(copy, *arguments):
    return ended(python_of(copy), *arguments, cwd=copy, env=surroundings("PYTHONPATH", "PYTEST_ADDOPTS"))


def output_in(copy, *arguments):
    process = run_in(copy, *arguments)
    assert process.returncode == 0, process.stdout + process.stderr
    return process.stdout


@pytest.fixture(scope="module")
def scripts_only(tmp_path_factory):
    cluster = paths_in_contract("scripts", "forbidden_modules")
    return copy_without(cluster | teaching_kit(), tmp_path_factory.mktemp("scripts"))


@pytest.mark.parametrize("package", ["homework", "proof", "browser", "docs", "app.demo", "app.web"])
def test_a_removed_package_cannot_be_imported(package, scripts_only):
    assert f"No module named '{package}'" in run_in(scripts_only, "-c", f"import {package}").stderr


@pytest.mark.parametrize("script", DEMOS.values())
def test_a_script_holds_without_the_cluster_and_the_teaching_kit(script, scripts_only):
    assert "VERDICT held" in output_in(scripts_only, "-m", "lab", "run", "--simulated", "--", script)


def test_the_tests_of_the_scripts_pass_without_the_cluster_and_the_teaching_kit(scripts_only):
    tests = sorted(scripts_only.glob("tests/scripts/test_*.py"))
    some_of_each = "follows or late or share or linearizable"  # the others are still imported
    options = ("--zookeeper", "simulated", "--zookeeper-seeds", "1", "-k", some_of_each)
    assert " passed" in output_in(scripts_only, "-m", "pytest", *options, *tests)


def test_a_failed_test_has_a_replay_without_the_cluster_and_the_teaching_kit(scripts_only):
    test = scripts_only / "tests" / "test_failing.py"
    test.write_text(
        "def test_it(zookeeper):\n    assert zookeeper.client('a').exists('/x')\n", encoding="utf-8"
    )
    process = run_in(scripts_only, "-m", "pytest", "--zookeeper", "simulated", test)
    assert ".html" in process.stdout, process.stdout + process.stderr


def test_the_workers_finish_a_job_without_the_teaching_kit(tmp_path):
    copy = copy_without(teaching_kit() | TEST_TOOLS, tmp_path)
    worker = shlex.join(["env", "PYTHONPATH=", "CLASSROOM=0", python_of(copy), "-m", "app"])
    command = ["sh", "-c", f"cd {shlex.quote(str(copy))} && exec {worker}"]
    with (
        laboratory(1) as servers,
        GuardedDirectory() as directory,
        Workers(5, servers.hosts, directory, print_to_stderr, command=command) as workers,
    ):
        cluster = Cluster(workers, servers.hosts)
        with closing(cluster.http):
            cluster.settle()
            assert cluster.works()


def test_the_tours_hold_without_the_rest_of_the_teaching_kit(tmp_path):
    copy = copy_without((teaching_kit() - TOURS) | {"app/demo/causal"}, tmp_path)
    output = output_in(copy, "-m", "lab", "tour", "--simulated", "--seed", "5", "--operations", "4")
    assert output.count("VERDICT held") == 3
