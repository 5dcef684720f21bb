"""This module defines every fault once: its name, what it destroys, what ends it, and how it is described.

The names are those that histories and traces record, so a name never changes its meaning. A name is a word
such as "cut", which a second word can limit to a link or to a ZooKeeper server. Histories of other tools have
names of their own. Such a fault destroys nothing that we know of, and "heal", "restart" or "mend" ends it.

The module imports nothing from the project, so that the harness, the checker and the viewer can all use it.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Literal, Self


@dataclass(frozen=True)
class FaultKind:
    """What a fault does, and how it is described.

    Attributes:
        name: Its name in histories and traces.
        sentence: What happens, with ``{}`` for the target. ``[a|b]`` is "a" for one target, "b" for several.
        ended_by: The words that end the fault, beginning with the one that the simulation records. A fault
            without any happens in an instant.
        destroys: What the target loses.
        label: What the target's card shows while the fault lasts, if anything.
        blocks: Whether the target can neither send nor receive while the fault lasts.
        meaning: The explanation in a demo's table of injected faults.
    """

    name: str
    sentence: str
    ended_by: tuple[str, ...] = ()
    destroys: tuple[Literal["memory", "disk"], ...] = ()
    label: str = ""
    blocks: bool = False
    meaning: str = ""


# A restarted process has new connections, so a restart also ends the faults of its network.
_NETWORK = ("heal", "restart", "mend")
_PROCESS = ("restart", "mend")
_DISK = ("heal", "mend")
# "heal server" returns a server to service, whatever has happened to it.
_SERVER = ("heal", "restart", "mend")


class Fault(StrEnum):
    """A fault. It equals its name in histories and traces. Its target is a participant, a link or a server.

    If a target has several faults, the first one in this list gives the label.

    Attributes:
        kind: What the fault does.
    """

    kind: FaultKind

    def __new__(cls, kind: FaultKind) -> Self:
        fault = str.__new__(cls, kind.name)
        fault._value_, fault.kind = kind.name, kind
        return fault

    GONE = FaultKind(
        "gone",
        "{} [has|have] died or lost [its session|their sessions]",
        ("back", "mend"),
        label="gone",
        blocks=True,
        meaning="a pod died or lost its session, not by injection",
    )
    # If the target returns, its disk is empty.
    LOSS = FaultKind(
        "lost",
        "{} [crashes|crash] and [loses its disk|lose their disks]",
        _PROCESS,
        ("memory", "disk"),
        "crashed",
        blocks=True,
    )
    # The target loses its connections, but keeps its disk.
    CRASH = FaultKind(
        "crash",
        "{} [crashes|crash]",
        _PROCESS,
        ("memory",),
        "crashed",
        blocks=True,
        meaning="a participant crashed, and lost its memory",
    )
    # The crash of a server.
    KILL = FaultKind("kill", "{} [is|are] killed", _PROCESS, ("memory",), "crashed", blocks=True)
    # Data that was not synced is lost or torn too, but a trace records only synced copies.
    OUTAGE = FaultKind("outage", "{} [loses|lose] power", _PROCESS, ("memory",), "crashed", blocks=True)
    # Data in flight is held back, and arrives late.
    CUT = FaultKind(
        "cut",
        "A network partition cuts {} off",
        _NETWORK,
        label="cut off",
        blocks=True,
        meaning="a network partition cut off a participant",
    )
    # The target's connections stay open.
    PAUSE = FaultKind("pause", "{} [is|are] paused", ("resume", *_NETWORK), label="paused", blocks=True)
    FULL = FaultKind("full", "The [disk|disks] of {} [is|are] full", _DISK, label="disk full")
    # The disk occasionally fails an fsync, or corrupts a byte that is read.
    FAILING = FaultKind("fails", "The [disk|disks] of {} [begins|begin] to fail", _DISK, label="disk failing")
    SLOW = FaultKind(
        "slow",
        "The network to {} becomes slow",
        _NETWORK,
        label="slow",
        meaning="the messages of a participant were delayed",
    )
    # A server is cut off from the other servers, but not from its clients.
    PARTITION = FaultKind("partition", "A network partition cuts {} off", _NETWORK)
    # Its meaning depends on the tool that recorded it.
    STOP = FaultKind("stop", "A fault hits {}: stop", _NETWORK)
    LOSE = FaultKind("lose", "Data of {} is lost")
    DAMAGE = FaultKind("damage", "A fault hits the stored files: {}")
    EXPIRE = FaultKind("expire", "The [session|sessions] of {} [expires|expire]")
    INVALID = FaultKind("invalid", "An invalid configuration is written: {}")
    CUT_LINK = FaultKind(
        "cut link", "The link of {} is cut", _NETWORK, meaning="some clients could not reach some replicas"
    )
    SLOW_LINK = FaultKind(
        "slow link",
        "The link of {} becomes slow",
        _NETWORK,
        meaning="some clients reached some replicas with a delay",
    )
    KILL_SERVER = FaultKind(
        "kill server", "ZooKeeper server {} is killed", _SERVER, meaning="a ZooKeeper server was killed"
    )
    PAUSE_SERVER = FaultKind(
        "pause server",
        "ZooKeeper server {} is paused",
        ("resume", *_SERVER),
        meaning="a ZooKeeper server was paused",
    )
    PARTITION_SERVER = FaultKind(
        "partition server",
        "A network partition cuts ZooKeeper server {} off from the other servers",
        _SERVER,
        meaning="a ZooKeeper server was cut off from the others",
    )


FAULTS: Mapping[str, FaultKind] = {fault.kind.name: fault.kind for fault in Fault}
# The word that a runner records when it ends a fault.
HEALED_BY: Mapping[str, str] = {name: kind.ended_by[0] for name, kind in FAULTS.items() if kind.ended_by}

# The sentence about each event that ends faults.
ENDINGS: Mapping[str, str] = {
    "heal": "The [fault|faults] of {} [ends|end]",
    "restart": "{} [restarts|restart]",
    "resume": "{} [continues|continue]",
    "back": "{} [is|are] back",
    "mend": "The faults of {} end",
    "heal link": "The link of {} works again",
    "heal server": "ZooKeeper server {} works again",
    "mend servers": "All faults of the ZooKeeper servers end",
}


def first_word(name: str) -> str:
    """Return the word that says what an event does, such as "heal" for "heal server"."""
    return name.partition(" ")[0]


def kind_of(name: str) -> FaultKind | None:
    """Return the kind of the fault with this name or with its first word, or None if both are unknown."""
    return FAULTS.get(name) or FAULTS.get(first_word(name))


def ends(ending: str, fault: str) -> bool:
    """Return whether the event ``ending`` ends the fault ``fault`` of the same target."""
    kind = kind_of(fault)
    if kind is None or (fault.endswith(" server") and fault not in FAULTS):
        return first_word(ending) in (*_NETWORK, *(kind.ended_by if kind else ()))
    return first_word(ending) in kind.ended_by


def active_after(active: frozenset[str], name: str) -> frozenset[str]:
    """Return the faults of one target after the event ``name``, given its faults before that event."""
    if first_word(name) in ENDINGS:
        return frozenset(fault for fault in active if not ends(name, fault))
    kind = kind_of(name)
    return active if kind is not None and not kind.ended_by else active | {name}


def label_of(active: frozenset[str]) -> str:
    """Return the label of a target that has these faults, or "" if none of them has a label."""
    return next((kind.label for name, kind in FAULTS.items() if kind.label and name in active), "")


def is_blocked(label: str) -> bool:
    """Return whether a target with this label can neither send nor receive."""
    return label in _BLOCKING_LABELS


_BLOCKING_LABELS = frozenset(kind.label for kind in FAULTS.values() if kind.blocks)
