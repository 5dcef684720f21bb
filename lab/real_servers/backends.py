"""This module chooses where ZooKeeper comes from, and serves the socket that controls the ensemble.

ZK_HOSTS is used if it is set. Otherwise the servers are started on a Docker engine or, failing that, as
Java processes.
"""

import argparse
import json
import os
import socketserver
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from pathlib import Path
from types import ModuleType
from typing import Any

from app.command_hints import packages_remedy
from app.errors import BadSettingError
from app.exit_statuses import UNREACHABLE, USAGE
from app.harness.faults import SERVER_FAULTS
from app.project.folders import TOP
from app.project.shell import quoted, quoted_program
from app.trace.fault_table import HEALED_BY
from lab.cleanup_guard import GuardedDirectory
from lab.console import print_to_stderr, wrap_notice
from lab.interrupts import Interrupted, Interrupts
from lab.real_servers import java_backend, java_install
from lab.real_servers.ensemble import Ensemble, EnsembleError, PrintLine, Sleep, UnavailableError


def docker_backend() -> ModuleType:
    """Import the Docker backend late, because the demos can run without the Docker SDK."""
    try:
        from lab.real_servers import docker_backend
    except ImportError as exc:
        if isinstance(exc, ModuleNotFoundError) and exc.name == "docker":
            remedy = packages_remedy("demo")
            raise UnavailableError("the Python package docker is not installed", remedy) from exc
        # The obsolete package docker-py overwrites some of the SDK's files, so both must be removed.
        pip, requirements = f"{quoted_program(sys.executable)} -m pip", quoted(TOP / "requirements.txt")
        raise UnavailableError(
            f"the Python package docker is damaged ({exc}), perhaps by docker-py",
            f"run `{pip} uninstall -y docker-py docker`, and then `{pip} install -r {requirements}`",
        ) from exc
    return docker_backend


# In the order in which they are tried.
BACKENDS: dict[str, Callable[[int, PrintLine, Sleep], Ensemble]] = {
    "docker": lambda *given: docker_backend().start(*given),
    "java": java_backend.start,
}
BACKEND_PROBES: dict[str, Callable[[], str]] = {
    "docker": lambda: docker_backend().describe_backend(),
    "java": lambda: f"Java, with ZooKeeper from {java_install.require_installation().folder}",
}
CONTROL_COMMANDS = (*SERVER_FAULTS, *(HEALED_BY[fault] for fault in SERVER_FAULTS), "stop")
DEFAULTS = {"servers": 3, "backend": "auto"}
MAX_REQUEST_BYTES = 65_536
LOG_LINES = 2000
NUMBER_WORDS = {1: "one", 2: "two", 3: "three", 4: "four", 5: "five", 6: "six", 7: "seven"}


def add_options(parser: argparse.ArgumentParser) -> None:
    """Add the options --servers and --backend to a parser."""
    parser.add_argument(
        "--servers",
        type=int,
        choices=range(1, 8),
        default=DEFAULTS["servers"],
        metavar="N",
        help="number of real ZooKeeper servers, from 1 to 7 (default: 3)",
    )
    parser.add_argument(
        "--backend",
        choices=("auto", *BACKENDS),
        default=DEFAULTS["backend"],
        help=(
            "run the servers in Docker containers or as Java processes (default: auto, which tries Docker "
            "first)"
        ),
    )


def refuse_options(arguments: argparse.Namespace, reason: str) -> None:
    """Raise BadSettingError if the user has chosen --servers or --backend, but no servers will be started.

    Args:
        arguments: The parsed options of :func:`add_options`.
        reason: Why no servers will be started, such as "ZK_HOSTS is set".
    """
    for name, default in DEFAULTS.items():
        if getattr(arguments, name) != default:
            raise BadSettingError(f"--{name} has no effect, because {reason}: remove one of the two")


