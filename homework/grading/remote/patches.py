"""This module makes a test case's patches and seeds of the standard library reach the submission's process.

It covers the standard streams, ``print``, ``input`` and the module random. They pass only from the judge to
the submission, which therefore cannot choose the random inputs of its test cases.
"""

import builtins
import random
import sys
from collections.abc import Callable
from typing import Any

_PLACES = (
    *((vars(sys), name) for name in ("stdin", "stdout", "stderr")),
    *((vars(builtins), name) for name in ("print", "input")),
    *((vars(random), name) for name in random.__all__),
)
_NAMESPACES, _NAMES = zip(*_PLACES, strict=True)

Patches = dict[int, Any]  # by the index in _PLACES

_own: Patches = {}  # in the submission's process: what the patches have replaced


class PatchWatch:
    """Notices in the judge what a test case has patched or seeded.

    Create it before the test cases are imported, because they may import ``seed`` by its name.
    """

    def __init__(self) -> None:
        self._is_seeded = False
        for name in ("seed", "setstate"):  # the state does not show that the same seed was set again
            setattr(random, name, self._noting(getattr(random, name)))
        self._usual = self._passed = _current()

    def _noting(self, function: Callable[..., None]) -> Callable[..., None]:
        def seed(*arguments: Any, **keywords: Any) -> None:
            self._is_seeded = True
            function(*arguments, **keywords)

        return seed

    def pass_on(self, call_function: Callable[..., Any]) -> None:
        """Pass any change since the last call on.

        Args:
            call_function: Calls a module's function in the submission's process.
        """
        if (now := _current()) != self._passed:
            self._passed = now
            patches = {index: value for index, value in enumerate(now) if value is not self._usual[index]}
            call_function(__name__, apply_patches.__name__, patches)
        if self._is_seeded:
            self._is_seeded = False
            call_function("random", "setstate", random.getstate())


def _current() -> list[Any]:
    return list(map(dict.get, _NAMESPACES, _NAMES, strict=False))


def apply_patches(patches: Patches) -> None:
    """Apply these patches to the submission's process, and undo all others."""
    for index in {*_own, *patches}:
        namespace, name = _PLACES[index]
        _own.setdefault(index, namespace[name])
        namespace[name] = patches[index] if index in patches else _own.pop(index)
