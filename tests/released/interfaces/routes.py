"""This module lists the HTTP routes. It starts a worker with CLASSROOM=1, and ends it before it connects."""

import gc
import os
import re
import socket
import sys
import tempfile
from functools import cache

from tests.released.interfaces import Difference
from tests.released.interfaces.probing import in_fork, run_python, without_error


def _routes_in_memory():
    maps = [value for value in gc.get_objects() if type(value).__module__ == "werkzeug.routing.map"]
    rules = [rule for url_map in maps if hasattr(url_map, "iter_rules") for rule in url_map.iter_rules()]
    return sorted(
        {f"{method} {rule.rule}" for rule in rules for method in rule.methods - {"HEAD", "OPTIONS"}}
    )


@cache
def _current():
    with tempfile.TemporaryDirectory() as folder, socket.socket() as no_server, socket.socket() as free:
        no_server.bind(("127.0.0.1", 0))
        free.bind(("127.0.0.1", 0))
        settings = {
            "ZK_HOSTS": f"127.0.0.1:{no_server.getsockname()[1]}",
            "BIND": "127.0.0.1",
            "PORT": str(free.getsockname()[1]),
            "CLASSROOM": "1",
            "SHARED_DIR": f"{folder}/shared",
            "BACKUP_DIR": f"{folder}/backup",
        }
        free.close()

        def probe(answer):
            def before_connecting(event, _):
                if event == "socket.connect":
                    answer({"routes": _routes_in_memory()})

            os.environ.clear()
            os.environ.update(settings)
            sys.addaudithook(before_connecting)
            run_python(["-m", "app"])

        return in_fork(probe)


def _without_parameter_names(route):
    return re.sub(r"<[^>]*>", "<>", route)


def record():
    return without_error(_current())["routes"]


def compare(recorded):
    current = set(map(_without_parameter_names, _current().get("routes", ())))
    for route in recorded:
        if _without_parameter_names(route) not in current:
            yield Difference("missing", route, _current().get("error", "is not a route"))
