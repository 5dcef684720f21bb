"""This module is the command line of ``check``."""

import argparse
from collections.abc import Sequence

from lab import check as prerequisites
from lab.commands.shared import parser_for, supervise
from lab.interrupts import Interrupts


def main(argv: Sequence[str], program: str) -> int:
    """Run ``check``, and return its exit status."""
    return supervise(check, parser_for(check, program).parse_args(argv))


def check(arguments: argparse.Namespace, interrupts: Interrupts) -> int:
    """Check which prerequisites this machine has, and print how to get the others. Change nothing."""
    return prerequisites.main([])
