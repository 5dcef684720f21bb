"""These tests check the Gradescope archive and results."""

import shutil
import subprocess
import zipfile

import pytest

from homework.__main__ import main
from homework.instructor.gradescope import SETUP, results
from tests.commands import ROOT
from tests.homework import ANSWERS

TEST = {"name", "status", "score", "max_score", "output"}


def test_the_archive_has_valid_executable_scripts_at_its_top_level(tmp_path):
    assert main(["autograder", "gradescope", "quorum", str(tmp_path / "quorum.zip")]) == 0

    with zipfile.ZipFile(tmp_path / "quorum.zip") as archive:
        assert {
            "setup.sh",
            "run_autograder",
            "requirements.lock",
            "requirements-dev.txt",
            "homework/grading/case_runner.py",
        } <= {*archive.namelist()}
        for script in ("setup.sh", "run_autograder"):
            assert archive.getinfo(script).external_attr >> 16 & 0o111
            assert subprocess.run(["bash", "-n"], input=archive.read(script), check=False).returncode == 0


def test_the_setup_installs_the_uv_that_the_project_pins():
    script = SETUP.partition("UV_PYTHON_INSTALL_DIR")[0].replace("/autograder/source", str(ROOT))
    words = subprocess.check_output(
        ["bash", "-c", f'python3() {{ echo "$*"; }}\n{script}'], text=True
    ).split()
    assert words[-1].startswith("uv==")


# These shell functions replace the programs.
DEBIAN = """
python3() { [ -n "$has_pip" ]; }
apt-get() { echo "$*"; if [ "$3" = python3-pip ]; then has_pip=yes; fi; }
"""


@pytest.mark.parametrize(("has_pip", "calls"), [("", ["update", "install -y python3-pip"]), ("yes", [])])
def test_the_setup_installs_pip_only_if_it_is_missing(has_pip, calls):
    script = f"has_pip={has_pip}{DEBIAN}{SETUP.partition('UV_PYTHON_INSTALL_DIR')[0]}"
    process = subprocess.run(["bash"], input=script, capture_output=True, text=True, timeout=60, check=False)
    assert (process.returncode, process.stdout.splitlines()) == (0, calls)


@pytest.mark.parametrize("folder", ["app/consistency", "lab/scenarios/protocols"])
def test_a_file_of_the_project_is_not_graded_as_the_solution(folder, tmp_path):
    shutil.copytree(ROOT / folder, tmp_path / folder)
    assert results("quorum", tmp_path) == {"score": 0, "output": "Your submission has no file quorum.py."}


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("score", [75, 0])
def test_each_function_is_a_test_and_the_score_matches_local_grading(score, tmp_path):
    answer = ANSWERS["quorum"].WRONG["a read only reads"][0]  # one grading has passed and failed functions
    if score:
        (tmp_path / "quorum.py").write_text(answer, encoding="utf-8")

    report = results("quorum", tmp_path)

    assert report["score"] == score
    if not score:
        assert "quorum.py" in report["output"]
        assert "tests" not in report
        return
    assert [test["name"] for test in report["tests"]][:2] == ["newest", "next_version"]
    assert sum(test["max_score"] for test in report["tests"]) == 100
    for test in report["tests"]:
        assert test.keys() == TEST
        assert test["status"] == ("passed" if test["score"] == test["max_score"] else "failed")
    assert {test["status"] for test in report["tests"]} == {"passed", "failed"}
