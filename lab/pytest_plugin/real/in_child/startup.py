"""This module prepares the interpreter of a real process."""

import faulthandler
import os
import signal
import sys
from collections.abc import Callable
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from typing import Any

from . import channel, children, clients, exceptions


class _ImportHook:
    """Changes a module each time it has been loaded. eventlet loads some modules several times."""

    def __init__(self, patches: dict[str, Callable[[Any], None]]) -> None:
        self._patches = patches
        self._searching: set[str] = set()

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        if name not in self._patches or name in self._searching:  # another hook may ask all finders too
            return None
        self._searching.add(name)
        try:
            finders = [finder for finder in sys.meta_path if hasattr(finder, "find_spec")]
            spec = next(filter(None, (finder.find_spec(name, path, target) for finder in finders)), None)
        finally:
            self._searching.remove(name)
        if spec is not None and spec.loader is not None:
            self._patch_after_loading(spec.loader, name)
        return spec

    def _patch_after_loading(self, loader: Any, name: str) -> None:
        load = loader.exec_module

        def load_and_patch(module: Any) -> None:
            load(module)
            if module.__name__ == name:  # a zip file has one loader for many modules
                self._patches[name](module)

        loader.exec_module = load_and_patch


def begin() -> None:
    """Join the test, and then run the ``sitecustomize`` that ours hides, if there is one."""
    sys.path[:] = [folder for folder in sys.path if folder != channel.FOLDER]
    children.follow_groups()
    channel.ask("begin")
    stacks = os.open(channel.settings()["stacks"], os.O_WRONLY | os.O_APPEND)
    faulthandler.register(signal.SIGURG, stacks)  # a process without a handler ignores this signal
    sys.addaudithook(exceptions.audit)
    patches = children.PATCHES | clients.PATCHES | exceptions.PATCHES
    for name in patches.keys() & sys.modules.keys():
        patches[name](sys.modules[name])
    sys.meta_path.insert(0, _ImportHook(patches))

    ours = sys.modules.pop("sitecustomize")
    try:
        if find_spec("sitecustomize"):
            import_module("sitecustomize")
    finally:
        sys.modules.setdefault("sitecustomize", ours)
