"""Orders to the servers under a demo: kill one, pause it, cut it from its peers.

The servers belong to another process (`python -m lab`), since the owner of processes and containers waits for
them, and such a wait would freeze every green thread of a demo. Here is only the asking side: a request and
a reply, each one line of JSON, through the Unix socket that LAB_CONTROL names.
"""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from types import ModuleType
from typing import Any, Self

import eventlet
from eventlet.green import socket

from app.errors import LessonError

ANSWER_S = 45.0  # an order; each takes a second or two
MEND_S = 90.0  # all servers back and voting


class ServersError(LessonError):
    """An order was not carried out, or had no reply. The message is one line."""


@dataclass(frozen=True)
class ServerStatus:
    """One server, as the laboratory sees it; without a mode it serves no client, without a pid it is down."""

    index: int
    hosts: str
    mode: str | None
    pid: int | None
    container: str | None


def _order(verb: str) -> Callable[["Servers", int], None]:
    """A method that does this to one server."""
    return lambda servers, server: servers._ask(verb, server)  # noqa: SLF001 (its own)


class Servers:
    """The servers of the laboratory. While one waits for an answer, other green threads go on.

    Args:
        path: The Unix socket on which the lab accepts commands.
        socket_module: The module whose sockets are used. Those of the standard library block green threads.
    """

    def __init__(self, path: str, *, socket_module: ModuleType = socket) -> None:
        self.path = path
        self._socket_module = socket_module

    @classmethod
    def from_environment(
        cls, environ: Mapping[str, str], *, socket_module: ModuleType = socket
    ) -> Self | None:
        """The servers that LAB_CONTROL names; None where there is no laboratory, so no server to harm."""
        path = environ.get("LAB_CONTROL")
        return cls(path, socket_module=socket_module) if path else None

    def status(self) -> list[ServerStatus]:
        try:
            return [ServerStatus(**fields) for fields in self._ask("status")]
        except TypeError as exc:
            raise ServersError(f"the laboratory answered in another format: {exc}") from exc

    def leader(self) -> int | None:
        """The number of the server that leads now, if one does."""
        index = self._ask("leader")
        return index if isinstance(index, int) else None

    def log(self, server: int) -> str:
        """The last lines of its log, some thousand of them."""
        return str(self._ask("log", server))

    kill = _order("kill")  # SIGKILL
    pause = _order("pause")  # SIGSTOP: it stands still, its connections stay open
    resume = _order("resume")
    stop = _order("stop")  # an orderly end
    restart = _order("restart")  # with its data, a server that is down
    partition = _order("partition")  # cut from the other servers; its clients still reach it
    heal = _order("heal")

    def mend(self) -> None:
        """Undo whatever was done to any server, and return when all serve."""
        self._ask("mend", deadline_s=MEND_S)

    def _ask(self, verb: str, server: int = 0, deadline_s: float = ANSWER_S) -> Any:
        request = json.dumps({"do": verb, "server": server}).encode() + b"\n"
        try:
            reply = json.loads(self._exchange(request, deadline_s))
            if reply["ok"]:
                return reply["result"]
            error = str(reply["error"])
        except OSError as exc:
            raise ServersError(f"the laboratory at {self.path} does not answer: {exc}") from exc
        except (ValueError, KeyError, TypeError) as exc:
            raise ServersError(f"the laboratory at {self.path} hung up or answered nonsense: {exc}") from exc
        raise ServersError(error)

    def _exchange(self, line: bytes, deadline_s: float) -> bytes:
        late = TimeoutError(f"no answer within {deadline_s:g} s")
        with (
            eventlet.Timeout(deadline_s, late),
            self._socket_module.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection,
        ):
            if self._socket_module is not socket:  # eventlet's timeout cannot interrupt a blocking call
                connection.settimeout(deadline_s)
            connection.connect(self.path)
            connection.sendall(line)
            return bytes(connection.makefile("rb").readline())
