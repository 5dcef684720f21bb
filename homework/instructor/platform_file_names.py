"""This module parses the names that learning platforms give to submitted files and folders.

The Moodle names follow mod/assign/classes/downloader.php, and the Canvas names lib/content_zipper.rb.
"""

import re
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum

from homework.grading.find_solution import SOLUTION_NAME


class Platform(StrEnum):
    """Where an archive or a gradebook comes from."""

    MOODLE = "Moodle"
    CANVAS = "Canvas"
    BLACKBOARD = "Blackboard"
    GRADESCOPE = "Gradescope"
    OTHER = "other"


BRIGHTSPACE = re.compile(r"(?P<ids>\d+-\d+) - (?P<name>.+) - (?P<time>.*\d{4}.*)")
_CANVAS_FILE = r"(?:(?P<upload>\d+)_(?P<file>.+)|(?:text|link)\.html)"
# In al_pair_quorum.py, "pair" is a part of the student's name.
_LAST_SOLUTION_NAME = rf"(?!.+[\W_]{SOLUTION_NAME}$){SOLUTION_NAME}"
_PATTERNS = [
    (platform, re.compile(pattern, re.DOTALL))
    for platform, pattern in (
        (Platform.MOODLE, r"(?P<student>.+?)(?:_(?P<number>\d+))?_assignsubmission_[a-z]+_?(?P<file>.*)"),
        (
            Platform.BLACKBOARD,
            r"(?P<student>.+?)_attempt_(?P<attempt>\d{4}(?:-\d\d){5})(?:_(?P<file>.+)|\.txt)",
        ),
        (Platform.CANVAS, rf"(?:(?P<late>LATE)_)?(?P<student>anon_[^_]+)_{_CANVAS_FILE}"),
        (Platform.CANVAS, rf"(?P<student>.+?)(?:_(?P<late>LATE))?_(?P<number>\d+)_{_CANVAS_FILE}"),
        (Platform.GRADESCOPE, r"(?P<student>submission_\d+)"),
        (Platform.OTHER, rf"(?P<student>.+?)(?:_(?P<number>\d+))?[\W_]+(?P<file>{_LAST_SOLUTION_NAME})"),
    )
]


@dataclass(frozen=True, slots=True)
class ParsedName:
    """What the name of a file or folder says. A part that the name lacks is empty.

    Attributes:
        platform: The platform that writes such names.
        student: The student or group. On Blackboard it begins with the assignment's title.
        number: The ID of the student or group on the platform.
        attempt: The time of the attempt, which sorts chronologically.
        late: "LATE" if the platform marked the submission so.
        file: The name that the student gave to the file.
        folder: The whole name, if it is a folder that a person named.
        upload: The ID of the uploaded file on Canvas.
        author: What the names of all attempts of a student share, if the name is from Brightspace.
    """

    platform: Platform
    student: str
    number: str = ""
    attempt: str = ""
    late: str = ""
    file: str = ""
    folder: str = ""
    upload: str = ""
    author: str = ""


def parse_name(name: str, is_folder: bool, platform: Platform | None = None) -> ParsedName | None:
    """Parse a name at the top of a class archive. Return None for a file that names no student.

    Args:
        name: The name of the file or folder.
        is_folder: Whether it is a folder or a zip file.
        platform: The platform of the archive. A name in another form counts as chosen by a person. By
            default, the name itself decides.
    """
    is_zip = is_folder and name.lower().endswith(".zip")
    for writer, pattern in _PATTERNS:
        if platform is None and writer == Platform.CANVAS and is_folder and not is_zip:
            continue  # Canvas writes no folders, and alice_2026_12_01 has the form of its names
        if writer in (platform or writer, Platform.OTHER) and (found := pattern.fullmatch(name)):
            return _with_attempt(ParsedName(writer, **found.groupdict("")))
    if not is_folder:
        return None
    if is_zip:
        return parse_name(name[: -len(".zip")], True, platform)
    return _with_attempt(ParsedName(Platform.OTHER, name, folder=name))


def _with_attempt(name: ParsedName) -> ParsedName:
    """Read a time of Brightspace, such as "Sep 30, 2026 905 AM". Any other form stays a part of the name."""
    if name.platform == Platform.OTHER and (found := BRIGHTSPACE.fullmatch(name.student)):
        padded = re.sub(r" (?=\d{3} [AP]M$)", " 0", found["time"])  # 115 is not 11:05
        with suppress(ValueError):
            time = datetime.strptime(padded, "%b %d, %Y %I%M %p")  # noqa: DTZ007 (the names have no zone)
            return replace(name, attempt=time.isoformat(), author=f"{found['ids']} {found['name']}")
    return name
