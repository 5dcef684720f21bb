"""This module provides the causal demo's three replicas, and what its acts need to tell their stories."""

import re
from collections.abc import Callable, Collection, Sequence
from functools import partial
from typing import Any

from app.checker.causal_checks import check_models
from app.checker.history import History
from app.consistency import causal
from app.consistency.causal import ALL_GUARANTEES, NAIVE, REPLICAS, ZERO, Guarantee, Replica, Write
from app.consistency.engine.replicas import ReplicaHost, Replicas
from app.consistency.quorum import Quorum, Register
from app.demo.causal.network import Network, ReplicaActor
from app.demo.console_output import unbreakable
from app.demo.participants import Participant
from app.demo.stage import Stage
from app.demo.waiting import DEFAULT_TIMEOUT_S
from app.harness.causal_client import RecordedClient, replica_name
from app.harness.register_client import RegisterClient
from app.trace import hooks
from app.zookeeper import client as zk, paths

WAIT_S = 0.5  # how long a replica that is behind waits before it refuses


class ReplicaGroup:
    """Three replicas. Each act gets an empty store on them, so that its vectors begin at zero.

    ``group[2]`` is replica 2.

    Attributes:
        stage: The demo's harness.
        network: The links between the replicas.
        participants: The participant that runs each replica, by the replica's number.
    """

    def __init__(self, stage: Stage) -> None:
        self.stage = stage
        self.network = Network(stage)
        self.participants: dict[int, Participant] = {}
        self._store = ""
        self._began_ns = 0
        self._disks: dict[int, Any] = {}
        self._links: dict[int, dict[int, Any]] = {index: {} for index in REPLICAS}
        for index in REPLICAS:
            name = replica_name(index)
            hooks.add_participant(name)
            for peer in sorted(set(REPLICAS) - {index}):
                self._links[index][peer] = link = self.network.connect(index, peer)
                hooks.name_client(link, owner=name, via=replica_name(peer))
            actor = ReplicaActor(stage, self.network, index, partial(self._roles, index))
            self.participants[index] = stage.add_participant(name, actor)

    def _roles(self, index: int, disk: Any) -> list[Replica]:
        self._disks[index] = disk
        hooks.name_client(disk, owner=replica_name(index))
        return [Replica(self._store, index, disk, self._links[index])] if self._store else []

    def __getitem__(self, index: int) -> Replica:
        replica: Replica = self.participants[index].role
        return replica

    # -- The beginning and the end of an act --

    def act(self, title: str, question: str | None = None) -> None:
        """Begin an act with an empty store. The arguments are those of ``Story.act``."""
        self.stage.story.act(title, question)
        self.open_new_store()

    def open_new_store(self) -> None:
        """End all faults, and replace the replicas with those of an empty store."""
        self.heal()
        self._began_ns = self.stage.recorder.clock()
        self._store = self.stage.unique("store")
        # create_store sends other requests, which would change the run of every seed.
        inboxes = tuple(paths.inbox(self._store, index) for index in causal.REPLICAS)
        zk.ensure(self.stage.client, inboxes, zk.Deadline(zk.STEP_S))
        for index, participant in self.participants.items():
            if participant.body.roles:
                self[index].stop()
            # The replica's own server may lag behind the one that has created the store.
            zk.wait(self._disks[index].sync_async("/"), zk.Deadline(DEFAULT_TIMEOUT_S))
            participant.body.roles = self._roles(index, self._disks[index])
            self[index].start()
        for index in REPLICAS:
            self[index].wait_for(ZERO, DEFAULT_TIMEOUT_S)
        self.stage.story.look_with(self.stage.chroot + paths.store_replica(self._store, 1))

    def check(self, guarantee: Guarantee) -> None:
        """Print the checker's verdict on one guarantee, for the operations of the current act."""
        operations = self.stage.history(self.stage.protocol).operations
        own = History(tuple(operation for operation in operations if operation.invoked_ns >= self._began_ns))
        self.stage.story.verdict_of(check_models(own, [guarantee])[guarantee])

    def audit(self, keys: Sequence[str]) -> None:
        """Record what each replica holds, so that the checker can tell whether they have converged."""
        for index in REPLICAS:
            auditor = self.client(replica_name(index))
            for key in keys:
                auditor.read(self[index], key)

    # -- Clients and keys --

    @property
    def is_naive(self) -> bool:
        """Whether the naive version is being shown."""
        return self.stage.protocol == "notes"

    def client(self, name: str, guarantees: Collection[Guarantee] = ALL_GUARANTEES) -> RecordedClient:
        """Return a new client with these guarantees, or with none while the naive version is shown."""
        chosen = NAIVE if self.is_naive else guarantees
        return RecordedClient(self.stage.recorder, name, chosen, wait_s=WAIT_S, prefix=self.stage.key(""))

    def key(self, name: str) -> str:
        """Return ``name``, with a number if this version has used it before, as a repeated act has."""
        unique = self.stage.unique(self.stage.key(name))
        return unique.removeprefix(self.stage.key("")).removesuffix("-1")

    def quorum_clients(self, key: str, places: dict[str, int]) -> list[RegisterClient]:
        """Return clients of a quorum register with N=3, W=2 and R=2, which use this group's links.

        Args:
            key: The register's key in the history.
            places: For each client's name, the replica next to it. The client reaches the other replicas
                through the links of that replica.
        """
        stage, name, clients = self.stage, self.stage.unique("register"), []
        for index in REPLICAS:
            host = ReplicaHost(stage.client, index, replica_name(index))
            host.start()
            stage.at_the_end(host.stop)
        stage.require(lambda: len(stage.client.get_children(paths.HOSTS)) == len(REPLICAS), "the hosts run")
        for client, here in places.items():
            sessions = [stage.session() if to == here else self.network.connect(here, to) for to in REPLICAS]
            register = Register(Replicas(name, sessions), Quorum(n=3, w=2, r=2), choose=stage.choose)
            register.create()
            stage.at_the_end(register.close)
            clients.append(RegisterClient(client, stage.key(key), register, stage.recorder))
        return clients

    # -- Faults and waiting --

    def isolate(self, *indexes: int) -> None:
        """Cut replicas off from their peers. Clients can still use them."""
        for index in indexes:
            self.participants[index].cut()

    def heal(self) -> None:
        """End all faults."""
        self.network.heal_links()
        self.stage.heal()

    def converge(self) -> None:
        """End all faults, and wait until every replica has applied every write."""

        def have_the_same_writes() -> bool:
            return len({self[index].state.applied for index in REPLICAS}) == 1

        self.heal()
        for index in REPLICAS:  # a restarted replica must first load its state
            self[index].wait_for(ZERO, DEFAULT_TIMEOUT_S)
        self.stage.require(have_the_same_writes, "the replicas have applied the same writes")

    def wait_until_applied(self, write: Write, *indexes: int) -> None:
        """Wait until these replicas have applied a write."""
        for index in indexes:
            self[index].wait_for(write.vector, DEFAULT_TIMEOUT_S)

    def until(self, condition: Callable[[], object], what: str) -> None:
        """Wait until ``condition`` returns something true. ``what`` describes it in an error message."""
        self.stage.require(lambda: bool(condition()), what)

    # -- Output --

    def say(self, text: str) -> None:
        """Print a statement. No line ends within a vector, or between a number and its unit."""
        self.stage.story.say(re.sub(r"\([\d, ]+\)|\d s\b", lambda found: unbreakable(found[0]), text))

    def show(self, *keys: str) -> None:
        """Print a table with each replica's vector and values, and the writes that it holds back."""
        rows = []
        for replica in map(self.__getitem__, REPLICAS):
            writes = [replica.state.values.get(key) for key in keys]
            values = [write.value if write else "-" for write in writes]
            held_back = ", ".join(f"{write.key} {write.vector}" for write in replica.held_back)
            rows.append([str(replica.index), str(replica.state.applied), *values, held_back])
        last_title = "held back" if any(row[-1] for row in rows) else ""
        self.stage.story.table(["replica", "vector", *keys, last_title], rows)
