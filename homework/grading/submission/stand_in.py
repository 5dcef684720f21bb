"""This module defines the stand-in for a function or class that may not exist yet."""

from collections.abc import Callable
from typing import Any


class StandIn:
    """Passes each use on to an object, which it looks up at that moment.

    Args:
        name: The object's name.
        look_up: Returns the object.
    """

    __slots__ = ("__name__", "_look_up")

    def __init__(self, name: str, look_up: Callable[[], Any]) -> None:
        self.__name__, self._look_up = name, look_up

    def __call__(self, /, *arguments: Any, **keywords: Any) -> Any:
        return self._look_up()(*arguments, **keywords)

    def __getattr__(self, attribute: str) -> Any:
        if attribute.startswith("__"):  # Python asks for these when it only stores or wraps an object
            raise AttributeError(attribute)
        return getattr(self._look_up(), attribute)

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        if instance is None:
            return self
        target = self._look_up()
        return target.__get__(instance, owner) if hasattr(type(target), "__get__") else target

    def __getitem__(self, key: object) -> Any:
        return self._look_up()[key]

    def __instancecheck__(self, instance: object) -> bool:
        return isinstance(instance, self._look_up())

    def __mro_entries__(self, _bases: object) -> tuple[Any]:
        return (self._look_up(),)
