"""These tests check the verdicts of ``run_locally`` on generated jobs that keep state and start threads.

The reference is a run that loads the job anew for each call, as if each call had its own process.
"""

import os
import random
from contextlib import ExitStack
from functools import partial

import pytest

from tests.app.jobs.job_table import ANSWER, CHUNK_SIZE, TEXT, Row, local_output

pytestmark = pytest.mark.skipif(not hasattr(os, "fork"), reason="the state is checked in a forked copy")

# One method sets a flag. The same or a later method gives a wrong result unless it finds the flag set.
BODY = """
    flag = False
    has_threads = False
    def step(self, method, result):
        global total
        from concurrent.futures import ThreadPoolExecutor
        from multiprocessing.pool import ThreadPool
        if method == {starter!r} and not self.has_threads:
            self.has_threads = True
            {start}
        if method == {writer!r}:
            {write}
        return b"0" if method == {reader!r} and not {read} else result
    def split(self, *given): return self.step("split", super().split(*given))
    def map(self, *given): return self.step("map", super().map(*given))
    def reduce(self, *given): return self.step("reduce", super().reduce(*given))
    def finish(self, given, results, about, out): out.write_bytes(self.step("finish", given))
"""
METHODS = ("split", "map", "reduce", "finish")
FLAGS = (
    ("self.flag = True", "self.flag"),
    ("Mine.flag = True", "Mine.flag"),
    ("total = 1", "total"),
    ("seen.append(1)", "seen"),
)
NO_POOLS = {
    "no thread": "pass",
    "a daemon": "timer = threading.Timer(600, int); timer.daemon = True; timer.start(); at_end(timer.cancel)",
    "a closed pool": "with ThreadPoolExecutor(1) as pool: pool.submit(int)",
}
POOLS = {
    "an executor": "pool = ThreadPoolExecutor(1); pool.submit(int); at_end(pool.shutdown)",
    "multiprocessing": "at_end(ThreadPool(1).terminate)",
}
SEEDS = range(12)


@pytest.fixture
def generate(tmp_path, monkeypatch):
    """Yield a function that loads the job of a seed. The job's threads end with the test."""

    def load(seed, start):
        chance = random.Random(seed)
        reader = chance.choice(METHODS[1:])
        writer = chance.choice(METHODS[: METHODS.index(reader) + 1])
        write, read = chance.choice(FLAGS)
        starter = chance.choice(METHODS)
        body = BODY.format(starter=starter, start=start, writer=writer, write=write, reader=reader, read=read)
        return Row("generated", body, "").load(tmp_path)

    with ExitStack() as threads:
        # As a built-in name, it is no part of the job's state.
        monkeypatch.setattr("builtins.at_end", threads.callback, raising=False)
        yield load


def reference_output(load, folder):
    split = load().split(folder / "text.txt", folder / "array", CHUNK_SIZE)
    pieces = [TEXT[piece.offset : piece.offset + piece.length] for piece in split.pieces]
    results = [load().map("count", piece, b"", split.about) for piece in pieces]
    load().finish(load().reduce(results, split.about), [], split.about, folder / "reference")
    return (folder / "reference").read_bytes()


def verdict(job, folder, capsys):
    try:
        assert local_output(job, folder) == ANSWER
    except ValueError as error:
        return "refused" if "keeps state" in str(error) else error
    return "unchecked" if "could not check" in capsys.readouterr().err else "accepted"


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("threads", NO_POOLS)
def test_a_job_is_refused_exactly_if_it_needs_its_state(threads, seed, generate, tmp_path, capsys):
    load = partial(generate, seed, NO_POOLS[threads])
    expected = "accepted" if reference_output(load, tmp_path) == ANSWER else "refused"
    assert verdict(load(), tmp_path, capsys) == expected


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("pool", POOLS)
def test_a_job_with_a_running_pool_is_reported_as_unchecked(pool, seed, generate, tmp_path, capsys):
    assert verdict(generate(seed, POOLS[pool]), tmp_path, capsys) == "unchecked"
