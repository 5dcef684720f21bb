"""This module describes a game's position as a frame: the data that the course site's board draws.

A frame depends on the position and the last moves, and never on the number of a move. Two orders of moves
that lead to the same position therefore give the same picture. browser/static/board.js has the same types.
"""

from collections.abc import Iterable, Mapping
from typing import Any, TypeAlias

from app.checker.history import Operation
from lab.scenarios.game import Game
from lab.scenarios.game_world import GameWorld
from lab.scenarios.links import Message
from lab.scenarios.protocol import CUT_OFF, DISK_FAILS, Card
from lab.scenarios.world import SECOND_NS, Participant

Frame: TypeAlias = dict[str, Any]

_STATES = {"ok": "ok", "refused": "refused", "unknown": "in doubt"}
_FAULTS = {CUT_OFF: "isolation", DISK_FAILS: "fault"}  # the kinds of these notes


def frame(game: Game, *, moves: int = 1, round_trips: bool = False) -> Frame:
    """Return the position of a game as data that can be written as JSON.

    Args:
        game: The game, which must not have been closed.
        moves: How many of the last moves the frame's ``delivered`` and ``said`` tell about.
        round_trips: Whether the move of a client's request also delivers the reply.
    """
    world, position = game.world, game.position
    with game.sandbox.entered():
        cards = [_card(world, card) for card in _cards(game)]
        waiting = {} if position.has_failed else world.waiting()
    clients = {card["name"] for card in cards if card["role"] == "client"} if round_trips else set()
    facts = [fact for step in game.steps[max(0, len(game.steps) - moves) :] for fact in step.facts]
    delivered = [fact for fact in facts if fact.kind == "delivered"]
    operations = world.protocol.shown(game.history()).operations
    return {
        "cards": cards,
        "links": _links(world, {card["name"] for card in cards}),
        "waiting": _waiting(waiting, clients),
        "delivered": [_message(one.names, one.text, one.on_board) for one in delivered],
        "said": [fact.on_board or fact.text for fact in facts if fact.kind == "said"],
        "initially": [f"{one.key} = {one.value}" for one in operations if _is_initial(one)],
        "history": _history(world, [one for one in operations if not _is_initial(one)], game),
        "verdict": {"outcome": position.verdict.outcome, "sentence": position.board_sentence},
        "failed": position.has_failed,
        "actions": [],
    }


def _cards(game: Game) -> Iterable[Card]:
    try:
        return list(game.world.protocol.cards())
    except Exception:
        if not game.position.has_failed:
            raise
        # The code that has failed may also have left data that cannot be described.
        return game.world.protocol.plain_cards(game.position.state)


def _card(world: GameWorld, card: Card) -> dict[str, Any]:
    participant = world.participants.get(card.name)
    activity = participant.activity if participant else ""
    kinds = card.notes if isinstance(card.notes, Mapping) else {}
    return {
        "name": card.name,
        "title": card.title,
        "row": card.row,
        "role": card.role,
        "holds": list(card.holds),
        "notes": [note(text, kinds.get(text, "")) for text in card.notes],
        "marks": list(card.marks),
        "replies": dict(sorted(card.replies.items())),
        "at": card.at,
        "move": activity and f"{card.name} {activity}",
        "activity": worded(activity, card.role),
        "doing": _doing(card, participant) if participant else "",
        "down": participant is not None and participant.process.is_dead,
    }


def note(text: str, kind: str = "") -> dict[str, str]:
    """Return a note of a frame's card. Its kind decides how the board shows it."""
    return {"text": text, "kind": kind or _FAULTS.get(text, "")}


def worded(words: str, role: str) -> str:
    """Return the board's words for an operation, given its move without the process's name.

    A primary's read names the value that it is asked for, and the primary may not have that value.
    """
    verb, _, value = words.partition(" ")
    return f"looks for {value}" if role == "replica" and verb == "reads" and value else words


