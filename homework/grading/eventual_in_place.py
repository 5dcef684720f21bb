"""The answer in the place of ours: a copy of app/consistency/eventual.py ends with importing this."""

from collections.abc import Mapping
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, NodeExistsError, NoNodeError

from app.consistency import eventual as ours
from app.consistency.eventual import encoded, parse_leniently
from app.errors import InDoubt
from app.zookeeper import client as zk
from homework import eventual as answer


def newer(held: Any, offered: Any) -> Any:
    """The answer's choice. Ours offers a zxid without its value, at which an answer may look."""
    whole: Any = ours.Copy(offered.mzxid, ours.INITIAL)
    return held if answer.newer(held, whole) == held else offered


class _Znode:
    """The real one, as the assignment describes it."""

    def __init__(self, client: KazooClient, deadline: zk.Deadline) -> None:
        self._client, self._deadline = client, deadline
        self.mzxid = -1

    def read(self) -> tuple[dict[str, Any], int]:
        data, version, _ = ours._read(self._client, self._deadline)  # noqa: SLF001 (we stand in its place)
        return dict(parse_leniently(data)), version

    def write(self, configuration: dict[str, Any], version: int | None) -> bool:
        data = encoded(configuration)
        expected = self.read()[1] if version is None else version
        try:
            self.mzxid = ours._write(self._client, expected, data, self._deadline).mzxid  # noqa: SLF001 (the same)
        except (BadVersionError, NodeExistsError, NoNodeError):
            return False
        return True


def publish(client: KazooClient, change: Mapping[str, Any], *, timeout_s: float = 5.0) -> ours.Copy:
    """The answer's ``publish``, in doubt without a reply: how soon it may give up is no part of it."""
    znode = _Znode(client, zk.Deadline(timeout_s))
    try:
        written = answer.publish(znode, dict(change))
    except zk.NO_REPLY as error:
        raise InDoubt(f"no answer whether {change} was published", ask_again=change) from error
    return ours.Copy(znode.mzxid, written)
