"""What the checker's commands share: a history file, however it was saved, and answers of one line."""

import argparse
import json
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from queue import Empty, SimpleQueue
from threading import Thread
from typing import NoReturn, TextIO, TypeVar

from app.checker.formats import read_any
from app.checker.history import History, HistoryError, Operation, writes

USAGE = 2
STANDARD_INPUT = "-"
_Answer = TypeVar("_Answer")


class Parser(argparse.ArgumentParser):
    """One line and status 2, instead of a page of usage."""

    def error(self, message: str) -> NoReturn:
        command = self.prog.rpartition(".")[2]
        self.exit(USAGE, f"{command}: {message} (--help says how)\n")


def read_file(name: str) -> tuple[str, History]:
    """A file's format ("" is ours) and its history; "-" is standard input. Raises HistoryError or OSError.

    In UTF-8 or UTF-16, with or without a byte order mark: the latter is what PowerShell's ">" writes.
    """
    data = sys.stdin.buffer.read() if name == STANDARD_INPUT else Path(name).read_bytes()
    if data.startswith(b"JEPSEN"):
        raise HistoryError("this is the whole run as Jepsen keeps it: take history.edn, beside it")
    try:
        text = data.decode(json.detect_encoding(data))
    except UnicodeError as error:
        raise HistoryError("this is no text in UTF-8 or UTF-16: save it as UTF-8") from error
    whose, history = read_any(text)
    return whose, history if whose else with_beginnings(history)


def with_beginnings(history: History) -> History:
    """With a write, by "before", of each value that was there when the record began.

    The easy demo of release 10.1 has such. The value must have been read before anybody began to write its
    key, and with a version, by which the system vouches for it: what it invents has none.
    """
    found: list[Operation] = []
    for operations in history.by_key().values():
        first, written = operations[0], {write.value for write in writes(operations)}
        if first.version and first.value not in {None, *written}:
            dawn = first.invoked_ns - 1
            found.append(replace(first, process="before", op="write", invoked_ns=dawn, returned_ns=dawn))
    return History.of([*found, *history.operations, *history.faults])


def say(line: str, out: TextIO) -> None:
    """On one line, whatever names it quotes and whatever the terminal can show."""
    encoding = out.encoding or "utf-8"
    out.write(" ".join(line.split()).encode(encoding, "backslashreplace").decode(encoding) + "\n")
    out.flush()  # what comes next may take long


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
