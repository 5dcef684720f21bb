"""This module writes the levels of the game, which browser/course/levels.toml defines.

``tab/levels.json`` has the texts. The folder ``tab/levels`` has one graph for each protocol that a level can
be played on, with all of its positions. A browser therefore needs no Python to play.
"""

import hashlib
import json
import shutil
from dataclasses import asdict, replace
from functools import cache
from pathlib import Path
from typing import Any

from app.project.folders import TOP
from app.project.toml_files import TomlError
from browser.build.cache_reuse import cached
from browser.build.chapters import chapters
from browser.build.course_files import LEVELS_FILE, Entry, listed_levels
from browser.build.level_graphs import explore, packed
from browser.build.locations import BUILD, CACHE
from browser.build.output_folder import BuildError
from browser.build.quoted_code import quotation
from lab.scenarios import Level, ScenarioError

_OPENING = "opening"  # in place of a chapter, for the first level if only the first screen shows it
_FOR_THE_PAGE = {
    "id", "correct_id", "chapter", "title", "protocol", "goal", "hint", "why", "stops", "tells",
    "numbers", "impossible", "sizes",
}  # fmt: skip
# The code on which the positions depend.
_CODE = ("app/**/*.py", "lab/scenarios/**/*.py", "lab/simulated/*.py", "docs/exercises/*.patch")


@cache
def _code_digest() -> str:
    files = [file for pattern in _CODE for file in sorted(TOP.glob(pattern)) if file.name[0] != "."]
    files += [BUILD / "level_graphs.py", TOP / "requirements.lock"]
    return hashlib.sha256(b"".join(file.read_bytes() for file in files)).hexdigest()


def graph_file(rules: Level) -> Path:
    """Return the file in the build's cache with all positions under these rules. Export it if need be."""
    name = hashlib.sha256(repr(rules).encode()).hexdigest()[:12]
    file = CACHE / "levels" / name / f"{name}.json"
    file.parent.mkdir(parents=True, exist_ok=True)
    with cached(file.parent, [], _code_digest()) as is_current:
        if not is_current:
            graph = {"opening": [rules.first_line, *rules.setup], **packed(explore(rules))}
            file.write_text(json.dumps(graph, separators=(",", ":")), encoding="utf-8")
    return file


def _graph_files(entry: Entry) -> dict[str, Path]:
    """Return the graph of each variant, after checking that the level's claims about winning are true."""
    try:
        files = {name: graph_file(rules) for name, rules in entry.variants().items()}
    except (BuildError, ScenarioError) as error:
        raise BuildError(f"the level {entry.id} cannot be exported: {error}") from None
    winnable = {name for name, file in files.items() if json.loads(file.read_bytes())["positions"][0][1] >= 0}
    if "correct" in winnable or (winnable and entry.impossible):
        problem = "can be won on the correct protocol"
    elif not winnable and not entry.impossible:
        problem = "cannot be won"
    else:
        return files
    raise BuildError(f"the level {entry.id} {problem}: correct it in {LEVELS_FILE.name}, or restore the code")


def _check_references(listed: list[Entry]) -> None:
    """Raise TomlError unless each level's chapter exists."""
    known = [chapter.id for chapter in chapters()]
    for entry in listed:
        if entry.chapter not in known and not (entry.chapter == _OPENING and entry is listed[0]):
            problem = f"the level {entry.id} names the unknown chapter {entry.chapter!r}"
            raise TomlError(LEVELS_FILE, f"{problem}: choose from {', '.join(known)}")


def attack_rules(entry: Entry) -> dict[str, Any] | None:
    """Return the rules under which a level runs a student's code, or None if it has no correct protocol.

    Any violation wins that game, and not only the one that the level asks for.
    """
    return asdict(replace(entry.variants()["correct"], reads={})) if entry.correct else None


def write_levels(into: Path) -> None:
    """Write the levels into the site's folder ``tab``.

    Raises:
        TomlError: levels.toml is invalid.
        BuildError: A level cannot be played or is too large, or its claim about winning is false.
    """
    listed = listed_levels()
    _check_references(listed)
    quotations = {entry.id: quotation(entry) for entry in listed}
    folder = into / "tab" / "levels"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    index = []
    for entry in listed:
        files = _graph_files(entry)
        for file in files.values():
            shutil.copy(file, folder)
        graphs = {name: f"levels/{file.name}" for name, file in files.items()}
        texts = entry.model_dump(include=_FOR_THE_PAGE, exclude_none=True)
        if code := quotations[entry.id]:
            texts["code"] = code
        index.append(texts | {"graphs": graphs, "attack": attack_rules(entry)})
    (into / "tab" / "levels.json").write_text(json.dumps(index), encoding="utf-8")


def winning_histories() -> dict[str, dict[str, Any]]:
    """Return the title, chapter, address and winning histories of each level that can be won, by its id.

    The histories are in the textbook's notation, as the game stores them. The shortest win's comes first.
    """
    levels = {}
    for entry in listed_levels():
        graphs = [json.loads(file.read_bytes()) for file in _graph_files(entry).values()]
        rests = [graph["parts"][position[4]] for graph in graphs for position in graph["positions"]]
        if histories := list(dict.fromkeys(rest["text"] for rest in rests if "text" in rest)):
            names = {"title": entry.title, "chapter": entry.chapter, "address": f"game.html?level={entry.id}"}
            levels[entry.id] = names | {"histories": histories}
    return levels
