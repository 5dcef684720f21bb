"""This module is the view for quorums: the clients above, and each replica with its value and version."""

import re
from collections import Counter
from functools import lru_cache
from typing import NamedTuple

from app.checker.operation_descriptions import pluralize
from app.trace import is_blocked
from app.trace.format import Event
from app.viewer.replay.base_view import Call, Caption, Material, View
from app.viewer.replay.host_faults import answers_without_host
from app.viewer.replay.request_exchanges import Exchange
from app.viewer.replay.run_state import json_object
from app.viewer.replay.storyboard import Clause, Lane, State, Step
from app.viewer.replay.value_formatting import as_sentence, listing, shown, visible

_REPLICA_PATH = re.compile(r"(.*/objects/[^/]+)/replica_(\d{1,4})")
_HOST_PATH = re.compile(r"/hosts/(\d{1,4})")
# A host with such a name is a part of the demo's own process, and its name tells the reader nothing.
_LOCAL_HOST = re.compile(r"host-\d+")
_MOST_OBJECTS = 3
_MOST_CHIPS = 5
# The characters of all replies that fit on a client's card.
_CHIP_CHARACTERS = 20
_HOST_FAULTS = {
    "crash": Clause(
        "The host of ",
        " crashes. The replica keeps its data",
        " crash. The replicas keep their data",
        "The hosts of ",
    ),
    "restart": Clause("The host of ", " restarts", " restart", "The hosts of "),
}
_NOTICED = Clause(
    "The session of the host of ",
    " has expired, so the replica is now unavailable",
    " have expired, so the replicas are now unavailable",
    "The sessions of the hosts of ",
)


class Content(NamedTuple):
    """A replica's value and version.

    Attributes:
        value: The value.
        counter: The counter that is stored with the value, or else the znode's own version.
        write_id: The id of the write, or None if no version is stored with the value.
    """

    value: str
    counter: int
    write_id: str | None


@lru_cache(maxsize=256)
def content_of(data: str, znode_version: int) -> Content:
    """Decode a replica's data. The correct version stores the version, as a JSON line, before the value."""
    line, newline, value = data.partition("\n")
    header = json_object(line) if newline else None
    if header and type(header.get("counter")) is int and isinstance(header.get("writer"), str):
        return Content(value, header["counter"], header["writer"])
    return Content(data, znode_version, None)


def _content_read(exchange: Exchange) -> Content:
    """Return what a replica has replied to a read."""
    result = exchange.result
    return content_of(result.get("data", ""), result.get("version", 0))


@lru_cache(maxsize=256)
def _replica_path(path: str) -> re.Match[str] | None:
    """Split a replica's path into its object's path and its number. Return None for any other path."""
    return _REPLICA_PATH.fullmatch(path)


def fits(material: Material) -> bool:
    """Return whether the clients of an act use replicas."""
    return any(
        exchange.operation is not None and _replica_path(exchange.main_action["path"])
        for exchange in material.sent_exchanges
    )


def _objects(material: Material) -> list[str]:
    """Return the paths of the objects to show: those of a violation first, then the most used."""
    uses: dict[str, int] = {}
    for exchange in material.sent_exchanges:
        if exchange.operation is not None and (found := _replica_path(exchange.main_action["path"])):
            weight = len(material.events) if exchange.operation in material.witness else 1
            uses[found[1]] = uses.get(found[1], 0) + weight
    return [path for path, _ in Counter(uses).most_common(_MOST_OBJECTS)]


