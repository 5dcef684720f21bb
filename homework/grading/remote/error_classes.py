"""This module copies an exception class that only one process has, because ``except`` needs a real class.

The copy has the constants of the class. Its methods and properties call those of the original.
"""

from collections.abc import Callable, Iterator
from types import FunctionType
from typing import Any

Member = tuple[str, str, Any]  # its name, a key of _FORMS, and its function or value


def members_of(kind: type) -> Iterator[Member]:
    """Yield the members that a copy of this class gets."""
    for name, member in vars(kind).items():
        if not _is_copied(name):
            continue
        if isinstance(member, FunctionType):
            yield name, "method", member
        elif isinstance(member, property):
            yield name, "property", member.fget
        elif member is None or type(member) in (bool, int, float, str):
            yield name, "constant", member


def copy_of(name: str, members: list[Member], bases: tuple[type, ...]) -> type:
    """Return the copy of a class.

    Raises:
        ValueError: The arguments describe something else than :func:`members_of` an exception class.
    """
    if not bases or not all(issubclass(base, BaseException) for base in bases):
        raise ValueError("this is no exception class")
    if not all(_is_copied(member) for member, _, _ in members):
        raise ValueError("this member is not accepted")
    return type(name, bases, {member: _FORMS[form](value) for member, form, value in members})


def _is_copied(name: str) -> bool:
    # Writing a message reads `args`, which must not send another message.
    return name in ("__init__", "__str__", "__repr__") or not (name.startswith("_") or name == "args")


def _method(function: Callable[..., Any]) -> Callable[..., Any]:
    return lambda self, /, *arguments, **keywords: function(self, *arguments, **keywords)


_FORMS: dict[str, Callable[[Any], Any]] = {
    "method": _method,
    "property": lambda function: property(_method(function)),
    "constant": lambda value: value,
}
