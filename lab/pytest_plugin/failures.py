"""This module records the failures of a run where the program cannot catch them.

Python, eventlet and kazoo only print the exception that ends a thread, a watch or a callback. A refusal and
the time limit are exceptions in the program's own code, which a bare ``except:`` would swallow.
"""

import logging
import sys
import threading
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any, NoReturn

from eventlet import getcurrent, greenpool, greenthread, hubs
from eventlet.green import threading as green_threading
from greenlet import GreenletExit

from lab.pytest_plugin.imitated import process_threads
from lab.pytest_plugin.real.in_child.thread_hooks import watch_green_threads, watch_threads

# The loggers that report an exception in a watch or a callback. A state listener's is caught in listeners.py.
_LOGGERS = ("kazoo.handlers.eventlet", "kazoo.recipe.watchers", "kazoo.recipe.cache", "concurrent.futures")


class Failures:
    """Records failures from now until the process ends. Create it before the program is imported.

    Attributes:
        final: The refusals and time limits, oldest first. Nothing takes them back.
        unhandled: The exceptions that no code has received, oldest first. A call of a green thread's
            ``wait`` receives that thread's exception.
        threads: The green threads that are running, oldest first.
        on_process_failure: Is called when an exception has ended the main thread of a process.
    """

    def __init__(self) -> None:
        self.final: list[BaseException] = []
        self.unhandled: list[BaseException] = []
        self.threads: dict[Any, None] = {}
        self.on_process_failure: Callable[[], None] | None = None
        self._interrupted_bugs: dict[Any, NameError] = {}  # by the green thread that waits in its handler
        self._watch_green_threads()
        self._watch_waits()
        for module in (threading, green_threading):  # the latter is a copy, with globals of its own
            watch_threads(module.Thread.run.__globals__, self.add)
        for name in _LOGGERS:
            self._listen_to(logging.getLogger(name))

    def refuse(self, message: str) -> NoReturn:
        """Fail the run, because the program does something that cannot work here."""
        self.final.append(NotImplementedError(message))
        raise self.final[-1] from None

    def add(self, error: BaseException | None) -> None:
        """Note that ``error`` has ended a process, a thread, a watch or a listener."""
        if error is not None and error not in self.unhandled:
            self.unhandled.append(error)
            if (process := process_threads.current()) is not None:
                error.add_note(f"It was raised in the process {process.name}.")
                if getcurrent() is process.main:
                    self.shorten_the_test()

    def forget(self, error: BaseException) -> None:
        """Note that the program has received ``error`` after all."""
        if error in self.unhandled:
            self.unhandled.remove(error)

    def shorten_the_test(self) -> None:
        """Note that a process cannot go on, so that the test probably waits in vain."""
        if self.on_process_failure:
            self.on_process_failure()

    def first(self, ignored: tuple[type[BaseException], ...] = ()) -> BaseException | None:
        """Return the likely cause of all other failures, if there is any.

        Args:
            ignored: The kinds of unhandled exceptions that do not count.
        """
        for error in self.unhandled:
            if not isinstance(error, ignored) and error not in self.final:
                # DataWatch calls a function of two arguments while it handles a TypeError of its own.
                error.__suppress_context__ |= isinstance(error.__context__, TypeError)
                error.add_note("An exception that ends a process, thread, watch or callback fails the test.")
                return next((each for each in self.final if isinstance(each, NotImplementedError)), error)
        return next(iter(self.final), None)

    def _run_thread(self, function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
        thread = getcurrent()
        self.threads[thread] = None
        try:
            return function(*arguments, **keywords)
        except GreenletExit, KeyboardInterrupt:
            raise
        except BaseException as error:
            self.add(error)
            raise
        finally:
            self.threads.pop(thread, None)

    def _watch_green_threads(self) -> None:
        watch_green_threads(greenthread, self._run_thread, self.forget)
        # The event loop prints the exceptions of timers and links, and a pool those of its spawn_n.
        hubs.get_hub().debug_exceptions = True
        hubs.hub.traceback = SimpleNamespace(print_exception=lambda _, error, __: self.add(error))
        greenpool.traceback = SimpleNamespace(print_exc=lambda: self.add(sys.exception()))

    def add_waiting_name_errors(self) -> None:
        """Count each NameError whose thread still waits, as in a ``finally`` block, when the test ends.

        Any other exception may be one that the program expects, and would catch later.
        """
        for error in self._interrupted_bugs.values():
            self.add(error)

    def _watch_waits(self) -> None:
        hub = hubs.get_hub()
        wait = hub.switch

        def switch() -> Any:
            if not isinstance(error := sys.exception(), NameError):
                return wait()
            self._interrupted_bugs[getcurrent()] = error
            try:
                return wait()
            finally:
                self._interrupted_bugs.pop(getcurrent(), None)

        hub.switch = switch

    def _listen_to(self, logger: Any) -> None:
        """Replace the logger's methods. A handler would miss the errors if the program silences kazoo."""
        warning = logger.warning

        def warn(*arguments: Any, exc_info: bool = False) -> None:
            if exc_info:
                self.add(sys.exception())
            else:
                warning(*arguments)

        logger.warning = warn
        logger.exception = lambda *_: self.add(sys.exception())
