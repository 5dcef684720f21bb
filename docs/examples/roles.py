"""Run one role of the three scripts in this process, with the scripts' own classes.

    python roles.py worker       prints its copy of the configuration
    python roles.py master       changes the configuration
    python roles.py backup       stores and acknowledges jobs; run only one, because two would share a folder
    python roles.py primary      writes orders, and prints the answers
    python roles.py replica 1    keeps replica 1 alive; start at least three, with the numbers 1 to 5
    python roles.py client       writes and reads the replicated object

Every role repeats its work every two seconds, and ends after five minutes or at Ctrl-C. The roles meet below
the znode ROOT, on the servers in ZK_HOSTS. docs/guides/term-project.md uses this file in three ways.
"""

import logging
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NodeExistsError

sys.path.append(str(Path(__file__).parent / "../.."))  # a copy beside the three scripts needs no such line

from demo_easy_eventual import Master, TooManyConflicts, Worker
from demo_hard_quorum import N, NoQuorum, OutcomeUnknown, QuorumClient
from demo_medium_primary_backup import NO_REPLY, ZK_HOSTS, Backup, Primary, connect, say

ROOT = "/roles"  # choose another one if you share the servers with other students
INTERVAL_S = 2
LIFETIME_S = 300  # a process in a pod can outlive its terminal, so it must end by itself


def rounds() -> Iterator[int]:
    """Yield 1, 2, 3 and so on, with a pause after each number, until the lifetime is over."""
    end = time.monotonic() + LIFETIME_S
    number = 1
    while time.monotonic() < end:
        yield number
        number += 1
        time.sleep(INTERVAL_S)


def worker(zk: KazooClient) -> None:
    """Print the copy of the configuration that a watch on ``zk`` keeps up to date."""
    copy = Worker(zk)
    for _ in rounds():
        say(f"My copy is {copy.global_app_config}.")


def master(zk: KazooClient) -> None:
    """Change chunk_size in every round, through ``zk``."""
    for number in rounds():
        try:
            Master(zk).master_push_update({"chunk_size": number})
        except TooManyConflicts:
            say(f"chunk_size {number}: failed")
        except NO_REPLY:
            say(f"chunk_size {number}: in doubt")


def backup(zk: KazooClient) -> None:
    """Replicate the jobs that a watch on ``zk`` finds."""
    Backup(zk, Path(tempfile.gettempdir(), "roles", "backup"))
    say("The backup is ready.")
    time.sleep(LIFETIME_S)


def primary(zk: KazooClient) -> None:
    """Write one order in every round through ``zk``, and print the answer."""
    server = Primary(zk, Path(tempfile.gettempdir(), "roles", "primary"))
    for number in rounds():
        try:
            status = server.master_synchronous_write(b"order-%d" % number)["status"]
        except TimeoutError:
            status = "in doubt"
        say(f"order-{number}: {status}")


def replica(zk: KazooClient, i: str) -> None:
    """Keep replica ``i`` alive. Its ephemeral znode disappears when the session ``zk`` ends."""
    for _ in rounds():
        # The znode of a killed predecessor stays until that process's session has expired.
        with suppress(NodeExistsError, *NO_REPLY):
            zk.create(f"/nodes/worker-{i}", ephemeral=True, makepath=True)
            say(f"Replica {i} is alive.")


def client(zk: KazooClient) -> None:
    """Write and read one value in every round, through ``zk``."""
    quorum = QuorumClient(zk)
    with suppress(NodeExistsError):  # an earlier client has created the object
        zk.retry(quorum.create_object, "x")
    for number in rounds():
        try:
            quorum.quorum_write(b"value-%d" % number, "x")
            say(f"wrote value-{number}, read {quorum.quorum_read('x').decode()}")
        except (NoQuorum, OutcomeUnknown) as error:
            say(f"{type(error).__name__}: {error}")


def main(arguments: list[str]) -> None:
    """Play the role that the command line's ``arguments`` name."""
    roles = {role.__name__: role for role in (worker, master, backup, primary, client)}
    is_replica = arguments in (["replica", str(i)] for i in range(1, N + 1))
    if not is_replica and " ".join(arguments) not in roles:
        sys.exit(f"name one role: {', '.join(roles)}, or replica with a number from 1 to {N}")
    logging.getLogger("kazoo.client").setLevel(logging.ERROR)  # it warns of every attempt to connect
    with suppress(KeyboardInterrupt), ExitStack() as session:
        try:
            zk = session.enter_context(connect(ROOT))
        except (*NO_REPLY, KazooException, ValueError) as error:
            remedy = "start a server, and check ZK_HOSTS and ZK_AUTH"
            sys.exit(f"cannot use ZooKeeper at {ZK_HOSTS} ({error!r}): {remedy}")
        if is_replica:
            replica(zk, arguments[1])
        else:
            roles[arguments[0]](zk)


if __name__ == "__main__":
    main(sys.argv[1:])
