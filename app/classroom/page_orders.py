"""An order of the page: what is to be done to a worker, for how long, and by whom."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from app.demo.faults import HEALED_BY, TO_PARTICIPANTS
from app.web.answers import BadRequest

CUT, SLOW, CRASH = TO_PARTICIPANTS
HEAL, KEEP = HEALED_BY[CUT], "keep"
ORDERS = (CUT, SLOW, CRASH, HEAL, KEEP)
MOST_SECONDS = 600.0

_PAGE = re.compile(r"[0-9a-f]{8,32}")


@dataclass(frozen=True, slots=True)
class PageOrder:
    """One order."""

    what: str  # one of ``ORDERS``; ``keep``: the page that did it is still there
    page: str  # which gives it
    seconds: float | None = None  # until it heals; None: until it is healed

    @classmethod
    def of(cls, told: Mapping[str, Any]) -> "PageOrder":
        """From a request's body. Raises BadRequest."""
        what, seconds = told.get("fault"), told.get("seconds")
        if what not in ORDERS:
            raise BadRequest(f"there is no such fault: choose one of {', '.join(ORDERS)}")
        if seconds is not None and (type(seconds) not in (int, float) or not 0 < seconds <= MOST_SECONDS):
            raise BadRequest(f"seconds: more than 0, at most {MOST_SECONDS:g}, or null: until it is healed")
        return cls(what, page_of(told), seconds)

    def to_json(self) -> dict[str, Any]:
        return {"fault": self.what, "page": self.page, "seconds": self.seconds}


def page_of(told: Mapping[str, Any]) -> str:
    """Which page asks. Raises BadRequest."""
    page = told.get("page")
    if not isinstance(page, str) or not _PAGE.fullmatch(page):
        raise BadRequest("say which page asks: 8 to 32 hexadecimal digits")
    return page


def number_in(told: Mapping[str, Any], name: str, most: int) -> int:
    """A whole one from 0 to ``most``. Raises BadRequest."""
    number = told.get(name)
    if type(number) is not int or not 0 <= number <= most:
        raise BadRequest(f"{name} is a number from 0 to {most}")
    return number
