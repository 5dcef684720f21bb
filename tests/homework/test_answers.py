"""A right answer gets full marks, and each typical wrong one hears what is wrong, in words of its own."""

import ast
import os
import signal
import subprocess
import sys

import pytest

from app.consistency.eventual import Copy
from homework.__main__ import own_copy, with_a_pencil
from homework.grading import answer_trial, eventual_in_place
from homework.grading.answer_trial import ASSIGNMENTS, apart, file_of, hand_in, in_round_trips, put_in_place
from homework.grading.pencil import loaded
from tests.commands import python
from tests.conftest import ROOT, until
from tests.demos.playing import processes_of
from tests.homework import ANSWERS, complaints, eventual_answers, first_complaint, handed_in

ENDLESS = "a loop without a way out"
MISTAKES = [(name, thought) for name, one in ANSWERS.items() for thought in one.WRONG if thought != ENDLESS]


def test_every_assignment_has_a_right_answer_and_ten_wrong_ones():
    assert ANSWERS.keys() == {name for name in ASSIGNMENTS if file_of(name).parent == ROOT / "homework"}
    assert all(len(one.WRONG) >= 10 for one in ANSWERS.values())


@pytest.mark.parametrize(("name", "thought"), MISTAKES)
def test_a_typical_mistake_is_told_by_its_own_message(name, thought, tmp_path):
    wrong = ANSWERS[name].WRONG
    complaint = first_complaint(name, handed_in(wrong[thought][0], tmp_path))
    assert wrong[thought][1] in complaint
    assert {part for _, part in wrong.values() if part in complaint} == {wrong[thought][1]}


@pytest.mark.parametrize("clock", ["time()", "monotonic_ns()", "datetime.now().timestamp()"])
def test_every_clock_is_a_clients_own(clock, tmp_path):
    answer, message = ANSWERS["register"].WRONG["the client's clock tells its age"]
    answer = answer.replace("import time,", "from time import *\nfrom datetime import datetime\nimport")
    answer = answer.replace("time.time()", clock)
    assert message in first_complaint("register", handed_in(answer, tmp_path))


@pytest.mark.parametrize("name", ANSWERS)
def test_a_right_answer_passes_the_cases(name, tmp_path):
    assert not any(with_a_pencil(name, handed_in(ANSWERS[name].RIGHT, tmp_path)))


def test_an_answer_may_look_at_values_and_return_an_equal_copy(tmp_path, monkeypatch):
    answer = handed_in(eventual_answers.CAUTIOUS, tmp_path)
    assert not any(complaints("eventual", answer))
    monkeypatch.setattr(eventual_in_place, "answer", loaded(answer))
    held, offered = Copy(5, {"chunk_size": 9}), Copy(8)  # as ours offers it
    assert eventual_in_place.newer(held, offered) is offered
    assert eventual_in_place.newer(held, Copy(4)) is held


@pytest.mark.parametrize("name", ANSWERS)
def test_constants_have_no_points(name, tmp_path):
    given = ast.parse((ROOT / "homework" / f"{name}.py").read_text(encoding="utf-8")).body
    asked = [one.name for one in given if isinstance(one, ast.FunctionDef)] or ["Register"]
    for constant in (None, True, False, 0, 5, "committed", "aborted", "acknowledge", "copy", "drop", "leave"):
        answer = "\n".join(f"def {function}(*given): return {constant!r}" for function in asked)
        assert all(complaints(name, handed_in(answer, tmp_path))), constant


@pytest.mark.parametrize("name", ANSWERS)
def test_no_import_of_an_assignment_leads_to_its_answer(name):
    """An editor's "go to definition" opens what is imported."""
    given = ast.parse((ROOT / "homework" / f"{name}.py").read_text(encoding="utf-8")).body
    imported = {one.module for one in given if isinstance(one, ast.ImportFrom)}
    assert imported <= {"collections.abc", "typing", "app.consistency.engine.versions"}


@pytest.mark.parametrize("name", ANSWERS)
def test_the_file_as_it_is_given_is_not_written_yet(name):
    assert " is not written yet: line " in first_complaint(name, ROOT / "homework" / f"{name}.py")


def test_what_is_filled_in_in_a_clone_is_graded_by_the_installed_command_too(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "homework").mkdir()
    own = handed_in("filled in", tmp_path / "homework").relative_to(tmp_path)
    assert own_copy(tmp_path / "installed" / own) == own


def test_an_answer_without_an_end_is_ended(tmp_path, monkeypatch):
    monkeypatch.setattr("homework.grading.grader.LOOP_S", 2.0)
    answer, message = eventual_answers.WRONG[ENDLESS]
    newer, publish = with_a_pencil("eventual", handed_in(answer, tmp_path))
    assert not newer
    assert message in publish


def test_an_answer_that_waits_is_no_loop(tmp_path, monkeypatch):
    monkeypatch.setattr("homework.grading.grader.CASES_S", 1.0)
    file = handed_in("import time\ntime.sleep(600)\n", tmp_path)
    assert {"no answer after 1 s: does it wait, or go on for ever?"} == set(with_a_pencil("eventual", file))


