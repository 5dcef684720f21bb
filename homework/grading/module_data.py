"""This module finds the data files that a course module may read although its code does not name them."""

import ast
import re
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from app.project.folders import EXAMPLES, TOP
from lab.project_files import module_files, project_files


def unpublished_files(name: str, folder: Path) -> dict[str, Path]:
    """Return the files in a module's folder that are not its parts, by their paths in a copy of the project.

    Outside docs/examples, the folder may hold anything. The result then has only the data files and the
    subfolders whose name or extension is in the module's code.
    """
    parts = module_files(folder, [name])
    is_example = folder.is_relative_to(EXAMPLES)
    entries = [folder] if is_example else _mentioned_entries(folder, parts)
    present = [
        file
        for entry in entries
        for file in (entry, *sorted(entry.rglob("*")))
        if file.is_file() and file not in parts and "__pycache__" not in file.parts
        if is_example or file.suffix != ".py"
    ]
    published = {*project_files(modules=[name]).values()} if present else set()
    root = TOP if is_example else folder
    return {file.relative_to(root).as_posix(): file for file in present if file not in published}


def _mentioned_entries(folder: Path, parts: Collection[Path]) -> list[Path]:
    nodes: list[ast.AST] = []
    for file in (file for file in parts if file.suffix == ".py"):
        with suppress(SyntaxError, ValueError):  # the starter file may be a student's draft
            nodes += ast.walk(ast.parse(file.read_bytes()))
    texts = {node.value for node in nodes if isinstance(node, ast.Constant) and isinstance(node.value, str)}
    words = {word for text in texts for word in re.split(r"[/\\.*]", text)} - {""}
    is_recursive = any(getattr(node, "attr", "") in ("rglob", "walk") for node in nodes)
    has_any_folder = is_recursive or any("*/" in text for text in texts)
    return [
        entry
        for entry in sorted(folder.glob("[!.]*"))
        if words & {*entry.name.split(".")} or (has_any_folder and entry.is_dir())
    ]