def _doing(card: Card, participant: Participant) -> str:
    """Return the line about a process's running operation, or else about its last one."""
    words, outcome = participant.failure or (participant.activity, "")
    if not words:
        return participant.result and (card.result or participant.result.removeprefix(f"{card.name} "))
    words = words.removesuffix(f" at {card.at}")  # the card stands at that replica
    verb, _, value = words.partition(" ")
    if verb == "writes" and value and outcome:
        return f"its write of {value} is {outcome}"
    if verb == "reads" and outcome == "in doubt":
        outcome = "gave up without an answer"
    return worded(words, card.role) + (f": {outcome}" if outcome else " …")


def _message(ends: tuple[str, ...], text: str, without_vector: str) -> dict[str, Any]:
    return {"from": ends[0], "to": ends[1], "text": text, "bare": without_vector or text}


def _links(world: GameWorld, names: set[str]) -> list[list[str]]:
    pairs = {(link.owner.name, link.peer) for link in world.links}
    return sorted(map(list, {tuple(sorted(pair)) for pair in pairs if set(pair) <= names}))


def _waiting(waiting: dict[tuple[str, str], list[Message]], clients: set[str]) -> list[dict[str, Any]]:
    messages = []
    for (sender, receiver), (first, *behind) in waiting.items():
        # `<->` prefers a reply that waits, so it would not deliver this request.
        is_round_trip = sender in clients and (receiver, sender) not in waiting
        delivery = f"{sender} <-> {receiver}" if is_round_trip else f"{sender} -> {receiver}"
        shown = _message((sender, receiver), first.text, first.without_vector)
        messages.append(shown | {"behind": [one.text for one in behind], "move": delivery})
    return messages


def _is_initial(operation: Operation) -> bool:
    return operation.invoked_ns < SECOND_NS


def _history(world: GameWorld, operations: list[Operation], game: Game) -> list[dict[str, Any]]:
    """Place each operation between two columns. Two operations share a column only if they are concurrent."""
    moments = sorted(
        [(one.invoked_ns, False) for one in operations]
        + [(one.returned_ns, True) for one in operations if one.returned_ns is not None]
    )
    columns, column, has_begun = {}, 0, False
    for moment, is_end in moments:
        column += is_end and has_begun
        columns[moment, is_end], has_begun = column, not is_end
    last = column + has_begun
    witness = {(one.process, one.invoked_ns) for one in game.position.verdict.witness}
    placed = [
        {
            "process": one.process,
            "text": world.protocol.notation(one),
            "meaning": world.protocol.meaning(one),
            "op": one.op,
            "start": columns[one.invoked_ns, False],
            "end": last if one.returned_ns is None else columns[one.returned_ns, True],
            "state": "running" if one.returned_ns is None else _STATES[one.outcome],
            "conflict": (one.process, one.invoked_ns) in witness,
        }
        for one in operations
    ]
    return sorted(placed, key=lambda one: (one["process"], one["start"]))


def textbook_text(shown: Frame) -> str:
    """Return a frame's history as a text that ``app.checker.textbook_notation`` reads.

    A read that has not returned and a refused write are left out. A write that has not returned, or that is
    in doubt, lasts to the end, so it must be its client's last operation.
    """
    last = max((one["end"] for one in shown["history"]), default=0)
    kept = [
        one if one["state"] == "ok" else {**one, "end": last}
        for one in shown["history"]
        if one["state"] == "ok" or (one["state"] != "refused" and one["op"] == "write")
    ]
    width = max((len(one["text"]) for one in kept), default=0) + 2
    indent = max((len(one["process"]) for one in kept), default=0) + 2
    lines: dict[str, str] = {}
    for one in kept:
        line = lines.get(one["process"], f"{one['process']}:")
        length = (one["end"] - one["start"]) * width - 2
        text = one["text"] if one["end"] - one["start"] == 1 else f"|{one['text']:-^{length - 2}}|"
        lines[one["process"]] = line.ljust(indent + one["start"] * width) + text
    initially = [f"Initially {', '.join(shown['initially'])}"] if shown["initially"] else []
    return "\n".join([*initially, *lines.values()])