@pytest.mark.parametrize(
    ("begins", "said"),
    [
        ("print('here')", ""),
        ("from dataclasses import dataclass\n@dataclass\nclass Tag: number: 'int'", ""),
        ("input('Which? ')", "line 1 asks for input"),
        (
            "import os; assert all(os.path.samestat(os.fstat(way), os.stat(os.devnull)) for way in range(3))",
            "",
        ),
        ("import os; os._exit(0)", "it ended its own process, with status 0"),
        ("import sys; sys.exit(0)", "it calls exit: a protocol's decision returns"),
        ("bytearray(1 << 33)", "line 1 raised MemoryError"),
        ("import tempfile; tempfile.TemporaryFile().truncate(1 << 33)", "line 1 raised OSError"),
        ("raise ValueError('x' * (1 << 24))", "line 1 raised ValueError: xxx"),
    ],
)
def test_what_an_answer_takes_has_an_end_and_what_is_harmless_passes(begins, said, tmp_path):
    for complaint in with_a_pencil("eventual", handed_in(f"{begins}\n{eventual_answers.RIGHT}", tmp_path)):
        assert said in complaint if said else not complaint
        assert len(complaint) < 10_000


def test_nothing_that_an_answer_has_started_stays(tmp_path):
    begins = "import os, threading, time\nif not os.fork(): time.sleep(600)\n"
    begins += "threading.Thread(target=time.sleep, args=[600]).start()\n"
    answer = handed_in(begins + eventual_answers.RIGHT, tmp_path)
    ended = apart("homework.grading.pencil", "eventual", str(answer), "10", den=ROOT, within_s=60)
    assert (ended[0], ended[1].count('"status":"passed"')) == (0, 2)
    until(lambda: not processes_of(str(tmp_path)), lambda: processes_of(str(tmp_path)))


@pytest.mark.parametrize("where", ["homework.mine", ".mine", "mine"])
def test_an_answer_finds_what_stands_beside_it_in_every_step(where, tmp_path):
    (tmp_path / "mine.py").write_text(eventual_answers.RIGHT, encoding="utf-8")
    answer, den = handed_in(f"from {where} import newer, publish", tmp_path), tmp_path / "den"
    hand_in("eventual", answer, den)
    assert not any(with_a_pencil("eventual", answer, den))
    put_in_place("eventual", den)
    done = python("-c", "from app.consistency import eventual; print(eventual.publish.__module__)", cwd=den)
    assert done.stdout == "homework.grading.eventual_in_place\n", done.stderr


def test_clients_share_no_memory_in_a_second_file_either(tmp_path):
    (tmp_path / "mine.py").write_text("value = [None]", encoding="utf-8")
    answer = "from mine import value\nclass Register:\n    def __init__(self, replicas): pass\n"
    answer += "    def write(self, new): value[0] = new\n    def read(self): return value[0]\n"
    hand_in("register", handed_in(answer, tmp_path), tmp_path / "den")
    (said,) = with_a_pencil("register", tmp_path / "eventual.py", tmp_path / "den")
    assert "in her memory only" in said


def test_a_missing_function_is_missed_in_the_students_own_file(tmp_path):
    file = handed_in("def newer(held, offered): return held.zxid", tmp_path)
    assert "'Copy' object has no attribute 'zxid'" in first_complaint("eventual", file)
    assert first_complaint("register", file) == "eventual.py has no Register: the assignment asks for it"


@pytest.mark.whole
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_ends_it_quietly_with_all_that_it_has_started(number, tmp_path):
    answer = handed_in(eventual_answers.RIGHT, tmp_path)
    with subprocess.Popen(
        [sys.executable, "-m", "homework", "eventual", str(answer), "--simulated"],
        cwd=ROOT, env={**os.environ, "TMPDIR": str(tmp_path)},
        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True,
    ) as grading:  # fmt: skip
        until(lambda: len(processes_of(str(tmp_path))) >= 3, lambda: processes_of(str(tmp_path)))
        grading.send_signal(number)
        said, complaint = grading.communicate(timeout=100)
    assert (grading.returncode, complaint) == (130, "")
    assert said.endswith(" ... \n")
    until(lambda: not processes_of(str(tmp_path)), lambda: processes_of(str(tmp_path)))
    assert list(tmp_path.iterdir()) == [answer]


def test_what_cannot_be_read_is_told_with_its_line(tmp_path):
    assert "eventual.py, line 2" in first_complaint("eventual", handed_in("\ndef newer(:\n", tmp_path))
    by_powershell = tmp_path / "eventual.py"
    by_powershell.write_text("x = 1\n", encoding="utf-16")
    assert first_complaint("eventual", by_powershell) == "eventual.py is no text in UTF-8: save it as one"


def test_the_page_of_the_own_protocol_begins_with_an_answer_that_hears_its_first_question(tmp_path):
    page = (ROOT / "docs" / "homework.md").read_text(encoding="utf-8")
    listing = page.partition("```python\n")[2].partition("```")[0]
    first_question = page.partition("ask yourself |\n|---|---|\n| `")[2].partition("`")[0]
    assert first_question in first_complaint("register", handed_in(listing, tmp_path))


def test_a_protocols_round_trips_are_counted_beside_ours(tmp_path):
    answer = handed_in(ANSWERS["register"].RIGHT, tmp_path)
    assert in_round_trips(answer, ROOT) == "round trips: a write 2 (ours 2), a read 1 (ours 1)"


def test_a_demo_that_breaks_off_says_in_which_act(tmp_path, monkeypatch):
    said = "Act 1: one\nAct 2: two writers\n  ada writes\nVERDICT in doubt: too few\n  hard in doubt\n"
    monkeypatch.setattr(answer_trial, "apart", lambda *words, **_: (4, said))
    assert (
        answer_trial.run_demo("register", tmp_path).failure == "Act 2: two writers: VERDICT in doubt: too few"
    )
