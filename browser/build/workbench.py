"""This module collects the exercises and assignments that break.html and homework.html offer."""

import difflib
import re
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from pydantic import field_validator

from app.project import folders
from app.project.folders import EXAMPLES, TOP
from app.project.text_files import read_source, read_text
from app.project.toml_files import Table, TomlError, read_toml
from browser.build import published
from browser.build.locations import COURSE
from browser.build.prose import from_docs, task_of
from homework.grading.isolated_run import load_assignment, starter_file
from lab.exercise_patches import EXERCISES, broken_guarantee, module_patches
from lab.patched_copies import apply, copy_source_tree
from lab.scenarios import protocol_files

_CONTEXT_LINES = 3


class _Question(Table):
    ask: str
    answers: list[list[str]]
    why: str

    @field_validator("answers")
    @classmethod
    def _has_one_right_answer(cls, answers: list[list[str]]) -> list[list[str]]:
        if sorted(map(len, answers)) != [1] + [2] * (len(answers) - 1):
            raise ValueError('write one right answer as ["text"], and each wrong one as ["text", "reason"]')
        return answers


class _Exercise(Table):
    introduction: str = ""
    question: _Question | None = None
    first_seed: int = 1


def exercises() -> dict[str, Any]:
    """Return the exercises of docs/guides/exercises.md and of the course modules, and their files."""
    files, listed = dict[str, dict[str, Any]](), []
    found, settings = [*_documented_exercises(), *_module_exercises()], _settings()
    for patch, workload, exercise in found:
        with TemporaryDirectory() as workdir:
            tree = copy_source_tree(Path(workdir), ["app", "docs/examples"])
            paths = apply(patch, tree)
            if len(paths) != 1:  # the editor shows one file
                continue
            beside_patch = patch.parent / paths[0]
            is_beside = patch.is_relative_to(EXAMPLES) and beside_patch.is_file()
            path = beside_patch.relative_to(TOP).as_posix() if is_beside else paths[0]
            changed = read_source(tree / path)
        original = read_source(TOP / path)
        solutions = _solutions_in(path)
        files.setdefault(path, {"text": original, "world": workload, "solutions": list(solutions)})
        diff = [
            hunk | {"solves": solutions.get(hunk["function"].partition(".")[0], "")}
            for hunk in diff_hunks(original, changed)
        ]
        change = {"path": path, "world": workload, "text": changed, "diff": diff}
        first_seed = settings.get(patch.stem, _Exercise()).first_seed
        listed.append({"name": patch.stem, "first_seed": first_seed, **exercise, **change})
    return {"files": files, "exercises": listed}


def _solutions_in(path: str) -> dict[str, str]:
    """Return the functions and classes of a file that an assignment asks for, each with that assignment."""
    return {
        function: name
        for name in published.assignments()
        if TOP / path in _reference_files(name)
        for function in load_assignment(name).names
    }


def _reference_files(name: str) -> tuple[Path, Path]:
    """Return where a reference solution can be: relative to the project, or to a course module."""
    ours = load_assignment(name).ours
    return TOP / ours, starter_file(name).parent / ours


def diff_hunks(original: str, changed: str) -> list[dict[str, Any]]:
    """Return the changed places of a Python file.

    Returns:
        For each place, the ``function`` that contains it ("" outside of functions), and its ``lines``. A line
        is a sign ("-", "+" or " ") and a text, without the indentation that all lines of the place share.
    """
    old, new = original.splitlines(), changed.splitlines()
    hunks = []
    for group in difflib.SequenceMatcher(None, old, new, autojunk=False).get_grouped_opcodes(_CONTEXT_LINES):
        lines: list[tuple[str, str]] = []
        for kind, old_from, old_to, new_from, new_to in group:
            lines += [(" " if kind == "equal" else "-", line) for line in old[old_from:old_to]]
            lines += [("+", line) for line in new[new_from:new_to] if kind != "equal"]
        lines = _without_other_paragraphs(lines)
        indent = min((len(line) - len(line.lstrip()) for _, line in lines if line.strip()), default=0)
        first_change = next(old_from for kind, old_from, *_ in group if kind != "equal")
        function = _enclosing_name(old[: first_change + 1])
        hunks.append({"function": function, "lines": [(sign, line[indent:]) for sign, line in lines]})
    return hunks


def _without_other_paragraphs(lines: list[tuple[str, str]]) -> list[tuple[str, str]]:
    """Remove the context beyond a blank line, which often belongs to another function."""
    changes = [index for index, (sign, _) in enumerate(lines) if sign != " "]
    blanks = [index for index, (_, line) in enumerate(lines) if not line.strip()]
    start = max((index + 1 for index in blanks if index < changes[0]), default=0)
    return lines[start : min((index for index in blanks if index > changes[-1]), default=len(lines))]


