"""This module writes a record as JSON with one entry on a line, such as one function or one option."""

import json

# The number of containers that enclose an entry within its section. In the other sections it is one.
_DEPTHS = {"names": 2, "commands": 3, "trace": 2, "pytest": 2, "fixture": 2}


def record_text(record):
    """Return the content of a record's file."""
    sections = [f' "{name}": {_text(record[name], _DEPTHS.get(name, 1), " ")}' for name in sorted(record)]
    return "{\n" + ",\n".join(sections) + "\n}\n"


def _text(value, depth, indent):
    if depth == 0 or not value or not isinstance(value, dict | list):
        return json.dumps(value, sort_keys=True)
    inner = f"{indent} "
    if isinstance(value, dict):
        opening, closing = "{}"
        lines = [f"{inner}{json.dumps(key)}: {_text(value[key], depth - 1, inner)}" for key in sorted(value)]
    else:
        opening, closing = "[]"
        lines = [f"{inner}{_text(item, depth - 1, inner)}" for item in value]
    return f"{opening}\n" + ",\n".join(lines) + f"\n{indent}{closing}"
