"""This program tells the pytest plugin whether it can use a kind of servers.

``python -m lab.real_servers.availability KIND`` prints why it cannot as a JSON string, or ``null``.
"""

import json
import os
import sys
import time
from contextlib import closing

from app.errors import BadSettingError
from app.os_support import IS_POSIX, WSL_HINT
from app.settings import Settings
from lab.console import print_to_stderr
from lab.real_servers.backends import BACKEND_PROBES
from lab.real_servers.ensemble import EnsembleError, UnavailableError, query_srvr

STARTUP_S = 10.0  # pytest may follow `docker run -d` at once


def check_given_hosts() -> None:
    """Wait briefly until a server of ZK_HOSTS serves clients, or raise UnavailableError."""
    hosts = Settings.from_environment({"ZK_HOSTS": os.environ["ZK_HOSTS"]}).zk_hosts
    deadline = time.monotonic() + STARTUP_S
    while True:
        for server in hosts.split(","):
            reply = query_srvr(server, timeout_s=3.0)
            if reply.mode or "not in the whitelist" in reply.said:
                return
        if time.monotonic() > deadline:
            cause = reply.said.splitlines()[0][:80]
            raise UnavailableError(
                f"no ZooKeeper server answers at ZK_HOSTS={hosts} ({cause}): start it, or unset ZK_HOSTS"
            )
        time.sleep(0.2)


def check_container() -> None:
    """Pull ZooKeeper's image if it is missing. Raise EnsembleError without an engine or the image."""
    BACKEND_PROBES["docker"]()  # also reports a missing Docker SDK
    from lab.real_servers import docker_backend

    image = os.environ.get("LAB_IMAGE", docker_backend.IMAGE)
    with (
        docker_backend.engine_errors("Docker reported an error"),
        closing(docker_backend.connect()) as engine,
    ):
        docker_backend.ensure_image(engine, image, print_to_stderr, time.sleep)


CHECKS = {"ZK_HOSTS": check_given_hosts, "container": check_container, "java": BACKEND_PROBES["java"]}


def problem(kind: str) -> str | None:
    """Return why this ``kind`` of servers cannot be used, or None if it can."""
    if kind != "ZK_HOSTS" and not IS_POSIX:
        return f"{WSL_HINT}; or start a server yourself, and set ZK_HOSTS"
    try:
        CHECKS[kind]()
    except (EnsembleError, BadSettingError) as error:
        return str(error)
    return None


if __name__ == "__main__":
    print(json.dumps(problem(sys.argv[1])))
