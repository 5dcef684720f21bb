"""This module defines the moves that all protocols share: their grammar, their effect and their legality.

Each move checks that it is possible before it changes anything.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import permutations
from typing import Literal

from lab.scenarios.errors import BadMove, BadOperation
from lab.scenarios.facts import Fact
from lab.scenarios.game_world import GameWorld
from lab.scenarios.hub import NeverEnds, Process
from lab.scenarios.links import Link
from lab.scenarios.world import ZOOKEEPER, Participant

# How far `time out` sets a clock forward, in seconds. It is longer than the timeout of any operation.
TIME_OUT_S = 15.0
_MAX_DELIVERIES = 500  # in one move


@dataclass(frozen=True, slots=True)
class Move:
    """A move that is possible now.

    Attributes:
        text: The move, as it is written in a scenario.
        kind: "operation" if it begins one, "delivery" if it delivers a message, and otherwise "fault".
    """

    text: str
    kind: Literal["operation", "delivery", "fault"]


def normalized(move: str) -> str:
    """Return a move with ASCII arrows, and with one space between its words."""
    move = move.replace("\N{LEFT RIGHT ARROW}", "<->").replace("\N{RIGHTWARDS ARROW}", "->")
    return " ".join(re.sub(r"<->|->", r" \g<0> ", move).split())


def examples(world: GameWorld) -> dict[str, str]:
    """Return an example of each shared move, with its meaning. The names are those of a new game's links."""
    active = [name for name, one in world.participants.items() if not one.is_passive]
    links = [(link.owner.name, link.peer) for link in world.links if link.owner.name in active]
    replicas = [name for name in world.protocol.state() if name in world.participants]
    # A protocol that uses GameWorld.send has no link before its first message.
    links = (
        [link for link in links if link[1] != ZOOKEEPER] or links or [*permutations(replicas, 2), ("A", "1")]
    )
    name, peer = links[0]
    peers = " ".join([other for owner, other in links if owner == name][:2])
    replica = next(iter(replicas), name)
    follower = world.options["follower"] or name
    moves = {f"{name} -> {peer}": f"deliver the oldest message from {name} to {peer}"}
    if name in active and any(world.protocol.operations(name)):
        moves[f"{name} <-> {peers}"] = "deliver one request and its reply on each of these links"
        moves[f"... via {peers}"] = "begin an operation, and then run these links of its process"
    return moves | {
        f"run {name} {peers}": f"deliver everything on these links of {name}, until no message is left",
        f"run {name}, run": f"do the same for all links of {name}, or for all links",
        f"drop {name} {peer}": f"break the connection, which loses its messages; {name} connects again",
        f"time out {name}": f"let every wait of {name} run out",
        f"crash {replica}, restart {replica}": "kill a process, or start it again",
        f"expire {name}": f"end {name}'s ZooKeeper sessions while {name} lives on",
        f"isolate {follower}, rejoin {follower}": (
            f"cut off or reconnect {follower}'s ZooKeeper server (needs follower={follower})"
        ),
    }


def legal_moves(world: GameWorld) -> list[Move]:
    """Return the possible moves, without the shortcuts ``<->``, ``run`` and ``via``."""
    idle = [name for name in world.participants if world.is_up(name) and not world.is_busy(name)]
    operations = [f"{name} {words}" for name in idle for words in world.protocol.operations(name)]
    waiting = world.waiting()
    return [
        *(Move(text, "operation") for text in operations),
        *(Move(f"{sender} -> {receiver}", "delivery") for sender, receiver in waiting),
        *(Move(text, "fault") for text in (*_shared_faults(world), *world.protocol.faults())),
    ]


def _shared_faults(world: GameWorld) -> Iterator[str]:
    for name, participant in world.participants.items():
        if not world.is_up(name):
            yield f"restart {name}"
            continue
        yield f"crash {name}"
        if not participant.is_passive:
            yield f"time out {name}"
            own = [link.peer for link in _sessions(world, name)]
            direct = [receiver for sender, receiver in world.direct if sender == name]
            yield from (f"drop {name} {peer}" for peer in dict.fromkeys(own + direct))
            if own:
                yield f"expire {name}"
    if follower := world.options["follower"]:
        yield f"{'rejoin' if world.is_isolated(follower) else 'isolate'} {follower}"


