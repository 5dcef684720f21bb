"""This package grades a whole class: ``python -m homework collect``.

The command has three steps, and each step passes a plain value to the next.

1. Plan (``grading_plan``). Read the archive (``archive``, ``platform_file_names``, ``submissions``) and the
   gradebook (``gradebook_csv``, ``roster``, ``gradebook_columns``), and match the two (``student_matching``,
   ``platform_ids``, ``column_readings``). No student's code runs.
2. Grade (``batch_grading``). Run the grader on each submission, in ``containers`` or in ``local_processes``.
3. Report (``grade_export``, ``similarity``). Write the table, the gradebook and the feedback files.
"""


class PlanError(ValueError):
    """The input is unusable or ambiguous. The message gives the cause and the remedy in one line."""


def printable(text: str) -> str:
    """Return ``text`` on one line, with a question mark for each control character or undecodable byte."""
    return "".join(letter if letter.isprintable() else "?" for letter in " ".join(text.split()))
