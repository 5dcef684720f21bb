"""This module is the view for any other module: a lane for each participant and for each znode."""

import posixpath
from collections import Counter

from app.trace.format import Event
from app.viewer.replay.base_view import Call, Caption, Material, View
from app.viewer.replay.request_exchanges import Exchange, error_text
from app.viewer.replay.run_state import json_object, key_name
from app.viewer.replay.storyboard import Clause, Lane, State, Step
from app.viewer.replay.value_formatting import NO_COLOUR, short_ids, shown, visible

# With more znodes than this, the least used ones share one lane.
_MOST_ZNODES = 12
_LONGEST_PATH = 28
_MOST_FIELDS = 3
# For each kind of read: the verb for one sender and for several, and the rest of the sentence.
_READS = {
    "get": ("reads", "read", "{}"),
    "exists": ("asks", "ask", "whether {} exists"),
    "children": ("lists", "list", "the children of {}"),
    "check": ("checks", "check", "{}"),
    "sync": ("asks", "ask", "ZooKeeper to catch up with its leader (sync)"),
    "get_acl": ("reads", "read", "the access list of {}"),
    "set_acl": ("sets", "set", "the access list of {}"),
}


def _lines(data: str) -> str:
    """Return a znode's data for its card, with a line for each field if it is a small JSON object."""
    fields = json_object(data)
    if not fields or len(fields) > _MOST_FIELDS:
        return shown(data)
    return "\n".join(f"{visible(name, 20)}={shown(value)}" for name, value in fields.items())


def _ending(path: str) -> str:
    return path if len(path) <= _LONGEST_PATH else f"…{path[1 - _LONGEST_PATH :]}"


def _inline(data: str) -> str:
    return _lines(data).replace("\n", ", ")


