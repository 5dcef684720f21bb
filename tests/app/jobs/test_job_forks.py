"""These tests check that a new job process is cheap, and that an ended one leaves nothing behind."""

import json
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import eventlet
import pytest

from app import jobs
from app.jobs.execution.calls import Check, JobProcessLost
from app.jobs.job import Unusable
from app.mapreduce import job_forks
from app.mapreduce.job_process import JobProcess
from tests.conftest import ROOT, eventually

# This job runs its input as a program, and then writes what the program has put into `made`.
JOB = """
import json, os
from app.jobs.wordcount import WordCount
KEPT = []

class Runs(WordCount):
    def check(self, source):
        KEPT.append(names := {"made": {}})
        exec(source.read_text(), names)
        source.with_name("draft").write_text(json.dumps(names["made"]))
        source.with_name("draft").replace(source.with_name("made"))
        exec(names.get("then", ""), names)

JOB = Runs()
"""
POOL = """
import multiprocessing, os, tempfile
from concurrent.futures import ProcessPoolExecutor
context = multiprocessing.get_context("{}")
pool, lock = ProcessPoolExecutor(1, context), multiprocessing.get_context("spawn").Lock()
made.update(pids=[os.getpid(), pool.submit(os.getpid).result()], folder=tempfile.mkdtemp())
made.update(semaphore=lock._semlock.name)
"""
HANG = "import ctypes; ctypes.PyDLL(None).sleep(90)"  # no other thread or signal handler of Python runs
WORKER = """
import sys
from pathlib import Path
from app import jobs
from app.jobs.execution.calls import Check
from app.mapreduce.job_process import JobProcess
source = Path(sys.argv[1])
jobs.__path__.append(str(source.parent))
process = JobProcess(400 << 20, timeout_s=600)
process.call(Check(job="runs", source=source))
input()
"""


@pytest.fixture
def source(tmp_path, monkeypatch):
    (tmp_path / "runs.py").write_text(JOB)
    monkeypatch.setattr(jobs, "__path__", [*jobs.__path__, str(tmp_path)])
    return tmp_path / "source"


@pytest.fixture
def process():
    process = JobProcess(400 << 20, timeout_s=60)
    yield process
    process.stop()


@pytest.fixture
def upload(process, source):
    """Return a function that runs a program as a new upload, and returns what the program has made."""

    def run(program=""):
        source.write_text(program)
        process.call(Check(job="runs", source=source))
        return made_by(source)

    return run


def made_by(source):
    return json.loads(source.with_name("made").read_text())


def is_alive(pid):
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True


def remains(made):
    """Return those of the processes, the folder and the semaphore that still exist."""
    # Only Linux shows a semaphore as a file.
    paths = [Path(made["folder"]), Path("/dev/shm", "sem." + made["semaphore"].lstrip("/"))]
    return [*filter(is_alive, made["pids"]), *filter(Path.exists, paths)]


def test_a_new_process_is_a_fork_that_has_the_libraries_but_no_job(upload):
    program = "import os, sys; made.update(pid=os.getpid(), parent=os.getppid(), modules=[*sys.modules])"
    first, second = upload(program), upload(program)
    assert first["pid"] != second["pid"]
    assert first["parent"] == second["parent"] != os.getpid()
    assert "numpy" in second["modules"]
    assert "app.jobs.equalize" not in second["modules"]


def test_an_edit_of_a_job_keeps_the_fork_server(upload, source):
    program = "import os; made.update(parent=os.getppid())"
    before = upload(program)
    source.with_name("runs.py").write_text(f"{JOB}# edited")
    assert upload(program) == before


@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
def test_the_next_upload_finds_nothing_of_a_pool(upload, method, capfd):
    made = upload(POOL.format(method))
    assert len(remains(made)) == 3 + (sys.platform == "linux")
    upload()
    assert remains(made) == []
    assert "leaked" not in capfd.readouterr().err


def test_a_crash_is_reported_only_after_its_many_files_are_removed(upload, source):
    many = "for name in range(2000): os.mkdir(f'{made[\"folder\"]}/{name}')"
    with pytest.raises(JobProcessLost):
        upload(f"import os, tempfile\nmade['folder'] = tempfile.gettempdir()\n{many}\nthen = 'os._exit(3)'")
    assert not Path(made_by(source)["folder"]).exists()


