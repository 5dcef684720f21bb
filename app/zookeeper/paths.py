"""Every znode path, in one place. No other module builds one.

A demo's run lives under ``/demos/<run>`` (as its client's chroot), where all the paths below stand again.
"""

import re
from collections.abc import Callable, Iterable

CONFIG = "/config/mapreduce_params"
NODES = "/nodes"
ELECTION = "/election"
EPOCH = "/epoch"
HOSTS = "/hosts"
OBJECTS = "/objects"
JOBS = "/jobs"
BOARD = "/board"
ENDED = "/ended"
HISTORY = "/history"
DEMOS = "/demos"
OWNER = "/owner"
CAST = "/cast"

# Created by the first participant and never deleted: a ChildrenWatch on a missing path ends at once.
ROOTS = (NODES, ELECTION, HOSTS, OBJECTS, JOBS, BOARD, ENDED, HISTORY)

# All that we make at the top; and what is there before us, where everybody may create at first.
TOP = (*ROOTS, EPOCH, DEMOS, "/config", CONFIG)
SERVERS_OWN = ("/", "/zookeeper", "/zookeeper/quota")

# One path component: no slash, no "." or "..", nothing that a shell or a file system would mind.
_NAME = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,99}")


def checked(name: str) -> str:
    """``name`` if it can stand as one component of a path and as a file name, else ValueError."""
    if not _NAME.fullmatch(name):
        message = f"{name!r} can't be a name here: letters, digits, '_', '-' and '.', 1 to 100 of them"
        raise ValueError(message)
    return name


def usable(names: Iterable[str]) -> list[str]:
    """Those of a znode's children that we could have made: what else stands there is left alone."""
    return [name for name in names if _NAME.fullmatch(name)]


def seat(name: str | None) -> str:
    """A seat in the election, as ``/election`` lists it. That of None never exists."""
    return f"{ELECTION}/{name}"


def listed(root: str, name: str) -> str:
    """A child of ``root`` as ZooKeeper lists it: such a name is not ours, and is not checked."""
    return f"{root}/{name}"


def _path(template: str) -> Callable[..., str]:
    """Makes a path of the names, which are checked, and the numbers that it is given."""
    return lambda *given: template % tuple(checked(one) if isinstance(one, str) else one for one in given)


# Ephemeral: a participant's role, and the configuration version that it has applied.
node = _path(f"{NODES}/%s")
# Ephemeral: replica i (1..N) of every object is served while this exists.
host = _path(f"{HOSTS}/%d")
# Ephemeral and sequential: ZooKeeper appends the number of a session's place in the lock's queue.
session_lock = _path("/lock-%s-")

object_root = _path(f"{OBJECTS}/%s")
# Version and value of replica i (1..N) of one object.
replica = _path(f"{OBJECTS}/%s/replica_%d")
# The id of the quorum object that holds a job's reduced value.
matrix = _path("%s_matrix")

# A transaction: its payload.
job = _path(f"{JOBS}/%s")
backup_ack = _path(f"{JOBS}/%s/backup_ack")
# The one decision on a transaction.
outcome = _path(f"{JOBS}/%s/outcome")
# How a job is cut into tasks: created once, never computed again.
plan = _path(f"{JOBS}/%s/plan")
phase = _path(f"{JOBS}/%s/%s")
# The attempts at one task: its znode version is the fencing token of the latest.
task = _path(f"{JOBS}/%s/%s/task_%d")
# Ephemeral: somebody is at it.
lock = _path(f"{JOBS}/%s/%s/task_%d/lock")
# What came of a task.
done = _path(f"{JOBS}/%s/%s/task_%d/done")
# What came of a job. Once it exists the payload has been used, and its copies may go.
result = _path(f"{JOBS}/%s/result")
# What is to be done now for a running job. Workers watch the board and nothing else.
board = _path(f"{BOARD}/%s")

# What stays of a transaction that is over and has left /jobs. Asked for by id, and never listed.
ended = _path(f"{ENDED}/%s")
# Some of what has ended, in order: a page is listed at once, and there are few pages.
history_page = _path(f"{HISTORY}/%08d")
# The transaction with this number in the order of ends: page, number, id.
history = _path(f"{HISTORY}/%08d/%010d~%s")

# A demo run's own root.
run = _path(f"{DEMOS}/%s")
# In a run's root: this worker is invited to take part; below it is its mailbox.
cast = _path(f"{CAST}/%s")
# Ephemeral, of the worker's own session: it has come, and this is what it says of its part.
here = _path(f"{CAST}/%s/here")
asks = _path(f"{CAST}/%s/asks")
# One order or question; the answer takes its place.
ask = _path(f"{CAST}/%s/asks/%s")
