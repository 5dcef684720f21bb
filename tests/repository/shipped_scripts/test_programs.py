"""These tests run each script as a program, copied alone into an empty folder."""

import importlib
import os
import shlex
import shutil
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress

import pytest

from app.harness.run_root import MARK
from tests.commands import ROOT, python, surroundings
from tests.conftest import nobody_listens

SCRIPTS = {"easy": "demo_easy_eventual", "medium": "demo_medium_primary_backup", "hard": "demo_hard_quorum"}


# These lines stand for a program whose own client has the eventlet handler, and which patches nothing.
GREEN_CONNECT = """
import os
from contextlib import contextmanager
import eventlet
from kazoo.client import KazooClient
from kazoo.handlers.eventlet import SequentialEventletHandler

@contextmanager
def connect():
    zk = KazooClient(os.environ["ZK_HOSTS"], handler=SequentialEventletHandler())
    zk.start()
    yield zk
    zk.stop()
"""
BACKLOG = """
from pathlib import Path
from demo_medium_primary_backup import Backup

with connect() as zk:
    zk.ensure_path("/jobs")
    jobs = zk.transaction()
    for number in range(600):
        jobs.create(f"/jobs/{number}", b"order")
    jobs.commit()
    with connect() as session:
        Backup(session, Path("backup"))
        for number in range(600):
            while not zk.exists(f"/jobs/{number}/backup_ack"):  # the test's time limit bounds this
                eventlet.sleep(0.1)
"""
MANY_READS = """
import demo_hard_quorum as script

script.REPLICA_TIMEOUT_S = 40  # the machine may be busy
with connect() as zk:
    client = script.QuorumClient(zk)
    client.create_object("x")
    for i in range(1, 6):
        zk.create(f"/nodes/worker-{i}", makepath=True)
    print(len(list(eventlet.GreenPool().imap(client.quorum_read, ["x"] * 100))))
"""
RESUMED_REPLICAS = """
import demo_hard_quorum as script

class Paused(script.QuorumClient):
    def read_replica(self, object_id, i):
        if i > 3:
            resumed.wait()
        return super().read_replica(object_id, i)

script.REPLICA_TIMEOUT_S = 40  # the machine may be busy
resumed = eventlet.Event()
with connect() as zk:
    client = Paused(zk)
    client.create_object("x")
    for i in range(1, 6):
        zk.create(f"/nodes/worker-{i}", makepath=True)
    for _ in range(100):
        client.quorum_write(b"red", "x")
    resumed.send()
    client.requests.waitall()
    print(client.quorum_read("x"))
"""
REAL_THREADS = """
from concurrent.futures import ThreadPoolExecutor
import demo_hard_quorum as script

script.REPLICA_TIMEOUT_S = 40  # the machine may be busy
with script.connect() as zk, ThreadPoolExecutor(8) as threads:
    client = script.QuorumClient(zk)
    client.create_object("x")
    script.set_alive([1, 2, 3, 4, 5], client=client)
    print(set(threads.map(client.quorum_write, [b"red"] * 8, ["x"] * 8)))
"""
CTRL_C_IN_A_THREAD = """
import signal, threading

thread = threading.Thread(target=signal.raise_signal, args=[signal.SIGINT])
thread.start()
thread.join()
print("still running")
"""
# A thread prints two lines as soon as Python's prompt has made the terminal raw.
PRINT_AT_THE_PROMPT = """
import os, termios, threading, time

def print_later():
    while termios.tcgetattr(0)[1] & termios.OPOST:  # the test's time limit bounds this
        time.sleep(0.05)
    say("one")
    say("two")
    os._exit(0)

threading.Thread(target=print_later).start()
"""


@pytest.fixture(params=SCRIPTS.values())
def script(request, tmp_path):
    """The name of a script that has been copied into the test's folder."""
    shutil.copy(ROOT / f"{request.param}.py", tmp_path)
    return request.param


