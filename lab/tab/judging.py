"""In the tab's worker, also where the browser switches no stacks: what needs no green threads."""

import sys
from argparse import Namespace
from collections.abc import Sequence
from pathlib import Path

from app.checker import __main__ as checker
from app.checker.command_line import say
from app.checker.history import HistoryError
from app.checker.timeline import page
from app.checker.timeline.__main__ import assessed_chapters


def judge(history: str, timeline: str) -> int:
    """What ``k8s-zk-template judge`` says of it, and its timeline."""
    return judge_with_options(history, [], timeline)


def judge_with_options(history: str, options: Sequence[str], timeline: str) -> int:
    """Check a history as ``k8s-zk-template judge`` does, and draw its timeline.

    Args:
        history: The path of the history file.
        options: Options of the checker, such as ``--initial-value=0``.
        timeline: The path to which the timeline is written.

    Returns:
        The checker's exit status.
    """
    status, assessment = checker.check_file([history, *options])
    if assessment is not None:
        try:
            drawn = page("What they asked and heard", assessed_chapters(assessment))
        except HistoryError as error:
            say(f"timeline: {error}", sys.stderr)
        else:
            Path(timeline).write_text(drawn, encoding="utf-8")
    return status


def orders(timeline: str) -> int:
    """Every order of events in a small world."""
    from proof import schedules

    return 0 if schedules.run(Namespace(steps=False, timeline=Path(timeline))) == "held" else 1
