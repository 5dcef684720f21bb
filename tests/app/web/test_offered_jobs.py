"""These tests check which modules of app.jobs the web UI offers as jobs."""

import sys

import pytest

from app import jobs
from app.web.offered_jobs import offered_jobs


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.setattr(jobs, "__path__", [*jobs.__path__, str(tmp_path)])
    return tmp_path


@pytest.mark.parametrize("file", ["mine.py", "mine/__init__.py"])
@pytest.mark.parametrize(
    ("source", "is_offered"),
    [
        (b"JOB = Mine()", True),
        (b"JOB: Job = Mine()", True),
        (b"try:\n    JOB, OTHER = make()\nfinally:\n    pass", True),
        (b"def make():\n    global JOB\n    JOB = Mine()\nmake()", True),
        (b"from app.jobs.wordcount import JOB", True),
        (b"from app.jobs.wordcount import *", True),
        (b"from .inside import *", True),
        (b"\xef\xbb\xbfJOB = Mine()\r\n", True),
        (b"class Mine(Job)\n    pass", True),
        (b"NAME = '\xe4'", True),
        (b"\0", True),
        (b"", False),
        (b"STOP_WORDS = {'JOB'}  # JOB = Mine()", False),
        (b"def make():\n    JOB = Mine()", False),
        (b"class Mine:\n    JOB = 1", False),
        (b"print(JOB)", False),
        (b"from app.jobs.wordcount import JOB as WORDS", False),
        (b"from math import *", False),
    ],
)
def test_a_module_is_offered_if_it_binds_job_or_does_not_parse(folder, file, source, is_offered):
    (folder / file).parent.mkdir(exist_ok=True)
    (folder / file).write_bytes(source)
    assert ("mine" in offered_jobs()) == is_offered


def test_an_offered_job_is_not_imported(folder):
    (folder / "unseen.py").write_text("JOB = 1")
    assert {"equalize", "unseen", "wordcount"} <= {*offered_jobs()}
    assert "app.jobs.unseen" not in sys.modules
