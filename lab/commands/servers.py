"""This module has the commands that start only ZooKeeper servers: ``run`` and ``servers``."""

import argparse
import json
import os
import random
import re
import shutil
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from app.os_support import python_path
from app.project.folders import TOP
from lab.commands.shared import parser_for, supervise
from lab.console import print_to_stderr
from lab.interrupts import Interrupted, Interrupts
from lab.real_servers.backends import add_options, controlled_ensemble, environment


def run_main(argv: Sequence[str], program: str) -> int:
    """Run ``run``, and return its exit status."""
    parser = parser_for(run, program)
    add_options(parser)
    parser.add_argument(
        "--simulated",
        action="store_true",
        help="run a kazoo script on three simulated servers, in virtual time. COMMAND is then SCRIPT.py",
    )
    parser.add_argument(
        "--seed", type=int, metavar="N", help="with --simulated, repeat the run that had this seed"
    )
    parser.add_argument(
        "argv",
        nargs=argparse.REMAINDER,
        metavar="-- COMMAND...",
        help=(
            "the command and its arguments. It finds the servers in the environment variable ZK_HOSTS. If "
            "ZK_HOSTS is not already set, servers are started, and the command can inject faults into them "
            "through the socket in LAB_CONTROL. --simulated ignores your ZK_HOSTS, and has no such socket"
        ),
    )
    arguments = parser.parse_args(argv)
    if not _command_in(arguments):
        parser.error(f"the command to run is missing: use {program} -- COMMAND...")
    if not arguments.simulated:
        if arguments.seed is not None:
            parser.error("--seed cannot repeat a run on real servers: add --simulated")
        return supervise(run, arguments)
    if any(getattr(arguments, name) != parser.get_default(name) for name in ("servers", "backend")):
        parser.error("--simulated always uses three simulated servers: remove --servers and --backend")
    script = Path(_script_in(arguments)[0])
    if script.suffix != ".py" or not script.is_file():
        parser.error(f"{script} is not a Python file: use {program} --simulated -- SCRIPT.py")
    return supervise(_run_simulated, arguments)


def _script_in(arguments: argparse.Namespace) -> list[str]:
    """Return the script with its arguments. A command for real servers has an interpreter before them."""
    first, *rest = _command_in(arguments)
    return rest if rest and re.fullmatch(r"python[\d.]*(\.exe)?", Path(first).name) else [first, *rest]


def _run_simulated(arguments: argparse.Namespace, interrupts: Interrupts) -> int:
    seed = random.randrange(1, 10_000) if arguments.seed is None else arguments.seed
    print_to_stderr(f"using simulated ZooKeeper servers, with the seed {seed}")
    command = [
        sys.executable,
        "-P",
        "-m",
        "lab.pytest_plugin.simulated_script",
        str(seed),
        *_script_in(arguments),
    ]
    # The hash seed fixes the order of the script's sets.
    return interrupts.run(command, {**os.environ, "PYTHONPATH": python_path(TOP), "PYTHONHASHSEED": "0"})


def _command_in(arguments: argparse.Namespace) -> list[str]:
    return list(arguments.argv[1:] if arguments.argv[:1] == ["--"] else arguments.argv)


def run(arguments: argparse.Namespace, interrupts: Interrupts) -> int:
    """Start ZooKeeper servers, run a command that uses them, and exit with the command's exit status."""
    command = _command_in(arguments)
    if shutil.which(command[0]) is None:  # fail before any servers are started
        return interrupts.run(command, os.environ)
    with environment(arguments, interrupts) as variables:
        return interrupts.run(command, variables)


def servers_main(argv: Sequence[str], program: str) -> int:
    """Run ``servers``, and return its exit status."""
    parser = parser_for(servers, program)
    add_options(parser)
    parser.add_argument("--json", action="store_true", help="print the addresses as one line of JSON")
    parser.add_argument(
        "--until-stdin-closes",
        action="store_true",
        help="also stop the servers when standard input is closed",
    )
    return supervise(servers, parser.parse_args(argv))


def servers(arguments: argparse.Namespace, interrupts: Interrupts) -> int:
    """Start ZooKeeper servers, print their addresses, and keep them running until Ctrl-C."""
    if arguments.until_stdin_closes:
        interrupts.end_with_stdin()
    with controlled_ensemble(arguments, interrupts) as ensemble:
        summary = {"zk_hosts": ensemble.hosts, "control": ensemble.control, "backend": ensemble.backend}
        rows = [server.row() for server in ensemble.servers]
        as_shell = f"export ZK_HOSTS={ensemble.hosts} LAB_CONTROL={ensemble.control}"
        if not arguments.json:  # this cannot be a comment in the line, because an interactive zsh has none
            print_to_stderr("press Ctrl-C to stop the servers")
        print(json.dumps({**summary, "servers": rows}) if arguments.json else as_shell, flush=True)
        with suppress(Interrupted):
            while True:
                interrupts.sleep(3600)
    return 0
