"""These tests grade generated classes: each student gets their own file's score, or the command stops.

The names of the files follow mod/assign/classes/downloader.php of Moodle (commit 2a6fd313) and
lib/content_zipper.rb of Canvas (commit 05e9653c).
"""

import csv
import io
import random
import re
import unicodedata
import zipfile
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from homework.instructor import collect
from tests.homework.instructor.classes import use_fake_grader, zipped
from tests.slow_cases import slow_if

FIRST_NAMES = [
    "Ann",
    "Anna",
    "Al",
    "Zoë",
    "Иван",
    "Δήμητρα",
    "明",
    "محمد",
    "कमल",
    "Thị Minh",
    "Jean-Luc",
    "Late",
]
LAST_NAMES = [
    "Lee",
    "O'Neil",
    "Pair",
    "Петров",
    "王",
    "علي",
    "कमला",
    "Nguyễn",
    "van der Berg",
    "Tasks",
    "2nd",
]
FILE_NAMES = [
    "quorum.py",
    "Quorum.py",
    "quorum (1).py",
    "quorum-2.py",
    "10_1_quorum.py",
    "quorum_2026_12_01.py",
]
LAYOUTS = [
    "moodle",
    "flat_moodle",
    "canvas",
    "blackboard",
    "gradescope",
    "folders",
    "files",
    "dated_folders",
    "dated_files",
]
SEEDS = range(5)


def is_rare(layout):
    return layout not in ("moodle", "canvas")


@dataclass(frozen=True)
class Student:
    first: str
    last: str
    number: int
    score: int

    @property
    def name(self):
        return f"{self.first} {self.last}"

    @property
    def login(self):
        return f"s_{self.score}_x"

    @property
    def upload(self):
        return 900 + self.score


def students_of(chance):
    size = chance.randint(2, 7)
    names = zip(chance.sample(FIRST_NAMES, size), chance.choices(LAST_NAMES, k=size), strict=True)
    numbers = chance.sample([1, 2, 3, 10, 12, 2026, 4711, 123456789], size)
    scores = chance.sample(range(1, 100), size)
    return [Student(*name, *rest) for name, *rest in zip(names, numbers, scores, strict=True)]


def path_of(layout, student, chance):
    file, name, number = chance.choice(FILE_NAMES), student.name, student.number
    on_canvas = re.sub(r"[\s,'-]", "", f"{student.last}{student.first}").lower() + chance.choice(
        ["", "_LATE"]
    )
    spelled, subfolder = name.replace(" ", chance.choice(" _")), chance.choice(["", "homework/"])
    return {
        "moodle": f"{name.replace(chr(39), '')}_{number}_assignsubmission_file/{file}",
        "flat_moodle": f"{name}_{number}_assignsubmission_file_{file}",
        "canvas": f"{on_canvas}_{number}_{student.upload}_{file}",
        "blackboard": f"Week_10_1_{student.login}_attempt_2026-12-01-10-00-00_{file}",
        "gradescope": f"submission_{student.upload}/{file}",
        "folders": f"{spelled}_{number}/{subfolder}{file}",
        "files": f"{name}_{number}_quorum.py",
        "dated_folders": f"{name}_2026_12_01/{subfolder}{file}",
        "dated_files": f"{name}_2026_12_01_{file}",
    }[layout]


def archive_of(layout, students, chance):
    files = {path_of(layout, student, chance): str(student.score) for student in students}
    if layout == "gradescope":
        files["submission_metadata.yml"] = "".join(
            f"submission_{student.upload}:\n  :submitters:\n"
            f"  - :name: {student.name}\n    :sid: '{student.number}'\n"
            for student in students
        )
    files["index.html"] = ""
    wrapper, form = chance.choice(["", "week_10_1_all/"]), chance.choice(["NFC", "NFD"])
    return {unicodedata.normalize(form, wrapper + path): text for path, text in files.items()}


def sheet_of(layout, students):
    if "moodle" in layout:
        rows = [[f"Participant {student.number}", student.name, "", "100.00"] for student in students]
        return [["Identifier", "Full name", "Grade", "Maximum Grade"], *rows]
    if layout == "canvas":
        rows = [[f"{student.last}, {student.first}", student.number, ""] for student in students]
        return [["Student", "ID", "Quorum (7)"], ["Points Possible", "", "100.00"], *rows]
    rows = [[student.number, student.name, "", student.login] for student in students]
    return [["Number", "Name", "Grade", "Login"], *rows]


