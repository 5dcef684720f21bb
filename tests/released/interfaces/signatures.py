"""This module describes a member, and decides whether a new signature accepts the calls of an old one.

A signature is recorded as words. ``name`` may be passed by position or by keyword, ``/name`` only by
position, and ``:name`` only by keyword. ``*name`` and ``**name`` are as in Python. ``name=`` has a default.
"""

import contextlib
import inspect
import re
from typing import NamedTuple

from tests.released.interfaces.members import is_project_class, member

_PREFIXES = {"POSITIONAL_ONLY": "/", "VAR_POSITIONAL": "*", "KEYWORD_ONLY": ":", "VAR_KEYWORD": "**"}
_VARIADIC = ("*", "**")


class _Parameter(NamedTuple):
    prefix: str
    name: str
    default: str


def describe(owner, name):
    """Return what a member is. Add its signature, and what subclasses and ``except`` clauses rely on."""
    value = member(owner, name)
    if not callable(value) or not (inspect.isclass(value) or inspect.isroutine(value)):
        return {"is": "value"}
    description = {"is": "class" if inspect.isclass(value) else "function"}
    with contextlib.suppress(ValueError, TypeError):  # some built-in classes have no signature
        parameters = list(inspect.signature(value).parameters.values())
        is_method = inspect.isclass(owner) and inspect.isfunction(inspect.getattr_static(owner, name, None))
        if is_method and parameters and parameters[0].kind != inspect.Parameter.VAR_POSITIONAL:
            del parameters[0]
        description["takes"] = " ".join(map(_word_for, parameters))
    if inspect.isclass(value):
        description["abstract"] = sorted(getattr(value, "__abstractmethods__", ()))
        if issubclass(value, BaseException):
            bases = value.__mro__[1:-1]
            description["caught as"] = [base.__name__ for base in bases if not is_project_class(base)]
    return description


def _word_for(parameter):
    default = "" if parameter.default is parameter.empty else "="
    return f"{_PREFIXES.get(parameter.kind.name, '')}{parameter.name}{default}"


def _parse(signature):
    return [_Parameter(*re.fullmatch(r"(\*\*|[*/:]?)(\w+)(=?)", word).groups()) for word in signature.split()]


def accepts_all_calls(old_signature, new_signature):
    """Return whether the new signature accepts each call of the old one, with the same meaning."""
    new = _parse(new_signature)
    always_passed = set()
    for position, old in enumerate(_parse(old_signature)):
        is_accepted, receiver = _receiver_of(old, position, new)
        if not is_accepted:
            return False
        if receiver and not old.default:
            always_passed.add(receiver)
    return all(each.default or each.prefix in _VARIADIC or each in always_passed for each in new)


def _receiver_of(old, position, new):
    """Return whether the new parameters accept an old one, and the named one that receives it."""
    prefixes = {parameter.prefix for parameter in new}
    positional = [parameter for parameter in new if parameter.prefix in ("", "/")]
    by_keyword = {parameter.name: parameter for parameter in new if parameter.prefix in ("", ":")}
    if old.prefix in _VARIADIC:
        return old.prefix in prefixes, None
    if old.prefix == ":":
        return old.name in by_keyword or "**" in prefixes, by_keyword.get(old.name)
    if position < len(positional):
        receiver = positional[position]
        return old.prefix == "/" or (receiver.prefix, receiver.name) == ("", old.name), receiver
    return "*" in prefixes and (old.prefix == "/" or "**" in prefixes), None
