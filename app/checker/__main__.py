"""python -m app.checker HISTORY.jsonl: which models the registers of a history kept, whoever wrote it."""

import os
import sys
import time
from collections.abc import Sequence

from app.checker.command_line import USAGE, Parser, in_time, read_file, say
from app.checker.guarantees import GUARANTEES, judged
from app.checker.history import HistoryError
from app.checker.linearizability import check_registers
from app.checker.verdict import substance

PROGRAM = globals().get("PROGRAM", "python -m app.checker")  # or as the laboratory was told to run it
# As a demo ends.
_STATUS = {"held": 0, "violated": 1, "in doubt": 4}
_INTERRUPTED = 130
_A_DAY_S = 86_400


def main(argv: Sequence[str] | None = None) -> int:
    """The verdict: is every key linearizable? Then a line for each model. Returns a demo's status."""
    parser = Parser(prog=PROGRAM, description="Which models the registers of a history kept.")
    parser.add_argument("history", metavar="HISTORY.jsonl", help="what a demo's --history wrote; - for stdin")
    parser.add_argument(
        "--limit-s", type=float, default=10, metavar="S", help="for a search, and for all models (10)"
    )
    given = parser.parse_args(argv)
    if not 0 <= given.limit_s <= _A_DAY_S:
        parser.error(f"--limit-s takes seconds, from 0 to {_A_DAY_S}")
    try:
        return _judge(given.history, given.limit_s)
    except KeyboardInterrupt:
        return _INTERRUPTED


def _judge(name: str, limit_s: float) -> int:
    try:
        whose, history = read_file(name)
        deadline = time.monotonic() + limit_s
        verdict = check_registers(history, lambda steps: time.monotonic() > deadline)
    except (HistoryError, OSError) as error:
        why = error.strerror if isinstance(error, OSError) else error
        say(f"checker: {name}: {why}", sys.stderr)
        return USAGE
    verdict = verdict if whose else substance(history.operations, verdict)
    last, open_questions = f"VERDICT {verdict.outcome}: {verdict.sentence}", list(GUARANTEES)
    try:
        if whose:
            say(f"FORMAT {whose}", sys.stdout)
        say(last, sys.stdout)
        for guarantee, finding in in_time(judged(history), limit_s):
            say(f"{guarantee} {finding.verdict}: {finding.sentence}", sys.stdout)
            open_questions.remove(guarantee)
        for guarantee in open_questions:
            late = f"not within {limit_s:g} s (--limit-s gives it more)"
            say(f"{guarantee} undecided: {late}", sys.stdout)
    except HistoryError as error:
        say(f"the other models can't be judged: {error}", sys.stdout)
    except BrokenPipeError:  # `head -1` has what it wants
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
    if not sys.stdout.isatty():  # a script takes the last line
        say(last, sys.stdout)
    return _STATUS[verdict.outcome]


if __name__ == "__main__":
    sys.exit(main())
