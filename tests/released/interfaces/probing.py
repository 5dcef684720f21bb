"""These helpers run the project's code in a forked process, which ends as soon as it has an answer."""

import io
import json
import os
import runpy
import signal
import sys

from tests.commands import ROOT
from tests.released.interfaces import NotRecordedError

TIMEOUT_S = 200
# The environment variables that the project's code has read, in this process or in a fork.
VARIABLES_READ = set()


def in_fork(probe):
    """Call ``probe(answer)`` in a fork. Return the dictionary that it passes to ``answer``, or an "error"."""
    reading, writing = os.pipe()
    sys.stdout.flush()
    if (child := os.fork()) == 0:
        _run_probe(probe, writing)
    os.close(writing)
    with os.fdopen(reading, encoding="utf-8") as pipe:
        text = pipe.read()
    _, status = os.waitpid(child, 0)
    if not text:
        return {"error": f"the process ended with {os.waitstatus_to_exitcode(status)}"}
    result, variables = json.loads(text)
    VARIABLES_READ.update(variables)
    return result


def _run_probe(probe, writing):
    def answer(result):
        with os.fdopen(writing, "w", encoding="utf-8") as pipe:
            json.dump([result, sorted(VARIABLES_READ)], pipe)
        os._exit(0)

    sys.stderr = errors = io.StringIO()
    try:
        signal.alarm(TIMEOUT_S)
        for descriptor in (0, 1, 2):
            os.dup2(os.open(os.devnull, os.O_RDWR), descriptor)
        probe(answer)
        answer({"error": "it ended without an answer"})
    except BaseException as error:  # noqa: BLE001 (the parent reports it)
        answer({"error": describe_error(error, errors.getvalue())})
    finally:
        os._exit(1)


def without_error(result):
    """Return the result of a probe for a record, which may not contain an error."""
    if "error" in result:
        raise NotRecordedError(f"nothing was recorded: {result['error']}")
    return result


def describe_error(error, printed=""):
    """Return one line about an exception. For an exit, add the last line that the program printed."""
    last_line = printed.strip().splitlines()[-1:] if isinstance(error, SystemExit) else []
    return " ".join([f"{type(error).__name__}: {error}", *last_line]).replace(f"{ROOT}/", "")[:200]


def run_python(arguments):
    """Run ``python ARGUMENTS`` in this process."""
    if arguments[0] == "-m":
        sys.argv = arguments[1:]
        runpy.run_module(arguments[1], run_name="__main__", alter_sys=True)
    else:
        sys.argv = arguments
        sys.path.insert(0, str((ROOT / arguments[0]).parent))
        runpy.run_path(arguments[0], run_name="__main__")


def is_project_file(file):
    """Return whether a file belongs to the project, and not to a package in its virtual environment."""
    return file.startswith(f"{ROOT}/") and "/site-packages/" not in file
