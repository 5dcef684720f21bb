"""These tests check that correct solutions pass, and that each typical mistake gets its own feedback."""

import ast
import os
import re
import signal
import subprocess
import sys
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from app.consistency.eventual import Copy
from homework.__main__ import solution_file
from homework.grading import eventual_in_place, isolated_run
from homework.grading.case_runner import check_functions, load_submission
from homework.grading.isolated_run import (
    ASSIGNMENTS,
    copy_with_submission,
    describe_round_trips,
    replace_reference,
    starter_file,
)
from homework.grading.rubric import explanation
from tests.app.demo.playing import processes_of
from tests.commands import python
from tests.conftest import ROOT, until
from tests.homework import ANSWERS, case_failures, complaints, eventual_answers, first_complaint, handed_in
from tests.homework.grading.reports import demo_report
from tests.slow_cases import slow_if

MISTAKES = [(name, title) for name, answers in ANSWERS.items() for title in answers.WRONG]


def whole(*inputs):
    """Leave these inputs of a test to the slow test suite, because each of them starts a process."""
    return [
        pytest.param(*(one if isinstance(one, tuple) else [one]), marks=pytest.mark.slow) for one in inputs
    ]


def test_every_assignment_has_a_right_answer_and_ten_wrong_ones():
    assert ANSWERS.keys() == {name for name in ASSIGNMENTS if starter_file(name).parent == ROOT / "homework"}
    assert all(len(answers.WRONG) >= 10 for answers in ANSWERS.values())


@cache
def rows_of_mistakes(name):
    """Return the rows of the test cases for each typical mistake, by the mistake's title."""
    rows = {}
    with TemporaryDirectory() as folder:
        for index, (title, (source, _)) in enumerate(ANSWERS[name].WRONG.items()):
            file = Path(folder, str(index), f"{name}.py")
            file.parent.mkdir()
            file.write_text(source, encoding="utf-8")
            rows[title] = list(check_functions(name, file))
    return rows


def is_slow(name, *_):
    """The test cases of register run a whole protocol, and those of causal have many generated inputs."""
    return name in ("register", "causal")


def first_deductions(name):
    """Return the first function that loses points for each typical mistake, by the mistake's title."""
    return {
        title: next(row for row in rows if not row.passed) for title, rows in rows_of_mistakes(name).items()
    }


@pytest.mark.parametrize("name", slow_if(is_slow, ANSWERS))
def test_a_typical_mistake_is_charged_to_one_function(name):
    lost = {title: [row for row in rows if not row.passed] for title, rows in rows_of_mistakes(name).items()}
    assert [title for title, rows in lost.items() if len(rows) != 1] == []


@pytest.mark.parametrize("name", slow_if(is_slow, ANSWERS))
def test_every_typical_mistake_has_its_input_and_both_results(name):
    for title, row in first_deductions(name).items():
        assert row.status == "unwritten" or (row.input and row.expected and row.got), (title, row)


@pytest.mark.parametrize(("name", "title"), slow_if(is_slow, MISTAKES))
def test_a_typical_mistake_gets_its_status_in_the_rubric(name, title):
    assert first_deductions(name)[title].status == ANSWERS[name].WRONG[title][1]


@pytest.mark.parametrize("name", slow_if(is_slow, ANSWERS))
def test_the_feedback_for_each_typical_mistake(name, expected):
    text = "\n".join(f"# {title}\n{explanation(row)}\n" for title, row in first_deductions(name).items())
    expected(f"homework/{name}.txt", text)


@pytest.mark.slow
@pytest.mark.parametrize("clock", ["time()", "monotonic_ns()", "datetime.now().timestamp()"])
def test_reliance_on_a_client_clock_is_detected_for_every_clock(clock, tmp_path):
    title = "the client's clock tells its age"
    answer, message = ANSWERS["register"].WRONG[title][0], first_deductions("register")[title].message
    answer = answer.replace("import time,", "from time import *\nfrom datetime import datetime\nimport")
    answer = answer.replace("time.time()", clock)
    assert message == first_complaint("register", handed_in(answer, tmp_path))


@pytest.mark.parametrize("name", ANSWERS)
def test_a_right_answer_passes_the_cases(name, tmp_path):
    assert not any(complaints(name, handed_in(ANSWERS[name].RIGHT, tmp_path)))


def test_an_answer_may_look_at_values_and_return_an_equal_copy(tmp_path, monkeypatch):
    answer = handed_in(eventual_answers.CAUTIOUS, tmp_path)
    assert not any(complaints("eventual", answer))
    monkeypatch.setattr(eventual_in_place, "answer", load_submission(answer))
    held, offered = Copy(5, {"chunk_size": 9}), Copy(8)  # as the reference offers it
    assert eventual_in_place.newer(held, offered) is offered
    assert eventual_in_place.newer(held, Copy(4)) is held