@pytest.fixture(autouse=True)
def fake_grader(tmp_path, monkeypatch):
    use_fake_grader(monkeypatch, tmp_path)


def run(files, *options):
    Path("class.zip").write_bytes(zipped(files))
    return collect.main(["class.zip", "--only", "quorum", "--csv", "table.csv", *options])


def read(file):
    return list(csv.reader(io.StringIO(Path(file).read_text("utf-8-sig"))))


def grades(layout, files, students):
    with Path("sheet.csv").open("w", encoding="utf-8", newline="") as sheet:
        csv.writer(sheet).writerows(sheet_of(layout, students))
    authors = ["--match-column", "Number"] if layout in ("folders", "files", "gradescope") else []
    run(files, "--sheet", "sheet.csv", "--points", "100", *authors)
    return [row[2] for row in read("sheet-graded.csv")[-len(students) :]]


@pytest.mark.parametrize(
    "layout", slow_if(is_rare, [layout for layout in LAYOUTS if not layout.startswith("dated")])
)
def test_each_row_gets_the_score_of_that_students_file(layout):
    for seed in SEEDS:
        chance = random.Random(f"{layout} {seed}")
        students = students_of(chance)
        absent = Student("Nobody", "Here", 77, 0)
        files = archive_of(layout, students, chance)
        wanted = [*(str(student.score) for student in students), ""]
        assert grades(layout, files, [*students, absent]) == wanted, files


@pytest.mark.parametrize("layout", slow_if(is_rare, LAYOUTS))
def test_no_students_are_merged_and_the_plan_names_every_entry(layout, capsys):
    for seed in SEEDS:
        chance = random.Random(f"{layout} {seed}")
        students = students_of(chance)
        files = archive_of(layout, students, chance)
        if layout == "dated_files":  # these look like Canvas names that all have the ID 2026
            with pytest.raises(SystemExit, match="2"):
                run(files)
            assert "same Canvas ID 2026" in capsys.readouterr().err
        run(files, *["--platform", "other"] * (layout == "dated_files"))
        assert sorted(int(row[2]) for row in read("table.csv")[1:]) == sorted(s.score for s in students), (
            files
        )
        plan = capsys.readouterr().err
        entries = [path.removeprefix("week_10_1_all/").partition("/")[0] for path in files]
        assert [entry for entry in entries if entry not in plan] == []


@pytest.mark.parametrize("layout", slow_if(is_rare, ["moodle", "flat_moodle", "canvas", "folders", "files"]))
def test_exchanged_ids_stop_the_command(layout, capsys):
    for seed in SEEDS:
        chance = random.Random(f"{layout} {seed}")
        one, two, *others = students = students_of(chance)
        exchanged = [replace(one, number=two.number), replace(two, number=one.number), *others]
        with pytest.raises(SystemExit, match="2"):
            grades(layout, archive_of(layout, exchanged, chance), students)
        assert "no row matches" in capsys.readouterr().err


def moodle_recipient(path):
    """The rule of is_valid_filename_for_import in mod/assign/feedback/file/importziplib.php (0203d8f2)."""
    _, participant, *plugin = path.partition("/")[0].split("_", 4)
    assert plugin == ["assignsubmission", "file", ""]  # before version 4.1, the fifth part is required
    return int(participant), None


def canvas_recipient(path):
    """The rule of infer_comment_context_from_filename in Canvas's AbstractAssignment (026bcd1a)."""
    user, upload, *_ = (int(part) for part in path.split("_") if part.isdigit())
    return user, upload


@pytest.mark.parametrize("layout", ["moodle", "flat_moodle", "canvas"])
def test_the_platform_delivers_each_feedback_file_to_its_student(layout):
    for seed in SEEDS:
        chance = random.Random(f"{layout} {seed}")
        students = students_of(chance)
        run(archive_of(layout, students, chance))
        recipient = canvas_recipient if layout == "canvas" else moodle_recipient
        with zipfile.ZipFile("class-results/feedback.zip") as archive:
            texts = {recipient(path): archive.read(path).decode() for path in archive.namelist()}
        assert len(texts) == len(students)
        for student in students:
            upload = student.upload if layout == "canvas" else None
            assert f"Score: {student.score} of" in texts[student.number, upload]
