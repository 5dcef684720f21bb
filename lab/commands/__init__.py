"""This package has the table of all commands, and the command lines of the lab's own commands.

``python -m lab``, ``python -m proof``, the installed command and the Makefile all use this table. A row
names its function as text, so that only the command that runs pays for its imports.
"""

import signal
from collections.abc import Sequence
from importlib import import_module
from typing import NamedTuple


class Command(NamedTuple):
    """A row of the table.

    Attributes:
        summary: The command's line in the list of commands.
        entry: "MODULE:FUNCTION". The function takes the arguments and the program's name for usage messages,
            and returns the exit status.
        words: Arguments that precede those of the user.
        standalone: If ``python -m MODULE`` runs the command too, that module.
    """

    summary: str
    entry: str
    words: tuple[str, ...] = ()
    standalone: str = ""

    def run(self, argv: Sequence[str], program: str) -> int:
        """Import the command's module, run the command, and return its exit status."""
        module, _, function = self.entry.partition(":")
        main = getattr(import_module(module), function)
        if self.standalone:  # the lab's own commands use Interrupts, not KeyboardInterrupt
            signal.signal(signal.SIGINT, signal.default_int_handler)
        return int(main([*self.words, *argv], program))


def _proof(summary: str, tool: str) -> Command:
    return Command(summary, "lab.commands.teaching_kit:proof_main", (tool,), standalone="proof")


# The commands by their heading in the help. In each group, the everyday commands come first.
GROUPS = {
    "The scripts": {
        "demo": Command("run the three scripts, or the ones that you name", "lab.commands.demo:main"),
        "run": Command(
            "start ZooKeeper servers, and run a command that uses them", "lab.commands.servers:run_main"
        ),
        "servers": Command(
            "start ZooKeeper servers, and print their addresses", "lab.commands.servers:servers_main"
        ),
        "look": Command(
            "print a znode of the ZooKeeper servers in ZK_HOSTS",
            "app.show_znode:main",
            standalone="app.show_znode",
        ),
        "check": Command("check which prerequisites this machine has", "lab.commands.check:main"),
    },
    "The cluster": {
        "deploy": Command(
            "build the image and deploy the cluster to minikube", "lab.commands.kubernetes:deploy_main"
        ),
        "page": Command(
            "forward a local port to the web UI on minikube", "lab.commands.kubernetes:page_main"
        ),
        "undeploy": Command("remove the deployment from minikube", "lab.commands.kubernetes:undeploy_main"),
        "up": Command("start ZooKeeper servers and workers, with the web UI", "lab.commands.up:main"),
        "lab": Command("the same as up --restart", "lab.commands.up:main", ("--restart",)),
    },
    "The teaching kit": {
        "tour": Command(
            "run the narrated tours of the workers' implementation", "lab.commands.demo:tour_main"
        ),
        "play": Command(
            "decide the order of a protocol's messages by hand, or play a scenario",
            "lab.commands.teaching_kit:play_main",
            standalone="lab.scenarios",
        ),
        "homework": Command(
            "grade your solution to an assignment, or the solutions of a class",
            "lab.commands.teaching_kit:homework_main",
            standalone="homework",
        ),
        "judge": Command(
            "check a history against the consistency models",
            "app.checker.__main__:main",
            standalone="app.checker",
        ),
        "timeline": Command(
            "draw a history as a timeline",
            "lab.commands.teaching_kit:timeline_main",
            standalone="app.viewer",
        ),
    },
    "The teaching kit's verification tools": {
        "simulate": _proof("run deterministic simulation tests", "simulate"),
        "matrix": _proof("measure the consistency guarantees of twelve replication mechanisms", "matrix"),
        "chaos": _proof("inject random faults into real workers and servers", "chaos"),
        "bench": _proof("benchmark latency and scaling against raw ZooKeeper calls", "bench"),
        "mutants": _proof("check that the simulation finds deliberate bugs", "mutants"),
        "model-check": _proof("model-check the quorum and primary-backup rules", "model-check"),
        "test-cluster": _proof("test the Kubernetes commands under faults on your cluster", "cluster"),
    },
}
COMMANDS = {name: command for group in GROUPS.values() for name, command in group.items()}
