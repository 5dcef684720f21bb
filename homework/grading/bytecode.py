"""This module saves the next submission from compiling the modules that the last one needed."""

import compileall
import os
import sys
from importlib.util import cache_from_source
from pathlib import Path

from homework.grading.isolated_run import PARTS
from lab.course_modules import files


def compile_used_modules(workdir: Path) -> None:
    """Compile the project's modules that have bytecode in the copy ``workdir``, for later copies to inherit.

    The submission could have changed the copy's bytecode, so the originals are compiled instead.
    """
    if sys.dont_write_bytecode:
        return
    for name, original in files(PARTS).items():
        is_used = name.endswith(".py") and Path(cache_from_source(str(workdir / name))).exists()
        if is_used and os.access(original.parent, os.W_OK):
            compileall.compile_file(original, quiet=2)  # this skips a file whose bytecode is current
