"""These tests call the lecture's functions and --live on real servers, as separate programs do."""

import json
import os
import re
import sys

import pytest

import demo_easy_eventual as easy
from app.consistency import eventual
from app.consistency.engine.versions import Version, Versioned, decode, encode
from app.errors import Malformed
from tests.commands import ROOT, python

IMPORTS = """
from demo_easy_eventual import global_app_config, master_push_update, watch_global_config
from demo_hard_quorum import quorum_read, quorum_write
from demo_medium_primary_backup import master_synchronous_write
import demo_medium_primary_backup, os
demo_medium_primary_backup.ACK_TIMEOUT_S = 30  # the machine may be busy
CALLS = [master_push_update, lambda: quorum_write("a", "a"), lambda: master_synchronous_write("a")]

def use(name, **client):
    master_push_update(**client)
    quorum_write(name, name, **client)
    return quorum_read(name, **client).decode() + master_synchronous_write(name, **client)["status"]
"""
POOLS = {
    "threads": "from concurrent.futures import ThreadPoolExecutor as Pool",
    "forks": "import multiprocessing; Pool = multiprocessing.get_context('fork').Pool",
}


@pytest.fixture
def run(place, tmp_path):
    """Return a function that runs Python below a chroot that does not exist yet."""
    variables = {"ZK_HOSTS": f"{place.hosts}{place.chroot}/course/group/", "TMPDIR": str(tmp_path)}
    return lambda *arguments: python(*arguments, env=os.environ | variables)


def test_the_manuals_examples_run_and_their_value_outlives_the_program(run):
    manual = (ROOT / "docs/guides/scripts-and-tours.md").read_text(encoding="utf-8")
    examples = re.findall(r"```python\n(.*?)```", manual.partition("## Experiments")[0], re.S)
    first = run("-c", "".join(examples))

    second = run("-c", "import demo_hard_quorum as s; print(s.quorum_read('histogram_matrix')[1:6])")

    assert (first.stderr, second.stdout) == ("", "b'NUMPY'\n")


@pytest.mark.slow
@pytest.mark.parametrize("pool", POOLS)
def test_calls_work_in_threads_and_forks_of_a_program_that_has_made_calls(run, pool):
    if pool == "forks" and sys.platform != "linux":
        pytest.skip("only Linux can fork safely")
    program = f"{IMPORTS}{POOLS[pool]}\nuse('first')\nwith Pool(3) as pool: print(list(pool.map(use, 'abc')))"

    process = run("-W", "ignore::DeprecationWarning", "-c", program)

    assert "['asuccess', 'bsuccess', 'csuccess']" in process.stdout, process.stderr
    assert process.stderr == ""


@pytest.mark.slow
def test_a_call_uses_the_session_and_the_login_of_its_client(run, place):
    program = f"""{IMPORTS}
from kazoo.client import KazooClient
from kazoo.security import ACL, Id, Permissions
acl = [ACL(Permissions.ALL, Id("auth", ""))]
acl.append(ACL(Permissions.READ | Permissions.DELETE, Id("world", "anyone")))  # for the clean-up
zk = KazooClient(os.environ["ZK_HOSTS"].split("/course")[0], auth_data=[("digest", "ada:x")], default_acl=acl)
zk.start()
use("a", client=zk)
zk.DataWatch("/config/mapreduce_params", watch_global_config)
print(global_app_config, sorted(each.id.scheme for each in zk.get_acls("/lecture/objects/a")[0]))
"""

    process = run("-c", program)

    assert process.stdout.endswith("{'chunk_size': 2048} ['digest', 'world']\n"), process.stderr


