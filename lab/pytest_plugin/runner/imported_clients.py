"""This module deals with the clients that a test file creates while it is imported.

Such a client would be shared by all runs, so no test may use it. The import itself works, on the test's
servers and below a root of its own, so that a test can still use the module's functions and classes.
"""

import os
from collections.abc import Callable
from contextlib import ExitStack
from functools import cached_property
from typing import Any, NoReturn

from lab.pytest_plugin.runner.root_znode import root_znode

_REMEDY = (
    "this client was created when its module was imported, so it belongs to no test and meets no fault: "
    "create it in a function that the test or a fixture calls, or run the module with zookeeper.start"
)


class ImportedClients:
    """The destination of all clients until :meth:`retire` is called.

    Args:
        hosts: The connection string of real servers, or an empty text for simulated ones.
    """

    def __init__(self, hosts: str) -> None:
        self.servers = hosts or os.environ["ZK_HOSTS"]
        self._is_real = bool(hosts)
        self._clients: list[tuple[Any, Any]] = []
        self._resources = ExitStack()

    @cached_property
    def root(self) -> str:
        """The root znode. Most files create no client, and need none."""
        return self._resources.enter_context(root_znode(self.servers))

    def add_client(self, client: Any, link: Any) -> None:
        """Note a new client and its link."""
        self._clients.append((client, link))

    def retire(self, refuse: Callable[[str], NoReturn]) -> None:
        """Stop the clients, and call ``refuse`` whenever one of them is used again."""
        with self._resources:
            for client, link in self._clients:
                client.state_listeners.clear()  # the program must not react to this
                client.stop()
                client.close()
                if self._is_real:
                    link.close()
        for client, _ in self._clients:
            client._call = client.start_async = lambda *_: refuse(_REMEDY)  # noqa: SLF001
