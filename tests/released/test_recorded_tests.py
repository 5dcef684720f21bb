"""These tests run the pytest files of earlier releases, unchanged, with the current scripts and fixture."""

import os
import shutil
from xml.etree import ElementTree

import pytest

from tests.commands import ROOT, python, surroundings
from tests.released import HERE, RELEASES, recorded

FILES = [
    (release, name)
    for release in RELEASES
    for name in recorded(release)["programs"]
    if name.startswith("tests/")
]
# The term-project page shows these tests as examples of a failure.
MEANT_TO_FAIL = {
    ("15.0", "tests/test_term_project.py"): {"test_counter"},
    ("16.0", "tests/test_term_project.py"): {"test_counter"},
    ("17.0", "tests/test_term_project.py"): {"test_counter"},
    ("17.1", "tests/test_term_project.py"): {"test_counter"},
    ("17.2", "tests/test_term_project.py"): {"test_cache", "test_counter"},
    ("17.3", "tests/test_term_project.py"): {"test_cache", "test_counter"},
    ("17.4", "tests/test_term_project.py"): {"test_cache", "test_counter"},
    ("17.5", "tests/test_term_project.py"): {"test_cache", "test_counter"},
}


def test_the_tests_of_15_0_are_recorded():
    assert len([name for release, name in FILES if release == "15.0"]) == 4


@pytest.mark.slow
@pytest.mark.parametrize(("release", "name"), FILES)
def test_an_earlier_releases_tests_keep_their_outcomes(release, name, tmp_path):
    for script in ROOT.glob("demo_*.py"):
        shutil.copy(script, tmp_path)
    for example in HERE.glob(f"{release}/examples/*.txt"):
        shutil.copy(example, tmp_path / example.stem)
    (tmp_path / "test_recorded.py").write_text(recorded(release)["programs"][name], encoding="utf-8")
    options = ("-p", "lab._testing.plugin", "--zookeeper", "simulated", "--junitxml", "report.xml")
    variables = surroundings("PYTEST_ADDOPTS") | {"PYTHONPATH": os.fspath(ROOT)}

    process = python("-m", "pytest", "-p", "no:k8s_zk_template", *options, cwd=tmp_path, env=variables)

    cases = list(ElementTree.parse(tmp_path / "report.xml").iter("testcase"))
    not_passed = {case.get("name") for case in cases if any(part.tag != "properties" for part in case)}
    assert cases, process.stdout
    assert not_passed == MEANT_TO_FAIL.get((release, name), set()), process.stdout
