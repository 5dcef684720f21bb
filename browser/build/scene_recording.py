"""This module records a scene of Watch or Predict: it plays a scenario, and keeps one frame per sentence.

Each line of narration begins a step, and the moves below that line are the step's movement. Comments state
what a sentence relies on, and recording fails if the run disagrees.
docs/teaching/chapters-and-levels.md describes these comments.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from app.lesson.questions import LETTERS
from browser.build.output_folder import BuildError
from lab.scenarios import BadMove, Frame, Game, Line, Scenario, ScenarioError, frame
from lab.scenarios.frames import note
from lab.scenarios.protocol import CUT_OFF

_MAX_STEPS = 12
_CHECK = re.compile(r"#\s*check:\s*(?P<claim>.+)")
_ANSWER = re.compile(r"#\s*answer (?P<letter>[A-Z]):\s*(?P<claim>.+)")
_QUESTION = re.compile(r"#\s*question")
_NUMBERS = re.compile(r"#\s*numbers:\s*(?P<kinds>.*)")
_KIND = re.compile(r"(?:[A-Z\d] )?(?:(?:read |write |message )?vector|counter)")
_PARTITION = re.compile(r"#\s*partition:\s*(?P<replica>.*)")


@dataclass(slots=True)
class _Step:
    """A sentence, and the lines that follow it. The step before the first sentence has no sentence."""

    sentence: str
    lines: list[Line] = field(default_factory=list)

    def comments(self, pattern: re.Pattern[str]) -> list[tuple[Line, re.Match[str]]]:
        return [(line, found) for line in self.lines if (found := pattern.fullmatch(line.source))]


def record_scene(file: Path, question: Mapping[str, Any] | None = None) -> dict[str, Any]:
    """Play a scene from a clean state, and return the data for browser/static/scene.js.

    Args:
        file: The scenario.
        question: The question that the scene asks, as in questions.toml.

    Returns:
        The ``steps``, each with its ``sentence``, its ``frame`` and the ``numbers`` that it shows, and as
        ``pause`` the index of the step at which the question is asked, or None.

    Raises:
        BuildError: The scene cannot be played, has too many steps, or claims something that is not true.
    """
    try:
        scenario = Scenario.read(file)
        preparation, *steps = _split(scenario.lines)
        if not 1 <= len(steps) <= _MAX_STEPS:
            raise ScenarioError(
                f"it has {len(steps)} lines of narration, but a scene has 1 to {_MAX_STEPS} steps"
            )
        pause = _pause(steps, question)
        with Game(scenario.first_line) as game:
            _play(game, preparation, None)
            recorded = [
                _play(game, step, question if pause is not None and index > pause else None)
                for index, step in enumerate(steps)
            ]
        # A comment before the first sentence counts from the first step on.
        steps[0].lines[:0] = preparation.lines
        _choose_numbers(steps, recorded)
        _draw_partitions(steps, [one["frame"] for one in recorded])
        _place_clients([one["frame"] for one in recorded])
    except ScenarioError as error:
        raise BuildError(f"the scene {file.name} cannot be recorded: {error}") from None
    return {"steps": recorded, "pause": pause}


def _split(lines: Iterable[Line]) -> list[_Step]:
    steps = [_Step("")]
    for line in lines:
        if line.kind == "narration":
            steps.append(_Step(line.text))
        else:
            steps[-1].lines.append(line)
    return steps


def _pause(steps: Sequence[_Step], question: Mapping[str, Any] | None) -> int | None:
    """Return the index of the step that asks the question. A later step must show the right answer."""
    if question is None:
        return None
    marked = [index for index, step in enumerate(steps) if step.comments(_QUESTION)]
    if len(marked) != 1:
        raise ScenarioError('exactly one of its steps needs the line "# question"')
    shown = {found["letter"] for step in steps[marked[0] + 1 :] for _, found in step.comments(_ANSWER)}
    if (right := _right_letter(question)) not in shown:
        raise ScenarioError(f'a step after the question needs the line "# answer {right}: FACT"')
    return marked[0]


def _right_letter(question: Mapping[str, Any]) -> str:
    return LETTERS[[len(answer) for answer in question["answers"]].index(1)]


def _play(game: Game, step: _Step, question: Mapping[str, Any] | None) -> dict[str, Any]:
    """Make a step's moves, and check its claims against the position after them."""
    moves = [line for line in step.lines if line.kind == "move"]
    events: list[str] = []
    for line in moves:
        try:
            made = game.play(line.text)
        except BadMove as error:
            raise ScenarioError(f"line {line.number}: {error}") from None
        if made.has_failed:
            raise ScenarioError(f"line {line.number}: {made.events[-1]}")
        events += made.events
    facts = [*events, *_facts(game)]
    claims = [(line, found["claim"], True) for line, found in step.comments(_CHECK)]
    if question is not None:
        right = _right_letter(question)
        claims += [(line, found["claim"], found["letter"] == right) for line, found in step.comments(_ANSWER)]
    for line, claim, is_expected in claims:
        if any(fact.startswith(claim) for fact in facts) != is_expected:
            problem = "is not true" if is_expected else "is true, but belongs to a wrong answer"
            raise ScenarioError(f"line {line.number}: {claim!r} {problem}. The facts are: {'; '.join(facts)}")
    return {"sentence": step.sentence, "frame": frame(game, moves=len(moves))}