# This program presses Ctrl-C while each call waits for a reply.
CTRL_C = """
import signal, sys

def press(frame, event, _):
    if event == "call" and frame.f_code.co_qualname == "AsyncResult.get":
        sys.setprofile(None)
        signal.raise_signal(signal.SIGINT)

signal.signal(signal.SIGINT, signal.default_int_handler)
use("a")
for call in CALLS:
    sys.setprofile(press)
    try:
        call()
    except KeyboardInterrupt:
        print("interrupted")
print(use("b"))
"""
GLOBAL_STATE = """
import logging, signal, time

def state():
    return time.sleep, signal.getsignal(signal.SIGINT), logging.getLogger("kazoo.client").level

before = state()
use("a")
print(state() == before)
"""
# A client that has seen a later transaction than the server's last one is what a replaced server meets.
REPLACED_SERVER = """
from kazoo.protocol.connection import _CONNECTION_DROP
import demo_hard_quorum as script, threading

quorum_write("a", "a")
zk, is_lost = script.lasting_session(), threading.Event()
zk.add_listener(lambda _: is_lost.set())
zk.last_zxid = 2**62
zk._call(_CONNECTION_DROP, None)
is_lost.wait()
print(quorum_write("b", "a"))
"""
GREEN_THREADS = f"""
import eventlet
eventlet.monkey_patch()
{IMPORTS}
import demo_hard_quorum
print(list(eventlet.GreenPool().imap(use, "abc")), demo_hard_quorum.lasting_session().handler.name)
"""
NEW_THREADS = """
import threading

def count_files_after(calls):
    for _ in range(calls):
        for call in CALLS:
            thread = threading.Thread(target=call)
            thread.start()
            thread.join()
    return len(os.listdir("/dev/fd"))

before = count_files_after(1)
print(count_files_after(8) - before)
"""
PLAIN_FORK = """
use("a")
if os.fork() == 0:
    print(use("b"), flush=True)
    os._exit(0)
os.wait()
"""
IMPORT_IN_A_THREAD = f"""
import threading
for code in ({IMPORTS!r}, "use('a')", "print(use('b'))"):
    thread = threading.Thread(target=exec, args=(code, globals()), daemon=True)
    thread.start()
    thread.join()
"""
EXIT_DURING_A_JOB = """
import os, threading
from kazoo.client import KazooClient
import demo_medium_primary_backup as script

is_saving = threading.Event()
save = script.Backup.save
script.Backup.save = lambda *arguments: (is_saving.set(), save(*arguments))
zk = KazooClient(script.ZK_HOSTS.split("/course")[0])
zk.start()
zk.ensure_path("/course/group/lecture/jobs")
zk.ChildrenWatch("/course/group/lecture/jobs", script.backup_replication_listener)
zk.create("/course/group/lecture/jobs/a", b"order")
is_saving.wait()
"""
BUSY_WATCH = """
import importlib, sys, threading

zk = importlib.import_module(sys.argv[1]).start_session(sys.argv[2], gives_up=False)
zk.restart()
is_waiting = threading.Event()
zk.exists("/signal", watch=lambda _: (is_waiting.set(), threading.Event().wait(20), print("waited")))
zk.create("/signal")
is_waiting.wait()
"""
MANY_FIRST_CALLS = """
import eventlet
eventlet.monkey_patch()
import demo_hard_quorum as script

script.REPLICA_TIMEOUT_S = 40  # the machine may be busy
print(set(eventlet.GreenPool().imap(script.quorum_read, ["x"] * 300)))
"""


@pytest.mark.parametrize("script", ["demo_easy_eventual", "demo_medium_primary_backup", "demo_hard_quorum"])
def test_python_exits_without_waiting_for_a_watch_of_a_scripts_session(run, place, script):
    process = run("-c", BUSY_WATCH, script, place.hosts + place.chroot)

    assert (process.returncode, process.stdout, process.stderr) == (0, "", "")


@pytest.mark.slow
def test_more_callers_than_kazoo_can_serve_at_once_all_get_the_value(run):
    run("-c", "import demo_hard_quorum as script; script.quorum_write('red', 'x')")

    process = run("-W", "ignore", "-c", MANY_FIRST_CALLS)

    assert (process.stdout, process.stderr) == ("{b'red'}\n", "")


def test_a_program_can_exit_while_its_listener_works(run):
    process = run("-c", EXIT_DURING_A_JOB)

    assert (process.returncode, process.stderr) == (0, "")


