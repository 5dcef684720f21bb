"""These tests check that a handout, the site and an autograder contain only the project's own files."""

import re
import shutil
import zipfile
from pathlib import Path

import pytest

from lab import project_files
from lab.project_files import LIST, list_text, listed
from tests.commands import ROOT, python

# <!-- created: syllabus.md -->
PRIVATE = "Only-the-instructor-may-read-this"
# A module with every kind of part. Its demo needs the last three files.
MODULE = {
    "demo_bank.py": "import accounts\n",
    "bank_lost.patch": "",
    "questions.toml": "",
    "accounts.py": "from tables import rates\nOPENING = 'opening.json'\n",
    "tables/rates.py": "",
    "opening.json": "{}",
}
ADDITIONS = {
    **{f"docs/examples/bank/{name}": text for name, text in MODULE.items()},
    "demo_mine.py": "from app.consistency import mine\n",
    "app/consistency/mine.py": "",
    "app/jobs/letters.py": "from app.jobs.job import Job\n",
    "app/tuning.py": "",
    "lab/tab/mine.html": "",
    "docs/syllabus.md": "# Syllabus\n",
    "docs/rooms/a.csv": "",
}
LISTED = ["docs/rooms/*.csv", "docs/examples/bank/demo_bank.py", "demo_mine.py"]


def regenerated(top):
    """Return the list without the deleted files. Only a person adds a path, because a file may be private."""
    return list_text({name for name in listed() if "*" in name or (top / name).is_file()})


def test_the_list_is_sorted_and_has_no_deleted_file(expected):
    expected(f"../../{LIST}", regenerated(ROOT))


def test_regenerating_the_list_only_removes_deleted_files(tmp_path, monkeypatch):
    present = dict.fromkeys(["app/kept.py", "app/new.py", "docs/exam_answers.md", "marks.txt"], "")
    write(tmp_path, present | {LIST: list_text(["app/deleted.py", "app/kept.py", "rooms/*.csv"])})
    monkeypatch.setattr(project_files, "TOP", tmp_path)
    assert regenerated(tmp_path) == list_text(["app/kept.py", "rooms/*.csv"])


@pytest.mark.parametrize("edited", ["demo_hard_quorum.py", "docs/examples/commit/two_phase_commit.py"])
def test_an_edited_script_or_example_brings_its_new_helper_and_data(edited, tmp_path, monkeypatch):
    helper, data, private = (
        Path(edited).with_name(name).as_posix() for name in ("names.py", "a.json", "b.json")
    )
    code = {edited: "import names\nDATA = HERE / 'a.json'\n", helper: "", data: "", private: ""}
    write(tmp_path, code | {LIST: list_text([edited])})
    monkeypatch.setattr(project_files, "TOP", tmp_path)
    monkeypatch.setattr(project_files, "EXAMPLES", tmp_path / "docs" / "examples")
    assert set(project_files.project_files()) == {edited, helper, data}


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")


@pytest.fixture(scope="module")
def clone(tmp_path_factory):
    """A copy of the project without git, with additions, and with private files where they are allowed."""
    top = tmp_path_factory.mktemp("clone")
    files = project_files.project_files()
    for name, file in files.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, top / name)
    write(top, ADDITIONS | {LIST: list_text([*files, *LISTED])})
    write(top, dict.fromkeys(["demo_hard_solution.py", "docs/examples/exam/demo_exam.py"], f"# {PRIVATE}\n"))
    for name, line in {"app/errors.py": "import app.tuning", "docs/index.md": "[Term](syllabus.md)"}.items():
        write(top, {name: f"{(top / name).read_text('utf-8')}\n{line}\n"})
    names = ["grades.csv", "my_solution.py", "quorum.py.bak", "exam.md", "a.png", "submissions/a/quorum.py"]
    for folder in (top, top / "docs" / "examples", top / "docs" / "examples" / "bank"):
        write(folder, dict.fromkeys(names, f"# {PRIVATE}\n"))
    write(top, {"homework/my_solution.py": f"# {PRIVATE}\n"})
    for folder in {(top / name).parent for name in files}:
        write(folder, dict.fromkeys([".exam.md", "quorum.py.bak"], f"# {PRIVATE}\n"))
    return top


def leaks(folder):
    return [file for file in folder.rglob("*") if file.is_file() and PRIVATE.encode() in file.read_bytes()]


