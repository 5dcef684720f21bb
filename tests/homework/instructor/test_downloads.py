"""These tests check ordinary downloads: repeated uploads, missing accents, and enclosing folders."""

import csv
import io
import random
import unicodedata
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from pathlib import Path

import pytest

from homework.instructor import PlanError, collect
from lab.project_files import listed
from tests.commands import ROOT, ended
from tests.homework.instructor.classes import MOODLE, ONE, plan_and_fill, use_fake_grader, zipped

OWN = "Name,Team,Grade\nZoë Ørsted,Équipe,\nAnn Lee,Equipe,\nBob Ray,Blue,\n"


def grades(scores, sheet=OWN, others=(), column="Grade", **choices):
    _, filled = plan_and_fill(scores, sheet.encode(), others, **{"points": Decimal(100)} | choices)
    return [row[column] for row in csv.DictReader(io.StringIO(filled.decode()))]


def brightspace(time, name="Ann Lee", number=11):
    return f"{number}-77 - {name} - {time}"


@pytest.mark.parametrize(
    ("earlier", "later"),
    [
        ("Sep 30, 2026 905 AM", "Oct 5, 2026 905 AM"),
        ("Oct 5, 2026 115 PM", "Oct 5, 2026 200 PM"),
        ("Oct 5, 2026 1230 AM", "Oct 5, 2026 100 AM"),
    ],
)
def test_the_latest_attempt_on_brightspace_counts(earlier, later):
    assert grades({brightspace(later): 90, brightspace(earlier): 10}) == ["", "90", ""]


def test_a_later_report_on_brightspace_does_not_replace_the_solution():
    report = {f"{brightspace('Oct 6, 2026 905 AM')}/report.pdf": "%PDF"}
    assert grades({brightspace("Oct 5, 2026 905 AM"): 90}, others=report) == ["", "90", ""]


@pytest.mark.parametrize(
    "other", [brightspace("5 okt 2026 0905"), brightspace("Oct 6, 2026 905 AM", number=12)]
)
def test_an_unreadable_time_or_a_namesake_on_brightspace_stops(other):
    with pytest.raises(PlanError, match="match the same row"):
        grades({brightspace("Oct 5, 2026 905 AM"): 90, other: 10})


def test_moodle_3_may_put_the_group_before_the_name():
    scores = {"Red-Student Two_12_assignsubmission_file_": 50}
    assert grades(scores, MOODLE, points=None) == ["", "10", ""]


def test_a_group_before_another_students_name_stops():
    with pytest.raises(PlanError, match="no row matches"):
        grades({"Red-Student Three_12_assignsubmission_file_": 50}, MOODLE, points=None)


def test_a_name_without_accents_matches_its_only_row():
    assert grades({"Zoe Orsted": 90}) == ["90", "", ""]


def test_a_name_that_fits_two_rows_without_accents_stops():
    with pytest.raises(PlanError, match="several rows"):
        grades({"Zoe Orsted": 90}, f"{OWN}Zoe Orsted,Blue,\n", skip_unmatched=True)


def test_teams_that_differ_in_accents_are_not_merged():
    with pytest.raises(PlanError, match="several rows"):
        grades({"Equipe": 90}, match_columns=["Team"])


@pytest.mark.parametrize("path", ["Section A/{}/quorum.py", "HW10/quorum - {}.py"])
def test_a_folder_with_several_students_is_named_as_such(path):
    others = {path.format("Ann Lee"): "10", path.format("Bob Ray"): "20"}
    with pytest.raises(PlanError, match="the work of several students"):
        grades({"Zoë Ørsted": 90}, others=others, skip_unmatched=True)


def test_a_column_added_to_a_translated_worksheet_is_not_chosen():
    sheet = "ID,Name,Status,Bewertung,Notiz,Bestwertung\nTeilnehmer/in11,Student Øne,abgegeben,,,20.00\n"
    with pytest.raises(PlanError, match="name the grade column"):
        grades({ONE[:-1]: 50}, sheet, points=None)


