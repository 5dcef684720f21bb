"""The environment, read once into one frozen, validated value and passed in from there."""

import logging
import math
import os
import re
import socket
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from app.errors import BadSettingError
from app.system import container_bytes

ALL = "::"  # every address of this machine, of both families where there are two
# The name that the manifests give ZooKeeper's client service, as in the notes.
DEFAULT_ZK_HOSTS = "zookeeper:2181"

DEFAULT_PORT = 5000  # the notes' service routes to this port
# Long enough for a busy laptop, short enough that a class sees a dead master replaced within ten seconds.
DEFAULT_SESSION_TIMEOUT_S = 6.0
DEFAULT_MAX_UPLOAD_MIB = 256  # a photo is a few MiB, the largest picture that a job takes about 200
# Of the container's memory: the worker itself (60), a demo by kubectl exec (60), and what both may grow.
WORKER_NEEDS_MIB = 160
# Python, numpy and Pillow take 60. More than the most is nobody's by default: five workers share a laptop.
LEAST_JOB_MEMORY_MIB, MOST_JOB_MEMORY_MIB = 96, 1024
DEFAULT_UPLOAD_TIMEOUT_S = 600  # the largest upload at 3.5 Mbit/s: a home's uplink
SERVICE = "master-service"  # what the manifests call the service that leads to the master
DEFAULT_NAMESPACE = "default"

# What Kubernetes calls a pod, or a person a worker; it becomes the name of a znode.
_POD = re.compile(r"[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?")
_NAME = re.compile(r"\*|[a-z0-9_]([a-z0-9_.-]{0,251}[a-z0-9])?")
_SERVER = re.compile(r"(?:[A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\]):(?P<port>[0-9]{1,5})")
_AUTH = re.compile(r"[^:\s]+:\S+")
_ORIGIN = re.compile(r"https?://([a-z0-9_.-]+|\[[0-9a-f:.]+\])(:[0-9]{1,5})?")


@dataclass(frozen=True, slots=True)
class Settings:
    """What a process is told from outside."""

    zk_hosts: str  # host:port[,host:port...], without a chroot; an IPv6 address stands in brackets
    pod_name: str  # this participant's name

    @classmethod
    def from_environment(cls, environ: Mapping[str, str]) -> "Settings":
        """Read and validate. Raises BadSettingError with one line that names the variable."""
        pod = environ.get("POD_NAME", "local")
        zk_auth(environ)  # every client reads it; what is wrong with it is said now
        if not _POD.fullmatch(pod):
            raise BadSettingError(f"POD_NAME: {pod!r} is not a pod's name; for example POD_NAME=worker-1")
        return cls(
            zk_hosts=_checked_hosts(environ.get("ZK_HOSTS", "").strip() or DEFAULT_ZK_HOSTS),
            pod_name=pod,
        )


@dataclass(frozen=True, slots=True)
class Kubernetes:
    """Where a pod lives."""

    host: str  # of the API; it may be an IPv6 address
    port: int
    namespace: str  # the pod's


@dataclass(frozen=True, slots=True)
class WorkerSettings:
    """What a worker is told from outside, beside :class:`Settings`; docs/settings.md has each variable."""

    bind: str
    port: int
    url: str  # where others reach it
    shared_dir: Path
    backup_dir: Path
    min_nodes: int
    session_timeout_s: float
    max_upload_bytes: int
    results_kept_s: float
    results_kept_bytes: int
    job_memory_bytes: int
    task_timeout_s: float
    kubernetes: Kubernetes | None  # where its pod lives
    probe_port: int | None = None
    upload_timeout_s: float = DEFAULT_UPLOAD_TIMEOUT_S
    allowed_hosts: frozenset[str] = frozenset()
    trusted_origins: frozenset[str] = frozenset()
    classroom: bool = False
    class_url: str = ""
    machine: str = ""  # the node that its pod is on, if that is known

    @classmethod
    def from_environment(cls, environ: Mapping[str, str]) -> "WorkerSettings":
        """Read and validate. Raises BadSettingError with one line that names the variable."""
        number = partial(_number, environ)
        bind = environ.get("BIND", ALL)
        port = int(number("PORT", DEFAULT_PORT, 1, 65535))
        host = environ.get("POD_IP") or (socket.gethostname() if bind in (ALL, "0.0.0.0") else bind)
        return cls(
            bind=bind,
            port=port,
            url=f"http://{joined(host, port)}",
            shared_dir=_writable("SHARED_DIR", environ.get("SHARED_DIR", "/shared")),
            backup_dir=_writable("BACKUP_DIR", environ.get("BACKUP_DIR", "/backup")),
            # The course's cluster: with fewer live workers an upload is refused.
            min_nodes=int(number("MIN_NODES", 5, 1, 1000)),
            session_timeout_s=number("SESSION_TIMEOUT_S", DEFAULT_SESSION_TIMEOUT_S, 1, 60),
            max_upload_bytes=int(number("MAX_UPLOAD_MIB", DEFAULT_MAX_UPLOAD_MIB, 1, 100_000)) << 20,
            results_kept_s=3600 * number("RESULTS_KEPT_H", 24, 1, 10_000),
            results_kept_bytes=int(number("RESULTS_KEPT_MIB", 2048, 1, 10**9)) << 20,
            job_memory_bytes=int(number("JOB_MEMORY_MIB", _job_memory_mib(), LEAST_JOB_MEMORY_MIB, 1_000_000))
            << 20,
            # Of one call of a job's code: the largest picture takes a busy laptop half of it.
            task_timeout_s=number("TASK_TIMEOUT_S", 60, 1, 3600),
            kubernetes=_kubernetes(environ),
            probe_port=_probe_port(environ, port),
            upload_timeout_s=number("UPLOAD_TIMEOUT_S", DEFAULT_UPLOAD_TIMEOUT_S, 1, 86_400),
            allowed_hosts=_listed(environ, "ALLOWED_HOSTS", _NAME, "a host's name", "lesson.example.org"),
            trusted_origins=_listed(
                environ, "TRUSTED_ORIGINS", _ORIGIN, "http(s)://host[:port]", "https://lesson.example.org"
            ),
            classroom=bool(number("CLASSROOM", 0, 0, 1)),
            class_url=environ.get("CLASS_URL", "").rstrip("/"),
            machine=environ.get("NODE_NAME", ""),
        )


