"""A student's tests with real processes, which test_real_processes.py runs. Many of them fail on purpose."""

# <!-- created: node.py neighbour.py -->
import ctypes
import os
import socket
import stat
import time
from itertools import count
from pathlib import Path

import pytest
from kazoo.exceptions import NoNodeError

pytestmark = pytest.mark.zookeeper(processes="real", limit_s=90)

IMPORTS = "import os, subprocess, sys, threading, time\n"
CONNECT = """
from kazoo.client import KazooClient
zk = KazooClient("127.0.0.1:1", timeout=30)
zk.start(60)
"""
GREEN = CONNECT.replace("timeout", "handler=SequentialEventletHandler(), timeout")
GREEN = "from kazoo.handlers.eventlet import SequentialEventletHandler" + GREEN
IDLE = "print('ready'); time.sleep(200)"
WATCH = "zk.exists('/x', watch=mistake); zk.create('/x'); zk.sync('/'); zk.stop()"
MISTAKES = {
    "main": "sys.excepthook = lambda *_: None; mistake()",
    "thread": "threading.excepthook = lambda _: None; threading.Thread(target=mistake).start()",
    "atexit": "import atexit; atexit.register(mistake)",
    "spawn": "import eventlet; eventlet.spawn(mistake); eventlet.sleep(0.1)",
    "link": "import eventlet; eventlet.spawn(int).link(mistake); eventlet.sleep(0.1)",
    "pool": "import eventlet; eventlet.GreenPool().spawn_n(mistake); eventlet.sleep(0.1)",
    "patched_thread": "import eventlet; eventlet.monkey_patch()\n"
    "t = threading.Thread(target=mistake); t.start(); t.join()",
    "watch": CONNECT + "import logging; logging.disable()\n" + WATCH,
    "green_watch": GREEN + WATCH,
    "listener": CONNECT + "zk.add_listener(mistake); zk.stop()",
    "callback": "import concurrent.futures as c; f = c.Future(); f.add_done_callback(mistake); f.cancel()",
    "task": "import asyncio\nasync def task(): mistake()\n"
    "async def main(): asyncio.create_task(task()); await asyncio.sleep(0.1)\nasyncio.run(main())",
    "unchecked_command": "mistake() if sys.argv[1:] else subprocess.run([sys.executable, __file__, 'x'])",
    "child": "import multiprocessing; multiprocessing.get_context('fork').Process(target=mistake).start()",
}
REFUSED = {
    "listener_waits": CONNECT + "zk.stop(); zk.add_listener(lambda _: zk.exists('/')); zk.start()",
    "listener_exits": CONNECT + "zk.add_listener(sys.exit); zk.stop()",
    "watch_exits": CONNECT + WATCH.replace("mistake", "sys.exit"),
    "isolated_child": "subprocess.run([sys.executable, '-I', '-c', ''])",
}
CHILDREN = {
    "command": "subprocess.run([sys.executable, __file__, 'child'])",
    "detached": "subprocess.run([sys.executable, __file__, 'child'], env={}, start_new_session=True)",
    "fork": "os.wait() if os.fork() else (os.setsid(), work())",
    "spawn": "import multiprocessing; multiprocessing.get_context('spawn').Process(target=work).start()",
}
PARENT = """
import socket
from kazoo.client import KazooClient
def work():
    zk = KazooClient("127.0.0.1:1")
    zk.start(60)
    line = socket.create_connection(("127.0.0.1", {port}))
    zk.create("/x")
    line.send(b"survived")
if "child" in sys.argv:
    work()
elif __name__ == "__main__":
    {launch}
"""


@pytest.fixture
def start(zookeeper, tmp_path):
    numbers = count()

    def start_text(text, until=""):
        script = tmp_path / f"é {next(numbers)}" / "node.py"
        script.parent.mkdir()
        script.write_text(IMPORTS + text, encoding="utf-8")
        process = zookeeper.start(script)
        wait_until(lambda: until in process.output)
        return process

    return start_text


