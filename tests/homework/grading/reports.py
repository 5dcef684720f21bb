"""This module imitates what the grader's child processes report."""

import json


def demo_report(verdict, sentence, last_act=""):
    """Return the line that a demo prints with ``--json``, with the keys that the grader reads."""
    return json.dumps({"demo": "hard", "verdict": verdict, "sentence": sentence, "last_act": last_act})
