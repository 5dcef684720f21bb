"""This module tells the user's code from ours. The user may have modules named ``app`` and ``lab`` too."""

import sys
from collections.abc import Callable
from importlib.machinery import PathFinder
from pathlib import Path
from types import FrameType

from app.project.folders import TOP

_PACKAGES = ("app", "lab")
_TOOLS = (
    *("eventlet", "kazoo", "contextlib", "threading", "__patched_module_", "__main__"),
    *("lab.pytest_plugin", "lab.simulated", "app.harness", "app.zookeeper"),
)
_INSTALLED = {"site-packages", "dist-packages"}


def hide_project() -> Callable[[], None]:
    """Free the name of each of our packages that ``sys.path`` does not lead to. Loaded code keeps working.

    Returns:
        A function that gives the names back to our packages. Call it before importing more of them.
    """
    foreign = [name for name in _PACKAGES if not _leads_to_ours(name)]
    hidden = {name: sys.modules.pop(name) for name in list(sys.modules) if name.partition(".")[0] in foreign}

    def restore() -> None:
        for name in [name for name in sys.modules if name.partition(".")[0] in foreign]:
            del sys.modules[name]
        sys.modules.update(hidden)

    return restore


def _leads_to_ours(package: str) -> bool:
    found = PathFinder.find_spec(package)
    return bool(found and found.origin and Path(found.origin).resolve().parent == TOP / package)


def hide_tool_frames() -> None:
    """Let pytest leave eventlet, kazoo and the test tools out of tracebacks, except with --full-trace."""
    for name, module in list(sys.modules.items()):
        if name.startswith(_TOOLS):
            vars(module)["__tracebackhide__"] = True


def is_installed(path: str) -> bool:
    """Return whether the file or folder ``path`` belongs to an installed package."""
    return not _INSTALLED.isdisjoint(Path(path).parts)


def is_users(frame: FrameType) -> bool:
    """Return whether ``frame`` runs the user's code. Call :func:`hide_tool_frames` first."""
    package = str(frame.f_globals.get("__name__")).partition(".")[0]
    is_library = package in sys.stdlib_module_names or is_installed(frame.f_code.co_filename)
    return not is_library and "__tracebackhide__" not in frame.f_globals
