"""This module is the command line of ``up``, which ``make lab`` runs."""

import argparse
import os
from collections.abc import Sequence
from pathlib import Path

from app.exit_statuses import UNREACHABLE
from app.os_support import restart_reproducibly
from lab import up as cluster
from lab.commands.shared import parser_for, supervise
from lab.commands.web_ui_options import add_web_ui_options
from lab.console import print_to_stderr
from lab.course_modules import lessons
from lab.interrupts import Interrupts
from lab.real_servers.backends import (
    add_options,
    controlled_ensemble,
    enter_if_available,
    hosts_from_environment,
    refuse_options,
)
from lab.workers import WorkersError


def main(argv: Sequence[str], program: str) -> int:
    """Run ``up``, and return its exit status."""
    parser = parser_for(up, program)
    add_options(parser)
    parser.add_argument(
        "--workers",
        type=int,
        choices=range(1, 21),
        default=5,
        metavar="N",
        help="number of workers, from 1 to 20 (default: 5)",
    )
    parser.add_argument(
        "--restart",
        action="store_true",
        help="restart a worker when it exits or is killed; `lab` sets this option, so only `up` needs it",
    )
    parser.add_argument(
        "--week",
        type=_module_folder,
        metavar="NAME",
        help="add the steps of this course module to the lesson in the web UI",
    )
    parser.add_argument(
        "--simulated",
        action="store_true",
        help="simulate the servers and workers in one process, even if real servers are available",
    )
    parser.add_argument(
        "--json",
        action="store_true",
        help="print the addresses and process IDs as one line of JSON; a simulated lab prints only its URL",
    )
    add_web_ui_options(parser)
    try:
        return supervise(up, parser.parse_args(argv))
    except WorkersError as exc:
        print_to_stderr(f"cannot run the workers: {exc}")
        return UNREACHABLE


def up(arguments: argparse.Namespace, interrupts: Interrupts) -> int:
    """Start ZooKeeper servers and workers, print the address of the web UI, and run until Ctrl-C."""
    if arguments.week:
        os.chdir(arguments.week)  # workers look for the lesson in the current folder
    if arguments.simulated:
        refuse_options(arguments, "--simulated is given")
        print_to_stderr(f"simulating {arguments.workers} workers and their ZooKeeper servers in one process")
    elif hosts_from_environment(arguments):
        return cluster.run(None, arguments, interrupts)
    else:
        with enter_if_available(controlled_ensemble(arguments, interrupts), arguments) as ensemble:
            if ensemble is not None:
                return cluster.run(ensemble, arguments, interrupts)
    if arguments.share:
        print_to_stderr(
            "--share is ignored, because a simulated lab cannot be shared: it needs real ZooKeeper servers"
        )
    as_json = ["--json"] if arguments.json else []
    return restart_reproducibly(
        "-m", "lab.simulated.up", str(arguments.port), str(arguments.workers), *as_json
    )


def _module_folder(name: str) -> Path:
    if (folder := lessons().get(name)) is None:
        known = ", ".join(lessons()) or "none"
        raise argparse.ArgumentTypeError(
            f"there is no course module {name!r} with a questions.toml; available modules: {known}"
        )
    return folder
