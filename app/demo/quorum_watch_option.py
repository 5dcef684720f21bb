"""This module implements ``python3 -m app.demo hard --watch``, a register on the live workers.

The class can delete pods while the workload runs. Replica i is served by the worker that holds
``/hosts/<i>`` in the running cluster. No worker is invited or notified, and a pod that replaces a deleted
one takes over its replica. The object itself is stored in this run's root and is removed with it.
"""

import logging
import math
from collections.abc import Mapping
from contextlib import closing, suppress
from dataclasses import replace
from typing import Any, TypeAlias

from app.checker.operation_descriptions import pluralize
from app.command_hints import workers_remedy
from app.consistency.engine import replica_display
from app.consistency.engine.replicas import Replicas
from app.consistency.engine.versions import UNWRITTEN, Versioned, decode
from app.consistency.quorum import Quorum, Register
from app.demo.client_processes import RegisterWorkload, WorkloadClients
from app.demo.console_output import Interrupted
from app.demo.quorum_replicas import OBJECT, default_workload, format_version
from app.demo.stage import Stage
from app.errors import BadSettingError, Malformed
from app.zookeeper import client as zk, paths

log = logging.getLogger(__name__)

# A light workload: each client makes at most about three operations a second until the watching ends.
_THINK_S = (0.3, 0.9)
_OPERATIONS = 1_000_000
_LAST_OPERATIONS_S = 60.0
# The interval at which the table is redrawn.
_FRAME_S = 0.2
_HEADER = ("replica", "hosted by", "online", "version", "value")


# The state of each replica: its host (None if it is offline) and its content (None if it is lost).
_ReplicaStates: TypeAlias = Mapping[int, tuple[replica_display.HostInfo | None, Versioned | None]]


class LiveReplicas:
    """Runs a workload on one object that the live workers host, and displays its replicas."""

    def __init__(self, stage: Stage) -> None:
        self._stage = stage
        self._quorum = Quorum()
        self._client = stage.session(chroot="")
        self._before: dict[int, replica_display.HostInfo | None] = {}

    def watch(self) -> None:
        """Run the workload and update the table until ``--watch`` times out or Ctrl-C is pressed.

        Afterwards, all operations are in the stage's history.
        """
        story, options = self._stage.story, self._stage.options
        seconds = options.watch_s or math.inf
        self._create()
        self._before = {index: host for index, (host, _) in self._refresh().items()}
        self._stage.watched += [host.name for host in self._before.values() if host]
        story.act(f"{options.clients} clients use the replicas of the running workers")
        until = (
            "until you press Ctrl-C"
            if math.isinf(seconds)
            else f"for {seconds:g} s, or until you press Ctrl-C"
        )
        story.say("Kill some workers now, and watch how the replicas change.")
        story.say(f"The clients run {until}. Then the checker examines all their operations.")
        with closing(WorkloadClients(self._load())) as clients:
            try:
                self._follow(clients, seconds)
            except Interrupted:
                story.say("Stopping. The clients finish their operations, and then the checker runs.")
            clients.enough()
            self._stage.include(clients.history(_LAST_OPERATIONS_S))

    def _create(self) -> None:
        """Create the object. Raise BadSettingError if fewer than W replicas have a live host."""
        served = zk.child_names(self._client, paths.HOSTS, zk.Deadline(zk.STEP_S))
        if len(served) < self._quorum.w:
            raise BadSettingError(
                f"--watch: {len(served)} of the {self._quorum.n} replicas have a running host, "
                f"but a write needs {self._quorum.w}: {workers_remedy()}"
            )
        replicas = Replicas(OBJECT, [self._client] * self._quorum.n, self._stage.chroot)
        with closing(Register(replicas, self._quorum)) as register:
            register.create()

    def _load(self) -> RegisterWorkload:
        usual = default_workload(self._stage, OBJECT, [self._stage.hosts] * self._quorum.n)
        return replace(usual, chroot="", root=usual.chroot, operations=_OPERATIONS, think_s=_THINK_S)

    def _follow(self, clients: WorkloadClients, seconds: float) -> None:
        time_is_up = zk.Deadline(seconds)
        with self._stage.story.live_table(_HEADER) as draw:
            while not time_is_up.passed:
                try:
                    now = self._refresh()
                except zk.NO_REPLY as error:
                    log.info("the replicas could not be read: %r", error)
                else:
                    self._report(now)
                    done = clients.endings()
                    summary = (
                        f"{done['ok']} operations ok, {done['refused']} refused, {done['unknown']} unknown"
                    )
                    draw(_rows(now), f"{summary}; press Ctrl-C to stop and check")
                self._stage.rest(_FRAME_S)

    def _refresh(self) -> _ReplicaStates:
        """Return the current host and content of every replica. Raise one of ``zk.NO_REPLY`` on silence."""
        deadline, n = zk.Deadline(zk.STEP_S), self._quorum.n
        hosts = replica_display.read_hosts(self._client, n, deadline)
        found = replica_display.read_replica_znodes(
            self._client, OBJECT, n, deadline, root=self._stage.chroot
        )
        return dict(enumerate(zip(hosts, map(_version_and_value, found), strict=True), 1))

    def _report(self, now: _ReplicaStates) -> None:
        """Print and record the changes of hosts since the previous poll."""
        newest = max((held.version.counter for _, held in now.values() if held), default=0)
        story, record = self._stage.story, self._stage.recorder.fault
        for index, (host, held) in now.items():
            before, self._before[index] = self._before[index], host
            if host == before:
                continue
            if before is not None:
                record("gone", f"replica-{index}")
                story.say(f"Replica {index} is unavailable, because {before.name} is gone.", "bold red")
            if host is not None:
                behind = newest - held.version.counter if held else 0
                stale = f" The replica is {pluralize(behind, 'version')} behind." if behind > 0 else ""
                record("back", f"replica-{index}")
                story.say(f"{host.name} now hosts replica {index}.{stale}", "bold green")
                self._stage.watched += [host.name] if host.name not in self._stage.watched else []


def _version_and_value(found: tuple[bytes, Any] | None) -> Versioned | None:
    with suppress(Malformed):
        return decode(found[0]) if found else None
    return None


def _rows(replicas: _ReplicaStates) -> list[tuple[str, ...]]:
    rows: list[tuple[str, ...]] = []
    for index, (host, held) in replicas.items():
        version = format_version(held.version) if held and held != UNWRITTEN else "-"
        value = held.value.decode(errors="replace") if held else ""
        rows.append((str(index), host.name if host else "-", "yes" if host else "NO", version, value))
    return rows