class GeneralView(View):
    """Shows every request of the participants and every change of the znodes that they use."""

    name = "general"

    def __init__(self, material: Material) -> None:
        super().__init__(material)
        self._znodes: dict[str, Lane] = {}
        self._others = Lane("other znodes", "znode", 1, 2)
        self._root = ""  # the beginning that all paths share, which is left out
        self._endings: Counter[str] = Counter()  # how many paths have each shortened form
        self._requesting: set[int | None] = set()  # the operations that send requests

    def prepare(self) -> str:
        """Add a lane for each participant that acts, and for each znode that is used."""
        uses: Counter[str] = Counter()
        for exchange in self.material.sent_exchanges:
            weight = len(self.material.events) if exchange.operation in self.material.witness else 1
            for path in [self._path_of(exchange), *(change["path"] for change in exchange.changes)]:
                uses[path] += weight
        parents = [posixpath.dirname(path) for path in uses if path.startswith("/")]
        self._root = f"{posixpath.commonpath(parents).rstrip('/')}/" if parents else "/"
        self._endings.update(_ending(self._whole_text(path)) for path in uses)
        self._requesting = {event["operation"] for event in self.material.of_kind("request")}
        for rank, (path, _) in enumerate(uses.most_common()):
            if rank < _MOST_ZNODES - (len(uses) > _MOST_ZNODES):
                self._znodes[path] = self.add_lane(Lane(self._path_text(path), "znode", 1, 1))
                self.show(self._znodes[path], self._znode_state(path))
            else:
                self._znodes[path] = self._others
        if len(uses) > _MOST_ZNODES:
            self.add_lane(self._others)
        known = self.material.with_role("host", "member", "config", "other")
        acting = (event.get("participant") for event in self.material.events if not event.get("harness"))
        for name in dict.fromkeys(name for name in acting if name in known):
            self.add_lane(Lane(visible(name, 40), "client", 0), name)
        text = "The participants are above. The znodes that they use are below, with data and version."
        return text if self._root == "/" else f"{text} All paths begin with {visible(self._root)}."

    def _path_text(self, path: str) -> str:
        """Return a path with a shortened beginning, unless another path would then look the same."""
        text = self._whole_text(path)
        return text if self._endings[_ending(text)] > 1 else _ending(text)

    def _whole_text(self, path: str) -> str:
        return visible(short_ids(path if self._root == "/" else path.removeprefix(self._root)))

    def explanation(self, call: Call) -> str:
        """Point out an operation that has succeeded without asking ZooKeeper, such as a read from a cache."""
        is_ok = call.ending is not None and call.ending["outcome"] == "ok"
        is_local = is_ok and call.invoke["operation"] not in self._requesting
        return "The operation itself sent no request to ZooKeeper." if is_local else ""

    def _path_of(self, exchange: Exchange) -> str:
        """Return the path of an exchange's znode. That of a sequential znode is known only afterwards."""
        action = exchange.main_action
        return str(
            exchange.changes[-1]["path"] if action.get("sequence") and exchange.changes else action["path"]
        )

    def _znode_state(self, path: str) -> State:
        if (znode := self.state.znodes.get(path)) is None:
            return State("absent" if self.is_simulated else "not seen")
        data, version = znode.get("data", ""), znode.get("version", 0)
        return State(_lines(data), f"version {version}", f"v{version}", self.palette.colour(data))

    def lane_of(self, path: str) -> Lane | None:
        """Return a znode's lane."""
        return self._znodes.get(path)

    def target_of(self, exchange: Exchange) -> Lane | None:
        """Return the lane of the znode that an exchange is mainly about."""
        return self._znodes.get(self._path_of(exchange))

    def request_caption(self, exchange: Exchange, sender: Lane) -> Caption | None:
        """Tell any request."""
        action = exchange.main_action
        op, data, path = action["op"], action.get("data", ""), self._path_text(action["path"])
        if op in _READS:
            singular, plural, rest = _READS[op]
            clause = Clause("", f" {singular} {rest.format(path)}", f" {plural} {rest.format(path)}")
            return Caption(clause, op, names_sender=True)
        predicate = {"set": f"set {path} to {_inline(data)}", "delete": f"delete {path}"}.get(
            op, f"create {path}"
        )
        if op == "create" and data:
            predicate += f" with {_inline(data)}"
        if action.get("version", -1) >= 0:
            predicate += f", if its version is {action['version']}"
        if len(exchange.actions) > 1:
            predicate += f", in a transaction of {len(exchange.actions)} parts"
        clause = Clause("", f" asks ZooKeeper to {predicate}", f" ask ZooKeeper to {predicate}")
        return Caption(clause, _inline(data) if data else op, self.palette.colour(data), names_sender=True)

    def reply_caption(self, exchange: Exchange, sender: Lane) -> Caption:
        """Tell any reply."""
        result, path, colour = exchange.result, self._path_text(exchange.main_action["path"]), NO_COLOUR
        if exchange.error is not None:
            answer, label = f"the request for {path} fails, because {error_text(exchange.error)}", "error"
        elif "data" in result:
            label, colour = _inline(result["data"]), self.palette.colour(result["data"])
            answer = f"{path} holds {label} (version {result.get('version', 0)})"
        elif "children" in result:
            count = len(result["children"]) + result.get("omitted", 0)
            label = "1 child" if count == 1 else f"{count} children"
            answer = f"{path} has {label}"
        elif exchange.main_action["op"] == "exists":
            label = "no" if result.get("exists") is False else "yes"
            answer = f"{path} does not exist" if label == "no" else f"{path} exists"
        else:
            answer = label = "ok"
        return Caption(Clause("ZooKeeper replies to ", f": {answer}"), label, colour, names_sender=True)

    def znode_changed(self, event: Event, lane: Lane) -> Step | None:
        """Tell any change."""
        path, state = self._path_text(event["path"]), self._znode_state(event["path"])
        text = (
            f"{path} is deleted"
            if event["change"] == "deleted"
            else f"{path} now holds {_inline(event.get('data', ''))} ({state.detail})"
        )
        step = self.board.tell(
            "change", event["at_ns"], text if self.is_simulated else f"A reply shows that {text}", lane
        )
        self.show(lane, state._replace(detail=path, brief=path) if lane is self._others else state)
        return step

    def other_event(self, event: Event) -> None:
        """Tell watch notifications, disk writes, observations and expired sessions."""
        kind = event["kind"]
        if kind not in ("watch", "disk", "observe", "session") or event.get("harness"):
            return
        if kind == "session" and (
            event["state"] != "expired" or event["participant"] not in self.participants
        ):
            return
        lane = self.client(event["participant"])
        if kind == "watch":
            changed_at, source = self.last_change(event["path"]), self._znodes.get(event["path"])
            if changed_at is not None and source is not None:
                self.draw_watch(event, source, lane, changed_at)
            return
        if kind == "observe":
            text = f"{lane.name} holds {shown(event['value'])} for {shown(key_name(event['key']))}"
        elif kind == "disk":
            action = "saves {} to" if event["action"] == "save" else "deletes {} from"
            text = f"{lane.name} {action.format(shown(event['key']))} its disk"
        elif event.get("by_server"):
            text = f"ZooKeeper ends the session of {lane.name}"
        else:
            text = f"{lane.name} learns that its session has expired"
        self.board.tell(kind, event["at_ns"], text, lane)
        if kind == "observe":
            self.mark_observation(event, lane, text)
