"""These tests press Ctrl-C at exact moments, which a signal from another process hits only by chance."""

import os
import sys

import pytest

from tests.commands import ROOT, python
from tests.repository.shipped_scripts.test_programs import SCRIPTS, roots_in

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform == "win32", reason="Windows has no SIGALRM"),
    pytest.mark.parametrize("script", SCRIPTS.values()),
]

# This program runs a script, and calls its handler as Python does if SIGINT arrives at the start of a call.
INTERRUPT_A_CALL = """
import runpy, signal, sys

script, caller, callee = sys.argv[1:]

def wait_for_a_step(frame, event, _):
    if frame.f_code.co_name == "step":
        sys.setprofile(interrupt)

def interrupt(frame, event, _):
    names = [each.f_code.co_name for each in (frame.f_back, frame) if each]
    if event == "call" and names == [caller, callee]:
        sys.setprofile(None)
        signal.getsignal(signal.SIGINT)(signal.SIGINT, frame)
        print("the call goes on", flush=True)

sys.argv = [script]
sys.setprofile(wait_for_a_step)
runpy.run_module(script, run_name="__main__")
"""
INTERRUPT_A_PAUSE = """
import runpy, signal, sys

class Keyboard:
    def readline(self):
        signal.raise_signal(signal.SIGINT)
        print("still waiting", flush=True)

sys.stdin = Keyboard()
runpy.run_path(sys.argv.pop(), run_name="__main__")
"""
# This program has no session, so no heartbeat wakes the hub.
ENDLESS_STORY = """
import runpy, signal, sys

def loop():
    for _ in range(2):
        signal.raise_signal(signal.SIGINT)
    while True:
        pass

def wait_for_a_socket():
    import eventlet

    with eventlet.listen(("127.0.0.1", 0)) as server:
        signal.raise_signal(signal.SIGINT)
        server.accept()

def replace_the_story(frame, event, _):
    if frame.f_code.co_name == "run_script":
        sys.setprofile(None)
        {story}()

sys.setprofile(replace_the_story)
runpy.run_module("{script}", run_name="__main__")
"""


@pytest.mark.parametrize(
    "call",
    [("_call", "send"), ("fire_timers", "__call__")],
    ids=["kazoo sends a request", "eventlet fires a timer"],
)
def test_ctrl_c_lets_a_library_finish_its_call_and_then_ends_the_script(script, call, place):
    variables = os.environ | {"ZK_HOSTS": place.hosts + place.chroot}

    process = python("-c", INTERRUPT_A_CALL, script, *call, env=variables)

    assert (process.returncode, process.stderr, roots_in(place)) == (130, "", [])
    assert "the call goes on" in process.stdout


@pytest.mark.parametrize("story", ["wait_for_a_socket", "loop"])
def test_ctrl_c_ends_an_endless_wait_and_a_second_one_ends_an_endless_loop(script, story):
    process = python("-c", ENDLESS_STORY.format(script=script, story=story))

    assert (process.returncode, process.stderr) == (130, "")


def test_ctrl_c_ends_a_pause_on_simulated_servers(script, tmp_path):
    (tmp_path / "paused.py").write_text(INTERRUPT_A_PAUSE, encoding="utf-8")

    process = python(
        *("-m", "lab", "run", "--simulated", "--", tmp_path / "paused.py", ROOT / f"{script}.py"),
        env=os.environ | {"DEMO_PAUSE": "1"},
    )

    assert process.returncode == 130, process.stderr
    assert "still waiting" not in process.stdout
