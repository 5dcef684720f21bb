"""This package implements ``make test-cluster``, which tests the README's Kubernetes commands on a cluster.

steps      the test steps, in the README's own commands; read it from top to bottom
namespace  a temporary namespace with its own resource names, removed at the end
uploader   a script that runs in a pod and keeps uploading during every fault
"""

import argparse

SUMMARY = (
    "Test the documented Kubernetes commands under faults, on the current kubectl context "
    "or on a cluster made by the tool kind."
)


def add_options(parser: argparse.ArgumentParser) -> None:
    """Add the options of ``python -m proof cluster`` to the parser."""
    help_text = "use this image, which the nodes must be able to pull (default: build the image)"
    parser.add_argument("--image", metavar="NAME", help=help_text)


def run(options: argparse.Namespace) -> str:
    """Run all steps and return the verdict, which is ``held`` if every step went as the README describes."""
    from proof.on_kubernetes.steps import run_all

    return run_all(options.image)
