"""This module runs a *guest*: one worker's participation in one demo run that has invited it.

Neither an injected fault nor a demo's request can damage the worker. A guest's role runs in a separate
session behind its own link, in green threads that this module owns.

Each guest has a mailbox, a znode under which the demo puts its requests. A guest ends when the demo tells
it to leave, when the run's root znode is deleted, or when the run has had no owner for ``OWNERLESS_S``
seconds, which means that the demo has died.
"""

import logging
import time
import uuid
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path

import eventlet
from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, NoNodeError

from app.consistency.engine.announcement import Announcement, put_ephemeral
from app.demo.worker_service.messages import Reply, Report, Request, machine_id
from app.demo.worker_service.remote_role import RemoteRole
from app.errors import AppError, InDoubt, Refused
from app.exception_hooks import Collector
from app.zookeeper import client as zk, paths
from app.zookeeper.reconcile import Reconciler

log = logging.getLogger(__name__)

# Seconds without an owner after which a run counts as dead. A demo that has lost its session reclaims its run
# with the next heartbeat, after about ten seconds.
OWNERLESS_S = 20.0
# Seconds to keep trying to deliver a reply. After that, the demo has stopped waiting for it.
_REPLY_TIMEOUT_S = 10.0
# Green threads for requests. A demo has at most 64 clients, so a command never waits behind their requests.
_MAX_CONCURRENT_REQUESTS = 100
# The number of log entries in a report. A demo that has missed more requests them.
_TAIL = 16
_REQUEST_ERRORS: tuple[type[Exception], ...] = (*zk.NO_REPLY, zk.TransactionFailed, OSError)


