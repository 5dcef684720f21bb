"""This module defines the object that the fixture ``zookeeper`` gives to a test."""
# ruff: noqa: SLF001 (a process keeps from the test what only the fixture needs)

import random
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import Any

import eventlet
import pytest
from kazoo.client import KazooClient

from app.checker.history import Recorder
from app.harness.faults import PARTICIPANT_FAULTS, AllowedFaults, generate_faults, log_uniform
from app.trace import hooks
from lab.pytest_plugin.deferred_code import call_plainly, is_unread, never_ran
from lab.pytest_plugin.failures import Failures
from lab.pytest_plugin.faulty_client import FaultyClient
from lab.pytest_plugin.imitated import process_threads
from lab.pytest_plugin.imitated.imitated_processes import ImitatedProcess
from lab.pytest_plugin.plain_clients import before_each_request
from lab.pytest_plugin.processes import Process, Program, find_program, process_name
from lab.pytest_plugin.real.real_processes import RealProcess, RealSettings
from lab.pytest_plugin.real.remote_clients import RemoteClient
from lab.pytest_plugin.recorded_history import Errors, RecordedHistory
from lab.pytest_plugin.runner.blocking_calls import BlockingCalls

_SESSION_TIMEOUT_S = 4.0  # the shortest that a server with default settings grants
_SHORTEST_FAULT_S = 0.005
# Each run draws its longest pause between two faults from this range, so that short tests meet faults too.
_PAUSES_S = (0.01, 1.0)


