"""These tests check that a source file which is missing from the list of published files is noticed."""

import pytest

from app.errors import BadSettingError
from browser.build import published
from homework.grading import isolated_run
from homework.instructor import gradescope
from lab import course_modules, forgotten_files, project_files
from lab.project_files import LIST, list_text

PAGE = {"app/web/pages.py": "lazy from app import (\n    tuning,\n)", "demo_cache.py": ""}
FORGOTTEN = [
    *("app/web/static/logs.js", "app/web/static/old/pages.py", "app/jobs/stop_words.txt"),
    *("homework/grading/limits.csv", "homework/grading/quorum_in_place.py", "homework/quorum.py"),
    *("homework/limits.json", "homework/data/limits.json", "homework/cases/week1.py", "homework/data/a.log"),
    *("docs/exercises/ack_first.patch", "lab/scenarios/protocols/quorum_moves.py"),
]
PRIVATE = [
    *(
        "grades.csv",
        "homework/exam.py",
        "homework/debug.log",
        "submissions/a/quorum.py",
        "docs/examples/exam/demo_exam.py",
    ),
    *("app/.notes.py", "app/.idea/a.xml", "app/a.py.orig", "docs/~$exam.docx", "app/#pages.py#"),
    *("homework/a.toml.save", "homework/a.py.swp", "homework/Icon\r", "homework/a.py:Zone.Identifier"),
    *("docs/Thumbs.db", "k8s/outside_the_output.yaml"),
]
FOLDERS = ["app", "docs", "homework", "lab"]


@pytest.fixture
def add(tmp_path, monkeypatch):
    """Make a project that lists the files of PAGE, and return a function that adds unlisted files to it."""

    def write(files):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text, encoding="utf-8")

    write(PAGE | {LIST: list_text([*PAGE, LIST])})
    monkeypatch.setattr(project_files, "TOP", tmp_path)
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


@pytest.mark.parametrize("name", FORGOTTEN)
def test_an_output_that_would_miss_a_file_is_refused(add, name):
    add(name)

    with pytest.raises(BadSettingError, match=f"lack {name}"):
        forgotten_files.require_complete("the handout", FOLDERS, ["quorum"])


@pytest.mark.parametrize("name", PRIVATE)
def test_a_file_that_is_no_source_of_the_output_stays_out_without_a_refusal(add, name):
    add(name)

    forgotten_files.require_complete("the handout", FOLDERS, ["quorum"])

    assert name not in project_files.project_files()


@pytest.mark.parametrize("name", ["app/tuning.py", "app/jobs/letters.py", "lab/tab/mine.html", "app/exam.py"])
def test_a_documented_addition_is_published_without_a_refusal(add, tmp_path, name):
    add(name)
    (tmp_path / name).write_text("lazy from app.jobs.job import Job", encoding="utf-8")
    (tmp_path / "demo_exam.py").write_text("import app.exam", encoding="utf-8")

    forgotten_files.require_complete("the handout", FOLDERS, ["exam"])

    assert name in project_files.project_files(modules=["exam"])


def test_the_refusal_of_a_full_folder_is_short(add):
    add(*(f"app/old/{number}.py" for number in range(100, 200)))

    with pytest.raises(BadSettingError, match=r"104\.py and 95 more"):
        forgotten_files.require_complete("the handout", FOLDERS)


@pytest.mark.parametrize(("modules", "is_published"), [([], False), (["exam"], True)])
def test_questions_beside_a_listed_demo_are_published_only_with_their_module(add, modules, is_published):
    add("demo_exam.py", "questions.toml")

    assert ("questions.toml" in project_files.project_files(modules=modules)) == is_published


def test_the_site_has_no_questions_that_lie_beside_a_private_demo(add, tmp_path, monkeypatch):
    add("demo_exam.py", "questions.toml")
    demos = {name: tmp_path / f"demo_{name}.py" for name in ("cache", "exam")}
    monkeypatch.setattr(course_modules, "scripts", lambda: demos)

    assert (list(published.scripts()), published.lessons()) == (["cache"], {})


def test_an_autograder_without_its_adapter_is_refused(add, tmp_path):
    add("homework/grading/quorum_in_place.py")

    with pytest.raises(BadSettingError, match=r"lack homework/grading/quorum_in_place\.py"):
        gradescope.write("quorum", tmp_path / "quorum.zip", "")


def test_the_site_leaves_out_a_draft_of_a_built_in_assignment(monkeypatch):
    monkeypatch.setattr(isolated_run, "ASSIGNMENTS", ("quorum", "exam"))

    assert published.assignments() == ["quorum"]


def test_a_copy_of_a_job_is_not_published(add, tmp_path):
    add("app/jobs/wordcount copy.py")
    (tmp_path / "app/jobs/wordcount copy.py").write_text("from app.jobs.job import Job", encoding="utf-8")

    assert "app/jobs/wordcount copy.py" not in project_files.project_files()


def test_a_private_modules_patch_is_no_part_of_a_module_with_a_shorter_name(add):
    add("cache_bug.patch", "demo_cache_exam.py", "cache_exam_bug.patch")

    assert [name for name in project_files.project_files() if name.endswith(".patch")] == ["cache_bug.patch"]


def test_a_hidden_file_is_no_page_of_the_site(add):
    add("browser/static/._index.html")

    assert "browser/static/._index.html" not in project_files.project_files()


@pytest.mark.parametrize(
    "path", ['HERE / "data" / "a.txt"', 'os.path.join(HERE, "data", "a.txt")', 'Path("data", "a.txt")']
)
def test_a_module_can_write_the_path_of_its_data_in_parts(add, tmp_path, path):
    add("data/a.txt", "data/grades.txt")
    (tmp_path / "demo_exam.py").write_text(f"open({path})", encoding="utf-8")

    assert project_files.module_files(tmp_path, ["exam"]) == {
        tmp_path / "demo_exam.py",
        tmp_path / "data/a.txt",
    }


def test_the_site_refuses_a_backup_that_would_hide_a_published_module(add, tmp_path, monkeypatch):
    demos = ["docs/examples/bank/demo_bank.py", "docs/examples/bank_old/demo_bank.py"]
    add(*demos)
    (tmp_path / LIST).write_text(list_text(demos[:1]), encoding="utf-8")
    monkeypatch.setattr(course_modules, "TOP", tmp_path)
    monkeypatch.setattr(course_modules, "EXAMPLES", tmp_path / "docs" / "examples")

    with pytest.raises(BadSettingError, match="bank_old both have"):
        published.scripts()
