"""This module collects the contents of one scene: its lanes, steps, states, messages and operations.

Everything has a position, which is measured in steps. Each step has one short text. Events of the same kind
that follow each other share a step, so that three requests read as "asks replicas 1, 2 and 3".
"""

from dataclasses import dataclass, field
from functools import lru_cache
from typing import Literal, NamedTuple

from app.viewer.replay.value_formatting import NO_COLOUR, as_sentence, listing
from app.viewer.replay.znode_tree import ZnodeTree

# An event without a sentence happens this far after the current step, which is just before the next step.
QUIETLY = 0.95
_MOST_CLAUSES = 3


class State(NamedTuple):
    """What a lane shows. ``static/replay/types.js`` explains the fields."""

    value: str = ""
    detail: str = ""
    brief: str = ""
    colour: str = NO_COLOUR
    short: str = ""
    fault: str = ""
    doubt: str = ""
    replies: tuple[tuple[str, str], ...] = ()
    cut_from: tuple[Lane, ...] = ()
    host: str = ""


@dataclass(eq=False, slots=True)
class Lane:
    """A client, a server, a disk or a znode.

    Attributes:
        name: Its label.
        kind: Decides the shape of its card.
        row: Its row in the cluster picture.
        rank: Its place in the diagram. Lanes of equal rank are sorted by name.
        states: Each state with the position from which it holds.
    """

    name: str
    kind: Literal["client", "server", "disk", "znode"]
    row: int
    rank: float = 0
    states: list[tuple[float, State]] = field(default_factory=lambda: [(0, State())])

    @property
    def state(self) -> State:
        """The latest state."""
        return self.states[-1][1]

    def show(self, position: float, state: State) -> None:
        """Set the state from a position on. A later event never takes effect before an earlier one."""
        latest_position, latest = self.states[-1]
        if position <= latest_position:
            self.states[-1] = latest_position, state
        elif state != latest:
            self.states.append((position, state))


class Clause(NamedTuple):
    """A sentence with a gap for one or more names.

    Attributes:
        before: The text before the names.
        singular: The text after a single name.
        plural: The text after several names, if it differs.
        before_plural: The text before several names, if it differs.
    """

    before: str
    singular: str = ""
    plural: str = ""
    before_plural: str = ""

    def about(self, names: list[str]) -> str:
        """Return the sentence about these names."""
        return _sentence(self, *names)


@lru_cache(maxsize=1024)
def _sentence(clause: Clause, *names: str) -> str:
    if len(names) < 2:
        return as_sentence(clause.before + "".join(names) + clause.singular)
    return as_sentence(
        (clause.before_plural or clause.before) + listing(names) + (clause.plural or clause.singular)
    )


@dataclass(eq=False, slots=True)
class Details:
    """What the reader sees after a click on a message.

    Attributes:
        title: The sentence that introduced the message.
        requests: Each ZooKeeper request and its result.
        code: The number of the ``code`` event of the last request, if any.
    """

    title: str
    requests: list[tuple[str, str]] = field(default_factory=list)
    code: int | None = None


@dataclass(eq=False, slots=True)
class Step:
    """One step of a scene.

    Attributes:
        kind: Such as "send", "reply", "store", "fault" or "operation".
        at_ns: The time of its last event. A step of replies shows them on their way, so it has the time of
            its first event.
        anchor: Equal for steps that correspond to each other in two scenes, and "" for all other steps.
        clauses: Each sentence with the names in its gap.
        lanes: The lanes that the step is about.
        details: The details of the messages that the step is about.
    """

    kind: str
    at_ns: int
    anchor: str = ""
    clauses: dict[Clause, list[str]] = field(default_factory=dict)
    lanes: list[Lane] = field(default_factory=list)
    details: list[Details] = field(default_factory=list)

    @property
    def text(self) -> str:
        """The step in plain words."""
        return " ".join([_sentence(clause, *names) for clause, names in self.clauses.items()])


@dataclass(eq=False, slots=True)
class Message:
    """An arrow from one lane to another. ``ended`` is None while the message is on its way."""

    source: Lane
    target: Lane
    sent: float
    kind: Literal["read", "write", "reply", "watch"]
    label: str
    colour: str
    details: Details
    operation: int | None
    ended: float | None = None
    fate: Literal["", "lost", "unknown"] = ""


@dataclass(eq=False, slots=True)
class Bar:
    """A client operation on its lane. ``ended`` is None while the operation is running.

    Attributes:
        label: Its label while it runs, such as "read".
        result: Its label once it has ended, such as "read → blue".
        summary: A phrase for the list of the operations that prove a violation.
    """

    lane: Lane
    began: float
    label: str
    colour: str
    summary: str
    ended: float | None = None
    result: str = ""
    outcome: str = ""


class Storyboard:
    """The contents of one scene, to which a view adds while it goes through the events.

    Attributes:
        lanes: The lanes in the order of their creation.
        steps: The steps. Step 0 shows the state before the first event.
        position: The position of the current step, which is the last one.
        messages: The messages in the order in which they were added.
        bars: The client operations by their numbers.
        involved: The operations that are not dimmed with a violation, although they are not its witness.
        tree: The tree of znodes, if the view shows one in place of the cluster picture.
        last_evidence: The last step that may explain a failed assertion, if the view knows one.
    """

    def __init__(self, at_ns: int) -> None:
        self.lanes: list[Lane] = []
        self.steps = [Step("start", at_ns)]
        self.position = 0
        self.messages: list[Message] = []
        self.bars: dict[int, Bar] = {}
        self.involved: set[int] = set()
        self.tree: ZnodeTree | None = None
        self.last_evidence: int | None = None
        self._group: object = None

    def add_step(
        self, kind: str, at_ns: int, clause: Clause, subject: Lane | None = None, group: object = None
    ) -> Step:
        """Add a sentence, and return its step.

        Args:
            kind: The kind of step.
            at_ns: The time of the event.
            clause: The sentence.
            subject: The lane whose name fills the sentence's gap.
            group: The sentence joins the current step if that has the same kind and group and is about other
                lanes. With None, it always gets a new step.
        """
        step = self.steps[-1]
        if kind == "silence" and subject in step.lanes and list(step.clauses) == [clause]:
            return step
        has_room = len(step.clauses) < _MOST_CLAUSES or clause in step.clauses
        if group is None or (kind, group) != self._group or subject in step.lanes or not has_room:
            step = Step(kind, at_ns)
            self.steps.append(step)
            self.position += 1
        self._group = kind, group
        if kind != "reply":
            step.at_ns = at_ns
        names = step.clauses.setdefault(clause, [])
        if subject is not None:
            names.append(subject.name)
            step.lanes.append(subject)
        return step

    def tell(self, kind: str, at_ns: int, text: str, *lanes: Lane) -> Step:
        """Add a step that has a complete text and is about the given lanes."""
        step = self.add_step(kind, at_ns, Clause(text))
        step.lanes += lanes
        return step

    def close_step(self) -> None:
        """Let no further sentence join the current step."""
        self._group = None