def run_in(folder, *arguments):
    process = python(*arguments, cwd=folder)
    assert process.returncode == 0, process.stderr
    return process


@pytest.fixture(scope="module")
def handout(clone, tmp_path_factory):
    """The folder of the clone's handout, and what the command printed about its files."""
    folder = tmp_path_factory.mktemp("handout")
    return folder, run_in(clone, "-m", "homework", "handout", folder, "--only", "quorum").stderr


@pytest.mark.slow
def test_a_handout_has_no_private_file(handout):
    assert leaks(handout[0]) == []


@pytest.mark.slow
def test_a_handout_has_the_instructors_additions(handout):
    assert [name for name in ADDITIONS if not (handout[0] / name).exists()] == [
        "docs/examples/bank/bank_lost.patch"  # a patch shows the protocol's code
    ]


@pytest.mark.slow
def test_the_additions_that_are_named_are_those_in_the_handout(handout):
    named = set(re.findall(r"^included.*: (.*)", handout[1], re.M))
    unlisted = ADDITIONS.keys() - {"docs/rooms/a.csv", *LISTED}
    assert named == {name for name in unlisted if (handout[0] / name).exists()}


@pytest.mark.slow
def test_the_files_that_are_left_out_are_named(handout):
    named = re.findall(r"^left out.*: (.*)", handout[1], re.M)
    assert {"grades.csv", "homework/my_solution.py", "docs/examples/submissions/", "docs/.exam.md"} <= set(
        named
    )
    assert not set(named) & set(ADDITIONS)


@pytest.mark.slow
def test_an_autograder_has_no_private_file(clone, tmp_path):
    run_in(clone, "-m", "homework", "autograder", "gradescope", "quorum", tmp_path / "quorum.zip")
    with zipfile.ZipFile(tmp_path / "quorum.zip") as archive:
        assert "docs/examples/bank/opening.json" in archive.namelist()
        assert [name for name in archive.namelist() if PRIVATE.encode() in archive.read(name)] == []


def copy_for_the_browser(project, into):
    program = (
        "import sys, pathlib, browser.build.python_packs as p; p._copy_project(pathlib.Path(sys.argv[1]))"
    )
    run_in(project, "-c", program, into)


@pytest.mark.slow
def test_the_python_files_of_the_site_include_no_private_file(clone, tmp_path):
    copy_for_the_browser(clone, tmp_path)
    assert (tmp_path / "app" / "consistency" / "mine.py").exists()
    assert leaks(tmp_path) == []


@pytest.mark.slow
def test_the_site_offers_only_the_listed_modules(clone):
    offered = run_in(clone, "-c", "from browser.build import published; print(*published.scripts())").stdout
    assert {"bank", "exam", "hard_solution"} & set(offered.split()) == {"bank"}


@pytest.mark.slow
def test_the_docs_of_the_site_include_no_private_file(clone, tmp_path, tmp_path_factory):
    """Only one page is rendered, to save time. It links to folders, whose files get pages too."""
    pytest.importorskip("sphinx")
    clone = shutil.copytree(clone, tmp_path_factory.mktemp("docs") / "clone")
    write(clone, dict.fromkeys(["docs/exam.md", "app/jobs/my_solution.py"], f"# {PRIVATE}\n"))
    write(clone, {"docs/index.md": "# Docs\n\n[a](../homework) [b](../app/jobs) [c](syllabus.md)\n"})
    program = (
        "import sys, pathlib; from docs.generate import pages; found = pages.sources(); print(*found); "
        "pages.sources = lambda: [pathlib.Path('docs/index.md')]; pages.MERMAID = pathlib.Path('none'); "
        "pages.build(pathlib.Path(sys.argv[1]))"
    )
    rendered = [Path(page).name for page in run_in(clone, "-c", program, tmp_path).stdout.split()]
    assert ("syllabus.md" in rendered, "exam.md" in rendered) == (True, False)
    assert (tmp_path / "code" / "homework" / "quorum.py.html").exists()
    assert leaks(tmp_path) == []


def test_a_module_in_the_current_directory_brings_only_its_own_files(tmp_path, monkeypatch):
    assignment = dict.fromkeys(["bank.py", "bank_cases.py"], "")
    write(tmp_path, MODULE | assignment | {"bank_solution.py": "", "grades.csv": ""})
    monkeypatch.chdir(tmp_path)
    assert set(project_files.files_of_current_module(["bank"])) == {*MODULE, *assignment}
