"""These tests check that `lab/prepare.py` keeps the virtual environment usable.

The environment must match the current Python and requirements, whatever has happened since it was created.
"""

import fcntl
import re
import shlex
import shutil
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from queue import Queue
from unittest.mock import Mock

import pytest

from lab import prepare
from tests.commands import ended, python
from tests.conftest import ROOT

HERE = sys.version_info[:2]


@pytest.fixture
def pip_commands(monkeypatch, tmp_path):
    """Fake pip and the requirements files, and return pip's commands. Environments are really created."""
    commands: list[list[str]] = []
    for name in prepare.LISTS:
        (tmp_path / name).write_text("kazoo==2.11.0\n")

    def complaint(words, sources=None, real=prepare.output_if_failed):
        if "pip" not in words:
            return real(words)
        commands.append(words)
        return None

    monkeypatch.setattr(prepare, "TOP", tmp_path)
    monkeypatch.setattr(prepare, "output_if_failed", complaint)
    monkeypatch.setattr(prepare, "pip_for", lambda python: [python, "-m", "pip"])
    monkeypatch.setattr(prepare, "sources_of", lambda pip: {})
    monkeypatch.setattr(prepare, "missing_modules", lambda python, wanted: "")
    return commands


@pytest.mark.slow
def test_package_set_is_installed_once_and_covers_its_subsets(pip_commands, tmp_path):
    venv = tmp_path / "venv"
    assert [prepare.main([str(venv), name]) for name in ("demo", "demo", "all", "demo", "all")] == [0] * 5
    assert [words[-1] for words in pip_commands] == [prepare.DEMO[-1], "requirements.txt"]
    assert all("--only-binary=:all:" in words for words in pip_commands)

    (tmp_path / "requirements.txt").write_text("kazoo==2.12.0\n")
    prepare.main([str(venv), "demo"])
    assert len(pip_commands) == 3, "another list, however old its file is"


@pytest.mark.slow
@pytest.mark.parametrize("harm", ["removed", "upgraded"])
def test_environment_is_recreated_when_its_python_is_gone(pip_commands, tmp_path, capsys, harm):
    venv = tmp_path / "venv"
    prepare.main([str(venv), "demo"])
    if harm == "removed":
        Path(prepare.python_of(venv)).unlink()
    else:  # python3 was upgraded and sees none of the packages
        config = (venv / "pyvenv.cfg").read_text()
        version = ".".join(map(str, sys.version_info[:3]))
        (venv / "pyvenv.cfg").write_text(config.replace(f"version = {version}", "version = 3.10.1"))

    assert prepare.main([str(venv), "demo"]) == 0
    cause = "has no working Python" if harm == "removed" else "was made for Python 3.10"
    assert cause in capsys.readouterr().err
    assert prepare.version_of(prepare.python_of(venv)) == HERE
    assert len(pip_commands) == 2


def test_a_change_of_the_tools_leaves_the_smaller_sets_installed(pip_commands, tmp_path):
    prepare.main([str(tmp_path / "venv"), "dev"])
    (tmp_path / "requirements-dev.txt").write_text("ruff\n")
    assert [prepare.is_up_to_date(tmp_path / "venv", name) for name in ("all", "dev")] == [True, False]


def test_an_interrupted_installation_is_continued(pip_commands, tmp_path, monkeypatch):
    venv = tmp_path / "venv"
    with monkeypatch.context() as patch:
        patch.setattr(prepare, "install", Mock(side_effect=prepare.SetupError("interrupted")))
        prepare.main([str(venv), "demo"])
    assert (prepare.main([str(venv), "demo"]), len(pip_commands)) == (0, 1)
    assert not list(venv.glob("old-packages-*"))


@pytest.mark.slow
def test_app_is_importable_in_isolated_mode(pip_commands, tmp_path):
    venv = tmp_path / "venv"
    (tmp_path / "app.py").write_text("print('found')")
    prepare.main([str(venv), "demo"])
    assert ended(prepare.python_of(venv), "-I", "-c", "import app", cwd="/").stdout == "found\n"


