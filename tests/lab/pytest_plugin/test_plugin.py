"""These tests run pytest with the plugin in a student's own folder, as an installed package provides it."""

import re
import shlex
import shutil
from pathlib import Path

import pytest

from tests.commands import ROOT
from tests.lab.pytest_plugin import student_project, test_faults, test_processes
from tests.lab.pytest_plugin.student_folder import PLUGIN, new_folder, run_pytest


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """A project that has its own module ``app``."""
    top = new_folder(tmp_path_factory.mktemp("student"))
    shutil.copy(student_project.__file__, top / "test_project.py")
    shutil.copy(test_faults.__file__, top)
    shutil.copy(test_processes.__file__, top)
    (top / "app.py").write_text('OWNER = "student"')
    return top


@pytest.fixture(scope="module")
def failures(folder):
    return run_pytest(folder, "test_project.py", "--zookeeper", "simulated")


# pytest-benchmark 5.3.1 stores its timer in this way (NameWrapper and load_timer in pytest_benchmark.utils).
PLUGIN_WITH_CLOCKS = """
import importlib, time

def pytest_configure():
    for clock in (time.perf_counter, time.monotonic_ns, time.time):
        assert getattr(importlib.import_module(clock.__module__), clock.__name__) is clock
"""


def test_another_plugin_may_look_a_clock_up_by_its_name(tmp_path):
    folder = new_folder(tmp_path)
    (folder / "installed" / "with_clocks.py").write_text(PLUGIN_WITH_CLOCKS)
    (folder / "test_own.py").write_text("def test_own(zookeeper): assert zookeeper.client().create('/x')")
    options = ("-p", "with_clocks", "--zookeeper", "simulated", "--zookeeper-seeds", "1")
    assert run_pytest(folder, "test_own.py", *options) == {"test_own": None}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("top", "file"), [("[2026] week 10", "test_own.py"), ("course", "[old]/test_own.py")]
)
def test_the_path_of_a_test_may_have_square_brackets(top, file, tmp_path):
    folder = new_folder(tmp_path / top)
    (folder / file).parent.mkdir(exist_ok=True)
    (folder / file).write_text("def test_own(zookeeper): assert zookeeper.client().create('/x')")
    options = (".", "--ignore", "installed", "--zookeeper", "simulated", "--zookeeper-seeds", "1")
    assert run_pytest(folder, *options) == {"test_own": None}


@pytest.mark.parametrize("place", student_project.STARTERS)
def test_a_bug_outside_the_tests_own_thread_fails_the_test(failures, place):
    assert "NameError" in failures[f"test_typo[{place}]"]


@pytest.mark.parametrize(
    ("test", "cause"),
    [
        ("test_typo_in_a_read", "NameError"),
        ("test_stale_read", 'violated: a read "old"'),
        ("test_reads_fail", "only 1 of 10"),
        ("test_unchecked_history", "never checked"),
        ("test_no_reply_to_lose", "had no effect"),
        ("test_deadlock", "take_lock is at"),
        ("test_endless_loop", "hangs"),
        ("test_loop_with_a_bare_except", "test_loop_with_a_bare_except is at"),
        ("test_caught_refusal[process]", "does not support another process"),
        ("test_caught_refusal[command]", "do not support the command"),
        ("test_caught_refusal[debugger]", "a debugger cannot stop"),
        ("test_caught_refusal[client at import]", "create it in a function"),
        ("test_caught_assertion_of_a_green_thread", "An exception that ends a process, thread"),
        ("test_own_excepthook", "NameError"),
        ("test_eventlet_client_in_a_thread", "cannot be used from another"),
        ("test_listener_restarts_its_client", "waits for its own client"),
        ("test_skip_after_a_typo", "NameError"),
        ("test_typo_in_a_teardown", "NameError"),
        ("test_faults_without_a_client[none]", "had no client"),
        ("test_faults_without_a_client[stopped]", "had no client"),
        ("test_first_seed_gives_up[skip]", "--zookeeper-seed 3"),
        ("test_first_seed_gives_up[xfail]", "--zookeeper-seed 3"),
        ("test_unexpected_failure_in_a_later_seed", "ValueError"),
        ("test_thread_that_is_not_joined", "NameError"),
        ("test_reader_without_an_answer", "no read of b succeeded"),
        ("test_exit", "without a result"),
    ],
)
def test_a_failure_names_its_cause(failures, test, cause):
    assert cause in failures[test]


