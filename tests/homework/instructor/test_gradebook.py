"""These tests check that a score reaches the right cell of a gradebook, and that no other byte changes."""

from decimal import Decimal

import pytest

from homework.grading.result import FunctionResult, Result
from homework.grading.rubric import Run, scored
from homework.instructor import PlanError
from homework.instructor.batch_grading import Outcome
from homework.instructor.grade_export import filled_gradebook
from homework.instructor.gradebook_columns import Choices
from homework.instructor.grading_plan import describe, make_plan
from tests.homework.instructor.classes import CANVAS, MOODLE, ONE, FakeRunner, zipped

FROM_MOODLE, FROM_CANVAS = {ONE + "quorum.py": "100"}, {"one_11_90_quorum.py": "37"}
MOODLE_FILLED = MOODLE.replace("Red,,20.00,-,", "Red,20,20.00,-,All tests passed.", 1)
CANVAS_FILLED = CANVAS.replace("8.50,,", "8.50,18.5,")
IN_RUSSIAN = MOODLE.replace("Student Øne", "Иван Петров")


@pytest.fixture
def fill(tmp_path):
    def filled(files, sheet, **choices):
        (tmp_path / "class.zip").write_bytes(zipped(files))
        (tmp_path / "sheet.csv").write_bytes(sheet.encode() if isinstance(sheet, str) else sheet)
        plan = make_plan(
            tmp_path / "class.zip", "quorum", tmp_path / "sheet.csv", Choices(**choices), tmp_path
        )
        outcomes = [
            Outcome(task, Result.model_validate_json(FakeRunner().run(task, ""))) for task in plan.tasks
        ]
        content = filled_gradebook(plan, plan.gradebook, outcomes)
        return content.decode() if isinstance(sheet, str) else content

    return filled


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-32", "cp1252", "cp850"])
def test_the_encoding_is_kept(fill, encoding):
    assert fill(FROM_MOODLE, MOODLE.encode(encoding)) == MOODLE_FILLED.encode(encoding)


@pytest.mark.parametrize("encoding", ["utf-16-be", "utf-32-be"])
def test_the_byte_order_is_kept(fill, encoding):
    filled = fill(FROM_MOODLE, f"\ufeff{MOODLE}".encode(encoding))
    assert filled == f"\ufeff{MOODLE_FILLED}".encode(encoding)


@pytest.mark.parametrize(
    "saved",
    [
        lambda text: text,
        lambda text: text.replace(",", "\t"),
        lambda text: "sep=;\n" + text.replace(",", ";").replace(".5", ",5").replace(".0", ",0"),
        lambda text: "Grades of term 2,,\nExported,2026-12-01\n\n" + text,
        lambda text: text.replace("\r\n", "\n").replace("\n", "\r").rstrip(),
        lambda text: text.replace(",11,", ",11.0,"),
    ],
)
@pytest.mark.parametrize(
    ("files", "before", "after"), [(FROM_MOODLE, MOODLE, MOODLE_FILLED), (FROM_CANVAS, CANVAS, CANVAS_FILLED)]
)
def test_a_sheet_saved_by_a_spreadsheet_gets_the_same_scaled_grade(fill, saved, files, before, after):
    assert fill(files, saved(before)) == saved(after)


def test_a_worksheet_in_another_language_needs_no_options(fill):
    head = "ID,Vollständiger Name,Bewertung,Bestwertung,Zuletzt geändert (Bewertung),Feedback als Kommentar\n"
    filled = fill({ONE + "quorum.py": "37"}, head + 'Teilnehmer/in11,Student Øne,,"10,00",-,\n')
    assert (
        filled == head + 'Teilnehmer/in11,Student Øne,"3,7","10,00",-,adopts accepts &lt;old&gt; versions\n'
    )


def test_each_member_of_a_group_gets_its_grade_although_its_id_is_a_students(fill):
    filled = fill({"Red_13_assignsubmission_file/quorum.py": "100"}, MOODLE)
    assert filled == MOODLE.replace("Red,,20.00,-,", "Red,20,20.00,-,All tests passed.")


@pytest.mark.parametrize("folder", ["Participant_11_assignsubmission_file", "Student Øne"])
def test_anonymous_and_hand_made_folders_reach_their_row(fill, folder):
    assert fill({f"{folder}/quorum.py": "100"}, MOODLE) == MOODLE_FILLED


def test_a_gradescope_submission_is_matched_by_the_universitys_id(fill):
    metadata = "submission_5:\n  :submitters:\n  - :name: Somebody\n    :sid: '0012'\n  :score: 0.0\n"
    files = {"export/submission_metadata.yml": metadata, "export/submission_5/quorum.py": "37"}
    assert fill(files, CANVAS, match_columns=["SIS User ID"]) == CANVAS_FILLED