def test_an_environment_elsewhere_gets_the_projects_path_as_a_plain_line(tmp_path, monkeypatch):
    """Python 3.15 deprecates code in a .pth file."""
    top, packages = tmp_path / "Zoé's course ", tmp_path / "venv/lib/python3.15/site-packages"
    packages.mkdir(parents=True)
    monkeypatch.setattr(prepare, "TOP", top)
    prepare._add_project_to_path(tmp_path / "venv")
    assert Path((packages / "k8s_zk_template.pth").read_text(encoding="utf-8").strip()) == top


@pytest.mark.parametrize(("version", "word"), [((3, 9), "old"), ((3, 16), "new")])
def test_unsupported_python_is_replaced_by_a_supported_one(monkeypatch, capsys, version, word):
    monkeypatch.setattr(sys, "version_info", version)
    monkeypatch.setattr(shutil, "which", lambda name: f"/usr/bin/{name}" if name == "python3.15" else None)
    monkeypatch.setattr(prepare, "version_of", lambda python: (3, 15))
    assert prepare.find_supported_python() == "/usr/bin/python3.15"
    assert re.search(f"too {word}.* /usr/bin/python3.15", capsys.readouterr().err)

    monkeypatch.setattr(shutil, "which", lambda name: None)
    with pytest.raises(prepare.SetupError, match=r"3\.15 is needed.* 3\..*install\.md.*make PYTHON="):
        prepare.find_supported_python()


def test_pip_is_shared_only_with_the_same_python_version(monkeypatch):
    """3.10 has a pip that ends in a traceback when 3.12 runs it."""
    monkeypatch.setattr(prepare.metadata, "version", lambda name: "23.0.1")
    monkeypatch.setattr(prepare, "version_of", {"its own": HERE, "newer": (3, 99)}.get)
    assert [prepare.can_use_outer_pip(python) for python in ("its own", "newer")] == [True, False]


def test_pips_error_is_shown_before_one_line_of_advice(tmp_path):
    python = tmp_path / "bin" / "python"
    python.parent.mkdir()
    python.write_text(
        f"#!/bin/sh\ncase $* in *version_info*) echo 3 {HERE[1]};; *--version) ;;\n"
        "*) echo 'Retrying\nERROR: No matching distribution'; exit 1;; esac\n"
    )
    python.chmod(0o755)
    result = ended("make", "setup", f"VENV={tmp_path}")

    assert result.returncode == 2
    assert re.search(r"^Retrying\nERROR: No matching distribution\nsetup: .*network", result.stderr, re.M)
    assert not prepare.read_stamp(tmp_path)


@pytest.mark.slow
def test_concurrent_setups_wait_for_the_lock(pip_commands, monkeypatch, tmp_path):
    messages = Queue()
    monkeypatch.setattr(prepare, "say", messages.put)
    with ThreadPoolExecutor() as pool:
        with (tmp_path / "requirements.txt").open() as others:
            fcntl.flock(others, fcntl.LOCK_EX)
            ours = pool.submit(prepare.main, [str(tmp_path / "venv"), "demo"])
            assert "waiting" in messages.get(timeout=60)
            assert not pip_commands
        assert ours.result() == 0


def test_unwritable_environment_is_reported_in_one_line(pip_commands, tmp_path, capsys):
    (tmp_path / "venv").write_text("a file")
    assert prepare.main([str(tmp_path / "venv"), "demo"]) == 2
    assert len(capsys.readouterr().err.splitlines()) == 1


def test_old_python_gets_a_one_line_error():
    """3.8 has no `Iterable[str]`."""
    older = "import sys, collections.abc as c; del c.Iterable.__class_getitem__; sys.version_info = (3, 8)"
    result = python("-c", f"{older}; import homework")
    assert (result.returncode, result.stderr.count("\n")) == (2, 1), result.stderr


def test_ctrl_c_during_the_imports_ends_it_quietly():
    """The import of hashlib is made to fail, and SIGINT is sent at that moment."""
    press = "import os, runpy, sys; sys.modules['hashlib'] = None; sys.excepthook = lambda *_: os.kill(0, 2)"
    start = f"{press}; runpy.run_path('lab/prepare.py', run_name='__main__')"
    result = python("-c", start, start_new_session=True)
    assert (result.returncode, result.stderr) == (-signal.SIGINT, "")


