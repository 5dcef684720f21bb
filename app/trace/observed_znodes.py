"""This module derives ``znode`` events from replies, because nobody can see the state of real servers.

A read may come from a server that lags behind. A reply therefore counts only if its zxid is higher than that
of the last known state of the znode.
"""

from collections.abc import Iterator, Mapping

from app.trace.format import Event

_CHANGES = {"create": "created", "set": "changed", "delete": "deleted"}
_UNKNOWN = (-1, False)


def confirmed_writes(request: Event, reply: Event) -> Iterator[Event]:
    """Yield the ``path``, ``change`` and ``zxid`` of each write that a reply confirms."""
    if "error" not in reply:
        for part, result in zip(request.get("parts", [request]), reply.get("parts", [reply]), strict=True):
            if change := _CHANGES.get(part["op"]):
                yield {"path": result.get("path", part["path"]), "change": change, "zxid": reply["zxid"]}


class ObservedZnodes:
    """The latest state of each znode that any client has seen."""

    def __init__(self) -> None:
        self._known: dict[str, tuple[int, bool]] = {}  # the zxid of the state, and whether the znode exists

    def changes(
        self, request: Event, reply: Event, owner: str | None, part_owners: Mapping[str, str] | None = None
    ) -> Iterator[Event]:
        """Yield the fields of a ``znode`` event for each change that a reply reveals.

        Args:
            request: The request.
            reply: Its reply.
            owner: The participant that owns the znode that was read or set, if the znode is ephemeral.
            part_owners: The owner of each ephemeral znode that a transaction has set, by its path.
        """
        is_read = request["op"] in ("get", "exists", "children")
        if is_read and (reply.get("error") == "NoNode" or reply.get("exists") is False):
            if self._is_news(request["path"], reply["zxid"]):
                yield from self._absent(request["path"], reply["zxid"])
        elif "error" not in reply:
            yield from self._revealed(request, reply, owner, part_owners or {})

    def _revealed(
        self, request: Event, reply: Event, owner: str | None, part_owners: Mapping[str, str]
    ) -> Iterator[Event]:
        # The parts of a transaction share one zxid, and several of them may write the same znode.
        written: set[str] = set()
        creators: dict[str, str | None] = dict(part_owners)
        for part, result in zip(request.get("parts", [request]), reply.get("parts", [reply]), strict=True):
            if part["op"] not in ("get", *_CHANGES):
                continue
            path, zxid = result.get("path", part["path"]), result.get("mzxid", reply["zxid"])
            if path not in written and not self._is_news(path, zxid):
                continue
            written.add(path)
            if part["op"] == "delete":
                yield from self._absent(path, zxid)
            elif part["op"] == "create":
                creators[path] = request["participant"] if "ephemeral" in part else None
                yield from self._present(path, zxid, part["data"], 0, creators[path])
            else:
                data = part["data"] if part["op"] == "set" else result["data"]
                yield from self._present(path, zxid, data, result["version"], creators.get(path, owner))

    def _is_news(self, path: str, zxid: int) -> bool:
        return zxid > self._known.get(path, _UNKNOWN)[0]

    def _absent(self, path: str, zxid: int) -> Iterator[Event]:
        _, existed = self._known.get(path, _UNKNOWN)
        self._known[path] = zxid, False
        if existed:
            yield {"path": path, "change": "deleted", "zxid": zxid, "observed": True}

    def _present(self, path: str, zxid: int, data: str, version: int, owner: str | None) -> Iterator[Event]:
        _, existed = self._known.get(path, _UNKNOWN)
        self._known[path] = zxid, True
        change = "changed" if existed and version else "created"
        fields = {"path": path, "change": change, "zxid": zxid, "data": data, "version": version}
        yield fields | ({"owner": owner} if owner else {}) | {"observed": True}
