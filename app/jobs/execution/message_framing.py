"""This module implements the framing of messages between a worker and its job process.

The two processes share a pair of connected sockets. Each frame begins with its length in 4 bytes:

    call      length, token, kind of call, line feed, JSON; a file descriptor may be attached
    response  length, the call's token, a status byte that says whether the process continues, JSON

The token distinguishes a response from bytes that a job's code wrote to the socket. Both ends limit the
size of the frames that they accept. The parameter ``line`` is an ordinary socket or a green socket.
"""

import socket
import struct
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import IO, Any

_LENGTH = struct.Struct(">I")
MAX_CALL_BYTES = 64 << 20  # enough for 4,000 results of 4 KiB, in base64 and with their records
MAX_RESPONSE_BYTES = 8 << 20  # enough for a list of pieces or a preview; larger data goes into a file
TOKEN_BYTES = 8
# Status bytes: the process continues, exits because it holds too much memory, or ran out of memory.
STILL_SERVING, MEMORY_GREW, OUT_OF_MEMORY = b"+", b"-", b"!"


def send(line: Any, data: bytes, file: IO[bytes] | socket.socket | None = None) -> None:
    """Send ``data`` as one frame, and attach the descriptor of ``file`` if it is given.

    Raises:
        OSError: The socket failed.
    """
    if file is None:
        line.sendall(_LENGTH.pack(len(data)) + data)
        return
    # Sending the length never blocks, because the previous call was read completely.
    socket.send_fds(getattr(line, "fd", line), [_LENGTH.pack(len(data))], [file.fileno()])
    line.sendall(data)


def receive(line: Any, max_bytes: int, head: bytes = b"") -> bytes:
    """Receive one frame and return its contents.

    Args:
        line: The socket.
        max_bytes: The maximum size of the contents.
        head: The bytes of the length prefix that the caller has already received.

    Raises:
        EOFError: The other end closed the connection.
        ValueError: The frame is larger than ``max_bytes``.
        OSError: The socket failed.
    """
    (length,) = _LENGTH.unpack(head + _receive_exactly(line, _LENGTH.size - len(head)))
    if length > max_bytes:
        raise ValueError(f"the message has {length:,} bytes, but the limit is {max_bytes:,}")
    return _receive_exactly(line, length)


@contextmanager
def receive_with_file(line: socket.socket, max_bytes: int) -> Iterator[tuple[bytes, IO[bytes] | None]]:
    """Receive one frame as :func:`receive` does, and yield its contents and the attached file or None.

    The file is closed at the end of the ``with`` block.
    """
    head, descriptors, _, _ = socket.recv_fds(line, _LENGTH.size, 1)
    with ExitStack() as closing:
        # A descriptor has no path.
        files = [closing.enter_context(open(descriptor, "rb")) for descriptor in descriptors]  # noqa: PTH123
        yield receive(line, max_bytes, head), files[0] if files else None


def _receive_exactly(line: Any, size: int) -> bytes:
    data = bytearray()
    while len(data) < size:
        if not (block := line.recv(min(size - len(data), 1 << 20))):
            raise EOFError
        data += block
    return bytes(data)
