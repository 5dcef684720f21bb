"""The nemesis: random faults while a load runs, from the run's seed, and all undone at the end.

To participants: cuts, slow links, crashes. To servers, where the run's starter owns them (``python -m lab``):
pauses, partitions, kills. At most as many at once as the protocol survives: a verdict on a system
that only refuses says nothing. Which, when and for how long is a plan's (``app.demo.faults``).

Faults hide each other. A client that is cut off does not notice that its server is old, and a write that was
left half done is soon hidden by the next. So now and then one nemesis has a turn for itself, and one process
of clients writes while all others read. Turns last some seconds, and are drawn from the seed: so they are the
same for all processes, wherever they ask for them.
"""

import logging
import random
import time
from collections.abc import Iterator, Sequence, Set
from contextlib import contextmanager
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, TypeVar

import eventlet
from eventlet import event

from app.checker.history import Recorder
from app.demo.faults import TO_SERVERS, Fault, FaultOrder, Powers, another, log_uniform, orders
from app.demo.participants import Participant
from app.demo.servers import Servers, ServersError
from app.errors import InDoubt, Unreachable
from app.zookeeper import client as zk

log = logging.getLogger(__name__)
T = TypeVar("T")

# The shortest fault is over before one operation is.
SHORTEST_S = 0.005
# Servers: a follower that hears no leader serves old data for three seconds, at most.
_SERVER_REST_S, _SERVER_HURT_S = (0.3, 1.5), (0.1, 3.0)
# A partition twice: it alone leaves a server that answers, and knows nothing new.
_TO_SERVERS = (*TO_SERVERS, Fault.PARTITION)
# A run on real servers is short: so many orders, and another plan is drawn.
ORDERS_A_PLAN = 3
# A moment that doesn't come is waited for this long; then the fault comes at any time.
_PATIENCE_S = 1.5
_BREATH_S = 0.3
# Of clients, beside the demo's own.
PROCESSES = 2
# Some operations' time, less than what a server that is cut off from its leader takes to notice it.
_TURN_S = 2.5
# The share of writes among the operations of the process that writes.
_WRITING = (0.05, 0.9)


class Who(StrEnum):
    """The nemeses, by whom they harm."""

    PARTICIPANTS = "participants"
    LINKS = "links"
    SERVERS = "servers"


# Servers twice: theirs are few, and other faults hide most of what they do.
_ALONE = (None, *Who, Who.SERVERS)


@dataclass(frozen=True, slots=True)
class Turn:
    """One turn; a short load has no other than the first."""

    at_work: Set[Who] = frozenset(Who)  # the nemeses
    writer: int | None = None  # which process of clients writes; None: all do
    writing: float = 0.5  # the share of writes among its clients' operations

    @classmethod
    def drawn(cls, seed: int, number: int) -> "Turn":
        if number == 0:
            return cls()
        choose = random.Random(f"{seed} turn {number}")
        alone = choose.choice(_ALONE)
        at_work = frozenset(Who if alone is None else (alone,))
        return cls(at_work, choose.randrange(PROCESSES), log_uniform(_WRITING, choose))

    def writes(self, process: int) -> float:
        """The share of writes among the operations of this process."""
        return 0.0 if process in self.readers else self.writing

    @property
    def readers(self) -> list[int]:
        """The processes that only read."""
        return [one for one in range(PROCESSES) if self.writer not in (None, one)]


def home(process: int, servers: Sequence[T]) -> T:
    """A server for each process: one that is cut off from the leader is old, while others write elsewhere."""
    return servers[process % len(servers)]


