"""This module keeps the costly parts of the pages, diagrams and highlighted code, for later builds.

An entry is named after a hash of everything on which it depends, so it cannot be out of date.
"""

import hashlib
import json
import os
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

FOLDER = Path(sys.prefix) / "docs-cache"


def cached_text(inputs: Sequence[str], make: Callable[[], str]) -> str:
    """Return the text that an earlier build has made from the same inputs, or else make and store it.

    Args:
        inputs: Everything on which the text depends, including the versions of the tools.
        make: Returns the text.
    """
    file = FOLDER / hashlib.sha256(json.dumps(inputs).encode()).hexdigest()
    with suppress(OSError, ValueError):  # the entry is missing, or a crash has cut it short
        return str(json.loads(file.read_bytes()))
    text = make()
    with suppress(OSError):  # a build works without the cache, for example in a read-only installation
        FOLDER.mkdir(exist_ok=True)
        part = file.with_suffix(f".{os.getpid()}")
        part.write_text(json.dumps(text), encoding="utf-8")
        part.replace(file)
    return text
