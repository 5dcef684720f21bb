"""This module makes the single-process lab, which has no job process to replace, follow a job's edits."""

import importlib
import logging
import sys
from typing import IO, Any

from app import jobs
from app.jobs.execution.calls import Call, Check, Cut
from app.mapreduce.job_process import InProcess
from app.project.job_edits import Edits


class ReloadingJobs(InProcess):
    """Runs the calls of all workers. After an edit, the next upload imports the jobs' modules again."""

    def __init__(self) -> None:
        self._edits = Edits(jobs.__path__)
        self._imported: set[str] = set()  # by calls; the lab's own modules must stay
        self._handlers: set[tuple[logging.Logger, logging.Handler]] = set()  # added by calls

    def _perform(self, call: Call[Any], file: IO[bytes] | None) -> bytes:
        if isinstance(call, Check | Cut) and self._edits.exist():
            self._forget_modules()
        known = set(sys.modules)
        handlers = _log_handlers()
        try:
            return super()._perform(call, file)
        finally:
            self._imported |= sys.modules.keys() - known
            self._handlers |= _log_handlers() - handlers

    def _forget_modules(self) -> None:
        for name in self._imported:
            module = sys.modules.get(name)
            if self._edits.is_own(getattr(module, "__dict__", {}).get("__file__") or ""):
                del sys.modules[name]
                package, _, attribute = name.rpartition(".")
                # `from package import attribute` would still find the old module.
                getattr(sys.modules.get(package), "__dict__", {}).pop(attribute, None)
        while self._handlers:  # the next import adds them again, and each line would be logged twice
            logger, handler = self._handlers.pop()
            logger.removeHandler(handler)
            handler.close()
        importlib.invalidate_caches()
        self._edits.reset()


def _log_handlers() -> set[tuple[logging.Logger, logging.Handler]]:
    loggers = logging.root, *logging.root.manager.loggerDict.values()
    return {
        (logger, handler)
        for logger in loggers
        if isinstance(logger, logging.Logger)
        for handler in logger.handlers
        if isinstance(handler, logging.StreamHandler)
    }
