"""This module lists the environment variables.

A worker's variable is recorded as "read": the code must read it while the other sections are checked. Other
variables may be read only in a run with servers. They are recorded as "constant", and it is enough that the
compiled code contains the name.
"""

import os
import re
import sys
from functools import cache
from importlib.machinery import SourceFileLoader
from types import CodeType

from app._project.folders import PACKAGES
from tests.commands import ROOT
from tests.released.interfaces import Difference, manual
from tests.released.interfaces.probing import VARIABLES_READ, is_project_file


def watch():
    """From now on, note each variable that the project's code reads."""
    original = type(os.environ).__getitem__

    def noting(environ, name):
        caller = sys._getframe(1)
        while caller and caller.f_code.co_name in ("get", "__contains__", "getenv"):
            caller = caller.f_back
        # A copy of the whole environment does not count: its caller is in the standard library.
        if caller and is_project_file(caller.f_code.co_filename):
            VARIABLES_READ.add(name)
        return original(environ, name)

    type(os.environ).__getitem__ = noting


def _strings_in(constant):
    if isinstance(constant, str):
        yield constant
    elif isinstance(constant, CodeType | tuple | frozenset):
        for part in getattr(constant, "co_consts", constant):
            yield from _strings_in(part)


@cache
def _strings_in_code():
    files = [*ROOT.glob("demo_*.py"), *(file for name in PACKAGES for file in (ROOT / name).rglob("*.py"))]
    return {text for file in files for text in _strings_in(SourceFileLoader("_", str(file)).get_code("_"))}


def record():
    sections = manual.page("settings.md").split("\n## ")
    first_columns = [" ".join(re.findall(r"^\|([^|]*)\|", section, re.M)) for section in sections]
    tables = [set(re.findall(r"`([A-Z][A-Z0-9_]+)`", column)) for column in first_columns if column]
    documented = set().union(*tables)
    in_code = VARIABLES_READ | _strings_in_code()
    for name in sorted(documented - in_code):
        print(f"not recorded: {name} is documented, but the code does not name it", file=sys.stderr)
    read_by_worker = tables[0] & VARIABLES_READ
    return {name: "read" if name in read_by_worker else "constant" for name in documented & in_code}


def compare(recorded):
    for name, evidence in recorded.items():
        if name not in VARIABLES_READ and (evidence == "read" or name not in _strings_in_code()):
            yield Difference("missing", f"variable {name}", "is not read")
