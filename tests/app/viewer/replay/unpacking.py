"""This module unpacks the parts of a scene, as the replay does in a browser."""

import base64
import json
import zlib

from app.viewer.replay.record_tables import Data


def unpack(part: Data | str) -> Data:
    """Return a part of a scene as data, as the browser does."""
    return part if isinstance(part, dict) else _expanded(json.loads(zlib.decompress(base64.b64decode(part))))


def _expanded(part: Data) -> Data:
    """Return a part with objects in place of its tables."""
    exchanges = part["exchanges"]
    return part | {
        "steps": _records(part["steps"]),
        "states": [_records(lane) for lane in part["states"]],
        "messages": _records(part["messages"]),
        "exchanges": {
            str(number): {
                "title": exchanges["titles"][title],
                "requests": [list(exchanges["requests"][request]) for request in requests],
                "sources": exchanges["sources"][sources],
            }
            for number, title, sources, *requests in exchanges["rows"]
        },
    }


def _records(stored: Data) -> list[Data]:
    """Return the records of a table as objects."""
    found = [stored["shared"][row].copy() for row in stored["rows"]]
    for name, values in stored["columns"].items():
        for record, value in zip(found, values, strict=True):
            record[name] = value
    return found
