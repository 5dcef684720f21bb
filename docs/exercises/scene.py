"""This module supports scenarios that users have written in Python. Such a scenario is a demo with one act.

The shipped exercises are scenario files for ``make play``, and do not use this module.

A scenario is scripted: each fault is injected at exactly the point where it exposes the bug, so one run is
enough. Without the exercise's patch, a scenario ends with ``VERDICT held`` and exit status 0. With the patch,
it ends with ``VERDICT violated`` and exit status 1. Scenarios accept the options of the demos, such as
``--step``, ``--history FILE`` and ``--timeline FILE``.
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, NoReturn, Protocol, TypeVar

from app._old_names import OldNames
from app.checker.history import History
from app.checker.linearizability import check_registers
from app.checker.verdict import Verdict
from app.consistency.engine.replicas import Replicas
from app.consistency.quorum import Register
from app.demo.demo_run import Demo, exit_process, run_demo
from app.demo.quorum_replicas import ReplicaSet
from app.demo.stage import Stage
from app.errors import BadSettingError, InDoubt
from app.harness.register_client import RegisterClient
from app.harness.server_control import ServerControl, ServerStatus


class HasStage(Protocol):
    """The participants of a scenario: any object that has the demo harness as its ``stage``."""

    stage: Stage


Group = TypeVar("Group", bound=HasStage)

# The timeout of an operation. It is long enough for a busy machine, and short enough to watch it expire.
OPERATION_TIMEOUT_S = 3.0


def run_exercise(
    name: str,
    opening: Callable[[Stage], Group],
    act: Callable[[Group], None],
    judge: Callable[[History], Verdict] = check_registers,
) -> NoReturn:
    """Run the scenario of an exercise, print the verdict, and exit the process.

    Args:
        name: The exercise's name, which is also the name of its module and of its patch.
        opening: Starts the participants and returns them.
        act: Runs the scenario on those participants.
        judge: Checks the recorded history. The default checks for linearizability.
    """

    def perform(group: Group, protocol: str) -> None:
        if protocol == "full":  # an exercise has no naive version
            group.stage.perform(act, group)

    scene = Demo(
        name=name,
        program=f"docs.exercises.{name}",
        claim=f"Run the scenario of the exercise {name}, which docs/guides/exercises.md describes.",
        guarantee="the protocol's invariant",
        opening=opening,
        play=perform,
        judge=judge,
        failure_replay=Path(f"replay-{name}.html"),
    )
    exit_process(run_demo(scene, ["--participants", "local", "--protocol", "full", *sys.argv[1:]]))


class QuorumScenario:
    """Five quorum replicas that fail independently, with clients whose operations are recorded.

    Attributes:
        stage: The demo harness.
        replica_set: The replicas and their hosts, which are numbered from 1.
        object_id: The object that the clients of the current act read and write.
    """

    def __init__(self, stage: Stage) -> None:
        self.stage = stage
        self.replica_set = ReplicaSet(stage)
        self.replica_set.bring()
        self.object_id = ""

    def act(self, title: str) -> None:
        """Begin an act with a new object, and with all hosts up."""
        self.stage.story.act(title)
        self.object_id = self.stage.unique("exercise")
        self.replica_set.up()

    def client(self, name: str, clients: list[Any] | None = None, **options: Any) -> RegisterClient:
        """Return a client of the current object.

        Args:
            name: The client's name in the history.
            clients: One ZooKeeper client for each replica. By default, each replica is reached through the
                link of its host.
            **options: Keyword arguments for ``Register``.
        """
        replicas = Replicas(self.object_id, clients or self.replica_set.clients)
        settings = {"timeout_s": OPERATION_TIMEOUT_S, "choose": self.stage.choose, **options}
        register = Register(replicas, self.replica_set.quorum, **settings)
        self.stage.at_the_end(register.close)
        register.create()
        return RegisterClient(name, self.stage.key(self.object_id), register, self.stage.recorder)

    def write_everywhere(self, client: RegisterClient, word: str = "green") -> str:
        """Write a new value named ``word``, wait until all five replicas have it, and return the value."""
        value = self.replica_set.new_value(word)
        client.write(value)
        everywhere = [value] * len(self.replica_set.hosts)
        self.stage.require(lambda: self.values() == everywhere, f"all replicas have {value}")
        self.stage.story.say(f"A client writes {value}, and all five replicas store it.")
        return value

    def write_in_doubt(self, client: RegisterClient, only: int, word: str = "blue") -> str:
        """Write a new value that reaches only one replica, and return the value.

        Args:
            client: A client whose ``on_answer`` callback crashes the other hosts during the write.
            only: The replica that is expected to store the value.
            word: The name of the value.
        """
        value = self.replica_set.new_value(word)
        with suppress(InDoubt):
            client.write(value)
        client.close()  # no request of this write is still in flight
        holders = [index for index, held in enumerate(self.values(), 1) if held == value]
        self.stage.require(lambda: holders == [only], f"only replica {only} has {value}", 0)
        self.stage.story.say(
            f"A client writes {value}. Replica {only} stores it, but the other hosts crash. "
            "The write is in doubt: it may or may not take effect."
        )
        return value

    def read(self, client: RegisterClient, name: str, *numbers: int) -> object:
        """Read while only the hosts ``numbers`` are up. Print the value under ``name``, and return it."""
        self.replica_set.only(*numbers)
        found = client.read()
        client.close()
        self.stage.story.say(
            f"{name.capitalize()} reads from replicas {', '.join(map(str, numbers))} and gets {found}."
        )
        return found

    def values(self) -> list[str]:
        """Return the value of each replica, read directly from its znode."""
        return [value for _, _, value in self.replica_set.holdings(self.object_id)]

    def show(self) -> None:
        """Print the version and the value of each replica."""
        self.stage.story.say("The replicas hold these values. A version is (counter, id).")
        self.stage.story.table(("replica", "version", "value"), self.replica_set.holdings(self.object_id))


class ServerPartition:
    """Divides ZooKeeper's servers into one follower and the others, so that the two can be partitioned.

    The follower needs three seconds to notice that it has lost the leader. Until then it answers reads with
    data that may be stale. The constructor connects the stage and all later participants to the others.

    Attributes:
        follower: The connection string of the follower.
        others: The connection string of the other servers.

    Raises:
        BadSettingError: The run has no control over its servers.
    """

    def __init__(self, stage: Stage) -> None:
        if stage.servers is None:
            raise BadSettingError(
                "this scenario injects faults into ZooKeeper's servers, so it must start them itself: "
                "unset ZK_HOSTS, and put `python -m lab run --` before the command"
            )
        self._stage = stage
        self._servers: ServerControl = stage.servers
        found: list[ServerStatus] = []

        def has_a_follower() -> bool:  # a busy server may not report its role at once
            found[:] = self._servers.status()
            return any(server.mode == "follower" for server in found)

        stage.require(has_a_follower, "a ZooKeeper server is a follower")
        self._follower = next(server for server in found if server.mode == "follower")
        self.follower = self._follower.hosts
        self.others = ",".join(server.hosts for server in found if server is not self._follower)
        stage.hosts = self.others
        stage.client = stage.session()

    @contextmanager
    def apart(self) -> Iterator[None]:
        """Partition the follower from the other servers during the block. Clients stay connected at first."""
        self._stage.recorder.fault("partition server", self._follower.index)
        self._servers.partition(self._follower.index)
        try:
            yield
        finally:
            self._servers.heal(self._follower.index)
            self._servers.mend()
            self._stage.recorder.fault("mend servers")


with OldNames(globals()):
    Five = QuorumScenario
    OnStage = HasStage
    PATIENCE_S = OPERATION_TIMEOUT_S
    TwoSides = ServerPartition
    play = run_exercise
