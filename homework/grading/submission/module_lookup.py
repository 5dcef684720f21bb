"""This module lets several loads of one submission find their own modules by name.

Each client of a register has its own load, but a process has only one ``sys.modules``. A library such as
``pickle`` looks a class up there, and must get the class of the client that has called the library.
"""

import sys
from collections.abc import Collection
from types import FrameType, ModuleType
from typing import Any

_MODULES = "__modules_of_this_load__"


def look_up_by_caller(names: Collection[str], loader: dict[str, Any]) -> None:
    """Replace the modules of a finished load in ``sys.modules`` by stand-ins that follow their caller.

    Args:
        names: The names of the modules.
        loader: The global names of the loader, which always gets the latest load.
    """
    modules = {name: sys.modules[name] for name in names if type(sys.modules.get(name)) is ModuleType}

    def callers_module(name: str) -> ModuleType:
        frame: FrameType | None = sys._getframe()  # noqa: SLF001 (it is documented)
        while frame is not None and frame.f_globals is not loader:
            if _MODULES in frame.f_globals:
                own: ModuleType = frame.f_globals[_MODULES].get(name, modules[name])
                return own
            frame = frame.f_back
        return modules[name]

    def stand_in(name: str) -> ModuleType:
        class StandIn(ModuleType):
            def __getattribute__(self, attribute: str) -> Any:
                return getattr(callers_module(name), attribute)

            def __setattr__(self, attribute: str, value: object) -> None:
                setattr(callers_module(name), attribute, value)

        return StandIn(name)

    for name, module in modules.items():
        vars(module)[_MODULES] = modules
        sys.modules[name] = stand_in(name)
