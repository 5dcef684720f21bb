"""Every command of the project, by the names that make has: ``python -m lab NAME``."""

import argparse
import json
import os
import re
import runpy
import shutil
import signal
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NoReturn

if __name__ == "__main__":  # until signals are noted: the imports take a second
    signal.signal(signal.SIGINT, lambda number, frame: os._exit(128 + number))

from app.place import INSTALLED, installed
from app.system import begin_again
from lab import check as looks, up as cluster
from lab.backends import UNREACHABLE, add_options, environment, given_hosts, if_there, laboratory, status_of
from lab.console import Parser, print_to_stderr
from lab.demos import DEMOS, demo
from lab.deploy import deploy, undeploy
from lab.entrance import PAGE_PORT
from lab.interrupts import Interrupted, Interrupts
from lab.kubectl import ClusterError, context_of
from lab.kubernetes_page import page
from lab.weeks import TOP, lessons
from lab.workers import WorkersError

Command = Callable[[argparse.Namespace, Interrupts], int]
# Commands of other packages, which this one never imports: module, its first words, and what it does.
ELSEWHERE = {
    "homework": (["homework"], "grade your answer to an assignment, or a class's (collect FOLDER)"),
    "judge": (["app.checker"], "what a history kept: yours, or Jepsen's, Maelstrom's, Porcupine's (FILE)"),
    "timeline": (["app.checker.timeline"], "draw a history (FILE)"),
    "look": (["app.look"], "look at a znode of ZK_HOSTS (PATH)"),
    "simulate": (["proof", "simulate"], "seed after seed on a simulated ensemble"),
    "matrix": (["proof", "matrix"], "ten mechanisms, nine guarantees, measured under faults"),
    "chaos": (["proof", "chaos"], "load and faults on five workers: was anything lost?"),
    "bench": (["proof", "bench"], "speed beside raw ZooKeeper calls"),
    "power": (["proof", "power"], "does the simulation convict wrong protocols?"),
    "schedules": (["proof", "schedules"], "every order of events in a small world"),
    "test-cluster": (["proof", "cluster"], "README's commands, with faults, on your Kubernetes cluster"),
}


def main(argv: Sequence[str]) -> int:
    if Path(sys.argv[0]).stem == INSTALLED and Path.cwd() != TOP:
        os.environ["LAB_INSTALLED"] = "1"  # also from a clone (`pip install -e .`): its Makefile isn't here
    if argv and argv[0] in ELSEWHERE:
        (module, *words), _ = ELSEWHERE[argv[0]]
        typed = {"PROGRAM": f"{_program()} {argv[0]}"}  # --help and refusals begin with it
        sys.argv = [module, *words, *argv[1:]]
        signal.signal(signal.SIGINT, signal.default_int_handler)  # which they count on
        runpy.run_module(module, typed, run_name="__main__", alter_sys=True)
        return 0  # it has ended the process itself, unless all is well
    asked = {"-h", "--help"} & {*argv[2:]} if argv[:1] == ["demo"] else set()  # of that demo, not of us
    arguments, rest = _parser().parse_known_args([word for word in expanded(argv) if word not in asked])
    arguments.rest = [*rest, *asked]
    if rest and arguments.command is not demo:
        _parser().error(f"unrecognized arguments: {' '.join(rest)}")
    with Interrupts() as interrupts:
        try:
            return status_of(interrupts, lambda: int(arguments.command(arguments, interrupts)))
        except WorkersError as exc:
            print_to_stderr(f"no workers: {exc}")
            return UNREACHABLE
        except ClusterError as exc:
            print_to_stderr(looks.explain_failure(exc))
            return UNREACHABLE


def expanded(argv: Sequence[str]) -> Sequence[str]:
    """`make lab` has a name of its own here, too."""
    return ["up", "--restart", *argv[1:]] if argv[:1] == ["lab"] else argv


def run(arguments: argparse.Namespace, interrupts: Interrupts) -> int:
    """run a command on an ensemble (ZK_HOSTS and LAB_CONTROL in its environment); its status is ours"""
    command = arguments.argv[1:] if arguments.argv[:1] == ["--"] else arguments.argv
    if not command:
        _parser().error(f"run what? {_program()} run -- COMMAND...")
    if shutil.which(command[0]) is None:  # it fails at once, before servers start for it
        return interrupts.run(command, os.environ)
    with environment(arguments, interrupts) as surroundings:
        return interrupts.run(command, surroundings)


def servers(arguments: argparse.Namespace, interrupts: Interrupts) -> int:
    """start an ensemble, print where it is, keep it until a signal ends it"""
    if arguments.until_stdin_closes:
        interrupts.end_with_stdin()
    with laboratory(arguments, interrupts) as ensemble:
        whole = {"zk_hosts": ensemble.hosts, "control": ensemble.control, "backend": ensemble.backend}
        rows = [server.row() for server in ensemble.servers]
        as_shell = f"export ZK_HOSTS={ensemble.hosts} LAB_CONTROL={ensemble.control}  # until Ctrl-C here"
        print(json.dumps({**whole, "servers": rows}) if arguments.json else as_shell, flush=True)
        with suppress(Interrupted):
            while True:
                interrupts.sleep(3600)
    return 0


