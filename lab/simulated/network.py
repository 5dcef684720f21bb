"""The way between a client and a server: bytes arrive in order, after a while, and none while it is cut."""

import random
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from math import inf
from typing import Any

from eventlet.hubs import get_hub
from eventlet.hubs.timer import Timer

from app.demo.faults import Fault
from lab.simulated.clock import SimulatedProcess, acting, after, now_s


@dataclass(frozen=True)
class Latency:
    """Seconds that a message takes: mostly ``usual``, one in ``rarely`` as long as ``spike``."""

    usual_s: tuple[float, float] = (0.0002, 0.002)
    spike_s: tuple[float, float] = (0.002, 0.05)
    rarely: float = 0.02

    def draw(self, choose: random.Random) -> float:
        return choose.uniform(*(self.spike_s if choose.random() < self.rarely else self.usual_s))


@dataclass(eq=False)
class SimulatedLink:
    """One participant's way to every server, as ``app.zookeeper.link.Link`` is one to real ones.

    While it is cut nothing passes, new connections hang, and what was under way arrives after healing. While
    it is down its connections break at once, and new ones fail.
    """

    _latency: Latency
    _choose: random.Random
    process: SimulatedProcess | None = None  # the participant's, if it can stop and die by itself
    _beyond: "SimulatedLink | None" = None  # to which this one leads: what harms that is felt here
    hosts = ""  # the addresses of the servers by this way, where they have some

    def __post_init__(self) -> None:
        if self.process is not None:
            self.process.links.append(self)
        self._delay_s = 0.0
        self._shut = {"requests": False, "replies": False}
        self._is_down = False
        self.whole_since_s = now_s()  # when it was last healed; never, while anything ails it
        self._channels: dict[Channel, None] = {}
        self._broken: list[Callable[[], object]] = []

    @property
    def is_down(self) -> bool:
        return self._is_down or bool(self._beyond and self._beyond.is_down)

    def cut(self, *, requests: bool = True, replies: bool = True) -> None:
        self.whole_since_s = inf
        self._shut["requests"] |= requests
        self._shut["replies"] |= replies

    def cut_at_random(self, choose: random.Random, one_way: float = 0.2) -> None:
        """Cut it both ways; with a probability of ``one_way`` for each, in one direction alone."""
        drawn = choose.random()
        self.cut(requests=drawn < 1 - one_way, replies=drawn > one_way)

    def harm(self, fault: Fault, delay_s: float, choose: random.Random) -> Callable[[], object]:
        """Cut it, take it down, or slow it; returns what heals that."""
        if fault == Fault.CUT:
            self.cut_at_random(choose)
        elif fault == Fault.CRASH:
            self.down()
        elif fault == Fault.SLOW:
            self.slow(delay_s)
        else:
            raise ValueError(f"a way to the servers knows no fault {fault}")
        return self.heal

    def slow(self, delay_s: float) -> None:
        self._delay_s, self.whole_since_s = delay_s, inf

    def down(self) -> None:
        self._is_down = True
        self.cut()
        with acting(self.process):
            for broken in list(self._broken):
                broken()

    close = crash = down

    def heal(self) -> None:
        self._is_down = False
        self._delay_s, self.whole_since_s = 0.0, now_s()
        self._shut = dict.fromkeys(self._shut, False)
        with acting(None):
            for channel in self._channels:
                if channel.held:
                    after(0, channel.opened)  # by the hub, which nothing interrupts

    def break_off(self) -> None:
        """Its connections end, and the next ones can be made at once."""
        self.down()
        self.heal()

    def is_shut(self, direction: str) -> bool:
        return self._shut[direction] or bool(self._beyond and self._beyond.is_shut(direction))

    def takes_s(self) -> float:
        own_s = self._delay_s + self._latency.draw(self._choose)
        return own_s + self._beyond.takes_s() if self._beyond else own_s

    def on_break(self, broken: Callable[[], object]) -> None:
        """Call it when the line goes down; :meth:`forget` undoes that."""
        self._broken.append(broken)
        if self._beyond:
            self._beyond.on_break(broken)

    def forget(self, broken: Callable[[], object], *channels: "Channel") -> None:
        if broken in self._broken:
            self._broken.remove(broken)
        for channel in channels:
            self._channels.pop(channel, None)
        if self._beyond:
            self._beyond.forget(broken, *channels)

    def channel(self, direction: str, deliver: Callable[[Any], object]) -> "Channel":
        made = Channel(self, direction, deliver)
        self.open_with(made)
        return made

    def open_with(self, channel: "Channel") -> None:
        """Let go what the channel holds when the line is healed."""
        self._channels[channel] = None
        if self._beyond:
            self._beyond.open_with(channel)


class OnALine:
    """A process with a line of its own, which can stand still."""

    process: SimulatedProcess
    line: SimulatedLink

    def pause(self) -> None:
        """It stands still, as by SIGSTOP; what is sent to it waits."""
        self.process.hold()
        self.line.cut(requests=False)

    def go_on(self) -> None:
        self.process.go_on()
        self.line.heal()


class Channel:
    """One direction of one connection: what is sent arrives once, in order, or the connection has ended."""

    def __init__(self, line: SimulatedLink, direction: str, deliver: Callable[[Any], object]) -> None:
        self._line, self._direction, self._deliver = line, direction, deliver
        self._at = line.process if direction == "replies" else None  # where messages arrive
        self._hub, self._last_s = get_hub(), 0.0
        self._under_way: deque[Any] = deque()
        self.held: deque[Any] = deque()
        self._closed = False

    def send(self, message: Any) -> None:
        hub = self._hub
        self._last_s = max(self._last_s, hub.now_s + self._line.takes_s())
        self._under_way.append(message)
        hub.appoint(Timer(0, self._arrive), self._last_s - hub.now_s, None)  # whatever becomes of its sender

    def opened(self) -> None:
        """What was held arrives now, in order, and nothing overtakes it."""
        while self.held and not self._is_held_up:
            self._hand_over(self.held.popleft())

    def close(self) -> None:
        """What is under way is lost."""
        self._closed = True
        self.held.clear()

    @property
    def _is_held_up(self) -> bool:
        return self._line.is_shut(self._direction)

    def _arrive(self) -> None:
        if self._closed:
            return
        message = self._under_way.popleft()  # the oldest, also where two equal moments differ by a rounding
        if self.held or self._is_held_up:
            self.held.append(message)
        else:
            self._hand_over(message)

    def _hand_over(self, message: Any) -> None:
        with acting(self._at):
            self._deliver(message)
