"""This module finds the constants of a course module, of which each process has its own."""

import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from types import FunctionType, ModuleType
from typing import Any

from homework.grading.module_error import is_of_module
from homework.grading.remote import copies

Place = tuple[str, str]  # a module, and the path from its global names to an object


def markers() -> dict[Place, object]:
    """Return the constants that have nothing but an identity, such as ``FULL = object()``."""
    return {place: value for place, value in _constants() if is_marker(value)}


def is_marker(value: object) -> bool:
    """Return whether an object has neither content nor methods, so that code can only compare it."""
    kind: type = type(value)
    if own := copies.own_classes(kind):
        return not (copies.parts_of(value) or any(_public(vars(base)) for base in own))
    return kind.__module__ == "builtins" and kind.__name__ in ("object", "sentinel")


@contextmanager
def restoring_constants() -> Iterator[None]:
    """Afterwards, undo what a wrong solution has changed in the constants."""
    contents = [(value, copies.parts_of(value)) for _, value in _constants() if _has_content(type(value))]
    try:
        yield
    finally:
        for value, before in contents:
            if copies.differ(copies.parts_of(value), before):
                copies.fill(value, before)


def _constants() -> Iterator[tuple[Place, Any]]:
    """Yield each object that the global names of a course module's imported files lead to."""
    for name, module in sys.modules.copy().items():
        if type(module) is ModuleType and is_of_module(vars(module).get("__file__") or ""):
            pending, seen = _public(vars(module)), set()
            for path, value in pending:  # the list grows
                if type(value) not in copies.SCALARS and id(value) not in seen:
                    seen.add(id(value))
                    yield (name, path), value
                    pending += [(f"{path}.{key}", part) for key, part in _members(value, name)]


def _members(value: Any, module: str) -> list[tuple[Any, Any]]:
    kind: Any = type(value)
    if issubclass(kind, type) and value.__module__ == module:
        return _public(vars(value))
    if kind is FunctionType and value.__module__ == module:
        return [("defaults", value.__defaults__), ("keywords", value.__kwdefaults__)]
    return [*enumerate(copies.parts_of(value))] if copies.is_value(kind) or _has_content(kind) else []


def _has_content(kind: type) -> bool:
    file = getattr(sys.modules.get(kind.__module__), "__file__", None) or ""
    return copies.is_fillable(kind) or (is_of_module(file) and not issubclass(kind, type))


def _public(names: Mapping[str, Any]) -> list[tuple[str, Any]]:
    return [(name, value) for name, value in names.items() if not name.startswith("__")]
