"""These tests check which signals ask a command to exit."""

import signal
import sys

import pytest

from tests.commands import ended

PROGRAM = """
import signal, sys
from lab.interrupts import Interrupts

with Interrupts() as interrupts:
    signal.raise_signal(int(sys.argv[1]))
print(interrupts.signum)
"""


def noted(number, *launcher):
    """Return the signal that a process has noted after it has received the signal `number`."""
    before = signal.signal(signal.SIGHUP, signal.SIG_DFL)  # pytest itself may run under nohup
    try:
        return ended(*launcher, sys.executable, "-c", PROGRAM, str(int(number))).stdout.strip()
    finally:
        signal.signal(signal.SIGHUP, before)


def test_a_closed_terminal_ends_a_command():
    assert noted(signal.SIGHUP) == str(int(signal.SIGHUP))


def test_a_closed_terminal_does_not_end_a_command_under_nohup():
    assert noted(signal.SIGHUP, "nohup") == "None"


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_the_other_signals_end_a_command_under_nohup(number):
    assert noted(number, "nohup") == str(int(number))
