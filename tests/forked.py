"""These helpers run a Python command in a fork of this process, which has already done most imports.

The fork costs a tenth of a new interpreter, and still has its own output, status, signals and environment.
"""

import os
import runpy
import signal
import subprocess
import sys
import traceback
import warnings
from functools import partial

_REAL = subprocess.Popen


def start(act, *arguments, environ=None, **options):
    """Return a ``subprocess.Popen`` that runs ``act(*arguments)`` and exits with the result as its status."""
    become = partial(_become, act, arguments, os.environ if environ is None else environ)
    # eventlet warns of forks, but the child does not use our hub
    with warnings.catch_warnings(action="ignore"):
        return _REAL(["true"], preexec_fn=become, **options)


def module(name, *arguments):
    """Run a module as ``python -m name arguments`` does."""
    sys.argv = [name, *arguments]
    runpy.run_module(name, run_name="__main__", alter_sys=True)


def _become(act, arguments, environ):
    """Run ``act`` in the child process and exit. This function never returns."""
    status = 1
    try:
        os.closerange(3, 1024)  # until one of them is closed, the parent waits for an exec
        os.environ.clear()
        os.environ.update(environ)
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.default_int_handler if number == signal.SIGINT else signal.SIG_DFL)
        warnings.resetwarnings()
        warnings.simplefilter("ignore")
        sys.stdin = os.fdopen(0, encoding="utf-8", closefd=False)
        sys.stdout, sys.stderr = (
            os.fdopen(descriptor, "w", encoding="utf-8", closefd=False) for descriptor in (1, 2)
        )
        status = act(*arguments) or 0
    except SystemExit as ended:
        status = ended.code or 0
    except BaseException:  # noqa: BLE001 (like Python itself: print it and exit with status 1)
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(status)
