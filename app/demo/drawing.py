"""``--timeline``: the run as one HTML page, written at its end whatever the verdict."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Literal, TextIO

from app.checker.history import HistoryError
from app.checker.timeline import Chapter, page
from app.checker.verdict import Verdict
from app.demo.stage import Stage
from app.demo.story import whole
from app.errors import BadSettingError

_TITLES = {"notes": "The notes' listing", "full": "The full protocol"}


def opened(option: str, file: Path, mode: Literal["a", "w"]) -> TextIO:
    """The file that this option names, to write to. Raises BadSettingError."""
    try:
        return file.open(mode, encoding="utf-8")
    except OSError as error:
        message = f"{option}: can't write {file}: {error.strerror}; choose another file"
        raise BadSettingError(message) from error


@contextmanager
def writable(file: Path | None) -> Iterator[None]:
    """Refuse at the start what can't be written at the end. Raises BadSettingError.

    A page of an earlier run stays until there is a new one; a run that writes none leaves none.
    """
    if file is None:
        yield
        return
    was_there = file.exists()
    opened("--timeline", file, "a").close()
    try:
        yield
    finally:
        if not was_there and file.is_file() and not file.stat().st_size:
            file.unlink()


def draw(
    stage: Stage, file: Path, title: str, guarantee: str, verdicts: Mapping[str, Verdict], otherwise: Verdict
) -> str:
    """Write the page; returns the line that says where it is, or why there is none.

    It has a chapter for each protocol that was played; ``otherwise``: the verdict where the run broke off.
    """
    participants = tuple(one.name for one in stage.participants)
    chapters = [
        Chapter(_TITLES[protocol], history, verdicts.get(protocol, otherwise), guarantee, participants)
        for protocol in stage.options.shows
        if (history := stage.history(protocol)).operations
    ]
    if not chapters:
        return f"timeline: nothing was recorded, so there is nothing to draw in {file}"
    try:
        file.write_text(page(title, chapters), encoding="utf-8", newline="\n")
    except (OSError, HistoryError) as error:
        return f"timeline: {file} could not be written: {error}"
    return f"timeline: {whole(str(file.resolve()))} (open it in a browser)"
