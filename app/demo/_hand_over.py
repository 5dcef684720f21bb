"""This module connects each of the three standalone scripts to its tour in app/demo/_tours.

A script runs its tour when it gets any option. As a module, it also offers the names of its tour, such as
``main``, ``DEMO`` and ``quorum_write``, for reading and for assigning. The tour is imported only then.
"""

import sys
import warnings
from dataclasses import replace
from importlib import import_module
from importlib.util import module_from_spec
from opcode import opname
from types import ModuleType
from typing import Any, NoReturn

from app._old_names import _IMPORT_STAR, _extend_module

_SIZES = ("N", "W", "R")
# The variables of the tours that a program may assign, besides the sizes and the functions.
_VARIABLES = ("DEMO", "MALICIOUS_CODE", "REPLICAS", "global_app_config")
# The names that earlier releases had in each script, with the current names in its tour.
_OLD_NAMES = {
    "easy": {
        "SMUGGLED": "MALICIOUS_CODE",
        "a_cut_replica": "partitioned_replica_is_stale",
        "an_update": "replicas_lag_behind_an_update",
        "code_stays_text": "invalid_configurations_are_rejected",
        "how_it_ends": "report_final_value",
        "two_blind_publishers": "naive_publishers_lose_an_update",
        "two_publishers": "conditional_set_keeps_both_updates",
        "under_load": "publishers_run_under_faults",
    },
    "medium": {
        "backup_dies": "recorded_abort_is_final",
        "notes_backup_dies": "naive_backup_stores_a_refused_write",
        "primary_cut_off": "backup_takes_over",
        "the_same_request_again": "repeated_request_is_stored_once",
        "the_sequence": "successful_write_step_by_step",
    },
    "hard": {
        "a_read_repairs": "read_writes_back",
        "half_stored": "partial_write_is_in_doubt",
        "hosts_die_during_a_write": "write_survives_two_crashes",
        "notes_stale_read": "naive_read_is_stale",
        "same_faults": "full_read_is_fresh",
        "too_few": "write_without_a_quorum_is_refused",
        "two_writers": "concurrent_writes_get_one_order",
    },
}


def run_tour(demo: str, script: dict[str, Any]) -> NoReturn:
    """Run a tour with the options of this process, and exit with its status.

    Args:
        demo: "easy", "medium" or "hard".
        script: The script's globals. The quorum tour takes N, W and R from them.
    """
    from app.demo._script_notice import STARTING_SCRIPT
    from app.demo.demo_run import exit_process  # a script that is only imported does not need the harness

    STARTING_SCRIPT.set(sys.argv[0])
    tour = import_module(f"app.demo._tours.{demo}")
    _take_sizes(tour, script)
    exit_process(tour.main())


def tour_attribute(demo: str, script: dict[str, Any], name: str) -> Any:
    """Return what a name means in a tour. Call this from the script's module-level ``__getattr__``.

    Args:
        demo: "easy", "medium" or "hard".
        script: The script's globals.
        name: A name that the script does not define.

    Raises:
        AttributeError: The tour has no such public name either.
    """
    if name == "__all__" or not name.startswith("_"):
        if "_tour_link" not in script:
            script["_tour_link"] = _Link(demo, script)
        link: _Link = script["_tour_link"]
        if name == "__all__":
            return [each for each in {*script, *link.names} if not each.startswith("_")]
        if name in link.names:
            return getattr(link.tour, link.current_name(name, depth=3))
    raise AttributeError(f"module {script['__name__']!r} has no attribute {name!r}")


class _Link:
    """Passes assignments to a script's module on to its tour, whose functions read their own globals."""

    def __init__(self, demo: str, script: dict[str, Any]) -> None:
        self._script = script
        self._old_names = _OLD_NAMES[demo]
        self.tour = _load_tour(demo, script["__name__"])
        self.names = {*self._old_names, *(name for name in vars(self.tour) if not name.startswith("_"))}

        _take_sizes(self.tour, script)
        self._originals = dict(vars(self.tour))
        self._shared = {name for name in self.names if name not in script or self._is_defined_by_tour(name)}
        for name in self._shared & script.keys():  # assigned before the tour was loaded
            setattr(self.tour, self._old_names.get(name, name), script[name])
        # Bound methods do not receive the module as an argument.
        _extend_module(
            script, {"__setattr__": self._assign, "__delattr__": self._delete, "__dir__": self._dir}
        )

    def current_name(self, name: str, depth: int) -> str:
        """Translate an old name, with a warning for the line that is ``depth`` calls above this one."""
        current = self._old_names.get(name, name)
        user = sys._getframe(depth)  # noqa: SLF001
        if current != name and opname[user.f_code.co_code[user.f_lasti]] not in _IMPORT_STAR:
            message = f"{self._script['__name__']}.{name} is an old name: use {current}"
            warnings.warn(message, DeprecationWarning, stacklevel=depth + 1)
        return current

    def _is_defined_by_tour(self, name: str) -> bool:
        """Tell the tour's own names from those that it imports, which may mean something else in a script."""
        home = getattr(vars(self.tour).get(name), "__module__", None)
        return name in _VARIABLES or name in self._old_names or home == self.tour.__name__

    def _assign(self, name: str, value: Any) -> None:
        name = self.current_name(name, depth=2)
        self._script[name] = value
        if name in self._shared:
            setattr(self.tour, name, value)
        if name in _SIZES:
            _take_sizes(self.tour, self._script)

    def _delete(self, name: str) -> None:
        """Undo an assignment. mock.patch and pytest's monkeypatch restore a forwarded name in this way."""
        name = self._old_names.get(name, name)
        if name not in self._script:
            raise AttributeError(name)
        del self._script[name]
        if name in self._shared:
            setattr(self.tour, name, self._originals[name])

    def _dir(self) -> list[str]:
        return list({*self._script, *self.names} - self._old_names.keys())


def _load_tour(demo: str, script_name: str) -> ModuleType:
    """Import a tour. A copy of a script gets its own instance, because it has its own sizes and variables."""
    tour = import_module(f"app.demo._tours.{demo}")
    spec = tour.__spec__
    if f"{script_name}.py" != tour.DEMO.program and spec is not None and spec.loader is not None:
        tour = module_from_spec(spec)
        spec.loader.exec_module(tour)
    return tour


def _take_sizes(tour: ModuleType, script: dict[str, Any]) -> None:
    """Give the quorum tour the script's N, W and R if they were changed, and otherwise the workers' sizes."""
    names = vars(tour)
    if "N" in names:
        is_changed = repr(tuple(map(script.get, _SIZES))) != repr(tour.SCRIPTED_SIZES)  # 5.0 is a change too
        source = script if is_changed else vars(tour.quorum)
        names.update({size: source[size] for size in _SIZES if size in source})
        names["DEMO"] = replace(tour.DEMO, sizes=(tour.N, tour.W, tour.R))
