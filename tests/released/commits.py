"""This module takes the code of an earlier release from the git history."""

import subprocess

import pytest

from tests.commands import ROOT, ended
from tests.prerequisites import require_program

COMMITS = {
    "10.0": "aec68f7",
    "10.1": "8d1c273",
    "11.0": "4c04658",
    "12.0": "f8951413",
    "13.0": "201a3a75",
    "14.0": "b3101782",
    "15.0": "889bf32c",
    "16.0": "aea5e04a",
    "17.0": "cde24a24",
    "17.1": "e384930f",
    "17.2": "43d79bff",
    "17.3": "149d3089",
    "17.4": "8de923f2",
    "17.5": "e4d2aef8",
    "17.6": "68e8573d",
    "17.7": "d6ea03c8",
    "17.8": "3ac7bfad",
    "17.9": "a1323b23",
    "18.0": "46da7297",
    "18.1": "76c3a966",
    "18.2": "e091f161",
    "18.3": "43c6f605",
    "18.4": "d02d290a",
    "18.5": "fe48b8ff",
    "18.6": "39deed29",
}


def extract_release(release, folder, *paths):
    """Write a release's files, or only these paths, into a folder. Without its commit, skip the test."""
    if not _has_commit(COMMITS[release]):
        pytest.skip("this copy of the project has no git history of the earlier releases")
    extract_commit(COMMITS[release], folder, *paths)


def extract_commit(commit, folder, *paths):
    """Write a commit's files, or only these paths, into a folder."""
    command = ["git", "archive", commit, *paths]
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