def wait_until(condition):
    while not condition():
        time.sleep(0.02)


def children_of_root(client):
    client.sync("/")
    return sorted(client.get_children("/"))


def test_pass_with_a_default_timeout_for_sockets(zookeeper, start):
    socket.setdefaulttimeout(3)
    (client,) = start(CONNECT + IDLE, "ready").clients
    zookeeper.cut(client)
    zookeeper.heal(client)
    assert client.connected


def test_pass_crash_after_a_write(zookeeper, start):
    process = start(CONNECT + "for name in 'abc': print(zk.create('/' + name, bytes(500_000)))")
    process.crash(after_write="/b")
    assert (process.wait(), process.output, children_of_root(zookeeper.client())) == (-9, "/a\n", ["a", "b"])


def test_pass_pause_after_a_transaction(zookeeper, start):
    process = start(CONNECT + "t = zk.transaction(); t.create('/a'); print(t.commit())")
    process.pause(after_write="/a")
    observer = zookeeper.client()
    wait_until(lambda: observer.exists("/a"))
    time.sleep(1)
    during = process.output
    process.resume()
    assert (during, process.wait(), process.output) == ("", 0, "['/a']\n")


def test_pass_lost_reply(zookeeper, start):
    text = "while not zk.exists('/go'): print('ready'); time.sleep(0.1)\n"
    process = start(CONNECT + text + "r = zk.create_async('/a'); r.wait(); print(repr(r.exception))", "ready")
    zookeeper.lose_reply(*process.clients)
    observer = zookeeper.client()
    observer.create("/go")
    process.wait()
    assert ("ConnectionLoss" in process.output, children_of_root(observer)) == (True, ["a", "go"])


def test_pass_a_cut_holds_back_a_watch_until_healing(zookeeper, start):
    process = start(GREEN + "zk.exists('/a', print); print('ready'); zk.handler.sleep_func(200)", "ready")
    zookeeper.cut(*process.clients)
    zookeeper.client().create("/a")
    time.sleep(0.3)
    assert "CREATED" not in process.output
    zookeeper.heal(*process.clients)
    wait_until(lambda: "CREATED" in process.output)


def test_pass_expiry(zookeeper, start):
    process = start(CONNECT.replace("30", "4") + "zk.create('/a', ephemeral=True)\n" + IDLE, "ready")
    (client,) = process.clients
    session = client.client_id
    zookeeper.expire(client)
    assert (client.client_id not in (None, session), children_of_root(zookeeper.client())) == (True, [])


def test_pass_random_faults(zookeeper, start):
    text = "zk.add_listener(print); print('ready')\nwhile True: zk.set_async('/', b''); time.sleep(0.05)"
    process = start(CONNECT.replace("30", "4") + text, "ready")
    with zookeeper.random_faults():
        wait_until(lambda: "SUSPENDED" in process.output)
    assert zookeeper.clients[0].connected


@pytest.mark.parametrize("name", CHILDREN)
def test_pass_a_childs_write_crashes_the_child_too(start, name):
    with socket.create_server(("127.0.0.1", 0)) as server:
        process = start(PARENT.format(port=server.getsockname()[1], launch=CHILDREN[name]))
        process.crash(after_write="/x")
        assert (server.accept()[0].recv(10), process.wait()) == (b"", -9)


def test_pass_received_exception(start):
    text = "import eventlet\ntry: eventlet.spawn(int, 'x').wait()\nexcept ValueError: sys.exit(7)"
    assert start(text).wait() == 7


def test_pass_long_output_survives_a_redirection(start):
    process = start("print('x' * 200_000); os.system('echo done > /dev/stderr')")
    assert (process.wait(), process.output) == (0, "x" * 200_000 + "\ndone\n")


