"""This module defines and reads the files chapters.toml and levels.toml of browser/course.

docs/teaching/chapters-and-levels.md describes their keys.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from itertools import product
from typing import Any, Literal, Self

from pydantic import Field, model_validator

from app.project.toml_files import Table, read_toml
from browser.build.locations import COURSE
from lab.scenarios import Level

CHAPTERS_FILE = COURSE / "chapters.toml"
LEVELS_FILE = COURSE / "levels.toml"
_SIZES = (1, 2, 3)  # the choices for R and W


def _refuse_repeated(ids: Iterable[str], plural: str) -> None:
    for name, count in Counter(ids).items():
        if count > 1:
            raise ValueError(f"two {plural} have the id {name}: change one")


# --- chapters.toml ------------------------------------------------------------------------------------------


class _Opening(Table):
    scene: str = ""
    demo: str = ""
    act: str | int = ""

    @model_validator(mode="after")
    def _names_one_run(self) -> Self:
        if "scene" not in self.model_fields_set and self.model_fields_set != {"demo", "act"}:
            raise ValueError("name a `scene`, or a `demo` and its `act`")
        return self


class _Step(Table):
    title: str
    text: str = ""
    scene: str = ""
    question: str = ""
    acts: list[str | int] = Field(default_factory=list)
    exercise: str = ""
    labels: list[str] = Field(default_factory=list)
    pause: str = ""
    earlier_title: str = ""
    earlier_answers: list[str] = Field(default_factory=list)

    @model_validator(mode="after")
    def _is_complete(self) -> Self:
        if not self.scene and "text" not in self.model_fields_set:
            raise ValueError("add a `scene`, or the `text` that introduces a replay")
        if self.exercise and len(self.labels) != 2:
            raise ValueError("an `exercise` needs two `labels`")
        return self


class _MovedStep(Table):
    part: Literal["watch", "predict"]
    title: str
    address: str
    right_answer: str = ""


class _Part(Table):
    id: str
    title: str
    address: str


class _Chapter(Table):
    id: str
    title: str
    summary: str
    objectives: list[str] = Field(default_factory=list)
    demo: str = ""
    workload: str = ""
    exercises: list[str] = Field(default_factory=list)
    assignments: list[str] = Field(default_factory=list)
    docs: str = ""
    takeaways: str = ""
    watch: list[_Step] = Field(default_factory=list)
    predict: list[_Step] = Field(default_factory=list)
    moved: list[_MovedStep] = Field(default_factory=list)
    parts: list[_Part] = Field(default_factory=list)

    @model_validator(mode="after")
    def _is_complete(self) -> Self:
        if self.predict and self.takeaways and not self.docs:
            raise ValueError("`takeaways` end with a link: add `docs`")
        if not self.demo and any(not (step.scene or step.exercise) for step in self.watch + self.predict):
            raise ValueError("a step without a `scene` replays the chapter's demo: add `demo`")
        return self


class _Chapters(Table):
    opening: _Opening | None = None
    chapter: list[_Chapter]

    @model_validator(mode="after")
    def _has_distinct_ids(self) -> Self:
        _refuse_repeated((chapter.id for chapter in self.chapter), "chapters")
        return self


def course_settings() -> dict[str, Any]:
    """Return the contents of chapters.toml.

    Raises:
        TomlError: The file is invalid.
    """
    return read_toml(CHAPTERS_FILE, _Chapters).model_dump(exclude_unset=True)


# --- levels.toml --------------------------------------------------------------------------------------------


class Code(Table):
    """The line that a level quotes after a win."""

    file: str
    function: str = ""
    line: str = Field(min_length=1)
    caption: str


class Entry(Table):
    """One level in levels.toml."""

    id: str = Field(pattern=r"^[a-z0-9-]{1,40}$")
    chapter: str
    title: str
    protocol: str
    goal: str
    hint: str
    why: str
    code: Code | None = None
    impossible: bool = False
    sizes: bool = False
    correct: str = ""
    correct_id: str = ""
    stops: str = ""
    tells: dict[str, str] = Field(default_factory=dict)
    numbers: list[str] | None = None
    first_line: str
    scripts: dict[str, list[str]] = Field(min_length=1)
    after: dict[str, str] = Field(default_factory=dict)
    faults: dict[str, str] = Field(default_factory=dict)
    setup: list[str] = Field(default_factory=list)
    prompt: list[str] = Field(default_factory=list)
    round_trips: bool = True
    reads: dict[str, list[str]] = Field(default_factory=dict)
    violation: str = ""

    @model_validator(mode="after")
    def _is_complete(self) -> Self:
        if bool(self.correct) != bool(self.stops):
            raise ValueError("`correct` and `stops` belong together")
        if self.correct_id and not self.correct:
            raise ValueError("`correct_id` names the level on the correct protocol: add `correct`")
        return self

    def variants(self) -> dict[str, Level]:
        """Return the rules for each protocol that the level can be played on.

        The key is "correct", or R and W such as "1,2" if the player chooses them, and otherwise "main".
        """
        sized = {f"{r},{w}": f"{self.first_line} r={r} w={w}" for r, w in product(_SIZES, _SIZES)}
        lines = sized if self.sizes else {"main": self.first_line}
        rules = self.model_dump(include=set(Level.__slots__) - {"first_line"})
        levels = {name: Level(line, **rules) for name, line in lines.items()}
        if self.correct:  # it must withstand every violation, and not only the one of the goal
            levels["correct"] = replace(Level(self.correct, **rules), violation="")
        return levels


class _Levels(Table):
    level: list[Entry] = Field(default_factory=list)

    @model_validator(mode="after")
    def _has_distinct_ids(self) -> Self:
        _refuse_repeated((name for one in self.level for name in (one.id, one.correct_id) if name), "levels")
        return self


def listed_levels() -> list[Entry]:
    """Return the levels in the order of play.

    Raises:
        TomlError: The file is invalid.
    """
    return read_toml(LEVELS_FILE, _Levels).level
