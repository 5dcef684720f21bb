"""This module runs the history checker in the browser's web worker.

It needs no green threads, so it also works in browsers that cannot switch stacks.
"""

import json
import sys
from collections.abc import Sequence
from pathlib import Path

from app.checker import __main__ as checker
from app.checker.command_line import load_recording, print_line
from app.checker.history import HistoryError
from app.viewer import page
from app.viewer.__main__ import assessed_chapters
from browser.runtime.textbook_report import textbook_report


def _judge(history: str, options: Sequence[str], timeline: str) -> int:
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
            drawn = page("Timeline of the history", assessed_chapters(assessment))
        except HistoryError as error:
            print_line(f"timeline: {error}", sys.stderr)
        else:
            Path(timeline).write_text(drawn, encoding="utf-8")
    return status


def check_for_page(history: str, options: Sequence[str], timeline: str) -> int:
    """Check a history for judge.html. The arguments and the result are those of ``_judge``.

    The page draws a history in the textbook's notation itself, so it gets a report instead of a timeline.
    """
    import js

    try:
        is_textbook = load_recording(history).is_textbook
    except HistoryError:
        is_textbook = False  # the checker reports the error
    if not is_textbook:
        return _judge(history, options, timeline)
    status, assessment = checker.check_file([history, *options])
    if assessment is not None:
        report = textbook_report(
            assessment.history,
            has_real_time=assessment.has_real_time,
            is_at_rest=assessment.is_at_rest,
            other_times=assessment.other_times,
        )
        js.outside.post({"report": json.dumps(report)})
    return status
