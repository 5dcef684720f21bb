"""These tests check that a source file which is missing from the list of published files is noticed."""

import pytest

from app.errors import BadSettingError
from lab import forgotten_files, project_files
from lab.project_files import LIST, list_text

PAGE = {
    "app/web/static/page.js": 'import { Logs } from "./logs.js";',
    "app/web/pages.py": 'load("vote.html")',
}


@pytest.fixture
def add(tmp_path, monkeypatch):
    """Make a project that lists the files of PAGE, and return a function that adds unlisted files to it."""

    def write(files):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text, encoding="utf-8")

    write(PAGE | {LIST: list_text([*PAGE, LIST])})
    for module in (forgotten_files, project_files):
        monkeypatch.setattr(module, "TOP", tmp_path)
    monkeypatch.setattr(project_files, "EXAMPLES", tmp_path / "docs" / "examples")
    return lambda *names: write(dict.fromkeys(names, ""))


def test_lint_prints_the_line_to_add(add, capsys):
    add("app/web/static/logs.js")

    assert (forgotten_files.main(), capsys.readouterr().err.splitlines()[1:]) == (
        1,
        ["app/web/static/logs.js"],
    )


def test_lint_does_not_ask_to_publish_an_instructors_files(add):
    add(
        "grades.csv",
        "homework/solution.py",
        "docs/examples/exam/demo_exam.py",
        "app/.#settings.py",
        "app/a.py~",
    )

    assert forgotten_files.main() == 0


@pytest.mark.parametrize("name", ["app/web/static/logs.js", "app/web/static/vote.html"])
def test_an_output_that_would_miss_a_file_is_refused(add, name):
    add(name)

    with pytest.raises(BadSettingError, match=f"lack {name}"):
        forgotten_files.require_complete("the handout", ["app"])


def test_a_private_file_that_nothing_loads_stays_out_without_a_refusal(add):
    add("app/web/static/my_logs.js")

    forgotten_files.require_complete("the handout", ["app"])

    assert "app/web/static/my_logs.js" not in project_files.project_files()
