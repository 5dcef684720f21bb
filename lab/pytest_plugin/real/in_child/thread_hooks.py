"""This module intercepts the exceptions of threads and green threads. The test's own process uses it too."""
# ruff: noqa: SLF001 (eventlet has no public hook for the start of a green thread)

import sys
from collections.abc import Callable
from functools import partial
from typing import Any


def is_normal_end(error: BaseException | None) -> bool:
    """Return whether ``error`` only tells a thread to end."""
    return isinstance(error, SystemExit) or type(error).__name__ == "GreenletExit"


def watch_threads(threading: dict[str, Any], add: Callable[[BaseException | None], None]) -> None:
    """See a Thread's exception before ``threading.excepthook`` does, which a program can replace.

    Args:
        threading: The globals of the module ``threading``, or of a copy.
        add: Receives each exception.
    """
    make_hook = threading["_make_invoke_excepthook"]

    def note_and_invoke(invoke: Callable[[Any], None], thread: Any) -> None:
        if not is_normal_end(sys.exception()):
            add(sys.exception())
            invoke(thread)

    threading["_make_invoke_excepthook"] = lambda: partial(note_and_invoke, make_hook())


def watch_green_threads(
    greenthread: Any, run: Callable[..., Any], forget: Callable[[BaseException], None]
) -> None:
    """Wrap the start of every green thread, and the wait for its result.

    Args:
        greenthread: The module ``eventlet.greenthread``.
        run: Is called in each new thread with the thread's function and its arguments.
        forget: Is called with each exception that the program receives from a thread's ``wait``.
    """
    main = greenthread.GreenThread.main
    wait = greenthread.GreenThread.wait
    spawn_n = greenthread._spawn_n

    def watched_main(thread: Any, function: Any, arguments: Any, keywords: Any) -> None:
        main(thread, partial(run, function), arguments, keywords)

    def watched_spawn_n(seconds: float, function: Any, arguments: Any, keywords: Any) -> Any:
        return spawn_n(seconds, partial(run, function), arguments, keywords)

    def wait_and_receive(thread: Any) -> Any:
        try:
            return wait(thread)
        except BaseException as error:
            forget(error)
            raise

    greenthread.GreenThread.wait = wait_and_receive
    greenthread.GreenThread.main = watched_main
    greenthread._spawn_n = watched_spawn_n
