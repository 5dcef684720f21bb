"""This module makes the single-process lab, which has no job process to replace, follow a job's edits."""

import importlib
import logging
import sys
from importlib.machinery import EXTENSION_SUFFIXES
from typing import IO, Any

from app.jobs.execution.calls import Call, Check, Cut
from app.mapreduce import job_code
from app.mapreduce.job_process import InProcess
from app.project.job_edits import ignore_bytecode, is_editable


class ReloadingJobs(InProcess):
    """Runs the calls of all workers. Each upload of a user's own job imports the job's modules again."""

    def __init__(self) -> None:
        ignore_bytecode()
        self._files = job_code.source_files()
        self._imported: set[str] = set()  # by calls; the lab's own modules must stay
        self._handlers: set[tuple[logging.Logger, logging.Handler]] = set()  # added by calls

    def _perform(self, call: Call[Any], file: IO[bytes] | None) -> bytes:
        if isinstance(call, Check | Cut):
            before, self._files = self._files, job_code.source_files()
            if before != self._files or job_code.may_keep_files(call.job, self._files):
                self._forget_modules()
        known = set(sys.modules)
        handlers = _log_handlers()
        try:
            return super()._perform(call, file)
        finally:
            self._imported |= sys.modules.keys() - known
            self._handlers |= _log_handlers() - handlers

    def _forget_modules(self) -> None:
        files = {
            name: getattr(sys.modules.get(name), "__dict__", {}).get("__file__") or ""
            for name in self._imported
        }
        # A package with compiled parts cannot be imported twice.
        compiled = {
            name.partition(".")[0] for name, file in files.items() if file.endswith(tuple(EXTENSION_SUFFIXES))
        }
        for name, file in files.items():
            if is_editable(file) and name.partition(".")[0] not in compiled - {"app"}:
                del sys.modules[name]
                package, _, attribute = name.rpartition(".")
                # `from package import attribute` would still find the old module.
                getattr(sys.modules.get(package), "__dict__", {}).pop(attribute, None)
        while self._handlers:  # the next import adds them again, and each line would be logged twice
            logger, handler = self._handlers.pop()
            logger.removeHandler(handler)
            handler.close()
        importlib.invalidate_caches()


def _log_handlers() -> set[tuple[logging.Logger, logging.Handler]]:
    loggers = logging.root, *logging.root.manager.loggerDict.values()
    return {
        (logger, handler)
        for logger in loggers
        if isinstance(logger, logging.Logger)
        for handler in logger.handlers
        if isinstance(handler, logging.StreamHandler)
    }
