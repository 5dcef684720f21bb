"""These helpers run simulation scenarios in separate processes.

They also copy the code for a test that changes it.
"""

import gc
import json
import multiprocessing
import os
import shutil
import subprocess
import sys
from contextlib import contextmanager

from app.project.folders import TOP
from tests.commands import python


def copy_of_the_code(to):
    """Copy the project's code into the folder `to`, and return that folder.

    The copy includes the bytecode and the modification times, so that Python need not compile it again.
    """
    for part in ("app", "lab", "proof"):
        shutil.copytree(TOP / part, to / part)
    return to


def scenes(module, *names):
    """Run scenarios of a module, and return their results by name. A name may be followed by arguments."""
    process = python("-W", "ignore", "-m", module.__name__, *names, env=_environment(), timeout=600)
    assert process.returncode == 0, process.stderr[-2000:]
    return dict(json.loads(line) for line in process.stdout.splitlines())


@contextmanager
def scenario_runner(module):
    """Yield a function that runs one scenario of a module and returns its result.

    Python starts only once.
    """
    command, pipe = [sys.executable, "-W", "ignore", "-m", module.__name__], subprocess.PIPE
    with subprocess.Popen(command, cwd=TOP, env=_environment(), stdin=pipe, stdout=pipe, text=True) as player:

        def play(name):
            print(name, file=player.stdin, flush=True)
            line = player.stdout.readline()
            assert line, "a scene has failed; the standard error of this test or an earlier one says why"
            return json.loads(line)[1]

        yield play


def _environment():
    return {**os.environ, "PYTHONPATH": str(TOP), "PYTHONHASHSEED": "0"}


def answer(module, *given):
    """Run the scenarios named on the command line, or else in the input.

    Each result is printed as a JSON line. Each scenario runs in a forked process, because a process can start
    virtual time only once and cannot undo it.
    """
    gc.freeze()  # or each fork's garbage collector would copy all imported objects
    for name in sys.argv[1:] or sys.stdin:
        scenario, *arguments = name.split()
        with multiprocessing.get_context("fork").Pool(1) as pool:
            result = pool.apply(module[scenario], (*arguments, *given))
        sys.stdout.write(json.dumps([name, result]) + "\n")
        sys.stdout.flush()
