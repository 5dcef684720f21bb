"""This module has the command lines of ``deploy``, ``undeploy`` and ``page``."""

import argparse
import os
from collections.abc import Sequence

from app.exit_statuses import UNREACHABLE
from lab.check import explain_failure
from lab.commands.shared import Action, parser_for, supervise
from lab.commands.web_ui_options import add_web_ui_options
from lab.console import print_to_stderr
from lab.interrupts import Interrupts
from lab.kubernetes.deploy import deploy, undeploy
from lab.kubernetes.kubectl import ClusterError, context_of
from lab.kubernetes.port_forward import page


def deploy_main(argv: Sequence[str], program: str) -> int:
    """Run ``deploy``, and return its exit status."""
    parser = _parser(deploy, program)
    parser.add_argument(
        "--small",
        action="store_true",
        help="deploy one ZooKeeper server instead of three, for a laptop with 8 GB of memory",
    )
    parser.add_argument(
        "--memory",
        type=int,
        metavar="MIB",
        help=(
            "memory of a new minikube cluster in MiB; an existing cluster keeps its memory (default: 4096, "
            "or 3072 with --small)"
        ),
    )
    return _on_cluster(deploy, parser.parse_args(argv))


def undeploy_main(argv: Sequence[str], program: str) -> int:
    """Run ``undeploy``, and return its exit status."""
    return _on_cluster(undeploy, _parser(undeploy, program).parse_args(argv))


def page_main(argv: Sequence[str], program: str) -> int:
    """Run ``page``, and return its exit status."""
    parser = _parser(page, program)
    add_web_ui_options(parser)
    return _on_cluster(page, parser.parse_args(argv))


def _parser(action: Action, program: str) -> argparse.ArgumentParser:
    parser = parser_for(action, program)
    context = context_of(os.environ)
    parser.add_argument(
        "--context",
        default=context,
        metavar="NAME",
        help=f"the minikube profile to use; `page` also accepts other kubectl contexts (default: {context})",
    )
    return parser


def _on_cluster(action: Action, arguments: argparse.Namespace) -> int:
    def explained(arguments: argparse.Namespace, interrupts: Interrupts) -> int:
        try:
            return action(arguments, interrupts)
        except ClusterError as exc:
            print_to_stderr(explain_failure(exc))
            return UNREACHABLE

    return supervise(explained, arguments)
