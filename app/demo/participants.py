"""The participants: each has its own session, on its own link, and if need be its own disk.

Every fault to a participant is recorded here. Its body carries it out: one in this process
(``app.cluster.guest_actor``), or a pod's (``app.demo.pods``).
"""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

from app.checker.history import Recorder
from app.cluster.guest_actor import Actor
from app.demo.pods import GuestPod
from app.signatures import Arguments, translating_arguments

# "gone": its pod has really died. The others are what this run did to it.
State = Literal["up", "cut", "slow", "crashed", "gone"]


def _accept_recorder_keyword(arguments: tuple[Any, ...], keywords: dict[str, Any]) -> Arguments:
    """Accept ``recorder=`` as another name for ``_recorder=``."""
    if "recorder" in keywords and "_recorder" not in keywords:
        keywords["_recorder"] = keywords.pop("recorder")
    return arguments, keywords


@translating_arguments(_accept_recorder_keyword)
@dataclass(eq=False)
class Participant:
    """One participant: a name for the screen, the history and the znodes, and a body."""

    name: str
    body: Actor | GuestPod
    _recorder: Recorder
    _say: Callable[[str], None] = lambda line: None
    state: State = "up"
    _before: State = "up"  # it was gone

    def __post_init__(self) -> None:
        if isinstance(self.body, GuestPod):
            self.body.on_lost, self.body.on_return = self.lost, self.returned

    @property
    def role(self) -> Any:
        """What it does here; participants have one role each."""
        return self.body.roles[0]

    @property
    def acts(self) -> bool:
        """Whether it can do anything: it is neither crashed nor gone."""
        return self.state not in ("crashed", "gone")

    def cut(self) -> None:
        if self._becomes("cut", "cut"):
            self.body.cut()

    def slow(self, delay_s: float) -> None:
        if self._becomes("slow", "slow"):
            self.body.slow(delay_s)

    def heal(self) -> None:
        """Undo a cut or a slow; a crashed participant is restarted. Raises Unreachable or InDoubt."""
        if self.state == "crashed":
            self.restart()
        elif self.state in ("cut", "slow"):
            self._recorder.fault("heal", self.name)
            self.body.heal()
            self._is_up()

    def crash(self) -> None:
        """Gone in the middle of whatever it did. The server finds out by its silence."""
        if self.state != "crashed" and self._becomes("crashed", "crash"):
            self.body.crash()

    def restart(self) -> None:
        """Back with an empty memory, a new session, and the disk as it was. Raises Unreachable or InDoubt."""
        if self.state != "gone":
            self._recorder.fault("restart", self.name)
            self.body.restart()
            self._is_up()

    def lost(self) -> None:
        """Its pod has died, or lost its session: not our doing, and nothing can be ordered."""
        if self.state != "gone":
            self._recorder.fault("gone", self.name)
            self._before, self.state = self.state, "gone"
            self._say(f"({self.name} is gone: its pod has died, or lost its session)")

    def returned(self, fresh: bool) -> None:
        """Its pod is back; ``fresh``: with an empty memory, and it plays its part again."""
        if self.state == "gone":
            self._recorder.fault("back", self.name)
            self.state = "up" if fresh else self._before
            self._say(f"({self.name} is back)")

    def close(self) -> None:
        """End in an orderly way; harmless in any state."""
        self.body.close()

    def _becomes(self, state: State, fault: str) -> bool:
        """Record it before it is done: in doubt it may have happened. False if the participant is gone."""
        if self.state == "gone":
            return False
        self._recorder.fault(fault, self.name)
        self.state = state
        return True

    def _is_up(self) -> None:
        if self.state != "gone":  # it may have died while it was healed
            self.state = "up"


def disk_folder(parent: Path, name: str) -> Path:
    """A participant's own disk: a folder that outlives its crashes, and goes with the run."""
    folder = parent / name
    folder.mkdir(exist_ok=True)
    return folder
