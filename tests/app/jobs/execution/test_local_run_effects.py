"""These tests check that the user sees one run of a job, although ``run_locally`` repeats the job."""

import os
import sys
import threading

import pytest

from tests.app.jobs.job_table import ANSWER, Row, local_output

pytestmark = pytest.mark.skipif(not hasattr(os, "fork"), reason="without fork, the repetitions are visible")

WITH_A_TABLE = """
    def reduce(self, *given):
        self.table = ["the", "of"]
        {}
        return super().reduce(*given)
"""
ITERATION = """
    def split(self, source, array, size): return cut(source, size, step=int(self.model.read_text()))
    def finish(self, given, results, about, out):
        import shutil
        self.has_finished = True
        model, step = self.model, str(about["step"] + 1)
        out.write_text(step)
        {}
"""
WAYS_TO_SAVE = {
    "write": "model.write_text(step)",
    "copy": "shutil.copy(out, model)",
    "delete first": "model.unlink(); model.write_text(step)",
    "keep the old file": "model.rename(model.with_suffix('.old')); model.write_text(step)",
    "move a draft": "shutil.copy(out, out.with_suffix('.new')).replace(model)",
    "empty the folder": "shutil.rmtree(model.parent); model.parent.mkdir(); model.write_text(step)",
    "a folder for each step": "(model.parent / step).mkdir(); model.write_text(step)",
}


def run_with(statement, folder):
    local_output(Row("loads", WITH_A_TABLE.format(statement), "").load(folder), folder)


@pytest.mark.parametrize("capture", ["capsys", "capfd"])
def test_a_print_appears_once(capture, request, tmp_path):
    output = request.getfixturevalue(capture)
    run_with("print('reducing')", tmp_path)
    assert output.readouterr().out == "reducing\n"


def test_a_breakpoint_stops_once(tmp_path, monkeypatch):
    with (tmp_path / "stops").open("ab", buffering=0) as stops:  # a forked copy would write to it too
        monkeypatch.setattr(sys, "breakpointhook", lambda: stops.write(b"stop"))
        run_with("breakpoint()", tmp_path)
    assert (tmp_path / "stops").read_bytes() == b"stop"


@pytest.mark.parametrize("way", WAYS_TO_SAVE)
def test_one_run_is_one_step_of_an_iteration(way, tmp_path):
    job = Row("iterates", ITERATION.format(WAYS_TO_SAVE[way]), "").load(tmp_path)
    job.model = tmp_path / "model" / "step.txt"
    job.model.parent.mkdir()
    job.model.write_text("0")

    assert [local_output(job, tmp_path) for _ in range(3)] == [b"1", b"2", b"3"]


@pytest.mark.parametrize("write", ["subprocess.run(['sort'], input=b'a')", "open(os.devnull, 'w').close()"])
def test_a_write_that_changes_no_file_does_not_end_the_check(write, tmp_path):
    with pytest.raises(ValueError, match="keeps state"):
        run_with(f"import os, subprocess; {write}; seen.append(1); return bytes(seen)", tmp_path)


def test_a_check_that_gives_up_says_so(tmp_path, capsys):
    run_with(f"open({str(tmp_path / 'log')!r}, 'a').close()", tmp_path)
    assert "could not check whether the result depends on" in capsys.readouterr().err


WITH_A_POOL = """
    pool = None
    def map(self, *given):
        from concurrent.futures import ThreadPoolExecutor
        self.pool = self.pool or ThreadPoolExecutor(1)
        return self.pool.submit(super().map, *given).result()
"""


def test_a_job_with_a_thread_pool_is_not_repeated_in_a_copy_that_lacks_its_threads(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "fork", lambda: pytest.fail("the copy would wait for the pool"))
    job = Row("pooled", WITH_A_POOL, "").load(tmp_path)
    try:
        assert local_output(job, tmp_path) == ANSWER
    finally:
        job.pool.shutdown()


WITH_A_POOL_OF_DAEMONS = """
    pool = None
    def map(self, *given):
        from multiprocessing.pool import ThreadPool
        self.pool = self.pool or ThreadPool(1)
        return self.pool.apply(super().map, given)
"""


def test_a_job_with_a_pool_from_multiprocessing_is_not_repeated_in_a_copy(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "fork", lambda: pytest.fail("the copy would wait for the pool"))
    job = Row("pooled", WITH_A_POOL_OF_DAEMONS, "").load(tmp_path)
    try:
        assert local_output(job, tmp_path) == ANSWER
    finally:
        job.pool.terminate()


def test_a_job_with_a_thread_pool_runs_once(tmp_path, capsys):
    job = Row("pooled", WITH_A_POOL + WITH_A_TABLE.format("print('reducing')"), "").load(tmp_path)
    try:
        local_output(job, tmp_path)
    finally:
        job.pool.shutdown()
    assert capsys.readouterr().out == "reducing\n"


PASSES_DATA_IN_SELF = """
    factor = 0
    def split(self, *given): self.factor = 1; return super().split(*given)
    def map(self, phase, piece, given, about): return b"%d" % (self.factor * lines(piece))
"""
REPORTS_THE_TIME = """
    def finish(self, given, results, about, out):
        import time
        out.write_bytes(bytes(given) + b" at %d" % time.time_ns())
"""


@pytest.fixture
def with_a_progress_bar(tmp_path):
    """Yield a function that loads a job which leaves a daemon thread alive, as tqdm does."""
    end = threading.Event()

    def check(self, source):
        threading.Thread(target=end.wait, daemon=True).start()
        return ".txt"

    def load(body):
        job = Row("shows_progress", body, "").load(tmp_path)
        type(job).check = check
        return job

    yield load
    end.set()


def test_a_progress_bar_does_not_hide_a_jobs_state(with_a_progress_bar, tmp_path):
    with pytest.raises(ValueError, match="keeps state"):
        local_output(with_a_progress_bar(PASSES_DATA_IN_SELF), tmp_path)


def test_a_progress_bar_does_not_fail_a_correct_job(with_a_progress_bar, tmp_path):
    job = with_a_progress_bar(WITH_A_TABLE.format("") + REPORTS_THE_TIME)
    assert local_output(job, tmp_path).startswith(ANSWER)
