"""These tests check how the build derives chapters, pages and the offline manifest, without a browser."""

import base64
import zlib
from pathlib import Path
from unittest.mock import Mock

import pytest

from app.lesson.questions import QUESTIONS, read_questions
from browser.build import chapters, pages, steps
from browser.build.locations import COURSE
from browser.build.offline import write_manifest
from browser.build.output_folder import BuildError
from browser.build.python_packs import is_known


def chapter(name, **arguments):
    return next(found for found in chapters.chapters(**arguments) if found.id == name)


@pytest.fixture
def module(tmp_path, monkeypatch):
    """The script of a course module "visitors", which is the only one."""
    monkeypatch.setattr(chapters, "lessons", lambda: {"visitors": tmp_path})
    (tmp_path / "questions.toml").touch()
    return tmp_path / "demo_visitors.py"


@pytest.fixture
def own_pages(tmp_path, monkeypatch):
    """A user's folder of own pages. The site is the folder "site" next to it, and has no recordings."""
    (tmp_path / "site" / steps.STEPS_FILE).parent.mkdir(parents=True)
    (tmp_path / "site" / steps.STEPS_FILE).write_text("{}", encoding="utf-8")
    (tmp_path / "own").mkdir()
    monkeypatch.setattr(pages, "OWN_PAGES", tmp_path / "own")
    return tmp_path / "own"


def test_a_protocol_chapter_has_four_parts():
    parts = {found.id: [part.id for part in found.parts] for found in chapters.chapters()}
    for name in ("eventual", "primary-backup", "quorum", "causal", "commit"):
        assert parts[name] == ["watch", "predict", "break", "write"], name


def test_the_causal_chapter_leads_to_the_models_and_a_course_module_has_no_number():
    numbers = {found.id: found.number for found in chapters.chapters()}
    assert (numbers["causal"], numbers["models"], numbers["commit"]) == (4, 5, None)


def test_every_chapter_has_objectives():
    assert all(found.objectives for found in chapters.chapters() if found.number)


def test_break_opens_the_levels_or_else_the_first_exercise():
    addresses = [chapter(name).parts[2].address for name in ("quorum", "commit")]
    assert addresses == ["game.html?chapter=quorum", "break.html?exercise=commit_guesses"]


def test_every_question_that_a_chapter_names_exists():
    tables = chapters.course_settings()["chapter"]
    named = {step["question"] for table in tables for step in table.get("predict", [])}
    assert named - set(QUESTIONS) == set(read_questions(COURSE / "questions.toml"))


@pytest.mark.parametrize(
    ("claim", "title", "summary"),
    [
        ('"Guest lists: nobody is lost."', "Guest lists", "Nobody is lost."),
        ('"Show guest lists: nobody is lost."', "Guest lists", "Nobody is lost."),
        ('"Nobody is lost."', "Visitors", "Nobody is lost."),
        ("CLAIM", "Visitors", ""),
    ],
)
def test_a_course_module_is_titled_by_its_claim(claim, title, summary, module):
    module.write_text(f"DEMO = Demo(claim={claim})", encoding="utf-8")
    assert (chapter("visitors").title, chapter("visitors").settings["summary"]) == (title, summary)


def two_scenes(faults=()):
    """A replay whose second scene has two parts, the last of them compressed."""
    last = base64.b64encode(zlib.compress(b'{"first": 2, "steps": [{"text": "Bob reads."}]}')).decode()
    parts = [{"first": 0, "steps": [{"text": "Start."}, {"text": 'Ada reads "red".'}]}, last]
    return {"scenes": [{"id": "other"}, {"id": "asked", "faults": faults, "parts": parts}]}


@pytest.mark.parametrize(
    ("words", "faults", "step"), [("reads", [2], 1), ("Bob", [], 2), (None, [1, 2], 1), (None, [], 0)]
)
def test_a_question_pauses_at_its_words_or_else_at_the_first_fault(words, faults, step):
    assert steps.pause_at(two_scenes(faults), "asked", words) == {"scene": 1, "step": step}


