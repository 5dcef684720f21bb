"""This module runs a program of ZooKeeper operations by several sessions, on real or simulated servers.

``python -m tests.lab.simulated.programs`` reads one program from each line of its input, runs it on
simulated servers, and prints the results as one line. A program is a list of steps, which run in order:

    {"by": 0, "do": "create", "path": "/a", "data": "x", "ephemeral": true}

An access list is a list of pairs such as ``["ada", 31]``: a user, "anyone" or "auth", and the permissions.
The step "login" presents a user's password.

Every session syncs after each step, so what each session sees is deterministic.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any

from eventlet import event
from kazoo.exceptions import KazooException
from kazoo.protocol.states import Callback, WatchedEvent, ZnodeStat
from kazoo.security import ACL, Id, make_digest_acl_credential

from app.zookeeper import client as zk

Step = Mapping[str, Any]
# Real servers may be slow. A request that takes longer than this has no result to compare.
_PATIENCE_S = 30.0
_PASSWORD = "made-up"
_NOT_OPTIONS = ("by", "do", "path", "parts")


@dataclass
class _Session:
    client: Any
    number: int
    heard: list[tuple[str, str, int]] = field(default_factory=list)  # (event, path, step that left the watch)


class Run:
    """One run of a program on one ensemble.

    Args:
        connect: Returns a client with a new session, in an empty chroot that only this program uses.
    """

    def __init__(self, connect: Callable[[], Any]) -> None:
        self._connect = connect
        self._open: dict[int, _Session] = {}  # by participant
        self._owners: dict[int, str] = {0: "nobody"}
        self._zxids: set[int] = set()

    def play(self, program: Sequence[Step]) -> list[Any]:
        """Run the program, and return each step's result with the watch events that it triggered.

        Raises one of ``zk.NO_REPLY`` if the servers don't reply.
        """
        try:
            raw = [self._step(number, step) for number, step in enumerate(program)]
        finally:
            for session in self._open.values():
                zk.disconnect(session.client)
        ranks = {zxid: rank for rank, zxid in enumerate(sorted(self._zxids))}
        results: list[Any] = json.loads(json.dumps(raw, default=lambda zxid: ranks[zxid.number]))
        return results

    def _step(self, number: int, step: Step) -> Any:
        session = self._session(step["by"])
        for open_session in self._open.values():
            open_session.heard.clear()
        try:
            result = self._do(session, number, step)
        except zk.NO_REPLY:
            raise
        except KazooException as error:
            result = _name(error)
        for open_session in self._open.values():
            self._catch_up(open_session)
        if step["do"] == "close":
            for open_session in self._open.values():
                open_session.heard.sort()  # ephemeral znodes are deleted in any order
        return [
            result,
            {
                participant: _in_order(open_session)
                for participant, open_session in sorted(self._open.items())
                if open_session.heard
            },
        ]

    def _session(self, participant: int) -> _Session:
        if participant not in self._open:
            session = self._open[participant] = _Session(self._connect(), len(self._owners))
            self._owners[zk.session_id(session.client) or -1] = f"session {session.number}"
        return self._open[participant]

    def _catch_up(self, session: _Session) -> None:
        """Sync the session, and wait until its pending watch callbacks have run."""
        _wait(session.client.sync_async("/"))
        drained: Any = event.Event()
        session.client.handler.dispatch_callback(Callback("watch", drained.send, ()))
        drained.wait(_PATIENCE_S)

    def _do(self, session: _Session, number: int, step: Step) -> Any:
        client, do = session.client, step["do"]
        if do == "close":
            zk.disconnect(self._open.pop(step["by"]).client)
            return "closed"
        if do == "login":
            return _wait(client.add_auth_async("digest", f"{step['user']}:{_PASSWORD}"))
        if do == "transaction":
            transaction = client.transaction()
            for part in step["parts"]:
                getattr(transaction, part["do"])(part["path"], **_arguments(part))
            return [self._told(result) for result in _wait(transaction.commit_async())]
        options = _arguments(step)
        if options.pop("watch", False):
            options["watch"] = self._watch(session, number)
        return self._told(_wait(getattr(client, f"{do}_async")(step["path"], **options)))

    def _watch(self, session: _Session, number: int) -> Callable[[WatchedEvent], None]:
        return lambda watched: session.heard.append((watched.type, watched.path, number))

    def _told(self, result: Any) -> Any:
        """Convert a result to JSON values that can be compared across ensembles.

        A stat keeps only the comparable fields. ``play`` later replaces each zxid with its rank.
        """
        if isinstance(result, ZnodeStat):
            return self._stat(result)
        if isinstance(result, KazooException):
            return _name(result)
        if isinstance(result, bytes):
            return result.decode()
        if isinstance(result, list) and result and isinstance(result[0], ACL):
            return sorted([entry.perms, *entry.id] for entry in result)
        if isinstance(result, tuple):
            return [self._told(part) for part in result]
        if isinstance(result, list):
            return sorted(result)  # the names of children, which have no order
        return result

    def _stat(self, stat: ZnodeStat) -> dict[str, Any]:
        zxids = {"created": stat.czxid, "changed": stat.mzxid, "children": stat.pzxid}
        self._zxids.update(zxids.values())
        return {
            **{name: _Zxid(zxid) for name, zxid in zxids.items()},
            "version": stat.version,
            "cversion": stat.cversion,
            "aversion": stat.aversion,
            "bytes": stat.dataLength,
            "numChildren": stat.numChildren,
            "owner": self._owners[stat.ephemeralOwner],
        }


@dataclass(frozen=True)
class _Zxid:
    number: int


def _arguments(step: Step) -> dict[str, Any]:
    options = {name: value for name, value in step.items() if name not in _NOT_OPTIONS}
    if "data" in options:
        data = options.pop("data")
        options["value"] = None if data is None else data.encode()
    for name in options.keys() & {"acl", "acls"}:
        options[name] = [ACL(permissions, _identity(who)) for who, permissions in options[name]]
    return options


def _identity(who: str) -> Id:
    if who in ("anyone", "auth"):
        return Id("world", "anyone") if who == "anyone" else Id("auth", "")
    return Id("digest", make_digest_acl_credential(who, _PASSWORD))


def _name(error: Exception) -> str:
    return type(error).__name__


def _wait(result: Any) -> Any:
    return result.get(timeout=_PATIENCE_S)  # unlike zk.wait, this leaves NoAuthError as it is


def _in_order(session: _Session) -> list[Any]:
    """Return the events in arrival order. Sort the watches of one event, since any may fire first."""
    events: list[Any] = []
    for _, same in groupby(session.heard, key=lambda heard: heard[:2]):
        events += sorted(same)
    return events


def main() -> None:
    """Run each program from standard input on a new simulated ensemble, in virtual time."""
    import random

    from lab.simulated import clock
    from lab.simulated.kazoo_client import Client, connected
    from lab.simulated.network import Latency, SimulatedLink
    from lab.simulated.zookeeper_server import SimulatedEnsemble

    clock.begin(1)
    for number, line in enumerate(sys.stdin):
        latency = Latency()
        ensemble = SimulatedEnsemble(3, random.Random(f"servers {number}"), latency)
        link = SimulatedLink(latency, random.Random(f"network {number}"))
        owner = connected(Client(ensemble, link, timeout=10.0))
        owner.create("/root")

        def connect(ensemble: SimulatedEnsemble = ensemble, link: SimulatedLink = link) -> Any:
            return connected(Client(ensemble, link, chroot="/root", timeout=10.0))

        print(json.dumps(Run(connect).play(json.loads(line))), flush=True)  # noqa: T201 (the output)


if __name__ == "__main__":
    main()
