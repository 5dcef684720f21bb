"""These tests check what the tests of an upgrade do in a copy of the project without its git history."""

import pytest

from tests.commands import ended
from tests.prerequisites import is_about_the_machine, require_program
from tests.released import last_release


def commit_one_file(folder):
    require_program("git")
    (folder / "file.txt").write_text("text", encoding="utf-8")
    settings = ("-c", "user.name=Test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false")
    for arguments in (("init",), ("add", "."), (*settings, "commit", "-m", "Begin")):
        ended("git", *arguments, cwd=folder, check=True)


@pytest.mark.parametrize("copy", ["download", "new repository"])
def test_without_the_history_a_test_is_skipped_also_in_ci(copy, tmp_path, monkeypatch):
    if copy == "new repository":
        commit_one_file(tmp_path)
    monkeypatch.setattr(last_release, "ROOT", tmp_path)
    with pytest.raises(pytest.skip.Exception, match="history") as skip:
        last_release.extract_release(tmp_path)
    assert is_about_the_machine(skip.value.msg)


def test_a_commit_of_the_history_is_extracted(tmp_path, monkeypatch):
    commit_one_file(tmp_path)
    monkeypatch.setattr(last_release, "ROOT", tmp_path)
    monkeypatch.setattr(last_release, "COMMIT", "HEAD")
    (tmp_path / "release").mkdir()
    try:
        last_release.extract_release(tmp_path / "release")
    except pytest.skip.Exception:
        pytest.fail("the commit was not found")
    assert (tmp_path / "release" / "file.txt").read_text(encoding="utf-8") == "text"
