"""These tests check how the build finds the line that a win quotes, also after a script was edited."""

import pytest

from browser.build import quoted_code
from browser.build.course_files import Code, listed_levels
from browser.build.quoted_code import line_number, quotation, script_of
from lab.demos import DEMOS
from tests.commands import ROOT

QUOTING = {level.id: level for level in listed_levels() if level.code}
TWO_FUNCTIONS = "def naive():\n    save()\n\nclass Backup:\n    def correct(self):\n        save()\n"


@pytest.fixture
def project(tmp_path, monkeypatch):
    """An empty folder, in which the build looks for the quoted files."""
    monkeypatch.setattr(quoted_code, "TOP", tmp_path)
    return tmp_path


@pytest.mark.parametrize("level", QUOTING.values(), ids=QUOTING)
def test_every_quoted_line_is_where_its_link_leads(level):
    """The build only warns, so this test is what notices a change of the quoted code."""
    shown = quotation(level)
    assert "address" in (shown or {}), (
        f"{level.code.file} has changed: correct `code` in browser/course/levels.toml"
    )
    file, _, number = shown["address"].removeprefix("code/").partition(".html#line-")
    assert level.code.line in (ROOT / file).read_text(encoding="utf-8").splitlines()[int(number) - 1]


@pytest.mark.parametrize("demo", DEMOS)
def test_a_chapter_shows_the_test_command_of_its_scripts_docstring(demo):
    script = script_of(demo)
    assert script["test"] in (ROOT / script["file"]).read_text(encoding="utf-8")


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize(("function", "number"), [("", 2), ("naive", 2), ("correct", 6), ("gone", None)])
def test_a_function_chooses_among_equal_lines(function, number, newline, project):
    (project / "mine.py").write_text(TWO_FUNCTIONS, encoding="utf-8-sig", newline=newline)
    assert line_number(Code(file="mine.py", function=function, line="save()", caption="")) == number


@pytest.mark.parametrize("edited", ["def quorum_read(): pass\n", "def quorum_read(:\n", None])
def test_an_edited_or_deleted_script_gets_a_warning_and_is_not_quoted(edited, project, capsys):
    if edited:
        (project / "demo_hard_quorum.py").write_text(edited, encoding="utf-8")
    assert quotation(QUOTING["write-back"]) is None
    (warning,) = capsys.readouterr().err.splitlines()
    assert "quorum_read of demo_hard_quorum.py" in warning


def test_a_line_that_is_gone_from_another_file_is_quoted_with_a_warning_and_no_link(project, capsys):
    assert quotation(QUOTING["monotonic-reads"]).keys() == {"caption", "line", "place"}
    (warning,) = capsys.readouterr().err.splitlines()
    assert "monotonic-reads" in warning
