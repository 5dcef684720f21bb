"""What the sections of the bench share: their results, samples taken in turn, how many, and sessions.

A time is the median of its samples. How it grows with its load is told by the power law nearest to its
points: an exponent of 1 means "twice the load, twice the time", 0 "the load doesn't matter", and 2 would be
a warning.
"""

import math
import statistics
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from typing import Any, TypeAlias

import eventlet

from app.cluster.election import prepare
from app.demo.corner import Run
from app.zookeeper import client as zk
from app.zookeeper.link import Link
from proof.bench import SAMPLES

PAYLOAD = b"x" * 300
STEP_S = 10.0  # what one step may take before the bench gives up
_SESSION_S = 10.0
# Between two samples: what the last one has left under way (the slower replicas' answers) comes to its end.
_SETTLE_S, _SETTLE_MOST_S = 0.01, 0.1
# With fewer samples it is only looked at whether all works: the three smallest loads are enough for that.
_A_LOOK = 20
_LOADS_OF_A_LOOK = 3


# -- what came out --


@dataclass(frozen=True, slots=True)
class Cost:
    """One operation: medians in milliseconds, and the ratio that we aim at."""

    operation: str
    ours_ms: float
    floor_ms: float
    target: float
    notes_ms: float | None = None  # the same by the notes' protocol
    notes: str = ""  # what that saves, and thereby loses

    @property
    def ratio(self) -> float:
        return self.ours_ms / self.floor_ms

    @property
    def over(self) -> bool:
        return round(self.ratio, 2) > self.target


@dataclass(frozen=True, slots=True)
class Figure:
    """One figure with its target: at most that."""

    what: str
    value: float
    unit: str
    target: float

    @property
    def over(self) -> bool:
        return round(self.value, 2) > self.target


@dataclass(frozen=True, slots=True)
class Point:
    """What was measured at one load: a median, in the unit of its growth; and a rate, where there is one."""

    load: int
    value: float
    per_s: float | None = None


@dataclass(frozen=True, slots=True)
class Fit:
    """``value = factor * load ** exponent``; the worst point is ``off_by`` times over or under that."""

    exponent: float
    factor: float
    off_by: float


def fitted(points: Sequence[Point]) -> Fit:
    """The power law nearest to the points, all of which count the same, by the logarithms' squares.

    Raises ValueError where there is none: fewer than two loads, or something that isn't above zero.
    """
    if len({point.load for point in points}) < 2 or min(min(one.load, one.value) for one in points) <= 0:
        raise ValueError("a power law needs two loads or more, and everything above zero")
    loads = [math.log(point.load) for point in points]
    values = [math.log(point.value) for point in points]
    exponent, start = statistics.linear_regression(loads, values)
    worst = max(abs(value - start - exponent * load) for load, value in zip(loads, values, strict=True))
    return Fit(exponent, math.exp(start), math.exp(worst))


@dataclass(frozen=True, slots=True)
class Series:
    """One line of a chart. ``of``: what it is, as the table and the legend say it."""

    of: str
    points: tuple[Point, ...]

    @property
    def fit(self) -> Fit:
        return fitted(self.points)

    @property
    def last_step(self) -> float:
        """The exponent between the last two points: where a curve is going, which the fit hides."""
        return fitted(self.points[-2:]).exponent


def series(
    of: str, values: Mapping[int, float], per_s: Callable[[int, float], float] | None = None
) -> Series:
    """``values`` by load; ``per_s``: the rate that belongs to a load and its value."""
    points = (Point(load, value, per_s and per_s(load, value)) for load, value in values.items())
    return Series(of, tuple(points))


@dataclass(frozen=True, slots=True)
class Growth:
    """Some series over the same load."""

    title: str  # of its part of the chart
    load: str  # what is made more of, with its unit
    value: str  # what is measured, with its unit
    series: tuple[Series, ...]
    limit: str  # in a sentence or two, what limits it
    rate: str = ""  # the unit of the points' ``per_s``, if they have it


Measured: TypeAlias = Sequence[Cost | Figure | Growth]


# -- how it is measured --


# One sample: it prepares what it needs, then times the rest. In seconds.
Sample: TypeAlias = Callable[[], float]


def timed(act: Callable[[], object]) -> float:
    began = time.perf_counter()
    act()
    return time.perf_counter() - began


def median_ms(seconds: Sequence[float]) -> float:
    return 1000 * statistics.median(seconds)


@dataclass(frozen=True, slots=True)
class Effort:
    """``samples``: of each operation; all else is measured accordingly."""

    samples: int = SAMPLES

    def times(self, whole: int) -> int:
        """How often something is done that a whole measurement does ``whole`` times; never less than once."""
        return max(1, round(self.seconds(whole)))

    def seconds(self, whole: float) -> float:
        """How long, as :meth:`times`."""
        return whole * min(1.0, self.samples / SAMPLES)

    def loads(self, every: Sequence[int]) -> Sequence[int]:
        return every[:_LOADS_OF_A_LOOK] if self.samples < _A_LOOK else every

    def in_turn(self, kinds: Sequence[Sample], whole: int | None = None, warm_up: int = 10) -> list[float]:
        """The median of each kind in milliseconds, sampled in turn; another goes first every time.

        ``whole``: samples of each in a whole measurement, where these aren't as many as of an operation.
        ``warm_up``: so many are thrown away before: the servers' compiler and our caches warm up.
        """
        thrown_away, samples = self.times(warm_up), self.times(whole) if whole else self.samples
        took = [list[float]() for _ in kinds]
        turn = list(zip(kinds, took, strict=True))
        for _ in range(thrown_away + samples):
            for sample, seconds in turn:
                seconds.append(sample())
                eventlet.sleep(min(max(_SETTLE_S, seconds[-1]), _SETTLE_MOST_S))
            turn.append(turn.pop(0))
        return [median_ms(seconds[thrown_away:]) for seconds in took]


@dataclass(frozen=True, slots=True)
class Sessions:
    """Sessions in a root of ours, through links or directly; ``closing`` ends them."""

    hosts: str
    chroot: str
    closing: ExitStack

    def open(self, link: Link | None = None) -> Any:
        """A session of its own."""
        hosts = link.hosts if link else self.hosts
        return self.closing.enter_context(zk.session(hosts, chroot=self.chroot, session_timeout_s=_SESSION_S))

    def link(self) -> Link:
        link = Link(self.hosts)
        self.closing.callback(link.close)
        return link

    def started(self, role: Any) -> Any:
        """``role``, started now and stopped at the end."""
        role.start()
        self.closing.callback(role.stop)
        return role


@contextmanager
def sessions_on(hosts: str) -> Iterator[Sessions]:
    """In a root under ``/demos``, prepared as any run's; all of it is gone at the end."""
    with zk.session(hosts, session_timeout_s=_SESSION_S) as owner, ExitStack() as closing:
        run = Run(owner, "bench")
        run.open()
        closing.callback(run.close)
        sessions = Sessions(hosts, run.chroot, closing)
        prepare(sessions.open(), zk.Deadline(STEP_S))
        yield sessions


def done(result: Any) -> Any:
    """The value of a raw asynchronous call."""
    return zk.wait(result, zk.Deadline(STEP_S))
