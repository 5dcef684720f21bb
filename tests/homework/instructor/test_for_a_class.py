"""These tests cover the instructor's tools: handouts, GitHub workflows and secret seeds."""

import json
import shutil
import subprocess

import pytest

from homework.__main__ import main
from homework.grading.find_solution import MAX_SOLUTION_MIB
from homework.grading.grader import grade
from homework.grading.isolated_run import first_secret_seed
from homework.grading.result import Result
from tests.chromium import missing
from tests.commands import ROOT, python
from tests.homework import handed_in, quorum_answers
from tests.homework.few_runs import patch_seeds
from tests.homework.instructor.test_module_handout import copy_module

LINTED = """
import {{ createLinter }} from "{}/node_modules/actionlint/node.mjs";
import {{ readFileSync }} from "node:fs";
const lint = await createLinter();
for (const file of process.argv.slice(2)) {{
  for (const {{ line, message }} of lint(readFileSync(file, "utf8"), file)) console.log(file, line, message);
}}
"""


def unwritten_functions(handout):
    """Grade the default assignment of a handout, and return the names of the functions that are unwritten."""
    result = Result.model_validate_json(python("-m", "homework", "--json", cwd=handout).stdout)
    return [function.name for function in result.functions if function.status == "unwritten"]


@pytest.fixture(scope="module")
def handout(tmp_path_factory):
    folder = tmp_path_factory.mktemp("class") / "handout"
    assert main(["handout", str(folder), "--only", "quorum,tasks"]) == 0
    return folder


@pytest.mark.slow
def test_a_handout_has_only_the_named_assignments(handout):
    names = {file.stem for file in handout.glob("homework/*.py")}
    assert names == {"__init__", "__main__", "quorum", "tasks"}


@pytest.mark.slow
def test_a_handout_has_no_workflow(handout):
    assert not (handout / ".github").exists()


@pytest.mark.slow
def test_a_handout_opens_the_assignment_that_was_handed_out(handout):
    assert "needs_write_back" in unwritten_functions(handout)


@pytest.mark.slow
def test_a_course_module_in_the_current_directory_is_handed_out(tmp_path):
    module = copy_module(tmp_path / "module", "bank")
    command = "-m", "homework", "handout", tmp_path / "handout", "--only", "bank"
    assert python(*command, cwd=module, env={"PYTHONPATH": str(ROOT)}).returncode == 0
    assert "successor" in unwritten_functions(tmp_path / "handout")


@pytest.mark.slow
def test_a_trace_recorded_in_a_handout_shows_no_line_of_the_solution(handout, tmp_path):
    trace = tmp_path / "trace.jsonl"
    demo = python("-m", "lab", "demo", "tasks", "--simulated", "--trace", trace, cwd=handout, timeout=300)
    assert demo.returncode == 0, demo.stderr
    events = map(json.loads, trace.read_text("utf-8").splitlines())
    lines = [line for event in events for line in event.get("stack", [])]
    assert {line["text"] for line in lines if line["file"].endswith("claims.py")} == {""}


@pytest.mark.slow
def test_the_hidden_solution_of_a_handout_earns_no_points(handout, tmp_path):
    answer = "from homework.grading.quorum_cases import REFERENCE\nglobals().update(REFERENCE)"
    output = python("-m", "homework", "quorum", handed_in(answer, tmp_path), "--json", cwd=handout).stdout
    assert {row.status for row in Result.model_validate_json(output).functions} == {"uses the reference"}


@pytest.mark.slow
def test_in_a_handout_an_answer_goes_from_nothing_to_full_marks(handout):
    assert python("-m", "homework", "quorum", cwd=handout).stdout.endswith("SCORE 0 of 100\n")
    (handout / "homework" / "quorum.py").write_text(quorum_answers.RIGHT, encoding="utf-8")
    output = python("-m", "homework", "quorum", cwd=handout).stdout
    assert output.splitlines()[-1].startswith("SCORE 100 of 100"), output


def test_an_assignment_that_is_filled_in_is_not_handed_out(tmp_path, monkeypatch, capsys):
    partly_written = handed_in("def adopts(held, offered): return offered > held", tmp_path)
    monkeypatch.setattr("homework.instructor.handout.starter_file", lambda _: partly_written)
    with pytest.raises(SystemExit, match="2"):
        main(["handout", str(tmp_path / "new"), "--only", "quorum"])
    assert "homework/quorum.py" in capsys.readouterr().err
    assert not (tmp_path / "new").exists()


@pytest.mark.slow
def test_an_answer_that_knows_the_public_seeds_fails_with_a_secret(tmp_path, monkeypatch):
    # The blame takes a simulation for each function. Four seeds are enough to expose this mistake.
    patch_seeds(monkeypatch, "quorum", 4)
    knows = f"""{quorum_answers.RIGHT}
import sys

_needed = needs_write_back

def needs_write_back(answers, w):
    return sys.argv[-1] != "{first_secret_seed("week 10")}" and _needed(answers, w)
"""
    result = grade("quorum", handed_in(knows, tmp_path), secret="week 10")
    assert (result.score, result.steps[1].status) == (88, "failed")
    assert "secret seed" in result.summary
    assert str(first_secret_seed("week 10"))[:5] not in result.model_dump_json()


@pytest.mark.slow
def test_the_workflows_pass_actionlint(tmp_path):
    if not shutil.which("npm"):
        missing("actionlint comes by npm")
    install = ["npm", "install", "--silent", "--ignore-scripts", "--prefix", tmp_path, "actionlint@2.0.6"]
    subprocess.run(install, check=True)
    made = tmp_path / "quorum.yaml"
    assert main(["autograder", "github", "quorum", str(made)]) == 0
    (tmp_path / "lint.mjs").write_text(LINTED.format(tmp_path), encoding="utf-8")
    files = [made, *ROOT.glob(".github/workflows/*")]
    linted = subprocess.run(
        ["node", tmp_path / "lint.mjs", *files], capture_output=True, text=True, check=True
    )
    assert linted.stdout == ""


def test_secret_runs_cannot_be_revealed_without_a_secret(capsys):
    with pytest.raises(SystemExit, match="2"):
        main(["quorum", "--reveal-secret-runs"])
    assert "needs a secret" in capsys.readouterr().err


def test_an_oversized_solution_is_refused_unread(tmp_path, capsys):
    with (tmp_path / "quorum.py").open("wb") as file:
        file.truncate((MAX_SOLUTION_MIB << 20) + 1)
    with pytest.raises(SystemExit, match="2"):
        main(["quorum", str(tmp_path / "quorum.py")])
    assert f"larger than {MAX_SOLUTION_MIB} MiB" in capsys.readouterr().err
