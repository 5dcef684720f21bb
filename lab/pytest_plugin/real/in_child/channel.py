"""This module sends messages to the test, through a Unix socket in a folder that only its owner can enter.

Each message has its own connection. Threads, green threads, forks and signal handlers thus need no lock.
"""
# ruff: noqa: PTH120, PTH123 (importing pathlib would slow down the start of every process)

import _socket  # no monkey patch changes it
import marshal
import os
import signal
import sys
from functools import cache, partial
from time import sleep  # no monkey patch changes this name
from typing import Any

FOLDER = os.path.dirname(os.path.dirname(__file__))
DESCRIPTOR_BYTES = 4
CHUNK_BYTES = 65536
_SCALARS: tuple[type, ...] = (bool, int, float, bytes)
_MARSHAL_VERSION = 4  # a child may have another version of Python


def encode(value: Any) -> bytes:
    """Return a message, an answer or the settings as bytes."""
    return marshal.dumps(_plain(value), _MARSHAL_VERSION)


def _plain(value: Any) -> Any:
    """Keep the program's own classes out of a message. Each of kazoo's records becomes a dictionary."""
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        return {"record": type(value).__name__, "fields": list(map(_plain, value))}
    if isinstance(value, list | tuple | set):
        return list(map(_plain, value))
    if isinstance(value, dict):
        return {key: _plain(each) for key, each in value.items()}
    if isinstance(value, str):
        return str.__str__(value)  # str() would give the name of an enumeration's member
    for kind in _SCALARS:
        if isinstance(value, kind):
            return kind(value)
    return None if value is None else True  # such as a watch's function


@cache
def settings() -> Any:
    """Return what the test has stored for this process."""
    with open(f"{FOLDER}/settings", "rb") as file:
        return marshal.load(file)


def _connect(line: _socket.socket) -> None:
    """Connect as long as the test lives. If the listener's backlog is full, Linux waits but macOS refuses."""
    while True:
        try:
            return line.connect(f"{FOLDER}/channel")
        except ConnectionRefusedError:
            os.kill(settings()["test_pid"], 0)  # raises ProcessLookupError once the test has ended
            sleep(0.01)


def ask(*message: Any, descriptor: int | None = None) -> Any:
    """Send a message, and return the answer. The test's time limit bounds the wait.

    Args:
        *message: The message's kind, and its arguments.
        descriptor: A socket of which the test receives a copy.
    """
    data = encode(message)
    rights = []
    if descriptor is not None:
        number = descriptor.to_bytes(DESCRIPTOR_BYTES, sys.byteorder)
        rights.append((_socket.SOL_SOCKET, _socket.SCM_RIGHTS, number))
    line = _socket.socket(_socket.AF_UNIX)
    try:
        line.settimeout(None)  # the program may have called socket.setdefaulttimeout
        _connect(line)
        if rest := data[line.sendmsg([data], rights) :]:
            line.sendall(rest)
        line.shutdown(_socket.SHUT_WR)
        return marshal.loads(b"".join(iter(partial(line.recv, CHUNK_BYTES), b"")))
    except ConnectionError, FileNotFoundError, ProcessLookupError, EOFError:  # the test has ended
        os.kill(os.getpid(), signal.SIGKILL)
    finally:
        line.close()