def test_a_pause_need_not_quote_a_value():
    assert steps.pause_at(two_scenes(), "asked", "reads red") == {"scene": 1, "step": 1}


def test_a_course_whose_pause_was_reworded_gets_a_warning_and_the_first_fault(capsys):
    assert steps._pause_or_warn(two_scenes([2]), "asked", "Carol") == {"scene": 1, "step": 2}
    assert "'Carol'" in capsys.readouterr().err


def test_a_pause_that_the_replay_does_not_have_fails_the_build():
    with pytest.raises(BuildError, match="Carol"):
        steps.pause_at(two_scenes(), "asked", "Carol")


def steps_without_a_scene(**keys):
    table = {"title": "New", "text": "", "exercise": "no_write_back", "labels": ["a", "b"], **keys}
    return list(steps._built_in_steps(Mock(settings={"predict": [table]}), "predict", record=None))


def test_a_step_without_a_scene_keeps_its_earlier_wording():
    key, question = next(iter(QUESTIONS.items()))
    answers = [f"earlier {answer}" for answer in question["answers"]]

    (step,) = steps_without_a_scene(question=key, earlier_title="Old", earlier_answers=answers)

    assert (step.earlier_title, step.earlier_answers) == ("Old", answers)


def test_a_step_without_a_scene_needs_the_earlier_wording_of_each_answer():
    with pytest.raises(BuildError, match="earlier_answers"):
        steps_without_a_scene(question=next(iter(QUESTIONS)), earlier_answers=["only one"])


def test_a_course_module_without_patches_and_assignment_has_two_parts(module):
    module.touch()
    assert [part.address for part in chapter("visitors").parts] == [
        "visitors-watch.html",
        "visitors-predict.html",
    ]


def test_a_course_module_that_cannot_be_recorded_is_reported_and_left_out(module, monkeypatch, capsys):
    module.write_text("raise SystemExit('needs real servers')", encoding="utf-8")
    monkeypatch.chdir(module.parent)
    assert steps.module_steps(chapter("visitors")) == {}
    assert "needs real servers" in capsys.readouterr().err
    assert "visitors" not in [found.id for found in chapters.chapters(recorded={})]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_plain_page_of_ones_own_is_published_as_it_is(encoding, own_pages):
    page = "<!doctype html><p>café {{ not a template }}</p>".encode(encoding)
    (own_pages / "mine.html").write_bytes(page)
    pages.write_html(own_pages.with_name("site"))
    assert (own_pages.with_name("site") / "mine.html").read_bytes() == page


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_page_of_ones_own_can_use_the_template(encoding, own_pages):
    source = '{% extends "base.html" %}{% block title %}Café{% endblock %}'
    (own_pages / "mine.html").write_text(source, encoding=encoding)
    pages.write_html(own_pages.with_name("site"))
    page = (own_pages.with_name("site") / "mine.html").read_text(encoding="utf-8")
    assert page.startswith("<!doctype html>")
    assert "<title>Café</title>" in page


def test_an_invalid_template_is_named(own_pages):
    (own_pages / "mine.html").write_text("{% block %}", encoding="utf-8")
    with pytest.raises(BuildError, match=r"mine\.html"):
        pages.write_html(own_pages.with_name("site"))


def test_the_version_depends_only_on_the_published_files(tmp_path):
    def version_with(name, text):
        (tmp_path / name).write_text(text, encoding="utf-8")
        write_manifest(tmp_path)
        return (tmp_path / "tab" / "version.js").read_bytes()

    (tmp_path / "tab").mkdir()
    first = version_with("index.html", "first")
    assert version_with(".hidden", "anything") == first
    assert version_with("index.html", "second") != first


@pytest.mark.parametrize(("package", "is_first"), [("imported", True), ("other", False)])
def test_nested_static_files_are_downloaded_with_their_package(package, is_first):
    file = Path("project/app", package, "static/replay/vendor/library.js")
    assert is_known(file, {Path("project/app/__init__"), Path("project/app/imported/__init__")}) == is_first
