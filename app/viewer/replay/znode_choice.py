"""This module decides which znodes a failure refers to, and which znodes get a lane in the diagram."""

import posixpath
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Sequence

from app.trace.format import Event

_MOST_LANES = 10
# Znodes to which nothing happens get a lane only in a diagram with fewer lanes than this.
_FEWEST_LANES = 5
_PATH = re.compile(r"(?<![\w/])/[\w/.:@=-]*\w")
_QUOTED = re.compile(r"""(?=(['"])(.+?)\1)""")


def named_in(message: str, paths: Collection[str], changes: Sequence[Event]) -> set[str]:
    """Return the ``paths`` that occur in a ``message``.

    If none does, return each znode whose data the message quotes, unless the ``znode`` events ``changes``
    give the same data to another znode.
    """
    if named := set(_PATH.findall(message)).intersection(paths):
        return named
    holders = defaultdict(set)
    for change in changes:
        holders[change.get("data")].add(change["path"])
    quoted = (holders[text] for _, text in _QUOTED.findall(message))
    return {path for found in quoted if len(found) == 1 for path in found if path in paths}


def with_own_lane(uses: Sequence[str], states: Sequence[Event], involved: Collection[str]) -> list[str]:
    """Return the paths that get a lane of their own. The others share one lane.

    Args:
        uses: The path of each request and change, oldest first.
        states: The ``znode`` events of these paths.
        involved: The paths that are a part of the failure. They and their children are preferred.
    """
    last_use = {path: index for index, path in enumerate(uses)}
    changes = Counter(state["path"] for state in states)
    with_data = {state["path"] for state in states if state.get("data")}
    ephemeral = {state["path"] for state in states if "owner" in state}
    eventful = with_data | ephemeral | {path for path, count in changes.items() if count > 1}

    def importance(path: str) -> tuple[int, ...]:
        is_involved = path in involved or posixpath.dirname(path) in involved
        return path in eventful, is_involved, path in with_data, changes[path], last_use[path]

    ranked = sorted(last_use, key=importance, reverse=True)
    lanes = min(max(len(eventful), _FEWEST_LANES), _MOST_LANES)
    return ranked if len(ranked) == lanes + 1 else ranked[:lanes]  # one znode has nobody to share with