def hosts_from_environment(arguments: argparse.Namespace) -> str | None:
    """Return the value of ZK_HOSTS and tell the user that it is used. Return None if it is unset or empty.

    Raises:
        BadSettingError: It is set, but the ``arguments`` of :func:`add_options` ask for other servers.
    """
    if hosts := os.environ.get("ZK_HOSTS"):
        refuse_options(arguments, "ZK_HOSTS is set")
        print_to_stderr(wrap_notice(f"using the ZooKeeper servers in ZK_HOSTS: {hosts}"))
    return hosts or None


def run_for_exit_status(interrupts: Interrupts, action: Callable[[], int]) -> int:
    """Call ``action`` and return an exit status.

    Returns:
        The result of ``action``, or 128 + n if signal n interrupted it, or UNREACHABLE if it raised
            EnsembleError, or USAGE if it raised BadSettingError. An error is printed.
    """
    try:
        return action()
    except Interrupted as exc:
        return exc.status
    except BadSettingError as exc:
        print_to_stderr(str(exc))
        return USAGE
    except EnsembleError as exc:
        if interrupts.signum is not None:  # the signal has reached what it had started, too
            return Interrupted(interrupts.signum).status
        print_to_stderr(f"ZooKeeper is not available: {exc}")
        return UNREACHABLE


@contextmanager
def environment(arguments: argparse.Namespace, interrupts: Interrupts) -> Iterator[dict[str, str]]:
    """Yield the environment variables that connect a command to ZooKeeper.

    If ZK_HOSTS is not set, an ensemble is started for the duration of the with statement.

    Args:
        arguments: The parsed options of :func:`add_options`.
        interrupts: Ends the wait for the servers when a signal arrives.
    """
    if hosts_from_environment(arguments):
        yield dict(os.environ)
        return
    with controlled_ensemble(arguments, interrupts) as ensemble:
        yield {**os.environ, "ZK_HOSTS": ensemble.hosts, "LAB_CONTROL": str(ensemble.control)}


@contextmanager
def enter_if_available[Found](
    servers: AbstractContextManager[Found], arguments: argparse.Namespace
) -> Iterator[Found | None]:
    """Enter ``servers`` and yield its value, or yield None if this machine cannot run ZooKeeper.

    In the second case the user is told that the servers will be simulated.

    Args:
        servers: A context manager that starts servers, such as :func:`controlled_ensemble`.
        arguments: The parsed options of :func:`add_options`.

    Raises:
        UnavailableError: The user chose a specific backend, and it is not available.
    """
    with ExitStack() as stack:
        try:
            found = stack.enter_context(servers)
        except UnavailableError as exc:
            if arguments.backend != "auto":
                raise
            print_to_stderr(
                wrap_notice(f"using simulated servers, because real servers cannot be started ({exc})")
            )
            found = None
        yield found


@contextmanager
def controlled_ensemble(arguments: argparse.Namespace, interrupts: Interrupts) -> Iterator[Ensemble]:
    """Start an ensemble with a control socket, yield it, and remove both afterwards.

    A signal cannot interrupt the clean-up (see lab/interrupts.py).

    Args:
        arguments: The parsed options of :func:`add_options`.
        interrupts: Ends the wait for the servers when a signal arrives.
    """
    with GuardedDirectory() as workdir:
        ensemble = start_ensemble(
            arguments.servers,
            arguments.backend,
            lambda line: print_to_stderr(wrap_notice(line)),
            interrupts.sleep,
        )
        ensemble.control = str(workdir.path / "control.sock")
        try:
            with control_socket(ensemble, Path(ensemble.control)):
                yield ensemble
        finally:
            ensemble.close()


