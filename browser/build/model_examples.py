"""This module checks the examples of the chapter on consistency models, so that its page needs no Python."""

from pathlib import Path
from typing import Any, Self

from pydantic import model_validator

from app.checker.history import HistoryError
from app.checker.textbook_notation import read_textbook_notation
from app.project.folders import TOP
from app.project.toml_files import Table, TomlError, read_toml
from browser.build.levels import winning_histories
from browser.build.output_folder import BuildError
from browser.runtime.textbook_report import textbook_report

EXAMPLES_FILE = TOP / "browser" / "course" / "models.toml"


class _Example(Table):
    id: str
    title: str
    lesson: str
    history: str = ""
    level: str = ""

    @model_validator(mode="after")
    def _has_one_source(self) -> Self:
        if bool(self.history) == bool(self.level):
            raise ValueError("give it either a history or a level")
        return self


class _Group(Table):
    title: str
    ask: str = "Which models, if any, allow this history?"
    introduction: str
    models: list[str]
    example: list[_Example]


class _File(Table):
    group: list[_Group]


def examples(file: Path = EXAMPLES_FILE) -> list[dict[str, Any]]:
    """Return each example with its group's question and the checker's report.

    The example of a level has the history of the shortest win, and in ``wins`` a report on every history with
    which a student can win.

    Args:
        file: The groups of examples, in TOML.

    Raises:
        BuildError: A history is invalid, or the checker does not decide a model that the example asks about.
        TomlError: The file is invalid, repeats an id, or names an unknown level.
    """
    listed = [(group, example) for group in read_toml(file, _File).group for example in group.example]
    levels = winning_histories() if any(example.level for _, example in listed) else {}
    checked: dict[str, dict[str, Any]] = {}
    for group, example in listed:
        if example.id in checked:
            raise TomlError(file, f"two examples have the id {example.id}: change one")
        where = f"{file}, example {example.id}"
        if example.history:
            found = {"report": _report(example.history, group.models, where)}
        elif level := levels.get(example.level):
            wins = {history: _report(history, group.models, where) for history in level["histories"]}
            link = {"id": example.level, "title": level["title"], "address": level["address"]}
            shortest = level["histories"][0]
            found = {"level": link, "history": shortest, "report": wins[shortest], "wins": wins}
        else:
            problem = f"example {example.id} names the unknown level {example.level!r}"
            raise TomlError(file, f"{problem}: choose from {', '.join(levels)}")
        shared = {"group": group.title, **group.model_dump(include={"ask", "introduction", "models"})}
        checked[example.id] = example.model_dump(exclude_defaults=True) | shared | found
    return list(checked.values())


def _report(history: str, models: list[str], where: str) -> dict[str, Any]:
    """Return the checker's report on a history, with the findings for these models."""
    try:
        recording = read_textbook_notation(history)
        report = textbook_report(
            recording.history, has_real_time=recording.has_real_time, is_at_rest=recording.is_at_rest
        )
    except HistoryError as error:
        raise BuildError(f"{where}: {error}") from None
    for model in models:
        if report["findings"].get(model, {}).get("verdict") not in ("held", "violated"):
            raise BuildError(f'{where}: the checker does not decide "{model}" for this history')
    return report | {"findings": {model: report["findings"][model] for model in models}}
