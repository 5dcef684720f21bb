"""These tests check that the right file of each student is found in the archives that platforms make."""

from pathlib import Path

import pytest

from homework.grading.find_solution import find_solutions
from homework.instructor import PlanError, archive, starter_files
from homework.instructor.gradebook_columns import Choices
from homework.instructor.grading_plan import describe, make_plan
from homework.instructor.platform_file_names import Platform
from tests.commands import ROOT
from tests.homework import quorum_answers
from tests.homework.instructor.classes import ONE, TWO, solution, word_in, zipped

FIRST, SECOND = "attempt_2026-12-01-10-00-00", "attempt_2026-12-02-10-00-00"
STARTER, WORK = (ROOT / "homework" / "quorum.py").read_text("utf-8"), quorum_answers.RIGHT
DRAFT = "def adopts(held, offered):\n    return True\n"


@pytest.fixture
def plan_of(tmp_path):
    def plan(files, platform=None):
        (tmp_path / "class.zip").write_bytes(zipped(files))
        return make_plan(tmp_path / "class.zip", "quorum", None, Choices(), tmp_path, platform)

    return plan


def solutions(plan):
    return {task.student: word_in(task.files["quorum.py"]) if task.files else None for task in plan.tasks}


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({ONE + "quorum.py": "a", ONE.replace("file", "onlinetext") + "a.html": ""}, {"Student Øne 11": "a"}),
        ({"Student One_11_assignsubmission_file_quorum.py": "a"}, {"Student One 11": "a"}),
        ({"one_LATE_11_91_quorum-1.py": "b", "one_11_90_quorum.py": "a"}, {"one 11 LATE": "b"}),
        ({"one_11_90_work.zip": zipped({"quorum.py": "a"})}, {"one 11": "a"}),
        ({"LATE_anon_x7Yz1_90_quorum.py": "a"}, {"anon_x7Yz1 LATE": "a"}),
        ({f"hw_3_a_x_{FIRST}_quorum.py": "a", f"hw_3_b_x_{FIRST}_quorum.py": "b"}, {"a_x": "a", "b_x": "b"}),
        ({f"Lab_s1_{SECOND}_quorum (1).py": "b", f"Lab_s1_{FIRST}_quorum.py": "a"}, {"s1": "b"}),
        ({f"Lab_s1_{SECOND}_notes.pdf": "", f"Lab_s1_{FIRST}_quorum.py": "a"}, {"s1": "a"}),
        ({"export/submission_3/quorum.py": "a"}, {"submission_3": "a"}),
        ({"term/week/a/quorum.py": "a", "term/week/b/x/quorum.py": "b"}, {"a": "a", "b": "b"}),
        ({"student_a/project/quorum.py": "a"}, {"student_a": "a"}),
        ({"a/homework/quorum.py": "a", "a/demo_hard_quorum.py": ""}, {"a": "a"}),
        ({"a/app/consistency/quorum.py": "reference"}, {"a": None}),
        ({"a.zip": zipped({"x\\homework\\quorum.py": "a", "x\\demo_hard_quorum.py": ""})}, {"a": "a"}),
        ({"a/quorum.py": "a", "a/quorum.py.zip": zipped({"quorum.py": "b"})}, {"a": "a"}),
        (
            {"a_2026_12_01/quorum.py": "a", "b_2026_12_01/x/quorum.py": "b"},
            {"a_2026_12_01": "a", "b_2026_12_01": "b"},
        ),
        ({"al_quorum.py": "a", "al_pair_quorum.py": "b"}, {"al": "a", "al_pair": "b"}),
        ({". One_11_assignsubmission_file/quorum.py": "a"}, {". One 11": "a"}),
        ({"one_11_90_work/quorum.py": "a", "two_12_91_quorum.py": "b"}, {"one 11": "a", "two 12": "b"}),
        ({"a_11_Quorum (1).py": "a", "__MACOSX/a/quorum.py": "", "b/": ""}, {"a 11": "a", "b": None}),
    ],
)
def test_each_student_gets_the_right_solution(plan_of, files, expected):
    assert solutions(plan_of(files)) == expected


