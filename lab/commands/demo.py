"""This module is the command line of ``demo`` and ``tour``."""

from collections.abc import Sequence

from app.command_hints import Parser
from lab.commands.shared import Action, parser_for, supervise
from lab.demos import DEMOS, demo, tour
from lab.real_servers.backends import add_options


def main(argv: Sequence[str], program: str) -> int:
    """Run ``demo``, and return its exit status."""
    parser = _parser(
        demo,
        program,
        f"Name the scripts first ({', '.join(DEMOS)}; default: all three). The script easy also takes "
        "--live KEY=VALUE. You can name a course module instead, such as commit, which takes the options "
        f"of a tour. For a script's own help, run `{program} hard --help`.",
    )
    parser.add_argument(
        "--seed", type=int, metavar="N", help="with --simulated, repeat the run that had this seed"
    )
    return _run(demo, parser, argv)


def tour_main(argv: Sequence[str], program: str) -> int:
    """Run ``tour``, and return its exit status."""
    epilog = (
        f"Name the tours first ({', '.join(DEMOS)}; default: all three). The tour causal and the course "
        "modules run only if you name them. --history, --timeline and --trace need exactly one tour. "
        f"For a tour's own options, run `{program} hard --help`."
    )
    return _run(tour, _parser(tour, program, epilog), argv)


def _parser(command: Action, program: str, epilog: str) -> Parser:
    parser = parser_for(command, program, epilog)
    add_options(parser)
    parser.add_argument(
        "--simulated",
        action="store_true",
        help="use simulated ZooKeeper servers, even if real servers are available",
    )
    return parser


def _run(command: Action, parser: Parser, argv: Sequence[str]) -> int:
    help_flags = {"-h", "--help"} & {*argv[1:]}  # after a demo's name, the demo's own parser handles them
    arguments, rest = parser.parse_known_args([word for word in argv if word not in help_flags])
    arguments.rest = [*rest, *help_flags]
    return supervise(command, arguments)
