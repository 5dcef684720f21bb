"""These helpers find the members of modules and classes, including the attributes of instances."""

import contextlib
import dis
import importlib
import inspect
import io
import sys
import typing
from functools import cache
from itertools import pairwise

from tests.released.interfaces.probing import describe_error, is_project_file

# `member` returns this for an attribute that only the instances of a class have.
INSTANCE_ATTRIBUTE = object()


def load(module):
    """Import a module quietly, or raise LookupError."""
    errors = io.StringIO()
    try:
        with contextlib.redirect_stderr(errors), contextlib.redirect_stdout(io.StringIO()):
            return importlib.import_module(module)
    except (Exception, SystemExit) as error:
        raise LookupError(describe_error(error, errors.getvalue())) from error


def is_project_class(value):
    """Return whether a value is a class that the project defines."""
    module = sys.modules.get(getattr(value, "__module__", None))
    return inspect.isclass(value) and is_project_file(getattr(module, "__file__", None) or "")


def _type_hints(value):
    try:
        return typing.get_type_hints(value)
    except (NameError, TypeError, AttributeError):  # some types are imported only for mypy
        return getattr(value, "__annotations__", {})


@cache
def instance_attributes(cls):
    """Return the attributes that a class annotates or assigns to ``self``, each with its possible types."""
    attributes = {name: [hint] for name, hint in _type_hints(cls).items()}
    values = [value for base in cls.__mro__ if is_project_class(base) for value in vars(base).values()]
    for method in filter(inspect.isfunction, values):
        for name, types in _assignments_to_self(method):
            attributes.setdefault(name, []).extend(types)
    return attributes


def _assignments_to_self(method):
    """Yield each attribute, with the type of the parameter of that name and the globals on the same line."""
    instructions = list(dis.get_instructions(method))
    for previous, instruction in pairwise(instructions):
        # Since Python 3.13, one instruction can load two variables.
        loaded = previous.argval if isinstance(previous.argval, tuple) else (previous.argval,)
        if instruction.opname == "STORE_ATTR" and loaded[-1:] == ("self",):
            line = [other for other in instructions if other.positions.lineno == instruction.positions.lineno]
            used = [method.__globals__.get(other.argval) for other in line if other.opname == "LOAD_GLOBAL"]
            yield instruction.argval, [_type_hints(method).get(instruction.argval), *used]


def member(owner, name):
    """Return a member of a module, class or object, or raise AttributeError."""
    if inspect.isclass(owner) and not hasattr(owner, name) and name in instance_attributes(owner):
        return INSTANCE_ATTRIBUTE
    with contextlib.redirect_stderr(io.StringIO()):
        return getattr(owner, name)


def class_behind(owner, name):
    """Return the project's class that a member is, holds or returns, or None."""
    value = member(owner, name)
    function = getattr(value, "fget", None) or getattr(value, "func", None) or value
    candidates = [value, _type_hints(function).get("return") if inspect.isroutine(function) else None]
    candidates += instance_attributes(owner).get(name, []) if inspect.isclass(owner) else [type(value)]
    for hint in candidates:  # the arguments of generic types are appended
        cls = typing.get_origin(hint) or hint
        if is_project_class(cls):
            return cls
        candidates += typing.get_args(hint)
    return None
