"""These tests check that the virtual environment works in any folder, also after a move or a copy.

The environment and pip are real. pip installs one small wheel, which provides the command ``where``.
"""

import os
import shutil
import zipfile
from unittest.mock import Mock

import pytest

from lab import check, prepare
from tests.commands import ended, python, surroundings

pytestmark = pytest.mark.slow

WHEEL = {
    "where.py": "import sys, app\ndef main(): print(sys.prefix, app.__file__, sep='\\n')\n",
    "where-1.dist-info/METADATA": "Metadata-Version: 2.1\nName: where\nVersion: 1\n",
    "where-1.dist-info/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
    "where-1.dist-info/entry_points.txt": "[console_scripts]\nwhere = where:main\n",
    "where-1.dist-info/RECORD": "",
}


@pytest.fixture
def make_setup(monkeypatch):
    """Return a function that does what `make setup` does in a folder, with that one wheel."""
    monkeypatch.setattr(
        prepare, "install", lambda interpreter, wanted: install_wheel(prepare.TOP, interpreter)
    )
    monkeypatch.setattr(prepare, "missing_modules", lambda python, wanted: "")

    def run(top, venv):
        monkeypatch.setattr(prepare, "TOP", top)
        assert prepare.main([str(venv), "all"]) == 0

    return run


def install_wheel(top, interpreter):
    install = ("--python", interpreter, "install", "--no-index", top / "where-1-py3-none-any.whl")
    python("-m", "pip", "--isolated", *install, check=True)


def create_project(top, venv):
    """Create a project and its environment, as a user does without make."""
    top.mkdir()
    (top / "app.py").touch()
    (top / "requirements.txt").touch()
    with zipfile.ZipFile(top / "where-1-py3-none-any.whl", "w") as wheel:
        for name, text in WHEEL.items():
            wheel.writestr(name, text)
    python("-m", "venv", "--without-pip", venv, check=True)
    install_wheel(top, prepare.python_of(venv))


def used_after_activation(venv):
    """Return the environment and the module app that a command uses, in the locale without accents."""
    variables = surroundings("PYTHONPATH") | {"LC_ALL": "C"}
    command = ("sh", "-c", ". bin/activate && where")
    process = ended(*command, cwd=venv, env=variables, encoding="utf-8")
    assert process.stderr == ""
    return process.stdout.splitlines()


@pytest.mark.parametrize(
    ("old", "new", "how"), [("download", "Zoé's Course", "moved"), ("My Course é", "course", "copied")]
)
def test_the_commands_use_the_new_folder(old, new, how, make_setup, tmp_path):
    old, new = tmp_path / old, tmp_path / new
    create_project(old, old / ".venv")
    make_setup(old, old / ".venv")
    shutil.copytree(old, new, symlinks=True)
    if how == "moved":
        shutil.rmtree(old)

    make_setup(new, new / ".venv")

    assert used_after_activation(new / ".venv") == [os.fspath(new / ".venv"), os.fspath(new / "app.py")]
    assert prepare.is_up_to_date(new / ".venv", "all")


def test_a_users_own_environment_keeps_its_packages(make_setup, tmp_path):
    top = tmp_path / "Zoé's Course"
    create_project(top, top / ".venv")
    make_setup(top, top / ".venv")
    assert not list(top.glob(".venv/old-packages-*"))


def test_a_users_own_environment_is_installed_again_after_a_move(make_setup, tmp_path):
    create_project(tmp_path / "old", tmp_path / "old" / ".venv")
    new = (tmp_path / "old").rename(tmp_path / "new")
    make_setup(new, new / ".venv")
    assert used_after_activation(new / ".venv")[0] == os.fspath(new / ".venv")


def test_a_copy_keeps_no_command_that_starts_the_original(make_setup, tmp_path, monkeypatch):
    """The package of that command may belong to a larger set, or the user may have added it."""
    create_project(tmp_path / "old", tmp_path / "old" / ".venv")
    new = shutil.copytree(tmp_path / "old", tmp_path / "new", symlinks=True)
    monkeypatch.setattr(prepare, "install", lambda interpreter, wanted: None)
    make_setup(new, new / ".venv")
    assert not (new / ".venv" / "bin" / "where").exists()


def test_a_moved_environment_keeps_its_python(make_setup, tmp_path, monkeypatch):
    create_project(tmp_path / "old", tmp_path / "old" / ".venv")
    new = (tmp_path / "old").rename(tmp_path / "new")
    monkeypatch.setattr(prepare, "find_supported_python", lambda: "another Python")
    make_setup(new, new / ".venv")
    assert prepare.is_up_to_date(new / ".venv", "all")


def test_a_folder_whose_name_a_shell_would_expand_is_installed_once(make_setup, tmp_path):
    create_project(top := tmp_path / "Save $5 a week", tmp_path / "unused")
    make_setup(top, top / ".venv")
    assert prepare.is_up_to_date(top / ".venv", "all")


def test_a_move_into_a_folder_with_a_colon_is_refused_with_its_remedy(make_setup, tmp_path, capsys):
    create_project(tmp_path / "course", tmp_path / "course" / ".venv")
    top = (tmp_path / "course").rename(tmp_path / "CS 6381: systems")
    assert prepare.main([str(top / ".venv"), "all"]) == 2
    assert "rename the folder" in capsys.readouterr().err


def test_an_environment_of_another_user_is_refused_with_its_remedy(monkeypatch, tmp_path, capsys):
    monkeypatch.setattr(prepare, "prepare", Mock(side_effect=PermissionError(13, "Permission denied")))
    assert prepare.main([str(tmp_path / ".venv"), "all"]) == 2
    assert "chown" in capsys.readouterr().err


def test_an_environment_elsewhere_finds_a_project_with_an_accent(make_setup, tmp_path):
    top = tmp_path / "My Course é"
    create_project(top, tmp_path / "venv")
    make_setup(top, tmp_path / "venv")
    assert used_after_activation(tmp_path / "venv")[1] == os.fspath(top / "app.py")


def test_an_environment_behind_a_link_finds_the_project(make_setup, tmp_path):
    top = tmp_path / "course"
    create_project(top, top / "environments" / "newest")
    (top / ".venv").symlink_to("environments/newest")
    make_setup(top, top / ".venv")
    process = ended(prepare.python_of(top / ".venv"), "-I", "-c", "import app; print(app.__file__)")
    assert process.stdout.strip() == os.fspath(top / "app.py")


def test_make_check_reports_a_moved_environment(make_setup, tmp_path):
    create_project(tmp_path / "course", tmp_path / "old")
    make_setup(tmp_path / "course", tmp_path / "old")
    moved = (tmp_path / "old").rename(tmp_path / "new")
    assert "moved" in check.check_packages(moved).words
