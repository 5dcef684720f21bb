"""These tests check that the README begins with the commands for a new user, and that they work."""

import textwrap

from docs.generate.parsers import module_parser
from tests.commands import ROOT
from tests.docs.pages import blocks, commands

LINES = commands("README.md")


def test_the_readme_begins_with_the_demo_and_the_tests():
    assert LINES[:2] == ["make demo", "make test"]


def test_make_lab_starts_five_workers_with_restart():
    """The effect of `--restart` is tested in tests/lab/test_up.py."""
    parser, arguments = module_parser("lab", ["lab"])
    options = parser.parse_args(arguments)
    assert (options.restart, options.workers, options.port) == (True, 5, 8080)


def test_the_code_in_the_readme_is_that_of_the_script():
    shown, _ = (block.text for block in blocks("README.md") if block.kind == "python")
    assert textwrap.indent(shown, " " * 8) in (ROOT / "demo_hard_quorum.py").read_text(encoding="utf-8")
