"""These tests check that what an answer prints or writes does not change its grade."""

import os
import subprocess
import sys
from itertools import combinations
from pathlib import Path
from stat import S_ISVTX, S_IWOTH

import pytest

from app.project.folders import FOR_BROWSER
from homework.grading.grader import grade, run_cases
from homework.grading.isolated_run import (
    Sandbox,
    copy_with_submission,
    demo_outcome,
    replace_reference,
    run_isolated,
    run_simulation,
)
from homework.instructor.gradescope import reports
from lab.patched_copies import copy_source_tree
from tests.commands import python
from tests.homework import eventual_answers, handed_in
from tests.homework.few_runs import patch_seeds
from tests.homework.grading.reports import demo_report
from tests.homework.habits import REPORT, STREAMS, with_habits

NOBODY = 65534
AS_ROOT = pytest.mark.skipif(
    not hasattr(os, "geteuid") or os.geteuid() != 0, reason="giving a file away needs root"
)
WRONG = eventual_answers.WRONG["one try is enough"][0]
COMMIT = """
def decision(states):
    return "aborted" if "aborted" in states else "committed" if {*states} <= {"ready"} else None
def successor(states):
    return "committed" if "committed" in states else None if {*states} <= {"ready"} else "aborted"
"""
PRINT_STATUSES = """
import pathlib, sys
from homework.grading.case_runner import check_functions, isolate_process
results = isolate_process(100)
for file in sys.argv[1:]:
    print([row.status for row in check_functions("eventual", pathlib.Path(file))], file=results, flush=True)
"""
AS_ON_THE_SITE = """
import dataclasses, os, sys
from browser.runtime import grade
assignment = dataclasses.replace(grade.load_assignment("commit"), seeds=2)
grade.load_assignment = lambda name: assignment
grade.grade("commit", sys.argv[1], 3, "replay.html")
sys.stdout.flush()
os._exit(0)
"""


@pytest.mark.slow
@pytest.mark.parametrize("answer", [eventual_answers.RIGHT, WRONG], ids=["right", "wrong"])
def test_no_pair_of_printing_habits_changes_the_result_of_the_test_cases(answer, tmp_path):
    choices = [names for count in range(3) for names in combinations(STREAMS, count)]
    files = [tmp_path / f"answer_{number}.py" for number in range(len(choices))]
    for file, names in zip(files, choices, strict=True):
        file.write_text(with_habits(answer, "newer", names), encoding="utf-8")

    lines = python("-c", PRINT_STATUSES, *files).stdout.splitlines()

    assert dict(zip(choices, lines, strict=True)) == dict.fromkeys(choices, lines[0])


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("name", "answer", "function", "score"),
    [("eventual", WRONG, "newer", 50), ("commit", COMMIT, "decision", 100)],
    ids=["wrong", "right, in a course module"],
)
def test_all_habits_together_leave_the_score_as_it_is(name, answer, function, score, tmp_path, monkeypatch):
    patch_seeds(monkeypatch, name, 1)
    assert grade(name, handed_in(with_habits(answer, function), tmp_path)).score == score


@pytest.mark.slow
def test_the_sites_grader_accepts_all_habits(tmp_path):
    copy_source_tree(tmp_path, FOR_BROWSER)
    process = python("-c", AS_ON_THE_SITE, with_habits(COMMIT, "decision"), cwd=tmp_path)
    assert "SCORE 100 of 100" in process.stdout, process.stdout + process.stderr


@pytest.mark.slow
def test_gradescopes_separate_user_may_have_all_habits(tmp_path):
    try:
        subprocess.run([sys.executable, "-c", "import kazoo"], user=NOBODY, check=True)
    except OSError, ValueError, subprocess.CalledProcessError:
        pytest.skip("this test needs root, and a Python that another user can run")
    handed_in(with_habits(eventual_answers.RIGHT, "newer"), tmp_path)
    assert next(reports("eventual", tmp_path, "", Sandbox((NOBODY, NOBODY))))["score"] == 50


@AS_ROOT
def test_gradescopes_separate_user_owns_its_working_folder_but_no_code(tmp_path, monkeypatch):
    def start(command, *, cwd, env, **_):
        (answer,) = (Path(word) for word in command if word.endswith("eventual.py"))
        raise InterruptedError([Path(path).stat().st_uid for path in (cwd, answer.parent, env["PYTHONPATH"])])

    monkeypatch.setattr(subprocess, "Popen", start)
    handed_in(eventual_answers.RIGHT, tmp_path)
    with pytest.raises(InterruptedError) as owners:
        next(reports("eventual", tmp_path, "", Sandbox((NOBODY, NOBODY))))
    assert owners.value.args[0] == [NOBODY, 0, 0]