@pytest.mark.parametrize(
    "files",
    [
        {"work.zip": b"not a zip file"},
        {"work.zip": zipped({"quorum.py": "content"}).replace(b"content", b"damaged")},
        {"work.rar": b""},
        {"quorum (1).py": "a", "quorum (2).py": "b"},
    ],
)
def test_a_broken_submission_affects_only_its_own_row(plan_of, files):
    plan = plan_of({ONE + name: content for name, content in files.items()} | {TWO + "quorum.py": "b"})
    assert solutions(plan) == {"Student Øne 11": None, "Student Two 12": "b"}
    assert [task.student for task in plan.tasks if task.needs_review] == ["Student Øne 11"]


def test_one_canvas_id_with_two_names_stops_the_plan(plan_of):
    with pytest.raises(PlanError, match=r"alice_10_1.*bob_10_1.*--platform other"):
        plan_of({"alice_10_1_quorum.py": "a", "bob_10_1_quorum.py": "b"})


def test_the_chosen_platform_overrides_the_names(plan_of):
    plan = plan_of({"alice_10_1_quorum.py": "a", "bob_10_1_quorum.py": "b"}, Platform.OTHER)
    assert solutions(plan) == {"alice_10 1": "a", "bob_10 1": "b"}


@pytest.mark.parametrize("platform", [None, Platform.BLACKBOARD])
def test_an_unclear_or_wrong_platform_stops_the_plan(plan_of, platform):
    with pytest.raises(PlanError, match="--platform"):
        plan_of({ONE + "quorum.py": "a", "two_12_91_quorum.py": "b"}, platform)


def test_the_plan_names_the_platform_and_every_entry(plan_of, expected):
    names = [
        "one_11_90_quorum.py",
        "one_11_91_notes.pdf",
        "by_mail/quorum.py",
        "index.html",
        ".hidden/quorum.py",
    ]
    files = {f"week/{name}": "work" for name in names} | {"readme.txt": "", "__MACOSX/week/._a": ""}
    files |= {"week/two_12_92_quorum.py": STARTER, "week/two_12_93_mine.py": WORK}
    expected("collect/plan.txt", "\n".join(describe(plan_of(files))))


@pytest.mark.parametrize(
    "files",
    [
        {"a/homework/quorum.py": STARTER, "a/quorum_solution.py": WORK},
        {"a/quorum.py": "\ufeff" + STARTER.replace("\n", "\r\n"), "a/quorum (1).py": WORK},
        {"a/quorum.py": STARTER.replace('"""', '"""Other words. ', 1), "a/old/answer.py": WORK},
        {"a/quorum (1).py": STARTER, "a/quorum (2).py": WORK},
        {f"Lab_a_{SECOND}_quorum.py": STARTER, f"Lab_a_{FIRST}_quorum.py": WORK},
        {"a_LATE_11_91_quorum.py": STARTER, "a_11_90_quorum.py": WORK},
    ],
)
def test_the_students_work_is_preferred_to_the_starter_file(plan_of, files):
    (task,) = plan_of(files).tasks
    assert task.files["quorum.py"].read_text("utf-8") == WORK
    assert "starter file" in task.remarks[0]


@pytest.mark.parametrize("other", ["demo_hard_quorum.py", "app/consistency/quorum.py"])
def test_a_file_of_the_project_is_not_taken_for_the_students_work(plan_of, other):
    files = {"a/homework/quorum.py": STARTER, f"a/{other}": (ROOT / other).read_bytes(), "b/quorum.py": ""}
    assert plan_of(files).tasks[0].description == "homework/quorum.py"


@pytest.mark.parametrize("other", ["demo_hard_quorum.py", "tests/homework/quorum_answers.py"])
def test_a_renamed_solution_is_preferred_to_a_project_file_with_the_assignments_name(plan_of, other):
    names = other, "homework/quorum_final.py"
    (task,) = plan_of({ONE + name: WORK for name in names}).tasks
    assert task.description == "homework/quorum_final.py"


def test_the_protocol_of_an_unlisted_module_is_no_solution(monkeypatch):
    monkeypatch.setattr(starter_files, "listed", list)
    assert "two_phase_commit.py" in starter_files._project_paths.__wrapped__()


def test_a_starter_file_that_imports_the_solution_is_graded(plan_of):
    (task,) = plan_of({"a/quorum.py": f"{STARTER}\nfrom mine import *", "a/mine.py": WORK}).tasks
    assert task.description == "quorum.py"