@pytest.mark.parametrize(
    "test",
    [
        "test_own_app",
        "test_fresh_state",
        "test_expected_failure",
        "test_slow_listener_ends_the_session",
        "test_early_client",
        "test_thread_outlives_its_client",
        "test_faults_with_a_passing_client",
        "test_endless_thread",
        "test_pickled_time",
        "test_late_import_of_urllib3",
    ],
)
def test_a_correct_test_passes(failures, test):
    assert failures[test] is None


@pytest.mark.parametrize("test", ["test_third_seed", "test_threads_in_a_seed"])
def test_the_printed_command_repeats_a_failure_exactly(folder, failures, test):
    arguments = shlex.split(re.search("Repeat: pytest (.*)", failures[test])[1])

    assert run_pytest(folder, *arguments) == {test: failures[test]}


@pytest.mark.parametrize("test", ["test_third_seed", "test_stale_read", "test_eventlet_client"])
def test_a_failure_has_a_replay(failures, test):
    replay = Path(re.search("Replay: (.*)", failures[test])[1])

    assert '"replay":' in replay.read_text(encoding="utf-8")


def test_other_tests_load_nothing_even_with_their_own_fixture_of_that_name(folder):
    (folder / "test_other.py").write_text(
        "import sys, pytest\n"
        "@pytest.fixture\n"
        "def zookeeper(): pass\n"
        "def test_other(zookeeper): assert not {'app', 'lab', 'kazoo', 'eventlet'} & set(sys.modules)\n"
    )

    assert run_pytest(folder, "test_other.py") == {"test_other": None}


def test_an_old_pytest_runs_other_tests_and_explains_the_fixture(folder):
    (folder / "test_old.py").write_text("def test_other(): pass\ndef test_ours(zookeeper): pass\n")
    (folder / "old.py").write_text(
        f"import pytest\ndel pytest.version_tuple, pytest.StashKey\npytest_plugins = ['{PLUGIN}']\n"
    )

    failures = run_pytest(folder, "test_old.py", plugin="old")

    assert failures["test_other"] is None
    assert "pip install --upgrade pytest" in failures["test_ours"]


def test_a_plugins_server_thread_does_not_stop_the_simulation(folder):
    (folder / "test_small.py").write_text("def test_small(zookeeper): zookeeper.client()\n")
    (folder / "serving.py").write_text(
        "import socket, threading\n"
        "def pytest_configure():\n"
        "    threading.Thread(target=socket.create_server(('127.0.0.1', 0)).accept, daemon=True).start()\n"
    )
    options = ("-p", "serving", "--zookeeper", "simulated", "--zookeeper-seeds", "1")

    assert run_pytest(folder, "test_small.py", *options) == {"test_small": None}


def test_only_a_test_that_uses_a_client_started_at_import_fails(folder):
    (folder / "test_import.py").write_text(
        "import sys, pytest\n"
        "from kazoo.client import KazooClient\n"
        "zk = KazooClient('127.0.0.1:1')\n"
        "if sys.argv[0].endswith('run_server.py'):  # pytest's first process has no server\n"
        "    zk.start()\n"
        "    zk.create('/at-import')\n"
        "def test_other(zookeeper): assert not zookeeper.client().exists('/at-import')\n"
        "def test_user(zookeeper): zk.exists('/')\n"
    )

    failures = run_pytest(folder, "test_import.py", "--zookeeper", "simulated", "--zookeeper-seeds", "1")

    assert failures["test_other"] is None
    assert "create it in a function" in failures["test_user"]


@pytest.mark.parametrize("file", ["test_faults.py", "test_processes.py"])
def test_the_faults_have_the_same_effects_on_simulated_servers(folder, file):
    """pytest collects these files too, and runs them on real servers if there are any."""
    assert set(run_pytest(folder, file, "--zookeeper", "simulated").values()) == {None}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "safeguard", "rest"),
    [
        ("easy_eventual", ", version=stat.version", ""),
        ("medium_primary_backup", "suppress(NodeExistsError)", "suppress()"),
        ("hard_quorum", ", version=copy.znode_version", ""),  # the tutorial's edit
    ],
)
def test_a_copied_test_finds_a_deleted_safeguard_in_its_script(folder, name, safeguard, rest):
    code = (ROOT / f"demo_{name}.py").read_text(encoding="utf-8")
    assert code.count(safeguard) == 1
    (folder / f"demo_{name}.py").write_text(code.replace(safeguard, rest), encoding="utf-8")
    test = shutil.copy(ROOT / f"tests/scripts/test_{name}.py", folder)

    first, *_, last = run_pytest(folder, test, "--zookeeper", "simulated", "-x").values()

    assert first is None
    assert "Repeat: pytest" in last
