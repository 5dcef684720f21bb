"""These tests check what the build says about mistakes in chapters.toml and levels.toml."""

import shutil

import pytest

from browser.build import chapters, course_files, preview
from browser.build.output_folder import try_build
from lab.patched_copies import apply


@pytest.fixture
def course(tmp_path, monkeypatch):
    """The folder with copies of the two files, which the build reads in place of the originals."""
    for name in ("CHAPTERS_FILE", "LEVELS_FILE"):
        original = getattr(course_files, name)
        shutil.copy(original, tmp_path)
        monkeypatch.setattr(course_files, name, tmp_path / original.name)
    monkeypatch.setattr(preview, "INTO", tmp_path / "site")
    return tmp_path


@pytest.mark.parametrize(
    ("name", "old", "new", "cause"),
    [
        ("levels.toml", 'chapter = "quorum"', 'chapter = "quorums"', "unknown chapter 'quorums'"),
        ("levels.toml", 'chapter = "quorum"', 'chapter = "opening"', "unknown chapter 'opening'"),
        ("levels.toml", "[[level]]", "[[levels]]", "'levels' is unknown"),
        ("levels.toml", "hint =", "# hint =", "level 1, hint is missing"),
        ("levels.toml", 'id = "refused"', 'id = "epoch-check"', "two levels have the id epoch-check"),
        ("chapters.toml", "assignments =", "assignment =", "'assignment' is unknown"),
        ("chapters.toml", '["pair"]', '["pairs"]', "unknown assignment 'pairs'"),
        ("chapters.toml", '"models.html"', '"model.html"', "unknown page 'model.html'"),
        ("chapters.toml", "[[chapter.watch]]", "[[chapter.wach]]", "'wach' is unknown"),
        ("chapters.toml", "scene =", "# scene =", "add a `scene`"),
        ("chapters.toml", 'id = "quorum"', 'id = "causal"', "two chapters have the id causal"),
        ("chapters.toml", '"Quorums"', '"Quorums""', "not valid TOML"),
    ],
)
def test_a_mistake_gets_one_line_that_names_the_file(name, old, new, cause, course, capsys):
    file = course / name
    file.write_text(file.read_text(encoding="utf-8").replace(old, new, 1), encoding="utf-8")
    assert preview.main([]) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert name in line
    assert cause in line


def test_an_outdated_patch_gets_one_line_with_its_remedy(tmp_path):
    (tmp_path / "module.py").write_text("VALUE = 1\n")
    patch = tmp_path / "mine.patch"
    patch.write_text("--- a/module.py\n+++ b/module.py\n@@ -1 +1 @@\n-EARLIER = 1\n+VALUE = 2\n")
    (line,) = try_build(lambda: apply(patch, tmp_path)).splitlines()
    assert f"make the same change in the lines of {patch}" in line


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_files_from_a_windows_editor_give_the_same_course(encoding, course):
    before = chapters.chapters(), course_files.listed_levels()
    for file in course.glob("*.toml"):
        file.write_text(file.read_text(encoding="utf-8"), encoding=encoding, newline="\r\n")
    assert (chapters.chapters(), course_files.listed_levels()) == before
