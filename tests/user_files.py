"""These helpers tell the project's files from those that a reader of its guides has added.

A test of the project's own rules must pass whatever a user has saved beside the project's files.
"""

from lab.course_modules import scripts
from lab.project_files import listed
from tests.commands import ROOT


def without_user_files(files):
    """Return those of the files that are tests, or that lab/project_files.txt lists."""
    known = {ROOT / name for name in listed()}
    return [file for file in files if file in known or file.is_relative_to(ROOT / "tests")]


def user_modules():
    """Return the names of the course modules that a user has added."""
    shipped = without_user_files(scripts().values())
    return {name for name, script in scripts().items() if script not in shipped}
