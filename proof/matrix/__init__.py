"""This package implements ``make matrix``, which measures the guarantees that each replication mechanism
keeps.

The table has a row for each mechanism and a column for each guarantee.

mechanisms   the rows, and the guarantees that theory gives for each
schedule     the fault schedule, derived from a seed and shared by all rows
systems      the running system behind each row
runner       clients and fault injection (also used by chaos); runs all rows at once and checks the histories
table        the results as text, JSON and HTML
"""

import argparse
import json
import os
import sys
import time

from proof.matrix.mechanisms import NAMES
from proof.options import AddNames, name_list_type, output_folder

SUMMARY = "Measure which consistency guarantees each replication mechanism keeps, with and without faults."


def add_options(parser: argparse.ArgumentParser) -> None:
    """Add the options of ``python -m proof matrix`` to the parser."""
    add, help_text = parser.add_argument, f"measure only these mechanisms: {', '.join(NAMES)}"
    add(
        "--rows",
        action=AddNames,
        type=name_list_type("row", NAMES),
        default=NAMES,
        metavar="NAME[,NAME]",
        help=help_text,
    )
    add(
        "--seed",
        type=int,
        default=time.time_ns() % 100_000,
        metavar="N",
        help="seed of the workload and the faults (default: random)",
    )
    add("--json", action="store_true", help="print one JSON object instead of the table")
    add(
        "--html",
        type=output_folder,
        metavar="DIR",
        help="also write the table and a timeline of each violation to DIR, as HTML",
    )


def measure(hosts: str, options: argparse.Namespace) -> str:
    """Run the matrix on the ensemble at ``hosts``, print the results and return the verdict's outcome."""
    from proof.matrix import runner, table

    if "LAB_CONTROL" not in os.environ:
        print(
            "matrix: server faults are skipped, because this command cannot control the servers in ZK_HOSTS",
            file=sys.stderr,
        )
    rows = runner.measure(hosts, options.rows, options.seed)
    verdict = table.verdict(rows)
    if options.json:
        summary = {"verdict": verdict.outcome, "sentence": verdict.sentence}
        print(json.dumps({**table.as_json(rows, options.seed), **summary}))
    else:
        print(table.as_text(rows, options.seed), end="\n\n")
    if options.html is not None:
        written = table.write(options.html, rows, options.seed)
        print(f"html: {written.resolve()} (open it in a browser)", file=sys.stderr)
    if not options.json:
        print(f"VERDICT {verdict.outcome}: {verdict.sentence}")
    return verdict.outcome
