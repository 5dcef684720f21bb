"""This module lists the commands and their options. It runs each with --help, and reads its parser."""

import argparse
import contextlib
import importlib.util
import io
import re
import sys
from functools import cache

from tests.released.interfaces import Difference, manual
from tests.released.interfaces.probing import in_fork, run_python

# These modules take --help. Any other one would begin its work, so the check only looks for its code.
MODULES_WITH_HELP = (
    "lab",
    "homework",
    "proof",
    "app.checker",
    "app.checker.timeline",
    "app.jobs.on_dask",
    "proof.power.load",
    "proof.mutation.demo_workload",
    "app.demo.causal",
    "app.lesson.questions",
)
# The manual does not show these with `python -m`: the image runs the first, and --step prints the others.
_OTHER_MODULES = ("app", "app.look", "app.show_znode")
_SIGNS_OF_WORK = ("socket.connect", "subprocess.Popen", "os.exec", "os.posix_spawn", "os.system")
# Pairs of an old and a new `nargs`, where the new one accepts all that the old one did.
_WIDER_NARGS = {(None, "?"), (None, "+"), (None, "*"), (0, "?"), ("?", "*"), ("+", "*")}


def can_run(module):
    """Return whether ``python -m module`` finds code to run."""
    with contextlib.suppress(ImportError, AttributeError), contextlib.redirect_stderr(io.StringIO()):
        spec = importlib.util.find_spec(module)
        if spec.submodule_search_locations is not None:
            spec = importlib.util.find_spec(f"{module}.__main__")
        return spec.loader.get_code(spec.name) is not None
    return False


@cache
def parser_of(command):
    """Return the description of the parser that answers ``command --help``."""

    def probe(answer):
        def stop_work(event, _):
            if event in _SIGNS_OF_WORK:
                answer({"error": "--help begins the command's work"})

        argparse.ArgumentParser.print_help = lambda parser, file=None: answer(describe_parser(parser))
        sys.addaudithook(stop_work)
        run_python([*command.split()[1:], "--help"])

    return in_fork(probe)


def describe_parser(parser):
    """Return a parser's flags, positional arguments, subcommands and program name."""
    flags = {}
    arguments = []
    subcommands = re.findall(r"^  ([a-z][a-z-]*) {2,}\S", parser.epilog or "", re.M)
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            subcommands += action.choices
        elif action.option_strings:
            flags |= dict.fromkeys(action.option_strings, _describe_option(action))
        else:
            arguments.append(_describe_option(action))
    return {"flags": flags, "arguments": arguments, "subcommands": subcommands, "prog": parser.prog}


def _describe_option(action):
    # Only an older argparse calls the remainder required, and every Python must write the same record.
    option = {"takes": action.nargs, "required": bool(action.required) or action.nargs == argparse.REMAINDER}
    if action.choices is not None:
        option["choices"] = [str(choice) for choice in action.choices]
    # A seed is random, and a path depends on the machine.
    is_fixed = action.dest != "seed" and not re.search("/|SUPPRESS", str(action.default))
    if is_fixed and isinstance(action.default, int | float | str):
        option["default"] = action.default
    if action.help == argparse.SUPPRESS:
        option["hidden"] = True
    return option


def _documented_commands():
    """Return a pair for each ``python -m`` in the manual: the module, and the word after it."""
    text = "\n".join((manual.pages() | manual.programs()).values())
    found = re.findall(rf"python3? -m ({manual.PACKAGE}(?:\.\w+)*)(?: ([a-z][a-z-]*))?", text)
    return found + re.findall(r'make (homework) OPTIONS="(handout|collect|autograder)', text)


def record_runnable():
    return sorted(filter(can_run, {*_OTHER_MODULES, *(module for module, _ in _documented_commands())}))


def compare_runnable(recorded):
    for module in recorded:
        if not can_run(module):
            yield Difference("missing", f"python -m {module}", "cannot be run")


def record():
    documented = _documented_commands()
    top_commands = [f"python -m {module}" for module in MODULES_WITH_HELP if can_run(module)]
    for file, text in manual.programs().items():
        if '__name__ == "__main__"' in text and not file.startswith("homework/"):
            is_module = "/exercises/" in file
            top_commands.append(f"python -m {manual.module_of(file)}" if is_module else f"python {file}")

    commands = {}
    queue = [(command, None) for command in top_commands]
    for command, parent_prog in queue:  # subcommands are appended
        parser = parser_of(command)
        if "error" in parser and parent_prog is None:
            print(f"not recorded: {command} --help: {parser['error']}", file=sys.stderr)
        if "error" in parser or parser["prog"] == parent_prog:  # the last word was an argument
            continue
        flags = {flag: option for flag, option in parser["flags"].items() if not option.get("hidden")}
        commands[command] = {"flags": flags, "arguments": parser["arguments"]}
        words = {word for module, word in documented if word and command == f"python -m {module}"}
        queue += [(f"{command} {word}", parser["prog"]) for word in sorted({*parser["subcommands"], *words})]
    return commands


def compare(recorded):
    for command, old in recorded.items():
        new = parser_of(command)
        if "error" in new:
            yield Difference("missing", command, new["error"])
        else:
            yield from compare_options(command, _options(old), _options(new))


def _options(parser):
    positional = {f"argument {number}": option for number, option in enumerate(parser["arguments"], 1)}
    return parser["flags"] | positional


def compare_options(command, old_options, new_options):
    """Yield the differences between two dictionaries of a command's options."""
    for name, old in old_options.items():
        if name in new_options:
            yield from _compare_option(f"{command} {name}", old, new_options[name])
        else:
            yield Difference("missing", f"{command} {name}", "is not accepted")
    # A new name of an old option has the same description.
    known = [new_options[name] for name in old_options if name in new_options]
    for name, new in new_options.items():
        if new["required"] and new["takes"] not in ("*", "...") and new not in known:
            yield Difference("incompatible", f"{command} {name}", "is new and required")


def _lost_choices(old, new):
    # Release 17.0 offered the internal module _forked_call as a job, which could never run.
    return [choice for choice in old["choices"] if choice not in (*new["choices"], "_forked_call")]


def _compare_option(subject, old, new):
    if old["takes"] != new["takes"] and (old["takes"], new["takes"]) not in _WIDER_NARGS:
        yield Difference("incompatible", subject, f"has nargs={new['takes']!r}, not {old['takes']!r}")
    if new["required"] and not old["required"]:
        yield Difference("incompatible", subject, "is required now")
    if "choices" in new and "choices" not in old:
        yield Difference("incompatible", subject, f"takes only {', '.join(new['choices'])} now")
    elif "choices" in new and (lost := _lost_choices(old, new)):
        yield Difference("incompatible", subject, f"no longer takes {', '.join(lost)}")
    if old.get("default") != new.get("default"):
        yield Difference(
            "note", subject, f"the default was {old.get('default')!r}, is {new.get('default')!r}"
        )
