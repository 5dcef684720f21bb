"""This module plays a whole scenario, and puts what happened into words."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from app.checker.verdict import Verdict
from lab.scenarios.errors import BadMove, ScenarioError
from lab.scenarios.facts import Fact
from lab.scenarios.game import Game, Step
from lab.scenarios.scenario_file import Line, Scenario, as_output
from lab.scenarios.solution import Solution

# A move that delivers more messages than this only counts the rest.
_MAX_EVENTS = 40
_VARIANT_NAMES = {"full": "the correct version", "naive": "the naive version"}


def start_game(scenario: Scenario, *, variant: str | None = None, solution: Solution | None = None) -> Game:
    """Return the game of a scenario, before its first move. The keywords are those of :class:`Game`.

    Raises:
        ScenarioError: The game cannot start. The message names the scenario's line.
    """
    try:
        return Game(scenario.first_line, variant=variant, solution=solution)
    except ScenarioError as error:
        number = next(line.number for line in scenario.lines if line.kind == "first")
        raise ScenarioError(f"{scenario.name} line {number}: {error}") from error


def play_lines(game: Game, scenario: Scenario) -> Iterator[tuple[Line, list[str]]]:
    """Make the moves of a scenario, and yield each line with its output. Stop if the code fails.

    Raises:
        BadMove: A move is malformed or impossible. The message names its line.
    """
    for line in scenario.lines:
        if line.kind != "move":
            yield line, [state_line(game.start.state)] if line.kind == "first" else []
            continue
        before = game.position
        try:
            step = game.play(line.text)
        except BadMove as refusal:
            located = type(refusal)(f'{scenario.name} line {line.number}: "{line.text}": {refusal}')
            located.possible = refusal.possible
            raise located from refusal
        yield line, step_lines(before, step)
        if step.has_failed:
            return


def transcript(scenario: Scenario, *, variant: str | None = None, solution: Solution | None = None) -> str:
    """Play a scenario, and return its text with the output of each move and with the verdict.

    Args:
        scenario: The scenario.
        variant: Replaces the variant in its first line.
        solution: A student's file to run.

    Raises:
        ScenarioError: The game cannot start, or a move is impossible.
    """
    lines: list[str] = []
    with start_game(scenario, variant=variant, solution=solution) as game:
        for line, output in play_lines(game, scenario):
            is_replaced = line.kind == "first" and (variant or solution)
            lines += [game.first_line if is_replaced else line.source, *as_output(output)]
        return "\n".join([*lines, *as_output([verdict_line(game)]), ""])


def state_line(state: Mapping[str, str]) -> str:
    """Return what the replicas hold, in one line."""
    return "state  " + "   ".join(f"{name}: {held}" for name, held in state.items())


def step_lines(before: Step, step: Step, *, with_position: bool = True) -> list[str]:
    """Return the events of a step and a notice of a new violation.

    ``with_position`` adds the state if it has changed, and what an unfinished operation waits for.
    """
    lines = list(step.events)
    if len(lines) > _MAX_EVENTS:
        lines[_MAX_EVENTS // 2 : -_MAX_EVENTS // 2] = [f"({len(lines) - _MAX_EVENTS} more)"]
    if with_position and step.state != before.state:
        lines.append(state_line(step.state))
    if with_position and step.unfinished:
        lines.append(step.unfinished)
    if step.verdict.outcome == "violated" != before.verdict.outcome:
        lines.append("the guarantee is now violated")
    return lines


def final_verdict(game: Game) -> Verdict:
    """Return the verdict of a game. Unless it is a violation, it names the operations that have not ended."""
    verdict = game.position.verdict
    if verdict.outcome == "violated" or game.position.has_failed or not game.running():
        return verdict
    return replace(verdict, sentence=f"{verdict.sentence}; not finished: {', '.join(game.running())}")


def verdict_line(game: Game) -> str:
    """Return the ``VERDICT`` line of a game."""
    verdict = final_verdict(game)
    return f"VERDICT {verdict.outcome}: {verdict.sentence}"


def compare(game: Game, variant: str) -> list[str]:
    """Play the moves of a game on another variant, and return lines that say where the two first differ.

    Two variants differ if the replicas hold different things, if an operation ends differently, or if
    different messages are delivered or waiting.

    Raises:
        ScenarioError: There is no such variant.
    """
    moves = [step.move for step in game.steps]
    game.undo(len(moves))
    lines: list[str] = []
    with Game(game.first_line, variant=variant) as other:
        first, second = (_VARIANT_NAMES.get(one.variant, one.variant) for one in (game, other))
        both = f"{re.sub('^the ', 'The ', first)} and {second}"
        for number, move in enumerate(moves, 1):
            game.play(move)
            if len(other.steps) < number - 1:
                continue
            try:
                other.play(move)
            except BadMove as refusal:
                lines.append(f'With {second}, move {number} ("{move}") is impossible: {refusal}.')
                continue
            ours = game.compared_facts(other.position.state)
            theirs = other.compared_facts(game.position.state)
            if ours != theirs and not lines:
                lines.append(f'{both} first differ in move {number}, "{move}":')
                lines += _only(first, ours, theirs) + _only(second, theirs, ours)
        if game.variant == other.variant and not lines:
            return [
                f"This game already runs {first}, so there is nothing to compare.",
                f"A comparison keeps the other options of the first line, which is `{game.first_line}`.",
                "To try other options, begin a new game with them.",
            ]
        lines = lines or [f"{both} do the same in every move."]
        result = verdict_line(other).removeprefix("VERDICT ")
        return [*lines, f"After move {len(other.steps)}, the verdict with {second} is {result}"]


def _only(variant: str, facts: Sequence[Fact], others: Sequence[Fact]) -> list[str]:
    unmatched, own = list(others), []
    for fact in facts:
        if fact in unmatched:
            unmatched.remove(fact)
        else:
            own.append(fact)
    if not own and not unmatched:  # only the order differs
        own = list(facts)
    return [f"  only with {variant}:", *(f"    {fact}" for fact in own)] if own else []
