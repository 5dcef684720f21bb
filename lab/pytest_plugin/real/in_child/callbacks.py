"""This module reports the mistakes in a watch or a listener that kazoo would hide, in any kind of process."""
# ruff: noqa: SLF001 (kazoo has no public hooks)

import inspect
import re
from collections.abc import Callable
from contextlib import suppress
from functools import partial, wraps
from types import AsyncGeneratorType, CoroutineType, FunctionType, GeneratorType, MethodType
from typing import Any, NoReturn

_Function = Callable[..., Any]
_Report = Callable[[Exception], None]
_DEFERS = inspect.CO_COROUTINE | inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR
_TOO_MANY_ARGUMENTS = re.compile(
    r"takes .* argument|too many .*arguments|expected .* argument|multiple values"
)


def check_callbacks(module: Any, report: _Report) -> None:
    """Make the ``module`` kazoo.client and its recipes pass such mistakes to ``report``."""
    for name in ("get_async", "exists_async", "get_children_async"):
        _check_registration(module.KazooClient, name, "watch", 1, report)
    _check_registration(module.KazooClient, "add_listener", "listener", 0, report)
    _check_calls(module.DataWatch, "_log_func_exception", report)
    _check_calls(module.ChildrenWatch, "_get_children", report)


def _never_runs(name: str, report: _Report) -> NoReturn:
    try:
        raise RuntimeError(f"kazoo's call of {name} does not run its code: define it without async and yield")
    except RuntimeError as error:
        report(error)
        raise


def _check_registration(owner: type, name: str, parameter: str, position: int, report: _Report) -> None:
    register = getattr(owner, name)

    @wraps(register)
    def check_and_register(client: Any, *arguments: Any, **keywords: Any) -> Any:
        function: Any = arguments[position] if len(arguments) > position else keywords.get(parameter)
        while type(function) in (partial, MethodType):  # isinstance would believe a mock
            function = function.func if type(function) is partial else function.__func__
        if type(function) is FunctionType and function.__code__.co_flags & _DEFERS:
            _never_runs(function.__name__, report)
        return register(client, *arguments, **keywords)

    setattr(owner, name, check_and_register)


def _check_calls(recipe: type, name: str, report: _Report) -> None:
    notify = getattr(recipe, name)

    @wraps(notify)
    def check_and_notify(watch: Any, *arguments: Any, **keywords: Any) -> Any:
        if watch._func is not None and getattr(watch._func, "func", None) is not _call:
            watch._func = partial(_call, watch._func, report)
        return notify(watch, *arguments, **keywords)

    setattr(recipe, name, check_and_notify)


def _call(function: _Function, report: _Report, *arguments: Any) -> Any:
    try:
        result = function(*arguments)
    except TypeError as error:
        # After any TypeError, DataWatch calls the function again without its third argument, the event.
        if len(arguments) == 3 and (_takes_event(function) or not _TOO_MANY_ARGUMENTS.search(str(error))):
            report(error)
        raise
    if type(result) in (CoroutineType, GeneratorType, AsyncGeneratorType):
        getattr(result, "close", tuple)()  # or Python would add a warning about the coroutine
        _never_runs(result.__name__, report)
    return result


def _takes_event(function: _Function) -> bool:
    """Return whether the function names a third parameter. A decorator's ``*args`` tells nothing."""
    with suppress(TypeError, ValueError):
        signature = inspect.signature(function, follow_wrapped=False)
        return len(signature.bind(1, 2, 3).arguments) == 3 and not any(
            parameter.kind is parameter.VAR_POSITIONAL for parameter in signature.parameters.values()
        )
    return False
