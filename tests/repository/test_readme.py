"""These tests check that the README begins with the commands for a new user, and that they work."""

import re
import shlex
import shutil
import site
import textwrap
import venv

import pytest

from app._project.folders import PACKAGES
from docs.generate.parsers import module_parser
from tests.commands import ROOT, ended, surroundings
from tests.docs.pages import blocks, commands, prose

LINES = commands("README.md")


def test_the_readme_begins_with_the_demo_and_the_tests():
    assert LINES[:2] == ["make demo", "make test"]


def test_make_lab_starts_five_workers_with_restart():
    """The effect of `--restart` is tested in tests/lab/test_up.py."""
    parser, arguments = module_parser("lab", ["lab"])
    options = parser.parse_args(arguments)
    assert (options.restart, options.workers, options.port) == (True, 5, 8080)


def test_the_code_in_the_readme_is_that_of_the_script():
    shown, _ = (block.text for block in blocks("README.md") if block.kind == "python")
    assert textwrap.indent(shown, " " * 8) in (ROOT / "demo_hard_quorum.py").read_text(encoding="utf-8")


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
    _, test = (block.text for block in blocks("README.md") if block.kind == "python")
    (clone / file).parent.mkdir(exist_ok=True)
    (clone / file).write_text(test, encoding="utf-8")
    return run_pytest(clone, command, **variables)


def run_pytest(clone, command, **variables):
    # Like the program pytest, -P keeps the working directory off the import path.
    words = clone / ".venv/bin/python", "-P", "-m", *shlex.split(command)
    hidden = "PYTHONPATH", "PYTEST_ADDOPTS", "TEST_TIMES"
    process = ended(*words, cwd=clone, env=surroundings(*hidden) | variables)
    return process.stdout + process.stderr


def test_the_crash_test_passes_as_the_readme_describes_it(clone):
    file = re.search(r"Save this test as\s+`(.+?)`", prose("README.md"))[1]
    (command,) = [line for line in LINES if file in line]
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


@pytest.mark.parametrize("plugin", ["lab._testing.plugin", "k8s_zk_template._testing.entry_point"])
def test_a_user_may_load_the_plugin_too(clone, plugin):
    command = f"pytest -p {plugin} --zookeeper simulated --zookeeper-seed 1 test_mine.py"
    assert " 1 passed in " in run_crash_test(clone, "test_mine.py", command)


def test_a_users_own_fixture_zookeeper_is_preferred(clone):
    (clone / "own").mkdir()
    (clone / "own/conftest.py").write_text(
        "import pytest\n@pytest.fixture\ndef zookeeper(): return 7", "utf-8"
    )
    (clone / "own/test_mine.py").write_text("def test_it(zookeeper): assert zookeeper == 7", "utf-8")
    assert " 1 passed in " in run_pytest(clone, "pytest own")


def test_a_users_package_app_needs_no_init_file(clone):
    (clone / "plain/app").mkdir(parents=True)
    (clone / "plain/app/store.py").write_text("MINE = True", "utf-8")
    (clone / "plain/test_mine.py").write_text(
        "from app.store import MINE\ndef test_it(): assert MINE", "utf-8"
    )
    assert " 1 passed in " in run_pytest(clone, "pytest plain")


def test_a_user_may_put_the_top_folder_on_the_path(clone):
    (clone / "top").mkdir()
    (clone / "top/test_mine.py").write_text("import app\ndef test_it(): assert app.DEMO_PACKAGES", "utf-8")
    assert " 1 passed in " in run_pytest(clone, "pytest -o pythonpath=. top")


def test_a_user_may_have_an_option_zookeeper_of_their_own(clone):
    conftest = "def pytest_addoption(parser): parser.addoption('--zookeeper')"
    test = "def test_it(pytestconfig): assert pytestconfig.option.zookeeper == 'mine'"
    (clone / "option").mkdir()
    (clone / "option/conftest.py").write_text(conftest, "utf-8")
    (clone / "option/test_mine.py").write_text(test, "utf-8")
    assert " 1 passed in " in run_pytest(clone, "pytest option --zookeeper=mine")


@pytest.mark.slow
def test_the_crash_test_passes_with_real_processes(clone, ensemble):
    command = "pytest test_mine.py --zookeeper-processes real"
    assert " 1 passed in " in run_crash_test(clone, "test_mine.py", command, ZK_HOSTS=ensemble.hosts)
