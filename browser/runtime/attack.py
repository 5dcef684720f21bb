"""This module runs a student's code behind the board of the Write page. browser/static/attack.js calls it."""

import ast
import json
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from symtable import symtable
from typing import Any, NoReturn

from browser.runtime.syntax_errors import version_hint
from homework.grading.case_runner import function_names
from homework.grading.counterexamples.search import known_attacks, shortest
from homework.grading.played_solution import PlayedSolution
from homework.grading.submission import reference_functions
from lab.scenarios import BadMove, Level, LevelGame, Position, ScenarioError


class Attack:
    """A game against the code that was loaded last.

    Args:
        folder: An existing folder for the student's file.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._live: LevelGame | None = None

    def load(
        self, name: str, code: str, only: str, rules: dict[str, Any] | list[str], moves: Sequence[str]
    ) -> dict[str, Any]:
        """Begin a game, and make as many of the moves as this code allows.

        Args:
            name: The assignment.
            code: The student's file.
            only: The one function to take from that file, or "" for all that are written.
            rules: The attributes of a level, or the lines of a counterexample. No lines allow every move.
            moves: The moves of an earlier game.

        Returns:
            The ``guarantee``, the ``moves`` that were possible, and the ``borrowed`` reference functions.

        Raises:
            ScenarioError: The code is not written yet, or cannot be loaded or started.
        """
        file, borrowed = self._install(name, code, only)
        self.close()
        if isinstance(rules, dict):
            level = Level(**rules)
        else:
            level = Level.of_scenario(*rules) if rules else Level(known_attacks(name)[0][0])
        live = self._live = LevelGame(level, solution=PlayedSolution(file))
        with suppress(BadMove):
            live.position(moves)
        return {"guarantee": live.game.guarantee, "moves": list(live.taps), "borrowed": borrowed}

    def position(self, moves: Sequence[str]) -> Position:
        """Return the position after these moves.

        Raises:
            BadMove: A move is impossible, or no code is loaded.
        """
        if self._live is None:
            raise BadMove("the board has no code that runs: correct your code, and load it again")
        return self._live.position(moves)

    def search(self, name: str, code: str, only: str) -> list[str]:
        """Return the lines of a short scenario in which the code fails or breaks the guarantee, or none.

        The student is waiting, so only the known attacks are tried. The arguments and the errors are those
        of :meth:`load`.
        """
        first_line, moves = known_attacks(name)[0]
        made = self.load(name, code, only, [first_line, *moves], moves)["moves"]
        if self.position(made)["frame"]["failed"]:  # a search would wait for an endless loop again and again
            return [first_line, *made]
        if not moves:
            return []
        return shortest(name, self._folder / f"{name}.py", quick=True).splitlines()

    def close(self) -> None:
        """End the game."""
        if self._live is not None:
            self._live.close()
        self._live = None

    def _install(self, name: str, code: str, only: str) -> tuple[Path, list[str]]:
        """Write the file that runs. Return it, and the functions that the reference solution supplies."""
        asked, file = function_names(name), self._folder / f"{name}.py"
        written = _written(code, file.name)
        used = [function for function in asked if function in written and only in (function, "")]
        if not used:
            raise ScenarioError(f"there is nothing to attack yet: write {only or asked[0]} first")
        borrowed = [function for function in asked if function not in used]
        if missing := [function for function in borrowed if function not in reference_functions(name)]:
            raise ScenarioError(f"these functions can only run together: write {missing[0]} first")
        ending = [
            "from homework.grading.submission import use_reference as _use_reference",
            f"_use_reference(globals(), {name!a}, {borrowed!a})",
            "print = lambda *_, **__: None",
        ]
        file.write_text("\n".join([code, *ending, ""]), encoding="utf-8")
        return file, borrowed


def _written(code: str, file_name: str) -> set[str]:
    """Return the names that the code defines, except those that are still as in the starter file."""
    try:
        names, tree = set(symtable(code, file_name, "exec").get_identifiers()), ast.parse(code)
    except SyntaxError as error:
        problem = f"your code is not valid Python: {error.msg} in line {error.lineno}"
        raise ScenarioError(version_hint(error).removesuffix(".") or problem) from error
    definitions = {one.name: one for one in tree.body if isinstance(one, ast.FunctionDef | ast.ClassDef)}
    return names - {name for name, definition in definitions.items() if _is_stub(definition)}


def _is_stub(definition: ast.FunctionDef | ast.ClassDef) -> bool:
    if isinstance(definition, ast.ClassDef):
        methods = [one for one in definition.body if isinstance(one, ast.FunctionDef)]
        public = [method for method in methods if not method.name.startswith("_")]
        return bool(public) and all(map(_is_stub, public))
    body = definition.body[ast.get_docstring(definition) is not None :]
    return len(body) == 1 and ast.unparse(body[0]).startswith("raise NotImplementedError")


def answer(attack: Attack, request: str) -> str:
    """Answer the JSON request ``[method, arguments...]`` with a ``result`` or an ``error``, as JSON."""
    method, *arguments = json.loads(request)
    methods: dict[str, Any] = {"load": attack.load, "position": attack.position, "search": attack.search}
    try:
        return json.dumps({"result": methods[method](*arguments)})
    except (BadMove, ScenarioError) as error:
        return json.dumps({"error": str(error).replace(f"{attack._folder}/", "")})  # noqa: SLF001


def serve(_timeline: str) -> NoReturn:
    """Answer the page's requests, one at a time, until the page ends the web worker."""
    import js
    from pyodide.ffi import run_sync

    folder = Path("/attack")
    folder.mkdir()
    attack, reply = Attack(folder), "{}"  # the first reply says that Python is ready
    while True:
        request = js.outside.next()
        js.outside.post({"reply": reply})
        reply = answer(attack, run_sync(request))
