"""The scores of a class, in the sheet that its platform has exported."""

import io
import zipfile

import pytest

from homework.grading.archives import unpacked
from homework.grading.collect import students_among
from homework.grading.gradebook import NoSheetError, filled

MOODLE = (
    "Identifier,Full name,Email address,Status,Grade,Maximum Grade\r\n"
    "Participant 4711,Student One,one@example.org,Submitted,,100.00\r\n"
    'Participant 4712,"Two, Student",,,,100.00\r\n'
)
CANVAS = (
    "Student,ID,SIS Login ID,Section,Quorum (90001),Current Score\n    Points Possible,,,,100,(read only)\n"
    '"One, Student",4711,one,1,,\n"Two, Student",4712,two,1,,\n'
)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
@pytest.mark.parametrize(("sheet", "row"), [(MOODLE, "Submitted,80,100.00"), (CANVAS, "4711,one,1,80,")])
def test_a_sheet_comes_back_with_the_scores_as_it_was(sheet, row, encoding):
    sheet = sheet.replace("One", "Øne")

    done = filled(sheet.encode(encoding), {"4711": 80, "99": 3}, None)

    text = done.sheet.decode(encoding)
    assert row in text
    assert text.replace(row, row.replace("80", "", 1)) == sheet
    assert (len(done.absent), "Two, Student" in done.absent[0], done.unknown) == (1, True, ["99"])


def test_a_row_that_ends_before_the_scores_column_gets_its_score():
    done = filled(MOODLE.replace(",Submitted,,100.00", "").encode(), {"4711": 80}, None)
    assert b"one@example.org,,80\r\n" in done.sheet


def test_a_sheet_in_another_countrys_encoding_keeps_its_names():
    sheet = MOODLE.replace("One", "Šťastný")  # cp1252 has no letter for the second byte
    done = filled(sheet.encode("cp1250"), {"4711": 80}, None)
    assert done.sheet.decode("cp1250") == sheet.replace("Submitted,", "Submitted,80")


def test_a_sheet_in_another_language_is_told_its_column():
    sheet = MOODLE.replace("Grade,", "Bewertung,").replace("Participant", "Teilnehmer/in").replace(",", ";")
    with pytest.raises(NoSheetError, match="--column NAME: it has Identifier, "):
        filled(sheet.encode(), {"4711": 80}, None)
    assert b"Submitted;80;" in filled(sheet.encode(), {"4711": 80}, "Bewertung").sheet


def test_another_courses_sheet_is_refused():
    with pytest.raises(NoSheetError, match="none of these students"):
        filled(MOODLE.encode(), {"1": 80}, None)


def zipped(files):
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return packed.getvalue()


def test_archives_are_taken_as_they_come(tmp_path):
    own = zipped({"project/quorum.py": "pass"})
    given = tmp_path / "all.zip"
    given.write_bytes(
        zipped({"Ada_4711_assignsubmission_file_/mine.zip": own, "bob_4712_9_quorum.py": "pass"})
    )

    students = students_among(sorted(unpacked(given, tmp_path / "den").iterdir()))

    assert {who: [file.name for file in files] for who, files in students.items()} == {
        "Ada 4711": ["quorum.py"], "bob 4712": ["quorum.py"],
    }  # fmt: skip
    given.write_text("no archive")
    with pytest.raises(OSError, match="can't be unpacked"):
        unpacked(given, tmp_path / "other")
