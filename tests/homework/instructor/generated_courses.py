"""These helpers generate a course, and grade it as an instructor who does what each refusal says.

The reference is the generated class.
``python -m tests.homework.instructor.generated_courses N`` tries N courses.
"""

import csv
import io
import random
import re
import sys
from collections import Counter
from dataclasses import dataclass, replace
from decimal import Decimal

from homework.instructor import PlanError
from tests.homework.instructor.classes import plan_and_fill

FIRST_NAMES = ["Ann", "Anna", "Max", "Zoë", "Zoe", "Иван", "Li", "Wei", "Thị Minh", "Jean-Luc", "José"]
LAST_NAMES = ["Lee", "O'Neil", "Петров", "王", "Li", "Wei", "Müller", "van der Berg", "Alder", "Max"]
MOODLE = "{name}_{internal}_assignsubmission_file/"
CANVAS = "{joined}_{internal}_9{internal}_"
BLACKBOARD = "HW_10_{login}_attempt_2026-12-01-10-00-00_"
GRADESCOPE = "submission_9{internal}/"
# The beginning of each student's path, and the field of the sheet that identifies its author.
ARCHIVES = {
    MOODLE: "name", BLACKBOARD: "login", GRADESCOPE: "id", CANVAS: "name",
    "Team {team}_{team}_assignsubmission_file/": "team", "team_{team}/": "team",
    "{id}/": "id", "{last}_{id}/": "id", "{last}_{id}_": "id", "{last}_{row}/": "row",
    "{login}/": "login", "hw3-{login}/": "login", "{last}, {first}({login})/": "login",
    "{name}/": "name", "{last}_{first}/": "name", "9{row}-88 - {name} - Dec 1, 2026 1015 AM/": "name",
    "{pair}/": "name", "{first}/": "none",
}  # fmt: skip
NAME_COLUMNS = [
    {"Name": "{name}"},
    {"Student": "{last}, {first}"},
    {"First name": "{first}", "Last name": "{last}"},
    {"Apellido": "{last}", "Nombre": "{first}"},
]
OPTIONAL_COLUMNS = {"No": "{row}", "Login": "{login}", "Email": "{email}", "Team": "Team {team}"}
PARTNERS = ["name", "first", "login", "email", "id", "row"]
GRADES = [
    {"Grade": "{grade}"},
    {"Grade": "{grade}", "Credits": "5"},
    {"HW9": "{row}", "HW10": "{grade}", "Max": "60"},
    {"Quorum": "{grade}", "Final": "", "Quiz": "2"},
    {"Grade": "", "HW10 (20 points)": "{grade}", "Notes": "late"},
]
# The columns of each platform's export, and the archive that comes with it.
EXPORTS = [
    (MOODLE, {
        "Identifier": "Participant {internal}", "Full name": "{name}", "Email address": "{email}",
        "Group": "Team {team}", "Grade": "{grade}", "Maximum Grade": "20.00", "Last modified (grade)": "-",
    }),
    (MOODLE, {
        "ID": "Teilnehmer/in{internal}", "Vollständiger Name": "{name}", "Gruppe": "Team {team}",
        "Bewertung": "{grade}", "Bestwertung": "20.00", "Zuletzt geändert (Abgabe)": "-",
        "Zuletzt geändert (Bewertung)": "-",
    }),
    (CANVAS, {
        "Student": "{last}, {first}", "ID": "{internal}", "SIS User ID": "{id}", "SIS Login ID": "{login}",
        "HW 9 (501)": "{row}", "HW 10 (502)": "{grade}", "HW 11 (503)": "", "Current Score": "{row}",
    }),
    (BLACKBOARD, {
        "Last Name": "{last}", "First Name": "{first}", "Username": "{login}", "Student ID": "{id}",
        "HW 9 [Total Pts: 10 Score] |7001": "{row}", "HW 10 [Total Pts: 20 Score] |7002": "{grade}",
    }),
]  # fmt: skip
FORMATS = [("utf-8", ","), ("utf-8-sig", ";"), ("utf-16", "\t"), ("cp1252", ","), ("cp1252", ";")]
MAXIMUM = 20


@dataclass(frozen=True)
class Course:
    """A class, with the patterns of its files and of its sheet's cells."""

    people: list[dict]
    path: str
    columns: dict[str, str]
    encoding: str
    separator: str

    @property
    def grade_heading(self):
        return next(heading for heading, cell in self.columns.items() if cell == "{grade}")

    def files(self):
        authors = [person for person in self.people if person["score"]]
        files = {}
        for person in authors:
            path = self.path.format(**person)
            while path in files and files[path] != person["score"]:  # as a file manager names a namesake's
                path = path.replace("/", " (1)/") if "/" in path else f"x{path}"
            files[path] = person["score"]
        files = {f"{path}quorum.py": str(score) for path, score in files.items()}
        if self.path == GRADESCOPE:
            entry = "submission_9{internal}:\n  :submitters:\n"
            entry += "  - :name: {name}\n    :sid: {id}\n    :email: {email}\n"
            files["submission_metadata.yml"] = "".join(entry.format(**person) for person in authors)
        return files

    def sheet(self, is_graded=False):
        rows = [list(self.columns)]
        if "SIS Login ID" in self.columns:
            rows.append(["    Points Possible", "", "", "", "10.00", "20.00", "5.00", "(read only)"])
        for person in self.people:
            grade = person["score"] // 5 if is_graded and person["score"] else ""
            if person["is_on_sheet"]:
                rows.append([cell.format(**person, grade=grade) for cell in self.columns.values()])
        text = io.StringIO()
        csv.writer(text, delimiter=self.separator).writerows(rows)
        return text.getvalue().encode(self.encoding, "replace")

    def author_columns(self):
        """Return the headings that an instructor gives to --match-column."""
        cells = {
            "name": ("{name}", "{last}, {first}", "{first}", "{last}"),
            "team": ("Team {team}",),
        }.get(field := ARCHIVES[self.path], (f"{{{field}}}",))
        return tuple(heading for heading, cell in self.columns.items() if cell in cells)

    def renamed(self):
        """Return the course with a folder for each student on the sheet, which is named after their ID."""
        field = next(
            cell
            for cell in ("{id}", "Participant {internal}", "Teilnehmer/in{internal}")
            if cell in self.columns.values()
        )
        people = [person if person["is_on_sheet"] else person | {"score": 0} for person in self.people]
        return replace(self, path="{id}/" if field == "{id}" else MOODLE, people=people)


