"""This module stores a list of similar JSON objects as a table, in which repeated fields occur only once.

A long scene has tens of thousands of messages, but most of them differ only in their positions. A table is
therefore quicker to write, to compress and to read. ``static/replay/track.js`` turns it back into objects.
"""

from collections.abc import Callable, Hashable, Iterable
from typing import Any

Data = dict[str, Any]


def table[Key: Hashable](
    keys: Iterable[Key], describe: Callable[[Key], Data], columns: dict[str, list[Any]]
) -> Data:
    """Return a table with one record for each key.

    Args:
        keys: Records with equal keys share the fields that ``describe`` returns.
        describe: Returns the shared fields for a key. It is called once for each distinct key.
        columns: For each of the other fields, its value in each record.
    """
    numbers: dict[Key, int] = {}
    rows = [numbers.setdefault(key, len(numbers)) for key in keys]
    return {"shared": [describe(key) for key in numbers], "rows": rows, "columns": columns}


def records(stored: Data) -> list[Data]:
    """Return the records of a table as objects."""
    found = [stored["shared"][row].copy() for row in stored["rows"]]
    for name, values in stored["columns"].items():
        for record, value in zip(found, values, strict=True):
            record[name] = value
    return found
