"""This package lets the test cases use a submission that runs in another process.

The *judge* is the process with the test cases. It trusts nothing that it receives: messages are JSON, it
imports no module that a message names, and it performs requests only on the objects that it has lent.

peer           sends requests and serves those of the other process, so that callbacks work
transfer       encodes objects, and keeps both processes' copies of a changed object equal
copies         says which objects are copied, and takes them apart
constants      finds a course module's constants, and undoes changes to them
error_classes  copies an exception class that only one process has
proxies        stands in for every other object, and performs what a proxy asks for
patches        passes a test case's patches and seeds of the standard library on
"""

from homework.grading.remote.constants import restoring_constants
from homework.grading.remote.patches import PatchWatch
from homework.grading.remote.peer import Channel, Disconnected, Peer

__all__ = ["Channel", "Disconnected", "PatchWatch", "Peer", "restoring_constants"]
