"""This module keeps a submission's log handlers from piling up.

The grader loads a file many times in one process. If each load added its handlers again, a correct answer
could spend its CPU time on logging.
"""

import logging
from collections.abc import Iterator
from contextlib import contextmanager, suppress

_Handlers = set[tuple[logging.Logger, logging.Handler]]
_of_earlier_loads: _Handlers = set()


@contextmanager
def replacing_log_handlers() -> Iterator[None]:
    """Let each handler that the block adds replace those of its logger and class from earlier blocks."""
    before = _all_handlers()
    yield
    added = _all_handlers() - before
    kinds = {(logger, type(handler).__qualname__) for logger, handler in added}
    for logger, handler in list(_of_earlier_loads):
        if (logger, type(handler).__qualname__) in kinds:
            _of_earlier_loads.remove((logger, handler))
            logger.removeHandler(handler)
            if isinstance(handler, logging.FileHandler):
                with suppress(OSError, ValueError):  # a full disk must not fail the load
                    handler.close()
    _of_earlier_loads.update(added)


def _all_handlers() -> _Handlers:
    named = [each for each in logging.root.manager.loggerDict.values() if isinstance(each, logging.Logger)]
    return {(logger, handler) for logger in (logging.root, *named) for handler in logger.handlers}
