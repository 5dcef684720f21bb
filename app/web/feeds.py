"""All workers' logs on the master's page.

A worker says in ``/nodes/<pod>`` where it is reached, and serves its own log, so the master needs no rights
over pods. It reads the others' only while a page shows them. What comes is untrusted text: bounded here, and
set as text by the page.
"""

import logging
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import closing
from typing import Any
from urllib.parse import urlsplit

import eventlet

from app.errors import Malformed
from app.web.logs import MOST_LETTERS
from app.web.stream import Stream
from app.zookeeper import client as zk
from app.zookeeper.record import json_object
from app.zookeeper.surroundings import around

log = logging.getLogger(__name__)

_CONNECT_S = 2.0
_SILENCE_S = 40.0  # a worker that has nothing to say says that more often
_AGAIN_S = 1.0
_MOST_BYTES = 32_768  # in a line of the stream: JSON needs up to twelve for a letter
_LINES_KEPT = 100
_LEVELS = ("DEBUG", "INFO", "WARNING", "ERROR", "CRITICAL")


class Feeds:
    """The logs of all pods. ``urls``: where each is reached, as it says itself."""

    def __init__(self, stream: Stream, urls: Callable[[], Mapping[str, str]]) -> None:
        self._stream = stream
        self._urls = urls
        self._readers: dict[str, Any] = {}
        self._kept: dict[str, deque[dict[str, Any]]] = {}
        self._news: dict[str, list[dict[str, Any]]] = {}
        self._on = False

    def start(self) -> None:
        self._on = True
        self.look()

    def stop(self) -> None:
        self._on = False
        for reader in self._readers.values():
            reader.kill()
        self._readers.clear()
        self._kept.clear()

    def look(self) -> None:
        """Workers may have come or gone: read those that are there."""
        if not self._on:
            return
        there = self._urls()
        for pod in set(self._readers) - set(there):
            self._readers.pop(pod).kill()
        for pod in set(there) - set(self._readers):
            self._readers[pod] = eventlet.spawn(self._read, pod)

    def view(self) -> list[dict[str, Any]]:
        """What is known, for a page that has just come."""
        return [{"pod": pod, "lines": list(lines)} for pod, lines in self._kept.items()]

    def _read(self, pod: str) -> None:
        while True:
            kept = self._kept.setdefault(pod, deque(maxlen=_LINES_KEPT))
            try:
                self._follow(pod, self._urls().get(pod, ""), kept[-1]["n"] if kept else 0)
            except (OSError, ValueError, Malformed) as error:
                log.debug("the log of %s: %r", pod, error)
            eventlet.sleep(zk.jittered(_AGAIN_S))

    def _follow(self, pod: str, url: str, after: int) -> None:
        """Hand on one worker's lines, until it breaks off. Raises OSError, ValueError or Malformed."""
        with closing(connected(url)) as connection:
            connection.settimeout(_SILENCE_S)
            # HTTP/1.0: an answer without chunks, which ends with its connection.
            request = f"GET /logs HTTP/1.0\r\nHost: {pod}\r\nLast-Event-ID: {after}\r\n\r\n"
            connection.sendall(request.encode())
            with closing(connection.makefile("rb")) as lines:
                if b" 200 " not in lines.readline(_MOST_BYTES):
                    raise ValueError("no log there")
                while line := lines.readline(_MOST_BYTES):
                    if line.startswith(b"data: "):
                        self._take(pod, _line(line[6:]))

    def _take(self, pod: str, line: dict[str, Any]) -> None:
        kept = self._kept[pod]
        if kept and line["n"] <= kept[-1]["n"]:
            return
        kept.append(line)
        news = self._news.setdefault(pod, [])
        news.append(line)
        del news[:-_LINES_KEPT]
        self._stream.tell("log", pod, lambda: {"pod": pod, "lines": self._news.pop(pod, [])})


def connected(url: str) -> Any:
    """A green socket to the worker at the address that it says of itself. Raises OSError or ValueError."""
    parts = urlsplit(url)
    if parts.scheme != "http" or not parts.hostname or not parts.port:
        raise ValueError("not where a worker is")
    with eventlet.Timeout(_CONNECT_S, TimeoutError("no reply")):
        return around().dial(parts.hostname, parts.port)


def _line(data: bytes) -> dict[str, Any]:
    """One line as a worker tells it. Raises ValueError or Malformed."""
    told = json_object(data)
    number, at = told.get("n"), told.get("at")
    if not isinstance(number, int) or not isinstance(at, int | float):
        raise ValueError("not a line")
    level = told["level"] if told.get("level") in _LEVELS else "INFO"
    return {"n": number, "at": at, "level": level, "line": str(told.get("line"))[:MOST_LETTERS]}
