"""These tests check that a grading run leaves bytecode for the next one, and none of the submission's."""

import sys
from importlib.util import cache_from_source
from pathlib import Path

import pytest

from homework.grading import bytecode


@pytest.fixture
def originals(tmp_path, monkeypatch):
    """Return two modules of a project. The copy in ``tmp_path`` has forged bytecode for the first."""
    project = tmp_path / "project"
    project.mkdir()
    files = {name: project / name for name in ("used.py", "unused.py")}
    for file in files.values():
        file.write_text("text = 'original'", encoding="utf-8")
    forged = Path(cache_from_source(str(tmp_path / "used.py")))
    forged.parent.mkdir()
    forged.write_bytes(b"forged")
    monkeypatch.setattr(bytecode, "files", lambda _: files)
    return [Path(cache_from_source(str(file))) for file in files.values()]


def test_only_the_used_modules_are_compiled_and_from_their_originals(originals, tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    bytecode.compile_used_modules(tmp_path)
    used, unused = originals
    assert b"original" in used.read_bytes()
    assert not unused.exists()


def test_nothing_is_written_if_the_user_has_turned_bytecode_off(originals, tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    bytecode.compile_used_modules(tmp_path)
    assert not any(file.exists() for file in originals)
