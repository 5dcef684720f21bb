"""This module is the view for an act whose demo supplies the sentences and the cards itself."""

from app.trace.format import Event
from app.viewer.replay.base_view import Material, View
from app.viewer.replay.storyboard import QUIETLY, Details, Lane, Message, State
from app.viewer.replay.value_formatting import NO_COLOUR, visible

_LONGEST_TEXT = 400
_LONGEST_LABEL = 40
_MOST_CARDS = 24


def fits(material: Material) -> bool:
    """Return whether the demo has given this act captions."""
    return bool(material.of_kind("caption"))


class CaptionedView(View):
    """Shows the ``caption`` events and the faults. The first caption is step 0."""

    name = "captioned"

    def __init__(self, material: Material) -> None:
        super().__init__(material)
        self._first = material.of_kind("caption")[0]

    def prepare(self) -> str:
        """Add a lane for each card of the act, and show the first caption."""
        for event in self.material.of_kind("caption"):
            for card in event["cards"]:
                if card["name"] not in self.participants and len(self.participants) < _MOST_CARDS:
                    lane = Lane(visible(card["name"], _LONGEST_LABEL), "server", card["row"], card["row"])
                    self.add_lane(lane, card["name"])
        self._show_cards(self._first)
        return visible(self._first["text"], _LONGEST_TEXT)

    def lane_of(self, path: str) -> None:
        """No lane shows a znode."""

    def invoked(self, event: Event) -> None:
        """Leave it to the captions to tell the operations."""

    def other_event(self, event: Event) -> None:
        """Tell a caption."""
        if event["kind"] != "caption" or event is self._first:
            return
        text = visible(event["text"], _LONGEST_TEXT)
        step = self.board.tell("operation", event["at_ns"], text)
        step.lanes += self._show_cards(event)
        arrow = event.get("message", {})
        sender, receiver = (self.participants.get(arrow.get(end, "")) for end in ("sender", "receiver"))
        if sender and receiver and sender is not receiver:
            sent, label = self.board.position, visible(arrow["label"], _LONGEST_LABEL)
            self.board.messages.append(
                Message(
                    sender, receiver, sent, "write", label, NO_COLOUR, Details(text), None, sent + QUIETLY
                )
            )

    def _show_cards(self, event: Event) -> list[Lane]:
        """Show a caption's cards, and return the lanes that have changed."""
        changed = []
        for card in event["cards"]:
            if lane := self.participants.get(card["name"]):
                before = lane.state
                value, detail = (visible(card[field], _LONGEST_LABEL) for field in ("value", "detail"))
                self.show(lane, State(value, detail, colour=self.palette.colour(value)))
                changed += [lane] * (lane.state != before)
        return changed
