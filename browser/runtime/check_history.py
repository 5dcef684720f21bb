"""This module runs the history checker in the browser's web worker.

It needs no green threads, so it also works in browsers that cannot switch stacks.
"""

import json
import sys
from collections.abc import Sequence
from pathlib import Path

from app.checker import __main__ as checker
from app.checker.command_line import print_line
from app.checker.history import HistoryError
from app.viewer import page
from app.viewer.__main__ import assessed_chapters
from browser.runtime.textbook_report import textbook_report


def check_for_page(history: str, options: Sequence[str], timeline: str) -> int:
    """Check a history as ``k8s-zk-template judge`` does, and send the result to judge.html.

    The page draws a history in the textbook's notation itself. Any other history gets a timeline.

    Args:
        history: The path of the history file.
        options: Options of the checker, such as ``--initial-value=0``.
        timeline: The path to which the timeline is written.

    Returns:
        The checker's exit status.
    """
    import js

    status, report = checker.check_file([history, *options])
    assessment, verdict, diagram = report.assessment, report.verdict, None
    is_empty = assessment is not None and not (assessment.checked or assessment.left_out)
    if assessment is not None and assessment.is_textbook:
        diagram = textbook_report(
            assessment.history,
            has_real_time=assessment.has_real_time,
            is_at_rest=assessment.is_at_rest,
            other_times=assessment.other_times,
        )
    elif assessment is not None and not is_empty:
        try:
            drawn = page("Timeline of the history", assessed_chapters(assessment))
        except HistoryError as error:
            print_line(f"timeline: {error}", sys.stderr)
        else:
            Path(timeline).write_text(drawn, encoding="utf-8")
    result = {
        "verdict": verdict and {"outcome": verdict.outcome, "sentence": verdict.sentence},
        "isEmpty": is_empty,
        "refusal": report.refusal,
        "remarks": report.remarks,
        "whyNoFindings": report.why_no_rows,
        "findings": {
            model: row._asdict() | {"witness": [], "rule": ""} for model, row in report.rows.items()
        },
        "diagram": diagram,
    }
    js.outside.post({"result": json.dumps(result)})
    return status
