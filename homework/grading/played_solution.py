"""This module lets a game of ``lab.scenarios`` run a submission in place of the reference solution."""

from collections.abc import Sequence
from functools import partial
from types import ModuleType

from homework.grading.submission import connected_modules, load_assignment, load_submission
from homework.grading.submission.protocol_source import connected_source
from lab.scenarios.errors import ScenarioError
from lab.scenarios.solution import Replacement, Solution


class PlayedSolution(Solution):
    """A submission that a game loads and connects to the protocol as the grader does."""

    def load(self) -> ModuleType:
        return load_submission(self.file)

    def replacement(self, loaded: ModuleType, assignments: Sequence[str]) -> Replacement:
        known = {name: load_assignment(name) for name in assignments}
        solved = [name for name, one in known.items() if vars(loaded).keys() >= set(one.names)]
        solved = [name for name in solved if name in self.file.stem.lower()] or solved
        if len(solved) != 1:
            needs = "; ".join(f"{name}.py defines {one.functions}" for name, one in known.items())
            raise ScenarioError(
                f"{self.file} does not solve one assignment of this protocol ({needs or 'it has none'})"
            )
        (name,) = solved
        connect = partial(
            connected_source, name=name, functions=known[name].names, options={"file": str(self.file)}
        )
        return Replacement(known[name].ours, connect, connected_modules(name))