@pytest.mark.parametrize("name", slow_if(is_slow, ANSWERS))
def test_functions_that_return_a_constant_never_pass(name, tmp_path):
    statements = ast.parse((ROOT / "homework" / f"{name}.py").read_text(encoding="utf-8")).body
    asked = [node.name for node in statements if isinstance(node, ast.FunctionDef)] or ["Register"]
    for constant in (None, True, False, 0, 5, "committed", "aborted", "acknowledge", "copy", "drop", "leave"):
        answer = "\n".join(f"def {function}(*given): return {constant!r}" for function in asked)
        assert all(complaints(name, handed_in(answer, tmp_path))), constant


@pytest.mark.parametrize("name", ANSWERS)
def test_an_assignment_does_not_import_its_solution(name):
    """An editor's "go to definition" opens what is imported."""
    statements = ast.parse((ROOT / "homework" / f"{name}.py").read_text(encoding="utf-8")).body
    imported = {node.module for node in statements if isinstance(node, ast.ImportFrom)}
    assert imported <= {"collections.abc", "typing", "app.consistency.engine.versions"}


@pytest.mark.parametrize("name", ANSWERS)
def test_the_unchanged_template_is_reported_as_not_written(name):
    assert {row.status for row in check_functions(name, ROOT / "homework" / f"{name}.py")} == {"unwritten"}


def test_the_installed_command_grades_the_solution_in_a_clone(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "homework").mkdir()
    own = handed_in("filled in", tmp_path / "homework").relative_to(tmp_path)
    assert solution_file(tmp_path / "installed" / own) == own


@pytest.mark.slow
def test_a_loop_outside_python_is_stopped_and_costs_only_its_function(tmp_path, monkeypatch):
    monkeypatch.setattr("homework.grading.grader.LOOP_S", 1.0)
    answer = f"{eventual_answers.RIGHT}\ndef newer(held, offered): return sum(range(1 << 60))"
    newer, publish = case_failures("eventual", handed_in(answer, tmp_path))
    assert "CPU time" in newer
    assert not publish


def test_a_function_that_ends_the_process_is_not_charged_to_its_callers(tmp_path):
    answer = f"{ANSWERS['quorum'].RIGHT}\ndef newest(answers): __import__('os')._exit(7)"
    newest, *others = case_failures("quorum", handed_in(answer, tmp_path))
    assert "status 7" in newest
    assert not any(others)


def test_the_hint_for_a_function_that_changes_its_argument_names_that_cause(tmp_path):
    answer = ANSWERS["quorum"].RIGHT.replace(
        "return max(answers, key=lambda one: one.version)",
        "answers.sort(key=lambda one: one.version)\n    return answers.pop()",
    )
    assert "changes its arguments" in first_complaint("quorum", handed_in(answer, tmp_path))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("begins", "part"),
    [
        ("print('here')", ""),
        pytest.param(
            "bytearray(1 << 33)",
            "line 1 raised MemoryError",
            marks=pytest.mark.linux("enforcing the memory limit"),
        ),
        *whole(
            ("from dataclasses import dataclass\n@dataclass\nclass Tag: number: 'int'", ""),
            ("input('Which? ')", "standard input"),
            (
                "import os; assert all(os.path.samestat(os.fstat(n), os.stat(os.devnull)) for n in range(3))",
                "",
            ),
            ("import os; os._exit(0)", "status 0"),
            ("import sys; sys.exit(0)", "exit()"),
            ("import tempfile; tempfile.TemporaryFile().truncate(1 << 33)", "line 1 raised OSError"),
            ("raise ValueError('x' * (1 << 24))", "line 1 raised ValueError: xxx"),
        ),
    ],
)
def test_resource_limits_stop_bad_answers_and_let_harmless_ones_pass(begins, part, tmp_path):
    for complaint in case_failures("eventual", handed_in(f"{begins}\n{eventual_answers.RIGHT}", tmp_path)):
        assert part in complaint if part else not complaint
        assert len(complaint) < 10_000


@pytest.mark.slow
def test_no_process_started_by_an_answer_survives(tmp_path):
    begins = "import os, threading, time\nif not os.fork(): time.sleep(600)\n"
    begins += "threading.Thread(target=time.sleep, args=[600]).start()\n"
    answer = handed_in(begins + eventual_answers.RIGHT, tmp_path)
    assert case_failures("eventual", answer) == ["", ""]
    until(lambda: not processes_of(str(tmp_path)), lambda: processes_of(str(tmp_path)))


