"""This module is the view for a test and for any other module: a tree of the znodes, and their lanes."""

import posixpath

from app.trace import FAULTS
from app.trace.format import RUN_ENDED, Event
from app.viewer.replay.base_view import Call, Caption, Material, View
from app.viewer.replay.request_exchanges import WRITES, Exchange, error_text
from app.viewer.replay.run_state import json_object, key_name
from app.viewer.replay.storyboard import QUIETLY, Clause, Lane, Message, State, Step
from app.viewer.replay.value_formatting import NO_COLOUR, short_ids, shown, visible
from app.viewer.replay.znode_choice import named_in, with_own_lane
from app.viewer.replay.znode_tree import ZnodeTree

_CRASHED = FAULTS["crash"].label
_MOST_TOLD_CHANGES = 2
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


def _inline(data: str) -> str:
    """Return a znode's data as a short text. A small JSON object becomes a list of its fields."""
    fields = json_object(data)
    if not fields or len(fields) > _MOST_FIELDS:
        return shown(data)
    return ", ".join(f"{visible(name, 20)}={shown(value)}" for name, value in fields.items())


def _quoted(data: str) -> str:
    """Return a znode's data for a sentence, in which "holds 3 a red" would be hard to read."""
    text = shown(data) if data else ""
    return text if text.startswith(('"', "{")) else f'"{text}"'


def _path_text(path: str) -> str:
    return visible(short_ids(path))


def _content_text(znode: Event) -> str:
    data = _quoted(znode["data"]) if znode.get("data") else "no data"
    return f"{data} (znode version {znode.get('version', 0)})"


def _is_empty_root(event: Event) -> bool:
    """Return whether an event creates the run's root, which has always existed for the participants."""
    return (event["path"], event["change"]) == ("/", "created") and not event.get("data")


def _change_text(event: Event) -> str:
    path = _path_text(event["path"])
    if event["change"] == "deleted":
        return f"{path} is deleted"
    if event["change"] == "created" and not event.get("data"):
        return f"{path} now exists"
    return f"{path} now holds {_content_text(event)}"