@pytest.fixture
def run_alone(script, tmp_path):
    return lambda *options, **variables: python(
        "-I", f"{script}.py", *options, cwd=tmp_path, env=os.environ | variables
    )


@pytest.fixture
def start(script, tmp_path, place):
    """Return a context manager that starts the script on real servers, and yields its process."""

    @contextmanager
    def started(**variables):
        with subprocess.Popen(
            [sys.executable, "-I", f"{script}.py"],
            cwd=tmp_path,
            env=os.environ | {"ZK_HOSTS": place.hosts + place.chroot} | variables,
            text=True,
            **dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE),
        ) as process:
            try:
                yield process
            finally:
                process.kill()

    return started


def run_on(place, program, **options):
    variables = os.environ | {"ZK_HOSTS": place.hosts + place.chroot}
    return python("-W", "ignore", "-c", program, env=variables, **options)


def read_until(process, text):
    assert any(text in line for line in process.stdout), process.stderr.read()


def roots_in(place):
    client = place.client()
    client.sync("/")
    return client.get_children("/demos")


@pytest.mark.parametrize("login", ["", pytest.param("course:secret", marks=pytest.mark.slow)])
def test_a_script_refutes_the_notes_and_holds_on_real_servers(run_alone, place, login):
    place.client().ensure_path("/demos")  # with a login, the script would create it for that login only
    for _ in range(3):  # a busy machine can leave a run in doubt, and plain pytest repeats no test
        process = run_alone(ZK_HOSTS=place.hosts + place.chroot, ZK_AUTH=login)
        if process.returncode != 4:
            break

    assert (process.returncode, process.stderr) == (0, ""), process.stdout
    results = [line.partition(":")[0] for line in process.stdout.splitlines()[-2:]]
    assert results == ["NAIVE violated, as expected", "VERDICT held"]


@pytest.mark.slow
def test_an_unreachable_server_gets_one_line(run_alone):
    with nobody_listens() as port:
        process = run_alone(ZK_HOSTS=f"127.0.0.1:{port}")

    assert (process.returncode, process.stdout, process.stderr.count("\n")) == (3, "", 1)


def test_the_advice_for_a_wrong_address_is_to_unset_it(run_alone):
    """`make demo` uses ZK_HOSTS too, so it would fail in the same way."""
    assert "unset them and run `make demo`" in run_alone(ZK_HOSTS="127.0.0.1:port").stderr


def test_a_malformed_address_gets_one_line(run_alone):
    process = run_alone(ZK_HOSTS="127.0.0.1:port")

    assert (process.returncode, process.stdout, process.stderr.count("\n")) == (2, "", 1)


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="a test cannot press Ctrl-C on Windows")
@pytest.mark.parametrize("pause", ["", "1"], ids=["during a step", "during a pause"])
def test_ctrl_c_ends_a_script_quietly(start, pause):
    with start(DEMO_PAUSE=pause) as process:
        read_until(process, "Press Enter" if pause else "1. ")
        process.send_signal(signal.SIGINT)

        assert (process.wait(100), process.stderr.read()) == (-signal.SIGINT, "")


HOSTS = {
    "python -i": "-i SCRIPT --help",
    "%run": """-c 'import runpy, sys; sys.argv.pop(0); runpy.run_path(sys.argv[0], run_name="__main__"); \
exec(input())' SCRIPT --help""",
}


@pytest.mark.parametrize("host", HOSTS)
def test_a_script_leaves_the_ctrl_c_of_its_host_alone(script, host):
    arguments = shlex.split(HOSTS[host].replace("SCRIPT", f"{script}.py"))

    process = python(*arguments, input="import signal; print(signal.getsignal(2) == signal.SIG_DFL)\n")

    assert process.stdout.endswith("False\n"), process.stderr


@pytest.mark.skipif(sys.platform == "win32", reason="a test cannot press Ctrl-C on Windows")
def test_ctrl_c_in_any_thread_ends_a_simulated_script(tmp_path):
    program = tmp_path / "program.py"
    program.write_text(CTRL_C_IN_A_THREAD)

    process = python("-m", "lab", "run", "--simulated", "--", str(program), input="")

    assert (process.returncode, process.stdout) == (130, "")


