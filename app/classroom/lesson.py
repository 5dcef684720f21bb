"""The lesson as all pages have it: which one runs it, and where it is. The others look on.

It stands in what a master's pages know, so the next master has it, too.
"""

from collections.abc import Mapping
from contextlib import closing
from typing import Any

import eventlet

from app.classroom.harm import LEASE_S
from app.classroom.page_orders import number_in, page_of
from app.concurrency import Notify
from app.demo.child import Child
from app.demo.questions import LESSON
from app.place import command
from app.web.answers import BadRequest
from app.web.chronicle import Chronicle
from app.zookeeper.surroundings import around

_LONGEST_S = 120.0
_NAME = "lesson"
_NOBODY = {"page": "", "held": False, "step": 0, "clicks": 0}


def _fits_this_lesson(stored: object) -> bool:
    """Whether a stored position exists in this lesson. An earlier run may have had more steps."""
    if not isinstance(stored, dict) or any(
        type(stored.get(key)) is not type(_NOBODY[key]) for key in _NOBODY
    ):
        return False
    step = stored["step"]
    return bool(0 <= step < len(LESSON) and 0 <= stored["clicks"] <= len(LESSON[step]["do"]) + 1)


class Lesson:
    """One for the whole class; ``chronicle`` keeps it for the next master."""

    def __init__(self, chronicle: Chronicle, tell: Notify) -> None:
        self._chronicle = chronicle
        self._tell = tell
        if not _fits_this_lesson(self.view):
            chronicle.kept[_NAME] = dict(_NOBODY)
        self._keep()  # who ran it under a former master is about to say so

    def close(self) -> None:
        self._timer.cancel()

    @property
    def view(self) -> dict[str, Any]:
        """``page`` runs it if it is ``held``, else did last; ``clicks`` of this ``step`` are done."""
        view: dict[str, Any] = self._chronicle.kept.get(_NAME, _NOBODY)
        return view

    def move(self, told: Mapping[str, Any]) -> dict[str, Any]:
        """A page runs it, and is there; with ``leave`` no longer.

        Raises BadRequest: another page does, and this one doesn't say that it will ``take`` it over.
        """
        page, view = page_of(told), self.view
        if view["held"] and view["page"] != page and told.get("take") is not True:
            raise BadRequest("another page runs the lesson", 409)
        step = number_in(told, "step", len(LESSON) - 1)
        clicks = number_in(told, "clicks", len(LESSON[step]["do"]) + 1)
        self._timer.cancel()
        self._keep()
        fresh = {"page": page, "held": told.get("leave") is not True, "step": step, "clicks": clicks}
        self._change(fresh)
        return fresh

    def play(self) -> str:
        """What a demo says: that of the click which is due, ``play NAME OPTIONS``. Raises BadRequest."""
        view = self.view
        to_come = LESSON[view["step"]]["clicks"][view["clicks"] :]
        if not to_come or not to_come[0].startswith("play "):
            raise BadRequest("this click plays no demo", 409)
        _, name, *options = to_come[0].split()
        if around().is_simulated:
            raise BadRequest(f"not on simulated servers: `{command('demo', name)}` plays it", 409)
        with closing(Child(f"demo_{name}", *options)) as demo:
            with eventlet.Timeout(_LONGEST_S, False):
                return str(demo.output.read(), errors="replace")
            raise BadRequest(f"the demo takes over {_LONGEST_S:g} s", 504)

    def _keep(self) -> None:
        """Who says nothing more has gone, perhaps without a word: then the lesson is free."""
        self._timer = eventlet.spawn_after(LEASE_S, lambda: self._change({**self.view, "held": False}))

    def _change(self, fresh: dict[str, Any]) -> None:
        if fresh != self.view:
            self._chronicle.kept[_NAME] = fresh
            self._chronicle.save(at_once=True)
            self._tell()
