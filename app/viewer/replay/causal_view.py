"""This module is the view for the causal protocol: the version vectors, and the writes that are held back.

The cards show the ``replica`` and ``client`` events. The only requests that get an arrow are those with which
a replica sends a write to a peer.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise

from app.trace.format import Event
from app.viewer.replay.base_view import Call, Material, View, card_text
from app.viewer.replay.request_exchanges import Exchange, request_lines
from app.viewer.replay.run_state import json_object, key_name
from app.viewer.replay.storyboard import QUIETLY, Clause, Details, Lane, Message, State
from app.viewer.replay.value_formatting import NO_COLOUR, shown, visible

# Replica 2 gets a row of its own, so that the links between the replicas form a triangle.
_ROWS = {1: 1, 2: 2, 3: 1}
_INBOX_SLOT = re.compile(r"/stores/([^/]+)/replica_([123])/inbox/from_([123])")
_LINK = re.compile(r"replica-([123]) to replica-([123])$")
_CUT_OFF = "cut off from peers"
_MOST_KEYS = 4
# When a client's request reaches its replica, after the step that sends it.
_REACHES_REPLICA = 0.6
# The guarantees that use each of a client's vectors.
_USES = {
    ("reads:", "read_vector"): {"monotonic reads", "writes follow reads"},
    ("writes:", "write_vector"): {"read your writes", "monotonic writes"},
}


def fits(material: Material) -> bool:
    """Return whether clients of the causal protocol take part in an act."""
    return bool(material.of_kind("client"))


def _vector(vector: Sequence[int]) -> str:
    return f"({','.join(map(str, vector[: len(_ROWS)]))})"


def _setting(key: str, value: object) -> str:
    return f"{visible(key_name(key), 20)}={shown(value)}"


def _lacking(have: Sequence[int], need: Sequence[int], origin: int = 0) -> str:
    """Name the first write of ``need`` that ``have`` lacks, or return "".

    If ``need`` is the vector of a write from the replica ``origin``, that write itself does not count.
    """
    for replica, (mine, theirs) in enumerate(zip(have, need, strict=False), 1):
        if mine < theirs - (replica == origin):
            return f"write {mine + 1} of replica {replica}"
    return ""


@dataclass(eq=False, slots=True)
class _Update:
    """What a replica has sent to a peer, until the peer has applied it.

    Attributes:
        arrow: Its message in the picture.
        exchange: The request that sends it.
        write: The write, or None if the update is a whole state or the trace has shortened it.
        is_in_inbox: Whether the peer can see it.
    """

    arrow: Message
    exchange: Exchange
    write: Event | None
    is_in_inbox: bool


def _write_in(data: str) -> Event | None:
    match json_object(data):
        case {"update": {"key": str(), "value": str(), "vector": [int(), int(), int()]} as write}:
            return dict(write)
    return None


class CausalView(View):
    """Shows clients that move between three replicas, and the writes on their way between the replicas."""

    name = "causal"

    def __init__(self, material: Material) -> None:
        super().__init__(material)
        self._store: str = material.of_kind("client")[0]["store"]
        self._replicas = {
            number: Lane(f"replica {number}", "server", row, 1) for number, row in _ROWS.items()
        }
        self._held: dict[int, Event] = {}  # the event behind each replica's card
        self._vectors: dict[Lane, Event] = {}  # the event behind each client's card
        self._updates: list[_Update] = []
        self._requests: dict[int, Message] = {}  # by operation
        self._keys = {event["key"] for event in material.of_kind("invoke")}
        self._cut_links: set[tuple[int, int]] = set()
        # For each operation, the event that names its replica and what it requires.
        self._begun = {
            first["operation"]: second
            for first, second in pairwise(material.events)
            if (first["kind"], second["kind"]) == ("invoke", "client") and second["replica"] in _ROWS
        }

    def prepare(self) -> str:
        """Add the lanes of the replicas and the clients."""
        for number, lane in self._replicas.items():
            self.add_lane(lane, f"replica-{number}")
        self._show_store()
        for event in self.material.of_kind("client"):
            if (lane := self.client(event["participant"])) not in self._vectors and lane.kind == "client":
                self._vectors[lane] = event
                self.show(lane, State())
        text = "Each replica shows its values, and the version vector of the writes that it has applied."
        if any(event["guarantees"] for event in self._vectors.values()):
            return f"{text} A client shows the vectors of its reads and writes, if its guarantees use them."
        return f"{text} The clients have no session guarantee."

    def lane_of(self, path: str) -> None:
        """No lane shows a znode."""

    # -- Cards --

    def show(self, lane: Lane, content: State, *, quietly: bool = False) -> None:
        """Show new content on a lane. A client's card also shows its vectors."""
        if (event := self._vectors.get(lane)) is not None:
            used = [labelled for labelled, users in _USES.items() if users & set(event["guarantees"])]
            lines = [content.value, *(f"{label} {_vector(event[field])}" for label, field in used)]
            content = content._replace(value="\n".join(filter(None, lines)))
        super().show(lane, content, quietly=quietly)

    def _show_store(self) -> None:
        for number in self._replicas:
            empty = {"replica": number, "applied": [0] * len(_ROWS), "values": [], "held_back": []}
            self._show_replica(self.state.replicas.get((self._store, number), empty))

    def _show_replica(self, event: Event) -> None:
        self._held[event["replica"]] = event
        values, vector = sorted(event["values"], key=lambda write: write["key"]), _vector(event["applied"])
        lines = [_setting(write["key"], write["value"]) for write in values] or ["empty"]
        if len(lines) > _MOST_KEYS:
            lines[_MOST_KEYS - 1 :] = ["…"]
        held = [
            (f"holds back {shown(write['value'])}", self.palette.colour(write["value"]))
            for write in event["held_back"]
        ]
        content = State(
            "\n".join(lines),
            vector,
            ", ".join([vector, *(text for text, _ in held)]),
            self.palette.colour(values[0]["value"]) if len(values) == 1 else NO_COLOUR,
            replies=((vector, NO_COLOUR), *held) if held else (),
        )
        self.show(self._replicas[event["replica"]], content)

    # -- Operations --

    def subject(self, call: Call) -> str:
        """Return the key and the value of a write."""
        return _setting(call.invoke["key"], call.invoke["value"])

    def invoked(self, event: Event) -> None:
        """Tell at which replica an operation begins, and whether that replica is behind the client."""
        if event["participant"] in self.participants and event["operation"] not in self.material.witness:
            return  # the run records what a replica holds
        begun, client = self._begun.get(event["operation"]), self.client(event["participant"])
        if begun is not None and begun["store"] != self._store:
            self._store, self._updates = begun["store"], []
            self.board.tell("fault", event["at_ns"], "The run continues with another group of replicas.")
            self._show_store()
        if begun is not None and client.kind == "client":
            self._vectors[client] = begun
        super().invoked(event)
        call, step = self.calls[event["operation"]], self.board.steps[-1]
        what = f"write {self.subject(call)}"
        if event["op"] == "read":
            what = f"read {visible(key_name(event['key']), 20)}"
        bar = self.board.bars[event["operation"]]
        if event["op"] == "read" or len(self._keys) > 1:
            bar.label = what
        else:
            bar.label = f"write {shown(event['value'])}"
        if client.kind == "client":
            self.show(client, State(card_text(bar.label), "waiting …", colour=bar.colour))
        if begun is None:
            text = f"{client.name} begins to {what}. The messages of that protocol are not shown."
            step.clauses = {Clause(text): []}
        elif client.kind == "client":
            replica, need = self._replicas[begun["replica"]], begun.get("requires", [])
            condition = f", and requires {_vector(need)}" if any(need) else ""
            text = f"{client.name} asks {replica.name} to {what}{condition}."
            step.clauses = {Clause(text): []}
            self._send_request(call, replica, text)
            have = self._held[begun["replica"]]["applied"]
            if lacking := _lacking(have, need):
                text = f"{replica.name} has only {_vector(have)}. It lacks {lacking}, so {client.name} waits."
                self.board.tell("silence", event["at_ns"], text, replica)

    def _send_request(self, call: Call, replica: Lane, text: str) -> None:
        operation, sent = call.invoke["operation"], self.board.position
        bar = self.board.bars[operation]
        request = Message(bar.lane, replica, sent, "read", "read", NO_COLOUR, Details(text), operation)
        if call.invoke["op"] == "write":
            request.kind, request.label, request.colour = "write", shown(call.invoke["value"]), bar.colour
        request.ended = sent + _REACHES_REPLICA
        self._requests[operation] = request
        self.board.messages.append(request)

    def returned(self, event: Event) -> None:
        """Draw the replica's reply, and tell how the operation ends."""
        request = self._requests.pop(event["operation"], None)
        if request is not None and event["outcome"] != "unknown":
            label = shown(event["value"]) if request.kind == "read" else "stored"
            label, position = label if event["outcome"] == "ok" else "refused", self.board.position
            sent = max(position, request.sent + _REACHES_REPLICA)
            self.board.messages.append(
                Message(
                    request.target, request.source, sent, "reply", label, NO_COLOUR, request.details,
                    request.operation, position + QUIETLY,
                )
            )  # fmt: skip
        super().returned(event)

    def explanation(self, call: Call) -> str:
        """Say why a replica that is behind has refused."""
        begun, error = self._begun.get(call.invoke["operation"]), (call.ending or {}).get("error", "")
        if begun is None or not error.startswith("Behind"):
            return ""
        return f"Replica {begun['replica']} has not reached {_vector(begun.get('requires', []))} in time."

    # -- Writes between the replicas --

    def _requested(self, event: Event) -> None:
        exchange = self.material.exchanges.get(event["request"])
        slot = _INBOX_SLOT.fullmatch(event.get("path", "")) if event["op"] == "create" else None
        if exchange is None or exchange.error or slot is None or slot[1] != self._store:
            return
        target, source = self._replicas[int(slot[2])], self._replicas[int(slot[3])]
        write = _write_in(event.get("data", ""))
        what, label, colour = "an update", "update", NO_COLOUR
        if write is not None:
            what, colour = _named(write), self.palette.colour(write["value"])
            label = f"{shown(write['value'])} {_vector(write['vector'])}"
        clause = Clause(f"{source.name} sends {what} to ")
        step = self.board.add_step("send", event["at_ns"], clause, target, clause)
        details = Details(clause.about([target.name]), request_lines(exchange), event["code"])
        step.details.append(details)
        arrow = Message(source, target, self.board.position, "write", label, colour, details, None)
        self.board.messages.append(arrow)
        # On real servers, the peer may apply the update before a reply reveals that it has arrived.
        self._updates.append(_Update(arrow, exchange, write, is_in_inbox=not self.is_simulated))

    def _znode(self, event: Event) -> None:
        for update in self._updates:
            update.is_in_inbox |= event in update.exchange.changes

    def _ended(self, event: Event) -> None:
        if event["kind"] != "no_reply" or event["reason"] == "the run ended first":
            return
        exchange = self.material.exchanges.get(event["request"])
        for update in [one for one in self._updates if one.exchange is exchange and not one.exchange.changes]:
            arrow = update.arrow
            if arrow.ended is None:
                clause = Clause(f"{arrow.source.name} gets no reply from ")
                self.board.add_step("silence", event["at_ns"], clause, arrow.target, clause)
                arrow.ended, arrow.fate = self.board.position, "lost" if self.is_simulated else "unknown"
                self._updates.remove(update)

    def other_event(self, event: Event) -> None:
        """Tell a replica's new state, and note a client's new vectors."""
        if event["kind"] == "client" and (lane := self.client(event["participant"])) in self._vectors:
            self._vectors[lane] = event
        elif event["kind"] == "replica" and event["store"] == self._store and event["replica"] in _ROWS:
            self._replica_changed(event)

    def _replica_changed(self, event: Event) -> None:
        before, lane = self._held[event["replica"]], self._replicas[event["replica"]]
        inbox = [update for update in self._updates if update.arrow.target is lane and update.is_in_inbox]
        if held := [write for write in event["held_back"] if write not in before["held_back"]]:
            taken = [
                update for update in inbox if update.arrow.source is self._replicas.get(held[0]["origin"])
            ]
            lacking = _lacking(event["applied"], held[0]["vector"], held[0]["origin"])
            text = f"holds back {_named(held[0])}" + (f", because it lacks {lacking}" if lacking else "")
        else:
            taken = [update for update in inbox if _is_applied(update, before, event)]
            self._updates = [update for update in self._updates if update not in taken]
            text = _change(before, event, [update.write for update in taken])
        if text:
            step = self.board.tell("store", event["at_ns"], f"{lane.name} {text}", lane)
            step.details += [update.arrow.details for update in taken]
        for arrow in (update.arrow for update in taken if update.arrow.ended is None):
            arrow.ended = self.board.position + (0 if text else QUIETLY)
        if text or event["held_back"] != before["held_back"]:
            self._show_replica(event)

    # -- Faults and the end --

    def _fault(self, event: Event) -> None:
        if link := _LINK.search(str(event["target"])):
            if event["fault"] in ("cut", "cut link", "partition"):
                self._cut_links.add((int(link[1]), int(link[2])))
            elif event["fault"] in ("heal", "heal link"):
                self._cut_links.discard((int(link[1]), int(link[2])))
        elif event["ends"] and event["target"] is None:
            self._cut_links.clear()
        super()._fault(event)

    def _fault_label(self, participant: str) -> str:
        label = super()._fault_label(participant)
        if label == "cut off" and participant in self.participants:
            return _CUT_OFF  # clients can still use the replica
        cut = [str(sender) for sender, to in sorted(self._cut_links) if participant == f"replica-{to}"]
        return f"no link from {' or '.join(cut)}" if cut and not label else label

    def fault_subject(self, event: Event) -> tuple[Clause, Lane | None]:
        """Say that a partition separates a replica only from its peers, and name the ends of a link."""
        clause, lane = super().fault_subject(event)
        if lane in self._replicas.values() and event["fault"] == "cut":
            return Clause("A partition cuts ", " off from its peers", " off from their peers"), lane
        if lane is not None and lane.state.fault == _CUT_OFF and event["fault"] == "heal":
            return Clause("The partition around ", " heals"), lane
        before = re.sub(r"(?:The )?link of (?=replica-)", "the link from ", clause.before)
        before = re.sub(r"^the ", "The ", before)
        return clause._replace(before=re.sub(r"replica-(?=\d)", "replica ", before)), lane

    def fault_happened(self, event: Event) -> None:
        """Break or repair the links between the replicas. A crash loses the list of held-back writes."""
        for number, lane in self._replicas.items():
            cut_from = tuple(
                peer
                for other, peer in self._replicas.items()
                if peer is not lane and (peer.state.fault == _CUT_OFF or (number, other) in self._cut_links)
            )
            lane.show(self.board.position, lane.state._replace(cut_from=cut_from))
            if lane.state.fault == "crashed":
                self._show_replica(self._held[number] | {"held_back": []})

    def summary(self) -> str:
        """Say whether the replicas have converged."""
        first, *others = (
            (event["applied"], sorted(_setting(write["key"], write["value"]) for write in event["values"]))
            for event in self._held.values()
        )
        if not first[1] or any(other != first for other in others):
            return ""
        return f"In the end, every replica has {_vector(first[0])}, and holds the same values."


