"""These tests check the grades in a sheet that is neither Moodle's worksheet nor Canvas's gradebook."""

import unicodedata
from decimal import Decimal

import pytest

from homework.instructor import PlanError
from tests.homework.instructor.classes import plan_and_fill, plan_lines

NAMES = [("Alice", "Alder"), ("Bob", "Birch"), ("Carol", "Cedar"), ("Dan", "Dogwood")]
PEOPLE = [
    {"n": n, "first": first, "last": last, "name": f"{first} {last}", "login": (first[0] + last).lower()}
    for n, (first, last) in enumerate(NAMES, start=1)
]
SCORES = [10, 50, 75, 90]


def folders(pattern):
    return {pattern.format(**person): score for person, score in zip(PEOPLE, SCORES, strict=True)}


def sheet(headings, row, out_of=None, ungraded=""):
    """Return a sheet with a row for each person, in teams of two. With ``out_of``, it has their grades."""
    lines = [headings]
    for index, person in enumerate(PEOPLE):
        grade = f"{SCORES[index] * out_of / 100:g}" if out_of else ungraded
        lines.append(row.format(**person, partner=PEOPLE[index ^ 1], team=index // 2 + 1, grade=grade))
    return "\n".join(lines) + "\n"


def filled(scores, text, **choices):
    return plan_and_fill(scores, text.encode(), **{"points": Decimal(100)} | choices)[1].decode()


def assert_graded(folder, headings, row, out_of=100, **choices):
    """Assert that everybody gets their own grade, and that nothing else changes."""
    assert filled(folders(folder), sheet(headings, row), **choices) == sheet(headings, row, out_of)


def refusal(scores, text, **choices):
    with pytest.raises(PlanError) as raised:
        filled(scores, text, **choices)
    return str(raised.value)


# -- The maximum --


@pytest.mark.parametrize(
    ("heading", "beside"),
    [
        ("HW 10 [Total Pts: 20 Score] |7002", "Notes"),
        ("Quorum Points Grade <Numeric MaxPoints:20 Weight:10>", "Notes"),
        ("HW 10 (20 points)", "Notes"),
        ("points_awarded", "points_available"),
        ("Total Score", "Max Points"),
    ],
)
def test_a_platform_or_a_heading_may_state_the_maximum(heading, beside):
    assert_graded(
        "{login}", f"Login,{heading},{beside}", "{login},{grade},20", 20, column=heading, points=None
    )


@pytest.mark.parametrize(
    "heading", ["HW1", "HW10 (20)", "Note/20", "Exam (60%)", "HW [Total Pts: 20 Percentage] |7002"]
)
@pytest.mark.parametrize("beside", ["Max", "Maximum Grade", "Credits"])
def test_any_other_maximum_must_be_given(heading, beside):
    text = sheet(f"ID,Name,{heading},{beside}", "s12{n},{name},,20")
    assert "--points" in refusal(folders("{name}"), text, column=heading, points=None)


def test_points_override_the_maximum_in_a_heading():
    heading = "HW (20 points)"
    assert_graded("{login}", f"Login,{heading}", "{login},{grade}", 8, column=heading, points=Decimal(8))


# -- The grade column --


@pytest.mark.parametrize(
    ("headings", "row"),
    [("Name,Grade,Credits", "{name},{grade},5"), ("Name,Quorum,Final,Quiz", "{name},{grade},,2")],
)
def test_the_only_column_that_can_be_meant_needs_no_option(headings, row):
    assert_graded("{name}", headings, row)


@pytest.mark.parametrize(
    ("headings", "row"),
    [
        ("Name,HW10,Grade", "{name},,"),
        ("Name,Quorum,Grade", "{name},,"),
        ("Name,Quorum quiz,HW10", "{name},,"),
        ("Matrikel,Name,Punkte,Max", "s12{n},{name},,20"),
    ],
)
def test_any_other_grade_column_must_be_named(headings, row):
    assert "--column" in refusal(folders("{name}"), sheet(headings, row))


def test_needs_grading_is_no_grade():
    layout = "Username,Grade", "{login},{grade}"
    assert filled(folders("{login}"), sheet(*layout, ungraded="Needs Grading")) == sheet(*layout, 100)


@pytest.mark.parametrize("folder", ["{name}", "{name}_12{n}_assignsubmission_file"])
def test_no_comment_replaces_a_total(folder):
    layout = "Student ID,Name,HW10,Exam (written),Exam (oral),Total", "s12{n},{name},{grade},20,,9"
    assert_graded(folder, *layout, column="HW10", overwrite=True)


@pytest.mark.parametrize(
    ("headings", "row"),
    [
        ("ID,Name,Bewertung,Bestwertung", "Teilnehmer/in1{n},{name},{grade},20"),
        ("ID,Naam,Cijfer,Hoogste cijfer", "Deelnemer1{n},{name},{grade},20"),
        ("識別碼,全名,成績,最高成績", "參與者1{n},{name},{grade},20"),
    ],
)
def test_moodles_archive_proves_a_translated_worksheet(headings, row):
    assert_graded("{name}_1{n}_assignsubmission_file", headings, row, 20, points=None)


@pytest.mark.parametrize(
    ("top", "row"),
    [
        ("Assignment,Quorum,\nID,Name,Quorum", "471{n},{name},{grade}"),
        ("Quorum,Fall 2026\n\nID,Name,Quorum", "471{n},{name},{grade}"),
        ("ID,Name,Quorum\n4710,Erin Elm,\nSection B,,\nID,Name,Quorum", "471{n},{name},{grade}"),
    ],
)
def test_titles_and_repeated_headings_are_allowed(top, row):
    assert_graded("{name}_471{n}", top, row, column="Quorum")


@pytest.mark.parametrize(
    ("top", "row", "column"),
    [
        ("ID,Name,Grade,Exam,\n,,,Points,Grade", "471{n},{name},,,", "Grade"),
        ("Student,,Grade,Exam,\nID,Name,Points,Points,Grade", "471{n},{name},,,", "Grade"),
        (",1,2,3\nMax points,3,5,100", "{name},,,", "3"),
    ],
)
def test_a_grades_heading_in_two_columns_is_refused(top, row, column):
    assert "different columns" in refusal(folders("{name}"), sheet(top, row), column=column)


# -- The rows --


@pytest.mark.parametrize(
    ("folder", "headings", "row"),
    [
        ("quorum-{login}", "identifier,github_username,Grade", "s12{n},{login},{grade}"),
        ("471{n}-88 - {name} - Dec 1, 2026 1015 AM", "Last name,First name,Grade", "{last},{first},{grade}"),
        ("{last}, {first}({login})", "ID,Last,First,Grade", "{login},{last},{first},{grade}"),
        ("{name}_471{n}_assignsubmission_file", "First name,Last name,Grade", "{first},{last},{grade}"),
        ("{last}_{first}", "Matrikel,Name,Grade", "s12{n},{name},{grade}"),
        ("{login}", "Email,Grade", "{login}@example.edu,{grade}"),
        ("{last}_471{n}", "ID,Name,Buddy,Grade", "471{n},{name},{partner[login]},{grade}"),
    ],
)
def test_a_usual_heading_needs_no_option(folder, headings, row):
    assert_graded(folder, headings, row)


@pytest.mark.parametrize("name", ["Zoë Müller", "Nguyễn Văn An", "김민준"])
@pytest.mark.parametrize(("of_folder", "of_cell"), [("NFD", "NFC"), ("NFC", "NFD")])
def test_a_name_matches_with_composed_or_decomposed_letters(name, of_folder, of_cell):
    scores = {unicodedata.normalize(of_folder, name): 50, "Bob Birch": 75}
    template = f"Name,Grade\n{unicodedata.normalize(of_cell, name)},{{}}\nBob Birch,{{}}\n"
    assert filled(scores, template.format("", "")) == template.format(50, 75)


# The sheet, and the columns that name the authors.
UNCLEAR = [
    ("{name}", "Nombre,Grade", "{name},{grade}", ["Nombre"]),
    ("{name}", "Nom,Login,Prénom,Grade", "{last},{login},{first},{grade}", ["Prénom", "Nom"]),
    ("pc_{n}", "SID,Name,Grade", "{n},{name},{grade}", ["SID"]),
    ("{name}", "Name,搭档,Grade", "{name},{partner[name]},{grade}", ["Name"]),
    ("{login}", "Email,Buddy,Grade", "{login}@example.edu,{partner[login]},{grade}", ["Email"]),
    ("{name}", "Author,Name,Grade", '{name},"{partner[last]}, {partner[first]}",{grade}', ["Author"]),
]


@pytest.mark.parametrize(("folder", "headings", "row", "columns"), UNCLEAR)
def test_an_unusual_or_rivalled_column_is_asked_for_and_not_suggested(folder, headings, row, columns):
    message = refusal(folders(folder), sheet(headings, row))
    assert "--match-column" in message
    assert [heading for heading in headings.split(",") if heading in message] == []


@pytest.mark.parametrize(("folder", "headings", "row", "columns"), UNCLEAR)
def test_the_named_column_identifies_the_class(folder, headings, row, columns):
    assert_graded(folder, headings, row, match_columns=columns)


def test_each_member_of_a_team_gets_its_grade():
    text = "No,Name,Team,Grade\n1,Alice,Team 1,{0}\n2,Bob,Team 1,{0}\n3,Carol,Team 2,{1}\n"
    graded = filled({"team_1": 10, "team_2": 50}, text.format("", ""), match_columns=["Team"])
    assert graded == text.format(10, 50)


def test_a_team_whose_number_is_on_the_sheet_cannot_be_skipped():
    text, choices = (
        "Name,Team,Grade\nAlice,1,\nBob,10,\n",
        {"match_columns": ["Team"], "skip_unmatched": True},
    )
    assert '"team10"' in refusal({"1": 10, "team10": 50}, text, **choices)


def test_a_team_in_a_merged_cell_is_refused():
    text = "Team,Name,Grade\nRed,Alice,\n,Bob,\nBlue,Carol,\n,Dan,\n"
    assert "fill in each" in refusal({"Red": 10, "Blue": 50}, text, match_columns=["Team"])


NAMESAKES = sheet("ID,Name,Grade", "s12{n},{name},") + "s125,Bob Birch,\n"


def test_a_namesake_is_identified_by_the_id_beside_the_name():
    graded = filled({"Alice Alder": 10, "Carol Cedar": 20, "Bob Birch s125": 50}, NAMESAKES)
    assert graded.endswith("s122,Bob Birch,\ns123,Carol Cedar,20\ns124,Dan Dogwood,\ns125,Bob Birch,50\n")


@pytest.mark.parametrize(
    ("folder", "last_row", "cause"),
    [
        ("Erin Elm", "Erin Elm,,\nErin Elm,,", "several rows"),
        ("Erin Elm_Femi Fir", "Erin Elm,Femi Fir,\nFemi Fir,,", "several rows"),
        ("Elm Erin", "Erin Elm,,", "some of its words"),
        ("Erin Elm and Femi Fir", "Erin Elm,,\nFemi Fir,,", "some of its words"),
        ("Erin Elm, Femi Fir", "Erin Elm,,\nFemi Fir,,", "some of its words"),
        ("Erin Elm", "Erin M. Elm,,", "some of its words"),
        ("Bob_Birch", "", "the same row"),
    ],
)
def test_no_ambiguity_can_be_skipped(folder, last_row, cause):
    text = sheet("Name,Buddy,Grade", "{name},,") + last_row
    assert cause in refusal(
        folders("{name}") | {folder: 5}, text, skip_unmatched=True, match_columns=["Name"]
    )


@pytest.mark.parametrize("folder", ["Élm Erin", "Erin", "Erin Elm Jr"])
def test_a_stranger_stops_the_command_despite_a_similar_name(folder):
    text = sheet("Name,Grade", "{name},") + "Erin Elm,\n"
    assert f'no row matches "{folder}"' in refusal(folders("{name}") | {folder: 5}, text)


def test_a_skipped_stranger_is_named():
    scores, text = folders("{name}") | {"Erin Elm": 5}, sheet("Name,Grade", "{name},")
    lines = plan_lines(scores, text, skip_unmatched=True, points=Decimal(5))
    assert "not on the sheet: Erin Elm" in lines


def test_a_skipped_coauthor_is_named():
    metadata = "submission_1:\n  :submitters:\n  - :name: Alice Alder\n  - :name: Bobby Birch\n"
    content, others = sheet("Name,Grade", "{name},").encode(), {"submission_metadata.yml": metadata}
    plan, _ = plan_and_fill({"submission_1": 5}, content, others, skip_unmatched=True, points=Decimal(5))
    assert plan.skipped == ["Bobby Birch in submission_1"]


def test_the_advice_for_namesakes_works_in_a_platforms_archive():
    scores = {"Alice Alder_7_assignsubmission_file": 10, "Bob Birch s122": 20, "Bob Birch s125": 50}
    graded = filled(scores, NAMESAKES, match_columns=["Name"])
    assert [line.rpartition(",")[2] for line in graded.splitlines()[1:]] == ["10", "20", "", "", "50"]


def test_a_gradescope_author_with_an_unknown_id_does_not_get_a_namesakes_row():
    entry = "submission_{n}:\n  :submitters:\n  - :name: {name}\n    :sid: 471{n}\n"
    metadata = {"submission_metadata.yml": "".join(entry.format(**person) for person in PEOPLE)}
    text = sheet("ID,Name,Grade", "471{n},{name},").replace("4714", "5000")
    with pytest.raises(PlanError, match="--match-column"):
        plan_and_fill(folders("submission_{n}"), text.encode(), metadata, points=Decimal(5))


def test_the_worksheet_of_another_assignment_is_refused_although_its_names_fit():
    text = sheet("Identifier,Full name,Grade,Maximum Grade", "Participant 2{n},{name},,100")
    assert "belongs to this assignment" in refusal(folders("{name}_1{n}_assignsubmission_file"), text)


def test_one_refusal_names_all_that_is_missing():
    message = refusal(folders("{name}"), sheet("Nombre,Nota", "{name},"), points=None)
    assert [option for option in ("--match-column", "--column", "--points") if option not in message] == []


def graded_names(scores, names, encoding="utf-8"):
    text = "Name,Grade\n" + "".join(f"{name},\n" for name in names)
    filled = plan_and_fill(scores, text.encode(encoding, "replace"), points=Decimal(100))[1]
    return [line.partition(",")[2] for line in filled.decode(encoding).splitlines()[1:]]


@pytest.mark.parametrize(
    ("author", "names", "encoding"),
    [
        ("Lê Văn Hùng", ["Lê Văn Hưng"], "utf-8"),
        ("Le Van Hung", ["Lê Văn Hưng", "Lê Văn Hùng"], "utf-8"),
        ("Lê Thủy", ["Lê Thủy", "Lê Thúy"], "cp1252"),
        ("Le Thuy", ["Lê Thủy", "Lê Thúy"], "cp1252"),
        ("Lê Thủy", ["Lê Thủy", "Le Thuy"], "cp1252"),
    ],
)
def test_a_name_with_other_accents_gets_no_grade(author, names, encoding):
    with pytest.raises(PlanError, match=author):
        graded_names({author: 10, "Bob Birch": 50}, [*names, "Bob Birch"], encoding)


def test_names_that_differ_only_in_accents_get_their_own_grades():
    assert graded_names({"Lê Văn Hùng": 10, "Lê Văn Hưng": 50}, ["Lê Văn Hưng", "Lê Văn Hùng"]) == [
        "50",
        "10",
    ]


@pytest.mark.parametrize(
    ("author", "name"),
    [("Le Thuy", "Lê Thúy"), ("Lê Thúy", "Le Thuy"), ("Lê Thuy", "Lê Thúy"), ("Lê Thuý", "Lê Thúy")],
)
def test_accents_may_be_left_out_or_moved(author, name):
    assert graded_names({author: 10, "Bob Birch": 50}, [name, "Bob Birch"]) == ["10", "50"]