@pytest.mark.slow
@pytest.mark.parametrize("where", ["mine", *whole("homework.mine", ".mine")])
def test_an_answer_can_import_a_sibling_module_in_every_step(where, tmp_path):
    (tmp_path / "mine.py").write_text(eventual_answers.RIGHT, encoding="utf-8")
    answer, workdir = handed_in(f"from {where} import newer, publish", tmp_path), tmp_path / "copy"
    copy_with_submission("eventual", answer, workdir)
    assert not any(case_failures("eventual", answer, workdir))
    replace_reference("eventual", workdir)
    process = python(
        "-c", "from app.consistency import eventual; print(eventual.publish.__module__)", cwd=workdir
    )
    assert process.stdout == "homework.grading.eventual_in_place\n", process.stderr


@pytest.mark.slow
def test_clients_cannot_share_memory_through_a_second_module(tmp_path):
    (tmp_path / "mine.py").write_text("value = [None]", encoding="utf-8")
    answer = "from mine import value\nclass Register:\n    def __init__(self, replicas): pass\n"
    answer += "    def write(self, new): value[0] = new\n    def read(self): return value[0]\n"
    copy_with_submission("register", handed_in(answer, tmp_path), tmp_path / "copy")
    (feedback,) = case_failures("register", tmp_path / "eventual.py", tmp_path / "copy")
    assert feedback == first_deductions("register")["I know what I wrote"].message


def test_a_missing_attribute_or_class_is_named_in_the_feedback(tmp_path):
    file = handed_in("def newer(held, offered): return held.zxid", tmp_path)
    assert "'Copy' object has no attribute 'zxid'" in first_complaint("eventual", file)
    assert "Register" in first_complaint("register", file)


@pytest.mark.slow
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_stops_the_grader_quietly_with_all_its_children(number, tmp_path):
    answer = handed_in(eventual_answers.RIGHT, tmp_path)
    with subprocess.Popen(
        [sys.executable, "-m", "homework", "eventual", str(answer)],
        cwd=ROOT, env={**os.environ, "TMPDIR": str(tmp_path)},
        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True,
    ) as grading:  # fmt: skip
        until(lambda: len(processes_of(str(tmp_path))) >= 3, lambda: processes_of(str(tmp_path)))
        grading.send_signal(number)
        stdout, stderr = grading.communicate(timeout=100)
    assert (grading.returncode, stderr) == (130, "")
    assert stdout.endswith(" ... \n")
    until(lambda: not processes_of(str(tmp_path)), lambda: processes_of(str(tmp_path)))
    assert list(tmp_path.iterdir()) == [answer]


def test_syntax_and_encoding_errors_are_reported(tmp_path):
    assert "eventual.py, line 2" in first_complaint("eventual", handed_in("\ndef newer(:\n", tmp_path))
    by_powershell = tmp_path / "eventual.py"
    by_powershell.write_text("x = 1\n", encoding="utf-16")
    assert "UTF-8" in first_complaint("eventual", by_powershell)


def documented_feedback():
    """Return the parts of the grader's feedback that the hints in docs/guides/homework.md quote."""
    hints = (ROOT / "docs/guides/homework.md").read_text(encoding="utf-8").partition("### Hints")[2]
    return re.findall(r"^\| `(.*?)` \|", hints, re.M)


@pytest.mark.slow
def test_the_documented_starter_register_gets_the_documented_feedback(tmp_path):
    page = (ROOT / "docs/guides/homework.md").read_text(encoding="utf-8")
    listing = page.partition("```python\n")[2].partition("```")[0]
    first_quote = documented_feedback()[0]
    assert first_quote in first_complaint("register", handed_in(listing, tmp_path))


@pytest.mark.slow
def test_every_documented_hint_quotes_real_feedback():
    messages = "\n".join(row.message for row in first_deductions("register").values())
    assert len(documented_feedback()) > 5
    assert [quote for quote in documented_feedback() if quote not in messages] == []


def test_round_trips_are_compared_with_the_reference(tmp_path):
    answer = handed_in(ANSWERS["register"].RIGHT, tmp_path)
    assert re.findall(r"\d+", describe_round_trips(answer, ROOT)) == ["2", "2", "1", "1"]


def test_an_inconclusive_demo_is_reported_with_its_last_act(tmp_path, monkeypatch):
    output = demo_report("in doubt", "too few", "Act 2: two writers")
    monkeypatch.setattr(isolated_run, "run_isolated", lambda *words, **_: (4, output))
    assert (
        isolated_run.run_demo("register", tmp_path).failure
        == "Act 2: two writers: VERDICT in doubt: too few; simulated"
    )
