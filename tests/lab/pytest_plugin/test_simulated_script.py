"""These tests run ordinary kazoo scripts with `lab run --simulated`."""

import pytest

from tests.commands import python

CONNECT = "from kazoo.client import KazooClient\nzk = KazooClient('zookeeper:2181')\nzk.start()\n"
GREEN_CONNECT = (
    "from kazoo.client import KazooClient\n"
    "from kazoo.handlers.eventlet import SequentialEventletHandler\n"
    "zk = KazooClient(handler=SequentialEventletHandler())\nzk.start()\n"
)
PATCH = "import eventlet\neventlet.monkey_patch()\n"


@pytest.fixture
def run(tmp_path):
    def run_script(code, *arguments, seed=1):
        (script := tmp_path / "script.py").write_text(code)
        return python("-m", "lab", "run", "--simulated", "--seed", str(seed), "--", script, *arguments)

    return run_script


def test_a_script_gets_its_arguments_and_gives_its_exit_status(run):
    assert run(f"{CONNECT}import sys\nsys.exit(int(sys.argv[2]))", "--status", "7").returncode == 7


def test_a_seed_decides_the_run(run):
    code = f"{CONNECT}import time, uuid\nprint(time.time(), uuid.uuid4(), set('abcdefgh'))"

    assert run(code).stdout == run(code).stdout != run(code, seed=2).stdout


@pytest.mark.parametrize(
    ("start", "survives"),
    [(CONNECT, True), (GREEN_CONNECT, False), (PATCH + GREEN_CONNECT, True)],
    ids=["threads", "eventlet", "monkey-patched"],
)
def test_a_long_sleep_ends_a_session_only_if_it_would_stop_the_heartbeats(run, start, survives):
    code = (
        "import time\nzk.create('/a', ephemeral=True)\ntime.sleep(60)\nprint(bool(zk.retry(zk.exists, '/a')))"
    )

    assert run(start + code).stdout == f"{survives}\n"


def test_monkey_patched_threads_run(run):
    code = "import threading\nt = threading.Thread(target=zk.create, args=['/a'])\nt.start()\nt.join()\n"

    assert run(f"{PATCH}{CONNECT}{code}print(zk.get('/a')[0])").stdout == "b''\n"


def test_a_script_ends_after_its_threads_except_for_daemons(run):
    code = (
        "import sys, threading\nfrom concurrent.futures import ThreadPoolExecutor\n"
        "threading.Thread(target=threading.Event().wait, daemon=True).start()\n"
        "pool = ThreadPoolExecutor()\npool.submit(lambda: print(zk.create('/a')))\n"
        "threading.Timer(5, print, ['late']).start()\nsys.exit(7)\n"
    )

    process = run(CONNECT + code)

    assert (process.returncode, process.stdout) == (7, "/a\nlate\n")


@pytest.mark.parametrize(
    ("code", "name"),
    [
        ("import threading; threading.Thread(target=zk.get, args='/').start()", "threading.Thread"),
        ("import threading; threading.Event().wait()", "threading.Event"),
        ("import subprocess; subprocess.run('true')", "subprocess"),
        ("import socket; socket.socket()", "socket"),
        ("KazooClient(use_ssl=True)", "use_ssl"),
        ("zk.command(b'ruok')", "ruok"),
    ],
)
def test_what_cannot_be_simulated_is_refused_by_name(run, code, name):
    process = run(GREEN_CONNECT + code)

    _, message = process.stderr.splitlines()
    assert (process.returncode, name in message) == (2, True)


def test_a_script_that_waits_for_ever_is_stopped(run):
    assert run(f"{CONNECT}zk.handler.event_object().wait()").returncode == 4


def test_watches_run_while_a_script_waits_for_input(run):
    code = "import io, sys\nsys.stdin = io.StringIO('go')\nzk.exists('/a', print)\nzk.create_async('/a')\n"

    assert "CREATED" in run(f"{CONNECT}{code}input()").stdout
