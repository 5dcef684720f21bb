"""This module has the options of the commands that serve the web UI."""

import argparse

from lab.master_proxy import PAGE_PORT


def add_web_ui_options(parser: argparse.ArgumentParser) -> None:
    """Add the options --port and --share to a parser."""
    parser.add_argument(
        "--port",
        type=_port,
        default=PAGE_PORT,
        help="port of the web UI; if it is in use, the next free port is used (default: %(default)s)",
    )
    parser.add_argument(
        "--share",
        action="store_true",
        help="let other people on your network watch the web UI and answer its quiz, on a second port",
    )


def _port(text: str) -> int:
    if not text.isdecimal() or int(text) > 65_535:
        raise argparse.ArgumentTypeError(
            f"{text!r} is not a port number: use 1 to 65535, or 0 for any free port"
        )
    return int(text)
