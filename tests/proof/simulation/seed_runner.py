"""This program runs simulation seeds on any copy of the project's code. It forks for each request.

It imports only the libraries, which take more than half of a simulation's start. Each fork then imports the
project's modules from the copy. A request is a line of JSON with the copy's folder and a list of seeds, each
with its workload. The response is a line of JSON with the last result, or null if the fork has failed.
"""

import gc
import importlib
import json
import os
import sys
import traceback

_LIBRARIES = (
    "eventlet",
    "flask",
    "kazoo.client",
    "kazoo.handlers.eventlet",
    "multiprocessing.connection",
    "numpy",
    "pydantic.main",
    "rich.console",
    "rich.table",
    "werkzeug.test",
)


def serve():
    """Import the libraries, and then answer each request."""
    gc.disable()
    for library in _LIBRARIES:
        importlib.import_module(library)
    for line in sys.stdin:
        if (child := os.fork()) == 0:
            _answer(*json.loads(line))
        if os.waitpid(child, 0)[1] != 0:
            os.write(1, b"null\n")


def _answer(tree, seeds):
    """Run the seeds in order until one does not hold, print the last result, and exit."""
    try:
        os.chdir(tree)
        sys.path.insert(0, tree)
        from proof.simulation.command import run_in_child
        from proof.simulation.harness import RunSpec

        for workload, seed in seeds:
            result = run_in_child(RunSpec(workload, seed))
            if result.outcome != "held":
                break
        os.write(1, f"{json.dumps([result.outcome, result.judge, result.verdict.sentence])}\n".encode())
        os._exit(0)
    except BaseException:  # noqa: BLE001 (the fork must never return to its parent's loop)
        traceback.print_exc()
        os._exit(1)


if __name__ == "__main__":
    serve()
