"""This module is the command line of ``python -m lab play``."""

import argparse
import os
import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path

from app.command_hints import Parser
from app.demo.options import STANDARD_OUTPUT
from app.demo.timeline_option import require_writable
from app.demo.trace_option import write_trace
from app.errors import AppError
from app.exit_statuses import HELD, INTERRUPTED, STATUS_OF_VERDICT, USAGE
from lab.scenarios.game import Game
from lab.scenarios.interactive import Session
from lab.scenarios.scenario_file import MAX_MOVES, Scenario
from lab.scenarios.screen import Screen, advice
from lab.scenarios.solution import Solution
from lab.scenarios.transcripts import compare, play_lines, start_game, verdict_line

_INITIAL_WRITE = (
    "Before move 1, a client named init writes the initial value with your code. The verdict counts that "
    "write as an operation. A replica starts with nothing if your code did not store the value there."
)


def _parser(program: str) -> Parser:
    parser = Parser(
        prog=program,
        description="Decide the order of a protocol's messages by hand, and try to break its guarantee. "
        "The moves run against the real protocol code, on simulated servers.",
        epilog="docs/guides/scenarios.md describes the moves and the files.",
        allow_abbrev=False,
    )
    parser.add_argument(
        "file",
        nargs="?",
        type=Path,
        metavar="FILE",
        help=f"play the moves in this scenario file, at most {MAX_MOVES} (default: type the moves)",
    )
    parser.add_argument(
        "--interactive", action="store_true", help="after the moves in FILE, go on with moves that you type"
    )
    code = parser.add_mutually_exclusive_group()
    code.add_argument(
        "--variant",
        metavar="NAME",
        help="run this variant instead of the one in the first line: full (the correct version), naive or "
        "the name of an exercise",
    )
    code.add_argument(
        "--solution", type=Path, metavar="FILE", help="run your solution of a homework assignment"
    )
    parser.add_argument(
        "--compare",
        metavar="NAME",
        help="run the same moves on this variant too, and show where the two first differ",
    )
    parser.add_argument(
        "--timeline", type=Path, metavar="FILE", help="write an HTML page to FILE that replays the moves"
    )
    parser.add_argument(
        "--trace",
        type=Path,
        metavar="FILE",
        help="write every message, state change and fault to FILE, one JSON object per line "
        "(use - for standard output)",
    )
    return parser


def main(argv: Sequence[str], program: str, as_solution: Callable[[Path], Solution]) -> int:
    """Run the command, and return its exit status.

    Args:
        argv: The arguments.
        program: The command's name in messages.
        as_solution: Makes the file of ``--solution`` playable.
    """
    parser = _parser(program)
    given = parser.parse_args(argv)
    if given.timeline == STANDARD_OUTPUT:
        parser.error("--timeline needs a file name instead of -, for example timeline.html")
    files = [
        os.path.realpath(file) for file in (given.file, given.solution, given.timeline, given.trace) if file
    ]
    if len(set(files)) < len(files):
        parser.error("one file is named twice: choose another name for the file to write")
    try:
        with ExitStack() as stack:
            stack.enter_context(require_writable(given.timeline))
            if given.trace != STANDARD_OUTPUT:
                stack.enter_context(require_writable(given.trace, "--trace"))
            solution = as_solution(given.solution) if given.solution else None
            return _play(
                given, solution, Screen(sys.stderr if given.trace == STANDARD_OUTPUT else sys.stdout)
            )
    except AppError as error:
        print(f"{program}: {error}", *advice(error), sep="\n", file=sys.stderr)
        return USAGE
    except KeyboardInterrupt:
        return INTERRUPTED


def _play(given: argparse.Namespace, solution: Solution | None, screen: Screen) -> int:
    session = Session(screen, given.variant, solution)
    if given.file is None:
        game = session.choose_game()
    else:
        scenario = Scenario.read(given.file)
        game = start_game(scenario, variant=given.variant, solution=solution)
    if game is None:
        return HELD
    if given.compare is not None:
        Game(game.first_line, variant=given.compare).close()  # refuse an unknown name before the first move
    if solution is not None and " initial=" in game.first_line:
        screen.prose(_INITIAL_WRITE)
    if given.file is not None:
        for line, output in play_lines(game, scenario):
            screen.line(game, line, output)
    if given.file is None or given.interactive:
        game = session.play(game)
    with game:
        screen.say("")
        if given.compare is not None:
            screen.say(*compare(game, given.compare), "")
        title = given.file.name if given.file else game.first_line
        screen.say(*write_recordings(game, title, given.timeline, given.trace))
        screen.say(verdict_line(game))
        return STATUS_OF_VERDICT[game.position.verdict.outcome]


def write_recordings(game: Game, title: str, timeline: Path | None, trace_file: Path | None) -> list[str]:
    """Write the replay page and the trace of a game, if they are wanted, and return a line about each."""
    if timeline is None and trace_file is None:
        return []
    trace = game.trace(title)
    lines = [] if trace_file is None else [write_trace(trace, trace_file)]
    if timeline is None:
        return lines
    if not game.history().operations:
        return [*lines, f"timeline: no operations were recorded, so {timeline} was not written"]
    from app.viewer import Chapter, page  # most games draw no timeline, and this import is slow

    # An exercise's module runs the variant "full" on code that may be patched, so it is not called correct.
    heading = game.first_line if game.variant == "full" else game.variant
    chapter = Chapter(heading, game.history(), game.position.verdict, game.guarantee)
    try:
        timeline.write_text(page(title, [chapter], trace), encoding="utf-8", newline="\n")
    except OSError as error:
        return [*lines, f"timeline: {timeline} could not be written: {error.strerror}"]
    return [*lines, f"timeline: {timeline.resolve()} (open it in a browser)"]