SPELLINGS = [["Jose", "José", "Josè"], ["Zoe", "Zoë"], ["Lukasz", "Łukasz"], ["Soren", "Søren"], ["An", "Ân"]]
FAMILIES = [["Diaz", "Díaz"], ["Nguyen", "Nguyễn"], ["Lee"]]


def generated_class(chance):
    """Return the folders' scores, the sheet, each row's right grade, and whether no two names are alike."""
    is_brightspace, scores, rows, plain_names = chance.random() < 0.5, {}, [], []
    for number in range(1001, 1001 + chance.randint(2, 6)):
        parts = chance.choice(SPELLINGS), chance.choice(FAMILIES)
        name, plain = " ".join(map(chance.choice, parts)), " ".join(part[0] for part in parts)
        typed = unicodedata.normalize(chance.choice(["NFC", "NFD"]), chance.choice([name, plain]))
        minutes = sorted(chance.sample(range(chance.choice([900, 90_000])), chance.randint(not rows, 3)))
        grade = ""
        for minute in minutes if is_brightspace else minutes[:1]:
            at = datetime(2026, 11, 30, tzinfo=UTC) + timedelta(minutes=minute)
            time = f"{at:%b} {at.day}, {at.year} {at.hour % 12 or 12}{at:%M %p}"
            folder = brightspace(time, typed, number) if is_brightspace else typed
            grade = scores[folder] = str(chance.randint(1, 99))
        rows.append((name, grade))
        plain_names.append(plain)
    sheet = "Name,Grade\n" + "".join(f"{name},\n" for name, _ in rows)
    shuffled = dict(chance.sample(list(scores.items()), len(scores)))
    return shuffled, sheet, [grade for _, grade in rows], len(set(plain_names)) == len(rows)


def outcome_of(seed):
    chance = random.Random(seed)
    scores, sheet, wanted, is_clear = generated_class(chance)
    try:
        return "right" if grades(scores, sheet, skip_unmatched=chance.random() < 0.5) == wanted else "wrong"
    except PlanError:
        return "needless stop" if is_clear else "stop"


def test_generated_classes_are_right_and_stop_only_for_alike_names():
    assert set(map(outcome_of, range(60))) == {"right", "stop"}


@pytest.fixture
def run(tmp_path, monkeypatch):
    use_fake_grader(monkeypatch, tmp_path)
    Path("sheet.csv").write_text(MOODLE, encoding="utf-8")

    def run(score, *options):
        Path("class.zip").write_bytes(zipped({f"{ONE}quorum.py": str(score)}))
        return collect.main(["class.zip", "--only=quorum", "--sheet=sheet.csv", "--csv=table.csv", *options])

    run(50)
    return run


@pytest.mark.parametrize(
    ("name", "options"),
    [("sheet-graded.csv", []), ("sheet-graded.csv", ["--results=new"]), ("table.csv", [])],
)
def test_an_edited_table_is_not_overwritten(run, name, options):
    Path(name).write_bytes(edited := Path(name).read_bytes() + b"typed by hand")
    with pytest.raises(SystemExit, match="2"):
        run(50, *options)
    assert Path(name).read_bytes() == edited


def test_a_second_run_replaces_an_unedited_sheet(run):
    run(100)
    assert "Red,20,20.00" in Path("sheet-graded.csv").read_text("utf-8")


def test_the_same_grades_need_no_record_of_the_last_run(run):
    assert run(50, "--results=new") == 0


def test_git_ignores_the_files_of_a_class_but_no_file_of_the_project(tmp_path):
    (tmp_path / ".gitignore").write_bytes((ROOT / ".gitignore").read_bytes())
    ended("git", "init", cwd=tmp_path, check=True)
    private = ["class.zip", "worksheet.csv", "worksheet-graded.csv"]
    paths = [*private, "app/answers.zip", *listed()]
    assert ended("git", "check-ignore", *paths, cwd=tmp_path).stdout.split() == private
