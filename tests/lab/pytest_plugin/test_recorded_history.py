"""This test compares the fixture's verdicts on generated histories with a model of a single variable."""

import random
from functools import partial

import pytest

from app.checker.history import Recorder
from lab.pytest_plugin.recorded_history import RecordedHistory


class Rejected(Exception):
    pass


def end_with(error):
    if error:
        raise error


def record_random_operations(history, choose):
    """Record operations one after the other, and return whether one variable can explain the reads."""
    history.write("a", b"first", lambda: None)
    history.read("a", lambda: b"first")
    current, written, in_doubt = b"first", [b"first"], set()
    is_explained = True
    for number in range(4):
        written.append(value := b"value %d" % number)
        error = choose.choice((None, Rejected, TimeoutError))
        history.write(choose.choice("ab"), value, partial(end_with, error))
        if error is None:
            current = value
        elif error is TimeoutError:
            in_doubt.add(value)  # it may take effect at any later time, once
        seen = choose.choice(written) if choose.random() < 0.4 else current
        history.read(choose.choice("ab"), partial(bytes, seen))
        is_explained &= seen == current or seen in in_doubt
        in_doubt.discard(seen)
        current = seen
    return is_explained


def test_the_verdict_agrees_with_the_model():
    outcomes = set()
    for seed in range(300):
        history = RecordedHistory(Recorder(), refused=Rejected, in_doubt=())
        if record_random_operations(history, random.Random(seed)):
            history.check("linearizable")
        else:
            with pytest.raises(pytest.fail.Exception, match="violated"):
                history.check("linearizable")
        outcomes.add(history.verdict.outcome)
    assert outcomes == {"held", "violated"}