def test_a_starter_file_beside_an_unreadable_archive_gets_no_grade(plan_of):
    (task,) = plan_of({ONE + "quorum.py": STARTER, ONE + "work.rar": ""}).tasks
    assert task.needs_review


@pytest.mark.parametrize("name", ["solution.py", "hw3/main.py", "4711.py.txt"])
def test_a_solution_is_found_under_any_name(plan_of, name):
    (task,) = plan_of({ONE + name: WORK, ONE + "try_it.py": "print(1)"}).tasks
    assert task.description == name


def test_a_fake_of_a_given_class_is_no_solution(tmp_path):
    (tmp_path / "class.zip").write_bytes(zipped({ONE + "fakes.py": "class Znode:\n    version = 1\n"}))
    (task,) = make_plan(tmp_path / "class.zip", None, None, Choices(), tmp_path).tasks
    assert task.problem.startswith("no solution")


@pytest.mark.parametrize("first", [DRAFT, "def adopts(held, offered:\n"])
@pytest.mark.parametrize(
    "name", ["quorum_final.py", "quorum (1).py", "resubmission/quorum.py", "final.py", "v2.zip"]
)
def test_two_versions_of_a_solution_get_no_grade(plan_of, first, name):
    second = zipped({"quorum.py": WORK}) if name.endswith(".zip") else WORK
    (task,) = plan_of({ONE + "quorum.py": first, ONE + name: second}).tasks
    assert task.needs_review
    assert name in task.problem


@pytest.mark.parametrize(
    "files",
    [
        {"quorum.py": WORK, "quorum (1).py": f"# A comment\n{WORK}"},
        {"quorum.py": WORK, "quorum_old.py": DRAFT, "Backup/quorum.py": DRAFT, "test_quorum.py": DRAFT},
        {"quorum.py": f"{DRAFT}def newest(answers):\n    return answers[0]\n", "quorum_1.py": DRAFT},
        {"quorum.py": "import mine\ndef adopts(*both):\n    return mine.adopts(*both)\n", "mine.py": WORK},
    ],
)
def test_a_copy_a_backup_or_a_module_is_no_second_version(plan_of, files):
    (task,) = plan_of({ONE + name: content for name, content in files.items()}).tasks
    assert task.description == "quorum.py"


@pytest.mark.parametrize("starter", [{}, {ONE + "quorum.py": STARTER}])
@pytest.mark.parametrize("name", ["Untitled.ipynb", "Quorum.txt"])
def test_code_in_another_format_gets_no_grade(plan_of, starter, name):
    (task,) = plan_of({ONE + name: WORK} | starter).tasks
    assert task.needs_review


def test_a_lone_text_file_of_any_name_gets_no_grade(plan_of):
    (task,) = plan_of({ONE + "solution.txt": WORK}).tasks
    assert task.needs_review


def test_all_inner_archives_share_one_budget(plan_of, monkeypatch):
    monkeypatch.setattr(archive, "MAX_CLASS_BYTES", 3000)
    inner = zipped({"quorum.py": "x" * 1000})
    assert solutions(plan_of({"a.zip": inner}))
    with pytest.raises(PlanError):
        plan_of({"a.zip": inner, "b.zip": inner})


def test_an_oversized_inner_archive_affects_only_its_own_row(plan_of, monkeypatch):
    monkeypatch.setattr(archive, "MAX_STUDENT_FILES", 1)
    plan = plan_of({"a.zip": zipped({"quorum.py": "a", "more.py": ""}), "b/quorum.py": "b"})
    assert solutions(plan) == {"a": None, "b": "b"}


def test_a_solution_keeps_the_modules_that_it_can_import(plan_of):
    names = "work/quorum.py", "work/merging-1.py", "work/helpers/__init__.py", "work/notes.txt", "other.py"
    (task,) = plan_of({f"{ONE}{name}": "" for name in names} | {ONE + names[0]: WORK}).tasks
    assert sorted(task.files) == ["helpers/__init__.py", "merging.py", "quorum.py"]


