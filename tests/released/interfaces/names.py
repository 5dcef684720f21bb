"""This module lists the documented modules, functions, classes and members. The check imports them.

A record maps each module to paths such as ``Stage.story.act``. That path means the member ``act`` of the
class that ``Stage.story`` holds.
"""

import inspect
import sys

from tests.commands import ROOT
from tests.released.interfaces import Difference, documented_names
from tests.released.interfaces.members import (
    INSTANCE_ATTRIBUTE,
    class_behind,
    instance_attributes,
    is_project_class,
    load,
    member,
)
from tests.released.interfaces.signatures import accepts_all_calls, describe


def _entry(owner, name):
    return describe(owner, name) | ({} if inspect.ismodule(owner) else {"of": owner.__name__})


def record():
    recorded = _record_mentions(documented_names.mentions())
    for module, path in (*documented_names.in_api_page(), *documented_names.in_scripts()):
        class_name, _, name = path.rpartition(".")
        owner = member(load(module), class_name) if class_name else load(module)
        recorded.setdefault(module, {})[path] = _entry(owner, name)
    return recorded


def _record_mentions(mentions):
    """Record the mentioned names. For each class that they lead to, add the members that are mentioned."""
    recorded = {module: {} for module in sorted(mentions.modules) if load(module)}
    queue = [(module, load(module), "", name) for module, name in sorted(mentions.names)]
    imported = [member(owner, name) for _, owner, _, name in queue]
    public_words = {word for word in mentions.words if not word.startswith("_")}
    seen = set()
    for module, owner, prefix, name in queue:  # members are appended
        recorded[module][prefix + name] = _entry(owner, name)
        cls = class_behind(owner, name)
        if cls is None or cls in seen:
            continue
        # The members of a class that users import are recorded under that name.
        if member(owner, name) is cls or not any(cls is value for value in imported):
            seen.add(cls)
            defined = {key for base in cls.__mro__ if is_project_class(base) for key in vars(base)}
            mentioned = (defined | instance_attributes(cls).keys()) & public_words
            queue += [(module, cls, f"{prefix}{name}.", word) for word in sorted(mentioned)]
    return recorded


def compare(recorded):
    for module, entries in recorded.items():
        try:
            load(module)
        except LookupError as error:
            yield Difference("missing", f"module {module}", str(error))
            continue
        for path, old in entries.items():
            for kind, detail in _compare_name(module, path, old):
                yield Difference(kind, f"{module}:{path}", detail)


def _owner_of(module, steps, old):
    """Return the module or the class at the end of these steps, or raise LookupError or AttributeError."""
    owner = load(module)
    for step in steps:
        owner = owner and class_behind(owner, step)
    if owner is None:  # no annotation names the class, so any class with the recorded name will do
        modules = filter(inspect.ismodule, list(sys.modules.values()))
        owner = next(filter(is_project_class, (vars(each).get(old["of"]) for each in modules)), None)
    if owner is None:
        raise LookupError(f"the class of {'.'.join(steps)} is unknown")
    return owner


def _compare_name(module, path, old):
    *steps, name = path.split(".")
    try:
        owner = _owner_of(module, steps, old)
        new = describe(owner, name)
    except (LookupError, AttributeError, SystemExit) as error:
        yield "missing", str(error).replace(f"{ROOT}/", "")
        return
    if old["is"] != "value" and member(owner, name) is INSTANCE_ATTRIBUTE:
        yield "note", "is set on each instance now, so its signature is not checked"
    elif old["is"] != "value" and not callable(member(owner, name)):
        yield "incompatible", f"was a {old['is']}, and cannot be called now"
    elif old["is"] == "value" and new["is"] == "function" and inspect.isclass(owner):
        yield "incompatible", "was a value, and is a method now"
    elif "takes" in old and "takes" in new and not accepts_all_calls(old["takes"], new["takes"]):
        yield "incompatible", f"took ({old['takes']}), takes ({new['takes']})"
    if "abstract" in old and (added := set(new.get("abstract", ())) - set(old["abstract"])):
        yield "incompatible", f"a subclass needs {', '.join(sorted(added))} now"
    if lost := set(old.get("caught as", ())) - set(new.get("caught as", ())):
        yield "incompatible", f"is no longer caught as {', '.join(sorted(lost))}"
