"""This module lets a simulation decide what ``datetime.now`` and ``date.today`` return."""

import datetime
import gc
import sys
from collections.abc import Callable


def set_calendar(read: Callable[[], float]) -> None:
    """Let the module datetime call ``read`` for the time, instead of asking the system.

    The built-in classes are changed in place, because pickle and C extensions would notice a subclass.
    """

    def now(cls: type[datetime.datetime], tz: datetime.tzinfo | None = None) -> datetime.datetime:
        return cls.fromtimestamp(read(), tz)

    def utcnow(cls: type[datetime.datetime]) -> datetime.datetime:
        return cls.fromtimestamp(read(), datetime.UTC).replace(tzinfo=None)

    def today(cls: type[datetime.date]) -> datetime.date:
        return cls.fromtimestamp(read())

    for kind, method in ((datetime.datetime, now), (datetime.datetime, utcnow), (datetime.date, today)):
        (members,) = gc.get_referents(vars(kind))  # the dictionary behind the read-only view
        members[method.__name__] = classmethod(method)
    sys._clear_internal_caches()  # noqa: SLF001 (it is documented)
