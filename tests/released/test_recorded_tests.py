"""These tests run the pytest files of earlier releases, unchanged, with the current scripts and fixture."""

import os
import shutil
from xml.etree import ElementTree

import pytest

from tests.commands import ROOT, python, surroundings
from tests.released import RELEASES, distinct, files_of, recorded

FILES = [
    (release, name)
    for release in RELEASES
    for name in recorded(release)["programs"]
    if name.startswith("tests/")
]
# The term-project page shows these tests as examples of a failure, each since the given release.
MEANT_TO_FAIL = {"tests/test_term_project.py": {"test_counter": "15.0", "test_cache": "17.2"}}


def meant_to_fail(release, name):
    so_far = RELEASES[: RELEASES.index(release) + 1]
    return {test for test, since in MEANT_TO_FAIL.get(name, {}).items() if since in so_far}


def files_for(release, name):
    """Return the recorded test file and the release's examples that it names, as texts by file name."""
    program = recorded(release)["programs"][name]
    files = {"test_recorded.py": program}
    for example in files_of(release).values():
        if example.match("examples/*.py.txt") and example.name.removesuffix(".py.txt") in program:
            files[example.stem] = example.read_text(encoding="utf-8")
    return files


DISTINCT_FILES = distinct(FILES, lambda case: (files_for(*case), meant_to_fail(*case)))


def test_the_tests_of_15_0_are_recorded():
    assert len([name for release, name in FILES if release == "15.0"]) == 4


@pytest.mark.slow
@pytest.mark.parametrize(("release", "name"), DISTINCT_FILES)
def test_an_earlier_releases_tests_keep_their_outcomes(release, name, tmp_path):
    for script in ROOT.glob("demo_*.py"):
        shutil.copy(script, tmp_path)
    for file, text in files_for(release, name).items():
        (tmp_path / file).write_text(text, encoding="utf-8")
    options = ("-p", "lab._testing.plugin", "--zookeeper", "simulated", "--junitxml", "report.xml")
    variables = surroundings("PYTEST_ADDOPTS") | {"PYTHONPATH": os.fspath(ROOT)}

    process = python("-m", "pytest", "-p", "no:k8s_zk_template", *options, cwd=tmp_path, env=variables)

    cases = list(ElementTree.parse(tmp_path / "report.xml").iter("testcase"))
    not_passed = {case.get("name") for case in cases if any(part.tag != "properties" for part in case)}
    assert cases, process.stdout
    assert not_passed == meant_to_fail(release, name), process.stdout
