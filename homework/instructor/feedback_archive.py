"""This module writes feedback.zip, with which Moodle and Canvas return the feedback files of a whole class.

Moodle takes the participant from a folder NAME_ID_PLUGINTYPE_PLUGIN (is_valid_filename_for_import in
mod/assign/feedback/file/importziplib.php, commit 0203d8f2). Canvas takes the user's ID and the ID of one of
that user's uploads from a file's name (infer_comment_context_from_filename in the class
AbstractAssignment, commit 026bcd1a). Both split a name at its underscores.
"""

import io
import re
import zipfile
from collections.abc import Mapping

from homework.instructor.platform_file_names import ParsedName, Platform

PLATFORMS = (Platform.MOODLE, Platform.CANVAS)
_MAX_NAME_LETTERS = 40


def path_in_archive(name: ParsedName) -> str | None:
    """Return the path that delivers a feedback file to a submission's author, or None if there is none."""
    student = re.sub(r"[\W_]+", " ", name.student).strip()[:_MAX_NAME_LETTERS]
    if name.platform == Platform.MOODLE and name.number:
        # Before version 4.1, Moodle requires the last underscore. Later versions accept it.
        return f"{student}_{name.number}_assignsubmission_file_/feedback.txt"
    if name.platform != Platform.CANVAS or not name.upload:
        return None
    if not name.number:  # anon_ID
        return f"{name.student}_{name.upload}_feedback.txt"
    student = student.replace(" ", "")
    if student.isdigit() or student == "anon":  # Canvas would take the name for an ID
        student = f"student{student}"
    return f"{student}_{name.number}_{name.upload}_feedback.txt"


def packed(files: Mapping[str, str]) -> bytes:
    """Return a zip file with these texts, by their paths."""
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w", zipfile.ZIP_DEFLATED) as archive:
        for path, text in files.items():
            archive.writestr(path, text)
    return content.getvalue()
