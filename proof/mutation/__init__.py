"""This package implements mutation testing (``make mutants``).

It checks that the simulation detects a wrong protocol: every mutant of proof/mutants must be killed.

- ``runner`` patches a copy of the source tree for each mutant and simulates it within a time limit. It
  reports the results in the terminal and in proof/mutation.md.
- ``demo_workload`` is a separate measurement of what the quorum demo's random workload detects by itself.
"""

import argparse
import sys
from pathlib import Path

from proof.options import number_in_range, output_folder

SUMMARY = "Run mutation tests: add one deliberate bug at a time, and check that the simulation finds it."
SECONDS = 60.0


def add_options(parser: argparse.ArgumentParser) -> None:
    """Add the command's options to ``parser``."""
    add = parser.add_argument
    add(
        "--only",
        action="extend",
        nargs="+",
        metavar="NAME",
        help="test only these mutants, or all mutants of these workloads",
    )
    kind, help_text = (
        number_in_range("seconds", 1.0, 3600.0),
        f"limit each mutant to S seconds of CPU time per core (default: {SECONDS:g})",
    )
    add("--seconds", type=kind, default=SECONDS, metavar="S", help=help_text)
    add("--from", type=int, default=1, dest="first", metavar="N", help="start with seed N (default: 1)")
    add(
        "--export",
        type=output_folder,
        metavar="FOLDER",
        help="save the histories of the unchanged code and of the mutants in FOLDER",
    )
    add("--into", type=Path, metavar="PAGE", help="also update the table in PAGE, such as proof/mutation.md")


def run(options: argparse.Namespace) -> str:
    """Run the selected mutants, print the verdict and return its outcome.

    The outcome is ``held`` if a checker killed every mutant and no checker faulted the unchanged code.

    Raises:
        BadSettingError: A mutant is unknown, or ``--into`` lacks an existing page or complete workloads.
    """
    from app.errors import BadSettingError
    from proof.mutants import catalogue
    from proof.mutation.runner import run_mutants, select_mutants, update_page, verdict

    workloads = {mutant.workload for mutant in catalogue()}
    if options.into and not (options.into.is_file() and {*(options.only or workloads)} <= workloads):
        raise BadSettingError(
            "--into needs an existing page and whole workloads: give --only workload names, not mutants"
        )
    results = run_mutants(select_mutants(options.only), options.seconds, options.first, options.export)
    if options.into:
        update_page(options.into, results)
        print(f"mutants: updated the table in {options.into}", file=sys.stderr)
    overall = verdict(results)
    print(f"VERDICT {overall.outcome}: {overall.sentence}")
    return overall.outcome
