"""This module gives each process its own environment variables, and passes them on to its children."""

import os
import sys
from functools import cache, partial
from typing import Any

from lab.pytest_plugin.imitated.process_threads import OwnValues

# Python's audit events before a child inherits the variables of the C library, which all processes share.
_NEW_CHILD = frozenset(("subprocess.Popen", "os.system", "os.fork", "_posixsubprocess.fork_exec"))
# A test may replace os.environ with a dictionary, which all processes then share.
_MAPPINGS = [os.environ, os.environb] if os.supports_bytes_environ else [os.environ]


def copy_variables(values: OwnValues, can_have_children: bool) -> None:
    """Add a copy of the caller's variables to the ``values`` of a process that has not begun to run."""
    variables = dict(_current_variables())
    for mapping in _MAPPINGS:
        values.add(vars(mapping), "_data", variables)
    if can_have_children:
        _all_environments().append(variables)


def _current_variables() -> Any:
    return vars(_MAPPINGS[0])["_data"]


@cache
def _all_environments() -> list[dict[Any, Any]]:
    environments = [_current_variables()]
    sys.addaudithook(partial(_export, environments, set()))
    return environments


def _export(environments: list[dict[Any, Any]], differing: set[Any], event: str, _: object) -> None:
    """Before a child starts, set the caller's value of each variable that has differed between processes."""
    if event not in _NEW_CHILD:
        return
    own = _current_variables()
    differing.update(name for other in environments for name, _ in own.items() ^ other.items())
    for name in differing:
        if name in own:
            os.putenv(name, own[name])
        else:
            os.unsetenv(name)