def test_a_crash_is_noticed_and_leaves_nothing_although_a_pool_holds_the_socket(upload, source):
    with pytest.raises(JobProcessLost, match="exited with status 3"):
        upload(POOL.format("fork") + "then = 'os._exit(3)'")
    assert remains(made_by(source)) == []


@pytest.mark.parametrize(
    "options",
    [
        "preexec_fn=lambda: signal.signal(signal.SIGTERM, signal.SIG_IGN)",
        pytest.param("start_new_session=True", marks=pytest.mark.linux("adopting orphans")),
    ],
    ids=["it ignores SIGTERM", "it has its own session"],
)
def test_stop_ends_a_child_of_the_job(process, upload, options):
    made = upload(
        f"import signal, subprocess; made['pid'] = subprocess.Popen(['sleep', '60'], {options}).pid"
    )
    process.stop()
    eventually(lambda: not is_alive(made["pid"]))


def test_stop_lets_the_server_finish_a_clean_up_that_another_thread_has_begun(process, upload):
    made = upload(POOL.format("forkserver"))
    ending = eventlet.spawn(process._end_child)
    eventlet.sleep()

    process.stop()

    ending.wait()
    assert remains(made) == []


@pytest.mark.parametrize("then", ["", HANG], ids=["idle", "busy"])
def test_a_killed_worker_leaves_nothing(source, then):
    source.write_text(POOL.format("forkserver") + f"then = {then!r}")
    with subprocess.Popen([sys.executable, "-c", WORKER, source], cwd=ROOT, stdin=subprocess.PIPE) as worker:
        try:
            eventually(source.with_name("made").exists, timeout_s=60)
        finally:
            worker.kill()
    eventually(lambda: not remains(made_by(source)), timeout_s=30)


@pytest.mark.linux("a signal at the death of a parent")
def test_a_hanging_job_ends_when_its_worker_and_its_fork_server_are_killed(source, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(source.parent))  # nobody is left to remove the job's folder
    ignoring = "import signal; signal.signal(signal.SIGTERM, signal.SIG_IGN); "
    source.write_text(POOL.format("fork") + f"made['server'] = os.getppid(); then = {ignoring + HANG!r}")
    with subprocess.Popen([sys.executable, "-c", WORKER, source], cwd=ROOT, stdin=subprocess.PIPE) as worker:
        try:
            eventually(source.with_name("made").exists, timeout_s=60)
            made = made_by(source)
            worker.send_signal(signal.SIGSTOP)  # or it could end the job before it dies
            os.kill(made["server"], signal.SIGKILL)
        finally:
            worker.kill()
    eventually(lambda: remains(made) == [Path(made["folder"])], timeout_s=30)


def test_a_killed_fork_server_leaves_nothing_of_its_job(process, upload, monkeypatch):
    monkeypatch.setattr(job_forks, "_GRACE_S", 5.0)  # for a busy machine
    made = upload(POOL.format("fork") + "made['server'] = os.getppid()")
    os.kill(made["server"], signal.SIGKILL)

    process.stop()

    eventually(lambda: not remains(made), timeout_s=30)


def test_a_killed_fork_server_is_replaced_and_its_process_ends(upload):
    made = upload("import os, tempfile; made.update(parent=os.getppid(), folder=tempfile.mkdtemp())")
    os.kill(made["parent"], signal.SIGKILL)
    os.waitid(os.P_PID, made["parent"], os.WEXITED | os.WNOWAIT)
    assert upload("made['works'] = True") == {"works": True}
    assert not Path(made["folder"]).exists()


def test_a_missing_temporary_folder_is_the_fault_of_the_machine(process, source, monkeypatch):
    source.write_bytes(b"\0")
    with monkeypatch.context() as patch:
        patch.setattr(tempfile, "tempdir", str(source.with_name("missing")))
        with pytest.raises(FileNotFoundError):
            process.call(Check(job="wordcount", source=source))
    with pytest.raises(Unusable):
        process.call(Check(job="wordcount", source=source))