class ZooKeeperFixture:
    """The clients, processes and faults of one run of a test.

    Args:
        hosts: The address for code that creates its own client. It includes the test's root znode.
        seed: The seed of this run, from which the module ``random`` is seeded too.
        folder: The folder of the test's file.
        blocking: The run's blocking calls.
        failures: The run's failures.
        real: The settings of real processes, or None if scripts are imitated.

    Attributes:
        clients: All kazoo clients that have been created in this run, oldest first.
    """

    def __init__(
        self,
        hosts: str,
        seed: int,
        folder: Path,
        blocking: BlockingCalls,
        failures: Failures,
        real: RealSettings | None = None,
    ) -> None:
        self.hosts = hosts
        self.seed = seed
        self.clients: list[KazooClient] = []
        self._faulty: dict[int, FaultyClient] = {}  # by the id of the client
        self._processes: dict[process_threads.ProcessThreads | None, Process] = {}
        self._folder = folder
        self._blocking = blocking
        self._failures = failures
        self._real = real
        self._next_name = ""
        self._recorder = Recorder()
        self._history: RecordedHistory | None = None
        self._unentered: set[object] = set()  # the calls of random_faults that no with statement has used
        self._generators: list[Any] = []  # those that `run` has returned
        self._choose = random.Random(f"faults {seed}")

    def __repr__(self) -> str:
        return f"<zookeeper, seed {self.seed}>"

    def client(self, name: str = "", **options: Any) -> KazooClient:
        """Return a started kazoo client that has its own session and its own link to the servers.

        Args:
            name: The client's name in messages and in the replay.
            **options: Arguments for KazooClient. The session ``timeout`` is 4 seconds by default.
        """
        self._next_name = str(name)
        client = KazooClient(self.hosts, **{"timeout": _SESSION_TIMEOUT_S, **options})
        client.start()
        return client

    def run(self, *functions: Callable[[], Any]) -> list[Any]:
        """Call the ``functions`` concurrently, and return their results. An exception ends them all."""
        if not functions:
            pytest.fail("zookeeper.run has got no function, so nothing has run: pass at least one")
        if not all(map(callable, functions)):
            pytest.fail(
                "zookeeper.run takes functions: write `lambda: f(x)` instead of `f(x)`, "
                "and `*functions` instead of a list"
            )
        finished = eventlet.Queue()
        threads = [eventlet.spawn(call_plainly, function, may_yield=True) for function in functions]
        for thread in threads:
            thread.link(finished.put)
        try:
            for _ in threads:
                finished.get().wait()
        except Exception:
            for thread in threads:
                thread.kill()
            raise
        results = [thread.wait() for thread in threads]
        self._generators += filter(is_unread, results)
        return results

    def start(self, program: Program, *arguments: Any) -> Process:
        """Start a program in the background, and return its process. It begins when the test next waits.

        Args:
            program: A function, or the path of a script. A relative path begins in the working directory,
                or else in the folder of the test's file.
            *arguments: The arguments of the function, or the script's command line.
        """
        found = find_program(program, arguments, self._folder)
        if not self._processes:
            for link in self._faulty.values():
                self._keep_to_its_process(link)
        name = process_name(found, arguments, [each._name for each in self._processes.values()])
        self._blocking.has_processes = True
        process: Process
        if self._real and isinstance(found, Path):
            process = RealProcess(name, self._failures, self._recorder, self._real, self._add_twin)
        else:
            process = ImitatedProcess(name, self.seed, self._blocking, self._failures, self._recorder)
        self._processes[process._threads] = process  # this reserves the name, because the start may wait
        try:
            process._start(found, arguments)
        except BaseException:
            del self._processes[process._threads]
            raise
        return process

    def cut(self, client: KazooClient) -> None:
        """Partition ``client`` from the servers. Its traffic is held back, and may arrive after healing."""
        self._link_of(client).cut()

    def slow(self, client: KazooClient, delay_s: float) -> None:
        """Delay the traffic of ``client`` by ``delay_s`` seconds in each direction."""
        if not delay_s >= 0:
            pytest.fail(f"a delay of {delay_s} s is impossible: pass 0 or more")
        self._link_of(client).slow(delay_s)

    def heal(self, client: KazooClient) -> None:
        """End a cut or a delay of ``client``, and wait until the client is connected."""
        self._link_of(client).heal()
        self._link_of(client).wait_until_connected()

    def lose_reply(self, client: KazooClient, path: str = "/") -> None:
        """Let the next write of ``client`` take effect, and break the connection before the reply arrives.

        Args:
            client: The client. The test fails if it makes no such write.
            path: Wait for a write whose path begins with this text.
        """
        self._link_of(client).doomed_paths.append(path)

    def expire(self, client: KazooClient) -> None:
        """Disconnect ``client`` until its session has expired, and wait until it has a new session."""
        self._link_of(client).expire()

    def random_faults(self, *clients: KazooClient) -> AbstractContextManager[None]:
        """Cut, slow and break connections at random during a with statement, and heal them at its end.

        At most half of the clients, rounded up, have a fault at a time. Some faults outlast a session.

        Args:
            *clients: The victims. The default is all clients, including those that are created later.
        """
        self._unentered.add(call := object())
        return self._random_faults(clients or self.clients, call)

    @contextmanager
    def _random_faults(self, victims: Sequence[KazooClient], call: object) -> Iterator[None]:
        self._unentered.discard(call)
        active: dict[FaultyClient, Any] = {}
        had_client = any(
            link.is_started and not link.is_stopped for link in list(map(self._link_of, victims))
        )
        starts = sum(self._link_of(victim).starts for victim in victims)
        nemesis = eventlet.spawn(self._inject_faults, victims, active)
        try:
            yield
        finally:
            nemesis.kill()
            for link, healing in list(active.items()):
                healing.cancel()
                link.heal()
        if not had_client and starts == sum(self._link_of(victim).starts for victim in victims):
            pytest.fail("random_faults had no client to disturb: start a client before or inside the block")
        for link in map(self._link_of, victims):
            if not link.is_faulty:
                link.wait_until_connected()

    def history(
        self, *, refused: Errors = (), in_doubt: Errors = (), later_write_wins: bool | None = None
    ) -> RecordedHistory:
        """Return the recorder for the test's reads and writes.

        A lost connection or a timeout leaves an operation in doubt. Any other exception fails the test,
        unless an argument names it.

        Args:
            refused: The exceptions which mean that an operation has certainly had no effect.
            in_doubt: The exceptions which mean that it may have had an effect.
            later_write_wins: True if the writes of a key have one order, in which a later write replaces an
                earlier one, as on a znode. The four client-centric models then use that order. With False
                they accept any order. Without this argument, a check fails if its result depends on it.
        """
        if self._history is not None:
            pytest.fail("a test has one history: use it for all operations, with a key for each data item")
        self._history = RecordedHistory(self._recorder, refused, in_doubt, later_write_wins)
        return self._history

    def _check_the_end(self) -> None:
        """Fail a test that has ended without a fault, a function or a check that it has asked for."""
        for link in self._faulty.values():
            for path in link.doomed_paths:
                pytest.fail(f"lose_reply had no effect, because {link.name} wrote nothing below {path}")
        for process in self._processes.values():
            for fault, path in process._armed:
                pytest.fail(f"{fault} had no effect, because {process._name} wrote nothing below {path}")
            if process._is_waiting_to_begin:
                problem = f"the process {process._name} was stopped before its first line"
                pytest.fail(f"{problem}: wait for its output before you call crash() or pause()")
        if self._unentered:
            pytest.fail("random_faults has injected nothing: write `with zookeeper.random_faults():`")
        for generator in filter(is_unread, self._generators):
            pytest.fail(
                f"{never_ran(generator)}: define it without yield, or read what zookeeper.run returns"
            )
        if self._history is not None:
            self._history._check_the_end()

    def _inject_faults(self, victims: Sequence[KazooClient], active: dict[FaultyClient, Any]) -> None:
        def heal(link: FaultyClient) -> None:
            del active[link]
            link.heal()

        choose = self._choose
        timeouts_s = [self._link_of(victim).session_timeout_s for victim in victims]
        lasting_s = (_SHORTEST_FAULT_S, 3 * max(timeouts_s, default=10))
        # The victim is chosen below, because the program may create more clients.
        allowed = AllowedFaults(PARTICIPANT_FAULTS, 1, 1, (0, log_uniform(_PAUSES_S, choose)), lasting_s)
        for planned in generate_faults(allowed, choose):
            eventlet.sleep(planned.after_s)
            links = [self._link_of(victim) for victim in victims if victim.connected]
            links = [link for link in links if not link.is_stopped]
            healthy = [link for link in links if not (link in active or link.is_faulty or link.is_starting)]
            if len(healthy) > len(active):
                link = choose.choice(healthy)
                link.inject(planned, loses_reply=choose.random() < 0.5)
                active[link] = eventlet.spawn_after(planned.for_s, heal, link)

    def _add_client(self, client: KazooClient, link: Any) -> None:
        faulty = self._register(FaultyClient, client, link, self._processes.get(process_threads.current()))
        if self._processes:
            self._keep_to_its_process(faulty)

    def _add_twin(self, twin: KazooClient, link: Any, process: Process) -> FaultyClient:
        return self._register(RemoteClient, twin, link, process)

    def _register(
        self, kind: type[FaultyClient], client: KazooClient, link: Any, process: Process | None
    ) -> FaultyClient:
        self.clients.append(client)
        name = self._next_name or self._default_name(process)
        self._next_name = ""
        self._faulty[id(client)] = kind(client, link, name, self._recorder, process)
        if process is None:
            hooks.add_participant(name)
        else:
            process.clients.append(client)
            process._join_replay(name)
        hooks.name_client(client, owner=name)
        return self._faulty[id(client)]

    def _default_name(self, process: Process | None) -> str:
        if process is None:
            return f"client-{len(self.clients)}"
        earlier = [link for link in map(self._link_of, process.clients) if link.name == process._name]
        if all(link.starts and not link.is_started for link in earlier):
            return process._name
        return f"{process._name}, client {len(process.clients) + 1}"

    def _keep_to_its_process(self, link: FaultyClient) -> None:
        """Refuse a client that a crash would not affect, and a request that nothing could answer."""

        def check_the_caller() -> None:
            caller = self._processes.get(process_threads.current())
            if caller is not link.process:
                if caller is not None:
                    problem = f"the process {caller._name} uses {link.name}, which it has not created"
                    self._failures.refuse(f"{problem}: create a client in the function that you start")
                if link.is_stopped:
                    self._failures.refuse(f"{link.name} is not running: read with zookeeper.client()")

        before_each_request(link.client, check_the_caller)

    def _link_of(self, client: KazooClient) -> FaultyClient:
        if id(client) not in self._faulty:
            pytest.fail(f"{client!r} is not a client of this test: pass one of zookeeper.clients")
        return self._faulty[id(client)]