class GeneralView(View):
    """Shows every request of the participants and every change of the znodes that they use."""

    name = "general"

    def __init__(self, material: Material) -> None:
        super().__init__(material)
        self._znodes: dict[str, Lane] = {}
        self._others = Lane("other znodes", "znode", 1, 2)
        self._requesting = {event["operation"] for event in material.of_kind("request")}
        self._uses = [event["path"] for event in material.of_kind("znode") if not event.get("harness")]
        self._uses += [path for exchange in material.sent_exchanges for path in self._paths_of(exchange)]
        self._named = named_in(
            material.failure.partition("\n")[0], set(self._uses), material.of_kind("znode")
        )
        self._tree = self.board.tree = ZnodeTree(is_observed=not self.is_simulated, named=self._named)
        self._has_named_evidence = False
        self._transaction = (-1, -1)  # the position and the zxid of the latest change
        self._abandoned: set[Exchange] = set()  # their senders crashed before the reply

    def prepare(self) -> str:
        """Add a lane for each participant that acts, and for the znodes that matter most."""
        self._add_znodes()
        known = self.material.with_role("host", "member", "config", "other")
        acting = (event.get("participant") for event in self.material.events if not event.get("harness"))
        for name in dict.fromkeys(name for name in acting if name in known):
            self.add_lane(Lane(visible(name, 40), "client", 0), name)
        return "This is the state before the first step."

    def _add_znodes(self) -> None:
        self._znodes = dict.fromkeys(self._uses, self._others)
        wanted = set(self._znodes)
        for path in sorted(self.state.znodes, reverse=True):  # a child comes before its parent
            if path in wanted and not _is_empty_root(self.state.znodes[path]):
                wanted.add(posixpath.dirname(path))
                self._show_in_tree(self.state.znodes[path])
        involved = set(self._named)
        for exchange in self.material.sent_exchanges:
            if exchange.operation in self.material.witness:
                involved.update(self._paths_of(exchange))
        events = (*self.state.znodes.values(), *self.material.of_kind("znode"))
        states = [event for event in events if event["path"] in self._znodes]
        for path in with_own_lane(self._uses, states, involved):
            self._znodes[path] = self.add_lane(Lane(_path_text(path), "znode", 1, 1))
            self.show(self._znodes[path], self._znode_state(self.state.znodes.get(path)))
        if self._others in self._znodes.values():
            self.add_lane(self._others)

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

    def _paths_of(self, exchange: Exchange) -> list[str]:
        return [self._path_of(exchange), *(change["path"] for change in exchange.changes)]

    def _znode_state(self, znode: Event | None) -> State:
        if znode is None or znode["change"] == "deleted":
            return State("absent" if znode or self.is_simulated else "not seen", colour="absent")
        data = znode.get("data", "")
        version = f"znode version {znode.get('version', 0)}"
        brief = f"({version})" if znode.get("version") else ""
        return State(_inline(data) if data else "exists", version, brief, self.palette.colour(data))

    def _show_in_tree(self, znode: Event) -> None:
        self._tree.change(self.board.position, znode, self.palette.colour(znode.get("data")))

    def lane_of(self, path: str) -> Lane | None:
        """Return a znode's lane."""
        return self._znodes.get(path)

    def target_of(self, exchange: Exchange) -> Lane | None:
        """Return the lane of the znode that an exchange is mainly about."""
        return self._znodes.get(self._path_of(exchange))

    def request_caption(self, exchange: Exchange, sender: Lane) -> Caption | None:
        """Tell any request of a participant that is alive."""
        if sender.state.fault == _CRASHED:
            return None
        action = exchange.main_action
        op, data, path = action["op"], action.get("data", ""), _path_text(action["path"])
        if op in _READS:
            singular, plural, rest = _READS[op]
            clause = Clause("", f" {singular} {rest.format(path)}", f" {plural} {rest.format(path)}")
            return Caption(clause, op, names_sender=True)
        predicate = {"set": f"set {path} to {_quoted(data)}", "delete": f"delete {path}"}.get(
            op, f"create {path}"
        )
        if op == "create" and data:
            predicate += f" with {_quoted(data)}"
        if action.get("version", -1) >= 0:
            predicate += f", if its znode version is {action['version']}"
        if len(exchange.actions) > 1:
            predicate += f", in a transaction of {len(exchange.actions)} parts"
        clause = Clause("", f" asks ZooKeeper to {predicate}", f" ask ZooKeeper to {predicate}")
        return Caption(clause, _inline(data) if data else op, self.palette.colour(data), names_sender=True)

    def reply_caption(self, exchange: Exchange, sender: Lane) -> Caption:
        """Tell any reply."""
        result, path, colour = exchange.result, _path_text(exchange.main_action["path"]), NO_COLOUR
        if exchange.error is not None:
            path = _path_text((exchange.failed_action or exchange.main_action)["path"])
            answer, label = f"the request for {path} fails, because {error_text(exchange.error)}", "error"
        elif "data" in result:
            label, colour = _inline(result["data"]), self.palette.colour(result["data"])
            answer = f"{path} holds {_content_text(result)}"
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
        """Tell any change. Those of one transaction share a step, because no state lies between them."""
        if _is_empty_root(event):
            self.show(lane, State() if lane is self._others else self._znode_state(event))
            return None
        text = _change_text(event)
        if self._transaction == (self.board.position, event["zxid"]):
            step = self.board.steps[-1]
            if len(step.clauses) >= _MOST_TOLD_CHANGES:
                text = "The same transaction makes further changes"
            step.clauses[Clause(text)] = []
        else:
            text = text if self.is_simulated else f"A reply shows that {text}"
            step = self.board.tell("change", event["at_ns"], text, lane)
        self._transaction = self.board.position, event["zxid"]
        self._note_evidence(event["path"])
        self._show_in_tree(event)
        self.show(lane, State() if lane is self._others else self._znode_state(event))
        return step

    def reply_received(self, exchange: Exchange, target: Lane) -> None:
        """Mark the znode that was read."""
        action = exchange.main_action
        if action["op"] in ("get", "exists", "children") and action["path"] != "/":
            self._tree.read(self.board.position, action["path"], exchange.result)
        if exchange.result.get("data"):
            self._note_evidence(action["path"])
        if not self.is_simulated and "children" in exchange.result and "omitted" not in exchange.result:
            self._remove_unlisted(action["path"], exchange.result)

    def _note_evidence(self, path: str = "") -> None:
        """Let the replay open at this step, unless only an earlier one is about a znode of the failure."""
        is_named = any(f"{path}/".startswith(f"{named}/") for named in self._named)
        self._has_named_evidence |= is_named
        if is_named or not self._has_named_evidence:
            self.board.last_evidence = self.board.position

    def _remove_unlisted(self, parent: str, reply: Event) -> None:
        """On real servers, often only a list of children reveals that an ephemeral znode is gone."""
        for name in sorted(self._tree.children(parent).difference(reply["children"])):
            znode = self.state.znodes.get(posixpath.join(parent, name))
            if znode and znode["zxid"] < reply["zxid"]:  # otherwise the list is older than the znode
                moment = {"at_ns": reply["at_ns"], "zxid": reply["zxid"]}
                deletion = {"kind": "znode", "path": znode["path"], "change": "deleted"} | moment
                self.state.apply(deletion)
                self._znode(deletion)

    def fault_happened(self, event: Event) -> None:
        """End the exchanges of a participant that has crashed, because no reply can reach it."""
        self._note_evidence()
        lane = self.participants.get(event["participant"])
        if lane is None or lane.state.fault != _CRASHED:
            return
        for exchange, flight in self._flights.items():
            if flight.request.source is lane and flight.open_requests and exchange not in self._abandoned:
                self._abandoned.add(exchange)
                self._show_doubt(exchange)
                if not exchange.changes:
                    flight.request.ended = self.board.position + QUIETLY
                    flight.request.fate = "" if exchange.is_answered else "unknown"

    def _ended(self, event: Event) -> None:
        if self.material.exchanges.get(event["request"]) not in self._abandoned:
            super()._ended(event)

    def _unanswered(self, event: Event, exchange: Exchange, request: Message) -> None:
        if event.get("reason") != RUN_ENDED:  # otherwise nothing was lost
            super()._unanswered(event, exchange, request)
        self._show_doubt(exchange)

    def _show_doubt(self, exchange: Exchange) -> None:
        if not self.is_simulated and not exchange.is_answered:
            for action in exchange.actions:
                if action["op"] in WRITES:
                    self._tree.doubt(self.board.position, action)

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
        if lane.state.fault == _CRASHED and kind in ("watch", "session") and not event.get("by_server"):
            return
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
