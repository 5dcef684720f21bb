"""make passes each argument to its target, or refuses it before anything runs."""

import re
import shlex

import pytest

from tests.commands import ended, surroundings


def planned(goals):
    outer_make = "MAKEFLAGS", "MAKELEVEL", "OPTIONS", "PYTEST"
    return ended("make", "--dry-run", *shlex.split(goals), env=surroundings(*outer_make))


@pytest.mark.parametrize("target", ["test", "test-all"])
@pytest.mark.parametrize("path", ["tests/scripts", "tests/test_a.py::test_b[c-1]"])
def test_pytest_gets_the_path(target, path):
    (line,) = re.findall(r".* -m pytest .*", planned(f"{target} {path} PYTEST=-x").stdout)
    assert shlex.split(line)[-2:] == [path, "-x"]


def test_a_word_belongs_to_the_target_before_it():
    lines = re.findall(r" -m lab (.*)", planned("demo easy hard tour medium simulate quorum").stdout)
    assert [line.strip() for line in lines] == ["demo easy hard", "tour medium", "simulate quorum"]


@pytest.mark.parametrize(
    ("goals", "cause"),
    [
        ("lint app", "remove 'app'"),
        ("tests test", "after its target"),
        ("test OPTIONS=tests", "write PYTEST"),
        ("demo PYTEST=hard", "write OPTIONS"),
        ("site OPTIONS=--help", "remove it"),
        ("simulate SEED=3", "does not use SEED"),
    ],
)
def test_an_unused_argument_is_refused_in_one_line(goals, cause):
    process = planned(goals)
    assert (process.returncode, process.stdout, process.stderr.count("\n")) == (2, "", 1)
    assert cause in process.stderr


@pytest.mark.parametrize(
    "goals", ["demo ZK_HOSTS=127.0.0.1:1", "setup demo OPTIONS=hard", "help PYTHON=python3"]
)
def test_a_variable_that_is_used_is_accepted(goals):
    assert planned(goals).returncode == 0
