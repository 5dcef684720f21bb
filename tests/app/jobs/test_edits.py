"""These tests check that an upload uses the files of its job as they are when the upload begins."""

import os
import shutil
import sqlite3
from contextlib import closing

import pytest

from app.jobs.execution.calls import Cut, Finish, Map, Reduce
from app.jobs.execution.checksummed_files import EMPTY
from app.mapreduce import job_code, job_forks, job_process
from tests.commands import ROOT, python

JOB = """
import os, sqlite3
from pathlib import Path
from app.jobs.wordcount import WordCount

HERE = Path(__file__).parent
READ = {}

def value(name):
    if name == "lazy":
        import lazy
        return lazy.VALUE
    name = "../../stopwords" if name == "top" else name
    if name == "log":
        with (HERE / "log").open("a") as log:
            log.write("a call")
    if name not in READ:
        READ[name] = "old" if not (HERE / name).exists() else (HERE / name).read_bytes()[:3].decode()
        if name == "table.db":
            READ[name] = sqlite3.connect(HERE / name).execute("select * from t").fetchone()[0]
    return READ[name]

class Mine(WordCount):
    def check(self, source): return "." + value(source.read_text())
    def map(self, phase, piece, given, about): return value(phase).encode()
    def reduce(self, results, about): return value(about["name"]).encode()
    def finish(self, given, results, about, out): out.write_text(value(about["name"]))

JOB = Mine()
"""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """A copy of the project with the job "mine", which reads each file once."""
    copy = tmp_path_factory.mktemp("project")
    for folder in ("app", "lab"):
        shutil.copytree(ROOT / folder, copy / folder)
    (copy / "app/jobs/mine.py").write_text(JOB, encoding="utf-8")
    return copy


@pytest.fixture(scope="module")
def process(project):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(job_forks, "TOP", project)
        patch.chdir(project)
        patch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
        process = job_process.JobProcess(400 << 20, timeout_s=60)
        yield process
        process.stop()


def mapped(process, name, upload):
    """Return what a task of the upload, which is a folder, finds in the file with this name."""
    upload.mkdir(exist_ok=True)
    task = {"phase": name, "piece": EMPTY, "given": EMPTY, "about": {}, "out": upload / "out"}
    call = Map(job="mine", upload=str(upload), most_inline=0, **task)
    call.out.unlink(missing_ok=True)
    process.call(call)
    return call.out.read_text()


def write_text(project, value):
    (project / "app/jobs/text").write_text(value)


def rename_a_draft(project, value):
    (draft := project / "draft").write_text(value)
    os.utime(draft, (0, 0))
    draft.replace(project / "app/jobs/renamed")


def write_in_the_top_folder(project, value):
    (project / "stopwords").write_text(value)


def create(project, value):
    if value == "new":
        (project / "app/jobs/created").write_text(value)


def write_table(project, value):
    with closing(sqlite3.connect(project / "app/jobs/table.db")) as database:
        database.executescript(f"drop table if exists t; create table t as select '{value}'")


def write_module(project, value):
    """Keep the size and the second, by which Python tells whether a .pyc file is current."""
    (project / "lazy.py").write_text(f"VALUE = {value!r}")
    os.utime(project / "lazy.py", (1, 1))


WRITERS = {"text": write_text, "renamed": rename_a_draft, "created": create}
WRITERS |= {"table.db": write_table, "lazy": write_module, "top": write_in_the_top_folder}


@pytest.mark.parametrize("name", WRITERS)
def test_the_next_upload_uses_an_edited_file(process, project, name):
    for value in ("old", "new"):
        WRITERS[name](project, value)
        assert mapped(process, name, project / f"{name}-{value}") == value


@pytest.mark.parametrize("kind", [Cut, Reduce, Finish])
def test_a_master_uses_an_edited_file_whichever_call_is_its_first(process, project, kind, tmp_path):
    (tmp_path / "source").write_text("text")
    write_text(project, "old")
    assert mapped(process, "text", tmp_path / f"before-{kind.__name__}") == "old"
    write_text(project, "new")

    given = {"job": "mine", "results": [], "about": {"name": "text"}, "out": tmp_path / "out"}
    given["upload"] = str(tmp_path)
    if kind is Cut:
        call = Cut(job="mine", source=tmp_path / "source", array=tmp_path / "array", chunk_size=1)
        assert process.call(call).extension == ".new"
    else:
        process.call(Reduce(most_inline=0, **given) if kind is Reduce else Finish(given=EMPTY, **given))
        assert given["out"].read_text() == "new"


def pids_of_two_uploads(process, folder):
    (source := folder / "source").write_text("text")
    pids = set()
    for _ in range(2):
        process.call(Cut(job="wordcount", source=source, array=folder / "array", chunk_size=1))
        pids.add(process.pid)
    return pids


def test_an_unedited_built_in_job_keeps_its_process(process, tmp_path):
    assert len(pids_of_two_uploads(process, tmp_path)) == 1


def test_an_edited_built_in_job_gets_a_new_process(process, tmp_path, monkeypatch):
    monkeypatch.setitem(job_code.SHIPPED, "wordcount", "the digest before the edit")
    assert len(pids_of_two_uploads(process, tmp_path)) == 2


def test_a_job_that_writes_a_log_keeps_its_process_while_its_uploads_run(process, tmp_path):
    def run_a_task_of_each():
        for upload in ("one", "two"):
            mapped(process, "log", tmp_path / upload)
        return process.pid

    assert run_a_task_of_each() == run_a_task_of_each()


IN_ONE_PROCESS = """
from pathlib import Path
from app.jobs.execution.calls import Cut
from lab.simulated.job_reloading import ReloadingJobs

jobs, source = ReloadingJobs(), Path("source")
data, module, top = Path("app", "jobs", "text"), Path("lazy").with_suffix(".py"), Path("stopwords")
for name, file, text in [("text", data, "{}"), ("lazy", module, "VALUE = '{}'"), ("top", top, "{}")]:
    source.write_text(name)
    for value in ("old", "new"):
        file.write_text(text.format(value))
        print(jobs.call(Cut(job="mine", source=source, array=Path("array"), chunk_size=1)).extension)
"""


def test_the_simulated_lab_uses_edited_files(project):
    output = python("-c", IN_ONE_PROCESS, cwd=project, check=True).stdout
    assert output.split() == [".old", ".new"] * 3


def test_the_simulated_lab_logs_a_line_once_after_an_edit(project):
    job = project / "app" / "jobs" / "mine.py"
    logs = "import logging\nlog = logging.getLogger('mine')\nlog.addHandler(logging.StreamHandler())\n"
    job.write_text(f"{job.read_text(encoding='utf-8')}\n{logs}log.warning('imported')\n", encoding="utf-8")

    errors = python("-c", IN_ONE_PROCESS, cwd=project, check=True).stderr

    assert errors.split() == ["imported"] * 6  # once for each upload
