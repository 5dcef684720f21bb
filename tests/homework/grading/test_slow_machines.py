"""These tests check that elapsed time never lowers a score, although a solution that stays blocked does."""

import os
import signal
import threading
import time
from types import SimpleNamespace

import pytest

from app.project.simulation_errors import PreparationError
from homework.grading import grader, isolated_run
from homework.grading.isolated_run import Sandbox, copy_with_submission, replace_reference
from homework.instructor import gradescope
from tests.conftest import until
from tests.homework import case_failures, complaints, eventual_answers, handed_in

BLOCKS = "__import__('threading').Event().wait()"


def with_newer(statement):
    """Return a correct solution whose newer begins with a statement."""
    newer = f"def newer(held, offered, right=newer):\n    {statement}\n    return right(held, offered)"
    return f"import os, signal, time\n{eventual_answers.RIGHT}\n{newer}\n"


@pytest.mark.parametrize("grade", [complaints, case_failures])
def test_sleeping_takes_no_time_and_advances_the_clock(grade, tmp_path):
    sleeps = "began = time.monotonic(); time.sleep(3000); assert 3000 <= time.monotonic() - began < 3001"
    assert grade("eventual", handed_in(with_newer(sleeps), tmp_path)) == ["", ""]


@pytest.mark.slow
def test_an_endless_sleeping_loop_ends_without_a_second_process(tmp_path):
    newer, _ = complaints("eventual", handed_in(with_newer("while True: time.sleep(1)"), tmp_path))
    assert "infinite loop" in newer


@pytest.mark.slow
@pytest.mark.parametrize(("earlier", "is_refunded"), [(0, True), (2000, False)])
def test_the_graders_replies_cost_no_cpu_time_unless_one_call_gets_thousands(earlier, is_refunded, tmp_path):
    """Each reading of the clock is a message to the judge. The solution reads its own limit."""
    left = "signal.getitimer(signal.ITIMER_PROF)[0] + time.clock_gettime(time.CLOCK_PROCESS_CPUTIME_ID)"
    reads = f"for _ in range({earlier}): time.time()\nbefore = {left}\nfor _ in range(600): time.time()\n"
    reads += f"assert ({left} > before + 0.3) is {is_refunded}\n"
    assert case_failures("eventual", handed_in(with_newer("pass") + reads, tmp_path)) == ["", ""]


@pytest.mark.slow
def test_a_blocked_function_loses_only_its_own_points(tmp_path, monkeypatch):
    monkeypatch.setattr(isolated_run, "BLOCKED_S", 1.0)
    newer, publish = case_failures("eventual", handed_in(with_newer(BLOCKS), tmp_path))
    assert ("was blocked" in newer, publish) == (True, "")


@pytest.mark.slow
@pytest.mark.parametrize("process", ["os.getpid()", "os.getppid()"], ids=["the solution", "the judge"])
def test_a_suspended_process_costs_no_points(process, tmp_path, monkeypatch):
    monkeypatch.setattr(isolated_run, "BLOCKED_S", 1.0)
    note = tmp_path / "pid"
    stops = f"if not os.path.exists({str(note)!r}):\n    os.symlink(str({process}), {str(note)!r})\n"
    stops += f"    os.kill({process}, signal.SIGSTOP)\n    time.time()\n"

    def resume():
        until(note.is_symlink, note.exists)
        time.sleep(3)
        pid = int(note.readlink().name)
        note.unlink()
        note.touch()
        os.kill(pid, signal.SIGCONT)

    resuming = threading.Thread(target=resume)
    resuming.start()
    assert case_failures("eventual", handed_in(with_newer("pass") + stops, tmp_path)) == ["", ""]
    resuming.join()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("statement", "reason"),
    [(BLOCKS, "was blocked"), ("while True: pass", "CPU time")],
    ids=["blocks", "loops"],
)
@pytest.mark.parametrize("step", ["simulation", "demo"])
def test_a_run_that_blocks_or_loops_fails_with_that_reason(step, statement, reason, tmp_path, monkeypatch):
    monkeypatch.setattr(isolated_run, *(("BLOCKED_S", 1.0) if statement == BLOCKS else ("RUN_CPU_S", 1.0)))
    copy_with_submission("eventual", handed_in(with_newer(statement), tmp_path), tmp_path / "copy")
    replace_reference("eventual", tmp_path / "copy")
    run = run_step(step, tmp_path / "copy", Sandbox())
    assert (reason in run.failure, run.is_violation) == (True, False)


def run_step(step, workdir, sandbox):
    if step == "test cases":
        return grader.run_cases("eventual", workdir / "eventual.py", workdir, sandbox)
    if step == "simulation":
        return isolated_run.run_simulation("eventual", workdir, 1, None, sandbox)
    return isolated_run.run_demo("eventual", workdir, sandbox)


@pytest.mark.parametrize("step", ["test cases", "simulation", "demo"])
def test_a_step_that_runs_out_of_elapsed_time_gives_no_score(step, tmp_path):
    with pytest.raises(PreparationError, match=f"ran out during the {step}"):
        run_step(step, tmp_path, Sandbox(deadline=0))


def test_gradescope_gets_no_score_at_its_deadline(tmp_path, monkeypatch):
    for folder in ("source", "submission", "results"):
        (tmp_path / folder).mkdir()
    (tmp_path / "source" / gradescope.SECRET_FILE).touch()
    handed_in(eventual_answers.RIGHT, tmp_path / "submission")
    monkeypatch.setattr(gradescope, "HOME", tmp_path)
    monkeypatch.setattr(gradescope, "TIME_LIMIT_S", 0)
    monkeypatch.setattr(gradescope, "Sandbox", lambda _, deadline: Sandbox(deadline=deadline))
    monkeypatch.setattr("pwd.getpwnam", lambda name: SimpleNamespace(pw_uid=0, pw_gid=0))
    monkeypatch.setattr("os.umask", lambda mask: None)

    with pytest.raises(SystemExit, match="the time ran out"):
        gradescope.main("eventual")
    assert list((tmp_path / "results").iterdir()) == []