def generated_people(chance, in_teams):
    size = chance.choice([2, 3, 4, 6, 9, 14])
    names = chance.sample([(first, last) for first in FIRST_NAMES for last in LAST_NAMES], size)
    has_stranger = size > 3 and chance.random() < 0.3
    # A stranger with only a namesake's name cannot be told from that namesake, so both are on the sheet.
    if chance.random() < 0.3:
        names[1] = chance.choice([names[0], names[0][::-1]])
    prefix, start = chance.choice(["", "s"]), chance.choice([1, 4711])
    people = []
    for index, (first, last) in enumerate(names):
        login = f"u{chr(97 + index)}{chance.choice(['', '2', '_x'])}"
        people.append({
            "first": first, "last": last, "name": f"{first} {last}", "login": login,
            "joined": re.sub(r"\W", "", last + first).lower(), "email": f"{login}@example.edu",
            "id": f"{prefix}{20260100 + index}", "internal": start + index, "row": index + 1,
            "team": index // 2 + 1, "is_on_sheet": not has_stranger or index < size - 1,
            "score": 0 if index and chance.random() < 0.25 else 5 * (index + 1),  # 0 if absent
        })  # fmt: skip
    if has_stranger:
        people[-1] |= {"first": "Guest", "name": f"Guest {last}", "joined": "guest"}
    for index, person in enumerate(people):
        pair = people[index // 2 * 2 : index // 2 * 2 + 2]
        person |= {
            "pair": "_".join(one["name"] for one in pair),
            "score": pair[0]["score"] if in_teams else person["score"],
        }
        # Often only one of two students has named their partner.
        has_partner = len(pair) == 2 and chance.random() < 0.8
        person |= {f"partner_{field}": people[index ^ 1][field] if has_partner else "" for field in PARTNERS}
    return people


def generated_course(seed):
    chance = random.Random(seed)
    path = chance.choice(list(ARCHIVES))
    if (kind := chance.random()) < 0.4:
        own_path, columns = chance.choice(EXPORTS)
        path = own_path if kind < 0.25 else path
    else:
        groups = [{chance.choice(["Student ID", "ID", "Matrikel"]): "{id}"}, chance.choice(NAME_COLUMNS)]
        groups += [{heading: cell} for heading, cell in OPTIONAL_COLUMNS.items() if chance.random() < 0.5]
        if chance.random() < 0.5:
            groups.append({chance.choice(["Partner", "Binôme"]): f"{{partner_{chance.choice(PARTNERS)}}}"})
        if chance.random() < 0.5:
            chance.shuffle(groups)
        columns = dict(column for group in [*groups, chance.choice(GRADES)] for column in group.items())
    people = generated_people(chance, in_teams="{team}" in path or "{pair}" in path)
    return Course(people, path, columns, *chance.choice(FORMATS))


def follow(course, choices, refusal):
    """Return the course and the options after the instructor has done what a refusal says."""
    if "CSV (UTF-8)" in refusal and course.encoding == "cp1252":
        return replace(course, encoding="utf-8-sig"), choices
    wanted = {}
    if "--column NAME" in refusal:
        wanted["column"] = course.grade_heading
    if "--points N" in refusal:
        wanted["points"] = Decimal(MAXIMUM)
    if "--match-column NAME" in refusal and course.author_columns():
        wanted["match_columns"] = course.author_columns()
    strangers = [one for one in course.people if one["score"] and not one["is_on_sheet"]]
    unmatched = re.findall(r'no row matches ((?:"[^"]*"(?:, )?)+) by', refusal)
    if "--skip-unmatched" in refusal and "".join(unmatched).count('"') == 2 * len(strangers):
        # Members of a stranger's team may be on the sheet, and then need a copy of their own.
        wanted |= (
            {} if ARCHIVES[course.path] == "team" or "{pair}" in course.path else {"skip_unmatched": True}
        )
    if wanted.items() - choices.items():
        return course, choices | wanted
    return course.renamed(), {name: choices[name] for name in ("column", "points") if name in choices}


def graded(course):
    """Return the options that were needed, whether files were renamed, and whether all grades are right."""
    first, choices = course, {}
    for _ in range(8):
        try:
            _, content = plan_and_fill({}, course.sheet(), course.files(), **choices)
        except PlanError as error:
            course, choices = follow(course, choices, str(error))
        else:
            is_renamed = course.people is not first.people
            return choices, is_renamed, "right" if content == course.sheet(is_graded=True) else "wrong"
    return choices, True, "no working advice"


if __name__ == "__main__":
    counts = Counter()
    for number in range(int(sys.argv[1])):
        options, has_renamed, outcome = graded(generated_course(number))
        counts[outcome, "after renaming" if has_renamed else "with options" if options else "at once"] += 1
        if outcome != "right":
            sys.stdout.write(f"seed {number}: {outcome}\n")
    sys.stdout.writelines(f"{' '.join(kind)}: {count}\n" for kind, count in sorted(counts.items()))
