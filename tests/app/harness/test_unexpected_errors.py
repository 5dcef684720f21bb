"""An exception that Python, eventlet, kazoo or a catch-all would only print puts a run in doubt."""

import errno
import json
import logging
import threading
from contextlib import suppress

import eventlet
import pytest
from eventlet.green import threading as green_threading
from kazoo.exceptions import ConnectionLoss
from kazoo.handlers.eventlet import SequentialEventletHandler
from kazoo.protocol.states import Callback

from app.checker.verdict import Verdict
from app.errors import BadSettingError, InDoubt, Refused
from app.exception_hooks import describe, report_from_other_process
from app.harness.unexpected_errors import UnexpectedErrors

HELD = Verdict("held", "nothing is wrong")


def bug():
    return json.loads("{")


def raising(error):
    def function():
        raise error

    return function


def in_a_thread(module):
    thread = module.Thread(target=bug)
    thread.start()
    thread.join()


def in_a_watch():
    handler = SequentialEventletHandler()
    handler.start()
    handler.dispatch_callback(Callback("watch", bug, ()))
    handler.stop()


def in_a_catch_all():
    silenced = logging.getLogger("silenced")
    silenced.setLevel(logging.CRITICAL)
    try:
        bug()
    except ValueError:
        silenced.exception("the loop goes on")


def after(action):
    errors = UnexpectedErrors()
    with errors.watching():
        action()
        eventlet.sleep(0)
    return errors


PLACES = {
    "spawn": lambda: eventlet.spawn(bug),
    "spawn_n": lambda: eventlet.spawn_n(bug),
    "pool": lambda: eventlet.GreenPool().spawn_n(bug),
    "green Thread": lambda: in_a_thread(green_threading),
    "Thread": lambda: in_a_thread(threading),
    "watch": in_a_watch,
    "catch-all": in_a_catch_all,
}


@pytest.mark.filterwarnings("ignore::pytest.PytestUnhandledThreadExceptionWarning")
@pytest.mark.parametrize("place", PLACES)
def test_the_verdict_names_the_exception_and_its_line_outside_the_libraries(place):
    verdict = after(PLACES[place]).qualify(HELD)
    assert verdict.outcome == "in doubt"
    assert "JSONDecodeError" in verdict.sentence
    assert f"(test_unexpected_errors.py, line {bug.__code__.co_firstlineno + 1})" in verdict.sentence


def test_a_violation_takes_precedence():
    violated = Verdict("violated", "a read was stale")
    assert after(PLACES["spawn"]).qualify(violated) is violated


@pytest.mark.parametrize("error", [Refused(), InDoubt(""), ConnectionLoss(), OSError(errno.ENOSPC, "full")])
def test_the_outcome_of_an_operation_or_of_a_fault_is_expected(error):
    assert after(lambda: eventlet.spawn(raising(error))).qualify(HELD) is HELD


@pytest.mark.parametrize("error", [BadSettingError(), FileNotFoundError(errno.ENOENT, "absent")])
def test_a_mistake_is_unexpected_even_if_its_type_resembles_a_faults(error):
    assert after(lambda: eventlet.spawn(raising(error))).qualify(HELD).outcome == "in doubt"


def test_an_exception_that_a_waiting_thread_handles_is_expected():
    def handle():
        with suppress(ValueError):
            eventlet.spawn(bug).wait()

    assert after(handle).qualify(HELD) is HELD


def test_a_repeated_exception_is_printed_once(capsys):
    after(lambda: [eventlet.spawn(bug) for _ in range(3)])
    assert capsys.readouterr().err.count("in bug") == 1


def test_an_exception_after_the_run_does_not_count():
    errors = after(lambda: None)
    in_a_catch_all()
    assert errors.first is None


def test_a_collector_outlasts_an_older_one():
    older, younger, error = UnexpectedErrors(), UnexpectedErrors(), logging.Logger.error
    older.start()
    with younger.watching():
        older.stop()
        in_a_catch_all()
    assert (older.first, bool(younger.first), logging.Logger.error) == (None, True, error)


def test_the_description_from_a_child_process_is_kept():
    assert (
        after(lambda: report_from_other_process("KeyError (a.py, line 3)")).first == "KeyError (a.py, line 3)"
    )


def test_a_description_is_one_short_line():
    assert describe(ValueError("x" * 1000 + "\nmore")) == "ValueError: " + "x" * 200