@dataclass(frozen=True, slots=True)
class Turns:
    """``began_s``: when the first one began, by the monotonic clock, which all processes share."""

    seed: int
    began_s: float

    def now(self) -> Turn:
        return Turn.drawn(self.seed, int(self._passed_s // _TURN_S))

    def wait(self, who: Who) -> None:
        """Until it is at work."""
        while who not in self.now().at_work:
            eventlet.sleep(self._left_s)

    def sleep(self, who: Who, for_s: float) -> None:
        """So long, but not into a turn in which it is not at work."""
        until_s = time.monotonic() + for_s
        while (left_s := until_s - time.monotonic()) > 0 and who in self.now().at_work:
            eventlet.sleep(min(left_s, self._left_s))

    @property
    def _passed_s(self) -> float:
        return time.monotonic() - self.began_s

    @property
    def _left_s(self) -> float:
        """Until the next turn, and a little more: rounded down, it would still be this one."""
        return _TURN_S - self._passed_s % _TURN_S + 0.001


class Moments:
    """Where an operation says how far it has come, and nemeses lie in wait."""

    def __init__(self) -> None:
        self._waiting: dict[str, list[Any]] = {}

    def now(self, moment: str | None, victim: int | None = None) -> None:
        """Faults due at this moment strike before the operation goes on; must not be called from the hub.

        ``victim``: whom it concerns, if one.
        """
        for struck in self._waiting.pop(moment, []) if moment else []:
            struck.send(victim)
            eventlet.sleep(0)

    def wait(self, moment: str | None, patience_s: float = _PATIENCE_S) -> int | None:
        """Until then, or for ``patience_s`` seconds; without a moment not at all. Says whom it concerns."""
        if moment is None:
            return None
        struck: Any = event.Event()
        self._waiting.setdefault(moment, []).append(struck)
        found: int | None = struck.wait(timeout=patience_s)
        if struck in self._waiting.get(moment, []):  # it hasn't come
            self._waiting[moment].remove(struck)
        return found


@contextmanager
def nemesis(
    participants: Sequence[Participant],
    powers: Powers,
    servers: Servers | None,
    choose: random.Random,
    recorder: Recorder,
    moments: Moments,
    turns: Turns,
) -> Iterator[None]:
    """Harm participants as ``powers`` allow, and one server at a time, until the block ends. Then heal."""
    pool = eventlet.GreenPool()

    def torment(choose: random.Random) -> None:
        for order in orders(powers, choose, ORDERS_A_PLAN):
            eventlet.sleep(order.after_s)
            turns.wait(Who.PARTICIPANTS)
            moments.wait(order.moment)
            whole = [one for one in participants if one.state == "up"]
            room = powers.at_most - (len(participants) - len(whole))  # those that are gone count, too
            victims = [one for number in order.victims if (one := participants[number - 1]) in whole]
            for victim in victims[: max(room, 0)]:
                try:
                    _harm(victim, order)
                except (Unreachable, InDoubt) as error:
                    log.info("not done, or not known to be: %s", error)
                pool.spawn_n(_heal, victim, order.for_s)

    pool.spawn_n(torment, another(choose))
    if servers is not None:
        pool.spawn_n(_torment_servers, servers, another(choose), recorder, turns)
    try:
        yield
    finally:
        for thread in list(pool.coroutines_running):
            eventlet.kill(thread)
        if servers is not None:
            servers.mend()
            recorder.fault("mend servers")
        try:
            for participant in participants:
                participant.heal()
        except (Unreachable, InDoubt) as error:
            # The next act will notice; what ended the block (Ctrl-C, ZooKeeper lost) must not be hidden.
            log.info("not healed: %s", error)


def _harm(victim: Participant, order: FaultOrder) -> None:
    if order.fault is Fault.SLOW:
        victim.slow(order.delay_s)
    elif order.fault is Fault.CRASH:
        victim.crash()
    elif order.fault is Fault.CUT:
        victim.cut()
    else:
        raise ValueError(f"no participant knows the fault {order.fault}")


def _heal(victim: Participant, after_s: float) -> None:
    """Until it is done: a restart needs a server, which may be away for a moment."""
    eventlet.sleep(after_s)
    while victim.state in ("cut", "slow", "crashed"):
        try:
            victim.heal()
        except (Unreachable, InDoubt) as error:
            log.info("not healed yet: %s", error)
            eventlet.sleep(zk.jittered(_BREATH_S))


def _torment_servers(servers: Servers, choose: random.Random, recorder: Recorder, turns: Turns) -> None:
    try:
        count = len(servers.status())
    except ServersError as error:
        log.warning("no harm to servers: %s", error)
        return
    # With a single server every harm is an outage of everything.
    powers = Powers(_TO_SERVERS, count, min(1, count - 1), _SERVER_REST_S, _SERVER_HURT_S)
    for order in orders(powers, choose, ORDERS_A_PLAN):
        eventlet.sleep(order.after_s)
        turns.wait(Who.SERVERS)
        (server,) = order.victims
        if order.fault is Fault.PARTITION and (readers := turns.now().readers):
            # Where its clients write they learn nothing from it: they wait.
            server = home(choose.choice(readers), range(1, count + 1))
        try:
            recorder.fault(f"{order.fault} server", server)
            getattr(servers, order.fault)(server)
            eventlet.sleep(order.for_s)
            servers.mend()  # and all serve: to harm the next before that would be an outage of everything
            recorder.fault("heal server", server)
        except ServersError as error:
            log.warning("server %s: %s", server, error)
            eventlet.sleep(zk.jittered(1.0))
