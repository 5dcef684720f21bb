"""These tests check what the tests of an upgrade do in a copy of the project without its git history."""

import pytest

from tests.commands import ended
from tests.prerequisites import is_about_the_machine, require_program
from tests.released import RELEASES, commits


def commit_one_file(folder):
    require_program("git")
    (folder / "file.txt").write_text("text", encoding="utf-8")
    settings = ("-c", "user.name=Test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false")
    for arguments in (("init",), ("add", "."), (*settings, "commit", "-m", "Begin")):
        ended("git", *arguments, cwd=folder, check=True)


def test_every_recorded_release_has_a_commit():
    assert list(commits.COMMITS) == RELEASES


@pytest.mark.parametrize("copy", ["download", "new repository"])
def test_without_the_history_a_test_is_skipped_also_in_ci(copy, tmp_path, monkeypatch):
    if copy == "new repository":
        commit_one_file(tmp_path)
    monkeypatch.setattr(commits, "ROOT", tmp_path)
    with pytest.raises(pytest.skip.Exception, match="history") as skip:
        commits.extract_release("15.0", tmp_path)
    assert is_about_the_machine(skip.value.msg)


def test_a_commit_of_the_history_is_extracted(tmp_path, monkeypatch):
    commit_one_file(tmp_path)
    monkeypatch.setattr(commits, "ROOT", tmp_path)
    monkeypatch.setitem(commits.COMMITS, "15.0", "HEAD")
    (tmp_path / "release").mkdir()
    try:
        commits.extract_release("15.0", tmp_path / "release")
    except pytest.skip.Exception:
        pytest.fail("the commit was not found")
    assert (tmp_path / "release" / "file.txt").read_text(encoding="utf-8") == "text"
