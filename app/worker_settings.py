"""This module declares a worker's environment variables, each as one field of :class:`WorkerSettings`.

It is separate from app/settings.py, which commands load before pydantic is installed or needed.
"""

import math
import re
import socket
import tempfile
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field, PlainValidator, ValidationError, ValidationInfo
from pydantic.fields import FieldInfo

from app.errors import BadSettingError
from app.os_support import container_memory_limit
from app.settings import ALL_INTERFACES, DEFAULT_PORT, DEFAULT_SESSION_TIMEOUT_S, join_address

DEFAULT_MAX_UPLOAD_MIB = 256  # a photo takes a few MiB; the largest picture that a job accepts, about 200
# Container memory reserved for the worker (60), a demo run by kubectl exec (60), and their growth.
WORKER_NEEDS_MIB = 160
# Python, numpy and Pillow take 60 MiB. The default is capped because five workers may share a laptop.
MIN_JOB_MEMORY_MIB, MAX_JOB_MEMORY_MIB = 96, 1024

_NAME = re.compile(r"\*|[a-z0-9_]([a-z0-9_.-]{0,251}[a-z0-9])?")
_ORIGIN = re.compile(r"https?://([a-z0-9_.-]+|\[[0-9a-f:.]+\])(:[0-9]{1,5})?")


def _between(minimum: int, maximum: int, convert: Callable[[float], object] = float) -> PlainValidator:
    """Return the validator of a number. ``convert`` turns the variable's number into the field's value."""
    return PlainValidator(lambda text: convert(_number(text, minimum, maximum)))


def _whole(minimum: int, maximum: int, convert: Callable[[int], object] = int) -> PlainValidator:
    """Return the validator of a whole number. ``convert`` turns that number into the field's value."""
    return PlainValidator(lambda text: convert(_whole_number(text, minimum, maximum)))


def _whole_number(text: str, minimum: int, maximum: int, *example: int) -> int:
    value = _number(text, minimum, maximum, *example)
    if not value.is_integer():
        raise ValueError(f"{text!r} is not a whole number", *example)
    return int(value)


def _number(text: str, minimum: int, maximum: int, *example: int) -> float:
    try:
        value = float(text)
    except ValueError:
        value = math.nan
    if not minimum <= value <= maximum:
        raise ValueError(f"{text!r} is not a number from {minimum:,} to {maximum:,}", *example)
    return value


def _bytes(mib: float) -> int:
    return int(mib * 2**20)


def _seconds(hours: float) -> float:
    return 3600 * hours


def _list_of(what: str, fits: re.Pattern[str], example: str) -> PlainValidator:
    """Return the validator of comma-separated values, which it turns into lower case."""

    def split(text: str) -> frozenset[str]:
        words = {word.strip().lower() for word in text.split(",")} - {""}
        for word in sorted(words):
            if not fits.fullmatch(word):
                raise ValueError(f"{word!r} is not {what}", example)
        return frozenset(words)

    return PlainValidator(split)


def _probe_port(text: str, info: ValidationInfo) -> int:
    port = info.data.get("port", DEFAULT_PORT)  # an invalid PORT is reported first
    if (probe_port := _whole_number(text, 1, 65535, port + 1)) == port:
        raise ValueError(f"{probe_port} must differ from PORT", port + 1)
    return probe_port


def _job_memory_mib() -> int:
    """Return the default memory limit for jobs: the container's limit minus what the worker needs."""
    limit = container_memory_limit()
    left = MAX_JOB_MEMORY_MIB if limit is None else (limit >> 20) - WORKER_NEEDS_MIB
    return max(MIN_JOB_MEMORY_MIB, min(left, MAX_JOB_MEMORY_MIB))


_Port = Annotated[int, _whole(1, 65535)]
_Hosts = Annotated[frozenset[str], _list_of("a host name", _NAME, "lesson.example.org")]
_Origins = Annotated[frozenset[str], _list_of("http(s)://host[:port]", _ORIGIN, "https://lesson.example.org")]


@dataclass(frozen=True, slots=True)
class KubernetesSettings:
    """The Kubernetes cluster that a pod runs in.

    Attributes:
        host: The address of the API server, which may be an IPv6 address.
        port: The port of the API server.
        namespace: The pod's namespace.
    """

    host: str
    port: int
    namespace: str