def _job_memory_mib() -> int:
    """What the container has, less what the worker needs."""
    limit = container_bytes()
    left = MOST_JOB_MEMORY_MIB if limit is None else (limit >> 20) - WORKER_NEEDS_MIB
    return max(LEAST_JOB_MEMORY_MIB, min(left, MOST_JOB_MEMORY_MIB))


def _kubernetes(environ: Mapping[str, str]) -> Kubernetes | None:
    host, namespace = environ.get("KUBERNETES_SERVICE_HOST"), environ.get("POD_NAMESPACE")
    if not host or not namespace:
        return None
    port = int(_number(environ, "KUBERNETES_SERVICE_PORT", 443, 1, 65535))
    return Kubernetes(host, port, namespace)


def _number(environ: Mapping[str, str], name: str, default: float, least: float, most: float) -> float:
    text = environ.get(name) or str(default)
    try:
        value = float(text)
    except ValueError:
        value = math.nan
    if not least <= value <= most:
        wrong = f"{name}: {text!r} is not a number from {least:,} to {most:,}"
        raise BadSettingError(f"{wrong}; for example {name}={default:g}")
    return value


def _probe_port(environ: Mapping[str, str], port: int) -> int | None:
    if not environ.get("PROBE_PORT"):
        return None
    if (own := int(_number(environ, "PROBE_PORT", port + 1, 1, 65535))) == port:
        raise BadSettingError(f"PROBE_PORT: {own} is PORT already; for example PROBE_PORT={port + 1}")
    return own


def _listed(
    environ: Mapping[str, str], name: str, fits: re.Pattern[str], what: str, example: str
) -> frozenset[str]:
    """The words between commas, in lower case."""
    words = {word.strip().lower() for word in environ.get(name, "").split(",")} - {""}
    for word in sorted(words):
        if not fits.fullmatch(word):
            raise BadSettingError(f"{name}: {word!r} is not {what}; for example {name}={example}")
    return frozenset(words)


def _writable(name: str, text: str) -> Path:
    """A folder that this process can write to: found out now, not when somebody's upload fails."""
    folder = Path(text)
    try:
        folder.mkdir(parents=True, exist_ok=True)
        tempfile.TemporaryFile(dir=folder).close()
    except OSError as error:
        wrong = f"{name}: can't write to {folder} ({error.strerror})"
        raise BadSettingError(f"{wrong}: name a folder of this user's, or mount one") from error
    return folder


def begin_log(default: str = "CRITICAL", style: str = "%(name)s: %(message)s") -> None:
    """Write the log to standard error, from the level that LOGLEVEL names. Raises BadSettingError."""
    level = os.environ.get("LOGLEVEL", default).upper()
    if level not in logging.getLevelNamesMapping():
        raise BadSettingError(f"LOGLEVEL: {level!r} is no level; for example LOGLEVEL=INFO")
    logging.basicConfig(level=level, format=style)


def zk_auth(environ: Mapping[str, str]) -> str | None:
    """``user:password`` by which our clients are known to ZooKeeper (``ZK_AUTH``), or None.

    Raises BadSettingError, which doesn't repeat it.
    """
    auth = environ.get("ZK_AUTH", "").strip()
    if auth and not _AUTH.fullmatch(auth):
        example = "ZK_AUTH=app:$(openssl rand -hex 16)"
        raise BadSettingError(f"ZK_AUTH: that is not user:password; for example {example}")
    return auth or None


def _checked_hosts(hosts: str) -> str:
    """``hosts`` if every part is ``host:port`` with a port from 1 to 65535, else BadSettingError."""
    servers = [part.strip() for part in hosts.split(",")]
    for server in servers:
        fits = _SERVER.fullmatch(server)
        if not fits or not 0 < int(fits["port"]) < 65536:
            message = f"ZK_HOSTS: {server!r} is not host:port; for example ZK_HOSTS=127.0.0.1:2181"
            raise BadSettingError(message)
    return ",".join(servers)


def split(server: str) -> tuple[str, int]:
    """Host and port of ``host:port``, as a socket takes them: an IPv6 address without brackets."""
    host, _, port = server.rpartition(":")
    return host.strip("[]"), int(port)


def joined(host: str, port: int) -> str:
    """As URLs write it: an IPv6 address stands in brackets (RFC 3986, 3.2.2)."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