def up(arguments: argparse.Namespace, interrupts: Interrupts) -> int:
    """start an ensemble and workers, print where the page is, keep them until a signal ends them"""
    if arguments.week:
        os.chdir(arguments.week)  # where workers look for another lesson
    if arguments.simulated:
        whole = f"{arguments.workers} workers and their servers in one process"
        print_to_stderr(f"simulated, as asked for: {whole}")
    elif given_hosts():
        return cluster.run(None, arguments, interrupts)
    else:
        with if_there(laboratory(arguments, interrupts), arguments) as ensemble:
            if ensemble is not None:
                return cluster.run(ensemble, arguments, interrupts)
    if arguments.share:
        print_to_stderr("nobody else can look on: --share needs workers with processes of their own")
    as_json = ["--json"] if arguments.json else []
    return begin_again("-m", "lab.simulated.up", str(arguments.port), str(arguments.workers), *as_json)


def check(arguments: argparse.Namespace, interrupts: Interrupts) -> int:
    """is this machine ready for the class? Looks, says what would help, and changes nothing"""
    return looks.main([])


def _port(text: str) -> int:
    if not text.isdecimal() or int(text) > 65_535:
        raise argparse.ArgumentTypeError(f"{text!r} is not a port; 0 is any that is free")
    return int(text)


def _week(name: str) -> Path:
    if (folder := lessons().get(name)) is None:
        known = ", ".join(lessons()) or "none"
        raise argparse.ArgumentTypeError(f"no week {name!r} has a questions.toml; those that have: {known}")
    return folder


def _program() -> str:
    """As it can be typed."""
    return installed() if Path(sys.argv[0]).stem == INSTALLED else "python -m lab"


class _Version(argparse.Action):
    """It stands in a file that a copy of the code may lack."""

    def __call__(self, parser: argparse.ArgumentParser, *_: Any) -> NoReturn:
        project = (TOP / "pyproject.toml").read_text(encoding="utf-8")
        version = re.findall(r'^version = "(.+)"', project, re.M)[0]
        print(f"{INSTALLED} {version}")
        parser.exit()


def _parser() -> argparse.ArgumentParser:
    others = [f"  {name:<14}{does}" for name, (_, does) in ELSEWHERE.items()]
    parser = Parser(
        prog=_program(),
        description="One machine as a laboratory.",
        epilog="\n".join(
            ["more commands, each with its own --help:", "  lab           up --restart", *others]
        ),
        formatter_class=argparse.RawDescriptionHelpFormatter,
        allow_abbrev=False,
    )
    parser.add_argument("--version", action=_Version, nargs=0, help="say which release this is")
    commands = parser.add_subparsers(metavar="COMMAND", required=True)

    def add(
        command: Command, epilog: str | None = None, *, on_servers: bool = True
    ) -> argparse.ArgumentParser:
        name, text = command.__name__, command.__doc__
        sub = commands.add_parser(name, help=text, description=text, epilog=epilog, allow_abbrev=False)
        sub.set_defaults(command=command)
        if on_servers:
            add_options(sub)
        return sub

    add(check, on_servers=False)
    ups = add(up)
    ups.add_argument("--workers", type=int, choices=range(1, 21), default=5, metavar="N", help="1 to 20 (5)")
    ups.add_argument("--restart", action="store_true", help="start a worker that has ended again")
    ups.add_argument("--week", type=_week, metavar="NAME", help="the lesson has another week's steps, too")
    ups.add_argument("--simulated", action="store_true", help="in one process, also where there are servers")
    ups.add_argument("--json", action="store_true", help="say what runs where as one line of JSON")
    add(run).add_argument("argv", nargs=argparse.REMAINDER, metavar="-- COMMAND...")
    lists = add(servers)
    lists.add_argument("--json", action="store_true", help="say where it is as one line of JSON")
    lists.add_argument("--until-stdin-closes", action="store_true", help="end when standard input does, too")
    demos = add(
        demo,
        f"Arguments: any of {', '.join(DEMOS)}, then options, which go to every demo: "
        f"{_program()} demo hard --help lists them.",
    )
    demos.add_argument("--simulated", action="store_true", help="on no servers, also where there are some")
    on_kubernetes = [add(command, on_servers=False) for command in (deploy, undeploy, page)]
    for sub in on_kubernetes:
        context = context_of(os.environ)
        sub.add_argument("--context", default=context, metavar="NAME", help=f"which cluster ({context})")
    deploys, _, pages = on_kubernetes
    deploys.add_argument("--small", action="store_true", help="one ZooKeeper server, for a laptop with 8 GB")
    deploys.add_argument("--memory", type=int, metavar="MIB", help="for a new minikube cluster (4096)")
    for sub in (ups, pages):
        sub.add_argument("--port", type=_port, default=PAGE_PORT, help="or the next free one (%(default)s)")
        sub.add_argument("--share", action="store_true", help="let others of this network see the page, too")
    return parser


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