def _named(write: Event) -> str:
    return f"{_setting(write['key'], write['value'])} {_vector(write['vector'])}"


def _is_applied(update: _Update, before: Event, after: Event) -> bool:
    """Return whether a change of a replica's state includes an update in its inbox."""
    if update.write is not None:
        return not _lacking(after["applied"], update.write["vector"])
    entry = int(update.arrow.source.name[-1]) - 1
    return bool(after["applied"][entry : entry + 1] != before["applied"][entry : entry + 1])


def _change(before: Event, after: Event, writes: Sequence[Event | None]) -> str:
    """Return what a replica has done, as a predicate, or "" if neither its vector nor a value has changed.

    Args:
        before: The replica's previous event.
        after: Its new event.
        writes: The writes of its peers that it has just applied, with None for an update of unknown content.
    """
    new = [write for write in after["values"] if write not in before["values"]]
    if not new and after["applied"] == before["applied"]:
        return ""
    ending = f"Its vector is now {_vector(after['applied'])}."
    if len(writes) == 1 and (write := writes[0]) is not None:
        was_held = any(held["vector"] == write["vector"] for held in before["held_back"])
        text = f"applies {_named(write)}" + (", which it has held back" if was_held else "")
        for kept in after["values"]:
            if kept["key"] == write["key"] and kept["vector"] != write["vector"]:
                text += f", but keeps {shown(kept['value'])}, which is the newer write"
        return f"{text}. {ending}"
    if len(new) == 1 and new[0]["origin"] == after["replica"] and not writes:
        return f"stores {_setting(new[0]['key'], new[0]['value'])}. {ending}"
    return f"applies writes of its peers. {ending}" if writes else f"has a new state. {ending}"