def make_move(world: GameWorld, move: str) -> None:
    """Make a normalized move.

    Raises:
        BadMove: The move is malformed or impossible, and nothing was changed.
    """
    if (fault := world.protocol.faults().get(move)) is not None:
        world.say(fault())
    else:
        for pattern, effect in _GRAMMAR:
            if found := re.fullmatch(pattern, move):
                effect(world, *found.groups())
                break
        else:
            raise BadMove("this is not a possible move")
    world.settle()


# --- Names --------------------------------------------------------------------------------------------------


def _participant(world: GameWorld, name: str) -> Participant:
    if name not in world.participants:
        raise BadMove(f"there is no process {name}: the processes are {', '.join(world.participants)}")
    return world.participants[name]


def _live(world: GameWorld, name: str) -> Participant:
    participant = _participant(world, name)
    if participant.process.is_dead:
        raise BadMove(f"{name} has crashed")
    return participant


def _active(world: GameWorld, name: str) -> Participant:
    if (participant := _live(world, name)).is_passive:
        raise BadMove(f"{name} is a replica, which can only crash and restart")
    return participant


def _sessions(world: GameWorld, name: str) -> list[Link]:
    return [link for link in world.links if link.owner.name == name]


def _peers(world: GameWorld, name: str, listed: str | None) -> list[str]:
    """Return the names in ``listed``, or all names that ``name`` can have a link to."""
    known = dict.fromkeys([*world.participants, *(link.peer for link in world.links)])
    if name not in known:
        _participant(world, name)
    others = [other for other in known if other != name]
    if listed in (None, "all"):
        return others
    peers = list(dict.fromkeys(str(listed).split()))
    if unknown := [peer for peer in peers if peer not in others]:
        raise BadMove(f"there is no link between {name} and {unknown[0]}")
    return peers


# --- Operations and messages --------------------------------------------------------------------------------


def _begin(world: GameWorld, name: str, words: str, via: str | None) -> None:
    participant = _live(world, name)
    if via is not None:
        _peers(world, name, via)
    if participant.activity:
        raise BadMove(f'{name} is still busy with "{name} {participant.activity}"')
    try:
        action = world.protocol.operation(name, words.split())
    except BadMove as refusal:
        raise BadOperation(str(refusal)) from refusal
    world.begin(name, words, action)
    if via is not None:
        if not any(name in channel.ends for channel in world.channels()):
            world.say(f"`via` delivers nothing, because {name} has no link: use `run`")
        _run(world, name, via)
    _note_unfinished(world, name)


def _note_unfinished(world: GameWorld, name: str) -> None:
    """Say what a process waits for, if its operation has not ended."""
    if not world.is_busy(name):
        return
    waiting = list(world.waiting())
    moves = ", ".join(" -> ".join(ends) for ends in [ends for ends in waiting if name in ends] or waiting)
    if world.is_isolated(name):
        cause = "its ZooKeeper server is cut off"
    else:
        cause = f"waiting: {moves}" if moves else f"no message waits, so try `time out {name}`"
    world.unfinished = f"{name} has not finished; {world.protocol.describe_wait(name) or cause}"


def _deliver(world: GameWorld, sender: str, receiver: str) -> None:
    if (channel := world.oldest(sender, receiver)) is None:
        raise BadMove(f"no message is on its way from {sender} to {receiver}")
    world.deliver(channel)


def _exchange(world: GameWorld, name: str, listed: str) -> None:
    chosen = []
    for peer in _peers(world, name, listed):
        if channel := world.oldest(peer, name) or world.oldest(name, peer):
            chosen.append((peer, channel, channel.queue[0]))
        elif listed != "all":
            raise BadMove(f"no message is on its way between {name} and {peer}")
    for peer, channel, envelope in chosen:
        if not channel.queue or channel.queue[0] is not envelope:
            world.say(f"{name} does not need {peer}'s answer any more")
            continue
        world.deliver(channel)
        if channel.ends == (name, peer) and (reply := world.oldest(peer, name)):
            world.deliver(reply)


