"""This module stores the names of a znode's children, so that each version needs only constant memory.

The log keeps every version of a znode. With a whole set in each, n children would need n² entries.
"""

from collections.abc import Iterable, Iterator, Set as AbstractSet
from typing import Any, cast

_MOST_COPIED_NAMES = 32


def with_name(names: frozenset[str], name: str) -> frozenset[str]:
    """Return the ``names`` and a ``name`` that is not among them."""
    return _next_version(names, name, len(names) + 1)


def without_name(names: frozenset[str], name: str) -> frozenset[str]:
    """Return the ``names`` except for a ``name`` that is among them."""
    return _next_version(names, name, len(names) - 1)


def _next_version(names: AbstractSet[str], name: str, size: int) -> frozenset[str]:
    steps = names.steps + 1 if isinstance(names, _Version) else 1
    if size <= _MOST_COPIED_NAMES or steps > size:  # a read of a longer chain would cost more than a copy
        return frozenset(names) | {name} if size > len(names) else frozenset(names) - {name}
    return cast("frozenset[str]", _Version(names, name, size, steps))


class _Version(AbstractSet[str]):
    """Acts as a frozenset that differs in one name from an earlier one, and is ``steps`` from a real one."""

    __slots__ = ("earlier", "name", "size", "steps")

    def __init__(self, earlier: AbstractSet[str], name: str, size: int, steps: int) -> None:
        self.earlier = earlier
        self.name = name
        self.size = size
        self.steps = steps

    def _names(self) -> frozenset[str]:
        differing: set[str] = set()
        version: AbstractSet[str] = self
        while type(version) is _Version:
            differing ^= {version.name}
            version = version.earlier
        return frozenset(version) ^ differing

    @classmethod
    def _from_iterable(cls, names: Iterable[Any]) -> frozenset[Any]:
        return frozenset(names)

    def __len__(self) -> int:
        return self.size

    def __iter__(self) -> Iterator[str]:
        return iter(self._names())

    def __contains__(self, name: object) -> bool:
        return name in self._names()

    def __eq__(self, other: object) -> bool:
        return self._names() == other

    def __hash__(self) -> int:
        return hash(self._names())

    def __repr__(self) -> str:
        return repr(self._names())

    def __reduce__(self) -> tuple[Any, ...]:
        return frozenset, (self._names(),)

    def __getattr__(self, method: str) -> Any:
        return getattr(self._names(), method)