def _facts(game: Game) -> list[str]:
    """Return what is true of the game's position."""
    with game.sandbox.entered():
        states = game.position.state, game.world.protocol.brief_state()
    return [
        *dict.fromkeys(f"{name} holds {held}" for state in states for name, held in state.items()),
        *(f"waiting {move}: {text}" for move, texts in game.waiting().items() for text in texts),
        f"verdict {game.position.verdict.outcome}",
    ]


def _choose_numbers(steps: Sequence[_Step], recorded: Sequence[dict[str, Any]]) -> None:
    """Give each recorded step the kinds of numbers that the latest ``# numbers:`` comment lists."""
    kinds: list[str] | None = None
    for step, shown in zip(steps, recorded, strict=True):
        for line, found in step.comments(_NUMBERS):
            kinds = [] if found["kinds"] == "none" else re.split(r"\s*,\s*", found["kinds"])
            if unknown := [kind for kind in kinds if not _KIND.fullmatch(kind)]:
                raise ScenarioError(
                    f"line {line.number}: {unknown[0]!r} is no kind of number: "
                    "use vector, read vector, write vector, message vector, counter or none"
                )
        shown["numbers"] = kinds


def _draw_partitions(steps: Sequence[_Step], frames: Sequence[Frame]) -> None:
    """Mark the replica that the latest ``# partition:`` comment names, and check that no message crosses."""
    cut_off = "none"
    for step, shown in zip(steps, frames, strict=True):
        replicas = {card["name"]: card for card in shown["cards"] if card["role"] == "replica"}
        peers = {name for link in shown["links"] if set(link) <= replicas.keys() for name in link}
        for line, found in step.comments(_PARTITION):
            cut_off = found["replica"]
            if cut_off not in {*peers, "none"}:
                raise ScenarioError(
                    f"line {line.number}: name a replica that sends messages to other replicas, or none"
                )
        if cut_off == "none":
            continue
        for message in shown["delivered"]:
            if cut_off in (ends := {message["from"], message["to"]}) and ends <= peers:
                raise ScenarioError(
                    f"{message['from']} -> {message['to']} crosses the partition: "
                    'end it first with "# partition: none"'
                )
        shown["partition"] = cut_off
        replicas[cut_off]["notes"].append(note(CUT_OFF))


def _place_clients(frames: Sequence[Frame]) -> None:
    """Let a client stand at the replica of its first operation from the start."""
    places: dict[str, str] = {}
    for shown in reversed(frames):
        for card in shown["cards"]:
            card["at"] = places[card["name"]] = card["at"] or places.get(card["name"], "")
