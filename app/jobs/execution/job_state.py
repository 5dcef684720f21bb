"""This module finds the variables in which a job could keep state, and can set them back.

They are the attributes of the job and of its classes, the global variables that its functions name, their
default arguments, and the contents of all these. A copy of the job would not do: it shares the variables of
its class and module, and a correct job may hold something that cannot be copied, such as a lock.
"""

import sys
from array import array
from collections import ChainMap, UserDict, UserList, deque
from collections.abc import Collection, Iterator
from copy import copy
from dataclasses import dataclass
from functools import cached_property, lru_cache, partial
from io import IOBase
from itertools import chain
from operator import is_
from queue import Queue
from types import CodeType, FunctionType, MethodType, ModuleType, SimpleNamespace
from typing import Any

from app.jobs.job import Job

_MISSING = object()
_BYTES_PER_VALUE = 256  # comparing this much memory takes about as long as comparing two references


class _Place:
    """Something that can change, with the contents that it had when this object was created."""

    def __init__(self, name: str, holder: Any) -> None:
        self._name = name
        self._holder = holder
        self._saved = self._read()

    def _read(self) -> Any:
        raise NotImplementedError

    def restore(self) -> None:
        """Put the saved contents back."""
        raise NotImplementedError

    def changes(self) -> list[str]:
        """Return the names of the variables whose contents differ from the saved ones."""
        raise NotImplementedError

    def contents(self) -> list[tuple[str, object]]:
        """Return the saved values, each with the name of its variable."""
        return []

    def size(self) -> int:
        """Return the number of saved values."""
        return len(self._saved)


class _Container(_Place):
    """A dictionary, a set, a list or a deque."""

    def _read(self) -> list[object]:
        holder = self._holder
        return list(chain.from_iterable(holder.items()) if isinstance(holder, dict) else holder)

    def restore(self) -> None:
        self._holder.clear()
        if isinstance(self._holder, dict):
            for key, value in zip(self._saved[::2], self._saved[1::2], strict=True):
                self._holder[key] = value
        elif isinstance(self._holder, set):
            self._holder.update(self._saved)
        else:
            self._holder.extend(self._saved)

    def changes(self) -> list[str]:
        now = self._read()
        return (
            []
            if len(now) == len(self._saved) and all(map(is_, now, self._saved, strict=False))
            else [self._name]
        )

    def contents(self) -> list[tuple[str, object]]:
        attributes = getattr(self._holder, "__dict__", None)  # a subclass has them
        return [(self._name, value) for value in (*self._saved, attributes)]


class _Memory(_Place):
    """A bytearray, or an array of Python or numpy."""

    def _read(self) -> Any:
        return copy(self._holder)

    def restore(self) -> None:
        self._holder[slice(None) if isinstance(self._holder, bytearray | array) else ...] = self._saved

    def changes(self) -> list[str]:
        as_bytes = getattr(type(self._holder), "tobytes", bytes)
        return [] if as_bytes(self._holder) == as_bytes(self._saved) else [self._name]

    def size(self) -> int:
        memory = memoryview(self._saved) if isinstance(self._saved, bytearray | array) else self._saved
        return int(memory.nbytes) // _BYTES_PER_VALUE


class _Attributes(_Place):
    """The attributes of an object, a class or a module. Its name ends with a dot."""

    def _read(self) -> dict[str, object]:
        found = dict(getattr(self._holder, "__dict__", {}))
        for name in getattr(type(self._holder), "__slots__", ()):
            found[name] = getattr(self._holder, name, _MISSING)
        return {
            name: value
            for name, value in found.items()
            if value is not _MISSING and (name[:2] != "__" or isinstance(value, FunctionType))
        }

    def _changed_names(self) -> list[str]:
        now = self._read()
        names = now | self._saved
        return [name for name in names if now.get(name, _MISSING) is not self._saved.get(name, _MISSING)]

    def restore(self) -> None:
        base: Any = type if isinstance(self._holder, type) else object  # a frozen dataclass would refuse
        for name in self._changed_names():
            if name in self._saved:
                base.__setattr__(self._holder, name, self._saved[name])
            else:
                base.__delattr__(self._holder, name)

    def changes(self) -> list[str]:
        return [self._name + name for name in self._changed_names()]

    def contents(self) -> list[tuple[str, object]]:
        return [(self._name + name, value) for name, value in self._saved.items()]


