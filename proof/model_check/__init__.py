"""This package model-checks the quorum and primary-backup rules (``make model-check``).

It explores every order of events in two small models. The models and the search are in model_checker.py.
"""

import argparse
from pathlib import Path

SUMMARY = "Model-check the quorum and primary-backup rules in small configurations."


def add_options(parser: argparse.ArgumentParser) -> None:
    """Add the command's options to ``parser``."""
    parser.add_argument("--steps", action="store_true", help="print the steps of each counterexample")
    parser.add_argument(
        "--timeline",
        type=Path,
        metavar="FILE",
        help="draw the quorum counterexamples as an HTML timeline in FILE",
    )


def run(options: argparse.Namespace) -> str:
    """Check every model, print the results and return the verdict's outcome.

    The outcome is ``held`` if the real rules keep their guarantee in every state, and every mutated rule
    leads to a violation.
    """
    from app.demo.timeline_option import require_writable

    with require_writable(options.timeline):
        return _check_models(options)


def _check_models(options: argparse.Namespace) -> str:
    from app.checker.linearizability import check_registers
    from app.viewer import Chapter, page
    from proof.model_check.model_checker import CORRECT_MODELS, MUTATED_MODELS, RegisterState, history, search

    wrong, chapters = [], []
    for name, model in {**MUTATED_MODELS, **CORRECT_MODELS}.items():
        found = search(model)
        summary = (
            f"violation after {len(found.steps)} steps"
            if found.steps
            else f"no violation in {found.states:,} states"
        )
        print(f"{name:38}{summary}", *(found.steps if options.steps else ()), sep="\n    ", flush=True)
        wrong += [name] if (name in MUTATED_MODELS) != bool(found.steps) else []
        if isinstance(found.broken, RegisterState):
            chapters.append(Chapter(name, seen := history(found.broken), check_registers(seen)))
    if options.timeline:
        options.timeline.write_text(
            page("The shortest counterexample for each mutated rule", chapters), encoding="utf-8"
        )
    outcome = "violated" if wrong else "held"
    if wrong:
        print(f"VERDICT {outcome}: these models had an unexpected result: {'; '.join(wrong)}")
    else:
        print(f"VERDICT {outcome}: the real rules have no violation, and every mutated rule has one")
    return outcome
