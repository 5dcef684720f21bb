"""This module has what the lab's own commands share: their parser, and the handling of signals and errors."""

import argparse
from collections.abc import Callable

from app.command_hints import Parser
from lab.interrupts import Interrupts
from lab.real_servers.backends import run_for_exit_status

Action = Callable[[argparse.Namespace, Interrupts], int]


def parser_for(action: Action, program: str, epilog: str | None = None) -> Parser:
    """Return a parser whose help text is the docstring of ``action``."""
    return Parser(prog=program, description=action.__doc__, epilog=epilog, allow_abbrev=False)


def supervise(action: Action, arguments: argparse.Namespace) -> int:
    """Call ``action``, so that a signal ends it only after its cleanup. Return the exit status."""
    with Interrupts() as interrupts:
        return run_for_exit_status(interrupts, lambda: int(action(arguments, interrupts)))
