"""These tests check that the README begins with the commands for a new user, and that they work."""

import re
import textwrap

import pytest

from docs.generate.parsers import module_parser
from lab.prepare import SUPPORTED, format_version
from tests.commands import ROOT
from tests.docs.pages import blocks, commands

LINES = commands("README.md")


def test_the_readme_begins_with_the_demo_and_the_tests():
    assert LINES[:2] == ["make demo", "make test"]


@pytest.mark.parametrize("command", ["make deploy", "kubectl exec", "pytest --zookeeper container"])
def test_the_first_screen_has_a_command_for_each_use(command):
    assert command in "\n".join((ROOT / "README.md").read_text(encoding="utf-8").splitlines()[:24])


@pytest.mark.parametrize("page", ["README.md", "docs/guides/install.md"])
def test_an_environment_is_created_with_the_supported_python(page):
    """The default Python of most systems is older."""
    versions = re.findall(r"([\d.]*) -m venv", (ROOT / page).read_text(encoding="utf-8"))
    assert set(versions) == {format_version(SUPPORTED)}


def test_make_lab_starts_five_workers_with_restart():
    """The effect of `--restart` is tested in tests/lab/test_up.py."""
    parser, arguments = module_parser("lab", ["lab"])
    options = parser.parse_args(arguments)
    assert (options.restart, options.workers, options.port) == (True, 5, 8080)


def test_the_code_in_the_readme_is_that_of_the_script():
    (shown,) = (block.text for block in blocks("README.md") if block.kind == "python")
    assert textwrap.indent(shown, " " * 8) in (ROOT / "demo_hard_quorum.py").read_text(encoding="utf-8")
