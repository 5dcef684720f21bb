"""This module collects what the tree of znodes shows at each step.

``Tree`` in ``static/replay/types.js`` describes the resulting data.
"""

import posixpath
from collections import defaultdict
from collections.abc import Collection

from app.checker.operation_descriptions import natural_sort_key
from app.trace.format import MAX_DATA_BYTES, Event
from app.viewer.replay.record_tables import Data
from app.viewer.replay.value_formatting import visible

# The tree shortens nothing that a trace records whole. A byte that is not text takes four characters.
_LONGEST_TEXT = 5 * MAX_DATA_BYTES
# A deeper znode has the rest of its path as its name, so that one path cannot cause thousands of rows.
_MOST_LEVELS = 12


def _value_text(data: str) -> str:
    text = visible(data.replace("\n", "\\n"), _LONGEST_TEXT)
    return text if data == data.strip() else f'"{text}"'


def _names(path: str) -> tuple[str, ...]:
    return tuple(path.removeprefix("/").split("/", _MOST_LEVELS - 1))


class ZnodeTree:
    """The states of a scene's znodes. The steps of the calls must never decrease.

    Args:
        is_observed: Whether the states are known only from replies, as on real servers.
        named: The paths that the failure's message refers to.
    """

    def __init__(self, *, is_observed: bool, named: Collection[str]) -> None:
        self._is_observed = is_observed
        self._named = named
        self._states: defaultdict[str, list[Data]] = defaultdict(list)
        self._reads: defaultdict[str, dict[str, str]] = defaultdict(dict)
        self._children: defaultdict[str, set[str]] = defaultdict(set)

    def change(self, step: int, event: Event, colour: str) -> None:
        """Show the state of a ``znode`` ``event`` from ``step`` on, with its value in this ``colour``."""
        parent, name = posixpath.split(event["path"])
        state: Data = {"from": step, "change": event["change"]}
        if event["change"] == "deleted":
            self._children[parent].discard(name)
        else:
            if name:  # the root is not its own child
                self._children[parent].add(name)
            state["value"] = _value_text(event.get("data", ""))
            state["version"] = event.get("version", 0)
            state["colour"] = colour
            if "owner" in event:
                state["owner"] = visible(event["owner"], 40)
        self._states[event["path"]].append(state)

    def doubt(self, step: int, write: Event) -> None:
        """Show from ``step`` on that the request ``write`` may have taken effect."""
        states = self._states[write["path"]]
        effect = {"create": "created", "set": "empty", "delete": "deleted"}[write["op"]]
        state = dict(states[-1]) if states else {}
        state.pop("change", None)
        states.append(state | {"from": step, "doubt": _value_text(write.get("data", "")) or effect})

    def read(self, step: int, path: str, reply: Event) -> None:
        """Note that ``step`` tells the ``reply`` to a read of ``path``, which may be out of date."""
        states = self._states[path]
        value = states[-1].get("value") if states else None
        difference = ""
        if reply.get("error") == "NoNode" or reply.get("exists") is False:
            difference = "" if value is None else "it does not exist"
        elif "error" in reply:
            difference = visible(reply["error"], 40)
        elif "data" in reply and _value_text(reply["data"]) != value:
            difference = _value_text(reply["data"]) or "no data"
        elif value is None:
            difference = "it exists"
        self._reads[path][str(step)] = difference or self._reads[path].get(str(step), "")

    def children(self, path: str) -> set[str]:
        """Return the names of the znodes that are now shown directly below ``path``."""
        return self._children[path]

    def data(self) -> Data:
        """Return the tree as JSON data. Each znode comes before its children."""
        paths = {_names(path): path for path in (*self._states, *self._named)}
        rows = {names[:length] for names in paths for length in range(1, len(names) + 1)}
        ordered = sorted(rows, key=lambda names: [(natural_sort_key(name), name) for name in names])
        indexes = {names: index for index, names in enumerate(ordered)}
        znodes = [
            {
                "name": visible(f"/{names[-1]}", _LONGEST_TEXT),
                "depth": len(names) - 1,
                "parent": indexes.get(names[:-1]),
                "named": paths.get(names) in self._named,
                "states": self._states.get(paths.get(names, ""), []),
                "reads": self._reads.get(paths.get(names, ""), {}),
            }
            for names in ordered
        ]
        return {"observed": self._is_observed, "znodes": znodes}
