"""This module lists the targets of the Makefile. It asks ``make -n``, which runs none of them."""

import re
from functools import cache

from tests.commands import ended, surroundings
from tests.released.interfaces import Difference, manual


def _make(*arguments):
    variables = surroundings("MAKEFLAGS", "MAKELEVEL", "MAKEOVERRIDES", "MFLAGS") | {"LC_ALL": "C"}
    return ended("make", *arguments, env=variables)


@cache
def _has_target(target):
    process = _make("-n", target)
    return process.returncode == 0 and "Nothing to be done" not in process.stdout


def record():
    in_help = re.findall(r"^ *([a-z-]+)", _make("help").stdout, re.M)
    in_manual = re.findall(r"`make ([a-z-]+)", "".join(manual.pages().values()))
    return sorted(filter(_has_target, {*in_help, *in_manual}))


def compare(recorded):
    for target in recorded:
        if not _has_target(target):
            yield Difference("missing", f"make {target}", "is not a target")
