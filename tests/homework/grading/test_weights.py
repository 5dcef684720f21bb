"""These tests check the file in which an instructor sets the weights."""

import pytest

from homework.__main__ import main
from homework.grading import weights
from homework.grading.case_runner import function_names
from homework.grading.result import FunctionResult
from homework.grading.rubric import Run, scored
from homework.grading.weights import Weights, load_weights

CHANGED = "# Übung 3\n[steps]\ndemo = 10\ncases = 60\nsimulation = 30\n[functions.quorum]\nadopts = 2\n"


@pytest.fixture
def file(tmp_path, monkeypatch):
    monkeypatch.setattr(weights, "FILE", tmp_path / "weights.toml")
    return tmp_path / "weights.toml"


def test_the_projects_file_has_the_default_weights():
    assert load_weights("quorum") == Weights()


def test_the_weights_set_the_points_of_the_steps_and_the_functions(file):
    file.write_text(CHANGED, encoding="utf-8")
    rows = [
        FunctionResult(name=name, status="failed" if name == "adopts" else "passed")
        for name in function_names("quorum")
    ]
    steps = scored("quorum", rows, [Run(), Run()]).steps
    assert [(step.points, step.max_points) for step in steps] == [(36, 60), (18, 30), (6, 10)]


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
@pytest.mark.parametrize("line_end", ["\r\n", "\r"])
def test_the_encoding_and_the_line_ends_do_not_matter(encoding, line_end, file):
    file.write_bytes(CHANGED.replace("\n", line_end).encode(encoding))
    assert load_weights("quorum") == Weights((60, 30, 10), {"adopts": 2})


@pytest.mark.parametrize(
    ("right", "wrong", "named"),
    [
        ("demo = 10", "demo = 20", "110"),
        ("demo = 10\n", "", "demo"),
        ("demo = 10", "demo = 10.0", "whole number"),
        ("[steps]", "[step]", "'step'"),
        ("adopts", "adopt", "'adopt'"),
        ("quorum", "Qourum", "'Qourum'"),
        ("functions.quorum", "functions", "[functions.quorum]"),
        ("= 2", "= -1", "positive"),
        ("= 2", "= nan", "positive"),
        ("= 2", "= 2,5", "line 7"),
    ],
)
@pytest.mark.parametrize("command", [["quorum"], ["autograder", "github", "quorum", "unused.yaml"]])
def test_a_mistake_is_refused_in_one_line(command, right, wrong, named, file, capsys):
    file.write_text(CHANGED.replace(right, wrong), encoding="utf-8")
    with pytest.raises(SystemExit, match="2"):
        main(command)
    (line,) = capsys.readouterr().err.splitlines()
    assert named in line.partition(str(file))[2]
