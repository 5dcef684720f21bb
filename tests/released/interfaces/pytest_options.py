"""This module lists the options, settings and markers that the project adds to pytest."""

import argparse
import re
import sys
import tomllib
from functools import cache

import pytest

from tests.commands import ROOT
from tests.released.interfaces import Difference
from tests.released.interfaces.commands import compare_options, describe_parser
from tests.released.interfaces.probing import in_fork, is_project_file, without_error


def _listen(cls, method, listener):
    """Pass the arguments of each call that the project's code makes to this method on to ``listener``."""
    original = getattr(cls, method)

    def listening(self, *arguments, **keywords):
        if is_project_file(sys._getframe(1).f_code.co_filename):
            listener(*arguments, **keywords)
        return original(self, *arguments, **keywords)

    setattr(cls, method, listening)


def _probe(answer):
    parser = argparse.ArgumentParser(add_help=False)
    settings = []
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    markers = project["tool"]["pytest"]["ini_options"]["markers"]
    _listen(pytest.Parser, "addoption", parser.add_argument)
    _listen(pytest.OptionGroup, "addoption", parser.add_argument)
    _listen(pytest.Parser, "addini", lambda name, *_, **__: settings.append(name))
    _listen(pytest.Config, "addinivalue_line", lambda name, line: name == "markers" and markers.append(line))
    if status := pytest.main(["--markers", "-p", "no:cacheprovider"]):
        sys.exit(status)
    names = sorted({re.match(r"\w+", line)[0] for line in markers})
    answer({"flags": describe_parser(parser)["flags"], "settings": sorted(settings), "markers": names})


@cache
def _current():
    return in_fork(_probe)


def record():
    return without_error(_current())


def compare(old):
    new = _current()
    if "error" in new:
        yield Difference("missing", "pytest", new["error"])
        return
    yield from compare_options("pytest", old["flags"], new["flags"])
    for group in ("settings", "markers"):
        for name in sorted(set(old[group]) - set(new[group])):
            yield Difference("missing", f"pytest {name}", f"is not among the {group}")
