"""This module writes the checker's results below each ``history`` block of the docs.

The histories are read and checked as ``python -m lab judge`` does it.
"""

import re
import textwrap

from app.checker.check_all_models import Finding
from app.checker.file_verdict import assess
from app.checker.formats import read_recording
from app.checker.textbook_models import TEXTBOOK_MODELS, TextbookModel

HISTORY = re.compile(r"^(?P<block>```history\n(?P<text>.*?)^```\n)(?:Checker: .*?\n(?=\n|\Z))?", re.S | re.M)
_LINE_WIDTH = 120


def findings_of(text: str) -> dict[TextbookModel, Finding]:
    """Return the finding for each model on a history in the textbook's notation, strongest model first."""
    found = dict(assess(read_recording(text)).findings())
    return {model: found[model] for model in TEXTBOOK_MODELS}


def with_current_verdicts(page: str) -> str:
    """Return the text of a page with the checker's current results below each of its histories."""
    return HISTORY.sub(lambda history: f"{history['block']}{_results(history['text'])}\n", page)


def _results(text: str) -> str:
    """List the models by verdict, except those that no operation tests."""
    findings = findings_of(text)
    sentences = []
    for verdict in ("violated", "undecided", "held"):
        models = [name for name, found in findings.items() if found.verdict == verdict and found.operations]
        if models:
            sentences.append(f"**{verdict.capitalize()}:** {', '.join(models)}.")
    return textwrap.fill(f"Checker: {' '.join(sentences)}", _LINE_WIDTH, break_on_hyphens=False)
