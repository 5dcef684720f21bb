"""These tests check that ``make site`` publishes no answer, no dead link and no half-built site."""

import html
import os
import re
import subprocess
import sys
from functools import cache
from urllib.parse import unquote, urlsplit

import pytest

from browser.build import levels, output_folder, python_packs, site
from browser.build.cache_reuse import cached
from homework.grading.module_error import ModuleError
from lab.patched_copies import copy_source_tree
from tests.commands import ROOT

LINK = re.compile(r'<(?:a|img|link|script)\b[^>]*? (?:href|src)="([^"]*)"')


def dead_links(site):
    """The links that lead nowhere once the site's hidden files are left out, as on GitHub Pages."""
    published = {
        file.resolve() for file in site.rglob("*") if "/." not in f"/{file.relative_to(site).as_posix()}"
    }

    @cache  # all pages of a folder have the same sidebar
    def is_dead(folder, link):
        address = urlsplit(html.unescape(link))
        target = (folder / unquote(address.path)).resolve()
        return address.path and not address.scheme and target not in published

    return [
        (page.name, link)
        for page in sorted(file for file in published if file.suffix == ".html")
        for link in LINK.findall(page.read_text("utf-8"))
        if is_dead(page.parent, link)
    ]


@pytest.fixture
def old_site(tmp_path, monkeypatch):
    """The output folder of the build, which holds one file of an earlier site."""
    folder = tmp_path / "site"
    folder.mkdir()
    (folder / "old.html").touch()
    monkeypatch.setattr(site, "INTO", folder)
    return folder


def test_a_complete_build_replaces_the_old_site(old_site):
    with output_folder.replacing(old_site) as new_site:
        (new_site / "new.html").touch()
    assert sorted(path.name for path in old_site.parent.rglob("*")) == ["new.html", "site"]


def test_a_finished_build_says_how_to_open_the_site(old_site, monkeypatch, capsys):
    monkeypatch.setattr(site, "_replace_site", lambda: None)
    assert site.main() == 0
    assert f"http.server -d {old_site.name} -b 127.0.0.1" in capsys.readouterr().out


def test_a_faulty_course_module_stops_the_build_with_one_line(monkeypatch):
    def refuse(name):
        raise ModuleError(f"{name} needs a file that is not published", "List that file")

    monkeypatch.setattr(site, "check_module", refuse)
    assert "published. List that file" in output_folder.try_build(site.check_assignments)


def test_a_failed_build_leaves_the_old_site(old_site, monkeypatch, capsys):
    def fail_halfway(into):
        (into / "new.html").touch()
        raise subprocess.CalledProcessError(1, ["npm", "ci"])

    monkeypatch.setattr(site, "check_node", lambda: None)
    monkeypatch.setattr(site, "check_assignments", lambda: None)
    monkeypatch.setattr(site, "build", fail_halfway)
    assert site.main() == 2
    assert capsys.readouterr().err.count("\n") == 1
    assert sorted(path.name for path in old_site.parent.rglob("*")) == ["old.html", "site"]


@pytest.mark.skipif(os.name != "posix", reason="the fake programs are shell scripts")
@pytest.mark.parametrize(
    ("programs", "cause"), [([], "node is not"), (["node"], "npm is not"), (["node", "npm"], "v16.20.2")]
)
def test_missing_or_old_tools_are_named(programs, cause, old_site, tmp_path, monkeypatch, capsys):
    for name in programs:
        (tmp_path / name).write_text("#!/bin/sh\necho v16.20.2\n", encoding="utf-8")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert site.main() == 2
    assert cause in capsys.readouterr().err
    assert (old_site / "old.html").exists()


def test_a_cached_folder_is_reused_until_an_input_changes(tmp_path):
    def is_reused(lock, variant):
        (tmp_path / "lock").write_text(lock, encoding="utf-8")
        with cached(tmp_path, [tmp_path / "lock"], variant) as is_current:
            return is_current

    builds = [("1", "a"), ("1", "a"), ("2", "a"), ("2", "b"), ("2", "b")]
    assert [is_reused(*build) for build in builds] == [False, True, False, False, True]


def test_a_cached_folder_is_not_reused_after_a_failed_build(tmp_path):
    with cached(tmp_path, []):
        pass
    with pytest.raises(KeyboardInterrupt), cached(tmp_path, []):
        raise KeyboardInterrupt
    with cached(tmp_path, []) as is_current:
        assert not is_current


def test_an_editors_lock_file_is_not_taken_for_code(tmp_path, monkeypatch):
    (tmp_path / "app").mkdir()
    (tmp_path / "requirements.lock").touch()
    monkeypatch.setattr(levels, "TOP", tmp_path)
    digest = levels._code_digest.__wrapped__
    before = digest()

    (tmp_path / "app" / ".#settings.py").symlink_to("nowhere")

    assert digest() == before


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_the_licences_include_that_of_workbox(built_site):
    assert "workbox-precaching (MIT)" in (built_site / "licences.txt").read_text(encoding="utf-8")


@pytest.mark.slow
def test_a_partly_filled_in_assignment_is_refused(tmp_path):
    copy_source_tree(
        tmp_path, ["app", "lab", "proof", "homework", "docs/examples", "docs/generate", "browser"]
    )
    assignment = tmp_path / "homework" / "quorum.py"
    text = assignment.read_text(encoding="utf-8")
    assignment.write_text(text.replace("raise NotImplementedError", "return answers[0]", 1), encoding="utf-8")
    command = [sys.executable, "-m", "browser.build.site"]
    build = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert build.returncode == 2
    assert f"{assignment} has an answer in it" in build.stderr
    assert not (tmp_path / "site").exists()


@pytest.mark.parametrize(
    ("path", "is_copy"),
    [
        ("homework/quorum_solved.py", True),
        ("homework/quorum.py.orig", True),
        ("docs/examples/commit/commit (1).py", True),
        ("homework/quorum.py", False),
        ("homework/__main__.py", False),
        ("homework/grading/quorum_cases.py", False),
        ("docs/examples/commit/commit_cases.py", False),
    ],
)
def test_copies_of_an_assignment_are_left_out(path, is_copy, monkeypatch):
    monkeypatch.setattr(type(ROOT), "is_file", lambda self: self == ROOT / path or os.path.isfile(self))  # noqa: PTH113
    assert python_packs.is_copy_of_assignment(ROOT / path) == is_copy


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_the_site_has_no_dead_link(built_site):
    assert dead_links(built_site) == []


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_a_command_in_the_docs_links_to_the_page_that_runs_it(built_site):
    page = (built_site / "docs/guides/exercises.html").read_text(encoding="utf-8")
    assert '<a href="../../break.html?exercise=no_write_back">' in page


# The two calls have this form in pyodide.asm.mjs of Pyodide 314.0.8.
GLUE = b"export default t=>Number.isSafeInteger(t)?_PyLong_FromDouble(t):_PyFloat_FromDouble(t)"


def test_pyodide_converts_a_number_without_a_tail_call():
    assert python_packs._adapted_glue(GLUE).endswith(b"?+_PyLong_FromDouble(t):+_PyFloat_FromDouble(t)")


def test_a_pyodide_that_converts_numbers_in_another_form_stops_the_build():
    with pytest.raises(output_folder.BuildError, match="unknown form"):
        python_packs._adapted_glue(GLUE.replace(b"(t)", b"(e)"))