def _enclosing_name(lines: list[str]) -> str:
    """Return the dotted name of the function or class that contains the last of these lines."""
    names: list[str] = []
    depth = None
    for line in reversed(lines):
        indent = len(line) - len(line.lstrip())
        if line.strip() and not line.lstrip().startswith(")") and (depth is None or indent < depth):
            depth = indent
            if definition := re.match(r"\s*(?:def|class) (\w+)", line):
                names.insert(0, definition[1])
    return ".".join(names)


def _settings() -> dict[str, _Exercise]:
    """Return the tables of exercises.toml by patch. A course module's patch can have only ``first_seed``."""
    file = COURSE / "exercises.toml"
    settings = read_toml(file, dict[str, _Exercise])
    for name, table in settings.items():
        if name not in EXERCISES and table.model_fields_set != {"first_seed"}:
            raise TomlError(file, f"there is no exercise {name!r}: choose from {', '.join(EXERCISES)}")
    return settings


def _documented_exercises() -> Iterator[tuple[Path, str, dict[str, Any]]]:
    """Yield the patch, the workload and the texts of each exercise in docs/guides/exercises.md."""
    page = TOP / "docs/guides/exercises.md"
    if not page.is_file():
        return
    settings = _settings()
    sections = re.findall(r"^## \d+\. ([^\n]+)(.+?)(?=^## |\Z)", read_text(page), re.M | re.S)
    for title, section in sections:
        if not (patch := re.search(r"docs/exercises/(\w+)\.(?:txt|patch)", section)):
            continue
        name = patch[1]
        table = settings.get(name, _Exercise())
        script = f"docs/exercises/{name}.py"
        scenario = {"script": script, "seed": 0} if (TOP / script).is_file() else None
        why = re.search(r"^\*\*Why\.\*\* (.+?)(?=^\*\*|^```|\Z)", section, re.M | re.S)
        texts = {
            "title": title,
            "introduction": from_docs(table.introduction or section.partition("```")[0]),
            "explanation": from_docs(why[1]) if why else "",
            "question": table.question.model_dump() if table.question else None,
            "scenario": scenario,
        }
        yield folders.EXERCISES / f"{name}.patch", EXERCISES[name][0], texts


def _module_exercises() -> Iterator[tuple[Path, str, dict[str, Any]]]:
    """Yield the same for the patches of the course modules. A patch's comment names the rule it breaks."""
    for module in published.scripts():
        patches = module_patches(module)
        rules = {name: broken_guarantee(patch) for name, patch in patches.items()}
        for name, patch in patches.items():
            texts = {
                "title": f"{module}: {name}".replace("_", " ").capitalize(),
                "introduction": from_docs(
                    "This change looks harmless, but it breaks a rule of the protocol."
                ),
                "explanation": from_docs(_why_it_breaks(patch)),
                "question": _which_rule(rules[name], set(rules.values())),
                "scenario": None,
            }
            yield patch, module, texts


def _why_it_breaks(patch: Path) -> str:
    """Return the text between a patch's comment and its diff."""
    preamble = re.split(r"^(?:--- |diff )", read_text(patch), flags=re.M)[0]
    return "\n".join(line for line in preamble.splitlines() if not line.startswith("#")).strip()


def _which_rule(broken: str, rules: set[str]) -> dict[str, Any] | None:
    """Return a question that offers the rules of a module's patches, or None if there is no choice."""
    others = sorted(rules - {broken, ""})[:3]
    if not broken or not others:
        return None
    wrong = [[rule, "Another exercise of this chapter removes that rule."] for rule in others]
    return {
        "ask": "Which rule does this change remove?",
        "answers": sorted([[broken], *wrong]),
        "why": f"The original code keeps this rule: {broken}",
    }


def assignments() -> dict[str, str]:
    """Return the text of each assignment as students receive it, by the assignment's name."""
    return {name: read_source(starter_file(name)) for name in published.assignments()}


def tasks() -> dict[str, dict[str, Any]]:
    """Return what the Write page needs besides the starter file, by the assignment's name.

    Returns:
        The ``title``, the description as ``html``, and the exercises' ``scenarios`` for the same protocol. A
        scenario is much shorter than a run with random faults, so it is tried first as a counterexample.
        ``has_moves`` says whether the board can run the assignment.
    """
    scenarios = [
        (workload, exercise["scenario"])
        for _, workload, exercise in _documented_exercises()
        if exercise["scenario"]
    ]
    found = {}
    for name, source in assignments().items():
        task, workload = task_of(source), load_assignment(name).world
        own_scenarios = [scenario for used_by, scenario in scenarios if used_by == workload]
        found[name] = {
            "title": task.subject or name.capitalize(),
            "html": task.html,
            "scenarios": own_scenarios,
            "has_moves": workload in protocol_files(),
        }
    return found