class WorkerSettings(BaseModel):
    """The settings that a worker needs in addition to :class:`app.settings.Settings`.

    A field's alias is its variable, which docs/reference/settings.md explains. A default is written in the
    variable's unit, and validated like the variable. A validator raises ValueError with the problem, and
    with an example unless the default serves as one.

    Attributes:
        url: The URL at which other workers reach this worker. It follows from the other fields.
    """

    model_config = ConfigDict(frozen=True, validate_default=True)

    bind: str = Field("127.0.0.1", alias="BIND")  # the web UI has no login
    port: _Port = Field(DEFAULT_PORT, alias="PORT")
    pod_ip: str = Field("", alias="POD_IP")
    shared_dir: Path = Field(Path("/shared"), alias="SHARED_DIR")
    backup_dir: Path = Field(Path("/backup"), alias="BACKUP_DIR")
    # Five is the size of the course's cluster. With fewer live workers, an upload is refused.
    min_nodes: Annotated[int, _whole(1, 1000)] = Field(5, alias="MIN_NODES")
    session_timeout_s: Annotated[float, _between(1, 60)] = Field(
        DEFAULT_SESSION_TIMEOUT_S, alias="SESSION_TIMEOUT_S"
    )
    max_upload_bytes: Annotated[int, _between(1, 100_000, _bytes)] = Field(
        DEFAULT_MAX_UPLOAD_MIB, alias="MAX_UPLOAD_MIB"
    )
    results_kept_s: Annotated[float, _between(1, 10_000, _seconds)] = Field(24, alias="RESULTS_KEPT_H")
    results_kept_bytes: Annotated[int, _between(1, 10**9, _bytes)] = Field(2048, alias="RESULTS_KEPT_MIB")
    job_memory_bytes: Annotated[int, _between(MIN_JOB_MEMORY_MIB, 1_000_000, _bytes)] = Field(
        default_factory=_job_memory_mib, alias="JOB_MEMORY_MIB"
    )
    # On a busy laptop, one call on the largest picture takes half of the default.
    task_timeout_s: Annotated[float, _between(1, 3600)] = Field(60, alias="TASK_TIMEOUT_S")
    namespace: str = Field("", alias="POD_NAMESPACE")
    api_host: str = Field("", alias="KUBERNETES_SERVICE_HOST")
    api_port: _Port = Field(443, alias="KUBERNETES_SERVICE_PORT")
    probe_port: Annotated[int | None, PlainValidator(_probe_port)] = Field(
        None, alias="PROBE_PORT", validate_default=False
    )
    # The default is the time of the largest upload on a home uplink of 3.5 Mbit/s.
    upload_timeout_s: Annotated[float, _between(1, 86_400)] = Field(600, alias="UPLOAD_TIMEOUT_S")
    allowed_hosts: _Hosts = Field(frozenset(), alias="ALLOWED_HOSTS", validate_default=False)
    trusted_origins: _Origins = Field(frozenset(), alias="TRUSTED_ORIGINS", validate_default=False)
    classroom: Annotated[bool, _whole(0, 1, bool)] = Field(False, alias="CLASSROOM")
    class_url: Annotated[str, PlainValidator(lambda url: url.rstrip("/"))] = Field("", alias="CLASS_URL")
    machine: str = Field("", alias="NODE_NAME")
    url: str = ""

    @property
    def kubernetes(self) -> KubernetesSettings | None:
        """The cluster that the worker's pod runs in, or None outside Kubernetes."""
        if self.api_host and self.namespace:
            return KubernetesSettings(self.api_host, self.api_port, self.namespace)
        return None

    @classmethod
    def from_environment(cls, environ: Mapping[str, str]) -> WorkerSettings:
        """Read and validate the settings, and create the two folders if they are missing.

        An empty variable counts as one that is not set, except that an empty folder is the current one.

        Raises:
            BadSettingError: A variable is invalid. The one-line message names it.
        """
        fields = {field.alias: field for field in cls.model_fields.values() if field.alias}
        given = {
            name: text for name, text in environ.items() if name in fields and (text or name.endswith("_DIR"))
        }
        if not given.keys() >= {"KUBERNETES_SERVICE_HOST", "POD_NAMESPACE"}:
            given.pop("KUBERNETES_SERVICE_PORT", None)  # it is not used outside Kubernetes
        try:
            local = cls.model_validate(given)
        except ValidationError as errors:
            raise BadSettingError(_first_problem(errors, fields)) from None
        _require_writable("SHARED_DIR", local.shared_dir)
        _require_writable("BACKUP_DIR", local.backup_dir)
        listens_everywhere = local.bind in (ALL_INTERFACES, "0.0.0.0")
        host = local.pod_ip or (socket.gethostname() if listens_everywhere else local.bind)
        return local.model_copy(update={"url": f"http://{join_address(host, local.port)}"})


def _first_problem(errors: ValidationError, fields: Mapping[str, FieldInfo]) -> str:
    """Return one line with the first invalid variable, its problem, and an example of a valid value."""
    error = errors.errors()[0]
    name = str(error["loc"][0])
    # pydantic's own checks, as of a field with the plain type int, have only a message.
    problem, *examples = error["ctx"]["error"].args if error["type"] == "value_error" else [error["msg"]]
    example = examples[0] if examples else fields[name].get_default(call_default_factory=True)
    style = "g" if isinstance(example, int | float) else ""  # 6.0 is shown as 6, and False as 0
    return f"{name}: {problem}; for example {name}={example:{style}}"


def _require_writable(name: str, folder: Path) -> None:
    """Create a folder and check that it is writable, so that a problem shows at start-up, not at upload."""
    try:
        folder.mkdir(parents=True, exist_ok=True)
        tempfile.TemporaryFile(dir=folder).close()
    except OSError as error:
        wrong = f"{name}: can't write to {folder} ({error.strerror})"
        raise BadSettingError(
            f"{wrong}: choose a folder that this user can write to, or mount one"
        ) from error
