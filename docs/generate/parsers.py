"""This module finds the argument parser of a command without running the command.

The command reference is generated from these parsers, and the tests check documented commands against them.
"""

import argparse
import importlib
import sys
from collections.abc import Callable, Sequence
from typing import NoReturn
from unittest import mock

from app.demo.__main__ import tour
from lab.__main__ import COMMANDS


class _ParserReachedError(Exception):
    """Stops a program at the point where it would parse its arguments."""

    def __init__(self, parser: argparse.ArgumentParser, arguments: Sequence[str]) -> None:
        self.parser = parser
        self.arguments = list(arguments)


def subcommands(parser: argparse.ArgumentParser) -> dict[str, argparse.ArgumentParser]:
    """Return the parsers of a parser's subcommands, by name."""
    for action in actions(parser):
        if action.nargs == argparse.PARSER and isinstance(action.choices, dict):
            return action.choices
    return {}


def actions(parser: argparse.ArgumentParser) -> list[argparse.Action]:
    """Return the arguments and options of a parser, in the order of their definition."""
    return parser._actions  # noqa: SLF001 (argparse has no public way to list them)


def _first_parser(
    main: Callable[[list[str]], object], arguments: Sequence[str]
) -> tuple[argparse.ArgumentParser, list[str]]:
    """Run ``main`` up to its first parser, and follow the subcommands that the arguments name."""

    def stop(parser: argparse.ArgumentParser, words: Sequence[str], *_: object) -> NoReturn:
        raise _ParserReachedError(parser, words)

    try:
        with (
            mock.patch.object(argparse.ArgumentParser, "parse_known_args", stop),
            mock.patch("signal.signal"),  # a command sets up its process before it parses its arguments
            mock.patch("sys.argv", list(sys.argv)),
        ):
            main(list(arguments))
    except _ParserReachedError as reached:
        parser, rest = reached.parser, reached.arguments
    else:
        raise LookupError(f"{main.__module__} does not parse its arguments with argparse")
    while rest and rest[0] in subcommands(parser):
        parser, rest = subcommands(parser)[rest[0]], rest[1:]
    return parser, rest


def module_parser(module: str, arguments: Sequence[str] = ()) -> tuple[argparse.ArgumentParser, list[str]]:
    """Return the parser that handles ``python -m MODULE ARGUMENTS``, and the arguments that it receives.

    Raises:
        LookupError: The module's ``main`` function does not use argparse.
    """
    program = importlib.import_module(module)
    if hasattr(program, "__path__"):
        program = importlib.import_module(f"{module}.__main__")
    return _first_parser(program.main, arguments)


def demo_parser(name: str) -> argparse.ArgumentParser:
    """Return the parser of the tour "easy", "medium" or "hard"."""
    return _first_parser(tour(name).options, [])[0]


def command_names() -> list[str]:
    """Return every NAME that ``python -m lab NAME`` accepts."""
    return list(COMMANDS)
