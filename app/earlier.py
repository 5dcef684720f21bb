"""This module keeps the module names of earlier releases importable after the modules were renamed."""

import sys
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import NoReturn

MOVED = {
    "app.zk": "app.zookeeper.client",
    "app.paths": "app.zookeeper.paths",
    "app.cluster.guest_words": "app.cluster.messages",
    "app.cluster.seats": "app.cluster.election",
    "app.consistency.disk": "app.consistency.engine.disk",
    "app.consistency.replicas": "app.consistency.engine.replicas",
    "app.consistency.transactions": "app.consistency.engine.transactions",
    "app.jobs.beginnings": "app.jobs.files",
    "app.demo.quorum_variants": "app.demo.replica_set",
    "app.demo.remote": "app.demo.pods",
    "app.demo.run": "app.demo.corner",
    "app.demo.users": "app.demo.pair",
    "proof.bench.pictures": "proof.bench.picture_floor",
    "proof.bench.worker": "proof.bench.worker_speed",
}
GONE = "app.demo.shelf"  # the replica hosts of 10.0's hard demo, which has no equivalent now


def gone(what: str, script: str = "script") -> NoReturn:
    """Report that a feature of release 10.0 has been removed, and exit with status 2.

    Status 2 means that the demo cannot run. Status 1 would mean that a guarantee was violated.

    Args:
        what: The name of the removed feature.
        script: The current script that the user should copy instead.
    """
    sys.stderr.write(f"{what} is of release 10.0: copy today's {script}, and move your acts there\n")
    sys.exit(2)


class Finder(MetaPathFinder, Loader):
    """An import hook for the old module names. It is consulted last, so it never hides a real module."""

    def find_spec(self, name: str, path: object, target: object = None) -> ModuleSpec | None:
        """Return a module spec if ``name`` is an old module name, otherwise None."""
        return ModuleSpec(name, self) if name in MOVED or name == GONE else None

    def exec_module(self, module: ModuleType) -> None:
        """Print the module's new name and import it under the old one. Exit if the module was removed."""
        name = module.__name__
        if name == GONE:
            gone(name, "demo_hard_quorum.py")
        sys.stderr.write(f"{name} is called {MOVED[name]} now\n")
        sys.modules[name] = import_module(MOVED[name])
