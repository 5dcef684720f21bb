"""These tests run the same seeded programs on the tab's greenlet and on the real one, and compare them."""

import random
import threading
from functools import partial
from types import SimpleNamespace

import greenlet as real
import pytest

from browser.shims import greenlet as ours

GREENLETS, STEPS = 4, 60


class ThreadStacks:
    """A thread-based stand-in for the stack switching of ready.js. One thread runs while the others wait."""

    def __init__(self):
        self.gates, self.acting = {}, 0

    def gate(self, number):
        return self.gates.setdefault(number, threading.Semaphore(0))

    def open(self, code):
        self.acting = code >> 1
        if code & 1:
            threading.Thread(target=lambda: self.open(ours.begin()), daemon=True).start()
        else:
            self.gate(self.acting).release()

    def change(self, code):
        current = self.acting
        self.open(code)
        assert self.gate(current).acquire(timeout=20), "nobody goes on"


@pytest.fixture
def on_threads(monkeypatch):
    """Make the tab's greenlet switch between threads instead of the browser's stacks."""
    stacks = ThreadStacks()
    monkeypatch.setattr(ours, "select", SimpleNamespace(poll=lambda: SimpleNamespace(poll=stacks.change)))


class RandomProgram:
    """A random program in which greenlets switch, throw, return and raise as the seed determines.

    ``seen`` records what each greenlet observed.
    """

    def __init__(self, package, seed):
        self.package, self.choose = package, random.Random(seed)
        self.steps, self.seen = iter(range(STEPS)), []
        self.greenlets = [package.getcurrent()]
        for me in range(1, GREENLETS + 1):
            self.greenlets.append(
                package.greenlet(partial(self.begin, me), self.choose.choice(self.greenlets))
            )
        for _ in range(STEPS):
            self.act(0)

    def begin(self, me, *given, **named):
        self.seen.append((me, given, named))
        return self.act(me)

    def act(self, me):
        try:
            for step in self.steps:
                received = self.switch(me, step, self.choose.choice(self.greenlets), self.choose.random())
                self.seen.append(
                    (me, step, repr(received), [(bool(member), member.dead) for member in self.greenlets])
                )
        except (KeyError, ValueError, self.package.GreenletExit) as error:
            self.seen.append((me, repr(error)))
            if me and self.choose.random() < 0.5:
                raise
        return me

    def switch(self, me, step, target, what):
        if what < 0.15 and me:
            raise KeyError(f"{me} raises at {step}")
        if what < 0.3:
            return target.throw(self.choose.choice([self.package.GreenletExit, ValueError("thrown")]))
        return target.switch(step, by=me) if what < 0.4 else target.switch(step)


@pytest.mark.parametrize("seed", range(60))
def test_tab_greenlet_behaves_like_the_real_greenlet(seed, on_threads):
    assert RandomProgram(ours, seed).seen == RandomProgram(real, seed).seen