def test_any_other_sheet_is_matched_by_user_name(fill):
    files = {f"Lab_student_{name}_attempt_2026-12-01-10-00-00_quorum.py": "50" for name in "ab"}
    sheet = "Username,Lab\nstudent_a,\nstudent_b\n"
    assert fill(files, sheet, column="Lab", points=Decimal(8)) == "Username,Lab\nstudent_a,4\nstudent_b,4\n"


@pytest.mark.parametrize("encoding", ["utf-8", "cp1251", "koi8-r", "cp1252"])  # the last loses the letters
def test_a_name_in_another_script_reaches_its_row(fill, encoding):
    filled = fill(
        {"Петров Иван_11_assignsubmission_file/quorum.py": "100"}, IN_RUSSIAN.encode(encoding, "replace")
    )
    assert filled == MOODLE_FILLED.replace("Student Øne", "Иван Петров").encode(encoding, "replace")


def test_a_word_that_all_folders_share_is_not_a_name(fill):
    files = {"hw_1/quorum.py": "10", "hw_2/quorum.py": "20"}
    filled = fill(files, "ID,Name,Grade\n1,Alice,\n2,Bob,\n", match_columns=["ID"], points=Decimal(100))
    assert filled == "ID,Name,Grade\n1,Alice,10\n2,Bob,20\n"


def test_an_anonymous_worksheet_may_be_translated(fill):
    sheet = (
        "ID,Status,Bewertung,Bestwertung\nTeilnehmer/in11,Abgegeben,,20\nTeilnehmer/in12,Keine Abgabe,,20\n"
    )
    filled = fill({"Teilnehmerin_11_assignsubmission_file/quorum.py": "100"}, sheet)
    assert filled == sheet.replace("Abgegeben,", "Abgegeben,20")


def translated(before=("", ""), between=("", ""), last="Zuletzt geändert (Bewertung)"):
    """Return a worksheet with more headings and cells before the status, and behind the grade."""
    headings = f"ID,Name,Nummer,{before[0]}Status,Bewertung,{between[0]}Bestwertung,Änderbar,{last}\n"
    cells = f",{before[1]}Abgegeben,,{between[1]}20,Ja,-\n"
    return f"{headings}Teilnehmer/in11,Student Øne,{cells}Teilnehmer/in12,Student Two,{cells}"


@pytest.mark.parametrize("last", ["Zuletzt geändert (Bewertung)", "Zuletzt geändert (Punkte)"])
@pytest.mark.parametrize("cells", ["gut,,", "gut,5,", "5,gut,", ",,"])
def test_two_columns_behind_a_translated_grade_column_need_an_option(fill, cells, last):
    with pytest.raises(PlanError, match="--column"):
        fill(FROM_MOODLE, translated(between=("Notiz,Bonus,", cells), last=last))


@pytest.mark.parametrize(
    "options", [{"before": ("Institut,Abteilung,", "Informatik,,")}, {"last": "Zuletzt geändert (Punkte)"}]
)
def test_the_empty_columns_of_a_translated_worksheet_need_no_option(fill, options):
    sheet = translated(**options)
    assert fill(FROM_MOODLE, sheet) == sheet.replace("Abgegeben,", "Abgegeben,20", 1)


def test_the_plan_lists_the_students_whom_moodles_worksheet_calls_late(fill, tmp_path):
    sheet = (
        "Identifier,Full name,Status,Grade,Maximum Grade\n"
        "Participant 11,Ann Late,Submitted for grading - 1 day 2 hours late - Graded,,20\n"
        "Participant 12,Bo Late,Submitted for grading,,20\n"
    )
    names = "Ann Late_11", "Bo Late_12"
    fill({f"{name}_assignsubmission_file/quorum.py": "100" for name in names}, sheet)
    plan = make_plan(tmp_path / "class.zip", "quorum", tmp_path / "sheet.csv", Choices(), tmp_path)
    assert [line for line in describe(plan) if line.startswith("late:")] == ["late: Ann Late 11"]


def test_a_comment_names_every_function_that_lost_points(fill, tmp_path):
    fill(FROM_MOODLE, MOODLE)
    plan = make_plan(tmp_path / "class.zip", "quorum", tmp_path / "sheet.csv", Choices(), tmp_path)
    statuses = {"newest": "failed", "next_version": "passed", "adopts": "unwritten"}
    functions = [FunctionResult(name=name, status=status, message="No") for name, status in statuses.items()]
    outcome = Outcome(plan.tasks[0], scored("quorum", functions, [Run(), Run()]))
    filled = filled_gradebook(plan, plan.gradebook, [outcome]).decode()
    assert "newest: No. Functions that lost points: newest, adopts." in filled


def test_an_existing_comment_is_kept(fill):
    sheet = MOODLE.replace("-,\r", "-,See me\r")
    assert fill(FROM_MOODLE, sheet) == sheet.replace("Red,,", "Red,20,", 1)


