"""This program runs demos on simulated servers. It does the imports once and forks for each run.

A forked run takes a quarter of the time of a normal one. Each request is a line of JSON with a folder, the
script and its options. The response is the exit status.
"""

import json
import os
import random
import runpy
import sys
import tempfile

from lab.simulated.__main__ import begin

SEED = 5


def serve():
    """Set up the simulation, and then fork once for each request."""
    begin(SEED)
    for protocol in ("eventual", "primary_backup", "quorum"):
        __import__(f"app.demo.tours.{protocol}_tour")
    random_state = random.getstate()
    for line in sys.stdin:
        if (child := os.fork()) == 0:
            random.setstate(random_state)  # a fork reseeds the generator
            play(*json.loads(line))
        sys.stdout.write(f"{os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])}\n")
        sys.stdout.flush()


def play(folder, *arguments):
    """Run a demo with its standard streams in ``folder``. The demo exits, so this never returns."""
    for number, name in enumerate(("in", "out", "err")):
        os.dup2(os.open(f"{folder}/{name}", os.O_RDWR | os.O_CREAT), number)
    os.environ["TMPDIR"], tempfile.tempdir = f"{folder}/own", None
    sys.argv = [*arguments, "--simulated", "--seed", str(SEED)]
    try:
        runpy.run_path(arguments[0], run_name="__main__")
    except SystemExit as usage_error:
        os._exit(usage_error.code)
    finally:
        os._exit(70)


if __name__ == "__main__":
    serve()
