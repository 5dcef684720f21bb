"""This module runs a worker's part in a demo: a configuration replica, a pair member or a replica host.

:class:`RemoteRole` executes the demo's commands and queries. The module ``invitations`` delivers them through
ZooKeeper. The event log is kept for the demo's checker. It is stored outside the actor, so it survives an
injected crash.
"""

import time
from functools import partial
from pathlib import Path
from typing import Any

from eventlet import semaphore, tpool
from kazoo.client import KazooClient

from app.cluster.role_changes import Member
from app.concurrency import Notify
from app.consistency.engine.disk import Disk
from app.consistency.engine.replicas import ReplicaHost
from app.consistency.eventual import ConfigReplica, Copy
from app.consistency.primary_backup import Primary
from app.demo.actor import Actor, Role
from app.demo.worker_service.messages import LogEntry, PrimaryStatus, Reply, Request, RoleAssignment
from app.errors import InDoubt, Refused
from app.trace.recording import export_events
from app.trace.tracer import Tracer
from app.zookeeper import client as zk

# A member can become the primary many times in a long run. Only this many recent primaries accept requests.
_MAX_PRIMARIES = 8
# The limit on log entries in one reply. A demo that is further behind asks again.
LOG_BATCH_SIZE = 500
# The limit on a guest's trace events, which protects the worker's memory. A demo needs a few thousand.
_MAX_TRACE_EVENTS = 20_000
# The bytes of a trace in one reply. They must fit into a znode after base64 encoding.
_TRACE_AT_ONCE = 500_000


