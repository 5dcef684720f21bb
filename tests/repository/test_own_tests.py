"""These tests check that a user's own tests, such as the guide's crash test, run anywhere in a clone."""

import re
import shlex
import shutil
import site
import venv

import pytest

from app.project.folders import PACKAGES
from tests.commands import ROOT, ended, surroundings
from tests.conftest import nobody_listens
from tests.docs.pages import blocks, commands, prose

GUIDE = "docs/guides/term-project.md"


@pytest.fixture(scope="module")
def clone(tmp_path_factory):
    """A copy of the project. As after pip, its Python has the packages, and no path to the project."""
    copy = tmp_path_factory.mktemp("clone")
    for folder in {*PACKAGES, "docs", "tests"}:
        shutil.copytree(ROOT / folder, copy / folder)
    for file in (*ROOT.glob("*.py"), ROOT / "pyproject.toml"):
        shutil.copy(file, copy)
    venv.create(copy / ".venv", symlinks=True)
    (packages,) = copy.glob(".venv/lib/python*/site-packages")
    (packages / "packages.pth").write_text("\n".join(site.getsitepackages()), encoding="utf-8")
    return copy


def run_crash_test(clone, file, command, **variables):
    test, _ = (block.text for block in blocks(GUIDE) if block.heading == "A test in the clone")
    (clone / file).parent.mkdir(exist_ok=True)
    (clone / file).write_text(test, encoding="utf-8")
    return run_pytest(clone, command, **variables)


def run_pytest(clone, command, **variables):
    # Like the program pytest, -P keeps the working directory off the import path.
    words = clone / ".venv/bin/python", "-P", "-m", *shlex.split(command)
    hidden = "PYTHONPATH", "PYTEST_ADDOPTS", "TEST_TIMES"
    process = ended(*words, cwd=clone, env=surroundings(*hidden) | variables)
    return process.stdout + process.stderr


def test_the_crash_test_passes_as_the_guide_describes_it(clone):
    file = re.search(r"Save this test as\s+`(.+?)`", prose(GUIDE))[1]
    (command,) = [line for line in commands(GUIDE) if file in line]
    assert " 1 passed in " in run_crash_test(clone, file, command)


@pytest.mark.parametrize("folder", [".", "docs/examples", "mine"])
def test_the_crash_test_passes_in_any_folder_of_the_clone(clone, folder):
    file = f"{folder}/test_mine.py"
    command = f"pytest --zookeeper simulated --zookeeper-seed 1 {file}"
    assert " 1 passed in " in run_crash_test(clone, file, command)


@pytest.mark.parametrize("fixture", ["", "zookeeper"])
@pytest.mark.parametrize("modules", [".", "src"], ids=["beside the test", "on PYTHONPATH"])
def test_a_program_in_the_clone_may_have_modules_named_like_ours(clone, modules, fixture, tmp_path):
    folder = clone / tmp_path.name
    (folder / "src").mkdir(parents=True)
    for name in ("app", "lab"):
        (folder / modules / f"{name}.py").write_text("MINE = True", encoding="utf-8")
    test = f"import app, lab\ndef test_it({fixture}): assert app.MINE and lab.MINE"
    (folder / "test_mine.py").write_text(test, encoding="utf-8")
    command = f"pytest {folder.name} --zookeeper simulated --zookeeper-seed 1"
    assert " 1 passed in " in run_pytest(clone, command, PYTHONPATH=str(folder / "src"))


@pytest.mark.parametrize("plugin", ["lab.pytest_plugin.plugin", "k8s_zk_template.pytest_plugin.entry_point"])
def test_a_user_may_load_the_plugin_too(clone, plugin):
    command = f"pytest -p {plugin} --zookeeper simulated --zookeeper-seed 1 test_mine.py"
    assert " 1 passed in " in run_crash_test(clone, "test_mine.py", command)


@pytest.mark.parametrize("plugin", ["lab.pytest_plugin.plugin", "k8s_zk_template.pytest_plugin.entry_point"])
def test_a_test_file_may_name_the_plugin(clone, plugin):
    test = f"pytest_plugins = [{plugin!r}]\ndef test_it(zookeeper): assert zookeeper.client().exists('/')"
    (clone / "test_mine.py").write_text(test, encoding="utf-8")
    assert " 1 passed in " in run_pytest(
        clone, "pytest test_mine.py --zookeeper simulated --zookeeper-seed 1"
    )


def test_an_older_python_is_refused_in_one_line(clone, tmp_path):
    """Python 3.10 has no ``getmembers_static``. With its version, other plugins would need backports."""
    older = "import inspect, sys\nsys.version_info = (3, 12, 0)\ndel inspect.getmembers_static"
    (tmp_path / "older.py").write_text(older, encoding="utf-8")
    output = run_pytest(clone, "pytest -p older", PYTHONPATH=str(tmp_path))
    assert re.fullmatch(r"ERROR: Python 3\.15 is needed.*install\.md.*", output.strip())