@pytest.mark.parametrize("last", ["abcdef012345", "123456789012"])
def test_a_module_loses_the_uuid_of_its_ninth_upload_to_canvas(plan_of, last):
    """Attachment.make_unique_filename, in instructure/canvas-lms, counts only up to 7."""
    ending = f"-0a1b2c3d-1111-4222-8333-{last}.py"
    (task,) = plan_of({f"one_11_90_quorum{ending}": WORK, f"one_11_91_helpers{ending}": ""}).tasks
    assert sorted(task.files) == ["helpers.py", "quorum.py"]


def test_a_solution_outside_the_students_folders_is_reported(plan_of):
    files = {"quorum.py": "", "Bob.pdf": "", "index.html": "", "a/quorum.py": ""}
    assert plan_of(files).loose_files == ["quorum.py", "Bob.pdf"]


@pytest.mark.parametrize("path", ["x/" * 60 + "quorum.py", ".hidden/quorum.py"], ids=["deep", "hidden"])
def test_a_student_whose_only_file_is_not_read_gets_no_grade(plan_of, path):
    plan = plan_of({f"a/{path}": "a", "b/quorum.py": "b"})
    assert [task.student for task in plan.tasks if task.needs_review] == ["a"]


def test_a_module_that_a_browser_and_canvas_have_renamed_is_found(plan_of):
    (task,) = plan_of(
        {"one_11_90_quorum.py": f"import helper\n{WORK}", "one_11_91_helper (1)-1.py": ""}
    ).tasks
    assert sorted(task.files) == ["helper.py", "quorum.py"]


def test_two_versions_of_an_imported_module_get_no_grade(plan_of):
    files = {"quorum.py": f"import helper\n{WORK}", "helper.py": "x = 1", "helper (1).py": "x = 2"}
    (task,) = plan_of({ONE + name: text for name, text in files.items()}).tasks
    assert task.needs_review


def test_an_oversized_solution_is_not_unpacked(plan_of, monkeypatch, tmp_path):
    monkeypatch.setattr(archive, "MAX_SOLUTION_MIB", 0)
    (task,) = plan_of({ONE + "quorum.py": WORK}).tasks
    assert task.needs_review
    assert [file.name for file in tmp_path.iterdir()] == ["class.zip"]


def test_a_link_to_another_students_solution_is_not_followed(tmp_path):
    for student in "ab":
        (tmp_path / student).mkdir()
    (tmp_path / "a" / "quorum.py").write_text(solution("a"))
    (tmp_path / "b" / "quorum.py").symlink_to(tmp_path / "a" / "quorum.py")
    assert solutions(make_plan(tmp_path, "quorum", None, Choices(), tmp_path)) == {"a": "a", "b": None}


@pytest.mark.parametrize(
    ("files", "answers"),
    [
        ("quorum.py pair.py", {"pair": ["pair.py"], "quorum": ["quorum.py"]}),
        ("Quorum.py", {"quorum": ["Quorum.py"]}),
        ("quorum\u00a0(1).py", {"quorum": ["quorum\u00a0(1).py"]}),
        ("quorum.py.txt", {"quorum": ["quorum.py.txt"]}),
        ("4711_student_quorum-2.py", {"quorum": ["4711_student_quorum-2.py"]}),
        ("quorum.py quorum(1).py", {"quorum": ["quorum.py"]}),
        ("quorum(1).py quorum(2).py", {"quorum": ["quorum(1).py", "quorum(2).py"]}),
        ("demo_hard_quorum.py homework/quorum.py app/x/quorum.py", {"quorum": ["homework/quorum.py"]}),
        ("quorums.py quorum.pyc quorum.docx", {}),
    ],
)
def test_a_solution_is_recognised_under_the_name_of_a_copy(files, answers):
    found = find_solutions(map(Path, files.split(" ")))
    assert {name: [file.as_posix() for file in paths] for name, paths in found.items()} == answers


def test_a_helper_with_a_common_name_is_no_solution_of_another_assignment(tmp_path):
    files = {ONE + "quorum.py": WORK, ONE + "merging.py": "def merge(one, other): return one | other"}
    (tmp_path / "class.zip").write_bytes(zipped(files))
    plan = make_plan(tmp_path / "class.zip", None, None, Choices(), tmp_path)
    assert [task.assignment for task in plan.tasks] == ["quorum"]
