"""This module adapts a submission to ``register`` to the interface of the reference solution."""

from collections.abc import Callable, Iterable, Iterator
from types import SimpleNamespace
from typing import Any
from urllib.parse import quote, unquote_to_bytes

import eventlet

from app.consistency import quorum as ours
from app.consistency.engine.replicas import ZnodeValue
from app.consistency.engine.versions import UNWRITTEN, Version, Versioned
from app.errors import InDoubt
from app.zookeeper import client as zk
from homework import register as answer
from homework.grading.submission import separate_copy

_RETRY_PAUSE_S = 0.02  # a pause after too few replies, because an immediate retry would fail too
_EMPTY = "%"


class Register(ours.Register):
    """A register that runs the submitted protocol on the project's real replicas."""

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        self.count = self._quorum.n
        self._deadline = zk.Deadline(self._timeout_s)
        self._version = UNWRITTEN.version  # of the write in progress, for the nemesis
        replicas: Any = SimpleNamespace(count=self.count, read=self.texts, write=self.set_texts)
        self._answer = separate_copy(answer).Register(replicas)  # clients share no memory

    def create(self) -> bool:
        """Create the replicas with empty contents."""
        return self._replicas.create(b"", zk.Deadline(self._timeout_s))

    def write(self, value: bytes) -> Version:
        """Write through the submission, and return a version that identifies this write."""
        self._deadline, self._version = zk.Deadline(self._timeout_s), _version(value)
        self._answer.write(quote(value) or _EMPTY)  # the assignment promises no line breaks
        return self._version

    def read(self) -> Versioned:
        """Read through the submission, and return the value with the version that identifies its write."""
        self._deadline, self._version = zk.Deadline(self._timeout_s), UNWRITTEN.version
        found = self._answer.read()
        if found is None:
            return UNWRITTEN
        value = b"" if found == _EMPTY else unquote_to_bytes(found.encode())
        return Versioned(_version(value), value)

    def texts(self, need: int) -> dict[int, tuple[str, int]]:
        """Implement the assignment's ``replicas.read``: return each reply's text and znode version."""
        found = {}
        for index, reply in self._round_trip(self._replicas.read, range(1, self.count + 1), need, ZnodeValue):
            found[index] = (reply.data.decode(), reply.znode_version)
            self._on_answer(index, UNWRITTEN)
        return found

    def set_texts(self, texts: dict[int, tuple[str, int]], need: int) -> set[int]:
        """Implement the assignment's ``replicas.write``: return the replicas that stored their text."""

        def store(index: int, deadline: zk.Deadline) -> Any:
            text, version = texts[index]
            return self._replicas.store(index, text.encode(), version, deadline)

        done = set()
        for index, _ in self._round_trip(store, texts, need, int):
            done.add(index)
            self._on_ack(self._version, index)
        return done

    def _round_trip(
        self, ask: Callable[[int, zk.Deadline], Any], of: Iterable[int], need: int, good: type
    ) -> Iterator[tuple[int, Any]]:
        """Yield the first ``need`` replies of type ``good``. Raises InDoubt if time is already up."""
        deadline = self._deadline
        if deadline.passed:
            raise InDoubt("the operation timed out")
        found = 0
        for index, reply in self._replies(lambda index: ask(index, deadline), list(of), deadline):
            if isinstance(reply, good):
                found += 1
                yield index, reply
            if found >= need:
                return
        eventlet.sleep(_RETRY_PAUSE_S)


def _version(value: bytes) -> Version:
    """Derive a version from a value, because a submission need not have versions.

    No two writes have the same value, so the value identifies the write.
    """
    return Version(0, f"={value.decode()}")  # "=" keeps an empty value distinct from "unwritten"
