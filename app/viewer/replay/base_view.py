"""This module tells one act step by step, as far as that is the same for every protocol.

A subclass of :class:`View` chooses the lanes, the exchanges that are worth an arrow, and the sentences.

Invariant: at each step, a lane shows the state that it had at the step's time. One moment is not in a trace:
when a server answered a read. A read is drawn as arriving just before its reply is received, or earlier if
the lane no longer held the returned version by then.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from app.trace import is_blocked
from app.trace.format import Event
from app.viewer.replay.fault_sentences import fault_clause
from app.viewer.replay.request_exchanges import Exchange, error_text, request_lines
from app.viewer.replay.run_state import RunState
from app.viewer.replay.storyboard import (
    QUIETLY,
    Bar,
    Clause,
    Details,
    Lane,
    Message,
    State,
    Step,
    Storyboard,
)
from app.viewer.replay.value_formatting import (
    NO_COLOUR,
    Palette,
    as_sentence,
    short_ids,
    shown,
    visible,
)

# The client under whose name a demo prepares an act.
SETUP = "setup"
_JUST_BEFORE = 0.3
_LONGEST_ERROR = 130


@dataclass(frozen=True)
class Material:
    """What a view is made from.

    Attributes:
        header: The trace's header.
        events: The events to tell.
        exchanges: The exchange of each request's number, for the whole trace.
        state: The state of the run before the first event. The view advances it.
        witness: The numbers of the operations that prove a violation.
        failure: The message with which a test has failed, or "".
    """

    header: Event
    events: Sequence[Event]
    exchanges: Mapping[int, Exchange]
    state: RunState
    witness: frozenset[int] = frozenset()
    failure: str = ""

    def of_kind(self, kind: str) -> Sequence[Event]:
        """Return the events of one kind, in their order."""
        return self._by_kind.get(kind, ())

    @cached_property
    def _by_kind(self) -> Mapping[str, list[Event]]:
        found = defaultdict(list)
        for event in self.events:
            found[event["kind"]].append(event)
        return found

    def with_role(self, *roles: str) -> list[str]:
        """Return the participants with one of these roles, including those that join in these events."""
        joined = (*self.state.participants.values(), *self.of_kind("participant"))
        return list(dict.fromkeys(event["name"] for event in joined if event["role"] in roles))

    @cached_property
    def sent_exchanges(self) -> list[Exchange]:
        """The exchanges that begin in these events."""
        found = [self.exchanges.get(event["request"]) for event in self.of_kind("request")]
        return list(dict.fromkeys(filter(None, found)))


class Caption(NamedTuple):
    """How a message is shown.

    Attributes:
        clause: Its sentence, or None if the message gets no step of its own.
        label: The short text that travels in the cluster picture.
        colour: The colour of the value that it carries.
        names_sender: Whether the clause's gap is for the exchange's sender, and not for its target.
    """

    clause: Clause | None
    label: str
    colour: str = NO_COLOUR
    names_sender: bool = False


@dataclass(eq=False, slots=True)
class _Flight:
    """An exchange whose request is drawn, and the number of its requests that have not ended yet."""

    request: Message
    open_requests: int


@dataclass(eq=False, slots=True)
class Call:
    """A client operation of this scene.

    Attributes:
        invoke: Its ``invoke`` event.
        ending: Its ``return`` event, once it has returned.
        notes: Whatever a view collects about it, by lane.
    """

    invoke: Event
    ending: Event | None = None
    notes: dict[Lane, object] = field(default_factory=dict)


def card_text(label: str) -> str:
    """Shorten an operation's label for its client's card. An assignment such as "x=1" is plainly a write."""
    return label.removeprefix("write ") if "=" in label else label


class View:
    """Fills a storyboard from the events of one act.

    Attributes:
        name: The view's name in the data.
        board: The storyboard.
        state: The state of the run after the event that is being told.
        palette: The colours of the scene's values.
        participants: The lane of each participant, which its faults affect.
        calls: The client operations by their numbers.
        index: The index of the event that is being told.
    """

    name = ""

    def __init__(self, material: Material) -> None:
        self.material = material
        self.state = material.state
        self.is_simulated: bool = material.header["simulated"]
        self.board = Storyboard(material.events[0]["at_ns"])
        self.palette = Palette()
        self.participants: dict[str, Lane] = {}
        self.calls: dict[int, Call] = {}
        self.index = 0
        self._clients: dict[str, Lane] = {}
        self._client_names = {event["participant"] for event in material.of_kind("invoke")}
        self._flights: dict[Exchange, _Flight] = {}
        self._changes: dict[str, list[tuple[int, int]]] = {}  # path -> (position, zxid) of each change

    # -- What a protocol's view decides --

    def prepare(self) -> str:
        """Add the lanes with their first states, and return the text of step 0."""
        raise NotImplementedError

    def lane_of(self, path: str) -> Lane | None:
        """Return the lane that shows a znode, or None if no lane does."""
        raise NotImplementedError

    def request_caption(self, exchange: Exchange, sender: Lane) -> Caption | None:
        """Return how a request is shown, or None to leave the exchange out."""
        raise NotImplementedError

    def reply_caption(self, exchange: Exchange, sender: Lane) -> Caption:
        """Return how the reply to a read, or to a write that changed nothing, is shown."""
        raise NotImplementedError

    def znode_changed(self, event: Event, lane: Lane) -> Step | None:
        """Show a znode's new state on its lane. Return the step that tells it, or None if nothing is told."""
        raise NotImplementedError

    def target_of(self, exchange: Exchange) -> Lane | None:
        """Return the lane to which an exchange's request goes."""
        return self.lane_of(exchange.main_action["path"])

    def sender_of(self, exchange: Exchange) -> Lane:
        """Return the lane from which an exchange's request comes."""
        return self.participants.get(exchange.sender) or self.client(exchange.sender)

    def subject(self, call: Call) -> str:
        """Return what an operation writes, as a phrase."""
        return shown(call.invoke["value"])

    def value_colour(self, call: Call, value: object) -> str:
        """Return the colour of the value that an operation writes or has read."""
        del call
        return self.palette.colour(value)

    def explanation(self, call: Call) -> str:
        """Return sentences that explain the result of an operation that has just ended, or ""."""
        del call
        return ""

    def summary(self) -> str:
        """Return a sentence about the state at the end of the act, or ""."""
        return ""

    def reply_received(self, exchange: Exchange, target: Lane) -> None:
        """Note that the sender of a drawn exchange has received its reply."""

    def fault_subject(self, event: Event) -> tuple[Clause, Lane | None]:
        """Return the sentence about a fault, and the lane whose name fills its gap."""
        lane = self.participants.get(event["participant"]) or self._clients.get(event["participant"])
        return fault_clause(event, lane), lane

    def other_event(self, event: Event) -> None:
        """Tell an event that only some views show, such as a disk write, or a znode without a lane."""

    # -- Lanes --

    @property
    def has_several_clients(self) -> bool:
        """Whether more than one client begins an operation in this scene."""
        return len(self._client_names) > 1

    def add_lane(self, lane: Lane, participant: str | None = None) -> Lane:
        """Add a lane. If it stands for a participant, it shows the faults of that participant."""
        self.board.lanes.append(lane)
        if participant is not None:
            self.participants[participant] = lane
            lane.show(0, lane.state._replace(fault=self.state.faults.get(participant, "")))
        return lane

    def client(self, name: str) -> Lane:
        """Return a client's lane, and add it if it is new."""
        if name not in self._clients:
            self._clients[name] = self.participants.get(name) or self.add_lane(
                Lane(visible(name, 40), "client", 0)
            )
        return self._clients[name]

    def show(self, lane: Lane, content: State, *, quietly: bool = False) -> None:
        """Show new content on a lane, from the current step on or just after it. Its faults and host stay."""
        before = lane.state
        if before.fault or before.cut_from or before.host or content.fault or content.cut_from:
            content = content._replace(fault=before.fault, cut_from=before.cut_from, host=before.host)
        lane.show(self.board.position + (QUIETLY if quietly else 0), content)

    # -- Telling --

    def tell(self) -> Storyboard:
        """Go through all events, and return the filled storyboard."""
        self.board.steps[0].clauses[Clause(self.prepare())] = []
        handlers = {
            "invoke": self.invoked,
            "return": self.returned,
            "request": self._requested,
            "reply": self._ended,
            "no_reply": self._ended,
            "znode": self._znode,
            "fault": self._fault,
            "gap": self._gap,
            "limit": self._gap,
        }
        for index, event in enumerate(self.material.events):
            self.index = index
            self.state.apply(event)
            handlers.get(event["kind"], self.other_event)(event)
        return self.board

    def invoked(self, event: Event) -> None:
        """Tell that a client begins an operation."""
        call = self.calls[event["operation"]] = Call(event)
        lane = self.client(event["participant"])
        action = "read" if event["op"] == "read" else f"write {self.subject(call)}"
        colour = NO_COLOUR if event["op"] == "read" else self.value_colour(call, event["value"])
        verb = "begins a read" if event["op"] == "read" else f"begins to {action}"
        step = self.board.tell("operation", event["at_ns"], f"{lane.name} {verb}", lane)
        step.anchor = f"begin {event['op']}"
        summary = f"{lane.name} {verb}, which never ends"
        self.board.bars[event["operation"]] = Bar(lane, self.board.position, action, colour, summary)
        if lane.kind == "client":
            self.show(lane, State(card_text(action), "waiting …", colour=colour))

    def returned(self, event: Event) -> None:
        """Tell how an operation ends."""
        if (call := self.calls.get(event["operation"])) is None:
            return
        call.ending = event
        bar = self.board.bars[event["operation"]]
        bar.outcome, name = event["outcome"], bar.lane.name
        noun = "read" if call.invoke["op"] == "read" else f"write of {self.subject(call)}"
        if bar.outcome == "ok" and noun == "read":
            value = shown(event["value"])
            bar.colour, bar.result = self.value_colour(call, event["value"]), f"read → {value}"
            text, bar.summary, detail = f"{name}'s read returns {value}", f"{name} reads {value}", "done"
        elif bar.outcome == "ok":
            text, bar.summary = f"{name}'s {noun} is complete", f"{name} writes {self.subject(call)}"
            bar.result, detail = bar.label, "✓ done"
        else:
            ending, detail = (
                ("is refused", "✗ refused") if bar.outcome == "refused" else ("is in doubt", "? in doubt")
            )
            text = bar.summary = f"{name}'s {noun} {ending}"
            bar.result = f"{bar.label} {detail}"
        explanation = self.explanation(call) or self.error_sentence(call)
        step = self.board.tell(
            "operation", event["at_ns"], f"{as_sentence(text)} {explanation}".strip(), bar.lane
        )
        step.anchor = f"end {call.invoke['op']}"
        bar.ended = self.board.position
        if bar.lane.kind == "client":
            replies = bar.lane.state.replies if bar.outcome == "ok" and noun == "read" else ()
            value = bar.result if bar.outcome == "ok" else bar.label
            self.show(bar.lane, State(card_text(value), detail, colour=bar.colour, replies=replies))

    def error_sentence(self, call: Call) -> str:
        """Return a sentence that quotes the error with which an operation ended, or "" if it had none."""
        error = call.ending.get("error") if call.ending else None
        return f"The error is: “{visible(short_ids(error), _LONGEST_ERROR)}”" if error else ""

    def mark_observation(self, event: Event, lane: Lane, summary: str) -> None:
        """Mark an ``observe`` event at the current step, if it is one of those that prove a violation."""
        if event["operation"] in self.material.witness:
            position = self.board.position
            self.board.bars[event["operation"]] = Bar(lane, position, "", NO_COLOUR, summary, position)

    def draw_watch(self, event: Event, source: Lane, target: Lane, changed_at: float) -> None:
        """Draw a watch notification that left ``source`` at the position ``changed_at`` and arrives now."""
        title = f"A watch notifies {target.name}."
        details = Details(title, [(f"watch on {visible(short_ids(event['path']))}", event["change"])])
        ended = self.board.position + QUIETLY
        self.board.messages.append(
            Message(
                source, target, changed_at, "watch", "watch", NO_COLOUR, details, event["operation"], ended
            )
        )

    def last_change(self, path: str) -> int | None:
        """Return the position of the latest change of a znode or of its children, if it is in this scene."""
        changes = self._changes.get(path)
        return changes[-1][0] if changes else None

    def failure_caption(self, exchange: Exchange) -> Caption:
        """Return the caption of a reply that reports an error."""
        reason = error_text(exchange.error or "")
        return Caption(
            Clause("ZooKeeper rejects the request of ", f", because {reason}"), "rejected", names_sender=True
        )

    # -- Exchanges --

    def _requested(self, event: Event) -> None:
        exchange = self.material.exchanges.get(event["request"])
        if (
            exchange is None
            or event is not exchange.requests[0]
            or (target := self.target_of(exchange)) is None
        ):
            return
        sender = self.sender_of(exchange)
        caption = self.request_caption(exchange, sender)
        if caption is None or caption.clause is None:
            return
        subject = sender if caption.names_sender else target
        step = self.board.add_step("send", event["at_ns"], caption.clause, subject, caption.clause)
        details = Details(
            caption.clause.about([subject.name]), request_lines(exchange), exchange.requests[-1]["code"]
        )
        step.details.append(details)
        request = Message(
            sender,
            target,
            self.board.position,
            "write" if exchange.is_write else "read",
            caption.label,
            caption.colour,
            details,
            exchange.operation,
        )
        self.board.messages.append(request)
        self._flights[exchange] = _Flight(request, len(exchange.requests))

    def _znode(self, event: Event) -> None:
        lane = self.lane_of(event["path"])
        if lane is None:
            self.other_event(event)
            return
        step = self.znode_changed(event, lane)
        change = self.board.position, event["zxid"]
        self._changes.setdefault(event["path"], []).append(change)
        self._changes[event["path"].rpartition("/")[0]] = [change]
        exchange = self.material.exchanges.get(event.get("request", 0))
        flight = self._flights.get(exchange) if exchange else None
        if flight is None or flight.request.target is not lane or flight.request.ended is not None:
            return
        request = flight.request
        request.ended = max(self.board.position + (0 if step else QUIETLY), request.sent + _JUST_BEFORE)
        if step is not None:
            step.details.append(request.details)
        if exchange and flight.open_requests == 0 and exchange.is_answered:
            self._acknowledge(exchange, request)  # on real servers, the reply is what reveals the change

    def _ended(self, event: Event) -> None:
        exchange = self.material.exchanges.get(event["request"])
        if exchange is None or (flight := self._flights.get(exchange)) is None:
            return
        flight.open_requests -= 1
        if flight.open_requests:
            return
        request = flight.request
        if not exchange.is_answered:
            self._unanswered(event, exchange, request)
        elif request.ended is not None:
            self._acknowledge(exchange, request)
        elif not exchange.changes or all(
            self.lane_of(change["path"]) is not request.target for change in exchange.changes
        ):
            self._replied(event, exchange, request)

    def _reply_to(self, request: Message, caption: Caption) -> Message:
        """Add the reply to a request that has arrived. It is received just before the next step."""
        assert request.ended is not None
        reply = Message(
            request.target,
            request.source,
            request.ended,
            "reply",
            caption.label,
            caption.colour,
            request.details,
            request.operation,
            max(self.board.position + QUIETLY, request.ended),
        )
        self.board.messages.append(reply)
        return reply

    def _acknowledge(self, exchange: Exchange, request: Message) -> None:
        self._reply_to(request, Caption(None, "ok"))
        if self.board.steps[-1].kind != "store":
            self.board.close_step()
        self.reply_received(exchange, request.target)

    def _replied(self, event: Event, exchange: Exchange, request: Message) -> None:
        caption = self.reply_caption(exchange, request.source)
        if caption.clause is None:
            arrival = self._arrival(exchange, self.board.position + QUIETLY - _JUST_BEFORE)
            request.ended = max(arrival, request.sent + _JUST_BEFORE)
            self._reply_to(request, caption)
            return
        if self.board.position in (request.sent, self.last_change(exchange.main_action["path"])):
            self.board.close_step()
        subject = request.source if caption.names_sender else request.target
        group = request.target if caption.names_sender else request.source
        step = self.board.add_step("reply", event["at_ns"], caption.clause, subject, group)
        step.details.append(request.details)
        request.ended = max(self._arrival(exchange, self.board.position), request.sent + _JUST_BEFORE)
        self._reply_to(request, caption)
        self.reply_received(exchange, request.target)

    def _arrival(self, exchange: Exchange, latest: float) -> float:
        """Return the last position up to ``latest`` at which the target had the state of the reply."""
        arrival = latest
        if (mzxid := exchange.result.get("mzxid")) is not None:
            for position, zxid in reversed(self._changes.get(exchange.main_action["path"], ())):
                if zxid <= mzxid:
                    break
                arrival = position - _JUST_BEFORE
        return arrival

    def _unanswered(self, event: Event, exchange: Exchange, request: Message) -> None:
        sender, target = request.source, request.target
        call = self.calls.get(exchange.operation or 0)
        is_awaited = exchange.is_write and (call is None or call.ending is None)
        consequence = ", so it cannot know whether its write took effect" if is_awaited else ""
        clause = Clause(f"{sender.name} gets no reply from ", consequence)
        subject = target
        if target.kind == "znode":
            clause, subject = Clause("", f" gets no reply from ZooKeeper{consequence}"), sender
        self.board.add_step("silence", event["at_ns"], clause, subject, (clause, sender)).details.append(
            request.details
        )
        if request.ended is not None:
            reply = self._reply_to(request, Caption(None, "ok"))
            reply.ended, reply.fate = self.board.position, "lost"
        elif not exchange.changes:  # otherwise the request is still on its way, and takes effect later
            is_lost = self.is_simulated and (
                exchange.is_write or is_blocked(sender.state.fault) or is_blocked(target.state.fault)
            )
            request.ended, request.fate = self.board.position, "lost" if is_lost else "unknown"
            if exchange.is_write and not self.is_simulated:
                self.show(target, target.state._replace(doubt=request.label))

    # -- Faults and gaps --

    def _fault_label(self, participant: str) -> str:
        return self.state.faults.get(participant, "")

    def _fault(self, event: Event) -> None:
        if event["participant"] in self._client_names and event["participant"] not in self.participants:
            self.client(event["participant"])
        changed = {
            lane: fault
            for name, lane in (self._clients | self.participants).items()
            if (fault := self._fault_label(name)) != lane.state.fault
        }
        if (
            event["fault"] in ("heal", "restart")
            and event["participant"] in self.participants
            and not changed
        ):
            return
        clause, lane = self.fault_subject(event)
        step = self.board.add_step(
            "repair" if event["ends"] else "fault", event["at_ns"], clause, lane, clause
        )
        step.anchor = event["fault"]
        for lane, fault in changed.items():
            lane.show(self.board.position, lane.state._replace(fault=fault))
        self.fault_happened(event)

    def fault_happened(self, event: Event) -> None:
        """Show what else a fault changes, after its step was added."""

    def _gap(self, event: Event) -> None:
        if event["kind"] == "limit":
            text = (
                f"The trace has reached its limit of {event['max_events']:,} events, so the replay ends here"
            )
        else:
            whose = f" of {visible(event['name'], 40)}" if "name" in event else ""
            text = f"Some events{whose} are missing from the trace: {visible(event['reason'])}"
        self.board.tell("fault", event["at_ns"], text)
