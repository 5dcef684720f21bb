"""This module has the options that several verification tools share."""

import argparse
from collections.abc import Callable, Collection
from pathlib import Path
from typing import Any

from app.command_hints import number_in_range as number_in_range


def name_list_type(what: str, known: Collection[str]) -> Callable[[str], tuple[str, ...]]:
    """Return an argparse ``type`` that parses a comma-separated list of names.

    Args:
        what: The noun for one such name in error messages, for example "row".
        known: The valid names. The parsed tuple follows this order, whatever order the user gave.
    """

    def parse(text: str) -> tuple[str, ...]:
        given = [name.strip() for name in text.split(",")]
        if unknown := [name for name in given if name not in known]:
            message = f"there is no {what} {unknown[0]!r}: choose from {', '.join(known)}"
            raise argparse.ArgumentTypeError(message)
        return tuple(name for name in known if name in given)

    return parse


class AddNames(argparse.Action):
    """Lets a repeated list of names add to the earlier one. The first list replaces the default."""

    def __call__(self, _: object, options: argparse.Namespace, names: Any, flag: str | None = None) -> None:
        earlier = getattr(options, self.dest)
        setattr(options, self.dest, names if earlier is self.default else (*dict.fromkeys(earlier + names),))


def output_folder(text: str) -> Path:
    """Create an output directory and return its path, for use as an argparse ``type``.

    Results are written only at the end of a run, so the directory is created now to report a bad path early.
    """
    path = Path(text)
    try:
        path.mkdir(parents=True, exist_ok=True)
    except FileExistsError:
        message = f"{text!r} is a file: name a folder, which is created if it does not exist"
        raise argparse.ArgumentTypeError(message) from None
    except OSError as error:
        raise argparse.ArgumentTypeError(f"{text!r} cannot be created: {error.strerror}") from None
    return path
