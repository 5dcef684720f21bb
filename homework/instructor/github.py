"""``homework autograder github NAME``: a workflow that grades each push to a student's repository.

It needs Actions alone, since GitHub Classroom has ended (https://github.com/orgs/community/discussions/205975).
What the grader says is on the run's page, and the run succeeds with full marks. The keys are those of
https://docs.github.com/en/actions/reference/workflows-and-actions/workflow-syntax
"""

from pathlib import Path

WORKFLOW = """\
name: Homework {name}
on: [push, workflow_dispatch]
permissions:
  contents: read
jobs:
  grade:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
          cache: pip
          cache-dependency-path: requirements.lock
      - run: pip install --no-deps --require-hashes -r requirements.lock
      - run: python -m homework {name} | sed -u 's/^/    /' | tee -a "$GITHUB_STEP_SUMMARY"
        shell: bash # sets pipefail, so that the grader's exit status counts
"""


def write(name: str, into: Path) -> None:
    """Raises OSError."""
    into.parent.mkdir(parents=True, exist_ok=True)
    into.write_text(WORKFLOW.format(name=name), encoding="utf-8")
