"""This module lists the keys and values of the trace format, from the rules that its reader applies."""

from app.trace import format as rules
from tests.released.interfaces import Difference


def record():
    """Return the version, whether each key is required, and the values that it takes."""
    keys = {}
    values = {}

    def add(prefix, shape):
        for key, rule in shape.rules.items():
            path = f"{prefix}.{key}"
            keys[path] = "required" if key in shape.required else "optional"
            item_rule = rule[0] if isinstance(rule, list) else rule
            if isinstance(item_rule, frozenset):
                values[path] = sorted(item_rule)
            elif isinstance(item_rule, tuple):
                values[path] = sorted(f"any {cls.__name__}" for cls in item_rule)
            else:
                add(path, item_rule)

    for kind, shape in {"trace": rules.HEADER, "end": rules.END, **rules.EVENTS}.items():
        add(kind, shape)
    return {"version": rules.VERSION, "keys": keys, "values": values}


def compare(old):
    new = record()
    if old["version"] != new["version"]:
        yield Difference("note", "trace format", f"was version {old['version']}, is {new['version']}")
    for key, was in old["keys"].items():
        if key not in new["keys"]:
            yield Difference("missing", f"trace key {key}", "is not in the format")
        elif was != new["keys"][key]:  # either a program misses the key, or a stored trace is refused
            yield Difference("incompatible", f"trace key {key}", f"was {was}, is {new['keys'][key]}")
        elif lost := set(old["values"].get(key, ())) - set(new["values"].get(key, ())):
            yield Difference("incompatible", f"trace key {key}", f"no longer takes {', '.join(sorted(lost))}")
    old_objects = {key.rpartition(".")[0] for key in old["keys"]}
    for key, now in new["keys"].items():
        if now == "required" and key not in old["keys"] and key.rpartition(".")[0] in old_objects:
            yield Difference("incompatible", f"trace key {key}", "is new and required")
