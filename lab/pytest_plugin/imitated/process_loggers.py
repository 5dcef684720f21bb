"""This module keeps the settings that a process gives to a logger from all other processes.

The loggers themselves stay shared, because the shared libraries hold references to them.
"""

import logging
import sys
from typing import Any

from lab.pytest_plugin.imitated.process_threads import ProcessThreads, current

_SETTINGS = ("level", "handlers", "disabled", "propagate")


def separate_loggers() -> None:
    """Let ``logging`` know about processes, until the run ends."""
    add_handler = logging.Logger.addHandler
    get_logger = logging.root.manager.getLogger
    known: set[tuple[ProcessThreads, str]] = set()

    def set_own_value(logger: logging.Logger, name: str, value: Any) -> None:
        if name in _SETTINGS and name in vars(logger) and (owner := current()):
            owner.values.detach(vars(logger), name)
            caller = sys._getframe(1).f_globals.get("__name__")  # noqa: SLF001 (it is documented)
            if name == "disabled" and caller != "logging.config":
                known.add((owner, logger.name))
        object.__setattr__(logger, name, value)

    def add_own_handler(logger: logging.Logger, hdlr: logging.Handler) -> None:
        if current():
            logger.handlers = list(logger.handlers)
        add_handler(logger, hdlr)

    def get_own_logger(name: str) -> logging.Logger:
        logger = get_logger(name)
        if (owner := current()) and (owner, name) not in known:
            known.add((owner, name))
            # logging.config disables the existing loggers, but this one is new to the process.
            owner.values.share(vars(logger), "disabled")
        return logger

    def is_enabled(logger: logging.Logger, level: int) -> bool:  # the original has a cache
        return not logger.disabled and logger.manager.disable < level >= logger.getEffectiveLevel()

    methods = {"__setattr__": set_own_value, "addHandler": add_own_handler, "isEnabledFor": is_enabled}
    for name, method in methods.items():
        setattr(logging.Logger, name, method)
    vars(logging.root.manager)["getLogger"] = get_own_logger