def test_ctrl_c_interrupts_the_caller_and_the_next_call_works(run):
    process = run("-c", IMPORTS + CTRL_C)

    assert (process.stdout.count("interrupted\n"), process.stderr) == (3, "")
    assert process.stdout.endswith("bsuccess\n")


def test_a_call_reaches_a_server_that_has_replaced_the_earlier_one(run):
    process = run("-c", IMPORTS + REPLACED_SERVER)

    assert process.stdout == "True\n", process.stderr


def test_a_call_changes_nothing_global(run):
    process = run("-c", IMPORTS + GLOBAL_STATE)

    assert process.stdout.endswith("True\n"), process.stderr


def test_calls_work_in_green_threads_after_a_monkey_patch(run):
    process = run("-c", GREEN_THREADS)

    expected = "['asuccess', 'bsuccess', 'csuccess'] sequential_eventlet_handler\n"
    assert process.stdout.endswith(expected), process.stderr


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no /dev/fd")
def test_a_call_from_a_new_thread_leaks_no_file(run):
    """The count varies by one for each of three sessions, because kazoo opens a selector for each wait."""
    process = run("-c", IMPORTS + NEW_THREADS)

    assert process.stderr == ""
    assert int(process.stdout.splitlines()[-1]) <= 3


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux can fork safely")
@pytest.mark.parametrize("program", [IMPORTS + PLAIN_FORK, IMPORT_IN_A_THREAD], ids=["fork", "threads"])
def test_calls_work_after_a_plain_fork_and_after_an_import_in_a_thread(run, program):
    process = run("-W", "ignore::DeprecationWarning", "-c", program)

    assert (process.stdout.splitlines()[-1], process.stderr) == ("bsuccess", "")


def test_the_changelogs_way_reads_what_the_functions_of_18_6_stored(place):
    client = place.client()
    for i, counter in enumerate((1, 2, 2, 2, 1), 1):
        data = encode(Versioned(Version(counter, "a"), b"value %d" % counter))
        client.create(f"/objects/x/replica_{i}", data, makepath=True)

    copies = [decode(client.get(f"/objects/x/replica_{i}")[0]) for i in range(1, 6)]

    assert max(copies, key=lambda copy: copy.version).value == b"value 2"


@pytest.mark.parametrize("options", [["--live", "chunk_size=7"], ["--live=chunk_size=7"]])
def test_live_changes_one_setting_of_the_workers(run, place, options):
    client, root = place.client(), "/course/group"
    client.ensure_path(f"{root}/nodes/worker")
    client.create(root + easy.CONFIG_PATH, b'{"chunk_size": 1, "min_nodes": 3}', makepath=True)

    process = run("demo_easy_eventual.py", *options)

    client.sync("/")
    assert process.returncode == 0, process.stderr
    assert eventual.parse(client.get(root + easy.CONFIG_PATH)[0]) == {"chunk_size": 7, "min_nodes": 3}


@pytest.mark.parametrize(
    ("setting", "cause"), [("chunk_size=7", "no worker"), ("chunk_size=0", "from 1 to"), ("7", "KEY=VALUE")]
)
def test_a_refusal_of_live_is_one_line(run, place, setting, cause):
    place.client().ensure_path("/course/group")

    process = run("demo_easy_eventual.py", "--live", setting)

    assert (process.returncode, process.stderr.count("\n"), cause in process.stderr) == (2, 1, True)


@pytest.mark.parametrize("key", ["chunk_size", "min_nodes", "other"])
def test_live_accepts_the_same_numbers_and_texts_as_the_workers(key):
    def is_accepted(parse, text):
        try:
            parse(text)
        except ValueError, Malformed:
            return False
        return True

    numbers = [-1, 0, 1, 5, 6, 10**6, 10**6 + 1, 2**62 - 1, 2**62, -(2**62), 2.0, 1e300, float("nan")]
    for text in map(json.dumps, [*numbers, True, "7", "", "Grüße", "\ud800"]):
        by_workers = is_accepted(eventual.parse, f'{{"chunk_size": 1, "{key}": {text}}}'.encode())
        assert is_accepted(easy.parse_setting, f"{key}={text}") == by_workers, text
