"""Requests and answers: who is heard, how each ending is answered, how a job looks in JSON.

Heard are requests to a name of this worker; for a change, its own page's and programs'. A browser keeps
another site's page from reading our answers, and goes by names: once that site's own name leads to our
address (DNS rebinding), the browser takes us for it. An address leads nowhere else, so it is always known; a
name is known if it is ours, or was allowed.
"""

import errno
import ipaddress
import json
import logging
import re
import socket
import time
from dataclasses import dataclass
from typing import Any

from flask import Flask, Response, make_response, request
from werkzeug.exceptions import HTTPException

from app.errors import Aborted, Busy, IdConflict, InDoubt, LessonError, NotMaster, TooLarge
from app.jobs.job import Unusable
from app.mapreduce.master.job_list import Progress
from app.mapreduce.master.master import TooFewNodes
from app.place import in_a_pod, workers_remedy
from app.settings import DEFAULT_NAMESPACE, SERVICE, Settings, WorkerSettings
from app.web.connections import RETRY_AFTER_S
from app.zookeeper import client as zk

log = logging.getLogger(__name__)

POLICY = "default-src 'self'; object-src 'none'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"
_MOST_BYTES = 4_096
_MOST_NAME = 100  # of a strange name, in an answer
ANY = "*"  # in ALLOWED_HOSTS: whatever it is called
_HOST = re.compile(r"(?:\[(?P<six>[^\[\]]*)\]|(?P<name>[^:\[\]]*))(?::[0-9]*)?")
# What isn't here is a passing trouble of the cluster: 503, try again.
_STATUS: tuple[tuple[type[LessonError], int], ...] = ((NotMaster, 403), (TooLarge, 413), (IdConflict, 422))

Answer = Response | tuple[Response, int]


class BadRequest(LessonError):
    """The request can't be served as it is; ``status`` is HTTP's word for it."""

    def __init__(self, message: str, status: int = 400) -> None:
        super().__init__(message)
        self.status = status


# -- who is heard --


@dataclass(frozen=True, slots=True)
class Names:
    """What this worker is called."""

    known: frozenset[str]  # in lower case
    origins: frozenset[str] = frozenset()  # of other pages that may ask for a change: https://host[:port]

    def check(self) -> Answer | None:
        """First of all: a request uses a name of ours, comes as it is, and is no other site's change."""
        heard = request.headers.get
        host = heard("Host")
        if not self.knows(host):
            called = (host or "")[:_MOST_NAME]
            return error(
                421, f"{called!r} is no name of this worker: if it is to be one, add it to ALLOWED_HOSTS"
            )
        if request.method == "POST" and not self.trusts(heard("Origin"), heard("Sec-Fetch-Site"), host):
            message = "only this page itself, or a program like curl, may ask for a change, not another site"
            return error(403, f"{message}: if it is to be trusted, add its origin to TRUSTED_ORIGINS")
        if (coding := heard("Content-Encoding", "").strip().lower()) not in ("", "identity"):
            message = f"the request is compressed ({coding[:_MOST_NAME]}): send it as it is"
            return error(415, message, {"Accept-Encoding": "identity"})
        return None

    def knows(self, host: str | None) -> bool:
        """Whether a Host header names us. A program may send none; a browser always does."""
        if not host or ANY in self.known:
            return True
        fits = _HOST.fullmatch(host.strip().lower())
        if fits is None:
            return False
        name = (fits["six"] or fits["name"] or "").removesuffix(".")
        # Browsers take *.localhost for this machine, and ask no resolver (RFC 6761, 6.3).
        return name in self.known or name.endswith(".localhost") or _is_address(name)

    def trusts(self, origin: str | None, site: str | None, host: str | None) -> bool:
        """Whether a change may be asked for by who sends these headers: Origin, Sec-Fetch-Site, Host.

        No page can set the first two. ``Sec-Fetch-Site`` knows what the address bar says, also where a proxy
        has put another Host in; over plain HTTP to a remote address browsers leave it out.
        """
        if origin is not None and origin.lower() in self.origins:
            return True
        if site is not None:
            return site in ("same-origin", "none")
        return origin is None or origin in (f"http://{host}", f"https://{host}")


def names_of(settings: Settings, local: WorkerSettings) -> Names:
    """This machine's, this pod's and its service's, and what the settings add."""
    within = f"{SERVICE}.{local.kubernetes.namespace if local.kubernetes else DEFAULT_NAMESPACE}"
    own = {"localhost", settings.pod_name, socket.gethostname().lower()}
    service = {SERVICE, within, f"{within}.svc", f"{within}.svc.cluster.local"}
    return Names(frozenset(own | service | local.allowed_hosts), local.trusted_origins)


def _is_address(text: str) -> bool:
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True


# -- what is asked --