class QuorumView(View):
    """Shows each read and each write of a replica as one message, and the replies that a client collects."""

    name = "quorum"

    def __init__(self, material: Material) -> None:
        super().__init__(material)
        self._replicas: dict[str, Lane] = {}
        self._numbers: dict[Lane, int] = {}
        self._acknowledged: dict[Call, set[Lane]] = {}
        self._hosts: dict[Lane, str] = {}
        self._names_hosts = False
        self._is_noticed_late = False  # whether replicas answer until their failed host's session expires
        self._in_service: set[str] = set()  # the hosts whose ephemeral znode exists, as far as is known
        self._sent: dict[Call | None, Content] = {}  # what each operation has written to the replicas
        self._storing: set[Call] = set()  # the operations of which a replica has confirmed a write
        self._versioned: set[Call] = set()  # the operations that have got a value with a stored version
        self._later_replies: dict[Call, dict[Lane, Content]] = {}  # the replies after the query phase
        self._emptied: set[Lane] = set()  # the replicas that have lost their data in this scene
        self._colours: dict[str, str] = {}
        self._writes: dict[object, Call] = {}
        self._written = {event["value"] for event in material.of_kind("invoke") if event["op"] != "read"}

        stored = (
            content_of(exchange.main_action.get("data", ""), 0)
            for exchange in material.sent_exchanges
            if exchange.main_action["op"] == "set" and _replica_path(exchange.main_action["path"])
        )
        # A student's protocol stores texts in a format of its own, and chooses its own quorums.
        self._has_own_format = any(
            content.write_id is None and content.value and content.value not in self._written
            for content in stored
        )
        self._sizes = None if self._has_own_format else material.header.get("quorum")

    def prepare(self) -> str:
        """Add a lane for each replica, and say how the replicas are versioned."""
        objects = _objects(self.material)
        paths = {*self.state.znodes, *(event["path"] for event in self.material.of_kind("znode"))}
        paths |= {exchange.main_action["path"] for exchange in self.material.sent_exchanges}
        matches = [found for path in paths if (found := _replica_path(path)) and found[1] in objects]
        hosts = {event.get("replica"): name for name, event in reversed(self.state.participants.items())}
        for path, znode in self.state.znodes.items():
            if (host := _HOST_PATH.fullmatch(path)) and znode.get("owner") in self.state.participants:
                hosts[int(host[1])] = znode["owner"]
                self._in_service.add(znode["owner"])
        for found in sorted(matches, key=lambda found: (objects.index(found[1]), int(found[2]))):
            row, number = objects.index(found[1]) + 1, int(found[2])
            suffix = f" of {visible(found[1].rpartition('/')[2], 16)}" if len(objects) > 1 else ""
            lane = Lane(f"replica {number}{suffix}", "server", row, row)
            self._replicas[found[0]] = self.add_lane(lane, hosts.get(number) if row == 1 else None)
            self._hosts[lane] = hosts.get(number, "")
            self._numbers[lane] = number
            self.show(lane, self._replica_state(found[0]))
        self._names_hosts = any(host and not _LOCAL_HOST.fullmatch(host) for host in self._hosts.values())
        self._is_noticed_late = answers_without_host(
            self.material, {path: self._hosts[lane] for path, lane in self._replicas.items()}
        )
        self._show_host_faults()
        return self._introduction()

    def _introduction(self) -> str:
        text = f"The value is kept on {pluralize(max(self._numbers.values()), 'replica')}."
        if self._names_hosts:
            text += " The card of each replica names its host, which keeps it available."
        if self._has_own_format:
            return f"{text} Each replica shows the text that the protocol has stored there."
        if self._sizes:
            text += f" A write needs {self._sizes['w']} of them, and a read needs {self._sizes['r']}."
        znodes = [*self.state.znodes.values(), *self.material.of_kind("znode")]
        data = [znode.get("data", "") for znode in znodes if znode["path"] in self._replicas]
        if any(content_of(text, 0).write_id is not None for text in data):
            if self._sizes and self._sizes["r"] + self._sizes["w"] > max(self._numbers.values()):
                text += " Every read therefore meets a replica of every completed write."
            return f"{text} The writer chooses a version, which is stored with the value."
        return f"{text} Each replica has its own version, which counts the writes that have reached it."

    def _content(self, path: str) -> Content | None:
        znode = self.state.znodes.get(path)
        return content_of(znode.get("data", ""), znode.get("version", 0)) if znode else None

    def _unwrapped(self, value: str) -> str:
        """Return the written value in a replica's text, which a student's protocol may have wrapped."""
        if value and value not in self._written:
            wrapped = [word for word in re.findall(r"[\w-]+", value) if word in self._written]
            value = wrapped[0] if wrapped else value
        return value

    def _colour(self, value: str) -> str:
        if value not in self._colours:
            self._colours[value] = self.palette.colour(self._unwrapped(value))
        return self._colours[value]

    def _label(self, content: Content) -> str:
        return shown(content.value) + ("" if self._has_own_format else f" #{content.counter}")

    def _replica_state(self, path: str) -> State:
        if (content := self._content(path)) is None:
            return State("empty" if self.is_simulated else "not seen")
        if self._has_own_format:
            return State(
                shown(content.value), pluralize(content.counter, "write"), "", self._colour(content.value)
            )
        brief = f"#{content.counter}" if content.counter else ""
        return State(shown(content.value), f"version {content.counter}", brief, self._colour(content.value))

    def lane_of(self, path: str) -> Lane | None:
        """Return the replica with this znode."""
        return self._replicas.get(path)

    def target_of(self, exchange: Exchange) -> Lane | None:
        """Return the replica, unless the exchange is background work or creates the object."""
        is_wanted = exchange.operation is not None and exchange.main_action["op"] in ("get", "set")
        return super().target_of(exchange) if is_wanted else None

    def request_caption(self, exchange: Exchange, sender: Lane) -> Caption | None:
        """Tell a read of a replica, a store, or the write-back of a read."""
        call = self.calls.get(exchange.operation or 0)
        actor = sender.name if call is None or call.ending is None else f"In the background, {sender.name}"
        if not exchange.is_write:
            if call is None or call.ending is not None:
                return None  # it prepares a write to a slow replica, and only that write is shown
            return Caption(self._query_clause(call, sender), "read")
        content = content_of(exchange.main_action.get("data", ""), 0)
        self._sent[call] = content
        value, colour = shown(content.value), self._colour(content.value)
        phrase = value if content.write_id is None else f"{value} with version {content.counter}"
        label = value if content.write_id is None else f"{value} #{content.counter}"
        if call is not None and call.invoke["op"] == "read":
            reason = "" if call in self._storing else self._write_back_reason(call, content)
            clause = Clause(f"{reason}{actor} writes {phrase} back to ")
            return Caption(clause, label, colour)
        return Caption(Clause(f"{actor} sends {phrase} to "), label, colour)

    def _replies_needed(self, call: Call) -> int | None:
        """Return how many replies end the correct version's query phase, or None for any other protocol."""
        if not self._sizes or call not in self._versioned:
            return None
        return int(
            self._sizes["r"] if call.invoke["op"] == "read" else max(self._sizes["r"], self._sizes["w"])
        )

    def _is_past_query(self, call: Call) -> bool:
        """Return whether an operation of the correct version has enough replies, and has begun to write."""
        always_writes = self._sizes and self._sizes["r"] < self._sizes["w"]  # even if no replica needs it
        needed = self._replies_needed(call) if call in self._sent or always_writes else None
        return needed is not None and len(call.notes) >= needed

    def _query_clause(self, call: Call, sender: Lane) -> Clause:
        """Tell that a client reads a replica, and why it does so if it has asked replicas before."""
        if self._is_past_query(call):
            reason = " to have the value too. It must not overwrite a newer value, so it first asks for"
            return Clause(
                f"{sender.name} wants ", f"{reason} that replica's version", f"{reason} their versions"
            )
        needed, count = self._replies_needed(call), len(call.notes)
        if needed is not None and count < needed:
            return Clause(
                f"{sender.name} needs {needed} replies and has only {count} so far, so it also asks "
            )
        return Clause(f"{sender.name} asks ", " for its value and version", " for their values and versions")

    def _write_back_reason(self, call: Call, content: Content) -> str:
        replies = self._replies(call)
        holders = [lane for lane, reply in replies.items() if reply == content]
        if call.ending or not self._sizes or not 0 < len(holders) < self._sizes["w"]:
            return ""
        verb = "has" if len(holders) == 1 else "have"
        return (
            f"Only {len(holders)} of the {len(replies)} replies {verb} {shown(content.value)}, "
            f"so the read cannot be sure that {self._sizes['w']} replicas have it. "
            "If fewer have it, a later read could ask only other replicas and return an older value. "
            "Before it returns, "
        )

    def reply_caption(self, exchange: Exchange, sender: Lane) -> Caption:
        """Tell the value that a replica returns, or why it does not serve the request."""
        if exchange.error is None and not exchange.is_write:
            content = _content_read(exchange)
            label = self._label(content)
            phrase = label if self._has_own_format else f"{shown(content.value)}, version {content.counter}"
            call = self.calls.get(exchange.operation or 0)
            if (
                call is not None and call.ending is not None
            ):  # the client does not wait for this reply any more
                return Caption(None, label, self._colour(content.value))
            receiver = f" to {sender.name}" if self.has_several_clients else ""
            clause = Clause("", f" replies{receiver}: {phrase}", f" reply{receiver}: {phrase}")
            return Caption(clause, label, self._colour(content.value))
        if exchange.error is None:
            return Caption(Clause("", " acknowledges the write", " acknowledge the write"), "ok")
        if exchange.error == "BadVersion":
            reason = f"the write of {sender.name}, because the value has changed since {sender.name} asked"
            return Caption(Clause("", f" rejects {reason}", f" reject {reason}"), "rejected")
        if (exchange.failed_action or {}).get("op") == "check":
            return Caption(
                Clause(
                    "",
                    " is unavailable: its host was offline or still starting when the request arrived",
                    " are unavailable: their hosts were offline or still starting when the request arrived",
                ),
                "down",
            )
        return self.failure_caption(exchange)

    def znode_changed(self, event: Event, lane: Lane) -> Step | None:
        """Tell what a replica stores."""
        content = self._content(event["path"])
        if content is None:
            clause = Clause("", " loses its data", " lose their data")
            self._emptied.add(lane)
        elif not content.value and not content.counter:
            self.show(lane, self._replica_state(event["path"]), quietly=True)  # a new, empty replica
            return None
        elif not self.is_simulated:
            phrase = f"stored {shown(content.value)}, version {content.counter}"
            clause = Clause("A reply shows that ", f" has {phrase}", f" have {phrase}", "Replies show that ")
        elif self._has_own_format:
            writer = "" if event["operation"] is None else f" from {visible(event['participant'], 40)}"
            loss = "" if lane.state.value == "empty" else f", in place of {lane.state.value}"
            phrase = f"{shown(content.value)}{writer}{loss}"
            clause = Clause("", f" stores {phrase}", f" store {phrase}")
        elif content.write_id is None:
            value, version = shown(content.value), f"up to {content.counter}"
            clause = Clause(
                "",
                f" stores {value} and counts its own version {version}",
                f" store {value} and count their own versions {version}",
            )
        else:
            phrase = f"{shown(content.value)} with version {content.counter}"
            clause = Clause("", f" stores {phrase}", f" store {phrase}")
        if content is not None and self.is_simulated and is_blocked(lane.state.fault):
            clause = clause._replace(before="A write that was sent before the fault still arrives: ")
        step = self.board.add_step("store", event["at_ns"], clause, lane, clause)
        self.show(lane, State("data lost") if content is None else self._replica_state(event["path"]))
        return step

    def reply_received(self, exchange: Exchange, target: Lane) -> None:
        """Show the replies and acknowledgements that a running operation has collected."""
        if _HOST_PATH.fullmatch((exchange.failed_action or {}).get("path", "")):
            self._in_service.discard(self._hosts[target])
            self._show_host_faults()
        call = self.calls.get(exchange.operation or 0)
        if call is None or call.ending is not None or exchange.error is not None:
            return
        client = self.board.bars[call.invoke["operation"]].lane
        if exchange.is_write:
            self._storing.add(call)
            self._acknowledged.setdefault(call, set()).add(target)
            if call.invoke["op"] != "read":
                numbers = sorted(self._numbers[lane] for lane in self._acknowledged[call])
                detail = f"confirmed by {', '.join(map(str, numbers))}"
                self.show(client, client.state._replace(detail=detail, replies=()), quietly=True)
            return
        content = _content_read(exchange)
        if self._is_past_query(call):
            self._later_replies.setdefault(call, {})[target] = content
        elif call not in self._storing:
            if call.notes.setdefault(target, content) is content and content.write_id is not None:
                self._versioned.add(call)
            contents = list(self._replies(call).values())[:_MOST_CHIPS]
            chips = [(self._chip(call, each, len(contents)), self._colour(each.value)) for each in contents]
            self.show(client, client.state._replace(replies=tuple(chips)), quietly=True)

    def _chip(self, call: Call, reply: Content, count: int) -> str:
        """Return the text of a reply on its client's card, which has to hold ``count`` replies."""
        if self._has_own_format:
            text, room = shown(self._unwrapped(reply.value)), _CHIP_CHARACTERS // count
            return text if len(text) <= room or not reply.value else f"…{text[1 - room :]}"
        return f"#{reply.counter}" if call.invoke["op"] != "read" or count > 3 else self._label(reply)

    def summary(self) -> str:
        """Say which replicas hold which value, if there are few values."""
        holders: dict[str | None, list[str]] = {}
        for path, lane in self._replicas.items():
            content = self._content(path)
            value = content.value if content else None if lane in self._emptied else ""
            holders.setdefault(value, []).append(lane.name)
        if len(holders) > _MOST_OBJECTS or not self.is_simulated:
            return ""
        labels = {"data lost" if value is None else shown(value): names for value, names in holders.items()}
        if len(labels) < len(holders):  # different values have the same short label
            return f"In the end, the replicas hold {len(holders)} different values."
        return f"In the end: {'; '.join(f'{label} on {listing(names)}' for label, names in labels.items())}."

    def _replies(self, call: Call) -> dict[Lane, Content]:
        """Return the first reply of each replica to an operation, in the order of the replicas."""
        ordered = sorted(call.notes, key=self._numbers.__getitem__)
        return {lane: reply for lane in ordered if isinstance(reply := call.notes[lane], Content)}

    def explanation(self, call: Call) -> str:
        """Explain a read by the replies that it got, and a write by the replicas that acknowledged it."""
        assert call.ending is not None
        stored = [lane.name for lane in self._acknowledged.get(call, ())]
        if call.invoke["op"] == "read":
            write = self._writes.get(call.ending["value"])
            if write is not None and call.invoke["operation"] in self.material.witness:
                self.board.involved.add(write.invoke["operation"])
            return self._read_explanation(call, stored) if call.ending["outcome"] == "ok" else ""
        if call.ending["outcome"] == "ok":
            confirmed = as_sentence(f"{listing(stored)} confirmed it") if stored else ""
            return f"{confirmed} {self._superseded(call, stored)}".strip()
        if call.ending["outcome"] == "unknown" and stored:
            text = f"Only {listing(stored)} confirmed it. A later read may still find the value."
            return f"{text} {self.error_sentence(call)}".strip()
        return ""

    def _superseded(self, call: Call, stored: list[str]) -> str:
        """Explain a write that is complete because some replicas already hold a newer value."""
        own = self._sent.get(call)
        if own is None or own.write_id is None or (self._sizes and len(stored) >= self._sizes["w"]):
            return ""
        newer = {
            lane.name: reply
            for lane, reply in self._later_replies.get(call, {}).items()
            if (reply.counter, reply.write_id or "") > (own.counter, own.write_id)
        }
        if not newer:
            return ""
        other = next(iter(newer.values()))
        tie = ""
        if other.counter == own.counter:
            tie = f" Both have version {own.counter}, so the ids of the writes decide."
        found = f"It found a newer value, such as {shown(other.value)}, on {listing(newer)}"
        if len(set(newer.values())) == 1:
            found = f"It found {shown(other.value)} on {listing(newer)}, and {shown(other.value)} is newer"
        return (
            f"{found}.{tie} A newer value counts as a confirmation: "
            f"the result is the same as if {shown(own.value)} had been stored and then overwritten."
        )

    def _read_explanation(self, call: Call, written_back: list[str]) -> str:
        assert call.ending is not None
        replies = self._replies(call)
        if self._has_own_format:
            heard = ", ".join(f"{shown(reply.value)} from {lane.name}" for lane, reply in replies.items())
            stored = f"It wrote to {listing(written_back)}." if written_back else ""
            stored = stored if call in self._sent else "It wrote nothing."
            return f"It got {visible(heard)}. {stored}" if replies else ""
        returned = [reply for reply in replies.values() if reply.value == (call.ending["value"] or "")]
        if not returned:
            return ""
        chosen = max(returned, key=lambda reply: reply.counter)
        names = listing(lane.name for lane in replies)
        rivals = [reply for reply in replies.values() if reply.value != chosen.value]
        if newer := [reply for reply in rivals if reply.counter > chosen.counter]:
            return f"One reply had a higher version: {shown(newer[0].value)}, version {newer[0].counter}."
        ties = [reply for reply in rivals if reply.counter == chosen.counter]
        if ties and chosen.write_id is None:
            rival = shown(ties[0].value)
            first = next(lane for lane, reply in replies.items() if reply.counter == chosen.counter)
            rule = ""
            if replies[first] == chosen:
                rule = f" In a tie, the read takes the first replica with the highest version: {first.name}."
            if self._was_written_after(call, ties[0].value, chosen.value):
                return (
                    f"{rival} is newer, but both have version {chosen.counter}, "
                    f"because each replica counts only its own writes.{rule}"
                )
            tie = f"{rival} also came with version {chosen.counter}"
            return f"{tie}, so the read cannot tell which is newer.{rule}"
        if not rivals:
            return f"{self._unanimous_replies(call, chosen)}{self._missed_value(call, chosen)}"
        text = f"That value has the highest version among {names}"
        if ties:
            text = f"It shares its version with {shown(ties[0].value)}, so the ids of the writes decide"
        if written_back:
            answers = [*replies.items(), *self._later_replies.get(call, {}).items()]
            holders = {*written_back, *(lane.name for lane, reply in answers if reply == chosen)}
            confirmed = "has confirmed that it has" if len(holders) == 1 else "have confirmed that they have"
            return f"{text}. The read has written it back, and {listing(holders)} {confirmed} it."
        return f"{text}." if call in self._sent else f"{text}. The read has not written it back."

    def _unanimous_replies(self, call: Call, chosen: Content) -> str:
        """Explain a read whose query found one value. Its write-back may have met other values afterwards."""
        names = listing(lane.name for lane in self._replies(call))
        later = self._later_replies.get(call, {})
        others = {lane.name: reply for lane, reply in later.items() if reply.value != chosen.value}
        if not others:
            return f"It heard from {names}, and saw no other value."
        values = listing(dict.fromkeys(shown(reply.value) for reply in others.values()))
        return (
            f"It chose {shown(chosen.value)} when it had heard only from {names}. It got {values} from "
            f"{listing(others)} only during the write-back, which does not change that choice."
        )

    def _missed_value(self, call: Call, chosen: Content) -> str:
        """Name a value that a read had to see, if the operations that prove a violation show one.

        A higher version is not enough, because weak quorums can give a later write a lower version.
        """
        if call.invoke["operation"] not in self.material.witness:
            return ""
        for number in sorted(self.material.witness, reverse=True):
            invoke, ending = self.state.invokes.get(number), self.state.returns.get(number)
            if not (invoke and ending and ending["outcome"] == "ok" and invoke["key"] == call.invoke["key"]):
                continue
            value = (ending if invoke["op"] == "read" else invoke)["value"]
            if ending["at_ns"] < call.invoke["at_ns"] and self._was_written_after(call, value, chosen.value):
                names = listing(lane.name for lane in self._replies(call))
                return f" It had to see the newer {shown(value)}, but {names} replied without that value."
        return ""

    def _was_written_after(self, read: Call, later: object, earlier: str) -> bool:
        """Return whether every write of ``earlier`` was complete before any write of ``later`` began."""
        writes = [
            event
            for event in self.state.invokes.values()
            if event["op"] != "read" and event["key"] == read.invoke["key"]
        ]
        begins = [event["at_ns"] for event in writes if event["value"] == later]
        ends = [self.state.returns.get(event["operation"]) for event in writes if event["value"] == earlier]
        if not begins or (earlier and not ends):  # only the empty value needs no write
            return False
        return all(end and end["outcome"] == "ok" and end["at_ns"] <= min(begins) for end in ends)

    def invoked(self, event: Event) -> None:
        """Tell that a client begins an operation, and remember which operation writes which value."""
        super().invoked(event)
        if event["op"] != "read":
            self._writes[event["value"]] = self.calls[event["operation"]]

    def fault_subject(self, event: Event) -> tuple[Clause, Lane | None]:
        """Tell a host's fault as one of its replica, and a fault of some links with both of their ends."""
        if event.get("replicas") and event.get("clients"):
            clients = listing(visible(name, 40) for name in event["clients"])
            ends = f"{clients} to {listing(f'replica {number}' for number in event['replicas'])}"
            word = event["fault"].partition(" ")[0]
            change = "works again" if event["ends"] else {"cut": "is cut", "slow": "becomes slow"}.get(word)
            return Clause(f"The network from {ends} {change or f'has a fault: {visible(word, 40)}'}"), None
        clause, lane = super().fault_subject(event)
        if event["participant"] not in self.participants:
            return clause, lane
        clause = _HOST_FAULTS.get(event["fault"], clause)
        if not event["ends"] and self._is_unnoticed(event["participant"]):
            until = "ZooKeeper has not noticed yet. Until"
            clause = clause._replace(
                singular=f"{clause.singular}. {until} the host's session expires, the replica still answers",
                plural=f"{clause.plural or clause.singular}. {until} the hosts' sessions expire, "
                "the replicas still answer",
            )
        return clause, lane

    def other_event(self, event: Event) -> None:
        """Tell that ZooKeeper notices the fault of a host, or that a spare host takes over a replica."""
        found = _HOST_PATH.fullmatch(event["path"]) if event["kind"] == "znode" else None
        lanes = [lane for lane, number in self._numbers.items() if number == int(found[1])] if found else []
        if not lanes:
            return
        host, owner = self._hosts[lanes[0]], str(event.get("owner", ""))
        if event["change"] == "deleted":
            if self._is_unnoticed(host):
                self.board.add_step("session", event["at_ns"], _NOTICED, lanes[0], _NOTICED)
            self._in_service.discard(host)
        elif event["change"] == "created" and owner in self.state.participants:
            self._in_service.add(owner)
            if owner != host:
                self.participants.pop(host, None)
                self.participants[owner] = lanes[0]
                self._hosts |= dict.fromkeys(lanes, owner)
                text = f"{visible(owner, 40)} becomes the host of replica {self._numbers[lanes[0]]}"
                self.board.tell("repair", event["at_ns"], text, *lanes)
        self._show_host_faults()

    def _is_unnoticed(self, host: str) -> bool:
        """Return whether a host is down while its replica still answers."""
        is_down = is_blocked(self.state.faults.get(host, ""))
        return is_down and self._is_noticed_late and host in self._in_service

    def _fault_label(self, participant: str) -> str:
        label = super()._fault_label(participant)
        return f"{label}, not yet noticed" if self._is_unnoticed(participant) else label

    def _show_host_faults(self) -> None:
        for lane, host in self._hosts.items():
            name = visible(host or "no host", 64) if self._names_hosts else ""
            lane.show(self.board.position, lane.state._replace(fault=self._fault_label(host), host=name))

    def fault_happened(self, event: Event) -> None:
        """Show a host's fault on all its replicas, and break or repair the links that a fault names."""
        self._show_host_faults()
        replicas = [lane for lane, number in self._numbers.items() if number in event.get("replicas", ())]
        for name in event.get("clients", ()) if event["ends"] or event["fault"].startswith("cut") else ():
            client = self.client(name)
            others = [lane for lane in client.state.cut_from if lane not in replicas]
            cut_from = tuple(others if event["ends"] else others + replicas)
            client.show(self.board.position, client.state._replace(cut_from=cut_from))
