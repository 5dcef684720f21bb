"""This module defines facts: the lines of a game's output, with the data that they put into words."""

from dataclasses import dataclass, field
from typing import Literal, Self

from lab.scenarios.links import Message

Kind = Literal["delivered", "lost", "waiting", "said", "state"]
_PREFIXES = {"lost": "lost: ", "waiting": "waiting  ", "state": "state  "}


@dataclass(frozen=True, slots=True)
class Fact:
    """Something that happened in a move, or that is true after it. Equality ignores the wording.

    Attributes:
        kind: What has become of a message, "said" for a sentence, or "state" for what a replica holds.
        names: The sender and the receiver of the message, or the replica.
        content: The data.
        text: Its wording.
        on_board: The board's other wording, if any: of a sentence, or of a message whose vector is hidden.
    """

    kind: Kind
    names: tuple[str, ...]
    content: object
    text: str = field(compare=False)
    on_board: str = field(default="", compare=False)

    @classmethod
    def about(cls, kind: Kind, message: Message) -> Self:
        """Return the fact that ``message`` was delivered, was lost or is waiting, as ``kind`` says."""
        content = message.text if message.content is None else message.content
        return cls(kind, (message.sender, message.receiver), content, message.text, message.without_vector)

    def __str__(self) -> str:
        if not self.names:
            return self.text
        return f"{_PREFIXES.get(self.kind, '')}{' -> '.join(self.names)}: {self.text}"


# Each variant loads its own modules from protocols, so a class that variants share cannot be there.
@dataclass(frozen=True, eq=False)
class Copy:
    """A replica's value. Variants count differently, so only versions of one kind are compared.

    Attributes:
        value: The value, or "nothing".
        version: Its version, if it has one.
        label: The kind of the version, unless it is the correct version's counter and id.
    """

    value: str
    version: tuple[int | str, ...] = ()
    label: str = ""

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Copy):
            return NotImplemented
        return self.value == other.value and (self.label != other.label or self.version == other.version)

    def __str__(self) -> str:
        version = f"{self.label} {', '.join(map(str, self.version))}".strip()
        return f"{self.value} ({version})" if self.version else self.value
