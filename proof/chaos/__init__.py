"""This package implements ``make chaos``, a randomized fault-injection test on real processes.

Five workers and three ZooKeeper servers run under load while a seeded nemesis injects faults. Afterwards
proof/audit.py checks the histories, results and leftovers.

environment      the workers and their links, the servers, a disk that can be filled, and the search for leaks
chaos_worker     the ordinary worker, with the additional jobs in chaos_jobs
workloads        uploads with known results, configuration changes, a primary-backup group
fault_injection  the two sets of faults
runner           one run, its report, and the files that are saved after a violation
labels           the texts that the report shows for faults and guarantees
"""

import argparse
import json
import sys
import time
from pathlib import Path

from app.command_hints import command_hint
from proof.options import number_in_range

SUMMARY = "Inject random faults into real workers and servers, and check that nothing is lost or duplicated."
MINUTES = 2.0


def add_options(parser: argparse.ArgumentParser) -> None:
    """Add the options of ``python -m proof chaos`` to the parser."""
    add, kind = parser.add_argument, number_in_range("minutes", 0.1, 24.0 * 60)
    add(
        "--minutes",
        type=kind,
        default=MINUTES,
        metavar="M",
        help=f"inject faults for M minutes (default: {MINUTES:g})",
    )
    add(
        "--seed",
        type=int,
        default=time.time_ns() % 100_000,
        metavar="N",
        help="seed of the workload and the faults (default: random)",
    )
    add("--json", action="store_true", help="print one JSON object instead of the report")


def measure(hosts: str, options: argparse.Namespace) -> str:
    """Run the chaos test on the ensemble at ``hosts``, print the report and return the verdict's outcome."""
    from proof.chaos.runner import as_json, report_lines, run_chaos, save_evidence

    folder = Path(f"chaos-{options.seed}-{time.strftime('%H%M%S')}")
    print(f"chaos: {options.minutes:g} min, seed {options.seed}", file=sys.stderr, flush=True)
    report = run_chaos(hosts, 60 * options.minutes, options.seed, folder)
    print(json.dumps(as_json(report)) if options.json else "\n".join(report_lines(report)))
    if report.violations or report.incomplete_reason:
        repeat_command = command_hint("chaos", f"--minutes {options.minutes:g} --seed {options.seed}")
        saved_in = save_evidence(report, folder, repeat_command).resolve()
        print(f"chaos: saved the histories, logs and timelines in {saved_in}", file=sys.stderr)
    if not options.json:
        print(f"VERDICT {report.verdict.outcome}: {report.verdict.sentence}")
    return report.verdict.outcome
