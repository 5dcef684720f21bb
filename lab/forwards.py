"""How others reach this machine's ports: what lies between, as the environment tells it.

A worker answers only to names that it knows (app/web/answers.py), so the laboratory tells it these.
"""

import re
import socket
import struct
import subprocess
import sys
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from pathlib import Path

from app.system import IS_POSIX

# An address that has a name, and a page's origin in front of its path. An IP address is always known.
_NAMED = re.compile(r"(?P<origin>https?://(?P<name>[a-z0-9_.-]+)(:[0-9]+)?)/.*", re.IGNORECASE)
_CHROMEBOOK = Path("/dev/.cros_milestone")  # in the container in which ChromeOS has its Linux
ANSWER_S = 5.0
_HUB = "<your JupyterHub>"  # it seldom tells its own name


def forwarded(port: int, environ: Mapping[str, str]) -> str | None:
    """Where a browser elsewhere finds this port, if somebody passes it on: a codespace, or a JupyterHub."""
    space, domain = environ.get("CODESPACE_NAME"), environ.get("GITHUB_CODESPACES_PORT_FORWARDING_DOMAIN")
    if space and domain:
        return f"https://{space}-{port}.{domain}/"
    if folder := environ.get("JUPYTERHUB_SERVICE_PREFIX"):
        own = environ.get("JUPYTERHUB_PUBLIC_URL") or _HUB + folder
        return f"{own}proxy/{port}/"
    return None


def class_urls(port: int, environ: Mapping[str, str]) -> list[str]:
    """Where others find it: there, or in this machine's network."""
    if url := forwarded(port, environ):
        return [url]
    return [f"http://{one}:{port}" for one in own_addresses() or ["<this machine>"]]


def vote_url(class_url: str) -> str:
    """Return the address of the voting page.

    Args:
        class_url: An address from ``class_urls``, with or without a final slash.
    """
    return f"{class_url.rstrip('/')}/vote"


def directions(port: int, environ: Mapping[str, str]) -> list[str]:
    """The same in words, with what is left to the user."""
    if (url := forwarded(port, environ)) is None:
        return []
    told = ["  if it answers 421, first:     export ALLOWED_HOSTS=<its name>"] * url.startswith(_HUB)
    return [f"From a browser elsewhere:       {url}", *told]


def within_windows(port: int, release: str, network: Callable[[], str]) -> list[str]:
    """What lets others in where this Linux is WSL2 and has a network that only its Windows reaches."""
    if "microsoft-standard" not in release or (how := network()) == "mirrored":
        return []
    address = next(iter(own_addresses()), "<this Linux>")
    proxy = f"netsh interface portproxy add v4tov4 listenaddress=0.0.0.0 listenport={port}"
    return [
        f"  WSL2's network is {how!r}: only this Windows reaches that. For others, as its administrator:",
        f"  {proxy} connectaddress={address} connectport={port}",
        f"  and they open http://<this Windows>:{port}. Or use mirrored networking: docs/lab.md",
    ]


def wsl_network() -> str:
    """As WSL2 calls it. Before wslinfo there was but one."""
    with suppress(OSError, subprocess.SubprocessError):
        asked = subprocess.run(
            ["wslinfo", "--networking-mode"], capture_output=True, text=True, timeout=ANSWER_S, check=True
        )
        return asked.stdout.strip()
    return "nat"


def names(ports: Iterable[int], environ: Mapping[str, str]) -> dict[str, str]:
    """The settings by which a worker knows them, with those that are there."""
    urls = [forwarded(port, environ) or "" for port in ports]
    known = [fits for fits in map(_NAMED.fullmatch, urls) if fits]
    hosts = [fits["name"] for fits in known] + ["penguin.linux.test"] * _CHROMEBOOK.exists()
    more = {"ALLOWED_HOSTS": hosts, "TRUSTED_ORIGINS": [fits["origin"] for fits in known]}
    return {name: ",".join(filter(None, (environ.get(name), *added))) for name, added in more.items()}


def own_addresses() -> list[str]:
    """This machine's, by which others of its network may reach it: not those of containers."""
    if not IS_POSIX:
        return []  # Windows has no fcntl
    import fcntl

    found = []
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
        for _, name in socket.if_nameindex():
            if not name.startswith(("lo", "docker", "br-", "veth", "virbr", "cni", "utun")):
                with suppress(OSError):  # it is down, or has none
                    asked = struct.pack("256s", name.encode())
                    order = 0x8915 if sys.platform == "linux" else 0xC0206921  # SIOCGIFADDR
                    found.append(socket.inet_ntoa(fcntl.ioctl(any_socket, order, asked)[20:24]))
    return found
