"""This pytest plugin stops the clock of pytest-timeout between a test's setup, call and teardown.

pytest writes its reports between these phases. An alarm at that time would not fail the test, but would end
the whole run with INTERNALERROR.
"""

import signal
from collections.abc import Iterator

import pytest

_REMAINING_S = pytest.StashKey[float]()


@pytest.hookimpl(wrapper=True, tryfirst=True)
def _timed_phase(item: pytest.Item) -> Iterator[None]:
    remaining_s = item.stash.get(_REMAINING_S, 0.0)
    # pytest-timeout removes its handler after a failure, and the alarm would then kill the process.
    if remaining_s and callable(signal.getsignal(signal.SIGALRM)):
        signal.setitimer(signal.ITIMER_REAL, remaining_s)
    try:
        return (yield)
    finally:
        item.stash[_REMAINING_S], _ = signal.setitimer(signal.ITIMER_REAL, 0)


pytest_runtest_setup = _timed_phase
pytest_runtest_call = _timed_phase
pytest_runtest_teardown = _timed_phase
