"""This module notices a function that has returned before its code ran, as one with ``yield`` does.

Only the result of a call shows that for a lambda, a partial or a mock. The module also recognizes a function
that lacks its ``return``.
"""

import dis
import inspect
from collections.abc import Callable
from functools import partial
from itertools import pairwise
from types import AsyncGeneratorType, FunctionType, GeneratorType, MethodType
from typing import Any

import pytest


def call_plainly(function: Callable[..., Any], *arguments: Any, may_yield: bool = False) -> Any:
    """Call ``function`` with the ``arguments``. Return its result, but fail the test if its code has not run.

    Args:
        function: What the test has handed over.
        *arguments: Its arguments.
        may_yield: Whether to accept a generator, because the test receives it and may read it.
    """
    result = function(*arguments)
    if inspect.iscoroutine(result):
        result.close()
        pytest.fail(f"{result.__name__} is an `async def`, so its code has not run: define it without async")
    if not may_yield and is_unread(result):
        pytest.fail(f"{never_ran(result)}: define it without yield, or write `lambda: list(f(x))`")
    if type(result) in (FunctionType, MethodType, partial) and _is_lambda_without_call(function):
        name = getattr(result, "__name__", "f")
        pytest.fail(
            f"the lambda only returns a function, whose code has not run: write `lambda: {name}(...)`"
        )
    return result


def _is_lambda_without_call(function: Callable[..., Any]) -> bool:
    if type(function) is not FunctionType or function.__name__ != "<lambda>":
        return False
    return not any(step.opname.startswith("CALL") for step in dis.get_instructions(function))


def returns_nothing(function: Any) -> bool:
    """Return whether ``function`` is a ``def`` that can return only None."""
    while type(function) in (partial, MethodType):
        function = function.func if type(function) is partial else function.__func__
    if type(function) is not FunctionType or function.__name__ == "<lambda>":
        return False
    *_, load_none, _ = dis.get_instructions(lambda: None)  # the instruction depends on Python's version
    for before, step in pairwise(dis.get_instructions(function)):
        is_none = before.opname == load_none.opname and before.argval is None
        if step.opname == "RETURN_VALUE" and (step.is_jump_target or not is_none):
            return False
    return True


def is_unread(result: object) -> bool:
    """Return whether ``result`` is a generator whose code has not begun."""
    if type(result) is GeneratorType:  # isinstance would believe a mock
        return inspect.getgeneratorstate(result) == inspect.GEN_CREATED
    if type(result) is AsyncGeneratorType:
        return inspect.getasyncgenstate(result) == inspect.AGEN_CREATED
    return False


def never_ran(generator: Any) -> str:
    """Return the first half of the message about an unread generator."""
    name = generator.__name__.replace("<genexpr>", "a generator expression")
    return f"the code of {name} has not run, because nothing has read the generator"