def _run(world: GameWorld, name: str | None, listed: str | None) -> None:
    peers = _peers(world, name, listed) if name else []
    directions = [ends for peer in peers for ends in ((name, peer), (peer, name))]
    delivered = 0
    while delivered < _MAX_DELIVERIES:
        before = delivered
        for sender, receiver in directions or dict.fromkeys(channel.ends for channel in world.channels()):
            if channel := world.oldest(str(sender), str(receiver)):
                world.deliver(channel)
                delivered += 1
        if delivered == before:
            return
    raise NeverEnds(f"the code is still sending messages after {_MAX_DELIVERIES} were delivered")


# --- Faults -------------------------------------------------------------------------------------------------


def _drop(world: GameWorld, name: str, listed: str | None) -> None:
    _live(world, name)
    pairs = [{name, peer} for peer in _peers(world, name, listed)]
    links = [link for link in world.links if {link.owner.name, link.peer} in pairs]
    direct = [ends for ends in world.direct if set(ends) in pairs]
    if not links and not direct:
        raise BadMove(f"{name} has no connection to {listed or 'another process'}")
    lost = [one for ends, messages in world.waiting().items() if set(ends) in pairs for one in messages]
    world.facts += [Fact.about("lost", one) for one in lost]
    for ends in direct:
        world.direct[ends].queue.clear()
    for link in links:
        link.lose_messages()
        link.reset_connections()
    for owner in dict.fromkeys(link.owner.name for link in links):
        world.let_reconnect(owner)


def _time_out(world: GameWorld, name: str) -> None:
    participant = _active(world, name)
    participant.was_disturbed = True
    world.hub.advance(participant.process, participant.process.now_s + TIME_OUT_S)
    world.settle()
    _note_unfinished(world, name)


def _end_sessions(world: GameWorld, name: str) -> None:
    for link in _sessions(world, name):
        world.servers.end_session(link.client._session_id)  # noqa: SLF001 (it is kept while disconnected)


def _expire(world: GameWorld, name: str) -> None:
    _active(world, name)
    world.recorder.fault("expire", world.full_name(name))
    _end_sessions(world, name)


def _crash(world: GameWorld, name: str) -> None:
    participant = _live(world, name)
    world.recorder.fault("crash", world.full_name(name))
    participant.process.kill()
    participant.activity = ""
    _end_sessions(world, name)
    for link in _sessions(world, name):
        link.lose_messages()
        world.links.remove(link)
    world.direct = {ends: channel for ends, channel in world.direct.items() if name not in ends}


def _restart(world: GameWorld, name: str) -> None:
    participant = _participant(world, name)
    if not participant.process.is_dead:
        raise BadMove(f"{name} has not crashed")
    world.recorder.fault("restart", world.full_name(name))
    participant.process = Process(name)

    def start() -> None:
        participant.start()

    world.begin(name, "starts", start)


def _isolate(world: GameWorld, verb: str, name: str) -> None:
    _participant(world, name)
    if world.options["follower"] != name:
        raise BadMove(f"{name} has no ZooKeeper server of its own: add follower={name} to the first line")
    if world.is_isolated(name) == (verb == "isolate"):
        raise BadMove(f"{name} is {'already' if verb == 'isolate' else 'not'} isolated")
    server = world.servers.servers[0]
    if verb == "isolate":
        world.recorder.fault("partition server", server.number)
        server.cut_off()
    else:
        world.recorder.fault("heal server", server.number)
        server.heal()
        world.let_reconnect(name)


_GRAMMAR: tuple[tuple[str, Callable[..., None]], ...] = (
    (r"(\w+) -> (\w+)", _deliver),
    (r"(\w+) <-> ([\w ]+)", _exchange),
    (r"run(?: (\w+)(?: ([\w ]+))?)?", _run),
    (r"drop (\w+)(?: ([\w ]+))?", _drop),
    (r"time ?out (\w+)", _time_out),
    (r"crash (\w+)", _crash),
    (r"restart (\w+)", _restart),
    (r"expire (\w+)", _expire),
    (r"(isolate|rejoin) (\w+)", _isolate),
    (r"([A-Z0-9]\w*) ([a-z].*?)(?: via ([\w ]+))?", _begin),
)
