"""python -m app.checker.timeline HISTORY.jsonl OUT.html: a history's page, without running anything."""

import sys
from collections.abc import Sequence
from pathlib import Path

from app.checker.command_line import STANDARD_INPUT, USAGE, Parser, read_file, say
from app.checker.history import History, HistoryError
from app.checker.linearizability import check_registers
from app.checker.timeline.chapters import Chapter, page
from app.checker.wording import counted

PROGRAM = globals().get("PROGRAM", "python -m app.checker.timeline")  # or as the laboratory was told to
# More folders than this are no chapters: too many tabs to find anything.
_MOST_CHAPTERS = 6


def main(argv: Sequence[str] | None = None) -> int:
    """Write the page; returns the exit status: 0, or 2 with one line for what can't be read or written."""
    parser = Parser(prog=PROGRAM, description="A history as one HTML page.")
    parser.add_argument("history", metavar="HISTORY.jsonl", help="what a demo's --history wrote; - for stdin")
    parser.add_argument("out", metavar="OUT.html", type=Path)
    given = parser.parse_args(argv)
    if given.out.exists() and Path(given.history).exists() and given.out.samefile(given.history):
        return _refused(f"{given.out} is the history itself: name another file for the page")
    try:
        _, history = read_file(given.history)
        chapters = chapters_of(history)
        source = "standard input" if given.history == STANDARD_INPUT else Path(given.history).name
        text = page(source, chapters)
        given.out.write_text(text, encoding="utf-8", newline="\n")
    except HistoryError as error:
        return _refused(f"{given.history}: {error}")
    except OSError as error:
        return _refused(f"{error.filename or given.out}: {error.strerror or error}")
    size = counted(len(history.operations), "operation")
    say(f"{given.out}: {size}; open it in a browser", sys.stdout)
    return 0


def chapters_of(history: History) -> list[Chapter]:
    """One for each folder of keys (a/x and a/y are in a), judged as registers; without folders, one."""
    folders = dict.fromkeys(key.partition("/")[0] for key in history.by_key() if "/" in key)
    everything = all("/" in key for key in history.by_key())
    if not everything or not 1 < len(folders) <= _MOST_CHAPTERS:
        return [Chapter("history", history, check_registers(history))]
    parts = [(folder, _part(history, f"{folder}/")) for folder in folders]
    return [Chapter(folder, part, check_registers(part)) for folder, part in parts]


def _part(history: History, prefix: str) -> History:
    chosen = [operation for operation in history.operations if operation.key.startswith(prefix)]
    return History.of([*chosen, *history.faults])


def _refused(line: str) -> int:
    say(f"timeline: {line}", sys.stderr)
    return USAGE


if __name__ == "__main__":
    sys.exit(main())
