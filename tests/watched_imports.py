"""This program imports modules, and stops before one of them changes anything outside the process.

python -B -m tests.watched_imports MODULE...
"""

import os
import sys
import traceback
from importlib import import_module

from app.project.folders import EXAMPLES, PACKAGES

# Python's audit events for changing files, starting processes and using the network.
EFFECTS = (
    "os.chdir", "os.exec", "os.fork", "os.mkdir", "os.remove", "os.rename", "os.rmdir", "os.system",
    "shutil.", "socket.bind", "socket.connect", "socket.getaddrinfo", "subprocess.",
)  # fmt: skip


def refuse_effects(event, arguments):
    is_write = event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR)
    if is_write or event.startswith(EFFECTS):
        frames = (frame for frame, _ in traceback.walk_stack(sys._getframe()))
        modules = (
            frame.f_globals.get("__name__", "") for frame in frames if frame.f_code.co_name == "<module>"
        )
        importing = next(modules, "")
        if importing.partition(".")[0] in PACKAGES:  # what a library does during its own import is not ours
            raise SystemExit(f"importing {importing} causes {event}{arguments}: move that into a function")


if __name__ == "__main__":
    sys.path += map(str, EXAMPLES.glob("*/"))  # the files of a course module import each other
    sys.addaudithook(refuse_effects)
    for module in sys.argv[1:]:
        import_module(module)