def test_pass_an_assigned_chroot_stays_below_the_root(zookeeper, start):
    process = start(CONNECT + "zk.create('/app'); zk.chroot = '/app'; zk.create('/x')")
    process.crash(after_write="/x")
    assert (process.wait(), children_of_root(zookeeper.client())) == (-9, ["app"])


@pytest.mark.zookeeper(processes="imitated", simulated=True, seeds=2)
@pytest.mark.parametrize("form", ["/app", "app/", "{root}/app"])
def test_pass_the_test_assigns_a_chroot(zookeeper, form):
    client = zookeeper.client()
    chroot = form.format(root=client.chroot)
    client.chroot = ""
    client.ensure_path(chroot)
    client.chroot = chroot
    assert (client.chroot, client.create("/", sequence=True)) == (chroot, "/0000000000")
    assert children_of_root(zookeeper.client()) == ["app"]


def test_pass_handled_failure_of_a_child(start):
    text = "try: subprocess.check_call([sys.executable, '-c', '1 / 0'])\n"
    assert start(text + "except subprocess.CalledProcessError: sys.exit(7)").wait() == 7


def test_pass_a_script_asks_for_its_own_group(start):
    assert start("os.setpgrp(); assert os.getpgrp() == os.getpid()").wait() == 0


def test_pass_own_sitecustomize(start, tmp_path, monkeypatch):
    (tmp_path / "sitecustomize.py").write_text("print('mine'); value = 5")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    process = start(CONNECT + "import sitecustomize; sys.exit(sitecustomize.value)")
    assert (process.wait(), process.output) == (5, "mine\n")


def test_pass_nothing_is_imported_for_the_program(start):
    assert start("sys.exit(len({'kazoo', 'eventlet', 'app', 'lab'} & set(sys.modules)))").wait() == 0


def test_pass_a_script_imports_its_neighbour(zookeeper, tmp_path):
    (tmp_path / "neighbour.py").write_text("raise SystemExit(5)")
    (tmp_path / "node.py").write_text("import neighbour")
    assert zookeeper.start(tmp_path / "node.py").wait() == 5


def test_pass_private_channel(start):
    process = start("print(os.environ['PYTHONPATH'].split(':')[0])", "\n")
    folder = Path(process.output.strip())
    assert ((folder / "channel").is_socket(), stat.S_IMODE(folder.stat().st_mode)) == (True, 0o700)


def test_pass_hashes_differ_unless_the_test_fixes_them(start, monkeypatch):
    def hashes():
        return len({start("print(hash('a'))", "\n").output for _ in range(2)})

    before = hashes()
    monkeypatch.setenv("PYTHONHASHSEED", "0")
    assert (before, hashes()) == (2, 1)


def test_pass_a_function_runs_beside_a_script(zookeeper, start):
    assert [start("").wait(), zookeeper.start(os.getcwd).wait()] == [0, 0]


@pytest.mark.xfail(raises=NoNodeError, strict=True)
def test_pass_an_exception_keeps_its_class(start):
    start(CONNECT + "zk.get('/missing')").wait()


@pytest.mark.parametrize("name", MISTAKES)
def test_mistake(start, name):
    start("def mistake(*_): 1 / 0\n" + MISTAKES[name]).wait()


@pytest.mark.parametrize("name", REFUSED)
def test_refused(start, name):
    start(REFUSED[name]).wait()


def test_request_through_a_twin(start):
    start(CONNECT + IDLE, "ready").clients[0].get("/")


def test_wait_in_c(start):
    start(IDLE)
    ctypes.CDLL(None).usleep(1_100_000)
    pytest.fail("on purpose")


def test_syntax_error(start):
    start("print(").wait()


def test_story(start):
    process = start(CONNECT + "zk.create('/item', b'a value')  # the first step\n" + IDLE, "ready")
    process.pause()
    process.resume()
    process.crash()
    pytest.fail("on purpose")


@pytest.mark.zookeeper(limit_s=8)
def test_time_limit(start):
    start(IDLE).wait()
