"""Make the virtual environment fit for a command: ``python3 -I lab/prepare.py .venv demo``.

It is fit if its stamp names the Python that runs in it and the very lists that were installed. So a Python
that was upgraded or removed is noticed, and a list that has changed, whatever the dates of the files say. The
packages have to be there, too: another tool may have removed them. The user's settings for Python and pip
stay out; only where packages come from is theirs.

(Older Pythons read this, too, to be told which one is needed: no new syntax.)
"""

from __future__ import annotations

import signal

if __name__ == "__main__":  # at a terminal Ctrl-C ends what it has started, too
    signal.signal(signal.SIGINT, signal.SIG_DFL)

import ast
import hashlib
import os
import re
import select
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from importlib import metadata
from importlib.util import find_spec
from pathlib import Path

TOP = Path(__file__).resolve().parent.parent
OLDEST, NEWEST = (3, 11), (3, 15)  # for these there are wheels: make lint looks
# All that a demo imports; and what asks a Docker engine for its servers.
DEMO = ("kazoo", "eventlet", "pydantic", "rich", "docker", "segno")
LISTS = ("requirements.txt", "requirements-dev.txt")
# What pip installs for each set; each includes the ones before it.
SETS = {"demo": ["--no-compile", "-c", LISTS[0], *DEMO], "all": ["-r", LISTS[0]], "dev": ["-r", LISTS[1]]}
# By what these are imported; a set needs those before it, too.
MODULES = {
    "demo": DEMO,
    "all": ("flask", "icu4py", "multipart", "numpy", "PIL", "httpx", "yaml", "pytest", "hypothesis", "xdist"),
    "dev": ("ruff", "mypy", "importlinter", "matplotlib", "distributed", "tifffile", "playwright", "uv"),
}
LACKING = """import sys
from importlib.util import find_spec
print(*[name for name in sys.argv[1:] if getattr(find_spec(name), "origin", None) is None])"""
# Of a user's settings for pip: where packages come from, and how to get there.
SOURCES = (
    "index-url", "extra-index-url", "find-links", "no-index", "trusted-host", "cert", "client-cert", "proxy",
    "timeout", "default-timeout", "retries", "keyring-provider", "use-feature", "use-deprecated",
    "cache-dir", "no-cache-dir",
)  # fmt: skip
MEGABYTES = {"demo": 10, "all": 50, "dev": 220}  # who shares a lecture hall's network waits in silence
# lab/check.py, where nothing may be installed yet: app's own beginning would end it for that.
CHECK = """import signal, sys, types
signal.signal(signal.SIGINT, signal.SIG_DFL)
top = sys.argv.pop(1)
sys.path.insert(0, top)
sys.modules["app"] = types.ModuleType("app")
sys.modules["app"].__path__ = [top + "/app"]
from lab.check import main
sys.exit(main(sys.argv[1:]))"""
OFFLINE = ("Connection", "Temporary failure", "timed out", "Retrying", "getaddrinfo")  # in what pip says
CONSENT_VARIABLE = "INSTALL_SYSTEM_PACKAGES"
CONSENT_TIMEOUT_S = 60.0
MAKE_PYTHON = "name one: make PYTHON=python3.13 ..."


class SetupError(Exception):
    """One line: what is wrong, and what helps."""


def main(argv: list[str]) -> int:
    venv, wanted = Path(argv[0]), argv[1]
    try:
        if wanted == "check":
            python = python_of(venv) if is_fit(venv, "demo") else fit_python()
            return subprocess.run([python, "-I", "-c", CHECK, str(TOP), str(venv)], check=False).returncode
        if not is_fit(venv, wanted):
            with (TOP / LISTS[0]).open() as ours:
                wait_for_others(ours.fileno())
                prepare(venv, wanted)
    except (SetupError, OSError) as error:  # such as a folder that belongs to root
        say(str(error))
        return 2
    return 0


def prepare(venv: Path, wanted: str) -> None:
    """Make the environment, or make it anew, and install; another command may have done so meanwhile."""
    if is_fit(venv, wanted):
        return
    python = python_of(venv)
    version, made_for = version_of(python), made_for_version(venv)
    if made_for and made_for != version:
        say(f"{venv} was made for Python {dotted(made_for)}, which is gone: making it anew")
        shutil.rmtree(venv)
        version = None
    if version is None:
        base = fit_python()
        make(venv, base, own_pip=not can_lend_pip(base, wanted))
        version = version_of(python)
    if version is None or not OLDEST <= version <= NEWEST:
        raise SetupError(f"{venv} has no Python {dotted(OLDEST)} to {dotted(NEWEST)}: remove it, then again")
    what = " ".join(DEMO) if wanted == "demo" else SETS[wanted][-1]
    say(f"installing {what} into {venv}: up to {MEGABYTES[wanted]} MB to download")
    install(python, wanted)
    if missing := lacking(python, wanted):
        raise SetupError(f"{venv} still lacks {missing}, though pip reports no error: remove it, then again")
    # So a script finds app also where Python is told to look nowhere else (-I, PYTHONSAFEPATH).
    for site in [*venv.glob("lib/python*/site-packages"), *venv.glob("Lib/site-packages")]:
        (site / "k8s_zk_template.pth").write_text(f"{TOP}\n", encoding="utf-8")
    stamp(venv, wanted).write_text(fingerprint(version, wanted), encoding="utf-8")


