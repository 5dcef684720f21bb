"""These tests check which signals ask a command to exit."""

import os
import signal
import subprocess
import sys
import time

import pytest

from lab.interrupts import Interrupted, Interrupts
from tests.commands import ROOT, ended

PROGRAM = """
import signal, sys
from lab.interrupts import Interrupts

with Interrupts() as interrupts:
    signal.raise_signal(int(sys.argv[1]))
print(interrupts.signum)
"""
LAB = """
import os, sys
from lab import interrupts

interrupts.EXIT_TIMEOUT_S = 0.1
with interrupts.Interrupts() as signals:
    sys.exit(signals.run([sys.executable, "-c", sys.argv[1]], os.environ))
"""
PROMPT = """
import os, signal

signal.signal(signal.SIGINT, lambda *_: os.write(1, b"interrupted\\n"))
os.write(1, b"ready\\n")
raise SystemExit(int(input()))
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


@pytest.fixture
def after_ctrl_c():
    """The process of a lab in a terminal, whose command has just survived Ctrl-C, and the keyboard."""
    keyboard, terminal = os.openpty()
    command = [sys.executable, "-c", LAB, PROMPT]
    with subprocess.Popen(command, cwd=ROOT, stdin=terminal, stdout=subprocess.PIPE, process_group=0) as lab:
        try:
            assert lab.stdout.readline() == b"ready\n"
            os.killpg(lab.pid, signal.SIGINT)
            assert lab.stdout.readline() == b"interrupted\n"
            yield lab, keyboard
        finally:
            os.close(keyboard)  # this ends the command's input
            os.close(terminal)


def test_a_command_that_survives_ctrl_c_goes_on(after_ctrl_c):
    lab, keyboard = after_ctrl_c
    time.sleep(1)  # several times EXIT_TIMEOUT_S

    os.write(keyboard, b"7\n")

    assert lab.wait(60) == 7


def test_sigterm_after_ctrl_c_ends_the_command(after_ctrl_c):
    lab, _ = after_ctrl_c

    lab.terminate()

    assert lab.wait(60) in (128 + signal.SIGTERM, 128 + signal.SIGKILL)


def test_no_command_starts_after_ctrl_c(tmp_path):
    interrupts = Interrupts()
    interrupts.signum = signal.SIGINT

    with pytest.raises(Interrupted):
        interrupts.run(["touch", str(tmp_path / "started")], os.environ)

    assert list(tmp_path.iterdir()) == []
