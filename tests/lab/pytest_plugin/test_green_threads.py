"""This test checks the hub on which a test runs when it uses real servers."""

from tests.commands import python

# The hub calls poll only while some thread waits for a socket.
COUNT_WAITS = """
import socket, eventlet
from eventlet import hubs
from lab.pytest_plugin.runner.green_threads import patch_threads
patch_threads(False, eventlet.sleep)
ours, theirs = socket.socketpair()
eventlet.spawn(ours.recv, 1)
hub, waits = hubs.get_hub(), []
hub.wait = lambda seconds, wait=hub.wait: waits.append(wait(seconds))
for _ in range(20):
    eventlet.sleep(0.002)
print(len(waits))
"""


def test_the_hub_does_not_spin_while_it_waits_for_a_timer():
    assert int(python("-c", COUNT_WAITS, check=True).stdout) < 100