def wait_for_others(file: int) -> None:
    """One command at a time sets up: who has locked this file, until it is closed."""
    import fcntl  # not on Windows, where only `check` gets here

    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        say("another command is setting this up: waiting for it")
        fcntl.flock(file, fcntl.LOCK_EX)
    except OSError:
        pass  # a folder on the network may have no locks


def is_fit(venv: Path, wanted: str) -> bool:
    """Whether this set, or one that includes it, was installed for the Python that runs there now."""
    version = version_of(python_of(venv))
    including = [name for name in list(SETS)[list(SETS).index(wanted) :] if stamp(venv, name).is_file()]
    return (
        version is not None
        and any(
            stamp(venv, name).read_text(encoding="utf-8") == fingerprint(version, name) for name in including
        )
        and not lacking(python_of(venv), wanted)
    )


def lacking(python: str, wanted: str) -> str:
    """What of this set Python doesn't find, whatever pip says of it."""
    sets = list(SETS)[: list(SETS).index(wanted) + 1]
    words = [python, "-I", "-c", LACKING, *[module for name in sets for module in MODULES[name]]]
    return subprocess.run(words, stdout=subprocess.PIPE, check=True).stdout.decode().strip()


def fingerprint(version: tuple[int, ...], name: str) -> str:
    """What the stamp of a set says that was installed for this Python from today's lists."""
    digest = hashlib.sha256()
    for file in LISTS if name == "dev" else LISTS[:1]:
        digest.update((TOP / file).read_bytes())
    digest.update(" ".join(SETS[name]).encode())
    return f"Python {dotted(version)}, lists {digest.hexdigest()}, folder {TOP}\n"


def stamp(venv: Path, name: str) -> Path:
    return venv / f"ready-{name}"


def python_of(venv: Path) -> str:
    return str(venv / ("Scripts/python.exe" if os.name == "nt" else "bin/python"))


def made_for_version(venv: Path) -> tuple[int, ...] | None:
    """The version that pyvenv.cfg names; None where there is no environment."""
    config = venv / "pyvenv.cfg"
    for line in config.read_text(encoding="utf-8").splitlines() if config.is_file() else []:
        name, _, value = line.partition("=")
        if name.strip() in ("version", "version_info"):  # as venv and as virtualenv write it
            return tuple(int(part) for part in value.strip().split(".")[:2])
    return None


def version_of(python: str) -> tuple[int, ...] | None:
    """Its version; None: it doesn't run."""
    words = [python, "-I", "-S", "-c", "import sys; print(*sys.version_info[:2])"]
    try:
        said = subprocess.run(words, capture_output=True, timeout=60, check=True).stdout
        return tuple(int(part) for part in said.split())
    except (OSError, ValueError, subprocess.SubprocessError):
        return None


def fit_python() -> str:
    """This Python if it will do, else one that stands beside it under its full name."""
    here = sys.version_info[:2]
    if OLDEST <= here <= NEWEST:
        return sys.executable
    for minor in range(NEWEST[1], OLDEST[1] - 1, -1):
        found = shutil.which(f"python3.{minor}")
        if found and version_of(found) == (3, minor):
            say(f"Python {dotted(here)} is too {'old' if here < OLDEST else 'new'}: taking {found}")
            return found
    needed = f"Python {dotted(OLDEST)} to {dotted(NEWEST)} is needed, this is {dotted(here)}"
    raise SetupError(f"{needed}: install one, or {MAKE_PYTHON}")


def can_lend_pip(python: str, wanted: str) -> bool:
    """Whether this Python's pip will do for that one, which then runs it: an older one's may not run there.

    To bring another takes longer than all that a demo needs; and where Debian has left it out, a right.
    """
    try:
        newer = tuple(map(int, metadata.version("pip").split(".")[:2])) >= (22, 3)  # it knows --python
    except (metadata.PackageNotFoundError, ValueError):
        return False
    if not newer or version_of(python) != sys.version_info[:2]:
        return False
    return wanted == "demo" or find_spec("ensurepip") is None


