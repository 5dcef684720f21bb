"""What the checker's commands share: a history file, however it was saved, and answers of one line."""

import argparse
import json
import os
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from queue import Empty, SimpleQueue
from threading import Thread
from typing import NoReturn, TextIO, TypeVar

from app.checker.formats import read_any, read_recording
from app.checker.history import History, HistoryError
from app.checker.initial_value import parse_initial_value, with_beginnings
from app.checker.recording import Recording

USAGE = 2
STANDARD_INPUT = "-"
SUPPORTED_MODELS = (
    "Supported: registers with read, write and compare-and-set, one register for each key. Histories of "
    "other data types (append, transactions, locks, counters, sets, queues) are refused. "
    "See docs/histories.md."
)
_Answer = TypeVar("_Answer")


class Parser(argparse.ArgumentParser):
    """One line and status 2, instead of a page of usage."""

    def error(self, message: str) -> NoReturn:
        command = self.prog.rpartition(".")[2]
        self.exit(USAGE, f"{command}: {message} (--help says how)\n")


def add_history_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the history file, and the options that say how to interpret it, to a command's parser."""
    parser.add_argument(
        "history",
        metavar="HISTORY",
        help="a history from a demo's --history, Jepsen, Maelstrom or Porcupine; - reads standard input",
    )
    parser.add_argument(
        "--initial-value",
        type=parse_initial_value,
        metavar="VALUE",
        help="the value of every register before the first write, such as 0 (default: nil)",
    )
    parser.add_argument(
        "--nil-reads",
        choices=("check", "ignore"),
        help="check successful reads of nil like other reads, or ignore them as Knossos does (default: "
        'check them, but report "in doubt" if they alone make a Jepsen history fail)',
    )


def load_recording(name: str) -> Recording:
    """Read a history file in any supported format.

    Args:
        name: The file's path, or "-" for standard input.

    Raises:
        HistoryError: A part of the file cannot be understood.
        OSError: The file cannot be read.
    """
    return read_recording(_read_text(name))


def read_file(name: str) -> tuple[str, History]:
    """A file's format ("" is ours) and its history; "-" is standard input. Raises HistoryError or OSError."""
    whose, history = read_any(_read_text(name))
    return whose, history if whose else with_beginnings(history)


def _read_text(name: str) -> str:
    """Decode UTF-8 or UTF-16, with or without a byte order mark. PowerShell's ">" writes UTF-16."""
    data = sys.stdin.buffer.read() if name == STANDARD_INPUT else Path(name).read_bytes()
    if data.startswith(b"JEPSEN"):
        raise HistoryError("this is the whole run as Jepsen keeps it: take history.edn, beside it")
    try:
        return data.decode(json.detect_encoding(data))
    except UnicodeError as error:
        raise HistoryError("this is no text in UTF-8 or UTF-16: save it as UTF-8") from error


def say(line: str, out: TextIO) -> None:
    """On one line, whatever names it quotes and whatever the terminal can show."""
    encoding = out.encoding or "utf-8"
    try:
        out.write(" ".join(line.split()).encode(encoding, "backslashreplace").decode(encoding) + "\n")
        out.flush()  # what comes next may take long
    except BrokenPipeError:  # `head` has read enough; the exit status must still be the verdict's
        with open(os.devnull, "wb") as nowhere:  # noqa: PTH123
            os.dup2(nowhere.fileno(), out.fileno())


def in_time(answers: Iterator[_Answer], limit_s: float) -> Iterator[_Answer]:
    """Those that come within so many seconds; what is still being looked for then ends with the process."""
    ready = SimpleQueue[_Answer | None]()

    def find() -> None:
        for answer in answers:
            ready.put(answer)
        ready.put(None)

    try:
        Thread(target=find, daemon=True).start()
    except RuntimeError:  # a browser's tab has no threads, and a button to stop it
        yield from answers
        return
    deadline = time.monotonic() + limit_s
    with suppress(Empty):
        while (answer := ready.get(timeout=max(0, deadline - time.monotonic()))) is not None:
            yield answer
