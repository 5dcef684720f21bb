"""This module is the command line of ``demo`` and ``tour``."""

import argparse
from collections.abc import Callable, Sequence

from lab._commands.shared import parser_for, supervise
from lab.demos import DEMOS, demo, tour
from lab.interrupts import Interrupts
from lab.zookeeper.backends import add_options


def main(argv: Sequence[str], program: str) -> int:
    """Run ``demo``, and return its exit status."""
    return _main(demo, argv, program)


def tour_main(argv: Sequence[str], program: str) -> int:
    """Run ``tour``, and return its exit status."""
    return _main(tour, argv, program)


def _main(command: Callable[[argparse.Namespace, Interrupts], int], argv: Sequence[str], program: str) -> int:
    parser = parser_for(
        command,
        program,
        f"Give the names of the demos first ({', '.join(DEMOS)}; default: all three), and then the options. "
        "The demos causal and commit run only if you name them. "
        "--servers and --backend only choose the servers. Each demo gets all other options, "
        "and any such option makes a script run its tour. "
        f"For a demo's own help, run `{program} hard --help`.",
    )
    add_options(parser)
    parser.add_argument(
        "--simulated",
        action="store_true",
        help="run the tours on simulated ZooKeeper servers, even if real servers are available",
    )
    help_flags = {"-h", "--help"} & {*argv[1:]}  # after a demo's name, the demo's own parser handles them
    arguments, rest = parser.parse_known_args([word for word in argv if word not in help_flags])
    arguments.rest = [*rest, *help_flags]
    return supervise(command, arguments)
