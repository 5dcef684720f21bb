"""These tests check that the project reports a missing package or an old Python in one line."""

import ast
import sys

import pytest

import app
from app.project.folders import PACKAGES
from tests.app.demo.playing import ROOT, assert_one_line
from tests.commands import python

USAGE = 2
STARTED = (
    ("-m", "app"),
    ("-m", "homework"),
    ("-m", "lab", "demo"),
    ("-m", "proof", "chaos"),
)
# An older Python must be able to parse these files to reach the version check.
READ_FIRST = (
    "app/exit_statuses.py",
    "app/__init__.py",
    "homework/__init__.py",
    "lab/__init__.py",
    "lab/prepare.py",
    "proof/__init__.py",
    "k8s_zk_template.py",
)
# Any other module of the project may use what Python 3.9 lacks, so this program prints what it imports.
AS_PYTHON_3_9 = """
import sys
sys.version_info = (3, 9, 2)
sys.addaudithook(lambda event, details: event == "import" and print(details[0]))
import {package}
"""


def without_packages(*arguments):
    """Run Python with -S, which hides all packages outside the standard library."""
    return python("-S", *arguments, env={"PATH": "/usr/bin:/bin"})


@pytest.mark.parametrize("arguments", STARTED, ids=" ".join)
def test_missing_packages_are_reported_with_the_remedy(arguments):
    process = without_packages(*arguments)

    assert (process.returncode, process.stdout) == (USAGE, "")
    assert_one_line(process.stderr, "eventlet", "kazoo", "pip install -r requirements.txt", "make demo")


@pytest.mark.parametrize("package", ["app", "lab", "proof", "homework"])
def test_an_older_python_is_refused_before_it_loads_any_other_module(package):
    process = without_packages("-c", AS_PYTHON_3_9.format(package=package))

    assert process.returncode == USAGE
    loaded = [name for name in process.stdout.split() if name.partition(".")[0] in PACKAGES]
    assert {*loaded} == {package, "app", "app.exit_statuses"}
    assert_one_line(process.stderr, "Python 3.15", "3.9", "docs/guides/install.md")


@pytest.mark.parametrize("path", READ_FIRST)
def test_python_3_9_can_parse_the_files_before_the_version_check(path):
    ast.parse((ROOT / path).read_text(encoding="utf-8"), path, feature_version=(3, 9))


def test_the_startup_check_covers_every_package_that_app_imports():
    imported = {name for path in (ROOT / "app").rglob("*.py") for name in imported_by(path)}
    imported.discard("greenlet")  # eventlet depends on it
    assert imported - sys.stdlib_module_names - {"app"} == {*app.DEMO_PACKAGES, *app.WORKER_PACKAGES}


def imported_by(path):
    """Yield the packages that a file imports at module level. Imports in functions are optional."""
    for node in ast.parse(path.read_text(encoding="utf-8")).body:
        if isinstance(node, ast.Import):
            yield from (alias.name.partition(".")[0] for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module:
            yield node.module.partition(".")[0]


def test_the_workers_help_starts_no_worker():
    process = python("-m", "app", "--help", env={"PORT": "invalid"})  # a worker would exit with an error

    assert (process.returncode, process.stderr) == (0, "")
    assert process.stdout.startswith("usage: python -m app")