@pytest.mark.slow
def test_only_the_users_pip_source_settings_are_used(monkeypatch, tmp_path):
    """Pip itself reports the settings, which come from both variables and a configuration file."""
    (tmp_path / "pip.conf").write_text(
        f"[global]\ntarget = {tmp_path}\nproxy = http://127.0.0.1:9\nindex-url = https://one.test/simple\n"
        "[install]\nextra-index-url = https://two.test\n  https://three.test\n"
    )
    for name, value in {"CONFIG_FILE": "pip.conf", "PREFIX": "else", "CONSTRAINT": "x", "PROXY": ""}.items():
        monkeypatch.setenv(f"PIP_{name}", str(tmp_path / value) if value else "http://127.0.0.1:7")
    pip = [sys.executable, "-m", "pip"]
    shown = tmp_path / "shown"
    show = ["sh", "-c", f'{shlex.join(pip)} config list > "$0"', str(shown)]
    assert prepare.output_if_failed(show, prepare.sources_of(pip)) is None
    found = dict(line.split("=", 1) for line in shown.read_text().splitlines())
    assert found[":env:.index-url"] == "'https://one.test/simple'"
    assert found[":env:.proxy"] == "'http://127.0.0.1:7'"
    assert found[":env:.extra-index-url"].split("\\n") == ["'https://two.test", "https://three.test'"]
    assert {name.rpartition(".")[2] for name in found} <= {"config-file", *prepare.SOURCES}


def test_stamp_is_not_trusted_when_imports_fail(tmp_path, monkeypatch, capsys):
    """Packages can be missing despite a stamp, after `uv sync` or if pip installed them elsewhere."""
    assert prepare.missing_modules(sys.executable, "all") == ""
    venv = tmp_path / "venv"
    monkeypatch.setattr(prepare, "install", lambda python, wanted: None)
    assert prepare.main([str(venv), "demo"]) == 2
    assert f"still lacks {' '.join(prepare.DEMO)}" in capsys.readouterr().err

    prepare.write_stamp(venv, ["demo"])
    assert not prepare.is_up_to_date(venv, "demo")


def test_packages_that_the_list_has_lost_are_reported_with_that_list(tmp_path, monkeypatch, capsys):
    """After `make demo`, `pip freeze` lists none of the tests' packages, so pip has nothing to install."""
    monkeypatch.setattr(prepare, "install", lambda python, wanted: None)
    assert prepare.main([str(tmp_path / "venv"), "all"]) == 2
    assert "requirements.txt" in capsys.readouterr().err.splitlines()[-1]


def test_supported_python_versions_match_the_makefile():
    makefile = (ROOT / "Makefile").read_text(encoding="utf-8")
    assert f"--python-version {prepare.format_version(prepare.SUPPORTED)} --python-platform" in makefile


@pytest.mark.parametrize("user_id", [0, 1000])
def test_the_advice_for_a_missing_venv_module_updates_the_package_lists(user_id, monkeypatch):
    monkeypatch.setattr(prepare, "can_use_outer_pip", lambda python: False)
    monkeypatch.setattr(prepare.os, "geteuid", lambda: user_id)
    monkeypatch.setattr(prepare, "output_if_failed", lambda words: ["No module named ensurepip"])
    monkeypatch.setenv(prepare.CONSENT_VARIABLE, "no")
    with pytest.raises(prepare.SetupError, match=r"apt-get update && (sudo )?apt-get install python3"):
        prepare.pip_for(sys.executable)


def test_a_moved_environment_of_uv_is_noticed_if_the_shell_is_bash(tmp_path, monkeypatch):
    (tmp_path / "bin").mkdir()
    refuse_to_be_run = '[ "${BASH_SOURCE-}" = "$0" ] && exit 33'
    (tmp_path / "bin" / "activate").write_text(f"{refuse_to_be_run}\nVIRTUAL_ENV=/former/folder\n")
    run = subprocess.run
    monkeypatch.setattr(subprocess, "run", lambda words, **options: run(["bash", *words[1:]], **options))

    assert prepare.was_moved(tmp_path)