@AS_ROOT
def test_gradescopes_separate_user_may_write_data_files_beside_its_code(tmp_path, monkeypatch):
    def start(name, file, *_, **__):
        paths = file.parent, file.with_name("debug.log"), file
        raise InterruptedError(
            [(path.stat().st_uid, path.stat().st_mode & (S_ISVTX | S_IWOTH)) for path in paths]
        )

    monkeypatch.setattr("homework.instructor.gradescope.InChildProcesses", start)
    handed_in(eventual_answers.RIGHT, tmp_path).with_name("debug.log").touch()
    with pytest.raises(InterruptedError) as modes:
        next(reports("eventual", tmp_path, "", Sandbox((NOBODY, NOBODY))))
    assert modes.value.args[0] == [(0, S_ISVTX | S_IWOTH), (NOBODY, 0), (0, 0)]


def test_a_later_run_does_not_see_a_written_file(tmp_path):
    (tmp_path / "writer.py").write_text("open('debug.log', 'x').close()", encoding="utf-8")
    for _ in range(2):
        assert run_isolated("writer", workdir=tmp_path, within_s=60) == (0, "")


def test_a_written_file_is_not_imported(tmp_path):
    (tmp_path / "writer.py").write_text("open('csv.py', 'w').close()\nfrom csv import reader", "utf-8")
    assert run_isolated("writer", workdir=tmp_path, within_s=60) == (0, "")


def test_a_course_modules_file_can_be_read_by_a_relative_path(tmp_path):
    (tmp_path / "reader.py").write_text("open('reader.py').close()", encoding="utf-8")
    assert run_isolated("reader", workdir=tmp_path, within_s=60) == (0, "")


def test_a_script_that_an_answer_starts_imports_from_its_own_folder(tmp_path):
    (tmp_path / "helper.py").touch()
    script = tmp_path / "script.py"
    script.write_text("import helper", encoding="utf-8")
    starts = f"import subprocess, sys\nsubprocess.run([sys.executable, {str(script)!r}], check=True)\n"
    answer = handed_in(starts + eventual_answers.RIGHT, tmp_path)
    assert [row.passed for row in run_cases("eventual", answer)] == [True, True]


@pytest.mark.parametrize("logger", ["", "answer"])
def test_log_handlers_do_not_pile_up_over_the_loads(logger, tmp_path):
    logs = f"import logging\nlog = logging.getLogger({logger!r})\n"
    logs += "log.addHandler(logging.FileHandler('debug.log'))\nassert len(log.handlers) <= 2\n"
    answer = handed_in(logs + eventual_answers.RIGHT, tmp_path)
    assert [row.passed for row in run_cases("eventual", answer)] == [True, True]


def test_an_answer_may_set_up_its_log_only_once(tmp_path):
    logs = "import logging, os\nif not logging.root.handlers:\n"
    logs += "    os.mkdir('logs')\n    logging.basicConfig(filename='logs/debug.log')\n"
    answer = handed_in(logs + eventual_answers.RIGHT, tmp_path)
    assert [row.passed for row in run_cases("eventual", answer)] == [True, True]


@pytest.mark.linux("writing to /dev/full")
def test_a_log_on_a_full_disk_fails_no_test_case(tmp_path):
    logs = (
        "import logging\nlogging.root.addHandler(logging.FileHandler('/dev/full'))\nlogging.error('loaded')\n"
    )
    answer = handed_in(logs + eventual_answers.RIGHT, tmp_path)
    assert [row.passed for row in run_cases("eventual", answer)] == [True, True]


def test_an_answer_can_read_a_file_in_homework_by_a_relative_path(tmp_path):
    answer = handed_in(f"open('homework/weights.toml').close()\n{eventual_answers.RIGHT}", tmp_path)
    assert all(row.passed for row in run_cases("eventual", answer))


@pytest.mark.slow
def test_a_printed_report_does_not_pass_the_simulation(tmp_path):
    report = REPORT.replace("{}", '{"eventual": {"seeds": 1, "operations": 1}}')
    answer = f"import os\nprint({report!r})\nos.write(2, b'{report}')\nos._exit(0)"
    copy_with_submission("eventual", handed_in(answer, tmp_path), tmp_path / "copy")
    replace_reference("eventual", tmp_path / "copy")
    assert run_simulation("eventual", tmp_path / "copy", 1, None).failure


@pytest.mark.parametrize("output", ["...{}", "{}\nVERDICT held: x", '{}\n{{"demo": 1}}', '{}\n{{"demo": x}}'])
def test_printed_text_does_not_hide_a_violation_in_the_demo(output):
    run = demo_outcome(1, output.format(demo_report("violated", "stale")))
    assert (run.failure, run.is_violation) == ("VERDICT violated: stale; simulated", True)


def test_a_printed_verdict_does_not_turn_a_crash_into_a_violation():
    run = demo_outcome(2, f"{demo_report('violated', 'mine')}\nKeyError: 3")
    assert (run.failure, run.is_violation) == ("KeyError: 3", False)
