"""These tests check that a child process is always stopped, and gets its grace period first."""

import errno
import os
import signal
import sys
from subprocess import PIPE

import pytest

from app.os_support import IS_POSIX
from app.project.subprocesses import running, signal_group, stop, wait_for_exit

posix_only = pytest.mark.skipif(not IS_POSIX, reason="Windows has neither signals nor process groups")


def sleeper(preparation="pass", grace_s=60, own_session=True):
    """Return a context manager for a child that prints a line when it is ready, and then sleeps."""
    code = f"import os, signal, sys, time; {preparation}; print(flush=True); time.sleep(200)"
    command = [sys.executable, "-c", code]
    return running(command, own_session=own_session, grace_s=grace_s, stdin=PIPE, stdout=PIPE)


def test_ctrl_c_in_the_parent_stops_the_child_and_closes_its_pipes():
    with pytest.raises(KeyboardInterrupt), sleeper() as child:
        raise KeyboardInterrupt
    assert child.returncode is not None
    assert (child.stdin.closed, child.stdout.closed) == (True, True)


def test_a_wait_ends_at_its_limit():
    with sleeper() as child:
        assert not wait_for_exit(child, -1)


@posix_only
def test_a_child_can_clean_up_before_it_exits():
    with sleeper("signal.signal(signal.SIGTERM, lambda *_: (time.sleep(0.1), sys.exit(7)))") as child:
        child.stdout.readline()
    assert child.returncode == 7


@posix_only
def test_a_child_that_ignores_the_request_is_killed():
    with sleeper("signal.signal(signal.SIGTERM, signal.SIG_IGN)", grace_s=0) as child:
        child.stdout.readline()
    assert child.returncode == -signal.SIGKILL


@posix_only
@pytest.mark.parametrize("own_session", [True, False])
def test_only_a_child_with_its_own_session_leaves_the_terminals_group(own_session):
    with sleeper(own_session=own_session) as child:
        assert (os.getpgid(child.pid) != os.getpgid(0)) == own_session


@posix_only
def test_stopping_a_group_stops_the_grandchildren():
    with sleeper("os.fork() or time.sleep(200)") as child:
        child.stdout.readline()
        stop(child, 60, group=True)
        child.stdout.read()  # returns when both processes have closed the pipe
        assert child.returncode == -signal.SIGTERM


@posix_only
def test_a_group_that_has_just_exited_is_signalled_quietly(monkeypatch):
    def refuse(group, number):
        raise PermissionError(errno.EPERM, "macOS does not signal a group of zombies")

    monkeypatch.setattr(os, "killpg", refuse)
    assert not signal_group(12345, 0)