def start_ensemble(
    servers: int = 3, backend: str = "auto", say: PrintLine = print_to_stderr, sleep: Sleep = time.sleep
) -> Ensemble:
    """Start an ensemble on the first backend that works, and return it.

    Args:
        servers: The number of servers.
        backend: A key of BACKENDS, or "auto" to try each in turn.
        say: Prints a line for the user.
        sleep: Called while waiting, so that a signal can stop the wait.

    Raises:
        UnavailableError: No backend works. The one-line message gives the reason for each.
    """
    noun = f"{NUMBER_WORDS.get(servers, servers)} ZooKeeper {'server' if servers == 1 else 'servers'}"
    say(f"starting {noun}")
    reasons: list[str] = []
    instead = ""  # only the causes; the full text is shown if no backend works, and by `make check`
    for name in BACKENDS if backend == "auto" else [backend]:
        try:
            ensemble = BACKENDS[name](servers, say, sleep)
        except (EnsembleError, OSError) as exc:
            reasons.append(f"{name}: {exc}")
            instead += f" ({name}: {exc.cause if isinstance(exc, EnsembleError) else exc})"
            continue
        say(f"started {noun} in {ensemble.place} on {ensemble.hosts}{instead}")
        return ensemble
    raise UnavailableError("; ".join(reasons))


class _ControlHandler(socketserver.StreamRequestHandler):
    """Handles one connection to the control socket.

    Commands that change a server run one at a time. Queries do not wait for them. Each request and each
    reply is one line of JSON:

        {"do": "kill", "server": 2}     ->  {"ok": true, "result": null}
        {"do": "leader"}                ->  {"ok": true, "result": 3}
        {"do": "log", "server": 2}      ->  {"ok": true, "result": "... its last lines"}
        {"do": "kill", "server": 9}     ->  {"ok": false, "error": "there is no server 9: ..."}
    """

    timeout = 60.0  # an idle connection is closed
    ensemble: Ensemble

    def handle(self) -> None:
        with suppress(OSError):  # the client disconnected or timed out
            while line := self.rfile.readline(MAX_REQUEST_BYTES):
                self.wfile.write(json.dumps(self._reply(line)).encode() + b"\n")

    def _reply(self, line: bytes) -> dict[str, Any]:
        try:
            request = json.loads(line)
            verb, index = str(request["do"]), int(request.get("server", 0))
        except ValueError, TypeError, KeyError, AttributeError:
            return {
                "ok": False,
                "error": 'a request must be one line of JSON, such as {"do": "kill", "server": 2}',
            }
        try:
            return {"ok": True, "result": self._execute(verb, index)}
        except (EnsembleError, OSError) as exc:
            return {"ok": False, "error": " ".join(str(exc).split())}

    def _execute(self, verb: str, index: int) -> Any:
        ensemble = self.ensemble
        ensemble_commands: dict[str, Callable[[], Any]] = {
            "status": lambda: [{**server.row(), "mode": server.mode()} for server in ensemble.servers],
            "leader": lambda: leader.index if (leader := ensemble.leader()) else None,
            "mend": ensemble.heal_all,
        }
        if verb in ensemble_commands:
            return ensemble_commands[verb]()
        if verb not in (*CONTROL_COMMANDS, "log"):
            raise EnsembleError(
                f"there is no command {verb!r}: "
                f"choose from {', '.join((*ensemble_commands, *CONTROL_COMMANDS, 'log'))}"
            )
        server = ensemble.server(index)
        if verb == "log":
            return server.log_tail(LOG_LINES)
        with ensemble.orders():
            getattr(server, verb)()
        return None


@contextmanager
def control_socket(ensemble: Ensemble, path: Path) -> Iterator[None]:
    """Serve control requests for the ensemble on the Unix socket ``path`` during a with statement."""

    class Socket(socketserver.ThreadingUnixStreamServer):  # defined late: Windows lacks the base class
        daemon_threads = True
        block_on_close = False  # a running "mend" request ends only when the ensemble closes

    with Socket(str(path), type("Control", (_ControlHandler,), {"ensemble": ensemble})) as listener:
        thread = threading.Thread(target=listener.serve_forever, kwargs={"poll_interval": 0.1}, daemon=True)
        thread.start()
        try:
            yield
        finally:
            listener.shutdown()
            thread.join(timeout=5)
            path.unlink(missing_ok=True)