class RemoteRole:
    """A worker's part in one demo run, from the "start" command until the worker leaves the run.

    Args:
        name: The worker's name.
        hosts: The addresses of the ZooKeeper servers.
        chroot: The run's root znode.
        folder: The folder for the disk of a primary-backup member.
        changed: Called when :meth:`state` or the log may have changed.

    Attributes:
        log: All events since the first start.
    """

    def __init__(self, name: str, hosts: str, chroot: str, folder: Path, changed: Notify) -> None:
        self._name = name
        self._hosts = hosts
        self._chroot = chroot
        self._folder = folder
        self._changed = changed
        self._lock = semaphore.Semaphore()  # commands run one at a time
        self._actor: Actor | None = None
        self._disk: Disk | None = None
        self._primaries: dict[int, Primary] = {}
        self._led = 0
        self._tracer: Tracer | None = None
        self._exported_trace: bytes | None = None
        self.log: list[LogEntry] = []

    def close(self) -> None:
        """Shut the actor down. The caller is responsible for removing the folder."""
        with self._lock:
            actor, self._actor = self._actor, None
            if actor is not None:
                actor.close()

    def answer(self, ask: Request) -> Reply:
        """Execute a command or a query from the demo, and return the reply.

        Raises AppError, OSError or one of ``zk.NO_REPLY`` if the request fails.
        """
        match ask.do:
            case "submit":
                self._primary(ask).submit(ask.job_id, ask.payload)
                return Reply()
            case "read":
                return Reply(payload=self._primary(ask).read(ask.job_id))
            case "load":
                return Reply(payload=self._load(ask))
            case "silent":
                return Reply(silent_s=self._role(ConfigReplica).silent_s)
            case "log":
                return Reply(log=tuple(self.log[ask.since : ask.since + LOG_BATCH_SIZE]))
            case "record":
                self._tracer = self._tracer or Tracer(_MAX_TRACE_EVENTS)
                return Reply(clock_ns=time.monotonic_ns())
            case "trace":
                return Reply(payload=self._trace()[ask.since : ask.since + _TRACE_AT_ONCE])
            case "leave":
                self.close()
            case _:
                with self._lock:
                    self._execute_command(ask)
        self._changed()
        return Reply()

    def state(self) -> dict[str, Any]:
        """Return the fields of a ``Report`` that describe the actor and its roles."""
        actor = self._actor
        if actor is None:
            return {}
        fields: dict[str, Any] = {"session": actor.session, "connected": actor.connected}
        if not actor.alive:
            return fields
        for role in actor.roles:
            if isinstance(role, ConfigReplica):
                fields |= {
                    "copy_mzxid": role.copy.mzxid,
                    "copy_value": None if role.copy.value is None else dict(role.copy.value),
                    "applied_ns": int(role.applied_at * 1e9),
                    "rejected": role.rejected,
                }
            elif isinstance(role, Member):
                fields |= {
                    "leads": self._primary_status(role),
                    "backs_up": role.backup and role.backup.epoch.number,
                }
        return fields

    # -- Commands --

    def _execute_command(self, ask: Request) -> None:
        match ask.do:
            case "start":
                self._start(ask)
            case "slow":
                self._require_actor().slow(ask.delay_s)
            case "crash":
                self._primaries.clear()
                self._require_actor().crash()
            case "cut" | "heal" | "restart":
                getattr(self._require_actor(), ask.do)()

    def _start(self, ask: Request) -> None:
        if ask.part is None:
            raise Refused(f"{self._name} received a start command that does not name a role")
        if self._actor is not None:
            return  # the command was repeated because its reply was lost
        if ask.part.kind == "member":
            self._disk = disk = tpool.execute(Disk, self._folder)
            disk.tracer, disk.owner = self._tracer, self._name
        actor = Actor(
            self._hosts, self._chroot, ask.part.session_timeout_s, partial(self._create_roles, ask.part)
        )
        try:
            actor.start()
        except BaseException:
            actor.close()  # also if this thread is killed, because the link has open ports
            raise
        self._actor = actor

    def _create_roles(self, part: RoleAssignment, client: KazooClient) -> list[Role]:
        client.add_listener(lambda state: self._changed())
        if self._tracer is not None:
            client.tracer = self._tracer
            self._tracer.name_client(client, owner=self._name)
            self._tracer.session(client, "connected", zk.session_id(client))
        if part.kind == "config":
            make_replica = partial(ConfigReplica, on_apply=self._on_config_applied, on_reject=self._changed)
            return [make_replica(client, self._name, refresh_s=part.refresh_s)]
        if part.kind == "host":
            return [ReplicaHost(client, part.index, self._name)]
        assert self._disk is not None
        member = Member(
            client,
            self._name,
            self._disk,
            ack_timeout_s=part.ack_timeout_s,
            on_step=self._on_step,
            on_change=self._changed,
        )
        return [member]

    # -- Events from the roles --

    def _on_config_applied(self, copy: Copy) -> None:
        value = None if copy.value is None else dict(copy.value)
        self._append_to_log(LogEntry(at_ns=time.monotonic_ns(), mzxid=copy.mzxid, value=value))

    def _on_step(self, step: str, job_id: str) -> None:
        self._append_to_log(LogEntry(at_ns=time.monotonic_ns(), step=step, job_id=job_id))

    def _append_to_log(self, entry: LogEntry) -> None:
        self.log.append(entry)
        self._changed()

    def _primary_status(self, member: Member) -> PrimaryStatus | None:
        primary = member.primary
        if primary is None:
            return None
        known = [number for number, candidate in self._primaries.items() if candidate is primary]
        if not known:
            self._led += 1
            self._primaries[self._led] = primary
            known = [self._led]
            self._primaries.pop(self._led - _MAX_PRIMARIES, None)
        epoch = primary.epoch
        return PrimaryStatus(id=known[0], number=epoch.number, name=epoch.primary, backup=epoch.backup)

    # -- Queries --

    def _require_actor(self) -> Actor:
        if self._actor is None:
            raise Refused(f"{self._name} has no role in this demo at the moment")
        return self._actor

    def _role(self, kind: type[Any]) -> Any:
        actor = self._require_actor()
        for role in actor.roles:
            if isinstance(role, kind) and actor.alive:
                return role
        raise InDoubt(f"{self._name} has crashed, or has another role in this demo")

    def _primary(self, ask: Request) -> Primary:
        """Return the primary that the request names, even a deposed one. ZooKeeper fences its operations."""
        if (primary := self._primaries.get(ask.primary)) is None:
            message = f"{self._name} has crashed, so the outcome of {ask.job_id} is unknown; ask again"
            raise InDoubt(message, ask_again=ask.job_id)
        return primary

    def _trace(self) -> bytes:
        """Return the events that were recorded until this method was first called."""
        if self._tracer is None:
            raise Refused(f"{self._name} was not asked to record a trace")
        if self._exported_trace is None:
            self._exported_trace = export_events(self._tracer)
        return self._exported_trace

    def _load(self, ask: Request) -> bytes | None:
        if self._disk is None:
            raise Refused(f"{self._name} has no disk in its current role")
        found: bytes | None = tpool.execute(self._disk.load, ask.job_id, ask.digest)
        return found
