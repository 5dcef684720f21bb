"""This module defines proxies, which stand in for an object of the other process, and their requests."""

import copy
from collections.abc import Callable
from dataclasses import fields, is_dataclass
from functools import lru_cache, wraps
from types import CodeType, FrameType, FunctionType, TracebackType
from typing import Any

Request = Callable[..., Any]  # takes the name of an operation, its target and its arguments

_ARITHMETIC = "add sub mul matmul truediv floordiv mod divmod pow lshift rshift and or xor"
_OTHERS = (
    "call repr str format bytes hash bool eq ne lt le gt ge len iter next reversed contains getitem setitem "
    "delitem enter exit int float index round neg pos abs invert instancecheck subclasscheck fspath "
    "await aiter anext aenter aexit"
)
_SPECIAL = (
    *(f"__{name}__" for name in _OTHERS.split()),
    *(f"__{side}{name}__" for name in _ARITHMETIC.split() for side in ("", "r", "i")),
)
_FUNCTIONS: dict[str, Callable[..., Any]] = {
    "getattr": getattr,
    "setattr": setattr,
    "delattr": delattr,
    "dir": dir,
    "copy": copy.copy,
    "deepcopy": copy.deepcopy,
}
_HARMLESS = ("__name__", "__qualname__", "__doc__", "_asdict", "_fields", "_replace")


@lru_cache(maxsize=256)
def special_methods(kind: type) -> int:
    """Return a bit for each special method that a class does not inherit from ``object``."""
    defined = {name for base in kind.__mro__[:-1] for name, value in vars(base).items() if value is not None}
    return sum(1 << index for index, name in enumerate(_SPECIAL) if name in defined)


def perform(operation: str, target: Any, arguments: list[Any], keywords: dict[str, Any]) -> Any:
    """Perform a proxy's request on the real object."""
    if operation in _FUNCTIONS:
        return _FUNCTIONS[operation](target, *arguments)
    if operation == "__call__":
        return target(*arguments, **keywords)
    if operation not in _SPECIAL:
        raise TypeError("there is no such operation")
    method = next(vars(base)[operation] for base in type(target).__mro__ if operation in vars(base))
    return (method.__get__(target, type(target)) if hasattr(method, "__get__") else method)(*arguments)


def perform_if_public(operation: str, target: Any, arguments: list[Any], keywords: dict[str, Any]) -> Any:
    """Like :func:`perform`, but refuse the attributes that lead from an object to the rest of the process."""
    if not operation.endswith("attr"):
        return perform(operation, target, arguments, keywords)
    name = arguments[0]
    if type(name) is str and (operation, name) == ("getattr", "__dict__"):
        return {key: value for key, value in vars(target).items() if not key.startswith("_")}
    if type(name) is str and (not name.startswith("_") or (operation == "getattr" and name in _HARMLESS)):
        result = perform(operation, target, arguments, keywords)
        if type(result) not in (FrameType, CodeType, TracebackType):
            return result
    raise AttributeError(f"{type(target).__name__!r} object has no attribute {name!r}")


def forward_methods(request: Request, is_theirs: Callable[[object], bool], kind: type) -> None:
    """Let a copied object's public methods run on the original, where the test cases' patches apply.

    Args:
        request: Sends a request to the other process.
        is_theirs: Returns whether an object is a copy whose original can be asked.
        kind: The class to change.
    """

    def forwarded(name: str, function: Callable[..., Any], is_property: bool) -> Callable[..., Any]:
        @wraps(function)
        def method(self: object, /, *arguments: Any, **keywords: Any) -> Any:
            if not is_theirs(self):
                return function(self, *arguments, **keywords)
            found = request("getattr", self, name)
            return found if is_property else found(*arguments, **keywords)

        return method

    for name, member in [item for item in vars(kind).items() if not item[0].startswith("_")]:
        if isinstance(member, FunctionType):
            setattr(kind, name, forwarded(name, member, False))
        elif isinstance(member, property) and member.fget:
            setattr(kind, name, member.getter(forwarded(name, member.fget, True)))


class Proxy:
    """The base class of the classes that :func:`proxy_class` creates."""

    __slots__ = ("__weakref__",)


def proxy_class(request: Request, name: str, methods: int, base: type, *, is_trusted: bool) -> type:
    """Create the class of the proxies for one class of the other process.

    Args:
        request: Sends a request to the other process.
        name: The name of the real class.
        methods: Its :func:`special_methods`.
        base: Its nearest base class that this process has too. ``isinstance`` accepts a proxy for it.
        is_trusted: If false, an object that claims to equal everything equals nothing.
    """

    def forwarded(operation: str) -> Callable[..., Any]:
        return lambda self, /, *arguments, **keywords: request(operation, self, *arguments, **keywords)

    def equals(self: Proxy, other: object) -> Any:
        answer = request("__eq__", self, other)
        if answer is True and Proxy not in type(other).__mro__:
            return request("__eq__", self, _different(other)) is not True
        return answer

    def differs(self: Proxy, other: object) -> Any:
        answer = equals(self, other)
        return not answer if type(answer) is bool else request("__ne__", self, other)

    members: dict[str, Any] = {
        special: forwarded(special) for index, special in enumerate(_SPECIAL) if methods >> index & 1
    }
    if "__eq__" in members and not is_trusted:
        members |= {"__eq__": equals, "__ne__": differs}
    members |= {f"__{operation}__": forwarded(operation) for operation in _FUNCTIONS}
    members |= {"__deepcopy__": lambda self, _: request("deepcopy", self), "__slots__": ()}
    members["__doc__"] = property(lambda self: request("getattr", self, "__doc__"))
    if base is not object:
        members["__class__"] = property(lambda _: base)
    return type(name, (Proxy,), members)


def _different(value: Any) -> object:
    """Return an object that does not equal ``value``, and if possible has the same class."""
    if type(value) in (str, bytes, tuple, list):
        return value + ("?" if type(value) is str else type(value)([0]))
    if type(value) in (bool, int, float):
        return -2 * value - 1
    if type(value) is dict:
        return value | {object(): None}
    if is_dataclass(value) and not isinstance(value, type) and fields(value):
        changed = copy.copy(value)
        for field in fields(value):
            object.__setattr__(changed, field.name, _different(getattr(value, field.name)))
        return changed
    return object()