def from_wire(size: int) -> bytes:
    """Up to so many of the body's next bytes. Raises BadRequest: it is the sender's trouble, not a disk's."""
    try:
        return bytes(request.environ["wsgi.input"].read(size))
    except TimeoutError as late:
        raise BadRequest("the request stopped arriving, or took too long: send it again", 408) from late
    except (OSError, ValueError) as broken:  # the latter: a chunk without a size
        raise BadRequest("the request broke off: send it again") from broken


def body_of() -> dict[str, Any]:
    """The JSON object that was sent. Raises BadRequest."""
    if request.mimetype != "application/json":
        raise BadRequest("send JSON: curl -H 'Content-Type: application/json' -d '{...}'", 415)
    if len(data := from_wire(_MOST_BYTES + 1)) > _MOST_BYTES:
        raise BadRequest(f"at most {_MOST_BYTES:,} bytes", 413)
    try:
        body = json.loads(data)
    except (ValueError, RecursionError):
        body = None
    if not isinstance(body, dict):
        raise BadRequest("a JSON object is expected")
    return body


def careful(answer: Response) -> Response:
    """Nothing from another host, no script in a page but ours, no guessing of types."""
    answer.headers.setdefault("Content-Security-Policy", POLICY)
    answer.headers["X-Content-Type-Options"] = "nosniff"
    answer.headers["Referrer-Policy"] = "no-referrer"
    answer.headers["Cross-Origin-Opener-Policy"] = "same-origin"
    if answer.status_code == 503:
        answer.headers.setdefault("Retry-After", str(RETRY_AFTER_S))
    return answer


def guarded(app: Flask, settings: Settings, local: WorkerSettings) -> Flask:
    """Who is heard, how errors are answered, and what every answer says: for all sites of a worker."""
    app.before_request(names_of(settings, local).check)
    app.after_request(careful)
    app.register_error_handler(HTTPException, _no_such_route)
    app.register_error_handler(Exception, ended)
    return app


def _no_such_route(why: HTTPException) -> Answer:
    if why.code not in (404, 405):
        return error(why.code or 500, why.description or why.name)
    allowed = {name: value for name, value in why.get_headers() if name == "Allow"}
    return error(why.code, f"{request.method} {request.path} is nothing here", allowed)


def ended(why: Exception) -> Answer:
    """Every ending has its status, and one plain sentence."""
    match why:
        case InDoubt():
            asked: dict[str, Any] = {"job_id": why.ask_again} if isinstance(why.ask_again, str) else {}
            return error(504, str(why), **asked)
        case OSError():
            return _disk(why)
        case Aborted():
            return error(503, str(why), aborted=True)  # a retry needs another key
        case Busy():
            return error(503, str(why), {"Retry-After": str(why.retry_after_s)})
        case TooFewNodes():
            return error(503, f"{why}; {workers_remedy()}" if in_a_pod() else str(why))
        case BadRequest():
            return error(why.status, str(why))
        case Unusable():
            return error(415 if why.unknown_format else 422, str(why))
        case LessonError():
            return error(next((status for kind, status in _STATUS if isinstance(why, kind)), 503), str(why))
    if isinstance(why, zk.NO_REPLY):
        return error(503, "ZooKeeper doesn't answer at the moment: try again")
    # A job's split is a student's own code; its traceback is for the log.
    log.exception("%s %s", request.method, request.path)
    return error(500, "something here has failed; the worker's log has the details")


def _disk(ending: OSError) -> Answer:
    cause = ending.strerror or ending
    if ending.errno in (errno.EMFILE, errno.ENFILE, errno.EAGAIN, errno.ENOMEM):
        return error(503, f"this worker has too much in hand ({cause}): try again")
    if request.method == "POST":
        return error(507, f"a disk here can't keep it ({cause}): nothing was stored")
    return error(503, f"a disk here can't be read ({cause}): try again")


def error(status: int, message: str, headers: dict[str, str] | None = None, **more: Any) -> Answer:
    sentence = " ".join(message.split())  # it may quote a path, or a job's own words
    return make_response({"error": sentence, **more}, headers or {}), status


def job_view(progress: Progress) -> dict[str, Any]:
    """One job, as ``GET /jobs/<id>`` answers it."""
    result = progress.result
    running = progress.state in ("replicated", "running")
    seconds = max(0.0, time.time() - progress.started) if running else result.seconds if result else None
    return {
        "job_id": progress.id,  # as the upload's answer has it
        "id": progress.id,  # the same, for programs that read it so
        "job": progress.manifest.job,
        "name": progress.manifest.name,
        "size": progress.manifest.size,
        "state": progress.state,
        "phase": progress.phase,
        "phases": progress.phases,
        "tasks_done": progress.done,
        "tasks_total": progress.total,
        "turn": progress.turn,
        "place": progress.place,
        "waits": progress.waits if running else None,
        "seconds": None if seconds is None else round(seconds, 3),
        "error": result.error if result else None,
        "download": download_path(progress),
    }


def download_path(progress: Progress) -> str | None:
    result = progress.result
    if result is None or result.file is None:
        return None
    return f"/download/{progress.id}_final{result.extension}"
