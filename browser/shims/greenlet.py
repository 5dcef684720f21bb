"""This module replaces greenlet in the browser. It implements the part of the API that eventlet uses.

The browser switches stacks with JavaScript Promise Integration (JSPI), which can only suspend a stack
until a promise resolves. So a greenlet that switches tells JavaScript which stack to resume, and then
waits until its own stack is resumed.

Pyodide's ``run_sync`` would go through an event loop, which takes ten times as long. Instead, a switch
calls ``poll`` with no file descriptors and passes the stack's number as the timeout. ready.js handles that
call.

A greenlet that has started and is then abandoned never resumes. The real greenlet package would terminate it.
"""

import select
from collections.abc import Callable
from itertools import count
from types import TracebackType
from typing import Any


class GreenletExit(BaseException):
    """Ends a greenlet quietly. The parent receives it as a return value."""


class greenlet:  # noqa: N801 (the package's name for it)
    """A function that runs on its own stack.

    Attributes:
        run: The function to run.
        parent: The greenlet that continues when this one ends. By default it is the one that created this
            one.
        number: Identifies the stack to JavaScript.
        begun: Whether the greenlet has started.
        dead: Whether the greenlet has ended.
    """

    GreenletExit = GreenletExit
    run: Callable[..., Any]
    parent: Any = None
    number: int

    def __init__(self, run: Callable[..., Any] | None = None, parent: greenlet | None = None) -> None:
        if run is not None:
            self.run = run
        self.parent = _Now.current if parent is None else parent
        self.dead = self.begun = False
        self.number = next(_numbers)

    def __bool__(self) -> bool:
        return self.begun and not self.dead

    @staticmethod
    def getcurrent() -> greenlet:
        """Return the greenlet that is running."""
        return _Now.current

    def switch(self, *args: Any, **kwargs: Any) -> Any:
        """Switch to this greenlet, and return the value that is passed when the caller is resumed."""
        return self._go_on((args, kwargs), None)

    def throw(
        self,
        kind: type[BaseException] | BaseException = GreenletExit,
        value: Any = None,
        trace: TracebackType | None = None,
    ) -> Any:
        """Switch to this greenlet as ``switch`` does, and raise an exception in it."""
        if isinstance(kind, type):
            error = value if isinstance(value, kind) else kind() if value is None else kind(value)
        else:
            error = kind
        return self._go_on(((), {}), error.with_traceback(trace) if trace else error)

    def _go_on(self, given: tuple[tuple[Any, ...], dict[str, Any]], error: BaseException | None) -> Any:
        me, target = _Now.current, _alive(self)
        if self.dead and isinstance(error, GreenletExit):
            given, error = ((error,), {}), None
        if target is not me:
            _Now.given, _Now.error = given, error
            select.poll().poll(_next(target))
            _Now.current, given, error = me, _Now.given, _Now.error
        if error is not None:
            raise error
        args, kwargs = given
        if kwargs:
            return (args, kwargs) if args else kwargs
        return args[0] if len(args) == 1 else args

    def live(self) -> int:
        """Run the greenlet to its end, and return the encoded number of the stack to resume next."""
        _Now.current, (args, kwargs), error = self, _Now.given, _Now.error
        result: Any = None
        try:
            if error is not None:
                raise error
            if args and isinstance(args[0], GreenletExit):  # a child has ended before its parent began
                args = ()
            result = self.run(*args, **kwargs)
        except GreenletExit as ending:
            result, error = ending, None
        except BaseException as raised:  # noqa: BLE001 (raised again in the parent)
            error = raised
        self.dead = True
        _Now.given, _Now.error = ((result,), {}), error
        return _next(_alive(self.parent))


def _alive(candidate: greenlet) -> greenlet:
    """Return the greenlet itself or, if it is dead, its nearest living ancestor."""
    while candidate.dead:
        candidate = candidate.parent
    return candidate


def _next(target: greenlet) -> int:
    """Encode a switch for ready.js: twice the stack's number, plus one if the stack must be created."""
    if target.begun:
        return target.number * 2
    target.begun, _Now.begins = True, target
    return target.number * 2 + 1


class _Now:
    """The running greenlet, and the values or exception that the next greenlet receives."""

    current: greenlet
    begins: greenlet
    given: tuple[tuple[Any, ...], dict[str, Any]] = (), {}
    error: BaseException | None = None


def begin() -> int:
    """Run the greenlet that is about to start. The browser calls this on a new stack."""
    return _Now.begins.live()


_numbers = count(1)
_main = greenlet.__new__(greenlet)
_main.dead, _main.begun, _main.number = False, True, 0
_Now.current = _main
getcurrent = greenlet.getcurrent
