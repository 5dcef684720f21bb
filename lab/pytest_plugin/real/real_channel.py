"""This module is the test's end of ``in_child.channel``."""

import _socket
import marshal
import os
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import eventlet
from eventlet import hubs
from kazoo import security
from kazoo.protocol import serialization

from lab.pytest_plugin.real.in_child import channel

_LONGEST_FOLDER = 80  # a socket's path has at most 103 bytes on macOS


class Channel:
    """A private folder. A Python process that has it in PYTHONPATH sends its messages to the test.

    Args:
        settings: What the process can read with ``channel.settings``.
        handlers: The function that answers each kind of message. A passed socket is its last argument.
    """

    def __init__(self, settings: dict[str, Any], handlers: dict[str, Callable[..., Any]]) -> None:
        parent = tempfile.gettempdir()
        is_usable = len(os.fsencode(parent)) <= _LONGEST_FOLDER and os.pathsep not in parent
        self._temporary = tempfile.TemporaryDirectory(
            dir=parent if is_usable else "/tmp", ignore_cleanup_errors=True
        )
        self.folder = Path(self._temporary.name)
        package = Path(channel.__file__).parent
        (self.folder / "_zookeeper_test").symlink_to(package)
        (self.folder / "sitecustomize.py").symlink_to(package / "sitecustomize.py")
        (self.folder / "settings").write_bytes(channel.encode(settings))
        self._handlers = handlers
        self._listener = eventlet.listen(
            str(self.folder / "channel"), _socket.AF_UNIX, _socket.SOMAXCONN, reuse_port=False
        )
        self._listener.settimeout(None)
        self._thread = eventlet.spawn(self._accept)

    def close(self) -> None:
        """Stop listening, and remove the folder."""
        self._thread.kill()
        self._listener.close()
        self._temporary.cleanup()

    def _accept(self) -> None:
        while True:
            with suppress(ConnectionAbortedError):
                eventlet.spawn_n(self._answer, self._listener.accept()[0])

    def _answer(self, line: Any) -> None:
        with line:
            try:
                kind, *arguments = _read(line)
            except ConnectionError, EOFError:  # the sender was killed or interrupted
                return
            answer = channel.encode(self._handlers[kind](*arguments))
            with suppress(OSError):
                line.sendall(answer)


def _read(line: Any) -> list[Any]:
    line.settimeout(None)
    hubs.trampoline(line, read=True)
    data, rights, *_ = line.fd.recvmsg(channel.CHUNK_BYTES, _socket.CMSG_SPACE(channel.DESCRIPTOR_BYTES))
    timeout_s = _socket.getdefaulttimeout()
    _socket.setdefaulttimeout(None)  # the test's own default would change the socket, also for the process
    sockets = [_socket.socket(fileno=int.from_bytes(number, sys.byteorder)) for *_, number in rights]
    _socket.setdefaulttimeout(timeout_s)
    data += b"".join(iter(partial(line.recv, channel.CHUNK_BYTES), b""))
    return [*_with_records(marshal.loads(data)), *sockets]


def _with_records(value: Any) -> Any:
    """Rebuild kazoo's records in a message. A record of the program's own stays a list."""
    if isinstance(value, dict):
        kind = vars(serialization).get(value["record"]) or vars(security).get(value["record"])
        fields = _with_records(value["fields"])
        return kind._make(fields) if kind else fields
    return list(map(_with_records, value)) if isinstance(value, list) else value
