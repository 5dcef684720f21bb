"""These tests check the texts and diffs that the build prepares for the Break and Write pages."""

import re
import tomllib

import pytest

from app.project.toml_files import TomlError
from browser.build import workbench
from browser.build.locations import COURSE
from browser.build.prose import from_docs, task_of
from lab.exercise_patches import EXERCISES
from lab.patched_copies import copy_source_tree


def html_of(docstring):
    return task_of(f'"""{docstring}"""').html


@pytest.mark.parametrize(
    "docstring",
    [
        "Write it. Grade it like this:\n\n    make homework OPTIONS=quorum\n",
        "Write it. To grade it, run: make homework OPTIONS=quorum",
        "Write it. Run ``python -m homework quorum``\nto grade it.",
    ],
)
def test_a_task_loses_the_sentence_with_a_command(docstring):
    assert html_of(docstring) == "<p>Write it.</p>\n"


def test_a_task_keeps_the_verb_make():
    assert "make a copy" in html_of("The backup must make a copy.")


def test_a_task_links_only_to_docs_that_exist():
    html = html_of("Read docs/protocols/quorum.md and docs/missing.md.")
    assert re.findall(r'href="(.*?)"', html) == ["docs/protocols/quorum.html"]


def test_markup_in_a_task_stays_text():
    assert "<script>" not in html_of("Is a <script> b?")


def test_the_first_sentence_of_a_task_becomes_its_title():
    task = task_of('"""This is the assignment on two-phase commit. Write it."""')
    assert (task.subject, task.html) == ("Two-phase commit", "<p>Write it.</p>\n")


def test_no_assignment_mentions_a_terminal_command():
    for name, task in workbench.tasks().items():
        assert task["html"], name
        assert not re.search(r"make homework|python3? -m|OPTIONS=|\.md\b", task["html"]), name


def test_links_from_the_docs_lead_to_pages_of_the_site():
    html = from_docs(
        "[a](../protocols/quorum.md#read) [b](../../app/errors.py) [c](https://example.org/c.md)"
    )
    expected = ["docs/protocols/quorum.html#read", "code/app/errors.py.html", "https://example.org/c.md"]
    assert re.findall(r'href="(.*?)"', html) == expected


def test_a_diff_names_its_method_and_leaves_out_the_next_one():
    original = "class A:\n    def f(self):\n        one()\n        two()\n\n    def g(self): ...\n"
    (hunk,) = workbench.diff_hunks(original, original.replace("two", "three"))
    assert hunk["function"] == "A.f"
    assert hunk["lines"][-3:] == [(" ", "        one()"), ("-", "        two()"), ("+", "        three()")]


def test_every_built_in_exercise_has_a_question_with_one_right_answer():
    tables = tomllib.loads((COURSE / "exercises.toml").read_text(encoding="utf-8"))
    tables = {name: table for name, table in tables.items() if set(table) != {"first_seed"}}
    assert set(tables) == {name for name in EXERCISES if "/" not in name}
    for table in tables.values():
        assert sorted(map(len, table["question"]["answers"])) == [1, 2, 2]


def test_a_tenth_exercise_is_listed(tmp_path, monkeypatch):
    copy_source_tree(tmp_path, ["app", "docs/exercises"])
    page = "## 10. The tenth\n\npatch -p1 < docs/exercises/no_write_back.patch\n"
    (tmp_path / "docs/guides").mkdir()
    (tmp_path / "docs/guides/exercises.md").write_text(page, encoding="utf-8")
    monkeypatch.setattr(workbench, "TOP", tmp_path)
    monkeypatch.setattr(workbench.published, "scripts", dict)
    assert [exercise["title"] for exercise in workbench.exercises()["exercises"]] == ["The tenth"]


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("[ack_frist]", "no exercise 'ack_frist'"),
        ("[ack_first]\nintro = 'Text.'", "'intro' is unknown"),
        ("[ack_first.question]\nask = '?'\nwhy = '.'\nanswers = [['Yes'], ['No']]", "one right answer"),
    ],
)
def test_a_mistake_in_the_exercises_file_is_named(text, cause, tmp_path, monkeypatch):
    (tmp_path / "exercises.toml").write_text(text, encoding="utf-8-sig")
    monkeypatch.setattr(workbench, "COURSE", tmp_path)
    with pytest.raises(TomlError, match=rf"exercises\.toml: .*{cause}"):
        workbench.tasks()
