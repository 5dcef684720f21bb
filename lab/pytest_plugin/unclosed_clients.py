"""This module closes the sockets of a user's kazoo client that is stopped but not closed.

Python would warn of them at a later garbage collection. That warning fails whichever test is running then.
"""

import sys
import traceback
import weakref
from pathlib import Path
from typing import Any

import pytest

_TOP = Path(__file__).resolve().parents[2]
_SOURCE = ("app", "homework", "lab", "proof")  # the project's own clients must be closed


def close_when_collected(config: pytest.Config) -> None:
    """Close the sockets of each such client together with its handler, until the run of ``config`` ends."""
    try:
        from kazoo.handlers import utils

        create = utils.create_socket_pair
    except ImportError, AttributeError:  # kazoo is missing, or a test file has replaced it with a mock
        return

    def create_socket_pair(*arguments: Any, **options: Any) -> Any:
        pair = create(*arguments, **options)
        frames = [frame for frame, _ in traceback.walk_stack(sys._getframe(1))]  # noqa: SLF001
        starters = (each for each in frames if not each.f_globals.get("__name__", "").startswith("kazoo."))
        file = Path(next(starters, frames[-1]).f_code.co_filename)
        is_ours = any(file.resolve().is_relative_to(_TOP / folder) for folder in _SOURCE)
        if not is_ours and (handler := frames[0].f_locals.get("self")) is not None:
            for end in pair:
                weakref.finalize(handler, end.close)
        return pair

    patch = pytest.MonkeyPatch()
    patch.setattr(utils, "create_socket_pair", create_socket_pair)
    config.add_cleanup(patch.undo)
