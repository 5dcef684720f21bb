"""This module lists the course's chapters, their parts and their addresses.

The built-in chapters are described in browser/course/chapters.toml. Every course module that has a
questions.toml gets the same parts, but no number: the first screen lists it under "Explore on your own".
"""

import ast
from collections.abc import Collection, Iterable, Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlsplit

from app.project import folders
from app.project.toml_files import TomlError
from browser.build import published
from browser.build.course_files import (
    CHAPTERS_FILE,
    Entry,
    course_settings as course_settings,
    listed_levels,
)
from browser.build.locations import OWN_PAGES, SOURCE
from browser.build.published import lessons
from browser.build.quoted_code import script_of
from lab.course_modules import patches
from lab.exercise_patches import EXERCISES

RECORDED_PARTS = ("watch", "predict")
_LONGEST_TITLE = 40


@dataclass(frozen=True, slots=True)
class Part:
    """One page of a chapter.

    Attributes:
        id: The name under which the browser stores the student's progress, such as "predict".
        title: The text of the links to the part.
        address: The page's address, relative to the site's folder.
    """

    id: str
    title: str
    address: str


@dataclass(frozen=True, slots=True)
class Chapter:
    """One chapter of the course.

    Attributes:
        id: The name in the chapter's addresses.
        number: The position in the course, from 1. None for a course module.
        title: The heading.
        objectives: What the student can do after the chapter, each as the end of "you can ...".
        parts: The parts, in order.
        exercises: The names of the exercises that belong to the chapter.
        assignments: The names of the assignments that belong to the chapter.
        settings: The chapter's table in chapters.toml, or what is derived from a course module's folder.
        levels: The ids of the chapter's levels.
        merged_levels: The ids of earlier levels that are now a part of another one. Their wins still count.
        script: The standalone script with which the chapter ends, and its commands.
    """

    id: str
    number: int | None
    title: str
    objectives: list[str]
    parts: list[Part]
    exercises: list[str]
    assignments: list[str]
    settings: Mapping[str, Any]
    levels: list[str] = field(default_factory=list)
    merged_levels: list[str] = field(default_factory=list)
    script: Mapping[str, str] | None = None


def chapters(recorded: Mapping[str, Collection[str]] | None = None) -> list[Chapter]:
    """Return the built-in chapters, followed by those of the course modules.

    Args:
        recorded: The ids of the Watch and Predict parts that could be recorded, by the chapter's id. By
            default, every part that chapters.toml describes, and both parts of a course module.

    Raises:
        TomlError: chapters.toml or levels.toml is invalid.
    """
    tables = course_settings()["chapter"]
    levels = listed_levels()
    for table in tables:
        _check_references(table)
    # A modified copy of a built-in demo that has its name is not a new subject.
    built_in_demos = {table.get("demo") for table in tables}
    taken = {table["id"] for table in tables}
    for name, folder in lessons().items():
        if name not in built_in_demos:
            tables.append(
                _module_settings(name, folder) | {"id": f"{name}-module" if name in taken else name}
            )
    found: list[Chapter] = []
    for table in tables:
        is_module = "folder" in table
        possible = [kind for kind in RECORDED_PARTS if is_module or kind in table]
        kinds = possible if recorded is None else recorded.get(table["id"], ())
        own_levels = [level for level in levels if level.chapter == table["id"]]
        chapter = _chapter(table, None if is_module else len(found) + 1, kinds, own_levels)
        if chapter.parts:
            found.append(chapter)
    return found


def outline(course: Iterable[Chapter]) -> list[dict[str, Any]]:
    """Return the data that every page embeds for browser/static/course.js."""
    return [{key: value for key, value in asdict(chapter).items() if key != "settings"} for chapter in course]


def _check_references(table: Mapping[str, Any]) -> None:
    """Raise TomlError if a chapter would lose a part, because its assignment or its page does not exist."""
    for name in table.get("assignments", []):
        if name not in published.assignments():
            problem = f"the chapter {table['id']} names the unknown assignment {name!r}"
            raise TomlError(CHAPTERS_FILE, f"{problem}: choose from {', '.join(published.assignments())}")
    for part in table.get("parts", []):
        if not _is_page(part["address"]):
            problem = f"the chapter {table['id']} names the unknown page {part['address']!r}"
            raise TomlError(CHAPTERS_FILE, f"{problem}: choose a file of browser/static or lab/tab")


def _is_page(address: str) -> bool:
    return any((folder / urlsplit(address).path).is_file() for folder in (SOURCE, OWN_PAGES))


def _module_settings(name: str, folder: Path) -> dict[str, Any]:
    """Derive a chapter from a course module. A claim of the form "Subject: sentence" gives it its title."""
    claim = _claim(folder / f"demo_{name}.py")
    subject, _, sentence = claim.removeprefix("Show ").partition(": ")
    has_subject = bool(sentence) and len(subject) <= _LONGEST_TITLE
    return {
        "title": subject[:1].upper() + subject[1:] if has_subject else name.replace("_", " ").capitalize(),
        "summary": sentence[:1].upper() + sentence[1:] if has_subject else claim,
        "demo": name,
        "folder": folder,
        "exercises": [patch.stem for patch in patches(folder / f"demo_{name}.py")],
        "assignments": [name],
    }


def _claim(script: Path) -> str:
    """Return the text of ``Demo(claim=...)`` without running the script, or "" if it is not a literal."""
    try:
        nodes = ast.walk(ast.parse(script.read_bytes()))
    except SyntaxError, ValueError:  # recording the demo reports this
        return ""
    values = (node.value for node in nodes if isinstance(node, ast.keyword) and node.arg == "claim")
    return next((str(value.value) for value in values if isinstance(value, ast.Constant)), "")


def _chapter(
    table: Mapping[str, Any], number: int | None, recorded_parts: Iterable[str], levels: list[Entry]
) -> Chapter:
    """Build a chapter, without the parts that this copy of the project lacks."""
    exercises = table.get("exercises") or [
        name
        for name, (workload, _) in EXERCISES.items()
        if workload == table.get("workload") and (folders.EXERCISES / f"{name}.patch").is_file()
    ]
    if not _is_page("break.html"):
        exercises = []
    assignments = [name for name in table.get("assignments", []) if name in published.assignments()]
    recorded = [Part(kind, kind.capitalize(), f"{quote(table['id'])}-{kind}.html") for kind in recorded_parts]
    editors = [f"break.html?exercise={quote(name)}" for name in exercises[:1]]
    games = [f"game.html?chapter={quote(table['id'])}"] if levels else []
    others = [
        *(Part(**part) for part in table.get("parts", [])),
        *(Part("break", "Break", address) for address in games or editors),
        *(Part("write", "Write", f"homework.html?assignment={quote(name)}") for name in assignments[:1]),
    ]
    parts = recorded + [part for part in others if _is_page(part.address)]
    objectives = table.get("objectives", [])
    return Chapter(
        table["id"],
        number,
        table["title"],
        objectives,
        parts,
        exercises,
        assignments,
        table,
        levels=[level.id for level in levels],
        merged_levels=[level.correct_id for level in levels if level.correct_id],
        script=script_of(table.get("demo", "")),
    )
