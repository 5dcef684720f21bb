"""These tests run the site workflow's question about GitHub Pages, with a fake `gh` command."""

import os

import pytest
import yaml

from tests.commands import ROOT, ended

JOBS = yaml.safe_load((ROOT / ".github/workflows/site.yaml").read_text(encoding="utf-8"))["jobs"]


def ask(folder, fake_gh):
    """Return the step's exit status and its outputs."""
    (folder / "gh").write_text(f"#!/bin/sh\n{fake_gh}\n", encoding="utf-8")
    (folder / "gh").chmod(0o755)
    (folder / "outputs").touch()
    variables = {"PATH": f"{folder}:{os.environ['PATH']}", "GITHUB_OUTPUT": "outputs"}
    process = ended("bash", "-e", "-c", JOBS["settings"]["steps"][0]["run"], cwd=folder, env=variables)
    return process.returncode, (folder / "outputs").read_text(encoding="utf-8").strip()


@pytest.mark.parametrize(
    ("fake_gh", "result"),
    [
        pytest.param("echo workflow", (0, "source=workflow"), id="enabled"),
        pytest.param("echo legacy", (0, "source=legacy"), id="published from a branch"),
        pytest.param(
            "echo {}; echo 'gh: Not Found (HTTP 404)' >&2; exit 1", (0, "source=none"), id="disabled"
        ),
        pytest.param("echo 'gh: HTTP 502' >&2; exit 1", (1, ""), id="unknown"),
    ],
)
def test_the_workflow_fails_only_if_the_source_of_pages_is_unknown(fake_gh, result, tmp_path):
    assert ask(tmp_path, fake_gh) == result


def test_the_site_is_published_only_if_the_workflow_is_the_source():
    assert JOBS["site"]["needs"] == "settings"
    assert JOBS["site"]["if"] == "needs.settings.outputs.source == 'workflow'"
