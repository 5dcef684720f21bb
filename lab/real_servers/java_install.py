"""This module finds a ZooKeeper installation that Java can run, or installs Debian's package."""

import os
import re
import shutil
import subprocess
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryFile
from zipfile import BadZipFile, ZipFile

from app.project.subprocesses import running
from lab.prepare import user_agrees_to_run
from lab.real_servers.ensemble import PrintLine, Sleep, UnavailableError

DEBIAN_JARS = Path("/usr/share/java")
# The manifest of zookeeper.jar lists all dependencies except a logging backend.
DEBIAN_NEEDS = ("zookeeper", "slf4j-log4j12", "log4j-1.2")
BREW_HOMES = ("/opt/homebrew/opt", "/usr/local/opt", "/home/linuxbrew/.linuxbrew/opt")
INSTALL_S = 600.0
MIN_VERSION = (3, 5)  # older servers close the session on `create2`. Ubuntu 22.04 and Debian 11 have 3.4.13
MIN_VERSION_MARKER = "org/apache/zookeeper/server/admin/AdminServer.class"
_CANDIDATE = re.compile(r"Candidate: (?:\d+:)?(\d+)\.(\d+)")


@dataclass(frozen=True)
class Installation:
    """A ZooKeeper installation.

    Attributes:
        java: The command that starts Java.
        class_path: The jars of ZooKeeper and its dependencies, as a Java class path.
    """

    java: str
    class_path: str

    @property
    def folder(self) -> Path:
        """The folder of the first jar, for messages."""
        return Path(self.class_path.partition(os.pathsep)[0]).parent


def find_or_install(say: PrintLine, sleep: Sleep = time.sleep) -> Installation:
    """Return this machine's ZooKeeper installation. On Debian, offer a root user to install a missing one.

    Args:
        say: Prints a line for the user.
        sleep: Called while waiting, so that a signal can stop the wait.

    Raises:
        UnavailableError: There is no installation. The message names the remedy.
    """
    if (found := find()) is not None:
        return found
    command = _apt_command() if not _unusable_reason() and os.geteuid() == 0 else None
    if command and user_agrees_to_run(command, sleep):
        say(f"installing Debian's ZooKeeper: {command}")
        _apt(["apt-get", "update", "-qq"], sleep)
        if _apt_command():  # check the version again with the updated package lists
            _apt([*command.split(), "-qq"], sleep)
    return require_installation()


def require_installation() -> Installation:
    """Return this machine's ZooKeeper installation, without installing anything.

    Raises:
        UnavailableError: There is no usable installation. The message names the remedy.
    """
    if (found := find()) is not None:
        return found
    if unfit := _unusable_reason():
        raise UnavailableError(
            f"{unfit[0]} is not ZooKeeper {MIN_VERSION[0]}.{MIN_VERSION[1]} or newer", _manual_install_hint()
        )
    if command := _apt_command():
        sudo = "" if os.geteuid() == 0 else "sudo "
        remedy = f"run `{sudo}apt-get update && {sudo}{command}`"
    else:
        remedy = "run `brew install zookeeper`" if shutil.which("brew") else _manual_install_hint()
    raise UnavailableError("ZooKeeper or Java is not installed", remedy)


def find() -> Installation | None:
    """Return the first usable installation, or None. The order is ZOOKEEPER_HOME, Debian, Homebrew."""
    jars = next(filter(_has_supported_server, _candidate_installations().values()), None)
    java = _find_java() if jars else None
    return Installation(java, os.pathsep.join(map(str, jars))) if java and jars else None


def _manual_install_hint() -> str:
    java = "" if _find_java() else "install Java, "
    return f"{java}download and unpack Apache ZooKeeper 3.9, and set ZOOKEEPER_HOME to its folder"


def _apt_command() -> str | None:
    """Return the command that installs Debian's ZooKeeper, or None if there is none or it is too old."""
    if not Path("/etc/debian_version").exists() or shutil.which("apt-get") is None or _is_candidate_old():
        return None
    packages = "zookeeper" if _find_java() else "zookeeper default-jre-headless"
    return f"apt-get install -y --no-install-recommends {packages}"


def _is_candidate_old() -> bool:
    """Return whether apt would install a version older than MIN_VERSION, or False if apt does not know."""
    words, plain = ["apt-cache", "policy", "zookeeper"], {**os.environ, "LC_ALL": "C"}
    with suppress(OSError, subprocess.SubprocessError):
        output = subprocess.run(
            words, env=plain, capture_output=True, text=True, timeout=20, check=True
        ).stdout
        found = _CANDIDATE.search(output)
        return found is not None and (int(found[1]), int(found[2])) < MIN_VERSION
    return False


def _find_java() -> str | None:
    own = [f"{home}/bin/java"] if (home := os.environ.get("JAVA_HOME")) else []
    brewed = [f"{prefix}/openjdk/bin/java" for prefix in BREW_HOMES]
    return next(filter(_runs, [*own, "java", *brewed]), None)


def _runs(java: str) -> bool:
    """Return whether this Java works. macOS has a `java` stub that only says where to get Java."""
    with suppress(OSError, subprocess.SubprocessError):
        words = [java, "-version"]
        subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, timeout=20, check=True)
        return True
    return False


def _candidate_installations() -> dict[Path, list[Path]]:
    """Return the possible installations with their jars, in order of preference."""
    places: dict[Path, list[Path]] = {}
    if home := os.environ.get("ZOOKEEPER_HOME"):
        places[Path(home)] = _apache_jars(Path(home))
    if (jar := DEBIAN_JARS / "zookeeper.jar").exists():
        places[jar] = [DEBIAN_JARS / f"{name}.jar" for name in DEBIAN_NEEDS]
    brewed = (Path(prefix) / "zookeeper/libexec" for prefix in BREW_HOMES)
    return places | {home: jars for home in brewed if (jars := _apache_jars(home))}


def _apache_jars(home: Path) -> list[Path]:
    return [*sorted(home.glob("lib/*.jar")), *sorted(home.glob("zookeeper*.jar"))]


def _unusable_reason() -> list[Path]:
    return [place for place, jars in _candidate_installations().items() if not _has_supported_server(jars)]


def _has_supported_server(jars: list[Path]) -> bool:
    """Return whether the jars contain a ZooKeeper server of at least version MIN_VERSION."""
    for jar in jars:
        if jar.name.startswith("zookeeper"):
            with suppress(OSError, BadZipFile), ZipFile(jar) as classes:
                if MIN_VERSION_MARKER in classes.namelist():
                    return True
    return False


def _apt(command: list[str], sleep: Sleep) -> None:
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    deadline = time.monotonic() + INSTALL_S
    with TemporaryFile() as log:
        # Ctrl-C must not reach apt. It interrupts `sleep`, and apt is then stopped with SIGTERM.
        with running(
            command, own_session=True, grace_s=60, env=environment,
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=log,
        ) as process:  # fmt: skip
            while process.poll() is None and time.monotonic() < deadline:
                sleep(0.1)
        log.seek(0)
        errors = log.read()
    if process.returncode != 0:
        last = errors.decode(errors="replace").strip().splitlines()[-1:] or ["no reason given"]
        raise UnavailableError(f"`{' '.join(command)}` failed", last[0])
