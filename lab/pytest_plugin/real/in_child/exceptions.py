"""This module tells the test about each exception that no code handles. The program prints it as usual."""
# ruff: noqa: SLF001 (these libraries have no public hooks for exceptions)

import os
import sys
from collections.abc import Callable
from functools import partial, partialmethod
from types import SimpleNamespace
from typing import Any

from . import channel
from .thread_hooks import is_normal_end, watch_green_threads, watch_threads

# The modules that only log the exception of a watch or a callback, and the names of their loggers.
_LOGGERS = {
    "kazoo.handlers.threading": "log",
    "kazoo.handlers.eventlet": "LOG",
    "kazoo.handlers.gevent": "log",
    "kazoo.recipe.watchers": "log",
    "kazoo.recipe.cache": "logger",
    "concurrent.futures._base": "LOGGER",
}
_KEY = "_zookeeper_test_key"  # the attribute of an exception that has been reported


def report(error: BaseException | None, ends_process: bool = False) -> None:
    """Tell the test that ``error`` has ended a thread, a watch, a listener or the whole process."""
    if error is None or is_normal_end(error) or isinstance(error, KeyboardInterrupt):
        return
    import traceback

    summary = traceback.TracebackException.from_exception(error)
    summary.stack[:] = [frame for frame in summary.stack if not frame.filename.startswith(channel.FOLDER)]
    classes = [(kind.__module__, kind.__name__) for kind in type(error).__mro__]
    key = vars(error).setdefault(_KEY, os.urandom(8))
    places = [(frame.filename, frame.lineno or 1, frame.name) for frame in summary.stack]
    if isinstance(error, SyntaxError) and error.filename:
        places.append((error.filename, error.lineno or 1, "<module>"))
    pids = (os.getpid(), os.getppid())
    channel.ask("fail", key, (classes, str(summary), places), "".join(summary.format()), ends_process, pids)


def _forget(error: BaseException) -> None:
    if key := vars(error).get(_KEY):
        channel.ask("forget", key)


def audit(event: str, arguments: tuple[Any, ...]) -> None:
    """See an exception before ``sys.excepthook`` or ``sys.unraisablehook``, which a program can replace."""
    if event == "sys.excepthook":
        report(arguments[2], ends_process=True)
    elif event == "sys.unraisablehook":
        place = arguments[1].err_msg or ""
        if "atexit" in place or "thread started by" in place:
            report(arguments[1].exc_value)


def _run(is_process: bool, function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
    try:
        return function(*arguments, **keywords)
    except BaseException as error:
        report(error, is_process)
        raise


def _reporting(show: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a function with which a library shows the exception that it has caught."""

    def report_and_show(*arguments: Any, **keywords: Any) -> Any:
        report(sys.exception())
        return show(*arguments, **keywords)

    return report_and_show


def _patch_logger(name: str, module: Any) -> None:
    """Replace the logger's methods. A handler would miss the errors if the program silences kazoo."""
    logger = getattr(module, name)
    warning = logger.warning

    def warn(*arguments: Any, **keywords: Any) -> None:
        if keywords.get("exc_info"):
            report(sys.exception())
        warning(*arguments, **keywords)

    logger.warning = warn
    logger.exception = _reporting(logger.exception)


def _patch_hub(module: Any) -> None:
    """The exception of a timer or a link ends in eventlet's event loop."""

    def report_and_squelch(hub: Any, squelch: Callable[..., None], source: Any, caught: Any) -> None:
        if _KEY not in vars(caught[1]):  # a link may already have received a green thread's exception
            report(caught[1])
        squelch(hub, source, caught)

    for name in ("squelch_exception", "squelch_timer_exception"):
        setattr(module.BaseHub, name, partialmethod(report_and_squelch, getattr(module.BaseHub, name)))


def _patch_pool(module: Any) -> None:
    module.traceback = SimpleNamespace(print_exc=_reporting(module.traceback.print_exc))


def _patch_asyncio(module: Any) -> None:
    """asyncio only logs the exception of a callback, or of a task whose result nobody has asked for."""
    log = module.BaseEventLoop.default_exception_handler

    def report_and_log(loop: Any, context: dict[str, Any]) -> None:
        log(loop, context)
        is_task = hasattr(context.get("future"), "get_coro")
        if (is_task or "handle" in context) and not sys.is_finalizing():  # a report needs imports
            report(context.get("exception"))

    module.BaseEventLoop.default_exception_handler = report_and_log


def _patch_multiprocessing(module: Any) -> None:
    bootstrap = module.BaseProcess._bootstrap

    def watched_bootstrap(process: Any, *arguments: Any, **keywords: Any) -> Any:
        process.run = partial(_run, True, process.run)
        return bootstrap(process, *arguments, **keywords)

    module.BaseProcess._bootstrap = watched_bootstrap


PATCHES: dict[str, Callable[[Any], None]] = {
    "threading": lambda module: watch_threads(vars(module), report),
    "multiprocessing.process": _patch_multiprocessing,
    "asyncio.base_events": _patch_asyncio,
    "eventlet.hubs.hub": _patch_hub,
    "eventlet.greenthread": lambda module: watch_green_threads(module, partial(_run, False), _forget),
    "eventlet.greenpool": _patch_pool,
    **{module: partial(_patch_logger, name) for module, name in _LOGGERS.items()},
}