@pytest.mark.slow
def test_a_paused_script_owns_its_marked_root_so_that_no_tour_removes_it(start, place):
    with start(DEMO_PAUSE="1") as process:
        read_until(process, "Press Enter")
        (root,) = roots_in(place)

        assert place.client().get(f"/demos/{root}")[0] == MARK
        assert place.client().exists(f"/demos/{root}/owner").ephemeralOwner


def test_a_pause_without_input_says_how_to_get_input(script):
    program = f"from {script} import step\nstep('1. A step')"

    process = python("-", env=os.environ | {"DEMO_PAUSE": "1"}, input=program, encoding="utf-8")

    assert "not a piped script, and use kubectl exec -it" in process.stdout, process.stderr


def test_real_threads_share_a_quorum_client(place):
    process = run_on(place, REAL_THREADS)

    assert process.stdout == "{True}\n", process.stderr


@pytest.mark.skipif(sys.platform != "linux", reason="other systems drop a terminal's output when it closes")
def test_a_line_begins_at_the_left_edge_while_the_prompt_waits(script, tmp_path):
    terminal, its_end = os.openpty()
    variables = surroundings("PYTHON_BASIC_REPL") | {"TERM": "xterm", "HOME": str(tmp_path)}
    command = [sys.executable, "-i", "-c", f"from {script} import say{PRINT_AT_THE_PROMPT}"]

    with os.fdopen(terminal, "rb", buffering=0) as screen:
        streams = dict.fromkeys(("stdin", "stdout", "stderr"), its_end)
        subprocess.run(command, cwd=tmp_path, env=variables, timeout=100, check=True, **streams)
        os.close(its_end)
        shown = b""
        with suppress(OSError):  # this is how a terminal reports its end
            while part := screen.read(4096):
                shown += part

    assert b"\rone\r\n" in shown
    assert b"\rtwo\r\n" in shown


@pytest.mark.slow
def test_a_backup_acknowledges_more_jobs_than_kazoo_can_request_at_once(place, tmp_path):
    shutil.copy(ROOT / f"{SCRIPTS['medium']}.py", tmp_path)

    process = run_on(place, GREEN_CONNECT + BACKLOG, cwd=tmp_path)

    assert (process.returncode, process.stderr) == (0, "")


@pytest.mark.slow
def test_a_quorum_client_completes_more_reads_than_kazoo_can_request_at_once(place):
    process = run_on(place, GREEN_CONNECT + MANY_READS)

    assert process.stdout == "100\n", process.stderr


@pytest.mark.slow
def test_the_backlog_of_resumed_replicas_does_not_stall_a_quorum_client(place):
    process = run_on(place, GREEN_CONNECT + RESUMED_REPLICAS)

    assert process.stdout == "b'red'\n", process.stderr


def test_the_help_is_the_scripts_docstring(script):
    process = python(f"{script}.py", "--help")

    assert (process.returncode, process.stdout) == (0, f"{importlib.import_module(script).__doc__}\n")


@pytest.mark.parametrize("options", ["--tour", "--help --step", "--live a=1 --json"])
@pytest.mark.parametrize("name", SCRIPTS)
def test_any_other_option_is_refused_with_the_tours_command(name, options):
    process = python(f"{SCRIPTS[name]}.py", *options.split())

    assert (process.returncode, process.stdout, process.stderr.count("\n")) == (2, "", 1)
    assert f"`python3 -m app.demo {name}`" in process.stderr


def test_an_import_never_runs_the_app_py_beside_a_script(script, tmp_path):
    (tmp_path / "app.py").write_text(f"from {script} import *; print('once', callable(connect))")

    process = python("app.py", cwd=tmp_path)

    assert (process.stdout, process.stderr) == ("once True\n", "")