OWN_FIXTURE = "import pytest\n@pytest.fixture\ndef zookeeper(): return 7"
NAMED_FIXTURE = "import pytest\n@pytest.fixture(name='zookeeper')\ndef mine(): return 7"
USES_FIXTURE = "def test_it(zookeeper): assert zookeeper == 7"
OWN_OPTION = "def pytest_addoption(parser): parser.addoption({}, dest='mine')"
USES_OPTION = "def test_it(pytestconfig): assert pytestconfig.option.mine == '7'"
# Each set-up has a test, other files, and pytest's options.
OWN_SET_UPS = {
    "fixture": (USES_FIXTURE, {"conftest.py": OWN_FIXTURE}, ""),
    "plugin": (USES_FIXTURE, {"conftest.py": "pytest_plugins = ['own']", "own.py": OWN_FIXTURE}, ""),
    "named fixture": (USES_FIXTURE, {"conftest.py": "pytest_plugins = ['own']", "own.py": NAMED_FIXTURE}, ""),
    "option": (USES_OPTION, {"conftest.py": OWN_OPTION.format("'--zookeeper'")}, "--zookeeper=7"),
    "required option": (USES_OPTION, {"conftest.py": OWN_OPTION.format("'--zk', required=True")}, "--zk=7"),
    "namespace package": ("from app.store import N\ndef test_it(): assert N", {"app/store.py": "N = 7"}, ""),
    "pythonpath": ("import app\ndef test_it(): assert app.DEMO_PACKAGES", {}, "-o pythonpath=."),
}


@pytest.mark.parametrize("set_up", OWN_SET_UPS)
def test_the_plugin_leaves_a_users_own_set_up_alone(clone, set_up, tmp_path):
    test, files, options = OWN_SET_UPS[set_up]
    for name, text in {"test_mine.py": test, **files}.items():
        file = clone / tmp_path.name / name
        file.parent.mkdir(exist_ok=True)
        file.write_text(text, encoding="utf-8")
    assert " 1 passed in " in run_pytest(clone, f"pytest {tmp_path.name} {options}")


UNCLOSED = """
from kazoo.client import KazooClient
from kazoo.handlers.eventlet import SequentialEventletHandler
def start_and_stop():
    for handler in (None, SequentialEventletHandler()):
        zk = KazooClient("127.0.0.1:{port}", handler=handler)
        zk.start_async()
        zk.stop()
"""
TWO_TESTS = "import gc\ndef test_first(): start_and_stop()\ndef test_other(): gc.collect()"


def test_a_users_unclosed_client_fails_no_test(clone):
    with nobody_listens() as port:
        (clone / "test_mine.py").write_text(UNCLOSED.format(port=port) + TWO_TESTS, encoding="utf-8")
        output = run_pytest(clone, "pytest test_mine.py")
    assert " 2 passed in " in output.splitlines()[-1]


def test_a_test_file_may_replace_kazoo_with_a_mock(clone):
    test = "import sys, unittest.mock\nsys.modules['kazoo'] = unittest.mock.MagicMock()\ndef test_it(): pass"
    (clone / "test_mine.py").write_text(test, encoding="utf-8")
    assert " 1 passed in " in run_pytest(clone, "pytest test_mine.py")


def test_an_unclosed_client_of_the_projects_source_is_an_error(clone):
    test = f"from app.leaking import start_and_stop\n{TWO_TESTS}"
    (clone / "test_mine.py").write_text(test, encoding="utf-8")
    with nobody_listens() as port:
        (clone / "app/leaking.py").write_text(UNCLOSED.format(port=port), encoding="utf-8")
        assert "ResourceWarning" in run_pytest(clone, "pytest test_mine.py -o pythonpath=.")


@pytest.mark.slow
def test_the_crash_test_passes_with_real_processes(clone, ensemble):
    command = "pytest test_mine.py --zookeeper-processes real"
    assert " 1 passed in " in run_crash_test(clone, "test_mine.py", command, ZK_HOSTS=ensemble.hosts)


FORKS = """
import multiprocessing
def test_it(zookeeper):
    child = multiprocessing.get_context("fork").Process(target=int)
    child.start()
    child.join()
    assert child.exitcode == 0
"""


@pytest.mark.slow
def test_a_users_test_may_fork(clone, ensemble):
    (clone / "test_mine.py").write_text(FORKS, encoding="utf-8")
    assert " 1 passed in " in run_pytest(clone, "pytest test_mine.py", ZK_HOSTS=ensemble.hosts)