class Participation:
    """A worker's participation in one demo run. It serves the run's requests and reports its state.

    Args:
        client: The worker's main client.
        name: The worker's name.
        run_id: The run's name under ``/demos``.
        hosts: The addresses of the ZooKeeper servers.
        folder: The folder for this guest's disk.
        on_end: Called when the participation is over. It must return quickly.
    """

    def __init__(
        self,
        client: KazooClient,
        name: str,
        run_id: str,
        hosts: str,
        folder: Path,
        on_end: Callable[[Participation], None],
    ) -> None:
        self._client = client
        self._name = name
        self.run_id = run_id
        self._hosts = hosts
        self._folder = folder
        self._on_end = on_end
        self._root = paths.run(run_id)
        self._report_path = self._root + paths.guest_report(name)
        self._incarnation = uuid.uuid4().hex[:12]
        self._number = 0
        self._serving = Reconciler(client, self._root, self._serve, recheck_s=OWNERLESS_S / 4)
        self._reporting = Announcement(client, self._report_path, self._report_bytes, after_s=0)
        self._request_pool = eventlet.GreenPool(_MAX_CONCURRENT_REQUESTS)
        self._taken: set[str] = set()
        self._ownerless_at: float | None = None
        self._leaving = False
        self._role = RemoteRole(name, hosts, self._root, folder, self._reporting.wake)
        self._errors = Collector(self._reporting.wake)

    def start(self) -> None:
        """Start serving the mailbox and publishing reports."""
        self._errors.start()
        self._serving.start()
        self._reporting.start()

    def stop(self) -> None:
        """Stop serving the mailbox, and end the role and its session. This takes at most a few seconds."""
        self._errors.stop()
        self._serving.stop()
        self._reporting.stop()
        for thread in list(self._request_pool.coroutines_running):
            eventlet.kill(thread)
        self._role.close()
        self._client.delete_async(self._report_path)  # tells a demo that is still watching that we have left

    # -- Reporting --

    def _report(self) -> Report:
        self._number += 1
        first = max(0, len(self._role.log) - _TAIL)
        fields = {"first": first, "log": tuple(self._role.log[first:]), **self._role.state()}
        fields["unexpected"] = self._errors.first
        return Report(incarnation=self._incarnation, machine=machine_id(), number=self._number, **fields)

    def _report_bytes(self) -> bytes:
        report = self._report().to_bytes()
        zk.check_size(
            report, "a worker's report to a demo"
        )  # an oversized request would break the connection
        return report

    # -- Serving requests --

    def _serve(self) -> None:
        """Check the mailbox, or call ``_on_end`` if the participation is over."""
        try:
            ownerless_s = 0.0 if self._ownerless_at is None else time.monotonic() - self._ownerless_at
            if not self._leaving and ownerless_s <= OWNERLESS_S:
                self._reconcile()
                return
        except NoNodeError:  # the run is over
            self._leaving = True
        log.info("%s no longer takes part in the demo run %s", self._name, self.run_id)
        self._on_end(self)

    def _reconcile(self) -> None:
        """Start handling the new requests in the mailbox. Raises NoNodeError if the mailbox is gone."""
        deadline = zk.Deadline(zk.STEP_S)
        owner = self._client.exists_async(self._root + paths.OWNER, watch=self._serving.wake)
        listing = self._client.get_children_async(
            self._root + paths.guest_requests(self._name), watch=self._serving.wake
        )
        waiting = set(zk.wait(listing, deadline))
        if zk.wait(owner, deadline) is not None:
            self._ownerless_at = None
        elif self._ownerless_at is None:
            self._ownerless_at = time.monotonic()
        self._taken &= waiting
        for ask_id in sorted(waiting - self._taken):
            self._taken.add(ask_id)
            self._request_pool.spawn_n(self._handle_request, ask_id)

    def _handle_request(self, ask_id: str) -> None:
        path = f"{self._root}{paths.guest_requests(self._name)}/{ask_id}"
        try:
            found = zk.get(self._client, path, zk.Deadline(zk.STEP_S))
        except zk.NO_REPLY as error:
            log.info("%s could not be read and will be read again: %r", path, error)
            self._taken.discard(ask_id)
            self._serving.wake()
            return
        if found is not None and found[1].version == 0:  # otherwise it is withdrawn or already answered
            self._reply(path, self._answer(found[0]))

    def _answer(self, data: bytes) -> Reply:
        try:
            request = Request.from_bytes(data)
            if request.incarnation != self._incarnation:
                raise InDoubt(f"{self._name} was restarted, so the outcome of the request is unknown")
            reply = self._role.answer(request)
        except AppError as error:
            return Reply.from_error(error)
        except _REQUEST_ERRORS as error:
            return Reply.from_error(
                InDoubt(f"{self._name} does not know the outcome of the request: {error!r}")
            )
        if request.do == "leave":
            self._leaving = True
        # Attach a report, so that the demo's view is never older than this reply. The request may have added
        # a log entry.
        return reply.model_copy(update={"report": self._report()}) if request.changes_something else reply

    def _reply(self, path: str, reply: Reply) -> None:
        """Overwrite the request with its reply. The set is conditional, so it takes effect at most once."""
        data, deadline = reply.to_bytes(), zk.Deadline(_REPLY_TIMEOUT_S)
        try:
            zk.check_size(data, "a response")
        except Refused as error:
            data = Reply.from_error(error).to_bytes()
        # These errors mean that an earlier attempt may have succeeded, or that the demo has stopped waiting.
        with suppress(BadVersionError, NoNodeError, *zk.NO_REPLY):
            put = partial(self._client.set_async, path, data, version=0)
            zk.retry_until_reply(self._client, lambda: zk.wait(put(), deadline), deadline)
        if self._leaving:
            self._serving.wake()


def decline(client: KazooClient, name: str, run_id: str, reason: str) -> None:
    """Tell the run ``run_id`` why the worker ``name`` does not accept its invitation."""
    report = Report(incarnation="declined", machine=machine_id(), declined=reason)
    with suppress(NoNodeError):  # the run is over
        put_ephemeral(client, paths.run(run_id) + paths.guest_report(name), report.to_bytes())
