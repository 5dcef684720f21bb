"""These tests run commands after `pip install docker-py`, which overwrites files of the Docker SDK."""

import os
import re
import shlex
import sys

import pytest

from tests.commands import ROOT, python, surroundings

pytestmark = pytest.mark.skipif(os.name != "posix", reason="the lab starts no servers on Windows")

# What the import of the SDK raises with docker-py 1.10.6.
ERRORS = {
    "Python 3.11": "ImportError('cannot import name DEFAULT_DATA_CHUNK_SIZE', name='docker.constants')",
    "Python 3.13": "ModuleNotFoundError('No module named distutils', name='distutils')",
}
COMMANDS = {
    "lab": ("lab", "servers", "--backend", "docker"),
    "collect": ("homework", "collect", "class.zip"),
    "pytest": ("pytest", "--collect-only"),
}


def error_line(command, error, folder):
    """Return the last line of a command that must fail without a traceback."""
    (folder / "docker.py").write_text(f"raise {error}", encoding="utf-8")
    process = python("-m", *command, env=surroundings() | {"PYTHONPATH": str(folder)})
    assert process.returncode != 0
    assert "Traceback" not in process.stdout + process.stderr
    return process.stderr.strip().splitlines()[-1]


@pytest.mark.parametrize("command", COMMANDS)
def test_a_command_ends_with_one_line_of_advice(command, tmp_path):
    assert "docker is damaged" in error_line(COMMANDS[command], ERRORS["Python 3.11"], tmp_path)


@pytest.mark.parametrize("version", ERRORS)
def test_the_advice_needs_no_activated_environment(version, tmp_path):
    line = error_line(COMMANDS["lab"], ERRORS[version], tmp_path)
    assert [shlex.split(command) for command in re.findall("`(.*?)`", line)] == [
        [sys.executable, "-m", "pip", "uninstall", "-y", "docker-py", "docker"],
        [sys.executable, "-m", "pip", "install", "-r", str(ROOT / "requirements.txt")],
    ]


@pytest.mark.parametrize(
    ("option", "status"),
    [("--ignore=tests/k8s", 0), ("--ignore-glob=*/k8s/*", 0), ("--continue-on-collection-errors", 1)],
)
def test_pytest_needs_no_sdk_for_tests_that_it_may_leave_out(option, status, tmp_path):
    (tmp_path / "docker.py").write_text(f"raise {ERRORS['Python 3.11']}", encoding="utf-8")
    environment = surroundings() | {"PYTHONPATH": str(tmp_path)}
    options = ("--collect-only", option, "-o", "python_files=test_quorum_rules.py")  # one file is quicker
    process = python("-m", "pytest", *options, env=environment)
    assert process.returncode == status
    assert "<Module test_quorum_rules.py>" in process.stdout
