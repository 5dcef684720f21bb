"""This module adapts a submission to ``eventual`` to the interface of the reference solution."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, NodeExistsError, NoNodeError

from app.consistency import eventual as ours
from app.consistency.eventual import encoded, parse_leniently
from app.errors import InDoubt
from app.zookeeper import client as zk, paths
from homework import eventual as answer

_ANY_VERSION = -1  # in a set request, ZooKeeper then skips the version check
_MISSING = -1  # the version that ``read`` reports if the znode does not exist


def newer(held: Any, offered: Any) -> Any:
    """Return the copy that the submission chooses.

    The project's code offers a zxid without a value. A submission may inspect the value, so one is filled in.
    """
    with_value: Any = ours.Copy(offered.mzxid, ours.INITIAL)
    return held if answer.newer(held, with_value) == held else offered


class _Znode:
    """The real configuration znode, with the interface that the assignment describes."""

    def __init__(self, client: KazooClient, deadline: zk.Deadline) -> None:
        self._client, self._deadline = client, deadline
        self.mzxid = -1

    def read(self) -> tuple[dict[str, Any], int]:
        data, version, _ = ours._read(self._client, self._deadline)  # noqa: SLF001 (we stand in its place)
        return dict(parse_leniently(data)), version

    def write(self, configuration: dict[str, Any], version: int | None) -> bool:
        data = encoded(configuration)
        if version is None:
            with suppress(NoNodeError):
                setting = self._client.set_async(paths.CONFIG, data, version=_ANY_VERSION)
                self.mzxid = zk.wait(setting, self._deadline).mzxid
                return True
            return self.write(configuration, _MISSING) or self.write(configuration, None)
        try:
            self.mzxid = ours._write(self._client, version, data, self._deadline).mzxid  # noqa: SLF001 (the same)
        except BadVersionError, NodeExistsError, NoNodeError:
            return False
        return True


def publish(client: KazooClient, change: Mapping[str, Any], *, timeout_s: float = 5.0) -> ours.Copy:
    """Publish a change through the submission.

    Raises:
        InDoubt: ZooKeeper did not respond. The assignment does not cover when to give up.
    """
    znode = _Znode(client, zk.Deadline(timeout_s))
    try:
        written = answer.publish(znode, dict(change))
    except zk.NO_REPLY as error:
        raise InDoubt(f"no answer whether {change} was published", ask_again=change) from error
    return ours.Copy(znode.mzxid, written)
