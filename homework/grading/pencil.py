"""The first step: ``python -m homework.grading.pencil NAME FILE SECONDS`` prints a line for each function.

It is ended when it has taken so many seconds of processor time. What the answer prints goes nowhere.
"""

import importlib
import os
import signal
import sys
import traceback
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import ModuleType
from typing import TextIO

from app.system import IS_POSIX

HELD = "held"  # said aloud, since an answer may end the process before its cases are played
LOOP_S = 10.0  # of processor time, so that a busy machine doesn't count; a right answer takes one
_MOST_SAID = 2000  # an answer may return, or raise, any number of letters

Cases = Callable[[ModuleType], Iterator[str]]


def functions_of(name: str) -> Sequence[Cases]:
    """The cases of each function that the assignment asks for; they tell what is wrong with it."""
    functions: Sequence[Cases] = importlib.import_module(f"homework.grading.{name}_cases").FUNCTIONS
    return functions


def complaint_of(cases: Cases, file: Path) -> str:
    """What is wrong with one function of the answer in ``file``; empty if nothing is."""
    try:
        return next(cases(loaded(file)), "")
    except SyntaxError as error:
        if error.lineno is None:  # UTF-16, as PowerShell's ">" writes it
            return f"{file.name} is no text in UTF-8: save it as one"
        return f"{Path(error.filename or file).name}, line {error.lineno}: {error.msg}"
    except SystemExit:
        return "it calls exit: a protocol's decision returns"
    except Exception as error:  # noqa: BLE001 (it is a student's code, and the sentence is for its author)
        return _raised(file, error)


def said_of(cases: Cases, file: Path) -> str:
    """The same on one line."""
    return " ".join(complaint_of(cases, file)[:_MOST_SAID].split())


def loaded(file: Path) -> ModuleType:
    """Anew, and so is what it imports from beside it: two clients share no memory."""
    for name, one in list(sys.modules.items()):
        folder, stem = os.path.split(getattr(one, "__file__", None) or "")
        if folder == str(file.parent) and not stem.startswith("__"):
            del sys.modules[name]
    module = sys.modules["answer"] = ModuleType("answer")  # where a dataclass looks for its annotations
    module.__file__, module.__package__ = str(file), "homework"
    SourceFileLoader("answer", str(file)).exec_module(module)  # whatever the file's name ends in
    return module


def _raised(file: Path, error: Exception) -> str:
    """Where, in the author's own lines."""
    own = [frame for frame in traceback.extract_tb(error.__traceback__) if Path(frame.filename) == file]
    where = f"{own[-1].name}, line {own[-1].lineno}".replace("<module>", file.name) if own else file.name
    if isinstance(error, AttributeError) and getattr(error.obj, "__file__", None) == str(file):
        return f"{file.name} has no {error.name}: the assignment asks for it"
    if isinstance(error, EOFError):
        return f"{where} asks for input: a protocol's decision has its arguments alone"
    if isinstance(error, NotImplementedError) and own:
        return f"{own[-1].name} is not written yet: line {own[-1].lineno} raises NotImplementedError"
    return ": ".join([f"{where} raised {type(error).__name__}", str(error), *getattr(error, "__notes__", [])])


def by_itself(seconds: float) -> TextIO:
    """From now on this process has limits, and is heard only through what is returned."""
    if IS_POSIX:  # elsewhere who waits for us has a limit, too
        import resource

        signal.setitimer(signal.ITIMER_PROF, seconds)  # SIGPROF
        for limit, most in ((resource.RLIMIT_AS, 4 << 30), (resource.RLIMIT_FSIZE, 1 << 26)):
            with suppress(ValueError):  # a Mac may refuse, or there is a lower one already
                resource.setrlimit(limit, (most, most))
    sys.dont_write_bytecode = True  # nothing is left beside the answer
    ours = os.fdopen(os.dup(1), "w", encoding="utf-8", errors="replace")
    for way in (1, 2):  # an answer may print
        os.dup2(os.open(os.devnull, os.O_WRONLY), way)
    return ours


def main(argv: Sequence[str]) -> None:
    name, file, seconds = argv
    functions, ours = functions_of(name), by_itself(float(seconds))
    for cases in functions:  # each is heard of at once, since the next one may never end
        print(said_of(cases, Path(file).resolve()) or HELD, file=ours, flush=True)
    os._exit(0)  # a thread of the answer's may never end, either


if __name__ == "__main__":
    main(sys.argv[1:])
