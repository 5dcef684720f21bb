"""These tests check that a job that does not close its output gives the whole output or an error."""

import errno
import gc
import gzip
import io
import sqlite3
import sys
import zipfile
from contextlib import closing
from pathlib import Path
from unittest.mock import Mock

import pytest

from app.jobs.execution.calls import Finish
from app.jobs.execution.checksummed_files import EMPTY
from tests.app.jobs.job_table import ANSWER, LEAVING_OPEN, Row, local_output

pytestmark = pytest.mark.filterwarnings("ignore::ResourceWarning")

TEXT = "".join(f"{number}\n" for number in range(50_000))  # more than the buffers hold


def plain(mode, data=TEXT):
    def write(out):
        file = out.open(mode, encoding=None if "b" in mode else "ascii")
        file.writelines(data.splitlines(keepends=True))
        return file

    return write


def compressed(out):
    file = gzip.GzipFile(fileobj=out.open("wb"), mode="wb")
    file.write(TEXT.encode())
    return file


def compressed_text(out):
    file = gzip.open(out, "wt", encoding="ascii")  # noqa: SIM115
    file.write(TEXT)
    return file


def archive(out):
    file = zipfile.ZipFile(out, "w")
    file.writestr("text", TEXT)
    return file


def database(out):
    with sqlite3.connect(out) as connection:  # this commits, but does not close
        connection.execute("create table t as select ?", [TEXT])
    return connection


def read_plain(out):
    return out.read_text(encoding="ascii")


def read_compressed(out):
    with gzip.open(out, "rt", encoding="ascii") as file:
        return file.read()


def read_archive(out):
    with zipfile.ZipFile(out) as file:
        return file.read("text").decode()


def read_database(out):
    with closing(sqlite3.connect(out)) as connection:
        return connection.execute("select * from t").fetchone()[0]


# Each writer returns its file without closing it.
FORMATS = {
    "text": (plain("w"), read_plain),
    "appended": (plain("a"), read_plain),
    "bytes": (plain("w+b", TEXT.encode()), read_plain),
    "gzip": (compressed, read_compressed),
    "gzip text": (compressed_text, read_compressed),
    "zip": (archive, read_archive),
    "sqlite": (database, read_database),
}


@pytest.fixture(params=["with a list of open files", "as on Windows"])
def finish(request, tmp_path, monkeypatch):
    """Return a function that performs a call whose job writes with a given function, and returns ``out``."""
    if request.param == "as on Windows":
        monkeypatch.setattr(Path, "iterdir", Mock(side_effect=FileNotFoundError))

    def perform(write):
        call = Finish(job="any", given=EMPTY, results=[], about={}, out=tmp_path / "out")
        call.perform(Mock(finish=lambda *given: write(given[-1])), None)
        return call.out

    return perform


@pytest.mark.parametrize("is_collected", [False, True], ids=["still open", "collected during the call"])
@pytest.mark.parametrize(("write", "read"), FORMATS.values(), ids=FORMATS)
def test_a_file_in_a_reference_cycle_is_whole(finish, write, read, is_collected):
    def forget(out):
        cycle = [write(out)]
        cycle.append(cycle)
        gc.collect(0)  # the file is no longer young
        del cycle
        if is_collected:
            gc.collect()

    assert read(finish(forget)) == TEXT


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")  # of a writer's late close
@pytest.mark.parametrize("name", FORMATS)
def test_an_open_file_that_the_job_keeps_is_refused(finish, name, tmp_path):
    kept = []
    with pytest.raises(ValueError, match="left `out` open"):
        finish(lambda out: kept.append(FORMATS[name][0](out)))
    assert not (tmp_path / "out").exists()
    kept.clear()
    gc.collect()


def test_a_job_may_keep_another_file_open(finish, tmp_path):
    with (tmp_path / "log").open("wb") as log:
        assert read_plain(finish(lambda out: log.write(b"unflushed") and out.write_text(TEXT))) == TEXT


def test_no_garbage_is_collected_while_the_collector_is_off(finish, monkeypatch):
    monkeypatch.setattr(gc, "isenabled", lambda: False)
    monkeypatch.setattr(gc, "collect", lambda: pytest.fail("it has collected"))
    finish(Path.touch)


def test_a_full_disk_fails_the_call_although_the_file_closes_itself(finish, monkeypatch):
    class OnFullDisk(io.FileIO):
        def write(self, _):
            raise OSError(errno.ENOSPC, "No space left")

    monkeypatch.setattr(sys, "unraisablehook", lambda _: None)
    with pytest.raises(OSError, match="No space left"):
        finish(lambda out: io.BufferedWriter(OnFullDisk(out, "w")).write(b"the end"))


def test_an_output_that_is_left_open_is_whole_in_a_local_run(tmp_path):
    job = Row("forgets", LEAVING_OPEN.format("open(out, 'wb')"), "").load(tmp_path)
    assert local_output(job, tmp_path) == ANSWER
