"""This module runs in the browser's web worker, and executes a page's command as a terminal would."""

import importlib
import json
import os
import sys
from pathlib import Path
from typing import NoReturn

import js
import pydantic
from pyodide.ffi import can_run_sync, run_sync

from lab.simulated.__main__ import begin, play

_TIMELINE = Path("/timeline.html")


def carry_out(order: str) -> None:
    """Execute one command and report its exit status to the page.

    Args:
        order: JSON of the form ``{"files": {path: text}, "act": "module:function", "given": [...]}``. The
            files are written first. The function is then called with the ``given`` arguments, followed by
            the path for the timeline.
    """
    vars(os)["_exit"] = leave
    command = json.loads(order)
    for path, text in command.get("files", {}).items():
        Path(path).write_text(text, encoding="utf-8")
    module, _, name = command["act"].partition(":")
    function = getattr(importlib.import_module(module), name)
    try:
        status = function(*command["given"], str(_TIMELINE))
    except SystemExit as ending:  # raised for invalid arguments
        status = int(ending.code or 0)
    leave(status)


def demo(script: str, seed: int, options: list[str], timeline: str) -> NoReturn:
    """Run a demo as ``python SCRIPT --simulated --seed SEED OPTIONS --timeline TIMELINE`` would."""
    # A demo uses few of the models that it imports, so each model's validator is built on first use.
    pydantic.BaseModel.model_config["defer_build"] = True
    sys.path.append(str(Path(script).parent))  # for the script's own modules, and its questions
    begin(seed)
    from app.demo import console_output, demo_run
    from app.lesson.questions import QUESTIONS

    class Story(console_output.Story):
        """Demo output for a page, which shows the timeline itself and supplies the Enter key."""

        _question: str | None = None  # as JSON, from the moment it is printed until the next wait
        _next_question: object = None
        _acts_begun = 0

        def say(self, line: str, style: str = "") -> None:
            super().say(line.replace(f"add the option --seed {seed}", f"use the seed {seed} again"), style)

        def act(self, title: str, scene: str | None = None, *, question: str | None = None) -> None:
            self._next_question = QUESTIONS.get(question or scene or "")
            super().act(title, scene, question=question)

        def note(self, line: str, style: str = "") -> None:
            if not line.startswith("timeline: "):
                super().note(line, style)

        def _advance(self) -> None:
            super()._advance()
            self._acts_begun += 1
            self._question = json.dumps(self._next_question) if self._next_question else None
            self._next_question = None

        def _wait(self) -> None:
            self._print("  [Enter]", end="")
            js.outside.post({"waits": True, "question": self._question, "acts": self._acts_begun})
            self._question = None
            run_sync(js.outside.next())

    vars(demo_run).update(Story=Story, has_lab=lambda: False)  # a page cannot run the lab's commands
    play(seed, script, *options, *(["--timeline", timeline] if timeline else []))


def demo_without_replay(script: str, seed: int, options: list[str], _timeline: str) -> NoReturn:
    """Run a demo without recording it, which reaches the verdict sooner."""
    demo(script, seed, options, "")


def leave(status: int) -> NoReturn:
    """Send the exit status and the timeline to the page, and wait until it terminates the web worker.

    This replaces ``os._exit``, because there is no process to end. If the browser cannot suspend Python,
    SystemExit is raised instead of waiting.
    """
    sys.stdout.flush()
    timeline = _TIMELINE.read_text(encoding="utf-8") if _TIMELINE.exists() else ""
    js.outside.post({"status": status, "timeline": timeline})
    while can_run_sync():
        run_sync(js.Promise.new(lambda *_: None))
    raise SystemExit(status)
