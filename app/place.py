"""How a user calls this project where it stands: with make, by the installed command, or as a module.

What is printed as a remedy must work when it is typed. (Read by older Pythons, too: no new syntax.)
"""

import argparse
import os
import shutil
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NoReturn, TypeVar

_TOP = Path(__file__).resolve().parent.parent
INSTALLED = "k8s-zk-template"

Number = TypeVar("Number", int, float)


class Parser(argparse.ArgumentParser):
    """Says what is wrong in one line; --help has the rest."""

    def error(self, message: str) -> NoReturn:
        self.exit(2, f"{self.prog}: {message} (--help lists the options)\n")


def number_of(what: str, least: Number, most: Number) -> "Callable[[str], Number]":
    """A number as an option's ``type``, whole if these are; any other text is refused in a sentence."""

    def parse(text: str) -> Number:
        with suppress(ValueError):
            if least <= (number := type(least)(text)) <= most:
                return number
        raise argparse.ArgumentTypeError(f"{text!r} is no number of {what}: {least:,.9g} to {most:,.9g}")

    return parse


def command(name: str, options: str = "") -> str:
    """``make demo OPTIONS="--step"`` in a clone, ``k8s-zk-template demo --step`` where it is installed."""
    if is_clone() and os.name != "nt":
        return f'make {name} OPTIONS="{options}"' if options else f"make {name}"
    return f"{'python -m lab' if is_clone() else installed()} {name} {options}".rstrip()


def is_clone() -> bool:
    """Whether it is called where it is changed; else it is installed, and no module of it can be typed."""
    return (_TOP / "Makefile").is_file() and "LAB_INSTALLED" not in os.environ


def python() -> str:
    """This Python, which has the packages, as it can be typed."""
    path, here = Path(sys.executable), Path.cwd()
    return str(path.relative_to(here) if here in path.parents else path)


def packages_remedy(name: str) -> str:
    """What helps a Python without its packages; in Debian's, Ubuntu's and Homebrew's pip installs nothing."""
    if is_clone() and os.name != "nt":
        return f"`{command(name)}` makes a Python that has them; or `pip install -r requirements.txt`"
    return f"`{python()} -m pip install -r {_TOP / 'requirements.txt'}`"


def installed() -> str:
    """Its name; or where it stands, if no shell finds it: so after README's three lines for Windows."""
    found = shutil.which(INSTALLED, path=str(Path(sys.executable).parent))
    if found is None or shutil.which(INSTALLED) is not None:
        return INSTALLED
    script = Path(found).with_suffix("")
    return str(script.relative_to(Path.cwd()) if Path.cwd() in script.parents else script)


def in_a_pod() -> bool:
    """Whether Kubernetes runs this process: the image has neither make nor the laboratory."""
    return "KUBERNETES_SERVICE_HOST" in os.environ


def zookeeper_remedy() -> str:
    """What helps who finds no ZooKeeper."""
    if in_a_pod():
        return "`kubectl get pods -l app=zookeeper` shows whether its servers run"
    if os.environ.get("ZK_HOSTS"):
        return f"`unset ZK_HOSTS`, and `{command('demo')}` starts one of its own"
    return f"`{command('demo')}` starts one of its own, ZK_HOSTS=host:port names another"


def workers_remedy() -> str:
    """What helps who finds too few live workers."""
    if in_a_pod():
        return "`kubectl get pods -l app=zk-app` shows whether they run, `kubectl get nodes` their nodes"
    return f"`{command('lab')}` starts five, `{command('deploy')}` a cluster"