class _Globals(_Attributes):
    """The global variables that a function names. The module's other variables may belong to a test."""

    def _read(self) -> dict[str, object]:
        variables = self._holder.__globals__
        return {name: variables[name] for name in _names_in(self._holder.__code__) if name in variables}

    def restore(self) -> None:
        for name in self._changed_names():
            self._holder.__globals__.pop(name, None)
        self._holder.__globals__.update(self._saved)

    def contents(self) -> list[tuple[str, object]]:
        defaults = self._holder.__defaults__, self._holder.__kwdefaults__
        return [
            *super().contents(),
            (f"a default argument of {self._holder.__name__}()", defaults),
            (f"an attribute of {self._holder.__name__}()", vars(self._holder)),
        ]


@lru_cache(maxsize=1024)
def _names_in(code: CodeType) -> tuple[str, ...]:
    inner = (_names_in(constant) for constant in code.co_consts if isinstance(constant, CodeType))
    return tuple(chain(code.co_names, *inner))


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The state of a job at one moment.

    Attributes:
        places: The parts that can be compared and set back.
        opaque: The names of the variables that change invisibly when they are used, such as an iterator.
        connections: The names of the variables whose state is kept elsewhere, such as in a database.
    """

    places: list[_Place]
    opaque: list[str]
    connections: list[str]

    def changes(self) -> list[str]:
        """Return the names of the variables that have changed, or may have."""
        return [name for place in self.places for name in place.changes()] + self.opaque

    def size(self) -> int:
        """Return about how many values a comparison looks at."""
        return sum(1 + place.size() for place in self.places)

    def restore(self) -> None:
        """Set the variables back."""
        for place in self.places:
            if place.changes():
                place.restore()


def take_snapshot(job: Job) -> Snapshot:
    """Return the current state of a job. The inner state of a library is left out."""
    modules = {kind.__module__ for kind in type(job).__mro__ if kind not in Job.__mro__}
    snapshot = Snapshot([], [], [])
    seen: dict[int, object] = {}  # it holds the values, so that no id is used again
    pending: deque[tuple[str, object]] = deque([("self", job)])
    while pending:
        name, value = pending.popleft()
        if isinstance(value, str | bytes | int | float) or id(value) in seen:
            continue
        seen[id(value)] = value
        if parts := _parts_of(value):
            pending.extend((name, part) for part in parts)
        elif place := _place_of(name, value, modules):
            snapshot.places.append(place)
            pending.extend(place.contents())
            pending.append((name, value.__bases__ if isinstance(value, type) else type(value)))
        elif _changes_invisibly(value):
            snapshot.opaque.append(name)
        elif hasattr(type(value), "close") and not isinstance(value, IOBase):
            snapshot.connections.append(name)
    return snapshot


def _parts_of(value: object) -> tuple[object, ...]:
    """Return what an immutable value refers to."""
    if isinstance(value, staticmethod | classmethod):
        return (value.__func__,)
    if isinstance(value, property):
        return value.fget, value.fset
    if isinstance(value, cached_property):
        return (value.func,)
    # A function such as random.sample is a method of the library's own generator.
    if isinstance(value, MethodType) and not _changes_invisibly(value.__self__):
        return value.__self__, value.__func__
    if isinstance(value, partial):
        return value.func, value.args, value.keywords
    return value if isinstance(value, tuple) else ()


def _changes_invisibly(value: object) -> bool:
    if isinstance(value, IOBase):  # no result depends on a stream that is only written, such as stderr
        return value not in (sys.stdout, sys.stderr) and not value.closed and value.readable()
    if type(value).__module__ == "unittest.mock":  # a test's MagicMock has the methods of an iterator
        return False
    is_random = hasattr(type(value), "shuffle")  # Python's generator, or one of numpy's
    return isinstance(value, Iterator) or is_random or hasattr(type(value), "hexdigest")


def _place_of(name: str, value: object, modules: Collection[str]) -> _Place | None:
    """Return the place for a value, or None if the value is immutable or belongs to a library."""

    def is_own(module: str) -> bool:
        return module in modules or str(module).startswith("app.jobs.")

    if isinstance(value, dict | set | list | deque):
        return _Container(name, value)
    # A worker must not import numpy.
    if isinstance(value, bytearray | array) or type(value).__name__ == "ndarray":
        return _Memory(name, value)
    if isinstance(value, FunctionType):
        return _Globals("", value) if is_own(value.__module__) else None
    if isinstance(value, type | ModuleType):
        module = value.__module__ if isinstance(value, type) else value.__name__
        return _Attributes(f"{value.__name__}.", value) if is_own(module) else None
    is_wrapper = isinstance(value, SimpleNamespace | Queue | UserDict | UserList | ChainMap)
    return _Attributes(f"{name}.", value) if is_wrapper or is_own(type(value).__module__) else None
