"""This module runs the ordinary worker (``python -m app``) with additional jobs.

The jobs come from the directories on the command line, or by default from ``proof/chaos/chaos_jobs``.
"""

import runpy
import sys
from pathlib import Path

from app import jobs

if __name__ == "__main__":
    jobs.__path__.extend(sys.argv[1:] or [str(Path(__file__).parent / "chaos_jobs")])
    del sys.argv[1:]  # a worker takes no arguments
    runpy.run_module("app", run_name="__main__", alter_sys=True)
