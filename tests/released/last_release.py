"""This module names the last release, and takes its code from the git history."""

import subprocess

import pytest

from tests.commands import ROOT, ended
from tests.prerequisites import require_program

LAST_RELEASE, COMMIT = "20.0", "aa5c73e1"


def extract_release(folder, *paths):
    """Write the release's files, or only these paths, into a folder. Without its commit, skip the test."""
    if not _has_commit(COMMIT):
        pytest.skip("this copy of the project has no git history of the last release")
    command = ["git", "archive", COMMIT, *paths]
    archive = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, check=True, timeout=60)
    subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True, timeout=60)


def _has_commit(commit):
    if not (ROOT / ".git").exists():
        return False
    require_program("git")
    process = ended("git", "rev-parse", "--verify", "--quiet", f"{commit}^{{commit}}", cwd=ROOT)
    assert process.returncode in (0, 1), (
        process.stderr
    )  # another status means that git cannot read the history
    return process.returncode == 0