def user_agrees_to_run(command: str, sleep: Callable[[float], None] = time.sleep) -> bool:
    """Ask the user whether a command may install a system package.

    The answer is no unless the user types yes at a terminal within a minute. A script gives its answer in
    advance by setting INSTALL_SYSTEM_PACKAGES to yes or no.

    Args:
        command: The command that would be run. The question quotes it.
        sleep: Called while waiting for the answer, so that a caller who handles signals can stop the wait.
    """
    answer = os.environ.get(CONSENT_VARIABLE, "")
    if not answer and sys.stdin is not None and sys.stdin.isatty() and sys.stderr.isatty():
        sys.stderr.write(f"Install a system package with `{command}`? [y/N] ")
        sys.stderr.flush()
        deadline = time.monotonic() + CONSENT_TIMEOUT_S
        while not select.select([sys.stdin], [], [], 0)[0]:
            if time.monotonic() > deadline:
                sys.stderr.write("no answer, so nothing is installed\n")
                return False
            sleep(0.1)
        answer = sys.stdin.readline()
    return answer.strip().lower() in ("y", "yes", "1")


def make(venv: Path, python: str, own_pip: bool) -> None:
    """Create an empty virtual environment.

    Debian ships the venv module in a separate package. A root user is asked whether to install that package.
    """
    words = [python, "-I", "-m", "venv", *([] if own_pip else ["--without-pip"]), str(venv)]
    if (why := complaint(words)) is None:
        return
    shutil.rmtree(venv, ignore_errors=True)
    if complaint([python, "-I", "-c", "import ensurepip"]) is None:
        raise SetupError(f"{venv} can't be made: {why[-1]}; elsewhere: make VENV=$HOME/zk-venv ...")
    package = f"python{dotted(version_of(python) or (3,))}-venv"
    if shutil.which("apt-get") is None or os.geteuid() != 0:
        raise SetupError(f"Python's venv module is missing: sudo apt-get install {package}")
    if not user_agrees_to_run(f"apt-get install {package}"):
        raise SetupError(f"Python's venv module is missing: apt-get install {package}")
    say(f"installing {package}, which Debian keeps apart")
    for command in (["apt-get", "update", "-qq"], ["apt-get", "install", "-y", "-qq", package], words):
        if (why := complaint(command)) is not None:
            raise SetupError(f"{' '.join(command)}: {why[-1]}")


def install(python: str, wanted: str) -> None:
    """Wheels only: nobody waits for a compiler. The cause of a failure is in what pip says."""
    pip = [python, "-I", "-m", "pip"]
    packages = SETS[wanted]
    if can_lend_pip(python, wanted):
        pip = [sys.executable, "-I", "-m", "pip", "--python", python]
        packages = packages if wanted == "demo" else [*packages, "pip"]  # remedies name that of the venv
    else:
        complaint([python, "-I", "-m", "ensurepip"])  # it may have been made without, or by half
    sources = sources_of(pip)
    pip += ["install", "-q", "--disable-pip-version-check", "--only-binary=:all:"]
    if (why := complaint([*pip, *packages], sources)) is None:
        return
    # Without a network pip ends with a conflict that isn't there.
    offline = [line for line in why if any(word in line for word in OFFLINE)]
    sys.stderr.write("\n".join([*(offline[-1:] or why), ""]))
    cause = "is the network there? Then the same command again" if offline else "pip says why above"
    raise SetupError(f"packages are missing: {cause}")


def sources_of(pip: list[str]) -> dict[str, str]:
    """What the user's files and variables say of sources, as variables."""
    listed = subprocess.run([*pip, "config", "list"], stdout=subprocess.PIPE, check=False).stdout.decode()
    found = re.findall(r"^(global|install|:env:)\.([\w-]+)=(.*)", listed, re.M)
    found.sort(key=lambda one: ("global", "install", ":env:").index(one[0]))  # the last one counts
    kept = {name: str(ast.literal_eval(value)) for _, name, value in found if name in SOURCES}
    return {f"PIP_{name.upper().replace('-', '_')}": value for name, value in kept.items()}


def complaint(words: list[str], sources: dict[str, str] | None = None) -> list[str] | None:
    """None: it has ended well. Else the lines that it said, at least one. ``sources``: for pip."""
    own = {name: value for name, value in os.environ.items() if not name.startswith("PIP_")}
    own.update(sources or {}, PIP_CONFIG_FILE=os.devnull, DEBIAN_FRONTEND="noninteractive")  # 3.8 has no |=
    done = subprocess.run(
        words, cwd=TOP, env=own, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False
    )
    said = done.stdout.decode(errors="replace").strip().splitlines()
    return None if done.returncode == 0 else said or [f"status {done.returncode}"]


def dotted(version: tuple[int, ...]) -> str:
    return ".".join(map(str, version))


def say(line: str) -> None:
    sys.stderr.write(f"setup: {line}\n")
    sys.stderr.flush()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
