"""This module judges a game from what the player sees. It imports nothing from ``lab`` or ``app``.

It builds its own history from the moves and the printed lines, and decides the models by brute force.
"""

import math
import re
from dataclasses import dataclass
from itertools import count

from tests.app.checker.model_oracles import is_causally_convergent, is_linearizable

ENDINGS = {
    r"(\w) has written .*": "ok",
    r"(\w) reports that \w+ is stored": "ok",
    r"(\w) has read nothing.*": "ok",
    r"(\w) has read (?:\w+=)?(?P<value>\w+).*": "ok",
    r"(\w) reports that it has no .*": "ok",
    r"(\w) reports that its operation is refused .*": "refused",
}


@dataclass(eq=False)
class Operation:
    process: str
    op: str
    key: str
    value: str | None
    began: int
    ended: float = math.inf
    outcome: str = "unknown"
    version: tuple | None = None

    def precedes(self, other):
        return self.ended < other.began


class Referee:
    """Follows one game. ``is_broken`` says that something has happened which no later move can repair."""

    FIRST_KEY = "x"

    def __init__(self, first_line, state):
        self.is_naive = "naive" in first_line
        keys = re.search(r"keys=(\w+)", first_line)
        self.first_key = keys[1] if keys else self.FIRST_KEY
        self.state = state
        self.last_held = dict(state)  # a replica of `eventual` shows no copy while it is down
        self.is_broken = False
        self.operations = []
        self.clock = count()
        if initial := re.search(r"initial=(\w+)", first_line):
            self.operations.append(Operation("init", "write", self.first_key, initial[1], -2, -1, "ok"))
        self.is_safe()

    def see(self, move, lines, state, versions):
        """Follow a move. ``versions`` has the order of the writes, by key and value."""
        self.state = state
        self.last_held |= {name: text for name, text in state.items() if text != "[down]"}
        if found := re.match(r"([A-Z]) (reads|writes|sets) ?(.*)", re.sub(r" (via|at) .*", "", move)):
            op = "read" if found[2] == "reads" else "write"
            self.operations.append(Operation(found[1], op, *self.subject(op, found[3]), next(self.clock)))
        for line in lines:
            self.note_ending(line)
        for operation in self.operations:
            operation.version = versions.get((operation.key, operation.value))
        self.is_broken = self.is_broken or not self.is_safe()

    def subject(self, op, words):
        """Return the key and the value that a move names."""
        if op == "read":
            return words or self.first_key, None
        key, _, value = words.rpartition("=")
        return key or self.first_key, value

    def note_ending(self, line):
        for pattern, outcome in ENDINGS.items():
            if found := re.fullmatch(pattern, line):
                operation = [one for one in self.operations if one.process == found[1]][-1]
                operation.outcome = outcome
                operation.ended = next(self.clock)
                operation.value = found.groupdict().get("value", operation.value)
                return

    def select(self, op, outcome):
        return [one for one in self.operations if (one.op, one.outcome) == (op, outcome)]

    def values(self, name):
        text = re.sub(r"\[.*?\]|\(.*", "", self.last_held[name])  # without timestamps and vectors
        return dict(re.findall(r"(?:(\w+)=)?(\w+)", text))

    def agree(self, names):
        copies = [self.values(name) for name in names]
        return all(copy == copies[0] for copy in copies)

    def is_safe(self):
        """Return whether everything holds that must hold at all times."""
        raise NotImplementedError

    def is_complete(self):
        """Return whether everything holds that must hold in the end."""
        return True


class Quorum(Referee):
    def is_safe(self):
        return is_linearizable(self.operations)


class Causal(Referee):
    def is_safe(self):
        return is_causally_convergent(self.operations)  # which implies the four session guarantees

    def is_complete(self):
        return self.agree("123")


class Eventual(Referee):
    FIRST_KEY = "colour"

    def __init__(self, first_line, state):
        self.configurations = []
        super().__init__(first_line, state)

    def is_safe(self):
        self.configurations.append(self.values("zk"))
        for write in self.select("write", "ok"):
            past = [configuration.get(write.key) for configuration in self.configurations]
            if write.value not in past or past[-1] in (None, *past[: past.index(write.value)]):
                return False
        refused = self.select("write", "refused")
        return not any(one.get(write.key) == write.value for write in refused for one in self.configurations)

    def is_complete(self):
        return self.agree(["zk", "1", "2"])


class Pair(Referee):
    def subject(self, op, words):
        return words, words if op == "write" else None

    def holders(self, write):
        return [text for text in self.state.values() if write.value in text.split()]

    def results_after(self, write):
        reads = self.select("read", "ok")
        return [read.value for read in reads if read.key == write.key and write.precedes(read)]

    def is_safe(self):
        copies = 1 if self.is_naive else 2  # the naive primary has no disk
        for write in self.select("write", "ok"):
            if len(self.holders(write)) < copies or None in self.results_after(write):
                return False
        return not any(
            any(self.results_after(write)) or (self.is_naive and self.holders(write))
            for write in self.select("write", "refused")
        )

    def is_complete(self):
        refused = self.select("write", "refused")
        holders = [text for write in refused for text in self.holders(write)]
        return not any(word in text for text in holders for word in ("[backup", "[down", "isolated"))


REFEREES = {"quorum": Quorum, "causal": Causal, "eventual": Eventual, "pair": Pair}