def test_existing_grades_are_replaced_on_request(fill):
    assert fill(FROM_CANVAS, CANVAS, column="essay", overwrite=True) == CANVAS.replace("8.50", "3.7")


@pytest.mark.parametrize(
    ("files", "sheet", "choices", "remedy"),
    [
        (FROM_CANVAS, CANVAS.replace("Quorum", "Quiz"), {}, "--column"),
        (FROM_CANVAS, CANVAS.replace("Essay", "Quorum essay"), {}, "--column"),
        (FROM_CANVAS, CANVAS, {"column": "Essay"}, "--overwrite"),
        (FROM_CANVAS, CANVAS, {"points": Decimal(5)}, "--points"),
        (FROM_CANVAS, CANVAS.replace("50.00", "0.00"), {}, "--points"),
        (FROM_CANVAS, CANVAS.replace("50.00", ""), {}, "--points"),
        ({"two_11_90_quorum.py": "1"}, CANVAS, {}, "has its ID"),
        ({"redteam_11_90_quorum.py": "1"}, CANVAS, {"skip_unmatched": True}, "each member"),
        ({"Группа А_11_assignsubmission_file/quorum.py": "1"}, IN_RUSSIAN, {}, "has its ID"),
        (
            {"Группа А_11_assignsubmission_file/quorum.py": "1"},
            IN_RUSSIAN.encode("cp1251"),
            {},
            "has its ID",
        ),
        (
            {"Alice_2/quorum.py": "1", "Bob_1/quorum.py": "2"},
            "ID,Name,Grade\n1,Alice,\n2,Bob,\n",
            {},
            "no row matches",
        ),
        ({"Li_1_quorum.py": "1"}, "Nr,Имя,Grade\n1,Alice,\n2,Bob,\n", {}, "--match-column"),
        ({"Ann_2/quorum.py": "1"}, "ID,Name,Grade\n1,Ann,\n2,Ann Lee,\n", {}, "--match-column"),
        ({"कमल_1/quorum.py": "1"}, "ID,Name,Grade\n1,कमला,\n", {}, "--match-column"),
        (FROM_CANVAS, CANVAS.replace('Two, Student",12', 'One, Student",11'), {}, "several rows"),
        (FROM_CANVAS, MOODLE, {}, "no row matches"),
        ({"anon_x_90_quorum.py": "1"}, CANVAS, {}, "no IDs"),
        ({"one_99_90_quorum.py": "1"}, CANVAS, {}, "no row matches"),
        ({"Green_13_assignsubmission_file/quorum.py": "1"}, MOODLE, {}, "each member"),
        (FROM_MOODLE | {"Student Øne/quorum.py": "1"}, MOODLE, {}, "keep only one"),
        ({ONE + "pair.py": "1"}, MOODLE, {}, "--only"),
        (FROM_MOODLE, MOODLE.replace("Maximum Grade", "Scale"), {}, "scale"),
        (FROM_MOODLE, MOODLE.encode("utf-16")[:-1], {}, "cut off"),
        (FROM_MOODLE, "\n", {}, "is empty"),
        (FROM_MOODLE, MOODLE + '"unclosed', {}, "quotation mark"),
        (FROM_MOODLE, zipped({"xl/workbook.xml": ""}), {}, "CSV"),
    ],
)
def test_the_plan_refuses_an_ambiguous_gradebook(fill, files, sheet, choices, remedy):
    with pytest.raises(PlanError, match=remedy):
        fill(files, sheet, **choices)


@pytest.mark.parametrize("line_break", ["\n", "\r\n"])
def test_a_translated_worksheet_with_a_scale_is_refused(fill, line_break):
    """col_scale, in Moodle's mod/assign/gradingtable.php, writes each value of the scale on its own line."""
    sheet = (
        "ID,Vollständiger Name,Bewertung,Skala,Bewertung kann geändert werden,Zuletzt geändert (Bewertung)\n"
        'Teilnehmer/in11,Student Øne,,"nein\nja",Ja,-\n'
    )
    with pytest.raises(PlanError, match='set its grade type to "Point"'):
        fill(FROM_MOODLE, sheet.replace("\n", line_break), column="Bewertung", points=Decimal(10))


@pytest.mark.parametrize(
    ("others", "second"), [("", '"one\ntwo"'), (",Status,Group", "other")], ids=["last", "different"]
)
def test_comments_of_several_lines_are_no_scale(fill, others, second):
    sheet = (
        f"Identifier,Full name,Grade,Notes{others}\n"
        f'Participant 11,Student Øne,{{}},"one\ntwo"\nParticipant 12,Student Two,,{second}\n'
    )
    assert fill(FROM_MOODLE, sheet.format(""), points=Decimal(10)) == sheet.format(10)
