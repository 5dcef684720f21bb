"""This module defines where the project's parts are.

The tuples hold paths relative to the top folder. A copy of the project, such as the image, may lack some.
"""

from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
EXAMPLES = TOP / "docs" / "examples"
EXERCISES = TOP / "docs" / "exercises"
# The folder, in the current directory, for the history and the timeline of a simulated run with a violation.
SIMULATION_RESULTS = "simulate-results"

# With this environment variable, no course module is taken from the current directory. The grader sets the
# variable, because a submission may write any file there.
IGNORE_CWD = "_LAB_IGNORE_CWD"
# With this variable, a demo adds its result as JSON. The grader cannot pass --json, because a course module's
# demo may choose its options itself.
ADD_REPORT = "_LAB_ADD_REPORT"

# The top-level packages. Each may import only those before it.
PACKAGES = ("app", "lab", "proof", "homework", "docs", "browser")

# The folders that a copy of the project needs for each purpose.
FOR_TOURS = ("app", "lab")
FOR_EXERCISES = (*FOR_TOURS, "docs/exercises")
FOR_SIMULATION = (*FOR_TOURS, "proof", "docs/examples")
FOR_GRADING = (*FOR_TOURS, "proof", "homework", "docs/examples")
FOR_BROWSER = (*FOR_GRADING, "docs/exercises", "browser/runtime")


def has_lab() -> bool:
    """Return whether this copy has the package ``lab`` and its commands, which the image lacks."""
    return (TOP / "lab").is_dir()
